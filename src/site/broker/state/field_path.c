#include "site/broker/state/field_path.h"

#include "base/assert.h"
#include "base/json_read.h"
#include "base/words.h"
#include "resp/number.h"

static sk_slice child_of(sk_slice json, sk_slice name)
{
    int64_t index;
    if (sk_json_type_of(json) != SK_JSON_ARRAY || !sk_number_parse(name, &index)) return sk_json_member(json, name);
    for (sk_slice element; index >= 0 && sk_json_next(&json, NULL, &element); index--) {
        if (index == 0) return element;
    }
    return (sk_slice){0};
}

sk_slice sk_field_find(sk_slice json, sk_slice path)
{
    for (size_t depth = 0; depth < SK_FIELD_DEPTH_MAX && json.size; depth++) {
        sk_slice found = child_of(json, path), first;
        if (found.size || !sk_text_next(&path, '.', &first) || !path.size) return found;
        json = child_of(json, first);
    }
    return (sk_slice){0};
}

static bool is_label(sk_slice part)
{
    return part.size > 1 && part.data[0] == '+';
}

static bool is_wildcard(sk_slice part)
{
    return is_label(part) || sk_slice_equal(part, sk_slice_text("*"));
}

static bool take_plain(sk_slice *pattern, sk_slice name)
{
    if (!sk_text_begins(*pattern, name) || (pattern->size > name.size && pattern->data[name.size] != '.')) return false;
    *pattern = sk_text_after(*pattern, name.size + (pattern->size > name.size));
    return true;
}

enum sk_field_match sk_field_match(sk_slice pattern, bool is_renamed, const sk_slice *parts, size_t count,
                                   sk_field_roles *roles)
{
    SK_ASSERT(count <= SK_FIELD_DEPTH_MAX);
    bool had_wildcard = false;
    for (size_t i = 0; i < count; i++) {
        sk_slice rest = pattern, first;
        roles->is_named[i] = true;
        roles->labels[i] = (sk_slice){0};
        if (!sk_text_next(&rest, '.', &first)) continue;
        if (is_wildcard(first)) {
            roles->is_named[i] = !is_label(first);
            roles->labels[i] = sk_text_after(first, 1);
            had_wildcard = true;
            pattern = rest;
        } else if (take_plain(&pattern, parts[i])) {
            roles->is_named[i] = !is_renamed && (had_wildcard || !pattern.size);
        } else {
            return SK_FIELD_MISSES;
        }
    }
    return pattern.size ? SK_FIELD_ABOVE : SK_FIELD_MATCHES;
}

size_t sk_field_complete(sk_slice pattern, sk_slice parts[SK_FIELD_DEPTH_MAX], size_t count)
{
    sk_slice part;
    for (size_t i = 0; i < count; i++) {
        if (!take_plain(&pattern, parts[i]) && !(sk_text_next(&pattern, '.', &part) && is_wildcard(part))) return 0;
    }
    if (!pattern.size) return 0;
    while (sk_text_next(&pattern, '.', &part)) {
        if (count == SK_FIELD_DEPTH_MAX || is_wildcard(part)) return 0;
        parts[count++] = part;
    }
    return count;
}

bool sk_field_next_label(sk_slice *pattern, sk_slice *label)
{
    for (sk_slice part; sk_text_next(pattern, '.', &part);) {
        if (!is_label(part)) continue;
        *label = sk_text_after(part, 1);
        return true;
    }
    return false;
}
