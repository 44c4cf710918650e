// rule: type-name
enum sk_twice { SK_TWICE };
