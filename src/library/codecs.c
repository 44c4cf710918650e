// Numbers as the text that INCR and INCRBYFLOAT work on.
#include <inttypes.h>
#include <locale.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "library/resp.h"

bool skein_int64_encode(const int64_t *value, char *bytes, size_t *size)
{
    *size = (size_t)snprintf(bytes, SKEIN_VALUE_MAX, "%" PRId64, *value);
    return true;
}

bool skein_int64_decode(const char *bytes, size_t size, int64_t *value)
{
    return sk_decimal_read(bytes, size, value);
}

// The program's locale may write a comma. Returns what to restore, or 0.
static locale_t enter_c_locale(void)
{
    locale_t c = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    return c ? uselocale(c) : c;
}

bool skein_double_encode(const double *value, char *bytes, size_t *size)
{
    locale_t before = isnan(*value) ? (locale_t)0 : enter_c_locale();
    if (!before) return false;
    double number = *value == 0 ? 0 : *value; // equal values, equal bytes: no -0
    for (int digits = 15; digits <= 17; digits++) {
        *size = (size_t)snprintf(bytes, SKEIN_VALUE_MAX, "%.*g", digits, number);
        if (strtod(bytes, NULL) == number) break;
    }
    freelocale(uselocale(before));
    return true;
}

bool skein_double_decode(const char *bytes, size_t size, double *value)
{
    char text[SKEIN_VALUE_MAX + 1], *end;
    locale_t before = size && size < sizeof text && *bytes > ' ' ? enter_c_locale() : (locale_t)0;
    if (!before) return false;
    *(char *)mempcpy(text, bytes, size) = 0;
    double number = strtod(text, &end);
    freelocale(uselocale(before));
    if (end != text + size || isnan(number)) return false;
    *value = number;
    return true;
}
