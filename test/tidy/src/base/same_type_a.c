// rule: type-name
typedef int sk_twice;
