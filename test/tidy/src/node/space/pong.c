// rule: cycle
void sk_ping(void);

void sk_pong(void)
{
    sk_ping();
}
