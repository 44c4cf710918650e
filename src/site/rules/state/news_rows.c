#include "site/rules/state/news_rows.h"

#include "base/assert.h"
#include "site/rules/state/definition.h"
#include "wire/codec.h"

#define NUMBERS(X) X(severity) X(episode) X(reminders) X(reminder) X(changed_at) X(began) X(time)
#define VALUES(X)  X(alarming_value) X(value)
#define TEXTS(X)   X(rule) X(subject) X(text) X(user) X(comment)
#define TOLD(X)    X(recipient) X(view.episode) X(view.state) X(view.reminder) X(is_in_doubt) X(refused_at)

static void decode(uint64_t key, const sk_value *row, sk_news *out)
{
    sk_reader reader = sk_reader_make(row->bytes);
    out->key = key;
    out->flags = row->meta;
#define X(field) out->field = sk_read_varint(&reader);
    NUMBERS(X)
#undef X
#define X(field) out->field = sk_double_of(sk_read_u64(&reader));
    VALUES(X)
#undef X
#define X(field) out->field = sk_read_sized(&reader);
    TEXTS(X)
#undef X
    if (out->severity >= SK_SEVERITIES) out->severity = SK_SEVERITY_CRITICAL; // an image may hold anything
    uint64_t count = sk_read_varint(&reader);
    for (out->told_count = 0; out->told_count < count && out->told_count < SK_RECIPIENTS_MAX; out->told_count++) {
#define X(field) out->told[out->told_count].field = sk_read_varint(&reader);
        TOLD(X)
#undef X
    }
    out->ration_full_at = sk_reader_left(&reader) ? sk_read_varint(&reader) : 0;
}

bool sk_news_get(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, uint64_t key, sk_news *out)
{
    sk_value row;
    bool found = sk_rule_row_get(keyspace, SK_RULE_ROW(NEWS, .id = receiver->id, .count = 1, .numbers = {key}), &row);
    decode(key, &row, out);
    return found;
}

bool sk_news_at(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, uint64_t index, sk_news *out)
{
    sk_slice rest;
    sk_value row;
    bool found = sk_rule_row_at(keyspace, SK_RULE_ROW(NEWS, .id = receiver->id), index, &rest, &row);
    if (found) decode(sk_rule_take_number(&rest), &row, out);
    return found;
}

void sk_news_put(sk_rule_editor *editor, const sk_alarm_receiver *receiver, const sk_news *news)
{
    sk_buffer bytes = {0};
#define X(field) sk_write_varint(&bytes, news->field);
    NUMBERS(X)
#undef X
#define X(field) sk_write_u64(&bytes, sk_bits_of(news->field));
    VALUES(X)
#undef X
#define X(field) sk_write_sized(&bytes, news->field);
    TEXTS(X)
#undef X
    sk_write_varint(&bytes, news->told_count);
    for (size_t i = 0; i < news->told_count; i++) {
#define X(field) sk_write_varint(&bytes, news->told[i].field);
        TOLD(X)
#undef X
    }
    if (news->ration_full_at) sk_write_varint(&bytes, news->ration_full_at);
    sk_rule_row_put(editor, SK_RULE_ROW(NEWS, .id = receiver->id, .count = 1, .numbers = {news->key}),
                    sk_buffer_slice(&bytes), news->flags);
    sk_buffer_deinit(&bytes);
}

sk_news_told sk_news_told_to(const sk_news *news, const sk_recipient *recipient)
{
    for (size_t i = 0; i < news->told_count; i++) {
        if (news->told[i].recipient == recipient->number) return news->told[i];
    }
    return (sk_news_told){.recipient = recipient->number};
}

// Forgets what was told to those who are recipients no longer.
static void keep_told(sk_news *news, const sk_recipients *recipients)
{
    sk_news_told kept[SK_RECIPIENTS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < recipients->count; i++) {
        kept[count] = sk_news_told_to(news, &recipients->list[i]);
        count += kept[count].view.episode || kept[count].is_in_doubt;
    }
    memcpy(news->told, kept, count * sizeof *kept);
    news->told_count = count;
}

void sk_news_set_told(sk_news *news, const sk_recipients *recipients, const sk_news_told *told)
{
    for (size_t i = 0; i < news->told_count; i++) {
        if (news->told[i].recipient != told->recipient) continue;
        news->told[i] = *told;
        return;
    }
    if (news->told_count == SK_RECIPIENTS_MAX) keep_told(news, recipients);
    SK_ASSERT(news->told_count < SK_RECIPIENTS_MAX);
    news->told[news->told_count++] = *told;
}
