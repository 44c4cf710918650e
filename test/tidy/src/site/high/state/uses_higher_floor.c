// rule: order
void sk_low_turn(void);

void sk_high_asks(void)
{
    sk_low_turn();
}
