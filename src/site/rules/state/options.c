#include "site/rules/state/options.h"

#include "site/series/format/duration.h"
#include "wire/codec.h"

typedef struct extra_option {
    uint8_t number;
    const char *word;
    size_t offset;
    enum { FLAG, TIME, TIMES, TEXT } kind;
} extra_option;

static const extra_option options[] = {
#define OPTION(number, word, member, kind) {number, word, offsetof(sk_rule_extras, member), kind},
#include "site/rules/state/options.def"
#undef OPTION
};
enum { OPTIONS = sizeof options / sizeof *options };

static size_t arity_of(const extra_option *option)
{
    return option->kind == FLAG ? 0 : option->kind == TIMES ? 2 : 1;
}

// Returns false if the option is not given.
static bool get(const sk_rule_extras *extras, const extra_option *option, sk_rule_extra *out)
{
    const void *member = (const char *)extras + option->offset;
    *out = (sk_rule_extra){0};
    if (option->kind == FLAG) out->numbers[0] = *(const bool *)member;
    else if (option->kind == TEXT) out->text = *(const sk_slice *)member;
    else memcpy(out->numbers, member, arity_of(option) * sizeof *out->numbers);
    return out->numbers[0] || out->numbers[1] || out->text.size;
}

static void set(sk_rule_extras *extras, const extra_option *option, const sk_rule_extra *value)
{
    void *member = (char *)extras + option->offset;
    if (option->kind == FLAG) *(bool *)member = true;
    else if (option->kind == TEXT) *(sk_slice *)member = value->text;
    else memcpy(member, value->numbers, arity_of(option) * sizeof *value->numbers);
}

static const extra_option *find(sk_slice word)
{
    for (const extra_option *option = options; option < options + OPTIONS; option++) {
        if (sk_slice_equal_nocase(word, option->word)) return option;
    }
    return NULL;
}

bool sk_rule_extra_find(sk_slice word, size_t *index, size_t *arity)
{
    const extra_option *option = find(word);
    if (!option) return false;
    *index = (size_t)(option - options);
    *arity = arity_of(option);
    return true;
}

const char *sk_rule_extra_at(const sk_rule_extras *extras, size_t index, sk_rule_extra *out, size_t *arity)
{
    *arity = arity_of(&options[index]);
    return get(extras, &options[index], out) ? options[index].word : NULL;
}

size_t sk_rule_extras_parse(sk_rule_extras *extras, const sk_slice *words, size_t count, const char **error)
{
    const extra_option *option = find(words[0]);
    sk_rule_extra value = {0};
    if (!option || count <= arity_of(option)) return 0;
    *error = NULL;
    for (size_t i = 0; i < arity_of(option); i++) {
        if (option->kind == TEXT) value.text = words[1];
        else if (!sk_duration_parse(words[1 + i], &value.numbers[i]) || value.numbers[i] > SK_RULE_DURATION_MAX)
            *error = "ERR a time is such as 90s or 15m";
    }
    set(extras, option, &value);
    return 1 + arity_of(option);
}

void sk_rule_extras_encode(const sk_rule_extras *extras, sk_buffer *out)
{
    for (const extra_option *option = options; option < options + OPTIONS; option++) {
        sk_rule_extra value;
        if (!get(extras, option, &value)) continue;
        sk_write_u8(out, option->number);
        for (size_t i = 0; i < arity_of(option); i++) {
            if (option->kind == TEXT) sk_write_sized(out, value.text);
            else sk_write_varint(out, value.numbers[i]);
        }
    }
}

size_t sk_rule_extras_size(const sk_rule_extras *extras)
{
    sk_buffer bytes = {0};
    sk_rule_extras_encode(extras, &bytes);
    size_t size = bytes.size;
    sk_buffer_deinit(&bytes);
    return size;
}

bool sk_rule_extras_decode(sk_rule_extras *out, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    *out = (sk_rule_extras){0};
    while (!reader.bad && sk_reader_left(&reader)) {
        uint8_t number = sk_read_u8(&reader);
        const extra_option *option = options;
        sk_rule_extra value = {0};
        while (option < options + OPTIONS && option->number != number) option++;
        if (option == options + OPTIONS) return false;
        for (size_t i = 0; i < arity_of(option); i++) {
            if (option->kind == TEXT) value.text = sk_read_sized(&reader);
            else value.numbers[i] = sk_read_varint(&reader);
        }
        set(out, option, &value);
    }
    return !reader.bad;
}

size_t sk_rule_extras_count(void)
{
    return OPTIONS;
}

void sk_rule_extras_reply(const sk_rule_extras *extras, sk_reply *reply)
{
    for (const extra_option *option = options; option < options + OPTIONS; option++) {
        sk_rule_extra value;
        bool is_given = get(extras, option, &value);
        sk_reply_text(reply, option->word);
        if (option->kind == TIMES) {
            sk_reply_array(reply, is_given ? 2 : 0);
            for (size_t i = 0; is_given && i < 2; i++) sk_reply_integer(reply, (int64_t)value.numbers[i]);
        } else if (option->kind != TEXT) {
            sk_reply_integer(reply, (int64_t)value.numbers[0]);
        } else if (is_given) {
            sk_reply_bulk(reply, value.text);
        } else {
            sk_reply_null(reply);
        }
    }
}
