#include "eval/lua/pattern.h"

#include <ctype.h>

enum { LEVELS_MAX = 200 };

static const char *match(sk_pattern *in, const char *at, const char *pattern);

static void fail(sk_pattern *in, const char *why)
{
    sk_lua.L_error(in->lua, "%s", why);
}

// ---- One character against one item: a, %a, . or [set] ----

static bool is_in_class(int c, int class)
{
    bool found;
    switch (tolower(class)) {
    case 'a': found = isalpha(c); break;
    case 'c': found = iscntrl(c); break;
    case 'd': found = isdigit(c); break;
    case 'l': found = islower(c); break;
    case 'p': found = ispunct(c); break;
    case 's': found = isspace(c); break;
    case 'u': found = isupper(c); break;
    case 'w': found = isalnum(c); break;
    case 'x': found = isxdigit(c); break;
    case 'z': found = c == 0; break;
    default: return class == c;
    }
    return isupper(class) ? !found : found;
}

// Behind the item that begins at `item`.
static const char *skip_item(sk_pattern *in, const char *item)
{
    const char *end = in->pattern_end;
    if (*item == '%') {
        if (item + 1 == end) fail(in, "malformed pattern (ends with '%')");
        return item + 2;
    }
    if (*item != '[') return item + 1;
    item++;
    if (item < end && *item == '^') item++;
    // a ']' that comes first is one of the set
    for (const char *first = item; item == first || item >= end || *item != ']'; item++) {
        if (item < end && *item == '%') item++;
        if (item >= end) fail(in, "malformed pattern (missing ']')");
    }
    return item + 1;
}

// `set` is at its '[', `end` behind its ']'.
static bool is_in_set(int c, const char *set, const char *end)
{
    bool wanted = true;
    const char *last = end - 1;
    if (*++set == '^') {
        wanted = false;
        set++;
    }
    for (; set < last; set++) {
        if (*set == '%') {
            if (is_in_class(c, (unsigned char)*++set)) return wanted;
        } else if (set + 2 < last && set[1] == '-') {
            if ((unsigned char)set[0] <= c && c <= (unsigned char)set[2]) return wanted;
            set += 2;
        } else if ((unsigned char)*set == c) {
            return wanted;
        }
    }
    return !wanted;
}

// A set is searched from its start for each character.
static void charge_item(sk_pattern *in, const char *item, const char *item_end)
{
    sk_script_charge(in->lua, in->engine, 1 + (uint64_t)(item_end - item) / SK_SCRIPT_BYTES_PER_STEP);
}

static bool is_item(sk_pattern *in, const char *at, const char *item, const char *item_end)
{
    charge_item(in, item, item_end);
    if (at >= in->text_end) return false;
    int c = (unsigned char)*at;
    switch (*item) {
    case '.': return true;
    case '%': return is_in_class(c, (unsigned char)item[1]);
    case '[': return is_in_set(c, item, item_end);
    default: return (unsigned char)*item == c;
    }
}

// ---- Items that are repeated ----

static const char *match_most(sk_pattern *in, const char *at, const char *item, const char *item_end, ptrdiff_t least)
{
    ptrdiff_t count = 0;
    while (is_item(in, at + count, item, item_end)) count++;
    for (; count >= least; count--) {
        const char *end = match(in, at + count, item_end + 1);
        if (end) return end;
    }
    return NULL;
}

static const char *match_least(sk_pattern *in, const char *at, const char *item, const char *item_end)
{
    for (;; at++) {
        const char *end = match(in, at, item_end + 1);
        if (end || !is_item(in, at, item, item_end)) return end;
    }
}

// ---- Captures ----

static const char *open_capture(sk_pattern *in, const char *at, const char *pattern, ptrdiff_t size)
{
    if (in->count >= SK_PATTERN_CAPTURES_MAX) fail(in, "too many captures");
    in->captures[in->count].begin = at;
    in->captures[in->count++].size = size;
    const char *end = match(in, at, pattern);
    if (!end) in->count--;
    return end;
}

static const char *close_capture(sk_pattern *in, const char *at, const char *pattern)
{
    int which = in->count - 1;
    while (which >= 0 && in->captures[which].size != SK_CAPTURE_OPEN) which--;
    if (which < 0) fail(in, "invalid pattern capture");
    in->captures[which].size = at - in->captures[which].begin;
    const char *end = match(in, at, pattern);
    if (!end) in->captures[which].size = SK_CAPTURE_OPEN;
    return end;
}

// %1: the same text again. Where it ends, or NULL.
static const char *match_again(sk_pattern *in, const char *at, int digit)
{
    int which = digit - '1';
    if (which < 0 || which >= in->count || in->captures[which].size == SK_CAPTURE_OPEN)
        fail(in, "invalid capture index");
    ptrdiff_t size = in->captures[which].size < 0 ? 0 : in->captures[which].size;
    sk_script_charge(in->lua, in->engine, 1 + (uint64_t)size / SK_SCRIPT_BYTES_PER_STEP);
    bool same = in->text_end - at >= size && memcmp(in->captures[which].begin, at, (size_t)size) == 0;
    return same ? at + size : NULL;
}

// %bxy. Where the pair of the x at `at` is behind its y, or NULL.
static const char *match_balanced(sk_pattern *in, const char *at, const char *pair)
{
    if (in->pattern_end - pair < 2) fail(in, "unbalanced pattern");
    if (at >= in->text_end || *at != pair[0]) return NULL;
    size_t open = 1;
    for (at++; at < in->text_end; at++) {
        sk_script_charge(in->lua, in->engine, 1);
        if (*at == pair[1]) {
            if (--open == 0) return at + 1;
        } else if (*at == pair[0]) {
            open++;
        }
    }
    return NULL;
}

// %f[set]: between a character outside of the set and one in it. Behind the set, or NULL.
static const char *match_frontier(sk_pattern *in, const char *at, const char *set)
{
    if (set >= in->pattern_end || *set != '[') fail(in, "missing '[' after '%f' in pattern");
    const char *set_end = skip_item(in, set);
    charge_item(in, set, set_end);
    int before = at == in->text ? 0 : (unsigned char)at[-1];
    int here = at == in->text_end ? 0 : (unsigned char)*at;
    return !is_in_set(before, set, set_end) && is_in_set(here, set, set_end) ? set_end : NULL;
}

// ---- All of it ----

// What begins with a '%' and is no class. True: *at and *pattern are behind it, or *at is NULL.
static bool match_special(sk_pattern *in, const char **at, const char **pattern)
{
    const char *item = *pattern;
    if (*item != '%' || item + 1 >= in->pattern_end) return false;
    if (isdigit((unsigned char)item[1])) {
        *at = match_again(in, *at, item[1]);
        *pattern = item + 2;
    } else if (item[1] == 'b') {
        *at = match_balanced(in, *at, item + 2);
        *pattern = item + 4;
    } else if (item[1] == 'f') {
        *pattern = match_frontier(in, *at, item + 2);
        if (!*pattern) *at = NULL;
    } else {
        return false;
    }
    return true;
}

static const char *match_rest(sk_pattern *in, const char *at, const char *pattern)
{
    while (pattern < in->pattern_end) {
        if (*pattern == '(') {
            bool is_position = pattern + 1 < in->pattern_end && pattern[1] == ')';
            return open_capture(in, at, pattern + 1 + is_position, is_position ? SK_CAPTURE_POSITION : SK_CAPTURE_OPEN);
        }
        if (*pattern == ')') return close_capture(in, at, pattern + 1);
        if (*pattern == '$' && pattern + 1 == in->pattern_end) return at == in->text_end ? at : NULL;
        if (match_special(in, &at, &pattern)) {
            if (!at) return NULL;
            continue;
        }
        const char *item_end = skip_item(in, pattern);
        int repeat = item_end < in->pattern_end ? *item_end : 0;
        if (repeat == '*' || repeat == '+') return match_most(in, at, pattern, item_end, repeat == '+');
        if (repeat == '-') return match_least(in, at, pattern, item_end);
        bool is_there = is_item(in, at, pattern, item_end);
        if (repeat == '?') {
            const char *end = is_there ? match(in, at + 1, item_end + 1) : NULL;
            if (end) return end;
            pattern = item_end + 1;
            continue;
        }
        if (!is_there) return NULL;
        at++;
        pattern = item_end;
    }
    return at;
}

static const char *match(sk_pattern *in, const char *at, const char *pattern)
{
    if (++in->depth > LEVELS_MAX) fail(in, "pattern too complex");
    const char *end = match_rest(in, at, pattern);
    in->depth--;
    return end;
}

const char *sk_pattern_match(sk_pattern *in, const char *at, const char *pattern)
{
    in->count = 0;
    in->depth = 0;
    return match(in, at, pattern);
}

void sk_pattern_push(sk_pattern *in, int index, const char *begin, const char *end)
{
    if (index >= in->count) {
        if (index) fail(in, "invalid capture index");
        sk_lua.pushlstring(in->lua, begin, (size_t)(end - begin));
        return;
    }
    ptrdiff_t size = in->captures[index].size;
    if (size == SK_CAPTURE_OPEN) fail(in, "unfinished capture");
    if (size == SK_CAPTURE_POSITION) sk_lua.pushnumber(in->lua, (double)(in->captures[index].begin - in->text + 1));
    else sk_lua.pushlstring(in->lua, in->captures[index].begin, (size_t)size);
}

int sk_pattern_push_all(sk_pattern *in, const char *begin, const char *end)
{
    int count = in->count ? in->count : 1;
    sk_lua.L_checkstack(in->lua, count, "too many captures");
    for (int i = 0; i < count; i++) sk_pattern_push(in, i, begin, end);
    return count;
}
