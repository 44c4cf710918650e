#include "connectors/bridge/notes.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>

#include "base/words.h"
#include "kit/duration.h"
#include "kit/errors.h"
#include "mqtt/topic.h"
#include "resp/number.h"

enum { REMOTE = SK_BRIDGE_REMOTE, WORDS_MAX = 16 };
enum { REJECTED_BYTES = 4 * 1024 * 1024 };
static const sk_ns node_patience = 3 * SK_S;

const sk_resp_value *sk_relay_ask(sk_bridging *job, const char *command, const char *suffix, size_t count,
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
    *reply = sk_relay_ask(job, "SET", SK_RELAY_KEY_ID, 2, words);
    return *reply && (*reply)->type != SK_RESP_FAILURE && (*reply = sk_relay_ask(job, "GET", SK_RELAY_KEY_ID, 0, NULL));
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
    const sk_resp_value *reply = sk_relay_ask(job, "GET", SK_RELAY_KEY_ID, 0, NULL);
    if (reply && reply->type == SK_RESP_NULL) store_id(job, &reply);
    if (!reply) return false;
    sk_slice text = reply->text;
    if (reply->type == SK_RESP_BULK && text.size > 0 && text.size < SK_RELAY_ID_SIZE && sk_mqtt_string_valid(text) &&
        !sk_mqtt_filter_has_wildcard(text)) {
        (void)snprintf(id, SK_RELAY_ID_SIZE, "%.*s", (int)text.size, (const char *)text.data);
        return true;
    }
    if (reply->type != SK_RESP_FAILURE) return sk_relay_fail(job, "its key " SK_RELAY_KEY_ID " holds no client id");
    if (!sk_error_is(text, SK_ERROR_NO_PERMISSION))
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
    (void)snprintf(most, sizeof most, "%zu", fitting < SK_RELAY_REJECTED_KEPT ? fitting : SK_RELAY_REJECTED_KEPT);
    const sk_slice words[] = {
        sk_slice_text("MAXLEN"),  sk_slice_text(most),     sk_slice_text("*"),
        sk_slice_text("topic"),   message->topic,          sk_slice_text("why"),
        sk_slice_text(why),       sk_slice_text("retain"), sk_slice_text(message->retain ? "1" : "0"),
        sk_slice_text("payload"), message->payload};
    const sk_resp_value *reply = sk_relay_ask(job, "XADD", SK_RELAY_KEY_REJECTED, sizeof words / sizeof *words, words);
    return reply && reply->type == SK_RESP_BULK;
}

uint64_t sk_relay_count_set_aside(sk_bridging *job)
{
    const sk_resp_value *reply = sk_relay_ask(job, "XLEN", SK_RELAY_KEY_REJECTED, 0, NULL);
    return reply && reply->type == SK_RESP_INTEGER ? (uint64_t)reply->integer : 0;
}

bool sk_relay_is_asked_to_retry(sk_bridging *job)
{
    const sk_resp_value *reply = job->lacks_keys ? NULL : sk_relay_ask(job, "GET", SK_RELAY_KEY_RETRY, 0, NULL);
    job->lacks_keys |= reply && sk_reply_failed_with(reply, SK_ERROR_NO_PERMISSION);
    if (!reply || !sk_slice_equal(reply->text, sk_slice_text("1"))) return false;
    reply = sk_relay_ask(job, "SET", SK_RELAY_KEY_RETRY, 1, (sk_slice[]){sk_slice_text("0")});
    return reply && reply->type != SK_RESP_FAILURE;
}

// ---- The age of a queue ----

void sk_relay_store_heard(sk_bridging *job)
{
    char digits[24], problem[sizeof job->problem];
    if (!job->heard_at || job->lacks_keys) return;
    int64_t silent_ms = (int64_t)((sk_client_now() - job->heard_at) / SK_MS) + 1;
    (void)snprintf(digits, sizeof digits, "%" PRId64, sk_wall_ms() - silent_ms);
    job->heard_at = 0;
    memcpy(problem, job->problem, sizeof problem); // why the line broke matters more
    (void)sk_relay_ask(job, "SET", SK_RELAY_KEY_HEARD, 1, (sk_slice[]){sk_slice_text(digits)});
    memcpy(job->problem, problem, sizeof problem);
}

int64_t sk_relay_load_heard_ms(sk_bridging *job)
{
    int64_t heard_ms;
    const sk_resp_value *reply = job->lacks_keys ? NULL : sk_relay_ask(job, "GET", SK_RELAY_KEY_HEARD, 0, NULL);
    return reply && reply->type == SK_RESP_BULK && sk_number_parse(reply->text, &heard_ms) ? heard_ms : 0;
}
