#include "site/rules/state/news.h"

#include "base/numbers.h"

// For so long an episode that nobody was told of outlives an alarm that was closed without being acknowledged.
enum { UNTOLD_KEPT_MS = 24 * 60 * 60 * 1000 };

// What the rule has of an alarm. A rule that is dropped, or a space that is flushed, ends alarms without any event.
enum alarm_standing { STANDING_HOLDS, STANDING_OPEN, STANDING_CLOSED, STANDING_NO_RULE };

void sk_news_look_init(sk_news_look *look, const sk_keyspace *keyspace, const sk_alarm_receiver *receiver,
                       uint64_t clock_ms)
{
    look->keyspace = keyspace;
    look->receiver = receiver;
    look->clock_ms = clock_ms;
    look->has_rule = look->is_level_6 = false;
    sk_recipients_get(keyspace, receiver, &look->recipients);
}

static enum alarm_standing standing_of(sk_news_look *look, const sk_news *news)
{
    if (!look->has_rule || !sk_slice_equal(look->rule.name, news->rule))
        look->has_rule = sk_rule_get(look->keyspace, news->rule, &look->rule);
    if (!look->has_rule) return STANDING_NO_RULE;
    if (!sk_news_alarm_id(news)) {
        sk_rule_track track;
        if (!sk_rule_track_get(look->keyspace, look->rule.id, news->subject, &track)) return STANDING_CLOSED;
        bool holds = track.flags & (news->flags & SK_NEWS_IS_ABSENCE ? SK_TRACK_ABSENT : SK_TRACK_FIRING);
        return holds ? STANDING_HOLDS : STANDING_OPEN;
    }
    sk_alarm alarm;
    bool is_open = sk_alarm_find(look->keyspace, look->rule.id, news->key, &alarm);
    bool holds = alarm.flags & SK_ALARM_ACTIVE;
    sk_alarm_deinit(&alarm);
    return !is_open ? STANDING_CLOSED : holds ? STANDING_HOLDS : STANDING_OPEN;
}

bool sk_news_is_held(const sk_alarm_receiver *receiver, const sk_news *news, uint64_t clock_ms)
{
    const uint64_t deciding = SK_NEWS_IS_FLAPPING | SK_NEWS_IS_ACTIVE | SK_NEWS_IS_ACKNOWLEDGED | SK_NEWS_IS_DROPPED;
    return (news->flags & deciding) == SK_NEWS_IS_FLAPPING && clock_ms < news->changed_at + receiver->hold_ms;
}

static bool is_heard_by(const sk_alarm_receiver *receiver, const sk_news *news)
{
    return news->reminders >= receiver->least_reminders && sk_receiver_hears(receiver, news->rule, news->severity);
}

static uint64_t last_told_episode(const sk_news_look *look, const sk_news *news)
{
    uint64_t last = 0;
    for (size_t i = 0; i < look->recipients.count; i++)
        last = sk_rule_later(last, sk_news_told_to(news, &look->recipients.list[i]).view.episode);
    return last;
}

static bool is_told_to_any(const sk_news_look *look, const sk_news *news)
{
    for (size_t i = 0; i < look->recipients.count; i++) {
        if (sk_news_told_to(news, &look->recipients.list[i]).view.episode == news->episode) return true;
    }
    return false;
}

void sk_news_spend_ration(const sk_news_look *look, sk_news *news, uint64_t episode)
{
    if (!(news->flags & SK_NEWS_IS_RATIONED) || episode <= last_told_episode(look, news)) return;
    uint64_t refill_ms = look->receiver->hold_ms / SK_NEWS_RATION_GAIN;
    // A reminder does not wait for the ration, and must leave no debt.
    news->ration_full_at = sk_min(sk_rule_later(news->ration_full_at, look->clock_ms) + refill_ms,
                                  look->clock_ms + SK_NEWS_RATION_SIZE * refill_ms);
}

static uint64_t rationed_till(const sk_news_look *look, const sk_news *news)
{
    uint64_t refill_ms = look->receiver->hold_ms / SK_NEWS_RATION_GAIN;
    uint64_t has_one_at = sk_minus(news->ration_full_at, (SK_NEWS_RATION_SIZE - 1) * refill_ms);
    bool waits = (news->flags & (SK_NEWS_IS_RATIONED | SK_NEWS_IS_ACKNOWLEDGED)) == SK_NEWS_IS_RATIONED &&
                 look->clock_ms < has_one_at && !is_told_to_any(look, news);
    return waits ? has_one_at : 0;
}

// An acknowledgement that may mean an earlier episode waits behind the beginning of this one.
static bool counts_as_acknowledged(const sk_news_look *look, const sk_news *news)
{
    if (!(news->flags & SK_NEWS_IS_OVERTAKEN)) return news->flags & SK_NEWS_IS_ACKNOWLEDGED;
    return is_told_to_any(look, news) || !is_heard_by(look->receiver, news);
}

sk_news_present sk_news_present_of(sk_news_look *look, const sk_news *news)
{
    const sk_alarm_receiver *receiver = look->receiver;
    enum alarm_standing standing = standing_of(look, news);
    bool is_active = news->flags & SK_NEWS_IS_ACTIVE, is_acknowledged = counts_as_acknowledged(look, news);
    bool is_held = standing != STANDING_NO_RULE && sk_news_is_held(receiver, news, look->clock_ms);
    bool fires = is_held || (is_active && standing == STANDING_HOLDS);
    bool is_forgotten = standing == STANDING_NO_RULE ||
                        (standing == STANDING_CLOSED && look->clock_ms >= news->changed_at + UNTOLD_KEPT_MS);
    enum sk_news_state state = !fires ? SK_NEWS_RESOLVED : is_acknowledged ? SK_NEWS_ACKNOWLEDGED : SK_NEWS_FIRING;
    return (sk_news_present){.view = {news->episode, state, state == SK_NEWS_FIRING ? news->reminder : 0},
                             .rationed_till = state == SK_NEWS_FIRING ? rationed_till(look, news) : 0,
                             .is_silent = news->flags & SK_NEWS_IS_SHELVED,
                             .is_heard = (!(news->flags & SK_NEWS_IS_SHELVED) || (news->flags & SK_NEWS_IS_OWED)) &&
                                         (fires || !(is_acknowledged || is_forgotten)) && is_heard_by(receiver, news),
                             .is_dropped = !fires && (is_active || (news->flags & SK_NEWS_IS_DROPPED)),
                             .held_till = is_held ? news->changed_at + receiver->hold_ms : 0};
}

enum sk_news_class sk_news_class_of(const sk_news *news, const sk_news_present *present, const sk_recipient *recipient)
{
    sk_news_told told = sk_news_told_to(news, recipient);
    const sk_news_view *view = &present->view;
    bool is_firing = view->state == SK_NEWS_FIRING, is_over = view->state == SK_NEWS_RESOLVED;
    bool is_unknown = (told.view.episode != view->episode && !present->rationed_till) ||
                      (is_firing && told.view.state != SK_NEWS_FIRING);
    // A new recipient hears nothing of what was over or silent before its time.
    if (is_unknown && present->is_heard &&
        (!(is_over || present->is_silent) || news->changed_at >= recipient->added_at)) {
        if (view->state == SK_NEWS_ACKNOWLEDGED) return SK_NEWS_CHANGE;
        return news->severity == SK_SEVERITY_CRITICAL ? SK_NEWS_CRITICAL_BEGINNING : SK_NEWS_BEGINNING;
    }
    if (is_firing)
        return present->is_heard && !present->is_silent && (told.is_in_doubt || told.view.reminder != view->reminder)
                   ? SK_NEWS_CHANGE
                   : SK_NEWS_NONE;
    // Neither a shelf nor a filter hides what becomes of an alarm that the recipient may believe to be firing.
    bool is_believed = told.view.state != SK_NEWS_RESOLVED;
    return told.is_in_doubt || (is_believed && told.view.state != view->state) ? SK_NEWS_CHANGE : SK_NEWS_NONE;
}

bool sk_news_is_on_its_way(const sk_keyspace *keyspace, uint64_t alarm, uint64_t clock_ms)
{
    bool is_awaited = false;
    sk_alarm_receiver receiver;
    sk_news_look look;
    sk_news news;
    for (size_t i = 0; sk_receiver_at(keyspace, i, &receiver); i++) {
        if (!sk_news_get(keyspace, &receiver, alarm, &news)) continue;
        sk_news_look_init(&look, keyspace, &receiver, clock_ms);
        sk_news_present present = sk_news_present_of(&look, &news);
        if (is_told_to_any(&look, &news)) return false;
        present.rationed_till = 0;
        for (size_t k = 0; k < look.recipients.count; k++)
            is_awaited |= sk_news_class_of(&news, &present, &look.recipients.list[k]) <= SK_NEWS_BEGINNING;
    }
    return is_awaited;
}

// Until the hold-down has passed, the row must show that the alarm was there, in case it returns.
static bool is_needed(sk_news_look *look, const sk_news *news)
{
    sk_news_present present = sk_news_present_of(look, news);
    bool may_return = !(news->flags & SK_NEWS_IS_ACKNOWLEDGED) && look->has_rule;
    if (present.view.state != SK_NEWS_RESOLVED) return true;
    if (may_return && look->clock_ms < news->changed_at + look->receiver->hold_ms) return true;
    for (size_t i = 0; i < look->recipients.count; i++) {
        if (sk_news_class_of(news, &present, &look->recipients.list[i]) != SK_NEWS_NONE) return true;
    }
    return false;
}

void sk_news_sweep(sk_rule_editor *editor, sk_news_look *look, uint64_t choice, uint64_t count)
{
    uint64_t id = look->receiver->id, rows = sk_rule_row_count(look->keyspace, SK_RULE_ROW(NEWS, .id = id));
    sk_news news;
    for (uint64_t left = sk_min(count, rows), index = choice; left; left--) {
        index %= rows;
        if (!sk_news_at(look->keyspace, look->receiver, index, &news) || is_needed(look, &news)) {
            index++;
            continue;
        }
        sk_rule_row_remove(editor, SK_RULE_ROW(NEWS, .id = id, .count = 1, .numbers = {news.key}));
        rows--;
    }
}
