// rule: none
void sk_tick(void);
void sk_join(void);

void sk_tock(void)
{
    sk_tick();
    sk_join();
}
