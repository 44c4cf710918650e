#include "base/json_patch.h"

#include <stdlib.h>
#include "base/json_write.h"
#include "base/words.h"

// ---- The normal form ----

static void normalize_string(sk_buffer *out, sk_slice string)
{
    if (!memchr(string.data, '\\', string.size)) {
        sk_buffer_append_slice(out, string);
        return;
    }
    sk_buffer text = {0};
    sk_json_append_unquoted(&text, string);
    sk_json_append_string(out, sk_buffer_slice(&text), SK_JSON_SHORTEST);
    sk_buffer_deinit(&text);
}

static sk_slice without_last_zeros(sk_slice number)
{
    if (!memchr(number.data, '.', number.size) || memchr(number.data, 'e', number.size) ||
        memchr(number.data, 'E', number.size))
        return number;
    while (number.data[number.size - 1] == '0') number.size--;
    number.size -= number.data[number.size - 1] == '.';
    return number;
}

// `out` ends in a bracket that opens, or in a value.
static void separate(sk_buffer *out)
{
    if (out->data[out->size - 1] != '{' && out->data[out->size - 1] != '[') sk_buffer_append_byte(out, ',');
}

static void begin_member(sk_buffer *out, sk_slice name)
{
    separate(out);
    sk_buffer_append_slice(out, name);
    sk_buffer_append_byte(out, ':');
}

typedef struct member {
    sk_slice name, value;
} member;

static int compare_members(const void *one, const void *other)
{
    const member *a = one, *b = other;
    int order = sk_slice_compare(a->name, b->name);
    return order ? order : (a->value.data > b->value.data) - (a->value.data < b->value.data);
}

static void normalize_object(sk_buffer *out, sk_slice object)
{
    sk_buffer names = {0}, list = {0};
    for (member one; sk_json_next(&object, &one.name, &one.value);) {
        size_t before = names.size;
        normalize_string(&names, one.name);
        one.name.size = names.size - before;
        sk_buffer_append(&list, &one, sizeof one);
    }
    member *members = (member *)(void *)list.data;
    size_t count = list.size / sizeof(member);
    for (size_t i = 0, at = 0; i < count; at += members[i++].name.size) members[i].name.data = names.data + at;
    if (count) qsort(members, count, sizeof(member), compare_members);
    sk_buffer_append_byte(out, '{');
    for (size_t i = 0; i < count; i++) {
        if (i + 1 < count && sk_slice_equal(members[i].name, members[i + 1].name)) continue;
        begin_member(out, members[i].name);
        sk_json_normalize(out, members[i].value);
    }
    sk_buffer_append_byte(out, '}');
    sk_buffer_deinit(&names);
    sk_buffer_deinit(&list);
}

void sk_json_normalize(sk_buffer *out, sk_slice value)
{
    switch (sk_json_type_of(value)) {
    case SK_JSON_OBJECT: normalize_object(out, value); break;
    case SK_JSON_STRING: normalize_string(out, value); break;
    case SK_JSON_NUMBER: sk_buffer_append_slice(out, without_last_zeros(value)); break;
    case SK_JSON_ARRAY:
        sk_buffer_append_byte(out, '[');
        for (sk_slice element; sk_json_next(&value, NULL, &element);) {
            separate(out);
            sk_json_normalize(out, element);
        }
        sk_buffer_append_byte(out, ']');
        break;
    default: sk_buffer_append_slice(out, value);
    }
}

// ---- Two objects, side by side ----

typedef struct two_objects {
    sk_slice rest[2];
    member next[2];
    sk_slice name, value[2]; // a value is none where the name is missing
} two_objects;

static void advance(two_objects *both, int side)
{
    member *next = &both->next[side];
    if (!sk_json_next(&both->rest[side], &next->name, &next->value)) *next = (member){0};
}

// What is no object counts as an empty one.
static two_objects side_by_side(sk_slice first, sk_slice second)
{
    two_objects both = {.rest = {first, second}};
    for (int side = 0; side < 2; side++) {
        if (sk_json_type_of(both.rest[side]) == SK_JSON_OBJECT) advance(&both, side);
    }
    return both;
}

static bool next_name(two_objects *both)
{
    sk_slice first = both->next[0].name, second = both->next[1].name;
    both->name = !second.size || (first.size && sk_slice_compare(first, second) < 0) ? first : second;
    if (!both->name.size) return false;
    for (int side = 0; side < 2; side++) {
        bool has = sk_slice_equal(both->next[side].name, both->name);
        both->value[side] = has ? both->next[side].value : (sk_slice){0};
        if (has) advance(both, side);
    }
    return true;
}

void sk_json_merge(sk_buffer *out, sk_slice target, sk_slice patch)
{
    if (sk_json_type_of(patch) != SK_JSON_OBJECT) {
        sk_buffer_append_slice(out, patch.size ? patch : target);
        return;
    }
    sk_buffer_append_byte(out, '{');
    for (two_objects both = side_by_side(target, patch); next_name(&both);) {
        if (sk_json_type_of(both.value[1]) == SK_JSON_NULL) continue;
        begin_member(out, both.name);
        sk_json_merge(out, both.value[0], both.value[1]);
    }
    sk_buffer_append_byte(out, '}');
}

// ---- Comparing ----

// 0.DIGITS times ten to the power of `exponent`. The digits may have a point among them, and no zero at either end.
typedef struct scientific {
    bool negative;
    sk_slice digits; // none: zero
    int64_t exponent;
} scientific;

// False: its exponent is absurd.
static bool read_scientific(sk_slice number, scientific *out)
{
    *out = (scientific){.negative = number.data[0] == '-'};
    size_t begin = out->negative, end = begin;
    while (end < number.size && (number.data[end] | 0x20) != 'e') end++;
    for (size_t at = end + 1; at < number.size; at++) {
        if (number.data[at] >= '0') out->exponent = 10 * out->exponent + (number.data[at] - '0');
        if (out->exponent > INT32_MAX) return false;
    }
    if (end < number.size && number.data[end + 1] == '-') out->exponent = -out->exponent;
    for (size_t at = begin; at < end && number.data[at] != '.'; at++) out->exponent++;
    for (; begin < end && number.data[begin] <= '0'; begin++) out->exponent -= number.data[begin] == '0';
    while (end > begin && number.data[end - 1] <= '0') end--;
    out->digits = sk_slice_make(number.data + begin, end - begin);
    return true;
}

// Exactly, since a double would take two long ids for one.
static bool numbers_equal(sk_slice first, sk_slice second)
{
    scientific a, b;
    if (!read_scientific(first, &a) || !read_scientific(second, &b)) return false;
    if (!a.digits.size || !b.digits.size) return a.digits.size == b.digits.size;
    size_t i = 0, k = 0;
    for (; i < a.digits.size && k < b.digits.size; i++, k++) {
        i += a.digits.data[i] == '.';
        k += b.digits.data[k] == '.';
        if (a.digits.data[i] != b.digits.data[k]) return false;
    }
    return i == a.digits.size && k == b.digits.size && a.exponent == b.exponent && a.negative == b.negative;
}

static bool values_equal(sk_slice a, sk_slice b)
{
    enum sk_json_type type = sk_json_type_of(a);
    if (sk_slice_equal(a, b)) return true;
    if (type != sk_json_type_of(b)) return false;
    if (type != SK_JSON_ARRAY && type != SK_JSON_OBJECT) return type == SK_JSON_NUMBER && numbers_equal(a, b);
    for (member one, other;;) {
        bool more = sk_json_next(&a, &one.name, &one.value);
        if (more != sk_json_next(&b, &other.name, &other.value)) return false;
        if (!more) return true;
        if (!sk_slice_equal(one.name, other.name) || !values_equal(one.value, other.value)) return false;
    }
}

void sk_json_lacking(sk_buffer *out, sk_slice wanted, sk_slice have, bool by_value)
{
    sk_buffer_append_byte(out, '{');
    for (two_objects both = side_by_side(wanted, have); next_name(&both);) {
        if (!both.value[0].size || sk_slice_equal(both.value[0], both.value[1])) continue;
        size_t before = out->size;
        begin_member(out, both.name);
        size_t begun = out->size;
        if (sk_json_type_of(both.value[0]) != SK_JSON_OBJECT || sk_json_type_of(both.value[1]) != SK_JSON_OBJECT) {
            if (by_value && values_equal(both.value[0], both.value[1])) out->size = before;
            else sk_buffer_append_slice(out, both.value[0]);
            continue;
        }
        sk_json_lacking(out, both.value[0], both.value[1], by_value);
        if (out->size == begun + 2) out->size = before; // {}
    }
    sk_buffer_append_byte(out, '}');
}
