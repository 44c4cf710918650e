// rule: order
void sk_high_row(void);

void sk_low_asks(void)
{
    sk_high_row();
}
