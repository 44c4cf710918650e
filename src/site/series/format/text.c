#include "site/series/format/text.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "site/series/format/samples.h"
#include "resp/number.h"

// An integer of so many digits and a power of ten are exact doubles, so their quotient is rounded as strtod rounds.
enum { EXACT_DIGITS = 15 };

static size_t format_decimal(char *text, bool negative, uint64_t digits, size_t places)
{
    char reversed[SK_SAMPLE_TEXT_MAX];
    size_t count = 0, size = 0;
    for (; digits || count <= places; digits /= 10) reversed[count++] = (char)('0' + digits % 10);
    if (negative) text[size++] = '-';
    while (count) {
        if (count == places) text[size++] = '.';
        text[size++] = reversed[--count];
    }
    text[size] = 0;
    return size;
}

size_t sk_sample_format(char text[SK_SAMPLE_TEXT_MAX], double value)
{
    if (isnan(value)) return (size_t)snprintf(text, SK_SAMPLE_TEXT_MAX, "nan");
    double size = fabs(value), power = 1;
    for (size_t places = 0; places <= EXACT_DIGITS && size * power < 1e15; places++) {
        int64_t digits = (int64_t)(size * power + 0.5);
        if ((double)digits / power == size) return format_decimal(text, signbit(value), (uint64_t)digits, places);
        power *= 10;
    }
    for (int digits = EXACT_DIGITS;; digits++) {
        int written = snprintf(text, SK_SAMPLE_TEXT_MAX, "%.*g", digits, value);
        if (digits == 17 || strtod(text, NULL) == value) return (size_t)written;
    }
}

static bool parse_decimal(sk_slice text, double *out)
{
    bool negative = text.size && text.data[0] == '-', has_point = false;
    int64_t digits = 0;
    size_t count = 0;
    double power = 1;
    for (size_t i = negative; i < text.size; i++) {
        if (text.data[i] == '.' && !has_point) {
            has_point = true;
            continue;
        }
        if (text.data[i] < '0' || text.data[i] > '9' || ++count > EXACT_DIGITS) return false;
        digits = digits * 10 + (text.data[i] - '0');
        if (has_point) power *= 10;
    }
    *out = negative ? -((double)digits / power) : (double)digits / power;
    return count > 0;
}

bool sk_sample_parse(sk_slice text, double *out)
{
    if (parse_decimal(text, out) || sk_double_parse(text, out)) return true;
    *out = sk_settled(NAN);
    return sk_slice_equal_nocase(text, "nan") || sk_slice_equal_nocase(text, "-nan");
}
