// RECEIVER NEXT, NOTE, CONFIRM and DEFER, by which a connector sends a message:
//
//     NEXT --> the alarms, each with a token --> NOTE those that fit --> send it --> CONFIRM the same
//
// A token says which alarm a message names, and what it says of it. So an alarm that changes while its message is on the
// way is still news afterwards.
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/numbers.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/keyspace/stream.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/rules/state/next_message.h"
#include "site/rules/state/receiver_call.h"
#include "site/series/format/text.h"

enum { TOKEN_SIZE = 4 * 17, SUBJECT_SHOWN_MAX = 1024 };
enum { SWEPT_ROWS = 1024, SWEPT_TURNS = 16 }; // by each message; these decide outcomes

typedef struct message_call {
    sk_command_call *call;
    sk_rule_editor editor;
    sk_alarm_receiver receiver;
    sk_news_look look;
    uint32_t to, skipped, retrying; // a bit for each recipient; `to` includes `retrying`
    uint64_t count;                 // of COUNT
    size_t tokens_at;               // in argv; they go on to its end
    uint64_t key;                   // of the message with these tokens
} message_call;

typedef struct alarm_token {
    uint64_t key;
    sk_news_view view;
} alarm_token;

// ---- Arguments ----

static bool take_hex(sk_slice *rest, uint64_t *out)
{
    static const char digits[] = "0123456789abcdef";
    sk_slice word;
    if (!sk_text_next(rest, '.', &word) || !word.size || word.size > 16) return false;
    *out = 0;
    for (size_t i = 0; i < word.size; i++) {
        const char *digit = word.data[i] ? strchr(digits, word.data[i]) : NULL;
        if (!digit) return false;
        *out = *out << 4 | (uint64_t)(digit - digits);
    }
    return true;
}

static bool parse_token(sk_slice text, alarm_token *out)
{
    return take_hex(&text, &out->key) && take_hex(&text, &out->view.episode) && take_hex(&text, &out->view.state) &&
           take_hex(&text, &out->view.reminder) && !text.size && out->view.episode && out->view.state < SK_NEWS_STATES;
}

static bool parse_tokens(message_call *message)
{
    sk_command_call *call = message->call;
    size_t count = call->argc - message->tokens_at;
    if (!message->to || !count || count > SK_MESSAGE_ALARMS_MAX)
        return sk_call_fail(call, "ERR a message has recipients, and 1 to 1000 ALARMS");
    message->key = message->receiver.seed;
    for (size_t at = message->tokens_at; at < call->argc; at++) {
        if (!parse_token(call->argv[at], &(alarm_token){0}))
            return sk_call_fail(call, "ERR this is no token of RECEIVER NEXT");
        // The order does not count, since the rules' turns may differ when the message is repeated.
        message->key += sk_hash64(message->receiver.seed, call->argv[at].data, call->argv[at].size);
    }
    return true;
}

static bool parse_recipient(message_call *message, size_t at, uint32_t *set)
{
    sk_command_call *call = message->call;
    for (size_t i = 0; i < message->look.recipients.count; i++) {
        if (!sk_slice_equal(sk_recipient_name(call->keyspace, &message->receiver, i), call->argv[at])) continue;
        *set |= UINT32_C(1) << i;
        return true;
    }
    sk_reply_errorf(&call->reply, "ERR the receiver has no recipient '%.*s'", SK_QUOTED(call->argv[at]));
    return false;
}

static bool parse_option(message_call *message, size_t at)
{
    sk_command_call *call = message->call;
    int64_t count;
    if (sk_call_is(call, at, "to")) return parse_recipient(message, at + 1, &message->to);
    if (sk_call_is(call, at, "skip")) return parse_recipient(message, at + 1, &message->skipped);
    if (sk_call_is(call, at, "retry")) return parse_recipient(message, at + 1, &message->retrying);
    if (!sk_call_at_least(call, at + 1, 1, "ERR COUNT must be positive", &count)) return false;
    message->count = sk_min((uint64_t)count, SK_MESSAGE_ALARMS_MAX);
    return true;
}

// `options` are the words that the subcommand takes, each with one value. False: the error has been replied.
static bool parse(sk_command_call *call, const char *const *options, bool has_tokens, message_call *out)
{
    out->call = call;
    out->editor = (sk_rule_editor){.keyspace = call->keyspace};
    out->to = out->skipped = out->retrying = 0;
    out->count = SK_MESSAGE_ALARMS_MAX;
    if (!sk_receiver_of_call(call, &out->receiver)) return false;
    sk_news_look_init(&out->look, call->keyspace, &out->receiver, call->context->clock_ms);
    out->look.is_level_6 = call->context->level >= SK_LEVEL_6;
    size_t at = 3;
    for (; at < call->argc && !(has_tokens && sk_call_is(call, at, "alarms")); at += 2) {
        const char *const *option = options;
        while (*option && !sk_call_option(call, at, *option, 1)) option++;
        if (!*option) return sk_call_fail(call, SK_ERR_SYNTAX);
        if (!parse_option(out, at)) return false;
    }
    out->to |= out->retrying;
    out->tokens_at = (size_t)sk_min(at + 1, call->argc);
    return !has_tokens || parse_tokens(out);
}

// ---- NEXT ----

static const char *event_of(const sk_news *news, const sk_news_present *present, bool begins)
{
    bool is_absence = news->flags & SK_NEWS_IS_ABSENCE;
    if (present->view.state == SK_NEWS_ACKNOWLEDGED) return "acknowledged";
    if (present->view.state == SK_NEWS_FIRING && news->reminders) return "reminder";
    if (present->view.state == SK_NEWS_FIRING || begins) return is_absence ? "absent" : "firing";
    return present->is_dropped ? "dropped" : is_absence ? "present" : "resolved";
}

static const char *state_of(const sk_news *news, const sk_news_present *present)
{
    if (present->view.state != SK_NEWS_RESOLVED)
        return present->view.state == SK_NEWS_FIRING ? "firing" : "acknowledged";
    return (news->flags & SK_NEWS_IS_ACKNOWLEDGED) || !sk_news_alarm_id(news) ? "closed" : "resolved";
}

// With the fields of an event of the stream. One that came and went is a beginning whose state is no longer firing.
static void reply_alarm(message_call *message, const sk_recipient *recipient, uint64_t key)
{
    sk_reply *reply = &message->call->reply;
    sk_news news;
    char token[TOKEN_SIZE], value[SK_SAMPLE_TEXT_MAX];
    (void)sk_news_get(message->call->keyspace, &message->receiver, key, &news);
    sk_news_present present = sk_news_present_of(&message->look, &news);
    bool begins = sk_news_class_of(&news, &present, recipient) <= SK_NEWS_BEGINNING;
    bool is_firing = present.view.state == SK_NEWS_FIRING;
    (void)snprintf(token, sizeof token, "%" PRIx64 ".%" PRIx64 ".%" PRIx64 ".%" PRIx64, key, present.view.episode,
                   present.view.state, present.view.reminder);
    sk_reply_map(reply, 14);
    sk_pair_text(reply, "token", token);
    sk_pair_integer(reply, "id", sk_news_alarm_id(&news));
    sk_pair_bytes(reply, "rule", news.rule);
    sk_pair_text(reply, "event", event_of(&news, &present, begins));
    sk_pair_bytes(reply, "series",
                  sk_slice_make(news.subject.data, (size_t)sk_min(news.subject.size, SUBJECT_SHOWN_MAX)));
    sk_pair_integer(reply, "time", begins ? news.began : news.time);
    double number = begins || is_firing ? news.alarming_value : news.value;
    sk_pair_bytes(reply, "value", sk_slice_make(value, sk_sample_format(value, number)));
    sk_pair_text(reply, "severity", sk_rule_severity_name((enum sk_severity)news.severity));
    sk_pair_text(reply, "state", state_of(&news, &present));
    sk_pair_bytes(reply, "text", news.text);
    sk_pair_integer(reply, "reminders", news.reminders);
    sk_pair_bytes(reply, "user", news.user);
    sk_pair_bytes(reply, "comment", news.comment);
    sk_pair_integer(reply, "flapping",
                    is_firing && (news.flags & (SK_NEWS_IS_FLAPPING | SK_NEWS_IS_LASTING)) == SK_NEWS_IS_FLAPPING);
}

// Each change of an alarm makes an entry, so a connector can wait for one with XREAD from here.
static void reply_position(const message_call *message)
{
    char text[2 * 21];
    sk_value value;
    bool is_stream = sk_keyspace_look(message->call->keyspace, message->receiver.stream, &value) &&
                     (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM;
    sk_stream_id last = sk_stream_get_head(is_stream ? sk_value_branch(&value) : NULL).last;
    (void)snprintf(text, sizeof text, "%" PRIu64 "-%" PRIu64, last.ms, last.sequence);
    sk_pair_text(&message->call->reply, "position", text);
}

static uint64_t most_of(const uint64_t *counts)
{
    uint64_t most = 0;
    for (size_t i = 0; i < SK_RECIPIENTS_MAX; i++) most = counts[i] > most ? counts[i] : most;
    return most;
}

// RECEIVER NEXT name [COUNT count] [SKIP recipient ...] [RETRY recipient ...]
void sk_run_receiver_next(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    message_call message;
    sk_next_message next;
    if (!parse(call, (const char *const[]){"count", "skip", "retry", NULL}, false, &message)) return;
    sk_next_message_plan(&message.look, message.skipped, message.retrying, &next);
    call->steps += (size_t)next.rows * SK_RECEIVER_STEPS_OF_ROW;
    size_t count = (size_t)sk_min(next.count, message.count);
    sk_reply_map(reply, 7);
    sk_reply_text(reply, "to");
    sk_reply_array(reply, (size_t)__builtin_popcount(next.to));
    for (size_t i = 0; i < message.look.recipients.count; i++) {
        if (next.to >> i & 1) sk_reply_bulk(reply, sk_recipient_name(call->keyspace, &message.receiver, i));
    }
    sk_reply_text(reply, "alarms");
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++)
        reply_alarm(&message, &message.look.recipients.list[__builtin_ctz(next.to)], next.keys[i]);
    sk_pair_integer(reply, "more", next.count - count);
    sk_pair_integer(reply, "waiting", most_of(next.waiting));
    sk_pair_integer(reply, "refused", most_of(next.refused));
    sk_reply_text(reply, "wait");
    sk_reply_integer(reply, next.due_at == SK_RULE_NEVER ? -1 : (int64_t)sk_minus(next.due_at, message.look.clock_ms));
    reply_position(&message);
    sk_next_message_deinit(&next);
}

// ---- NOTE, CONFIRM, DEFER ----

enum told_change { TOLD_IN_DOUBT, TOLD_CONFIRMED, TOLD_REFUSED };

// False: the row is gone, which it cannot be while anybody has news of it.
static bool read_named(message_call *message, size_t at, alarm_token *token, sk_news *news)
{
    (void)parse_token(message->call->argv[at], token);
    message->call->steps += SK_RECEIVER_STEPS_OF_ROW;
    return sk_news_get(message->call->keyspace, &message->receiver, token->key, news);
}

// The mere end of an alarm whose beginning is in doubt is none, and must not delay the rule's next alarm.
static bool is_critical_beginning(sk_news_look *look, const sk_news *news, const alarm_token *token,
                                  const sk_recipient *recipient)
{
    sk_news_view told = sk_news_told_to(news, recipient).view;
    if (token->view.state == SK_NEWS_RESOLVED && !sk_news_present_of(look, news).is_heard) return false;
    return news->severity == SK_SEVERITY_CRITICAL && token->view.state != SK_NEWS_ACKNOWLEDGED &&
           (told.episode != token->view.episode ||
            (token->view.state == SK_NEWS_FIRING && told.state != SK_NEWS_FIRING));
}

// Where several alarms of a rule follow each other, the first is the most urgent, and takes the rule's turn for all.
static void take_turns(message_call *message, uint32_t to)
{
    const sk_recipients *recipients = &message->look.recipients;
    sk_buffer rule = {0};
    for (size_t at = message->tokens_at; at < message->call->argc; at++) {
        alarm_token token;
        sk_news news;
        if (!read_named(message, at, &token, &news) || sk_slice_equal(news.rule, sk_buffer_slice(&rule))) continue;
        sk_buffer_set(&rule, news.rule);
        // `news` is borrowed from the table, so all are judged before the first turn is written.
        bool is_critical[SK_RECIPIENTS_MAX] = {0};
        for (size_t i = 0; i < recipients->count; i++)
            is_critical[i] = to >> i & 1 && is_critical_beginning(&message->look, &news, &token, &recipients->list[i]);
        for (size_t i = 0; i < recipients->count; i++) {
            if (to >> i & 1)
                sk_turn_take(&message->editor, &message->look, &recipients->list[i], sk_buffer_slice(&rule),
                             is_critical[i]);
        }
    }
    sk_buffer_deinit(&rule);
}

static void change_told(message_call *message, uint32_t to, enum told_change change)
{
    for (size_t at = message->tokens_at; to && at < message->call->argc; at++) {
        alarm_token token;
        sk_news news;
        if (!read_named(message, at, &token, &news)) continue;
        if (change == TOLD_CONFIRMED) sk_news_spend_ration(&message->look, &news, token.view.episode);
        for (size_t i = 0; i < message->look.recipients.count; i++) {
            if (!(to >> i & 1)) continue;
            sk_news_told told = sk_news_told_to(&news, &message->look.recipients.list[i]);
            if (change == TOLD_CONFIRMED) told = (sk_news_told){.recipient = told.recipient, .view = token.view};
            else told.is_in_doubt = true;
            if (change == TOLD_REFUSED) told.refused_at = message->look.clock_ms ? message->look.clock_ms : 1;
            sk_news_set_told(&news, &message->look.recipients, &told);
        }
        sk_news_put(&message->editor, &message->receiver, &news);
    }
}

static void put_recipient(message_call *message, size_t index)
{
    sk_recipient_put(&message->editor, &message->receiver,
                     sk_recipient_name(message->call->keyspace, &message->receiver, index),
                     &message->look.recipients.list[index]);
}

static bool is_paid_for(const message_call *message, size_t index)
{
    return message->retrying >> index & 1 && message->look.recipients.list[index].is_unconfirmed;
}

// A message that has an urgent alarm begins with one.
static bool is_due(message_call *message, size_t index)
{
    const sk_recipient *recipient = &message->look.recipients.list[index];
    alarm_token token;
    sk_news news;
    if (!read_named(message, message->tokens_at, &token, &news)) return false;
    bool is_urgent = is_critical_beginning(&message->look, &news, &token, recipient) &&
                     sk_turn_is_urgent(&message->look, recipient, &news);
    return is_paid_for(message, index) ||
           sk_budget_due(&message->receiver, recipient, is_urgent) <= message->look.clock_ms;
}

// RECEIVER NOTE name TO|RETRY recipient ... ALARMS token ...
void sk_run_receiver_note(sk_command_call *call)
{
    message_call message;
    char key[17];
    if (!parse(call, (const char *const[]){"to", "retry", NULL}, true, &message)) return;
    for (size_t i = 0; i < message.look.recipients.count; i++) {
        if (!(message.to >> i & 1) || is_due(&message, i)) continue;
        sk_reply_null(&call->reply);
        return;
    }
    for (size_t i = 0; i < message.look.recipients.count; i++) {
        sk_recipient *recipient = &message.look.recipients.list[i];
        if (!(message.to >> i & 1)) continue;
        if (!is_paid_for(&message, i)) sk_budget_spend(&message.receiver, recipient, message.look.clock_ms);
        recipient->noted_key = message.key;
        recipient->is_unconfirmed = true;
        put_recipient(&message, i);
    }
    change_told(&message, message.to, TOLD_IN_DOUBT);
    (void)snprintf(key, sizeof key, "%016" PRIx64, message.key);
    sk_reply_text(&call->reply, key);
}

// RECEIVER CONFIRM name TO recipient ... ALARMS token ...
//
// A message that is not the last one noted comes from a connector that has lost its claim. It may have arrived after a
// later message, so its alarms are told again.
void sk_run_receiver_confirm(sk_command_call *call)
{
    message_call message;
    uint32_t confirmed = 0, late = 0;
    if (!parse(call, (const char *const[]){"to", NULL}, true, &message)) return;
    for (size_t i = 0; i < message.look.recipients.count; i++) {
        sk_recipient *recipient = &message.look.recipients.list[i];
        if (!(message.to >> i & 1)) continue;
        if (recipient->noted_key != message.key) {
            late |= UINT32_C(1) << i;
        } else if (recipient->is_unconfirmed) { // else this is a repeat
            confirmed |= UINT32_C(1) << i;
            recipient->is_unconfirmed = false;
            put_recipient(&message, i);
        }
    }
    take_turns(&message, confirmed);
    change_told(&message, confirmed, TOLD_CONFIRMED);
    change_told(&message, late, TOLD_IN_DOUBT);
    sk_news_sweep(&message.editor, &message.look, message.key, SWEPT_ROWS);
    sk_turns_sweep(&message.editor, &message.look, message.key, SWEPT_TURNS);
    sk_reply_integer(&call->reply, __builtin_popcount(message.to & ~late));
}

// RECEIVER DEFER name TO recipient ... ALARMS token ...
void sk_run_receiver_defer(sk_command_call *call)
{
    message_call message;
    if (!parse(call, (const char *const[]){"to", NULL}, true, &message)) return;
    change_told(&message, message.to, TOLD_REFUSED);
    sk_reply_simple(&call->reply, "OK");
}
