// rule: include
void sk_on_no_floor(void);
