// rule: cycle
void sk_pong(void);

void sk_ping(void)
{
    sk_pong();
}
