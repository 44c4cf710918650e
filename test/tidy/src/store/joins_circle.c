// rule: cycle
void sk_tick(void);

void sk_join(void)
{
    sk_tick();
}
