#include "connectors/notify/send.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/glob.h"
#include "base/numbers.h"
#include "connectors/common/http.h"
#include "connectors/notify/locality.h"
#include "connectors/notify/protocols.h"

static const sk_ns pause_min = 250 * SK_MS, pause_max = 32 * SK_S, lasting_pause_max = 300 * SK_S;
// Servers lock an account after a few wrong passwords within some minutes. The first refusal may be the server's mistake.
static const sk_ns first_login_pause = 60 * SK_S, login_pause = 900 * SK_S;
static const sk_ns limit_life = 3600 * SK_S;

bool sk_notify_hears(const sk_notify_receiver *receiver, const sk_notify_event *event)
{
    return event->severity >= receiver->severity && event->reminders >= receiver->reminders &&
           sk_glob_match(sk_slice_text(receiver->rules), sk_slice_text(event->rule), false);
}

void sk_notify_message_name(const sk_notify_receiver *receiver, sk_notify_message *message, const char *name)
{
    (void)snprintf(message->key, sizeof message->key, "%.8s.%s.%s", receiver->connector->cluster_id,
                   receiver->connector->name, name);
}

sk_notify_message sk_notify_message_for(const sk_notify_receiver *receiver, const sk_notify_event *events, size_t count,
                                        const char *name)
{
    sk_notify_message message = {.events = events, .count = count, .site = receiver->site, .chat = receiver->chat};
    message.dashboard = sk_notify_dashboard(receiver->connector);
    sk_notify_message_name(receiver, &message, name);
    return message;
}

// ---- Attempts ----

// Each attempt has a connection of its own: they are rare, and one that has gone stale would cost a time-out.
static bool open_curl(sk_notify_receiver *receiver, const sk_curl_login *login, const char *url)
{
    receiver->retry_after = 0;
    receiver->missed = 0;
    receiver->is_login_refused = false;
    sk_notify_set_outcome(receiver, UINT32_MAX, (sk_notify_outcome){.result = SK_NOTIFY_UNREACHED});
    bool opened = sk_http_open(&receiver->curl, login, url);
    (void)snprintf(receiver->words, sizeof receiver->words, "%s", opened ? "" : receiver->curl.error);
    // It is short at first, so that another machine soon takes over from one whose packets vanish.
    if (opened) sk_curl_set_number(&receiver->curl, SK_CURL_CONNECT_SECONDS, 10L << sk_min(receiver->failures / 2, 3));
    return opened;
}

static void follow_login(sk_notify_receiver *receiver, enum sk_notify_result result)
{
    if (result <= SK_NOTIFY_PARTLY) receiver->login_at = 0;
    if (!receiver->is_login_refused) return;
    receiver->retry_after = receiver->login_at ? login_pause : first_login_pause;
    receiver->login_at = sk_client_now() + receiver->retry_after;
    memcpy(receiver->login_words, receiver->words, sizeof receiver->words);
}

enum sk_notify_result sk_notify_attempt(sk_notify_receiver *receiver, const sk_notify_message *message)
{
    enum sk_notify_result result = SK_NOTIFY_UNREACHED;
    sk_ns now = sk_client_now();
    if (now < receiver->login_at) {
        receiver->retry_after = receiver->login_at - now;
        memcpy(receiver->words, receiver->login_words, sizeof receiver->words);
        sk_notify_set_outcome(receiver, UINT32_MAX, (sk_notify_outcome){.result = SK_NOTIFY_REFUSED});
        return SK_NOTIFY_REFUSED;
    }
    if (open_curl(receiver, &receiver->login, receiver->url)) {
        sk_curl_set_number(&receiver->curl, SK_CURL_CONNECT_ONLY, !message);
        if (receiver->protocol == SK_NOTIFY_MAIL) result = sk_notify_mail(receiver, message);
        else result = message ? sk_notify_post(receiver, message) : sk_notify_connect(receiver);
    }
    sk_curl_close(&receiver->curl);
    follow_login(receiver, result);
    return result;
}

enum sk_notify_result sk_notify_attempt_without_texts(sk_notify_receiver *receiver, const sk_notify_message *message)
{
    SK_ASSERT(message->count == 1);
    char words[SK_NOTIFY_WORDS_SIZE];
    sk_notify_event event = *message->events;
    sk_notify_message bare = *message;
    event.text = "The receiver refused this text: see skein alarm list";
    event.series = "a series";
    event.comment = "";
    bare.events = &event;
    memcpy(words, receiver->words, sizeof words);
    enum sk_notify_result result = sk_notify_attempt(receiver, &bare);
    memcpy(receiver->words, words, sizeof words);
    return result;
}

enum sk_notify_result sk_notify_send(sk_notify_receiver *receiver, const sk_notify_message *message)
{
    enum sk_notify_result result = sk_notify_attempt(receiver, message);
    if (result == SK_NOTIFY_CONTENT_REFUSED && receiver->failures >= 2 && message->count == 1 &&
        receiver->protocol != SK_NOTIFY_ALERTMANAGER &&
        sk_notify_attempt_without_texts(receiver, message) <= SK_NOTIFY_PARTLY)
        result = SK_NOTIFY_PARTLY;
    receiver->failures = result <= SK_NOTIFY_PARTLY ? 0 : receiver->failures + 1;
    return result;
}

enum sk_notify_result sk_notify_send_trial(sk_notify_receiver *receiver)
{
    char node[24], name[48], text[32 + SK_CONNECTOR_NAME_MAX];
    (void)snprintf(node, sizeof node, "node %" PRIu32, receiver->connector->node_id);
    (void)snprintf(text, sizeof text, "Alarms reach you by %s", receiver->connector->name);
    sk_notify_event event = sk_notify_event_own("test", "test", node, text);
    event.severity = SK_NOTIFY_INFO;
    (void)snprintf(name, sizeof name, "test.%" PRIu64, event.time_ms);
    sk_notify_message message = sk_notify_message_for(receiver, &event, 1, name);
    return sk_notify_attempt(receiver, &message);
}

enum sk_notify_result sk_notify_probe(sk_notify_receiver *receiver)
{
    enum sk_notify_result result = sk_notify_attempt(receiver, NULL);
    receiver->failures = result == SK_NOTIFY_TAKEN ? 0 : receiver->failures + 1;
    return result;
}

// The receiver's login is not for this host.
bool sk_notify_beat(sk_notify_receiver *receiver)
{
    bool taken =
        open_curl(receiver, &(sk_curl_login){0}, receiver->heartbeat) && sk_notify_request(receiver) == SK_NOTIFY_TAKEN;
    sk_curl_close(&receiver->curl);
    return taken;
}

// ---- Pauses and limits ----

sk_ns sk_notify_pause_after(const sk_notify_receiver *receiver, unsigned failures, bool is_lasting)
{
    sk_ns pause =
        sk_earlier(pause_min << sk_min(sk_minus(failures, 1), 16), is_lasting ? lasting_pause_max : pause_max);
    return pause > receiver->retry_after ? pause : receiver->retry_after;
}

sk_ns sk_notify_pause(const sk_notify_receiver *receiver)
{
    return sk_notify_pause_after(receiver, receiver->failures, receiver->is_lasting);
}

size_t sk_notify_limit_of(const sk_notify_limit *limit, size_t most)
{
    return sk_client_now() < limit->until && limit->most < most ? limit->most : most;
}

void sk_notify_limit_halve(sk_notify_limit *limit, size_t refused)
{
    *limit = (sk_notify_limit){refused > 1 ? refused / 2 : 1, sk_client_now() + limit_life};
}
