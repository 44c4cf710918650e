#include "site/registry/format/wish.h"

#include <inttypes.h>
#include "base/json_read.h"
#include "base/json_write.h"
#include "base/numbers.h"
#include "base/words.h"
#include "resp/number.h"
#include "site/series/format/text.h"

#define NUMBER_MAX ((uint64_t)1 << 40) // sums of times do not overflow

static const struct wish_field {
    char name[20]; // with its quotes
    size_t offset;
    enum { WISH_NUMBER, WISH_OBJECT, WISH_VALUE } type;
} fields[] = {
    {"\"first\"", offsetof(sk_wish, first), WISH_OBJECT},
    {"\"second\"", offsetof(sk_wish, second), WISH_OBJECT},
    {"\"safe\"", offsetof(sk_wish, safe), WISH_VALUE},
    {"\"severity\"", offsetof(sk_wish, severity), WISH_NUMBER},
    {"\"holds\"", offsetof(sk_wish, holds), WISH_NUMBER},
    {"\"rests\"", offsetof(sk_wish, rests), WISH_NUMBER},
    {"\"has-held\"", offsetof(sk_wish, has_held), WISH_NUMBER},
    {"\"blind\"", offsetof(sk_wish, is_blind), WISH_NUMBER},
    {"\"doubted\"", offsetof(sk_wish, is_doubted), WISH_NUMBER},
    {"\"may-be-live\"", offsetof(sk_wish, may_be_live), WISH_NUMBER},
    {"\"barred\"", offsetof(sk_wish, is_barred), WISH_NUMBER},
    {"\"has-inputs\"", offsetof(sk_wish, has_inputs), WISH_NUMBER},
    {"\"outdated\"", offsetof(sk_wish, is_outdated), WISH_NUMBER},
    {"\"needs-device\"", offsetof(sk_wish, needs_device), WISH_NUMBER},
    {"\"needs-switches\"", offsetof(sk_wish, needs_switches), WISH_NUMBER},
    {"\"keep\"", offsetof(sk_wish, keeps), WISH_NUMBER},
    {"\"refresh\"", offsetof(sk_wish, refresh_ms), WISH_NUMBER},
    {"\"least-on\"", offsetof(sk_wish, least_on_ms), WISH_NUMBER},
    {"\"least-off\"", offsetof(sk_wish, least_off_ms), WISH_NUMBER},
    {"\"until-ack\"", offsetof(sk_wish, until_ack), WISH_NUMBER},
    {"\"switch-only\"", offsetof(sk_wish, only_switches), WISH_NUMBER},
};

#define FIELDS_END (fields + sizeof fields / sizeof *fields)

void sk_wish_write(sk_buffer *out, const sk_wish *wish)
{
    sk_buffer_append_byte(out, '{');
    size_t begin = out->size;
    for (const struct wish_field *field = fields; field < FIELDS_END; field++) {
        const void *at = (const char *)wish + field->offset;
        bool is_number = field->type == WISH_NUMBER;
        if (is_number ? !*(const uint64_t *)at : !((const sk_slice *)at)->size) continue;
        sk_buffer_printf(out, "%s%s:", out->size > begin ? "," : "", field->name);
        if (is_number) sk_buffer_printf(out, "%" PRIu64, *(const uint64_t *)at);
        else sk_buffer_append_slice(out, *(const sk_slice *)at);
    }
    sk_buffer_append_byte(out, '}');
}

static void read_field(const struct wish_field *field, sk_slice value, sk_wish *wish)
{
    void *at = (char *)wish + field->offset;
    int64_t number;
    if (field->type == WISH_NUMBER) {
        if (sk_number_parse(value, &number) && number > 0) *(uint64_t *)at = sk_min((uint64_t)number, NUMBER_MAX);
    } else if (field->type == WISH_VALUE || sk_json_type_of(value) == SK_JSON_OBJECT) {
        *(sk_slice *)at = value;
    }
}

sk_wish sk_wish_read(sk_slice json)
{
    sk_wish wish = {.first = sk_slice_text("{}"), .second = sk_slice_text("{}")};
    if (sk_json_type_of(json) != SK_JSON_OBJECT) return wish;
    for (sk_slice name, value; sk_json_next(&json, &name, &value);) {
        const struct wish_field *field = fields;
        while (field < FIELDS_END && !sk_slice_equal(name, sk_slice_text(field->name))) field++;
        if (field < FIELDS_END) read_field(field, value, &wish);
    }
    wish.severity = sk_min(wish.severity, SK_WISH_CRITICAL);
    if (wish.refresh_ms && wish.refresh_ms < SK_WISH_REFRESH_MIN_MS) wish.refresh_ms = SK_WISH_REFRESH_MIN_MS;
    return wish;
}

static bool is_truth(sk_slice word, bool *out)
{
    *out = sk_text_is_among(word, "on true");
    return *out || sk_text_is_among(word, "off false");
}

bool sk_word_number(const char *word, double *out)
{
    bool is_on;
    if (!is_truth(sk_slice_text(word), &is_on)) return *word && sk_sample_parse(sk_slice_text(word), out);
    *out = is_on;
    return true;
}

void sk_word_append_json(sk_buffer *out, const char *word)
{
    sk_slice text = sk_slice_text(word), json;
    bool is_on;
    if (is_truth(text, &is_on)) sk_buffer_append_text(out, is_on ? "true" : "false");
    else if (sk_json_read(text, &json) && sk_json_type_of(json) <= SK_JSON_NUMBER) sk_buffer_append_slice(out, json);
    else sk_json_append_string(out, text, SK_JSON_SHORTEST);
}

bool sk_words_agree(const char *one, const char *other)
{
    double first, second;
    return sk_slice_equal_nocase(sk_slice_text(one), other) ||
           (sk_word_number(one, &first) && sk_word_number(other, &second) && first == second);
}

bool sk_word_closes(const char *word)
{
    return sk_words_agree(word, "off") || sk_words_agree(word, "close") || sk_words_agree(word, "closed");
}

bool sk_word_stops(const char *word)
{
    return sk_word_closes(word) || sk_words_agree(word, "stop") || sk_words_agree(word, "stopped");
}

void sk_switch_word(sk_slice json, char out[SK_ORDER_VALUE_SIZE])
{
    enum sk_json_type type = sk_json_type_of(json);
    sk_buffer text = {0};
    if (type == SK_JSON_TRUE || type == SK_JSON_FALSE)
        sk_buffer_append_text(&text, type == SK_JSON_TRUE ? "on" : "off");
    else if (type <= SK_JSON_STRING) sk_json_append_unquoted(&text, json);
    bool fits = text.size && text.size < SK_ORDER_VALUE_SIZE && !memchr(text.data, 0, text.size);
    *sk_slice_put((uint8_t *)out, fits ? sk_buffer_slice(&text) : sk_slice_text("?")) = 0;
    sk_buffer_deinit(&text);
}
