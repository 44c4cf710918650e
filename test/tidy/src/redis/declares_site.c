// rule: order
void sk_low_row(void);

void sk_expire(void)
{
    sk_low_row();
}
