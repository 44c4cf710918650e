#include "site/registry/format/entity.h"

#include <strings.h>

#include "base/text.h"
#include "site/registry/format/template.h"
#include "site/series/format/description.h"
#include "wire/codec.h"

enum { TEXT_MAX = 512 }; // also of a topic; it decides outcomes

_Static_assert((int)SK_ENTITY_HOLD == (int)SK_FIELD_HOLD && (int)SK_ENTITY_NAME == (int)SK_BASIC_FIELDS,
               "an entity begins with a description");

static const char field_names[SK_ENTITY_FIELDS][13] = {"type",    "unit",      "title",        "hold",     "name",
                                                       "class",   "component", "housekeeping", "disabled", "scale",
                                                       "command", "source",    "unique",       "problem"};

const char *sk_entity_field_name(enum sk_entity_option field)
{
    return field_names[field];
}

// ---- Reading ----

static bool take_item(sk_slice *items, unsigned *option, sk_slice *first, sk_slice *second)
{
    if (!items->size) return false;
    sk_reader in = sk_reader_make(*items);
    *option = sk_read_u8(&in);
    *first = sk_read_sized(&in);
    *second = sk_read_sized(&in);
    *items = sk_slice_make(in.at, sk_reader_left(&in));
    return !in.bad;
}

sk_entity sk_entity_read(sk_slice items)
{
    sk_entity entity = {.items = items};
    sk_slice first, second;
    for (unsigned option; take_item(&items, &option, &first, &second);) {
        if (option < SK_ENTITY_FIELDS) entity.fields[option] = first;
    }
    return entity;
}

bool sk_entity_next(sk_slice *items, enum sk_entity_option option, sk_slice *first, sk_slice *second)
{
    for (unsigned found; take_item(items, &found, first, second);) {
        if (found == option) return true;
    }
    return false;
}

sk_slice sk_entity_item(const sk_entity *entity, enum sk_entity_option option)
{
    sk_slice items = entity->items, text;
    return sk_entity_next(&items, option, &text, &(sk_slice){0}) ? text : (sk_slice){0};
}

// ---- Writing ----

static bool is_topic(sk_slice text)
{
    return text.size && text.data[0] != '$' && !memchr(text.data, '+', text.size) &&
           !memchr(text.data, '#', text.size) && !memchr(text.data, 0, text.size);
}

static const char *check(enum sk_entity_option option, sk_slice first, sk_slice second)
{
    static const char no_topic[] = "needs a topic without + and #, and without $ at its start";
    static const char no_template[] = "has a template that Skein cannot follow";
    static const char no_word[] = "needs a word of one line and at most 64 bytes";
    if (option < SK_ENTITY_NAME) {
        const char *error = sk_description_check((enum sk_description_field)option, first);
        return error ? error + strlen("ERR TSDB: ") : NULL;
    }
    if (first.size > TEXT_MAX || !sk_text_is_utf8(first)) return "takes at most 512 bytes of UTF-8";
    switch (option) {
    case SK_ENTITY_NAME: return sk_entity_key_is_valid(first) ? NULL : "takes letters, digits and _";
    case SK_ENTITY_HOUSEKEEPING:
    case SK_ENTITY_DISABLED: return sk_slice_equal_nocase(first, "yes") ? NULL : "takes yes";
    case SK_ENTITY_LOW:
    case SK_ENTITY_HIGH:
    case SK_ENTITY_STEP:
    case SK_ENTITY_SCALE: return sk_template_number(first, &(double){0}) ? NULL : "takes a number";
    case SK_ENTITY_COMMAND: return is_topic(first) ? NULL : no_topic;
    case SK_ENTITY_FEED: return !is_topic(first) ? no_topic : sk_template_is_understood(second) ? NULL : no_template;
    case SK_ENTITY_WORD: return !second.size || sk_state_word_is_valid(second) ? NULL : no_word;
    case SK_ENTITY_SEND:
        if (sk_slice_equal_nocase(first, "*")) return sk_template_is_understood(second) ? NULL : no_template;
        return sk_state_word_is_valid(first) ? NULL : no_word;
    default: return NULL;
    }
}

const char *sk_entity_put(sk_buffer *items, enum sk_entity_option option, sk_slice first, sk_slice second)
{
    if (option < SK_ENTITY_FIELDS && !first.size) return NULL;
    const char *error = check(option, first, second);
    if (error) return error;
    // There is always room to say why something else has found none.
    if (option != SK_ENTITY_PROBLEM && items->size + first.size + second.size > SK_ENTITY_SIZE_MAX)
        return "does not fit: an entity has at most 8 KiB";
    sk_write_u8(items, (uint8_t)option);
    sk_write_sized(items, first);
    sk_write_sized(items, second);
    return NULL;
}

static bool find_option(sk_slice word, enum sk_entity_option *out)
{
    static const char repeated[][6] = {"topic", "word", "send"};
    for (*out = 0; *out <= SK_ENTITY_SOURCE; ++*out) {
        if (sk_slice_equal_nocase(word, field_names[*out])) return true;
    }
    for (*out = SK_ENTITY_FEED; *out <= SK_ENTITY_SEND; ++*out) {
        if (sk_slice_equal_nocase(word, repeated[*out - SK_ENTITY_FEED])) return true;
    }
    return false;
}

const char *sk_entity_parse(sk_buffer *items, const sk_slice *options, size_t count, size_t *wrong)
{
    for (size_t at = 0, feeds = 0, size; at < count; at += size) {
        enum sk_entity_option option;
        *wrong = at;
        if (!find_option(options[at], &option)) return "is no option of an entity";
        size = option > SK_ENTITY_FEED ? 3 : 2;
        if (option == SK_ENTITY_FEED && at + 2 < count && sk_slice_equal_nocase(options[at + 2], "template")) size = 4;
        if (at + size > count) return "lacks a value";
        if (option == SK_ENTITY_FEED && ++feeds > SK_ENTITY_FEEDS_MAX) return "may be given 8 times";
        const char *error =
            sk_entity_put(items, option, options[at + 1], size > 2 ? options[at + size - 1] : (sk_slice){0});
        if (error) return error;
    }
    return NULL;
}

// ---- Names and commands ----

bool sk_entity_key_is_valid(sk_slice key)
{
    return key.size <= SK_ENTITY_KEY_MAX && sk_text_is_name(key, "_") && key.data[0] > '9';
}

void sk_entity_key_append(sk_buffer *key, sk_slice text)
{
    if (!key->size && text.size && text.data[0] >= '0' && text.data[0] <= '9') sk_buffer_append_byte(key, '_');
    for (size_t i = 0; i < text.size && key->size < SK_ENTITY_KEY_MAX; i++) {
        bool is_plain = sk_text_is_name(sk_slice_make(text.data + i, 1), "");
        sk_buffer_append_byte(key, (uint8_t)(is_plain ? text.data[i] | ('a' ^ 'A') : '_'));
    }
}

// Neither ids nor keys have anything that needs an escape.
void sk_entity_series(sk_buffer *out, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_slice name = entity->fields[SK_ENTITY_NAME].size ? entity->fields[SK_ENTITY_NAME] : key;
    sk_buffer_set(out, name);
    sk_buffer_append_text(out, "{device=");
    sk_buffer_append_slice(out, id);
    if (!sk_slice_equal(name, key)) {
        sk_slice joined = sk_entity_item(entity, SK_ENTITY_JOINED);
        sk_buffer_append_text(out, ",entity=");
        sk_buffer_append_slice(out, joined.size ? joined : key);
    }
    sk_buffer_append_byte(out, '}');
}

static bool is_same_word(sk_slice a, sk_slice b)
{
    return a.size == b.size && !strncasecmp((const char *)a.data, (const char *)b.data, a.size);
}

static bool takes_number(const sk_entity *entity, sk_slice text)
{
    double number, limit;
    return sk_template_number(text, &number) &&
           !(sk_template_number(sk_entity_item(entity, SK_ENTITY_LOW), &limit) && number < limit) &&
           !(sk_template_number(sk_entity_item(entity, SK_ENTITY_HIGH), &limit) && number > limit);
}

bool sk_entity_command(const sk_entity *entity, sk_slice wanted, sk_buffer *payload)
{
    if (!entity->fields[SK_ENTITY_COMMAND].size) return false;
    for (sk_slice items = entity->items, word, text; sk_entity_next(&items, SK_ENTITY_SEND, &word, &text);) {
        bool is_template = sk_slice_equal_nocase(word, "*");
        if (is_template ? !takes_number(entity, wanted) : !is_same_word(word, wanted)) continue;
        sk_buffer_set(payload, text);
        sk_template_input input = sk_template_input_of(wanted);
        return !is_template || sk_template_render(text, &input, payload) == SK_RENDERED_TEXT;
    }
    return false;
}
