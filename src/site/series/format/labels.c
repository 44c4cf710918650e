#include "site/series/format/labels.h"

#include "wire/codec.h"

void sk_labels_add(sk_buffer *labels, sk_slice name, sk_slice value)
{
    sk_write_sized(labels, name);
    sk_write_sized(labels, value);
}

// Nearly all sizes have one byte. False: not these, or the label is cut short.
static inline bool next_short(sk_slice *labels, sk_slice *name, sk_slice *value)
{
    const uint8_t *at = labels->data;
    if (labels->size < 2 || at[0] >= 0x80 || at[0] > labels->size - 2) return false;
    size_t name_size = at[0], value_size = at[1 + name_size], size = 2 + name_size + value_size;
    if (value_size >= 0x80 || size > labels->size) return false;
    *name = sk_slice_make(at + 1, name_size);
    *value = sk_slice_make(at + 2 + name_size, value_size);
    *labels = sk_slice_make(at + size, labels->size - size);
    return true;
}

bool sk_labels_next(sk_slice *labels, sk_slice *name, sk_slice *value)
{
    if (next_short(labels, name, value)) return true;
    sk_reader in = sk_reader_make(*labels);
    *name = sk_read_sized(&in);
    *value = sk_read_sized(&in);
    if (!in.bad) *labels = sk_slice_make(in.at, sk_reader_left(&in));
    return !in.bad;
}

bool sk_labels_get(sk_slice labels, sk_slice name, sk_slice *value)
{
    for (sk_slice each; labels.size && (next_short(&labels, &each, value) || sk_labels_next(&labels, &each, value));) {
        if (each.size == name.size && sk_slice_equal(each, name)) return true;
    }
    *value = (sk_slice){0};
    return false;
}

size_t sk_labels_count(sk_slice labels)
{
    size_t count = 0;
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) count++;
    return count;
}

const char *sk_labels_check(sk_slice labels)
{
    if (labels.size > SK_LABELS_SIZE_MAX || sk_labels_count(labels) > SK_LABELS_MAX)
        return "ERR TSDB: a series has at most 64 labels, of 16 KiB together";
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) {
        if (!name.size || !value.size) return "ERR TSDB: a label's name and value must not be empty";
        if (sk_labels_get(labels, name, &value)) return "ERR TSDB: a label is given twice";
    }
    return labels.size ? "ERR TSDB: Couldn't parse LABELS" : NULL;
}

// Moves the text before the first plain byte of `stops` to `labels`. Returns that byte, or 0 at the end.
static uint8_t take_word(sk_slice *text, const char *stops, sk_buffer *labels)
{
    size_t end = 0, size = 0;
    for (; end < text->size && (!text->data[end] || !strchr(stops, text->data[end])); size++)
        end += text->data[end] == '\\' && end + 1 < text->size ? 2 : 1;
    sk_write_varint(labels, size);
    for (size_t i = 0; i < end; i++) {
        if (text->data[i] == '\\' && i + 1 < end) i++;
        sk_buffer_append_byte(labels, text->data[i]);
    }
    uint8_t stop = end < text->size ? text->data[end++] : 0;
    if (end) *text = sk_slice_make(text->data + end, text->size - end);
    return stop;
}

bool sk_labels_of_key(sk_slice key, sk_buffer *labels)
{
    sk_write_sized(labels, sk_slice_text("__name__"));
    uint8_t stop = take_word(&key, "{", labels);
    if (!stop || sk_slice_equal(key, sk_slice_text("}"))) return true;
    do {
        if (take_word(&key, "=", labels) != '=') return false;
        stop = take_word(&key, ",}", labels);
    } while (stop == ',');
    return stop == '}' && !key.size;
}

// ---- Filters ----

static bool is_between(sk_slice text, uint8_t first, uint8_t last)
{
    return text.size >= 2 && text.data[0] == first && text.data[text.size - 1] == last;
}

static sk_slice inside(sk_slice text)
{
    return sk_slice_make(text.data + 1, text.size - 2);
}

static sk_slice unquoted(sk_slice text)
{
    return is_between(text, '"', '"') || is_between(text, '\'', '\'') ? inside(text) : text;
}

bool sk_matcher_next(const sk_matcher *matcher, sk_slice *rest, sk_slice *value)
{
    if (!rest->size) return false;
    size_t end = matcher->is_list ? 0 : rest->size;
    if (!end && (rest->data[0] == '"' || rest->data[0] == '\'')) {
        const uint8_t *closing = memchr(rest->data + 1, rest->data[0], rest->size - 1);
        if (closing) end = (size_t)(closing - rest->data);
    }
    while (end < rest->size && rest->data[end] != ',') end++;
    *value = sk_slice_make(rest->data, end);
    if (matcher->is_list) *value = unquoted(*value);
    end += end < rest->size;
    *rest = sk_slice_make(rest->data + end, rest->size - end);
    return true;
}

static bool parse_matcher(sk_slice text, sk_matcher *out)
{
    const uint8_t *equals = text.size ? memchr(text.data, '=', text.size) : NULL;
    if (!equals) return false;
    size_t at = (size_t)(equals - text.data);
    sk_slice values = sk_slice_make(equals + 1, text.size - at - 1);
    out->negated = at && equals[-1] == '!';
    out->name = sk_slice_make(text.data, at - out->negated);
    out->is_list = is_between(values, '(', ')');
    out->values = out->is_list ? inside(values) : unquoted(values);
    return out->name.size && (out->is_list || !values.size || values.data[0] != '(');
}

const char *sk_filter_parse(sk_filter *filter, size_t count, const sk_slice *conditions)
{
    bool selects = false;
    size_t size = 0;
    for (filter->count = 0; filter->count < count; filter->count++) {
        size += conditions[filter->count].size;
        if (filter->count == SK_MATCHERS_MAX || size > SK_MATCHER_SIZE_MAX)
            return "ERR TSDB: a filter has at most 64 conditions, of 64 KiB together";
        sk_matcher *matcher = &filter->matchers[filter->count];
        if (!parse_matcher(conditions[filter->count], matcher)) return "ERR TSDB: failed parsing labels";
        selects |= sk_matcher_requires_value(matcher);
    }
    return selects ? NULL : "ERR TSDB: please provide at least one matcher";
}

static bool holds(const sk_matcher *matcher, sk_slice labels)
{
    sk_slice value, wanted;
    if (!sk_labels_get(labels, matcher->name, &value)) return !matcher->values.size;
    for (sk_slice rest = matcher->values; sk_matcher_next(matcher, &rest, &wanted);) {
        if (sk_slice_equal(value, wanted)) return true;
    }
    return false;
}

bool sk_filter_matches(const sk_filter *filter, sk_slice labels)
{
    for (size_t i = 0; i < filter->count; i++) {
        if (holds(&filter->matchers[i], labels) == filter->matchers[i].negated) return false;
    }
    return true;
}
