#include "connectors/notify/news_sender.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/numbers.h"
#include "connectors/notify/alarm_list.h"
#include "connectors/notify/send.h"
#include "kit/duration.h"
#include "kit/request.h"

enum { KEY_SIZE = 24, POSITION_SIZE = 48 };

// However quickly alarms change, the node is asked no more often while there is nothing to send. With very many alarms its
// answer takes long, and the pause grows with that.
static const sk_ns look_pause_min = 200 * SK_MS, look_pause_max = 2 * SK_S;
enum { PAUSE_BY_ANSWER = 20 };

typedef struct recipient_state {
    unsigned failures; // in a row
    sk_ns retry_at;
    sk_notify_limit limit; // on the bytes of a message's text
    // These describe the last message, if it has certainly not arrived.
    bool is_paid;
    uint64_t tokens_hash;
    char key[KEY_SIZE];
} recipient_state;

typedef struct news_sender {
    sk_notify_worker *worker;
    sk_notify_receiver *receiver;
    recipient_state recipients[SK_NOTIFY_RECIPIENTS_MAX];
    uint32_t failing;                   // a bit for each recipient, like the other sets
    char failure[SK_NOTIFY_WORDS_SIZE]; // of the last of them
    bool has_refused;                   // the node has alarms that were refused in any form
    bool had_refused;                   // at some time since the last report
} news_sender;

// The reply of RECEIVER NEXT.
typedef struct next_news {
    uint32_t to;
    sk_notify_events alarms; // each has its token as `entry`
    size_t more;
    int64_t wait_ms;
    sk_ns took; // to answer
    char position[POSITION_SIZE];
} next_news;

size_t sk_notify_recipient_count(const sk_notify_receiver *receiver)
{
    return receiver->recipient_count ? receiver->recipient_count : 1;
}

const char *sk_notify_recipient_name(const sk_notify_receiver *receiver, size_t index)
{
    if (receiver->recipient_count) return receiver->recipients[index];
    const char *name = sk_connector_setting(receiver->connector, SK_NOTIFY_HOOK_SETTING);
    return name ? name : "hook";
}

static uint32_t bit(size_t index)
{
    return UINT32_C(1) << index;
}

// ---- Requests ----

static sk_word_list request(news_sender *sender, const char *subcommand)
{
    sk_word_list words = {.arena = &sender->worker->arena};
    sk_words_add(&words, "RECEIVER");
    sk_words_add(&words, subcommand);
    sk_words_add(&words, sender->worker->names->queue);
    return words;
}

static void add_recipients(const news_sender *sender, sk_word_list *words, const char *option, uint32_t set)
{
    for (size_t i = 0; i < sk_notify_recipient_count(sender->receiver); i++) {
        if (set & bit(i)) sk_words_add_option(words, option, sk_notify_recipient_name(sender->receiver, i));
    }
}

static const char *const *with_tokens(sk_word_list *words, const sk_notify_message *message)
{
    sk_words_add(words, "ALARMS");
    for (size_t i = 0; i < message->count; i++) sk_words_add(words, message->events[i].entry);
    return (const char *const *)words->list;
}

static uint32_t paid_recipients(const news_sender *sender)
{
    uint32_t set = 0;
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) set |= sender->recipients[i].is_paid ? bit(i) : 0;
    return set;
}

static uint32_t read_recipients(const news_sender *sender, const sk_resp_value *names)
{
    uint32_t set = 0;
    for (size_t k = 0; k < names->count; k++) {
        for (size_t i = 0; i < sk_notify_recipient_count(sender->receiver); i++) {
            if (sk_slice_equal(names->items[k].text, sk_slice_text(sk_notify_recipient_name(sender->receiver, i))))
                set |= bit(i);
        }
    }
    return set;
}

static bool read_next(news_sender *sender, uint32_t skipped, next_news *out)
{
    sk_notify_worker *worker = sender->worker;
    sk_word_list words = request(sender, "NEXT");
    add_recipients(sender, &words, "SKIP", skipped);
    add_recipients(sender, &words, "RETRY", paid_recipients(sender));
    sk_ns asked_at = sk_client_now();
    if (!sk_notify_worker_ask(worker, (const char *const *)words.list)) return false;
    const sk_resp_value *reply = worker->node.reply, *alarms = sk_resp_field(reply, "alarms");
    sk_slice position = sk_resp_field(reply, "position")->text;
    *out = (next_news){.to = read_recipients(sender, sk_resp_field(reply, "to")),
                       .alarms = sk_notify_events_make(&worker->arena, alarms->count),
                       .more = (size_t)sk_resp_field(reply, "more")->integer,
                       .took = sk_client_now() - asked_at,
                       .wait_ms = sk_resp_field(reply, "wait")->integer};
    (void)snprintf(out->position, sizeof out->position, "%.*s", (int)position.size, (const char *)position.data);
    for (const sk_resp_value *one = alarms->items; out->alarms.count < alarms->count; one++) {
        sk_notify_event *alarm = &out->alarms.events[out->alarms.count++];
        *alarm = sk_notify_event_read(&worker->arena, worker->names->prefix, sk_resp_field(one, "token")->text, one);
        if (!alarm->time_ms) alarm->time_ms = (uint64_t)sk_wall_ms(); // it was firing before there was a receiver
    }
    sender->has_refused = sk_resp_field(reply, "refused")->integer;
    sender->had_refused |= sender->has_refused;
    sk_connector_waiting(worker->connector, (uint64_t)sk_resp_field(reply, "waiting")->integer);
    return true;
}

// ---- One message ----

// Returns the size of its text.
static size_t compose(const news_sender *sender, const next_news *next, sk_notify_message *out)
{
    const sk_notify_receiver *receiver = sender->receiver;
    size_t size_max = receiver->protocol == SK_NOTIFY_MAIL ? SK_NOTIFY_MAIL_MAX : SK_NOTIFY_CHAT_MAX;
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        if (next->to & bit(i)) size_max = sk_notify_limit_of(&sender->recipients[i].limit, size_max);
    }
    // A template without {message} has room for only one alarm.
    bool names_one = receiver->body && !strstr(receiver->body, "{message");
    *out = sk_notify_message_for(receiver, next->alarms.events, names_one ? 1 : next->alarms.count, "");
    out->only = next->to;
    out->waiting = next->more + next->alarms.count - out->count;
    return sk_notify_fit(out, size_max);
}

static uint64_t hash_tokens(const sk_notify_message *message)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < message->count; i++)
        hash += sk_hash64(0, message->events[i].entry, strlen(message->events[i].entry));
    return hash;
}

// Gives the message its key. A retry with the same news writes nothing. False: it is not to be sent now.
static bool note(news_sender *sender, sk_notify_message *message)
{
    uint64_t hash = hash_tokens(message);
    uint32_t to = message->only, paid = to & paid_recipients(sender);
    char key[KEY_SIZE];
    bool is_noted = paid == to;
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        if (!(to & bit(i))) continue;
        is_noted &= sender->recipients[i].tokens_hash == hash;
        memcpy(key, sender->recipients[i].key, sizeof key);
        sender->recipients[i].tokens_hash = 0; // if the answer is lost, nobody knows which message is the last noted
    }
    if (!is_noted) {
        sk_word_list words = request(sender, "NOTE");
        add_recipients(sender, &words, "TO", to & ~paid);
        add_recipients(sender, &words, "RETRY", paid);
        if (!sk_notify_worker_ask(sender->worker, with_tokens(&words, message))) return false;
        sk_slice given = sender->worker->node.reply->text;
        if (!given.size) { // the leader's clock is a little behind this node's
            sk_client_sleep(look_pause_min);
            return false;
        }
        (void)snprintf(key, sizeof key, "%.*s", (int)given.size, (const char *)given.data);
    }
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        if (!(to & bit(i))) continue;
        sender->recipients[i].tokens_hash = hash;
        memcpy(sender->recipients[i].key, key, sizeof key);
    }
    sk_notify_message_name(sender->receiver, message, key);
    return true;
}

// CONFIRM or DEFER. If the node refuses it, the alarms stay in doubt and are told again.
static void conclude(news_sender *sender, const char *subcommand, const sk_notify_message *message, uint32_t to)
{
    if (!to) return;
    sk_word_list words = request(sender, subcommand);
    add_recipients(sender, &words, "TO", to);
    (void)sk_notify_worker_insist(sender->worker, with_tokens(&words, message));
}

typedef struct message_fate {
    uint32_t taken, refused; // `refused`: for its content
} message_fate;

// Returns who has taken or refused it, and keeps the rest of each recipient's outcome.
static message_fate follow_outcomes(news_sender *sender, uint32_t to)
{
    sk_notify_receiver *receiver = sender->receiver;
    message_fate fate = {0};
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        recipient_state *recipient = &sender->recipients[i];
        const sk_notify_outcome *outcome = &receiver->outcomes[i];
        if (!(to & bit(i))) continue;
        bool is_taken = outcome->result == SK_NOTIFY_TAKEN;
        fate.taken |= is_taken ? bit(i) : 0;
        fate.refused |= outcome->result == SK_NOTIFY_CONTENT_REFUSED ? bit(i) : 0;
        recipient->is_paid = !is_taken && !outcome->may_have_arrived;
        recipient->failures = is_taken ? 0 : recipient->failures + 1;
        recipient->retry_at =
            is_taken ? 0 : sk_client_now() + sk_notify_pause_after(receiver, recipient->failures, outcome->is_lasting);
    }
    sender->failing = (sender->failing | to) & ~fate.taken;
    if (fate.taken != to) memcpy(sender->failure, receiver->words, sizeof sender->failure);
    return fate;
}

// A smaller message is a new attempt, and needs no pause but what the receiver asks for.
static void halve(news_sender *sender, uint32_t refused, size_t size)
{
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        if (!(refused & bit(i))) continue;
        sk_notify_limit_halve(&sender->recipients[i].limit, size);
        sender->recipients[i].failures--;
        sender->recipients[i].retry_at = sk_client_now() + sk_notify_pause_after(sender->receiver, 1, false);
    }
}

// The one alarm goes without the texts that came from devices. Where even that is refused, it goes behind all others.
static void send_without_texts(news_sender *sender, sk_notify_message *message, uint32_t to)
{
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        if (to & bit(i)) sender->recipients[i].limit = (sk_notify_limit){0}; // the size was not the reason
    }
    message->only = to;
    (void)sk_notify_attempt_without_texts(sender->receiver, message);
    message_fate fate = follow_outcomes(sender, to);
    conclude(sender, "CONFIRM", message, fate.taken);
    conclude(sender, "DEFER", message, fate.refused);
}

static void send_next(news_sender *sender, const next_news *next)
{
    sk_notify_receiver *receiver = sender->receiver;
    sk_notify_message message;
    size_t size = compose(sender, next, &message);
    if (sk_notify_worker_is_replaced(sender->worker) || !note(sender, &message)) return;
    receiver->failures = sender->recipients[__builtin_ctz(next->to)].failures;
    enum sk_notify_result result = sk_notify_attempt(receiver, &message);
    message_fate fate = follow_outcomes(sender, next->to);
    bool is_only_for_some = result == SK_NOTIFY_TAKEN && (sender->failing || sender->has_refused);
    if (is_only_for_some) sk_notify_worker_succeeded(sender->worker);
    else sk_notify_worker_attempted(sender->worker, result);
    conclude(sender, "CONFIRM", &message, fate.taken);
    if (fate.refused && message.count > 1) halve(sender, fate.refused, size);
    else if (fate.refused) send_without_texts(sender, &message, fate.refused);
}

// ---- Waiting ----

static uint32_t pausing_recipients(const news_sender *sender, sk_ns *first_end)
{
    uint32_t set = 0;
    sk_ns now = sk_client_now();
    for (size_t i = 0; i < SK_NOTIFY_RECIPIENTS_MAX; i++) {
        if (sender->recipients[i].retry_at <= now) continue;
        set |= bit(i);
        *first_end = sk_earlier(*first_end, sender->recipients[i].retry_at);
    }
    return set;
}

// Every change of an alarm makes an entry in the stream. If that cannot be read, the worker polls.
static void wait_for_change(news_sender *sender, const next_news *next, sk_ns until)
{
    sk_notify_worker *worker = sender->worker;
    sk_ns began = sk_client_now();
    if (next->wait_ms >= 0) until = sk_earlier(until, began + (sk_ns)next->wait_ms * SK_MS);
    const char *block_ms = sk_notify_worker_number(worker, sk_minus(until, began) / SK_MS + 1);
    bool has_failed =
        sk_server_ask(&worker->node, (const char *const[]){"XREAD", "COUNT", "1", "BLOCK", block_ms, "STREAMS",
                                                           worker->names->stream, next->position, NULL});
    sk_ns pause = sk_earlier(look_pause_min + PAUSE_BY_ANSWER * next->took, look_pause_max);
    sk_client_sleep(sk_minus(began + (has_failed ? look_pause_max : pause), sk_client_now()));
}

// The connector fails for as long as any recipient does, or any alarm is refused.
static void report(news_sender *sender)
{
    char words[SK_NOTIFY_WORDS_SIZE];
    (void)snprintf(words, sizeof words, "%s%.1900s",
                   sender->failing ? "" : "an alarm is refused even without its texts: ", sender->failure);
    if (sender->failing || sender->has_refused) sk_notify_worker_fails(sender->worker, words);
    else if (sender->had_refused) sk_notify_worker_attempted(sender->worker, SK_NOTIFY_TAKEN);
    else sk_notify_worker_report(sender->worker);
    // The others get the alarm about that recipient, so the heartbeat stays free to tell of a dark site.
    if ((size_t)__builtin_popcount(sender->failing) < sk_notify_recipient_count(sender->receiver) &&
        !sender->has_refused && sender->worker->failure != SK_NOTIFY_FAILS_TO_REACH)
        sk_connector_serves_some(sender->worker->connector);
    sender->had_refused = sender->has_refused;
}

// The probe comes first, so that machines which take turns while the receiver is away do not spend the budget.
static void step(news_sender *sender)
{
    next_news next;
    sk_ns until = sk_client_now() + SK_NOTIFY_BLOCK_MS * SK_MS;
    uint32_t pausing = pausing_recipients(sender, &until);
    uint32_t all = (uint32_t)((UINT64_C(1) << sk_notify_recipient_count(sender->receiver)) - 1);
    if (!read_next(sender, sender->failing, &next)) return;
    if (!next.to && (sender->failing & ~pausing) && !read_next(sender, pausing, &next)) return;
    if (pausing != all && !sk_notify_worker_probe(sender->worker)) return;
    if (next.to) {
        send_next(sender, &next);
        return;
    }
    report(sender);
    wait_for_change(sender, &next, until);
}

void sk_notify_run_news_sender(sk_notify_worker *worker)
{
    news_sender sender = {.worker = worker, .receiver = worker->receiver};
    for (;;) {
        sk_notify_worker_begin_round(worker);
        step(&sender);
    }
}
