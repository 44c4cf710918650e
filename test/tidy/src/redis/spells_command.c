// rule: spelling
#include <string.h>

int sk_is_of_series(const char *family)
{
    return !strcmp(family, "timeseries");
}
