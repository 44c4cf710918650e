// rule: order
void sk_in_no_list(void);
