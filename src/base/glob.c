#include "base/glob.h"

static uint8_t folded(uint8_t byte, bool fold)
{
    return fold && byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + ('a' - 'A')) : byte;
}

// Matches the class "[...]" at *at and advances past it.
static bool class_matches(sk_slice pattern, size_t *at, uint8_t byte, bool fold)
{
    size_t i = *at + 1;
    bool negated = i < pattern.size && pattern.data[i] == '^';
    bool found = false;
    if (negated) i++;
    while (i < pattern.size && pattern.data[i] != ']') {
        if (pattern.data[i] == '\\' && i + 1 < pattern.size) i++;
        uint8_t low = folded(pattern.data[i], fold), high = low;
        if (i + 2 < pattern.size && pattern.data[i + 1] == '-') {
            high = folded(pattern.data[i + 2], fold);
            i += 2;
        }
        if (low > high) {
            uint8_t swap = low;
            low = high;
            high = swap;
        }
        if (byte >= low && byte <= high) found = true;
        i++;
    }
    *at = i < pattern.size ? i + 1 : i;
    return found != negated;
}

// Does the item at `at` (not a star) match this byte? `next` is set behind it.
static bool item_matches(sk_slice pattern, size_t at, uint8_t raw, bool fold, size_t *next)
{
    uint8_t byte = folded(raw, fold);
    *next = at;
    if (pattern.data[at] == '[') return class_matches(pattern, next, byte, fold);
    bool any = pattern.data[at] == '?';
    if (pattern.data[at] == '\\' && at + 1 < pattern.size) at++;
    *next = at + 1;
    return any || folded(pattern.data[at], fold) == byte;
}

static enum sk_glob_result match(sk_slice pattern, sk_slice text, bool fold, size_t steps_max, uint64_t *taken)
{
    if (pattern.size > steps_max) pattern.size = steps_max + 1; // the steps run out before this end matters
    size_t p = 0, t = 0;
    size_t star = SIZE_MAX,
           star_text = 0; // where pattern and text resume after the last star
    size_t steps = 0;
    while (t < text.size && steps <= steps_max) {
        size_t next = p;
        if (p < pattern.size && pattern.data[p] == '*') {
            star = next = ++p;
            star_text = t;
            if (p == pattern.size) t = text.size;
        } else if (p < pattern.size && item_matches(pattern, p, text.data[t], fold, &next)) {
            steps += next - p; // a class is as many steps as it is long
            p = next;
            t++;
        } else {
            steps += next - p;
            if (star == SIZE_MAX) {
                *taken += steps;
                return next > steps_max ? SK_GLOB_GAVE_UP : SK_GLOB_DIFFERS;
            }
            p = star;
            t = ++star_text;
        }
        steps++;
    }
    *taken += steps;
    if (steps > steps_max) return SK_GLOB_GAVE_UP;
    for (; p < pattern.size && pattern.data[p] == '*'; p++) ++*taken;
    if (p > steps_max) return SK_GLOB_GAVE_UP;
    return p == pattern.size ? SK_GLOB_MATCHES : SK_GLOB_DIFFERS;
}

bool sk_glob_match(sk_slice pattern, sk_slice text, bool fold)
{
    return match(pattern, text, fold, SK_GLOB_STEPS_MAX, &(uint64_t){0}) == SK_GLOB_MATCHES;
}

enum sk_glob_result sk_glob_match_within(sk_slice pattern, sk_slice text, size_t steps_max, uint64_t *taken)
{
    return match(pattern, text, false, steps_max, taken);
}
