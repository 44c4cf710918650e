#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>

#include "base/words.h"
#include "cli/bridge/work.h"
#include "mqtt/topic.h"

enum { REMOTE = SK_BRIDGE_REMOTE, WORDS_MAX = 16 };
enum { REJECTED_KEPT = 1000, REJECTED_BYTES = 4 * 1024 * 1024, RETRY_PACKET_ID = 60000 };
static const sk_ns node_patience = 3 * SK_S;

// COMMAND bridge:NAME#SUFFIX words... NULL: no answer, see `problem`.
static const sk_resp_value *ask(sk_bridging *job, const char *command, const char *suffix, size_t count,
                                const sk_slice *words)
{
    char key[SK_BRIDGE_NAME_MAX + 32];
    (void)snprintf(key, sizeof key, "bridge:%.*s%s", (int)job->bridge->name.size, (const char *)job->bridge->name.data,
                   suffix);
    sk_slice argv[WORDS_MAX] = {sk_slice_text(command), sk_slice_text(key)};
    for (size_t i = 0; i < count; i++) argv[2 + i] = words[i];
    const sk_resp_value *reply;
    sk_ns deadline = sk_client_now() + node_patience;
    if ((job->node.state != SK_REMOTE_CLOSED || !sk_remote_open(&job->node, &job->node_endpoint, deadline)) &&
        !sk_remote_call(&job->node, 2 + count, argv, deadline, &reply))
        return reply;
    sk_relay_fail(job, "%s", job->node.problem);
    return NULL;
}

// ---- Its id ----

static bool store_id(sk_bridging *job, const sk_resp_value **reply)
{
    const sk_slice words[] = {sk_slice_text(job->ids[REMOTE]), sk_slice_text("NX")};
    *reply = ask(job, "SET", SK_RELAY_KEY_ID, 2, words);
    return *reply && (*reply)->type != SK_RESP_FAILURE && (*reply = ask(job, "GET", SK_RELAY_KEY_ID, 0, NULL));
}

// Two sites with the same section must not share a session at the other broker. But a bridge that has run before there
// were such keys has its queue there under the plain id.
bool sk_relay_choose_id(sk_bridging *job, bool had_session)
{
    char *id = job->ids[REMOTE];
    sk_relay_usual_id(job->bridge, SK_BRIDGE_REMOTE, id);
    if (job->bridge->logins[REMOTE].id.size > 0) return true;
    size_t plain_size = strlen(id);
    uint32_t random = (uint32_t)sk_client_now();
    (void)!getrandom(&random, sizeof random, 0);
    if (!had_session) (void)snprintf(id + plain_size, SK_RELAY_ID_SIZE - plain_size, ".%08" PRIx32, random);
    const sk_resp_value *reply = ask(job, "GET", SK_RELAY_KEY_ID, 0, NULL);
    if (reply && reply->type == SK_RESP_NULL) store_id(job, &reply);
    if (!reply) return false;
    sk_slice text = reply->text;
    if (reply->type == SK_RESP_BULK && text.size > 0 && text.size < SK_RELAY_ID_SIZE && sk_mqtt_string_valid(text) &&
        !sk_mqtt_filter_has_wildcard(text)) {
        (void)snprintf(id, SK_RELAY_ID_SIZE, "%.*s", (int)text.size, (const char *)text.data);
        return true;
    }
    if (reply->type != SK_RESP_FAILURE) return sk_relay_fail(job, "its key " SK_RELAY_KEY_ID " holds no client id");
    if (!sk_text_begins(text, sk_slice_text("NOPERM")))
        return sk_relay_fail(job, "%.*s", (int)text.size, (const char *)text.data);
    id[plain_size] = 0;
    if (!had_session) sk_relay_log(job, "its user lacks ~bridge:*, so it has the id %s, as another site may too", id);
    return true;
}

// ---- Rejected messages ----

// A large message pushes more of the older ones out, so that the stream stays small in bytes too.
bool sk_relay_set_aside(sk_bridging *job, const sk_mqtt_publish *message, const char *why)
{
    char most[24];
    size_t fitting = 1 + REJECTED_BYTES / (message->topic.size + message->payload.size);
    (void)snprintf(most, sizeof most, "%zu", fitting < REJECTED_KEPT ? fitting : REJECTED_KEPT);
    const sk_slice words[] = {
        sk_slice_text("MAXLEN"),  sk_slice_text(most),     sk_slice_text("*"),
        sk_slice_text("topic"),   message->topic,          sk_slice_text("why"),
        sk_slice_text(why),       sk_slice_text("retain"), sk_slice_text(message->retain ? "1" : "0"),
        sk_slice_text("payload"), message->payload};
    const sk_resp_value *reply = ask(job, "XADD", SK_RELAY_KEY_REJECTED, sizeof words / sizeof *words, words);
    return reply && reply->type == SK_RESP_BULK;
}

bool sk_relay_is_asked_to_retry(sk_bridging *job)
{
    const sk_resp_value *reply = job->lacks_keys ? NULL : ask(job, "GET", SK_RELAY_KEY_RETRY, 0, NULL);
    job->lacks_keys |= reply && reply->type == SK_RESP_FAILURE && sk_text_begins(reply->text, sk_slice_text("NOPERM"));
    if (!reply || !sk_slice_equal(reply->text, sk_slice_text("1"))) return false;
    reply = ask(job, "SET", SK_RELAY_KEY_RETRY, 1, (sk_slice[]){sk_slice_text("0")});
    return reply && reply->type != SK_RESP_FAILURE;
}

// 1: it is confirmed; 0: refused; -1: the connection has ended. What comes in meanwhile gets no answer, and so comes again.
static int publish_again(sk_bridging *job, const sk_resp_value *fields)
{
    sk_mqtt_remote *end = &job->ends[REMOTE];
    sk_mqtt_publish message = {.topic = sk_resp_field(fields, "topic")->text,
                               .payload = sk_resp_field(fields, "payload")->text,
                               .retain = sk_slice_equal(sk_resp_field(fields, "retain")->text, sk_slice_text("1")) &&
                                         end->retains && sk_relay_may_retain(job, REMOTE),
                               .qos = 1,
                               .id = RETRY_PACKET_ID};
    if (!sk_mqtt_topic_valid(message.topic) || end->qos_max == 0 || message.payload.size > SK_MQTT_REMAINING_MAX / 2)
        return 0;
    size_t size = sk_mqtt_publish_size(job->bridge->version, &message), own_max = job->bridge->packet_size_max;
    if (size > end->packet_size_max || (own_max && size > own_max)) return 0;
    sk_mqtt_put_publish(&end->out, job->bridge->version, &message);
    sk_progress progress = {0};
    for (sk_ns heard_at = sk_client_now(); sk_client_now() < heard_at + SK_RELAY_ANSWER_TIME;) {
        sk_mqtt_packet packet;
        int error = sk_mqtt_remote_wait(end, sk_client_now() + SK_S, &packet);
        if (error && error != SK_ETIMEDOUT) break;
        if (!error && packet.type == SK_MQTT_PUBACK && packet.id == RETRY_PACKET_ID)
            return !sk_mqtt_failed(packet.reason);
        if (sk_progress_check(&progress, sk_mqtt_remote_socket(end)) & SK_PROGRESS_SENT) heard_at = sk_client_now();
    }
    return -1;
}

void sk_relay_retry(sk_bridging *job)
{
    char from[64] = "-";
    size_t tried = 0, sent = 0;
    bool is_open = false;
    for (; tried < REJECTED_KEPT; tried++) {
        const sk_slice range[] = {sk_slice_text(from), sk_slice_text("+"), sk_slice_text("COUNT"), sk_slice_text("1")};
        const sk_resp_value *reply = ask(job, "XRANGE", SK_RELAY_KEY_REJECTED, 4, range);
        if (!reply || reply->count == 0 || (!is_open && !sk_relay_open_far(job, false))) break;
        sk_slice id = sk_resp_item(reply->items, 0)->text;
        (void)snprintf(from, sizeof from, "(%.*s", (int)id.size, (const char *)id.data);
        int result = publish_again(job, sk_resp_item(reply->items, 1));
        is_open = result >= 0;
        if (!is_open) sk_mqtt_remote_deinit(&job->ends[REMOTE]);
        if (result > 0) ask(job, "XDEL", SK_RELAY_KEY_REJECTED, 1, (sk_slice[]){sk_slice_text(from + 1)});
        sent += result > 0;
    }
    if (is_open) sk_mqtt_remote_leave(&job->ends[REMOTE], sk_client_now() + SK_S);
    if (is_open) sk_mqtt_remote_deinit(&job->ends[REMOTE]);
    if (sent > 0) memset(job->suspect.dropped, 0, sizeof job->suspect.dropped);
    sk_relay_log(job, "%zu of %zu rejected messages have crossed at the second attempt", sent, tried);
}
