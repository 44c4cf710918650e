// rule: none
void sk_low_row(void);

void sk_high_row(void)
{
    sk_low_row();
}
