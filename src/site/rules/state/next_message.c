#include "site/rules/state/next_message.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "site/rules/state/share.h"
#include "wire/codec.h"

// ---- When each rule was last told of ----

enum { LEFT_BY_RETURN = 2, LEFT_BY_FURTHER = 3 }; // quarters of the reserve
enum { FURTHER_IN_REFILL = 10 };                  // a storm of one rule gets so many urgent messages in that time

typedef struct rule_turn {
    uint64_t named_at, critical_at; // 0: never
} rule_turn;

static sk_rule_row turn_row(const sk_news_look *look, const sk_recipient *recipient, sk_slice rule)
{
    return (sk_rule_row){SK_RULE_ROW_TURN, look->receiver->id, rule, 1, {recipient->number}};
}

static rule_turn turn_of(const sk_news_look *look, const sk_recipient *recipient, sk_slice rule)
{
    sk_rule_row row = turn_row(look, recipient, rule);
    sk_value value;
    (void)sk_rule_row_get(look->keyspace, &row, &value);
    sk_reader reader = sk_reader_make(value.bytes);
    return (rule_turn){value.meta, sk_read_varint(&reader)};
}

static bool is_return(const sk_news *news)
{
    return news->flags & (SK_NEWS_IS_RATIONED | SK_NEWS_IS_LASTING);
}

static uint64_t affordable_from(const sk_news_look *look, const sk_recipient *recipient, const sk_news *news)
{
    return is_return(news) ? sk_budget_spare_from(look->receiver, recipient, LEFT_BY_RETURN) : 0;
}

static uint64_t urgent_from(const sk_news_look *look, const sk_recipient *recipient, const sk_news *news)
{
    uint64_t critical_at = turn_of(look, recipient, news->rule).critical_at;
    uint64_t refill_ms = sk_budget_refill_ms(look->receiver), turn_at = critical_at ? critical_at + refill_ms : 0;
    if (is_return(news) || (news->flags & SK_NEWS_IS_FLAPPING) || !look->is_level_6)
        return sk_rule_later(turn_at, affordable_from(look, recipient, news));
    return sk_min(turn_at, sk_rule_later(critical_at + refill_ms / FURTHER_IN_REFILL,
                                         sk_budget_spare_from(look->receiver, recipient, LEFT_BY_FURTHER)));
}

bool sk_turn_is_urgent(const sk_news_look *look, const sk_recipient *recipient, const sk_news *news)
{
    return urgent_from(look, recipient, news) <= look->clock_ms;
}

void sk_turn_take(sk_rule_editor *editor, const sk_news_look *look, const sk_recipient *recipient, sk_slice rule,
                  bool was_critical_beginning)
{
    uint8_t bytes[SK_VARINT_SIZE_MAX];
    sk_rule_row row = turn_row(look, recipient, rule);
    uint64_t critical_at = was_critical_beginning ? look->clock_ms : turn_of(look, recipient, rule).critical_at;
    sk_rule_row_put(editor, &row, sk_slice_make(bytes, (size_t)(sk_put_varint(bytes, critical_at) - bytes)),
                    look->clock_ms);
}

static bool is_recipient(const sk_news_look *look, uint64_t number)
{
    for (size_t i = 0; i < look->recipients.count; i++) {
        if (look->recipients.list[i].number == number) return true;
    }
    return false;
}

void sk_turns_sweep(sk_rule_editor *editor, const sk_news_look *look, uint64_t choice, uint64_t count)
{
    const sk_rule_row *turns = SK_RULE_ROW(TURN, .id = look->receiver->id);
    uint64_t rows = sk_rule_row_count(look->keyspace, turns);
    for (uint64_t left = sk_min(count, rows), index = choice; left; left--) {
        sk_slice rest;
        index %= rows;
        if (!sk_rule_row_at(look->keyspace, turns, index, &rest, &(sk_value){0})) return;
        sk_slice rule = rest;
        if (is_recipient(look, sk_rule_take_number(&rule)) &&
            sk_rule_row_get(look->keyspace, SK_RULE_ROW(RULE, .name = rule), &(sk_value){0})) {
            index++;
            continue;
        }
        sk_rule_row_remove(editor, SK_RULE_ROW(TURN, .id = look->receiver->id, .name = rest));
        rows--;
    }
}

// ---- For whom ----

// A part of one recipient's news.
typedef struct news_total {
    uint64_t count;
    uint64_t digest; // equal for recipients with equal news
} news_total;

typedef struct recipient_totals {
    news_total ordinary, refused; // `refused` has only those whose pause is over
    uint64_t urgent_at;           // from when a message with the ordinary news is urgent
    uint64_t refused_at;          // when the first pause of a refused alarm ends
    enum sk_news_class best;
} recipient_totals;

static uint64_t retry_time_of(const sk_news_look *look, const sk_news *news, const sk_recipient *recipient)
{
    uint64_t refused_at = sk_news_told_to(news, recipient).refused_at;
    return refused_at ? refused_at + sk_budget_refill_ms(look->receiver) / 2 : 0;
}

static void add_to_total(news_total *total, const sk_news *news, enum sk_news_class class)
{
    total->count++;
    total->digest += sk_hash64(class, &news->key, sizeof news->key);
}

static void count_news(const sk_news_look *look, const sk_news *news, const sk_news_present *present, size_t index,
                       recipient_totals *totals, sk_next_message *out)
{
    const sk_recipient *recipient = &look->recipients.list[index];
    enum sk_news_class class = sk_news_class_of(news, present, recipient);
    if (class == SK_NEWS_NONE) return;
    uint64_t retry_at = retry_time_of(look, news, recipient);
    out->waiting[index]++;
    if (retry_at) {
        out->refused[index]++;
        totals->refused_at = sk_min(totals->refused_at, retry_at);
        if (retry_at <= look->clock_ms) add_to_total(&totals->refused, news, class);
        return;
    }
    add_to_total(&totals->ordinary, news, class);
    if (class < totals->best) totals->best = class;
    if (class == SK_NEWS_CRITICAL_BEGINNING && totals->urgent_at > look->clock_ms)
        totals->urgent_at = sk_min(totals->urgent_at, urgent_from(look, recipient, news));
}

static uint64_t later_of(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

static uint64_t due_time_of(const sk_news_look *look, size_t index, const recipient_totals *totals, bool retries)
{
    const sk_recipient *recipient = &look->recipients.list[index];
    uint64_t paid_at = retries && recipient->is_unconfirmed ? 0 : sk_budget_due(look->receiver, recipient, false);
    if (!totals->ordinary.count) return later_of(paid_at, totals->refused_at);
    return sk_min(paid_at, later_of(sk_budget_due(look->receiver, recipient, true), totals->urgent_at));
}

static uint64_t digest_of(const recipient_totals *totals)
{
    return totals->ordinary.count ? totals->ordinary.digest : ~totals->refused.digest;
}

// ---- In which order ----

typedef struct ranked_news {
    uint64_t key, episode;
    sk_slice rule;
    enum sk_news_class class;
    uint64_t place;   // among those of its class and rule
    uint64_t turn_at; // when its rule last had a turn
    uint64_t payer;   // a hash; 0: nobody
    bool is_over_share;
    bool is_urgent;
    bool is_unaffordable; // a return for which the reserve would not pay
    bool has_ended;       // a beginning that is told too late
} ranked_news;

static int compare_numbers(uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

// What still holds comes first, since somebody can do something about it, and then the oldest.
static int compare_ages(const ranked_news *one, const ranked_news *other)
{
    if (one->has_ended != other->has_ended) return compare_numbers(one->has_ended, other->has_ended);
    return one->episode != other->episode ? compare_numbers(one->episode, other->episode)
                                          : compare_numbers(one->key, other->key);
}

// An urgent one must be the very first, since RECEIVER NOTE judges a message by that.
static int compare_urgency(const ranked_news *one, const ranked_news *other)
{
    int order = compare_numbers(other->is_urgent, one->is_urgent);
    return order ? order : compare_numbers(one->is_unaffordable, other->is_unaffordable);
}

static int compare_by_rule(const void *first, const void *second)
{
    const ranked_news *one = first, *other = second;
    int order = compare_numbers(one->class, other->class);
    if (!order) order = sk_slice_compare(one->rule, other->rule);
    if (!order) order = compare_urgency(one, other);
    if (!order) order = compare_numbers(one->is_over_share, other->is_over_share);
    return order ? order : compare_ages(one, other);
}

static int compare_by_turn(const void *first, const void *second)
{
    const ranked_news *one = first, *other = second;
    int order = compare_numbers(one->class, other->class);
    if (!order) order = compare_numbers(one->place, other->place);
    if (!order) order = compare_urgency(one, other);
    if (!order) order = compare_numbers(one->turn_at, other->turn_at);
    return order ? order : compare_ages(one, other);
}

static int compare_by_payer(const void *first, const void *second)
{
    return compare_numbers(((const ranked_news *)first)->payer, ((const ranked_news *)second)->payer);
}

static uint64_t payer_of(const sk_news_look *look, const sk_news *news)
{
    sk_series_payers room;
    sk_slice account = sk_alarm_payer(look->keyspace, news->subject, &room);
    return account.size ? sk_hash64(0, account.data, account.size) : 0;
}

// Within its rule, the news of an account that has much of it goes last.
static void mark_over_share(ranked_news *list, size_t count)
{
    enum { SHARE = 8 };
    qsort(list, count, sizeof *list, compare_by_payer);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && list[end].payer == list[first].payer) end++;
        for (size_t i = first; i < end; i++) list[i].is_over_share = list[i].payer && end - first > SHARE;
    }
}

// Critical beginnings go by the last of their kind.
static void give_turns(const sk_news_look *look, const sk_recipient *recipient, ranked_news *list, size_t count)
{
    qsort(list, count, sizeof *list, compare_by_rule);
    for (ranked_news *one = list; one < list + count; one++) {
        if (one > list && one[-1].class == one->class && sk_slice_equal(one[-1].rule, one->rule)) {
            one->place = one[-1].place + 1;
            one->turn_at = one[-1].turn_at;
            continue;
        }
        rule_turn turn = turn_of(look, recipient, one->rule);
        one->turn_at = one->class == SK_NEWS_CRITICAL_BEGINNING ? turn.critical_at : turn.named_at;
    }
    qsort(list, count, sizeof *list, compare_by_turn);
}

static void rank(sk_news_look *look, const sk_recipient *recipient, const recipient_totals *totals,
                 sk_next_message *out)
{
    bool of_refused = !totals->ordinary.count;
    size_t count = (size_t)(of_refused ? totals->refused : totals->ordinary).count;
    ranked_news *list = sk_alloc(count * sizeof *list);
    sk_news news;
    for (uint64_t i = 0; out->count < count && sk_news_at(look->keyspace, look->receiver, i, &news); i++) {
        sk_news_present present = sk_news_present_of(look, &news);
        enum sk_news_class class = sk_news_class_of(&news, &present, recipient);
        uint64_t retry_at = retry_time_of(look, &news, recipient);
        if (class == SK_NEWS_NONE || (retry_at != 0) != of_refused || retry_at > look->clock_ms) continue;
        bool has_ended = class <= SK_NEWS_BEGINNING && present.view.state == SK_NEWS_RESOLVED;
        bool is_unaffordable = affordable_from(look, recipient, &news) > look->clock_ms;
        bool is_urgent = class == SK_NEWS_CRITICAL_BEGINNING && sk_turn_is_urgent(look, recipient, &news);
        // Among those that were refused, the one that was tried longest ago is the first.
        list[out->count++] = (ranked_news){.key = news.key,
                                           .episode = of_refused ? retry_at : news.episode,
                                           .has_ended = has_ended && !of_refused,
                                           .is_urgent = is_urgent && !of_refused,
                                           .is_unaffordable = is_unaffordable && !of_refused,
                                           .rule = of_refused ? (sk_slice){0} : news.rule,
                                           .payer = of_refused ? 0 : payer_of(look, &news),
                                           .class = of_refused ? SK_NEWS_CHANGE : class};
    }
    SK_ASSERT(out->count == count);
    mark_over_share(list, count);
    give_turns(look, recipient, list, count);
    out->keys = sk_alloc(count * sizeof *out->keys);
    for (size_t i = 0; i < count; i++) out->keys[i] = list[i].key;
    sk_free(list);
}

// ---- Together ----

void sk_next_message_plan(sk_news_look *look, uint32_t skipped, uint32_t retrying, sk_next_message *out)
{
    size_t count = look->recipients.count, first = count;
    recipient_totals totals[SK_RECIPIENTS_MAX];
    uint32_t due = 0;
    sk_news news;
    *out = (sk_next_message){.due_at = SK_RULE_NEVER};
    for (size_t i = 0; i < count; i++)
        totals[i] = (recipient_totals){.urgent_at = SK_RULE_NEVER, .refused_at = SK_RULE_NEVER, .best = SK_NEWS_NONE};
    for (; sk_news_at(look->keyspace, look->receiver, out->rows, &news); out->rows++) {
        sk_news_present present = sk_news_present_of(look, &news);
        if (present.held_till) out->due_at = sk_min(out->due_at, present.held_till);
        if (present.rationed_till) out->due_at = sk_min(out->due_at, present.rationed_till);
        for (size_t i = 0; i < count; i++) count_news(look, &news, &present, i, &totals[i], out);
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t due_at = skipped >> i & 1 ? SK_RULE_NEVER : due_time_of(look, i, &totals[i], retrying >> i & 1);
        out->due_at = sk_min(out->due_at, due_at);
        if (due_at > look->clock_ms) continue;
        due |= UINT32_C(1) << i;
        if (first == count || totals[i].best < totals[first].best) first = i;
    }
    if (!due) return;
    for (size_t i = 0; i < count; i++) {
        if (due >> i & 1 && digest_of(&totals[i]) == digest_of(&totals[first])) out->to |= UINT32_C(1) << i;
    }
    rank(look, &look->recipients.list[first], &totals[first], out);
}

void sk_next_message_deinit(sk_next_message *message)
{
    sk_free(message->keys);
}
