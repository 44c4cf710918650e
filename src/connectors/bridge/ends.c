#include "connectors/bridge/ends.h"

#include <stdio.h>

#include "base/words.h"
#include "connectors/bridge/notes.h"

enum { LOCAL = SK_BRIDGE_LOCAL, REMOTE = SK_BRIDGE_REMOTE };
enum { LOCAL_KEEP_ALIVE_S = 10, FAR_WINDOW = 200 };

// ---- Its state, as a retained message ----

// Without a will, a 1 would stay there when the bridge has died.
bool sk_relay_tells(const sk_bridging *job, int side)
{
    return !job->bridge->silent &&
           (side == LOCAL || (!job->bridge->tells_only_local && !(job->concessions & SK_RELAY_NO_WILL)));
}

bool sk_relay_may_retain(const sk_bridging *job, int side)
{
    return side == LOCAL || (!job->bridge->drops_retain && !(job->concessions & SK_RELAY_NO_RETAIN));
}

static sk_mqtt_publish state_of(const sk_bridging *job, int side, const char *state, sk_buffer *topic)
{
    char id[SK_RELAY_ID_SIZE];
    sk_relay_usual_id(job->bridge, SK_BRIDGE_REMOTE, id);
    if (job->bridge->state_topic.size > 0) sk_buffer_append_slice(topic, job->bridge->state_topic);
    else sk_buffer_printf(topic, "$SYS/broker/connection/%s/state", side == LOCAL ? id : job->ids[REMOTE]);
    return (sk_mqtt_publish){
        .topic = sk_buffer_slice(topic), .payload = sk_slice_text(state), .retain = sk_relay_may_retain(job, side)};
}

// At QoS 0, because all packet ids are the brokers'.
void sk_relay_tell(sk_bridging *job, int side, const char *state)
{
    sk_buffer topic = {0};
    sk_mqtt_publish message = state_of(job, side, state, &topic);
    message.retain &= job->ends[side].retains;
    if (sk_relay_tells(job, side)) sk_mqtt_put_publish(&job->ends[side].out, sk_relay_version(job, side), &message);
    sk_buffer_deinit(&topic);
}

// ---- Connecting ----

static bool has_mark(const sk_bridging *job, int side, unsigned concessions)
{
    return sk_relay_version(job, side) != SK_MQTT_5 && !job->bridge->plain_client && !(concessions & SK_RELAY_NO_MARK);
}

bool sk_relay_hears_retain(const sk_bridging *job, int side)
{
    return sk_relay_version(job, side) == SK_MQTT_5 || has_mark(job, side, job->concessions);
}

// A test has no will and no stored session, so that it leaves no trace.
static bool open_end(sk_bridging *job, int side, uint16_t window, unsigned concessions, bool is_probe)
{
    const sk_bridge *bridge = job->bridge;
    bool clean = bridge->logins[side].clean || is_probe;
    sk_buffer topic = {0};
    sk_mqtt_connect connect = {.version = sk_relay_version(job, side),
                               .bridge = has_mark(job, side, concessions),
                               .clean_start = clean,
                               .has_will = sk_relay_tells(job, side) && !(concessions & SK_RELAY_NO_WILL) && !is_probe,
                               .keep_alive_s = side == LOCAL ? LOCAL_KEEP_ALIVE_S : (uint16_t)bridge->keep_alive_s,
                               .receive_max = window,
                               .session_expiry_s = clean ? 0 : SK_MQTT_NEVER,
                               .client_id = sk_slice_text(job->ids[side]),
                               .will = state_of(job, side, "0", &topic)};
    connect.will.qos = !(concessions & SK_RELAY_NO_QOS);
    connect.will.retain &= !(concessions & SK_RELAY_NO_RETAIN);
    sk_mqtt_remote *end = &job->ends[side];
    int error = sk_mqtt_remote_open(end, &job->endpoints[side], connect, sk_client_now() + SK_RELAY_ANSWER_TIME);
    sk_buffer_deinit(&topic);
    end->salvages = true;
    if (!error) return true;
    bool lacks_name = strstr(end->problem, "alternative name");
    sk_relay_fail(job, "%s%s", end->problem,
                  lacks_name && side == REMOTE ? "; to accept its common name, set bridge_tls_common_name true" : "");
    end->reached &= error == SK_ECONNECT;
    sk_mqtt_remote_deinit(end);
    return false;
}

bool sk_relay_open_local(sk_bridging *job, uint16_t window)
{
    return open_end(job, LOCAL, window, 0, false);
}

// What to leave out of the next CONNECT after this refusal. Mosquitto's bridges adapt to the first three reasons too
// (handle_connack.c). The last are how Azure Event Grid refuses a will ("MQTT features supported by Azure Event Grid's
// MQTT broker"), and how any broker refuses its topic (3.2.2.2).
static unsigned concession_for(const sk_bridging *job, sk_mqtt_reason reason)
{
    if (reason == SK_MQTT_UNSUPPORTED_VERSION) return has_mark(job, REMOTE, 0) ? SK_RELAY_NO_MARK : 0;
    if (reason == SK_MQTT_RETAIN_NOT_SUPPORTED) return SK_RELAY_NO_RETAIN;
    if (reason == SK_MQTT_QOS_NOT_SUPPORTED) return SK_RELAY_NO_QOS;
    return reason == SK_MQTT_IMPLEMENTATION_SPECIFIC || reason == SK_MQTT_TOPIC_INVALID ? SK_RELAY_NO_WILL : 0;
}

static bool open_far_with(sk_bridging *job, unsigned concessions, bool is_probe)
{
    uint16_t window =
        job->local_receive_max && job->local_receive_max < FAR_WINDOW ? job->local_receive_max : FAR_WINDOW;
    return open_end(job, REMOTE, window, concessions, is_probe);
}

static void concede(sk_bridging *job, unsigned concessions)
{
    unsigned added = concessions & ~job->concessions;
    job->concessions = concessions;
    if (added & SK_RELAY_NO_MARK)
        sk_relay_log(job, "the other broker does not know Mosquitto's bridges: going on as with try_private false");
    if (added & SK_RELAY_NO_RETAIN)
        sk_relay_log(job, "the other broker retains nothing: messages cross without that flag");
    if (added & SK_RELAY_NO_WILL)
        sk_relay_log(job, "the other broker takes no will, so it is not told this bridge's state");
}

// Before MQTT 5, a broker may just hang up. So may one that is restarting, and therefore a concession counts only if the
// usual CONNECT fails both before and after it.
static bool guess_concessions(sk_bridging *job, bool is_probe)
{
    sk_mqtt_remote *end = &job->ends[REMOTE];
    unsigned possible = has_mark(job, REMOTE, job->concessions) ? SK_RELAY_NO_MARK : 0;
    if (sk_relay_tells(job, REMOTE) && sk_relay_may_retain(job, REMOTE) && !is_probe) possible |= SK_RELAY_NO_RETAIN;
    for (unsigned more = 1; more <= possible && end->reached && !end->reason; more++) {
        if ((more & ~possible) || !open_far_with(job, job->concessions | more, is_probe)) continue;
        sk_mqtt_remote_leave(end, sk_client_now() + SK_S);
        sk_mqtt_remote_deinit(end);
        if (open_far_with(job, job->concessions, is_probe)) return true;
        if (!open_far_with(job, job->concessions | more, is_probe)) return false;
        concede(job, job->concessions | more);
        return true;
    }
    return false;
}

static bool open_address(sk_bridging *job, bool is_probe)
{
    unsigned concessions = job->concessions;
    while (!open_far_with(job, concessions, is_probe)) {
        unsigned more = concession_for(job, job->ends[REMOTE].reason) & ~concessions;
        if (!more && job->bridge->version == SK_MQTT_5) return false;
        if (!more) concede(job, concessions);
        if (!more) return guess_concessions(job, is_probe);
        concessions |= more;
    }
    concede(job, concessions);
    return true;
}

bool sk_relay_open_far(sk_bridging *job, bool is_probe)
{
    sk_slice rest = job->bridge->addresses, host;
    sk_endpoint *far = &job->endpoints[REMOTE];
    for (unsigned long port; sk_bridge_next_address(&rest, &host, &port);) {
        (void)snprintf(far->host, sizeof far->host, "%.*s", (int)host.size, (const char *)host.data);
        (void)snprintf(far->port, sizeof far->port, "%u", (unsigned)(uint16_t)port);
        if (open_address(job, is_probe)) return true;
    }
    return false;
}

// ---- Subscribing ----

// Packet ids from the top down, which the brokers' own reach last.
const sk_bridge_topic *sk_relay_subscribed(const sk_bridging *job, uint16_t packet_id)
{
    size_t index = UINT16_MAX - packet_id;
    return index < job->bridge->topics.count ? sk_ring_at(&job->bridge->topics, index) : NULL;
}

// One filter in each packet, as Mosquitto sends them: AWS IoT Core, for one, hangs up on more than eight.
size_t sk_relay_subscribe(sk_bridging *job, int side, uint8_t qos_max, enum sk_relay_retained retained)
{
    sk_buffer text = {0}, *out = &job->ends[side].out;
    size_t count = 0;
    for (size_t i = 0; i < job->bridge->topics.count; i++) {
        const sk_bridge_topic *one = sk_ring_at(&job->bridge->topics, i);
        if (!one->from[side] || (retained == SK_RELAY_ALL_RETAINED && !one->from[!side])) continue;
        sk_slice filter = sk_bridge_filter(one, (enum sk_bridge_side)side, &text);
        bool is_shared = sk_text_begins(filter, sk_slice_text("$share/"));
        sk_mqtt_subscription wanted = {.text = filter,
                                       .qos = one->qos < qos_max ? one->qos : qos_max,
                                       .no_local = !is_shared && retained != SK_RELAY_ALL_RETAINED,
                                       .retain_as_published = true,
                                       .retain_handling = retained == SK_RELAY_NONE_RETAINED ? 2 : 0};
        sk_mqtt_put_subscribe(out, sk_relay_version(job, side), SK_MQTT_SUBSCRIBE, (uint16_t)(UINT16_MAX - i),
                              (sk_slice){0}, &wanted, 1);
        count++;
        if (retained != SK_RELAY_ALL_RETAINED) continue;
        wanted.no_local = !is_shared; // at once, before any message of ours can return
        wanted.retain_handling = 2;
        sk_mqtt_put_subscribe(out, SK_MQTT_5, SK_MQTT_SUBSCRIBE, (uint16_t)(UINT16_MAX / 2 - i), (sk_slice){0}, &wanted,
                              1);
    }
    sk_buffer_deinit(&text);
    return count;
}

static int await_suback(sk_bridging *job, sk_mqtt_packet *packet)
{
    int error = 0;
    sk_ns deadline = sk_client_now() + SK_RELAY_ANSWER_TIME;
    for (*packet = (sk_mqtt_packet){0}; !error && packet->type != SK_MQTT_SUBACK;)
        error = sk_mqtt_remote_wait(&job->ends[LOCAL], deadline, packet);
    return error;
}

// Says so if the local user's rights let nothing of this line cross from that side. See site/broker/node/subscribe.c.
static int check_rights(sk_bridging *job, const sk_bridge_topic *one, int from)
{
    if (!one->from[from]) return 0;
    sk_buffer filter = {0}, properties = {0};
    sk_mqtt_subscription question = {.text = sk_bridge_filter(one, SK_BRIDGE_LOCAL, &filter)};
    sk_mqtt_property_put_user(&properties, sk_slice_text("skein-may"), sk_slice_text(from == LOCAL ? "read" : "write"));
    sk_mqtt_put_subscribe(&job->ends[LOCAL].out, SK_MQTT_5, SK_MQTT_SUBSCRIBE, UINT16_MAX, sk_buffer_slice(&properties),
                          &question, 1);
    sk_mqtt_packet packet;
    int error = await_suback(job, &packet);
    if (!error && packet.codes.size > 0 && packet.codes.data[0] == SK_MQTT_NOT_AUTHORIZED)
        sk_relay_log(job, "nothing %s until the local user has the right topic-%s=%.*s",
                     from == LOCAL ? "goes out" : "comes in", from == LOCAL ? "read" : "write", (int)filter.size,
                     (const char *)filter.data);
    sk_buffer_deinit(&filter);
    sk_buffer_deinit(&properties);
    return error;
}

bool sk_relay_begin_session(sk_bridging *job)
{
    if (!sk_relay_open_local(job, 1)) return false;
    sk_mqtt_remote *end = &job->ends[LOCAL];
    job->local_is_new |= !end->session_present;
    job->local_receive_max = end->receive_max;
    bool has_id = sk_relay_choose_id(job, !job->local_is_new);
    int error = 0;
    sk_relay_tell(job, LOCAL, "0");
    for (size_t left = sk_relay_subscribe(job, LOCAL, 2, SK_RELAY_NONE_RETAINED); left > 0 && !error; left--)
        error = await_suback(job, &(sk_mqtt_packet){0});
    for (size_t i = 0; i < job->bridge->topics.count; i++) {
        for (int from = 0; !error && from < 2; from++)
            error = check_rights(job, sk_ring_at(&job->bridge->topics, i), from);
    }
    if (error) sk_relay_fail(job, "%s", end->problem);
    else sk_mqtt_remote_leave(end, sk_client_now() + SK_RELAY_ANSWER_TIME);
    sk_mqtt_remote_deinit(end);
    return has_id && !error;
}
