#include "connectors/notify/watch.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/calendar.h"
#include "base/numbers.h"
#include "base/words.h"
#include "connectors/notify/alarm_list.h"
#include "connectors/notify/send.h"
#include "kit/duration.h"
#include "kit/errors.h"
#include "kit/terminal.h"

#define RULE "majority"

// A trouble that returns within so many periods, an hour by default, is held down for as long.
enum { LOOKS_A_PERIOD = 6, HOLD_DOWN_PERIODS = 60 };
enum { REASON_SIZE = 200, NAMED_SIZE_MAX = 120 };

static const sk_ns node_patience = 5 * SK_S;
static const sk_ns attempt_max = 180 * SK_S; // the longest that a silent receiver keeps a look from being made

enum trouble { NO_TROUBLE, NO_WRITES, NO_ANSWER, HEALTH_FAILS, DATA_LOST };

typedef struct site_watch {
    sk_notify_receiver *receiver;
    sk_server node;

    // Of the last look.
    enum trouble trouble, last_trouble; // the second is never NO_TROUBLE
    char no_writes[REASON_SIZE], no_heartbeat[REASON_SIZE], loss[2 * REASON_SIZE];
    bool speaks;         // no other machine on this side will tell of it
    bool is_alone;       // it reaches no other
    sk_ns shelved_until; // this node's own alarm, as last known
    sk_ns excused_until; // by that shelf
    sk_ns changed_at;    // when a trouble last began or ended
    uint64_t began_ms;   // the time of day at which the last one began

    // Of the node's last answer.
    sk_buffer other_senders; // the addresses of voters whose machines watch too
    int64_t majority;

    // The outage that is being told of. It lasts until its end was taken.
    uint64_t outage_ms; // its time of day, which names it; 0: none
    bool is_tried, is_told, cannot_send, is_held_down, is_left_to_others;
    sk_ns send_at, ended_at, repeat_at;

    sk_ns beat_at;
    bool has_stopped; // the heartbeat
} site_watch;

// ---- Looking ----

static void copy_field(char out[REASON_SIZE], const sk_resp_value *reply, const char *name)
{
    sk_terminal_copy(out, REASON_SIZE, sk_resp_field(reply, name)->text);
}

// A node of an older release has no verdict. It counts as content, and the read decides.
static enum trouble ask_verdict(site_watch *watch)
{
    sk_server *node = &watch->node;
    char sends_ms[24];
    sk_ns sends = watch->cannot_send ? 0 : watch->receiver->period + attempt_max;
    (void)snprintf(sends_ms, sizeof sends_ms, "%" PRIu64, sk_min(sends / SK_MS, SK_DAY_MS));
    *watch->no_writes = *watch->no_heartbeat = 0;
    watch->speaks = watch->is_alone = true;
    if (sk_server_ask(node, (const char *const[]){"CONNECTOR", "WATCH", sends_ms, NULL}))
        return sk_server_failed_with(node, SK_ERROR_UNKNOWN_COMMAND) ? NO_TROUBLE : NO_ANSWER;
    copy_field(watch->no_writes, node->reply, "no_writes");
    copy_field(watch->no_heartbeat, node->reply, "no_heartbeat");
    watch->speaks = sk_resp_field(node->reply, "speaks")->integer;
    watch->is_alone = sk_resp_field(node->reply, "alone")->integer;
    watch->shelved_until = sk_client_now() + (sk_ns)sk_resp_field(node->reply, "shelved_ms")->integer * SK_MS;
    sk_buffer_set(&watch->other_senders, sk_resp_field(node->reply, "other_senders")->text);
    watch->majority = sk_resp_field(node->reply, "majority")->integer;
    sk_terminal_copy(watch->loss, sizeof watch->loss, sk_resp_field(node->reply, "untold_loss")->text);
    if (*watch->no_writes) return NO_WRITES;
    if (*watch->loss) return DATA_LOST;
    return sk_resp_field(node->reply, "health_fails")->integer ? HEALTH_FAILS : NO_TROUBLE;
}

// A node may take itself for served and not be. A linearizable read shows that a majority answers.
static bool reads(site_watch *watch)
{
    const char *claim = sk_connector_setting(watch->receiver->connector, "claim");
    return !sk_server_ask(&watch->node, (const char *const[]){"READMODE", "linearizable", NULL}) &&
           !sk_server_ask(&watch->node, (const char *const[]){"GET", claim, NULL});
}

static void look(site_watch *watch)
{
    sk_ns now = sk_client_now();
    uint64_t now_ms = (uint64_t)sk_wall_ms();
    enum trouble trouble = ask_verdict(watch);
    if (!trouble && !reads(watch)) {
        trouble = NO_WRITES;
        (void)snprintf(watch->no_writes, sizeof watch->no_writes, "it is without a majority");
    }
    if (!trouble != !watch->trouble) watch->changed_at = trouble ? now : sk_client_now();
    if (trouble && !watch->trouble) watch->began_ms = now_ms;
    if (trouble) watch->last_trouble = trouble;
    watch->trouble = trouble;
}

// It sends no password. A refusal, such as that for want of TLS, also shows that the node runs.
static bool answers(sk_slice address)
{
    char text[SK_HOST_SIZE_MAX];
    sk_endpoint endpoint;
    sk_remote other;
    const sk_resp_value *reply;
    if (sk_endpoint_parse(sk_terminal_copy(text, sizeof text, address), 0, &endpoint)) return false;
    sk_slice ping = sk_slice_text("PING");
    sk_ns deadline = sk_client_now() + node_patience;
    sk_remote_init(&other);
    bool has_answered =
        !sk_remote_open(&other, &endpoint, deadline) && !sk_remote_call(&other, 1, &ping, deadline, &reply);
    sk_remote_deinit(&other);
    return has_answered;
}

static bool majority_runs(const site_watch *watch)
{
    int64_t count = 0;
    for (sk_slice rest = sk_buffer_slice(&watch->other_senders), address; sk_text_next_word(&rest, &address);) {
        if (answers(address) && ++count >= watch->majority) return true;
    }
    return false;
}

// ---- Telling ----

// Those that held when the node last knew, and of which this receiver hears. Returns their number.
static size_t read_alarms(site_watch *watch, sk_arena *arena, sk_notify_event **out)
{
    const char *prefix = sk_connector_setting(watch->receiver->connector, "notify-prefix");
    size_t count = 0;
    if (!prefix) prefix = "";
    sk_notify_events open;
    if (sk_server_ask(&watch->node, (const char *const[]){"READMODE", "local", NULL}) ||
        !sk_notify_alarms_read(&watch->node, arena, prefix, &open))
        return 0;
    *out = open.events;
    for (const sk_notify_event *alarm = open.events; alarm < open.events + open.count; alarm++) {
        if (!sk_notify_event_ends(alarm) && strcmp(alarm->state, "shelved") != 0 &&
            sk_notify_hears(watch->receiver, alarm))
            (*out)[count++] = *alarm;
    }
    return count;
}

// Alertmanager ends an alert that it is not told again, and no worker runs without a majority.
static void repeat_alerts(site_watch *watch)
{
    sk_notify_receiver *receiver = watch->receiver;
    if (receiver->protocol != SK_NOTIFY_ALERTMANAGER || watch->trouble != NO_WRITES || !watch->speaks ||
        sk_client_now() < watch->repeat_at)
        return;
    sk_arena arena = {0};
    sk_notify_event *alarms = NULL;
    size_t count = read_alarms(watch, &arena, &alarms);
    sk_notify_message message = sk_notify_message_for(receiver, alarms, count, "");
    bool taken = !count || sk_notify_send(receiver, &message) <= SK_NOTIFY_PARTLY;
    watch->repeat_at = sk_client_now() + (taken ? receiver->period / 2 : sk_notify_pause(receiver));
    sk_arena_deinit(&arena);
}

// They stay unwatched for as long as the outage lasts.
static void append_critical_alarms(site_watch *watch, sk_buffer *text)
{
    sk_arena arena = {0};
    sk_notify_event *alarms = NULL;
    size_t named = 0, others = 0;
    for (size_t i = 0, count = read_alarms(watch, &arena, &alarms); i < count; i++) {
        char words[NAMED_SIZE_MAX];
        if (alarms[i].severity != SK_NOTIFY_CRITICAL) continue;
        if (text->size + 2 * NAMED_SIZE_MAX > SK_NOTIFY_TEXT_MAX) others++;
        else
            sk_buffer_printf(text, "%s%s", named++ ? "; " : " Critical when last known: ",
                             sk_terminal_copy(words, sizeof words, sk_slice_text(alarms[i].text)));
    }
    if (others) sk_buffer_printf(text, "; and %zu more", others);
    sk_arena_deinit(&arena);
}

static void append_news(site_watch *watch, sk_buffer *text)
{
    char since[SK_MINUTE_TEXT_SIZE];
    sk_date_minute_text(watch->outage_ms, since);
    if (watch->trouble != DATA_LOST) sk_buffer_printf(text, "Node %" PRIu32 " ", watch->receiver->connector->node_id);
    switch (watch->trouble) {
    case NO_TROUBLE:
        sk_buffer_append_text(text, watch->last_trouble == HEALTH_FAILS ? "finds that the rule health runs again"
                                    : watch->last_trouble == DATA_LOST
                                        ? "ends its warning of lost data, which has not come back by itself"
                                        : "is with a majority again, and readings are stored");
        break;
    case NO_WRITES:
        sk_buffer_printf(text, "cannot store readings since %s UTC, because %s. Alarms may be missed.", since,
                         watch->no_writes);
        // It cannot tell their death from its own isolation, so this stays critical.
        if (watch->is_alone && watch->majority > 1)
            sk_buffer_append_text(text,
                                  " It reaches no other machine: if a majority still runs, the site works without it.");
        // The receiver may have refused a device's words.
        if (watch->receiver->failures < 2) append_critical_alarms(watch, text);
        break;
    case NO_ANSWER: sk_buffer_append_text(text, "does not answer its own machine, so alarms may not be raised"); break;
    case DATA_LOST: sk_buffer_append_text(text, watch->loss); break;
    case HEALTH_FAILS:
        sk_buffer_append_text(text,
                              "finds that the rule health fails, so alarms may not be raised: see skein rule list");
        break;
    }
    sk_buffer_append_byte(text, 0);
}

// Every receiver hears of it, whatever it has chosen: its own rules do not run, and nobody could acknowledge it.
static bool tell(site_watch *watch, const char *kind)
{
    sk_notify_receiver *receiver = watch->receiver;
    char node[24], name[64];
    sk_buffer news = {0};
    (void)snprintf(node, sizeof node, "node %" PRIu32, receiver->connector->node_id);
    (void)snprintf(name, sizeof name, RULE ".%" PRIu32 ".%" PRIu64 ".%s", receiver->connector->node_id,
                   watch->outage_ms, kind);
    append_news(watch, &news);
    const char *text = (const char *)news.data;
    sk_notify_event event = sk_notify_event_own(RULE, kind, node, text);
    sk_notify_message message = sk_notify_message_for(receiver, &event, 1, name);
    bool taken = sk_notify_send(receiver, &message) <= SK_NOTIFY_PARTLY;
    if (taken) sk_connector_log(receiver->connector, "it has said: %s", text);
    else if (receiver->failures == 1)
        sk_connector_log(receiver->connector, "cannot say '%s': %s", text, receiver->words);
    sk_buffer_deinit(&news);
    watch->is_tried = true;
    watch->cannot_send = !taken;
    watch->send_at = sk_client_now() + (taken ? receiver->period : sk_notify_pause(receiver));
    return taken;
}

// Programs get every change.
static bool is_for_people(const sk_notify_receiver *receiver)
{
    return receiver->protocol == SK_NOTIFY_MAIL || (receiver->protocol == SK_NOTIFY_HOOK && receiver->body);
}

static void begin_outage(site_watch *watch)
{
    watch->outage_ms = watch->began_ms | 1;
    watch->is_tried = watch->is_told = watch->is_left_to_others = false;
    watch->is_held_down = is_for_people(watch->receiver) && watch->ended_at &&
                          watch->changed_at < watch->ended_at + HOLD_DOWN_PERIODS * watch->receiver->period;
    watch->send_at = 0;
}

static void tell_of_trouble(site_watch *watch)
{
    // Its owner has said that this machine will be away. When it returns, it reaches the others before it can store.
    sk_ns now = sk_client_now();
    if (watch->trouble != HEALTH_FAILS && watch->is_alone && now < watch->shelved_until)
        watch->excused_until = now + watch->receiver->period;
    bool is_expected = now < watch->excused_until;
    // Alertmanager forgets what it is not told again.
    bool is_due = watch->is_told ? watch->receiver->protocol == SK_NOTIFY_ALERTMANAGER : watch->speaks && !is_expected;
    if (is_due && !watch->is_told && watch->trouble == NO_ANSWER && majority_runs(watch)) {
        if (!watch->is_left_to_others)
            sk_connector_log(watch->receiver->connector,
                             "its node does not answer, but a majority does, and tells of that");
        watch->is_left_to_others = true;
        watch->send_at = now + watch->receiver->period;
        return;
    }
    if (is_due) watch->is_told |= tell(watch, "firing");
}

// One that has tried in vain still tells of the end, unless another machine has spoken in its place.
static void tell_of_end(site_watch *watch)
{
    bool owes_end = watch->is_told || (watch->is_tried && watch->speaks);
    if (owes_end && !tell(watch, "resolved")) return;
    watch->outage_ms = 0;
    watch->cannot_send = false;
    if (owes_end) watch->ended_at = watch->changed_at;
}

// Both a loss and a return must last, so that a link that comes and goes makes no flood.
static void tell_changes(site_watch *watch)
{
    sk_ns now = sk_client_now(), period = watch->receiver->period, lasted = now - watch->changed_at;
    if (watch->trouble && !watch->outage_ms && lasted >= period) begin_outage(watch);
    if (!watch->outage_ms || now < watch->send_at) return;
    if (watch->trouble) tell_of_trouble(watch);
    else if (lasted >= (watch->is_held_down ? HOLD_DOWN_PERIODS : 1) * period) tell_of_end(watch);
}

// ---- The heartbeat ----

// It says that an alarm would get through, so it also stops while the receiver fails. A machine that cannot reach the
// heartbeat's URL may not reach the receiver either, so it leaves the connector to another.
static void beat(site_watch *watch)
{
    sk_notify_receiver *receiver = watch->receiver;
    sk_ns now = sk_client_now();
    if (!receiver->heartbeat || now < watch->beat_at || !sk_connector_is_well(receiver->connector)) return;
    if (*watch->no_heartbeat && !watch->has_stopped)
        sk_connector_log(receiver->connector, "the heartbeat stops: %s", watch->no_heartbeat);
    watch->has_stopped = *watch->no_heartbeat;
    if (watch->trouble || watch->has_stopped) return;
    if (!sk_notify_beat(receiver)) {
        sk_connector_watch_fails(receiver->connector, "the heartbeat fails: %s", receiver->words);
        return;
    }
    watch->beat_at = now + receiver->period - receiver->period / LOOKS_A_PERIOD / 2;
    sk_connector_watch_works(receiver->connector);
}

void sk_notify_watch(sk_notify_receiver *receiver)
{
    site_watch watch = {.receiver = receiver};
    sk_server_init_node(&watch.node, NULL, &receiver->connector->node, node_patience);
    for (;; sk_client_sleep(receiver->period / LOOKS_A_PERIOD)) {
        look(&watch);
        repeat_alerts(&watch);
        tell_changes(&watch);
        beat(&watch);
    }
}
