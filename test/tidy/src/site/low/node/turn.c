// rule: none
void sk_low_row(void);

void sk_low_turn(void)
{
    sk_low_row();
}
