// rule: function-name
int sk_same_function(void)
{
    return 1;
}
