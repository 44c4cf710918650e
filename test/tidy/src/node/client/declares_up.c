// rule: order
void sk_ping(void);

void sk_serve(void)
{
    sk_ping();
}
