#include "promql/number.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/calendar.h"
#include "base/words.h"

// ---- Writing ----

typedef struct decimal_digits {
    uint64_t digits;
    int exponent; // of ten
} decimal_digits;

typedef struct wide {
    uint64_t high, low;
} wide;

static inline wide multiply(uint64_t a, uint64_t b)
{
    uint64_t a0 = (uint32_t)a, a1 = a >> 32, b0 = (uint32_t)b, b1 = b >> 32;
    uint64_t middle = a1 * b0 + (a0 * b0 >> 32), other = a0 * b1 + (uint32_t)middle;
    return (wide){a1 * b1 + (middle >> 32) + (other >> 32), a * b};
}

static inline uint64_t shifted(uint64_t high, uint64_t low, int shift)
{
    return high << (64 - shift) | low >> shift;
}

// For 1e-9 <= value < 1e15. The value and the midpoints to its neighbours are scaled to 18 digits, exactly; then digits
// are dropped for as long as a number is left between the midpoints (as in Adams, "Ryu", PLDI 2018). In this range a
// power of five fits a word, and no scaled midpoint is whole.
static decimal_digits shortest_in_range(double value)
{
    static const uint64_t fives[] = {1, 5, 25, 125, 625, 3125, 15625, 78125};
    static const uint64_t fives_by_eight[] = {1, 390625, UINT64_C(152587890625), UINT64_C(59604644775390625)};
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    uint64_t fraction = bits & ((UINT64_C(1) << 52) - 1), mantissa = fraction | UINT64_C(1) << 52;
    int binary = (int)(bits >> 52) - 1023;
    int scale = 17 - ((binary * 78913 + (10 << 18)) / (1 << 18) - 10); // 78913 / 2^18 is log10(2)
    int shift = 54 - binary - scale;
    uint64_t five = fives[scale % 8] * fives_by_eight[scale / 8], down = fraction ? 2 * five : five;
    wide exact = multiply(4 * mantissa, five);
    uint64_t middle = shifted(exact.high, exact.low, shift);
    uint64_t above = shifted(exact.high + (exact.low + 2 * five < exact.low), exact.low + 2 * five, shift);
    uint64_t below = shifted(exact.high - (exact.low < down), exact.low - down, shift);
    uint64_t digits = middle, unit = 1;
    for (; above / 10000 > below / 10000; scale -= 4) above /= 10000, below /= 10000, digits /= 10000, unit *= 10000;
    for (; above / 10 > below / 10; scale--) above /= 10, below /= 10, digits /= 10, unit *= 10;
    uint64_t lost = exact.low << (64 - shift), twice_rest = 2 * (middle - digits * unit) + (lost >> 63);
    digits += twice_rest > unit || (twice_rest == unit && (lost << 1 || digits % 2));
    return (decimal_digits){digits <= below ? below + 1 : digits > above ? above : digits, -scale};
}

static decimal_digits shortest(double value)
{
    // Most readings have at most three decimals. No two numbers of 14 digits are the same double, so those are the shortest.
    int64_t thousandths = value < 1e11 ? (int64_t)(value * 1000 + 0.5) : 0;
    if (thousandths && (double)thousandths / 1000 == value) {
        decimal_digits out = {(uint64_t)thousandths, -3};
        for (; out.digits % 10 == 0; out.digits /= 10) out.exponent++;
        return out;
    }
    if (value >= 1e-9 && value < 1e15) return shortest_in_range(value);
    char text[32];
    int places = value < 1e-307 ? 0 : 14; // the least numbers have fewer digits
    do snprintf(text, sizeof text, "%.*e", places, value);
    while (strtod(text, NULL) != value && ++places <= 16);
    decimal_digits out = {0};
    const char *at = text;
    for (; *at != 'e'; at++) out.digits = *at == '.' ? out.digits : out.digits * 10 + (uint64_t)(*at - '0');
    out.exponent = (int)strtol(at + 1, NULL, 10) - places;
    for (; out.digits % 10 == 0; out.digits /= 10) out.exponent++;
    return out;
}

static inline void put_pair(char *at, uint32_t number)
{
    static const char pairs[] = "00010203040506070809101112131415161718192021222324252627282930313233343536373839"
                                "40414243444546474849505152535455565758596061626364656667686970717273747576777879"
                                "8081828384858687888990919293949596979899";
    memcpy(at, pairs + (size_t)number * 2, 2);
}

static inline void put_eight(char *at, uint32_t number)
{
    uint32_t high = number / 10000, low = number % 10000;
    put_pair(at, high / 100);
    put_pair(at + 2, high % 100);
    put_pair(at + 4, low / 100);
    put_pair(at + 6, low % 100);
}

// Writes them so that they end before `end`, and returns where they begin. Dividing 32 bits is much the cheaper.
static inline __attribute__((always_inline)) char *put_digits(char *end, uint64_t number)
{
    for (; number >= 100000000; number /= 100000000) put_eight(end -= 8, (uint32_t)(number % 100000000));
    uint32_t rest = (uint32_t)number;
    for (; rest >= 100; rest /= 100) put_pair(end -= 2, rest % 100);
    put_pair(end - 2, rest);
    return end - 1 - (rest >= 10);
}

enum { DIGITS_MAX = 24 }; // copies of this fixed size are quicker than exact ones

size_t sk_promql_format_integer(char out[SK_PROMQL_NUMBER_SIZE], int64_t value)
{
    char room[2 * DIGITS_MAX] = {0};
    char *first = put_digits(room + DIGITS_MAX, value < 0 ? 0 - (uint64_t)value : (uint64_t)value);
    if (value < 0) *--first = '-';
    memcpy(out, first, DIGITS_MAX);
    return (size_t)(room + DIGITS_MAX - first);
}

size_t sk_promql_format_seconds(char out[SK_PROMQL_NUMBER_SIZE], int64_t ms)
{
    // Nearly all times of an answer are whole seconds of ten digits.
    uint64_t seconds = (uint64_t)ms / 1000;
    if (seconds >= 1000000000 && seconds < UINT64_C(10000000000) && seconds * 1000 == (uint64_t)ms) {
        put_pair(out, (uint32_t)(seconds / 100000000));
        put_eight(out + 2, (uint32_t)(seconds % 100000000));
        return 10;
    }
    size_t size = sk_promql_format_integer(out, ms / 1000);
    int64_t rest = llabs(ms % 1000);
    if (!rest) return size;
    if (ms < 0 && ms > -1000) out[0] = '-', out[size++] = '0';
    put_digits(out + size + 4, (uint64_t)(1000 + rest));
    out[size] = '.';
    return size + 4;
}

size_t sk_promql_format(char out[SK_PROMQL_NUMBER_SIZE], double value, bool exponents)
{
    if (!isfinite(value)) return (size_t)snprintf(out, 5, "%s", isnan(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf");
    char room[2 * DIGITS_MAX] = {0}, *at = out;
    if (signbit(value)) *at++ = '-';
    value = fabs(value);
    decimal_digits number = value == 0 ? (decimal_digits){0} : shortest(value);
    const char *digits = put_digits(room + DIGITS_MAX, number.digits);
    int count = (int)(room + DIGITS_MAX - digits), whole = count + number.exponent;
    memcpy(at, digits, DIGITS_MAX);
    if (exponents && value != 0 && (value < 1e-6 || value >= 1e21)) {
        at += snprintf(at + 1, 32, "%s%se%+03d", count > 1 ? "." : "", digits + 1, whole - 1) + 1;
    } else if (number.exponent >= 0) {
        memset(at + count, '0', (size_t)number.exponent);
        at += whole;
    } else if (whole > 0) {
        at[whole] = '.';
        memcpy(at + whole + 1, digits + whole, DIGITS_MAX);
        at += count + 1;
    } else {
        memset(at, '0', (size_t)(2 - whole));
        at[1] = '.';
        memcpy(at + 2 - whole, digits, (size_t)count);
        at += 2 - number.exponent;
    }
    return (size_t)(at - out);
}

// ---- Reading ----

bool sk_promql_read_number(sk_slice text, double *out)
{
    char copy[2 * SK_PROMQL_NUMBER_SIZE], *end;
    if (!text.size || text.size >= sizeof copy || text.data[0] <= ' ') return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    *out = strtod(copy, &end);
    if (isnan(*out)) *out = NAN; // without the payload that the text may have chosen
    return end == copy + text.size;
}

bool sk_promql_read_units(sk_slice text, int64_t *ms)
{
    static const struct {
        char name[3];
        int64_t ms;
    } units[] = {{"y", INT64_C(31536000000)},
                 {"w", 604800000},
                 {"d", 86400000},
                 {"h", 3600000},
                 {"m", 60000},
                 {"s", 1000},
                 {"ms", 1}};
    const size_t unit_count = sizeof units / sizeof units[0];
    *ms = 0;
    for (size_t unit = 0; unit == 0 || text.size; unit++) {
        int64_t count = 0;
        size_t digits = 0, letters = 0;
        for (; digits < text.size && text.data[digits] >= '0' && text.data[digits] <= '9'; digits++) {
            if ((count = count * 10 + (text.data[digits] - '0')) > SK_PROMQL_DURATION_MAX) return false;
        }
        text = sk_text_after(text, digits);
        while (letters < text.size && text.data[letters] > '9') letters++;
        while (unit < unit_count && !sk_slice_equal(sk_slice_make(text.data, letters), sk_slice_text(units[unit].name)))
            unit++;
        if (!digits || unit == unit_count || count > (SK_PROMQL_DURATION_MAX - *ms) / units[unit].ms) return false;
        *ms += count * units[unit].ms;
        text = sk_text_after(text, letters);
    }
    return true;
}

bool sk_promql_read_duration(sk_slice text, int64_t *ms)
{
    double seconds;
    if (!sk_promql_read_number(text, &seconds)) return sk_promql_read_units(text, ms);
    if (!(seconds >= 0 && seconds * 1000 <= (double)SK_PROMQL_DURATION_MAX)) return false;
    *ms = llround(seconds * 1000);
    return true;
}

bool sk_promql_read_time(sk_slice text, int64_t *ms)
{
    const double most = (double)SK_PROMQL_TIME_MAX;
    double seconds;
    sk_date date;
    // Prometheus's own clients spell "no bound" as these years.
    if (sk_text_begins(text, sk_slice_text("-292273086-")) || sk_text_begins(text, sk_slice_text("0001-")))
        seconds = -most;
    else if (sk_text_begins(text, sk_slice_text("292277025-"))) seconds = most;
    else if (!sk_promql_read_number(text, &seconds)) return sk_date_read(text, &date) && sk_date_to_ms(&date, ms);
    if (isnan(seconds)) return false;
    *ms = llround(fmax(-most, fmin(most, seconds * 1000)));
    return true;
}
