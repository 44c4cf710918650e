// RECEIVER SET, DROP, INFO and HELP (docs/manual/notifications.md). A receiver's name counts as a key, so it chooses the
// space and is subject to rights. message_commands.c has the other subcommands.
#include "base/hash.h"
#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/rules/state/help_level5.h"
#include "site/rules/state/news_events.h"
#include "site/rules/state/next_message.h"
#include "site/rules/state/receiver_call.h"

enum { HOLD_MS_DEFAULT = 60 * 60 * 1000, GATHER_MS_DEFAULT = 30 * 1000 };
enum { COUNT_MAX = 1000000, TIME_MS_MAX = 24 * 60 * 60 * 1000 };

bool sk_receiver_of_call(sk_command_call *call, sk_alarm_receiver *out)
{
    if (call->context->level >= SK_LEVEL_5 && sk_receiver_get(call->keyspace, call->argv[2], out)) return true;
    sk_reply_errorf(&call->reply, "ERR there is no receiver '%.*s'", SK_QUOTED(call->argv[2]));
    return false;
}

// ---- SET ----

static bool parse_text(sk_command_call *call, size_t at, sk_slice *out)
{
    *out = call->argv[at];
    return out->size <= SK_RECEIVER_TEXT_MAX ||
           sk_call_fail(call, "ERR a receiver's name, stream, pattern and recipients have at most 256 bytes each");
}

static bool parse_number(sk_command_call *call, size_t at, int64_t least, int64_t most, uint64_t *out)
{
    int64_t number;
    if (!sk_call_integer_in(call, at, least, most, &number)) return false;
    *out = (uint64_t)number;
    return true;
}

static bool parse_severity(sk_command_call *call, size_t at, uint64_t *out)
{
    for (enum sk_severity severity = SK_SEVERITY_INFO; severity < SK_SEVERITIES; severity++) {
        *out = severity;
        if (sk_call_is(call, at, sk_rule_severity_name(severity))) return true;
    }
    return sk_call_fail(call, "ERR SEVERITY is info, warning or critical");
}

// The word at `at` and the value behind it.
static bool parse_option(sk_command_call *call, size_t at, sk_alarm_receiver *receiver)
{
    if (sk_call_is(call, at, "to")) return parse_text(call, at + 1, &(sk_slice){0});
    if (sk_call_is(call, at, "rules")) return parse_text(call, at + 1, &receiver->rules);
    if (sk_call_is(call, at, "prefix")) return parse_text(call, at + 1, &receiver->prefix);
    if (sk_call_is(call, at, "severity")) return parse_severity(call, at + 1, &receiver->least_severity);
    if (sk_call_is(call, at, "reminders")) return parse_number(call, at + 1, 0, COUNT_MAX, &receiver->least_reminders);
    if (sk_call_is(call, at, "burst")) return parse_number(call, at + 1, 1, COUNT_MAX, &receiver->burst);
    if (sk_call_is(call, at, "daily"))
        return parse_number(call, at + 1, SK_RECEIVER_DAILY_MIN, SK_RECEIVER_DAILY_MAX, &receiver->daily);
    if (sk_call_is(call, at, "hold")) return parse_number(call, at + 1, 0, TIME_MS_MAX, &receiver->hold_ms);
    if (sk_call_is(call, at, "gather")) return parse_number(call, at + 1, 0, TIME_MS_MAX, &receiver->gather_ms);
    return sk_call_fail(call, SK_ERR_SYNTAX);
}

// The receiver borrows from the request.
static bool parse_receiver(sk_command_call *call, sk_alarm_receiver *out)
{
    size_t recipients = 0;
    *out = (sk_alarm_receiver){.rules = sk_slice_text("*"),
                               .least_severity = SK_SEVERITY_INFO,
                               .daily = SK_RECEIVER_DAILY_DEFAULT,
                               .hold_ms = HOLD_MS_DEFAULT,
                               .gather_ms = GATHER_MS_DEFAULT};
    if (!sk_call_is(call, 3, "stream") || call->argc % 2 == 0) return sk_call_fail(call, SK_ERR_SYNTAX);
    if (!parse_text(call, 2, &out->name) || !parse_text(call, 4, &out->stream)) return false;
    if (!out->name.size || !out->stream.size) return sk_call_fail(call, "ERR a receiver needs a name and a stream");
    for (size_t at = 5; at < call->argc; at += 2) {
        if (!parse_option(call, at, out)) return false;
        recipients += sk_call_is(call, at, "to");
    }
    if (!out->burst) out->burst = sk_budget_burst_default(out->daily);
    return (recipients && recipients <= SK_RECIPIENTS_MAX) ||
           sk_call_fail(call, "ERR a receiver has 1 to 32 recipients, each behind a TO");
}

static bool is_given(const sk_command_call *call, sk_slice recipient)
{
    for (size_t at = 5; at < call->argc; at += 2) {
        if (sk_call_is(call, at, "to") && sk_slice_equal(call->argv[at + 1], recipient)) return true;
    }
    return false;
}

// Those who stay keep what they were told. They keep their budget too, unless that is what has been changed.
// A recipient is owed the alarms that have ended since its `added_at`. Newcomers inherit the earliest of those who leave,
// since one of them may be the correction of an address that nothing has reached. `old` is NULL for a new receiver.
static void set_recipients(sk_command_call *call, sk_rule_editor *editor, sk_alarm_receiver *receiver,
                           const sk_alarm_receiver *old)
{
    bool refills = old && (old->daily != receiver->daily || old->burst != receiver->burst);
    bool inherits = old && call->context->level >= SK_LEVEL_6 && sk_slice_equal(old->stream, receiver->stream);
    uint64_t added_at = call->context->clock_ms;
    sk_recipients before;
    sk_recipients_get(call->keyspace, receiver, &before);
    for (size_t i = before.count; i--;) {
        sk_slice name = sk_recipient_name(call->keyspace, receiver, i);
        if (is_given(call, name)) continue;
        if (inherits) added_at = sk_min(added_at, before.list[i].added_at);
        sk_rule_row_remove(editor, SK_RULE_ROW(RECIPIENT, .id = receiver->id, .name = name));
    }
    for (size_t at = 5; at < call->argc; at += 2) {
        sk_recipient recipient;
        if (!sk_call_is(call, at, "to")) continue;
        if (!sk_recipient_get(call->keyspace, receiver, call->argv[at + 1], &recipient))
            recipient = (sk_recipient){.number = ++receiver->last_recipient, .added_at = added_at};
        if (refills) recipient.common_full_at = recipient.reserve_full_at = 0;
        sk_recipient_put(editor, receiver, call->argv[at + 1], &recipient);
    }
}

// RECEIVER SET name STREAM key TO recipient [option value ...]
void sk_run_receiver_set(sk_command_call *call)
{
    sk_rule_editor editor = {.keyspace = call->keyspace};
    sk_alarm_receiver receiver, old;
    if (call->context->level < SK_LEVEL_5 &&
        !sk_call_fail(call, "ERR receivers need cluster level 5: see NODE LEVEL RAISE"))
        return;
    if (!parse_receiver(call, &receiver)) return;
    bool exists = sk_receiver_get(call->keyspace, receiver.name, &old);
    if (!exists && sk_rule_row_count(call->keyspace, SK_RULE_ROW(RECEIVER, .id = 0)) >= SK_RECEIVERS_MAX) {
        sk_reply_errorf(&call->reply, "ERR a space has at most %d receivers", SK_RECEIVERS_MAX);
        return;
    }
    receiver.id = exists ? old.id : sk_rule_next_serial(&editor, 0);
    receiver.seed = exists ? old.seed : sk_hash_mix(call->context->seed, receiver.id);
    receiver.last_recipient = exists ? old.last_recipient : 0;
    set_recipients(call, &editor, &receiver, exists ? &old : NULL);
    sk_receiver_put(&editor, &receiver);
    call->steps += (size_t)sk_news_catch_up(&editor, &receiver, call->context->clock_ms) * SK_RECEIVER_STEPS_OF_ROW;
    sk_reply_simple(&call->reply, "OK");
}

// ---- DROP, INFO ----

// Replies 1, or 0 if there is none.
void sk_run_receiver_drop(sk_command_call *call)
{
    sk_rule_editor editor = {.keyspace = call->keyspace};
    sk_alarm_receiver receiver;
    bool exists = sk_receiver_get(call->keyspace, call->argv[2], &receiver);
    if (exists) {
        sk_rule_row_remove(&editor, SK_RULE_ROW(RECEIVER, .name = receiver.name));
        sk_rule_row_put(&editor, SK_RULE_ROW(GARBAGE, .count = 1, .numbers = {receiver.id}), (sk_slice){0}, 0);
    }
    sk_reply_integer(&call->reply, exists);
}

static void reply_recipient(sk_reply *reply, const sk_news_look *look, const sk_next_message *next, size_t index)
{
    const sk_recipient *recipient = &look->recipients.list[index];
    sk_reply_map(reply, 5);
    sk_pair_bytes(reply, "name", sk_recipient_name(look->keyspace, look->receiver, index));
    sk_pair_integer(reply, "waiting", next->waiting[index]);
    sk_pair_integer(reply, "refused", next->refused[index]);
    sk_pair_integer(reply, "budget", sk_budget_common(look->receiver, recipient, look->clock_ms));
    sk_pair_integer(reply, "reserve", sk_budget_reserve(look->receiver, recipient, look->clock_ms));
}

void sk_run_receiver_info(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    sk_alarm_receiver receiver;
    sk_news_look look;
    sk_next_message next;
    if (!sk_receiver_of_call(call, &receiver)) return;
    sk_news_look_init(&look, call->keyspace, &receiver, call->context->clock_ms);
    sk_next_message_plan(&look, UINT32_MAX, 0, &next);
    call->steps += (size_t)next.rows * SK_RECEIVER_STEPS_OF_ROW;
    sk_reply_map(reply, 11);
    sk_pair_bytes(reply, "name", receiver.name);
    sk_pair_bytes(reply, "stream", receiver.stream);
    sk_pair_bytes(reply, "rules", receiver.rules);
    sk_pair_text(reply, "severity",
                 sk_rule_severity_name((enum sk_severity)sk_min(receiver.least_severity, SK_SEVERITY_CRITICAL)));
    sk_pair_integer(reply, "reminders", receiver.least_reminders);
    sk_pair_integer(reply, "burst", receiver.burst);
    sk_pair_integer(reply, "daily", receiver.daily);
    sk_pair_integer(reply, "hold", receiver.hold_ms);
    sk_pair_integer(reply, "gather", receiver.gather_ms);
    sk_pair_integer(reply, "remembered", next.rows);
    sk_reply_text(reply, "recipients");
    sk_reply_array(reply, look.recipients.count);
    for (size_t i = 0; i < look.recipients.count; i++) reply_recipient(reply, &look, &next, i);
    sk_next_message_deinit(&next);
}

void sk_run_receiver_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "RECEIVER <subcommand> [<arg> ...]. `skein connector add NAME notify` uses these. Subcommands are:",
        "SET <name> STREAM <key> TO <recipient> [TO <recipient> ...] [RULES <pattern>] [PREFIX <prefix>]",
        "    [SEVERITY <least>] [REMINDERS <n>] [BURST <n>] [DAILY <n>] [HOLD <ms>] [GATHER <ms>]",
        "    Makes or changes a receiver of the alarms of the rules that write to that stream.",
        "    Recipients who replace others also hear of the unacknowledged alarms that ended in their time.",
        "NEXT <name> [COUNT <count>] [SKIP <recipient> ...] [RETRY <recipient> ...]",
        "    Returns the alarms of the next message and its recipients, or how long it is until there is one.",
        "NOTE <name> TO|RETRY <recipient> [...] ALARMS <token> [...]",
        "    Pays for a message before it is sent. Returns its key, or nil if it is not due.",
        "CONFIRM <name> TO <recipient> [...] ALARMS <token> [...]",
        "    Says that they have the message. Returns for how many it was the last one noted.",
        "DEFER <name> TO <recipient> [...] ALARMS <token> [...]",
        "    Says that these alarms were refused, so that they go behind all others.",
        "INFO <name>",
        "    Returns the settings, and for each recipient the budget and how many alarms wait.",
        "DROP <name>",
        "    Removes the receiver.",
    };
    if (sk_answers_as_level_5(call)) sk_level5_receiver_help(call);
    else sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
