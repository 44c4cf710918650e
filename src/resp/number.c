#include "resp/number.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { EXACT_DIGITS = 15 }; // a double holds every whole number of so many

bool sk_number_parse(sk_slice text, int64_t *out)
{
    if (text.size == 0 || text.size > SK_NUMBER_SIZE_MAX) return false;
    bool negative = text.data[0] == '-';
    size_t at = negative;
    if (at == text.size) return false;
    if (text.data[at] == '0') {
        *out = 0;
        return text.size == 1;
    }
    uint64_t bound = negative ? (uint64_t)INT64_MAX + 1 : (uint64_t)INT64_MAX;
    uint64_t value = 0;
    for (; at < text.size; at++) {
        uint8_t digit = (uint8_t)(text.data[at] - '0');
        if (digit > 9 || value > (bound - digit) / 10) return false;
        value = value * 10 + digit;
    }
    *out = (int64_t)(negative ? 0 - value : value);
    return true;
}

size_t sk_number_format(uint8_t *out, int64_t value)
{
    if (value >= 0 && value < 1000) { // most sizes and counts
        unsigned small = (unsigned)value;
        uint8_t *at = out;
        if (small >= 100) *at++ = (uint8_t)('0' + small / 100);
        if (small >= 10) *at++ = (uint8_t)('0' + small / 10 % 10);
        *at++ = (uint8_t)('0' + small % 10);
        return (size_t)(at - out);
    }
    uint8_t reversed[SK_NUMBER_SIZE_MAX];
    uint64_t left = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    size_t digits = 0;
    do {
        reversed[digits++] = (uint8_t)('0' + left % 10);
        left /= 10;
    } while (left);
    size_t size = 0;
    if (value < 0) out[size++] = '-';
    while (digits) out[size++] = reversed[--digits];
    return size;
}

// What strtod makes of the text with a NUL behind it, and how many bytes it took.
static size_t read_double(sk_slice text, double *out)
{
    int64_t whole;
    if (text.size <= EXACT_DIGITS && sk_number_parse(text, &whole)) {
        errno = 0;
        *out = (double)whole;
        return text.size;
    }
    char room[128];
    char *end;
    sk_buffer large = {0};
    char *copy = room;
    if (text.size >= sizeof room) copy = (char *)sk_buffer_reserve(&large, text.size + 1);
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    errno = 0;
    *out = strtod(copy, &end);
    size_t taken = (size_t)(end - copy);
    sk_buffer_deinit(&large);
    return taken;
}

bool sk_double_parse(sk_slice text, double *out)
{
    if (text.size == 0 || isspace(text.data[0])) return false;
    if (read_double(text, out) != text.size || isnan(*out)) return false;
    return !(errno == ERANGE && (isinf(*out) || *out == 0));
}

bool sk_double_parse_weight(sk_slice text, double *out)
{
    // Processors disagree on whether what rounds up to the least normal number is an underflow.
    return sk_double_parse_loosely(text, out) && (errno != ERANGE || isnormal(*out));
}

bool sk_double_parse_loosely(sk_slice text, double *out)
{
    size_t taken = read_double(text, out);
    return (taken == text.size || text.data[taken] == 0) && !isnan(*out);
}

void sk_double_format(char text[SK_DOUBLE_SIZE_MAX], double value)
{
    bool whole = value > -1e15 && value < 1e15 && value == (double)(int64_t)value && (value != 0 || !signbit(value));
    if (whole) text[sk_number_format((uint8_t *)text, (int64_t)value)] = 0;
    else if (isinf(value)) snprintf(text, SK_DOUBLE_SIZE_MAX, value > 0 ? "inf" : "-inf");
    else if (isnan(value)) snprintf(text, SK_DOUBLE_SIZE_MAX, "nan");
    else snprintf(text, SK_DOUBLE_SIZE_MAX, "%.17g", value);
}
