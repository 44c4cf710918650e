#include "site/rules/state/receiver.h"

#include "base/assert.h"
#include "base/glob.h"
#include "base/numbers.h"
#include "wire/codec.h"

#define RECEIVER_NUMBERS(X) \
    X(seed) X(last_recipient) X(least_severity) X(least_reminders) X(burst) X(daily) X(hold_ms) X(gather_ms)
#define RECEIVER_TEXTS(X) X(stream) X(prefix) X(rules)
#define RECIPIENT_NUMBERS(X) \
    X(added_at) X(common_full_at) X(reserve_full_at) X(noted_at) X(pause_ms) X(noted_key) X(is_unconfirmed)

// How the default of 222 messages a day is made up: what each bucket holds, and what it gains in a day. Another `daily`
// keeps these shares.
enum { COMMON_SIZE = 10, COMMON_GAIN = 144, RESERVE_SIZE = 20, RESERVE_GAIN = 48 };
_Static_assert(COMMON_SIZE + COMMON_GAIN + RESERVE_SIZE + RESERVE_GAIN == SK_RECEIVER_DAILY_DEFAULT, "they add up");

enum { DAY_MS = 24 * 60 * 60 * 1000 };
enum { SHORTEST_PAUSES_IN_LONGEST = 15 };

// ---- Receivers ----

static sk_slice copy_text(uint8_t **at, sk_slice text)
{
    sk_slice copy = sk_slice_make(*at, (size_t)sk_min(text.size, SK_RECEIVER_TEXT_MAX));
    *at = sk_slice_put(*at, sk_slice_make(text.data, copy.size));
    return copy;
}

static void decode_receiver(sk_slice name, const sk_value *row, sk_alarm_receiver *out)
{
    sk_reader reader = sk_reader_make(row->bytes);
    uint8_t *at = out->bytes;
    out->name = copy_text(&at, name);
    out->id = row->meta;
#define X(field) out->field = sk_read_varint(&reader);
    RECEIVER_NUMBERS(X)
#undef X
#define X(field) out->field = copy_text(&at, sk_read_sized(&reader));
    RECEIVER_TEXTS(X)
#undef X
    // An image may hold anything, and the budget divides by what comes of this.
    if (out->daily < SK_RECEIVER_DAILY_MIN || out->daily > SK_RECEIVER_DAILY_MAX)
        out->daily = SK_RECEIVER_DAILY_DEFAULT;
}

bool sk_receiver_get(const sk_keyspace *keyspace, sk_slice name, sk_alarm_receiver *out)
{
    sk_value row;
    bool found = sk_rule_row_get(keyspace, SK_RULE_ROW(RECEIVER, .name = name), &row);
    if (found) decode_receiver(name, &row, out);
    return found;
}

bool sk_receiver_at(const sk_keyspace *keyspace, size_t index, sk_alarm_receiver *out)
{
    sk_slice name;
    sk_value row;
    bool found = sk_rule_row_at(keyspace, SK_RULE_ROW(RECEIVER, .id = 0), index, &name, &row);
    if (found) decode_receiver(name, &row, out);
    return found;
}

void sk_receiver_put(sk_rule_editor *editor, const sk_alarm_receiver *receiver)
{
    sk_buffer bytes = {0};
#define X(field) sk_write_varint(&bytes, receiver->field);
    RECEIVER_NUMBERS(X)
#undef X
#define X(field) sk_write_sized(&bytes, receiver->field);
    RECEIVER_TEXTS(X)
#undef X
    sk_rule_row_put(editor, SK_RULE_ROW(RECEIVER, .name = receiver->name), sk_buffer_slice(&bytes), receiver->id);
    sk_buffer_deinit(&bytes);
}

bool sk_receiver_hears(const sk_alarm_receiver *receiver, sk_slice rule, uint64_t severity)
{
    uint8_t name[2 * SK_RECEIVER_TEXT_MAX];
    if (severity < receiver->least_severity || rule.size > SK_RECEIVER_TEXT_MAX) return false;
    sk_slice_put(sk_slice_put(name, receiver->prefix), rule);
    return sk_glob_match(receiver->rules, sk_slice_make(name, receiver->prefix.size + rule.size), false);
}

// ---- Recipients ----

static sk_recipient decode_recipient(const sk_value *row)
{
    sk_reader reader = sk_reader_make(row->bytes);
    sk_recipient recipient = {.number = row->meta};
#define X(field) recipient.field = sk_read_varint(&reader);
    RECIPIENT_NUMBERS(X)
#undef X
    return recipient;
}

bool sk_recipient_get(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, sk_slice name, sk_recipient *out)
{
    sk_value row;
    bool found = sk_rule_row_get(keyspace, SK_RULE_ROW(RECIPIENT, .id = receiver->id, .name = name), &row);
    *out = decode_recipient(&row);
    return found;
}

void sk_recipients_get(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, sk_recipients *out)
{
    sk_value row;
    for (out->count = 0; out->count < SK_RECIPIENTS_MAX; out->count++) {
        if (!sk_rule_row_at(keyspace, SK_RULE_ROW(RECIPIENT, .id = receiver->id), out->count, &(sk_slice){0}, &row))
            break;
        out->list[out->count] = decode_recipient(&row);
    }
}

sk_slice sk_recipient_name(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, size_t index)
{
    sk_slice name;
    bool found = sk_rule_row_at(keyspace, SK_RULE_ROW(RECIPIENT, .id = receiver->id), index, &name, &(sk_value){0});
    SK_ASSERT(found);
    return name;
}

void sk_recipient_put(sk_rule_editor *editor, const sk_alarm_receiver *receiver, sk_slice name,
                      const sk_recipient *recipient)
{
    sk_buffer bytes = {0};
#define X(field) sk_write_varint(&bytes, recipient->field);
    RECIPIENT_NUMBERS(X)
#undef X
    sk_rule_row_put(editor, SK_RULE_ROW(RECIPIENT, .id = receiver->id, .name = name), sk_buffer_slice(&bytes),
                    recipient->number);
    sk_buffer_deinit(&bytes);
}

// ---- The budget ----

typedef struct token_bucket {
    uint64_t size, refill_ms, full_at;
} token_bucket;

// Rounded up, so that no day gains more than its share.
static uint64_t refill_ms_of(const sk_alarm_receiver *receiver, uint64_t gain)
{
    uint64_t divisor = gain * receiver->daily;
    return ((uint64_t)DAY_MS * SK_RECEIVER_DAILY_DEFAULT + divisor - 1) / divisor;
}

static token_bucket common_of(const sk_alarm_receiver *receiver, const sk_recipient *recipient)
{
    return (token_bucket){receiver->burst, refill_ms_of(receiver, COMMON_GAIN), recipient->common_full_at};
}

static token_bucket reserve_of(const sk_alarm_receiver *receiver, const sk_recipient *recipient)
{
    return (token_bucket){receiver->daily * RESERVE_SIZE / SK_RECEIVER_DAILY_DEFAULT,
                          refill_ms_of(receiver, RESERVE_GAIN), recipient->reserve_full_at};
}

static uint64_t has_one_at(token_bucket bucket)
{
    return sk_minus(bucket.full_at, sk_minus(bucket.size, 1) * bucket.refill_ms);
}

static uint64_t content_of(token_bucket bucket, uint64_t clock_ms)
{
    return sk_minus(bucket.size, (sk_minus(bucket.full_at, clock_ms) + bucket.refill_ms - 1) / bucket.refill_ms);
}

// Returns when it will be full again.
static uint64_t take_one(token_bucket bucket, uint64_t clock_ms)
{
    return clock_ms + sk_minus(bucket.full_at, clock_ms) + bucket.refill_ms;
}

uint64_t sk_budget_burst_default(uint64_t daily)
{
    return daily * COMMON_SIZE / SK_RECEIVER_DAILY_DEFAULT;
}

uint64_t sk_budget_refill_ms(const sk_alarm_receiver *receiver)
{
    return refill_ms_of(receiver, COMMON_GAIN);
}

uint64_t sk_budget_due(const sk_alarm_receiver *receiver, const sk_recipient *recipient, bool is_urgent)
{
    uint64_t paid_at = has_one_at(common_of(receiver, recipient)), pause_ms = recipient->pause_ms;
    if (is_urgent) {
        paid_at = sk_min(paid_at, has_one_at(reserve_of(receiver, recipient)));
        pause_ms = sk_min(pause_ms, receiver->gather_ms / SHORTEST_PAUSES_IN_LONGEST);
    }
    return paid_at > recipient->noted_at + pause_ms ? paid_at : recipient->noted_at + pause_ms;
}

// While messages follow each other closely, each pause is twice as long as the one before.
void sk_budget_spend(const sk_alarm_receiver *receiver, sk_recipient *recipient, uint64_t clock_ms)
{
    token_bucket common = common_of(receiver, recipient);
    if (has_one_at(common) <= clock_ms) recipient->common_full_at = take_one(common, clock_ms);
    else recipient->reserve_full_at = take_one(reserve_of(receiver, recipient), clock_ms);
    bool follows = recipient->pause_ms && clock_ms < recipient->noted_at + recipient->pause_ms + receiver->gather_ms;
    recipient->pause_ms = follows ? sk_min(2 * recipient->pause_ms, receiver->gather_ms)
                                  : receiver->gather_ms / SHORTEST_PAUSES_IN_LONGEST;
    recipient->noted_at = clock_ms;
}

uint64_t sk_budget_spare_from(const sk_alarm_receiver *receiver, const sk_recipient *recipient, unsigned quarters)
{
    token_bucket spare = reserve_of(receiver, recipient);
    spare.size = spare.size * (4 - quarters) / 4;
    return sk_min(has_one_at(common_of(receiver, recipient)), has_one_at(spare));
}

uint64_t sk_budget_common(const sk_alarm_receiver *receiver, const sk_recipient *recipient, uint64_t clock_ms)
{
    return content_of(common_of(receiver, recipient), clock_ms);
}

uint64_t sk_budget_reserve(const sk_alarm_receiver *receiver, const sk_recipient *recipient, uint64_t clock_ms)
{
    return content_of(reserve_of(receiver, recipient), clock_ms);
}
