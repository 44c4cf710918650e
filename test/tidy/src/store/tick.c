// rule: none
void sk_tock(void);

void sk_tick(void)
{
    sk_tock();
}
