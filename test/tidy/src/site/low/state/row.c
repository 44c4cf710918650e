// rule: none
int sk_low_row(void)
{
    return 0;
}
