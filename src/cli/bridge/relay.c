#include "cli/bridge/relay.h"

#include <stdio.h>

#include "base/alloc.h"
#include "client/mqtt.h"

enum { WINDOW = 20, LOCAL_KEEP_ALIVE_S = 10, BACKLOG_MAX = 1024 * 1024, SUBSCRIBE_ID = UINT16_MAX };
enum { LOCAL = SK_BRIDGE_LOCAL, REMOTE = SK_BRIDGE_REMOTE };

static const sk_ns answer_time = 20 * SK_S, quiet_time = 200 * SK_MS, settle_time = 5 * SK_S, steady_time = 10 * SK_S;

// Subscribing brings retained messages. Each side does so only when what was queued has crossed, so that an old value does
// not overwrite a newer one on its way.
enum relay_stage { LOCAL_DUE, LOCAL_ASKED, REMOTE_DUE, REMOTE_ASKED, RUNNING };

typedef struct relay {
    const sk_bridge *bridge;
    sk_endpoint endpoints[2];
    sk_mqtt_remote ends[2];
    char ids[2][SK_BRIDGE_ID_MAX + 8];
    sk_buffer state_topic, topic, properties;
    bool local_is_new; // its session was not there, and the other broker has not been told
    enum relay_stage stage;
    sk_ns staged_at, busy_at;
    size_t open;       // messages that have crossed and have no answer yet
    size_t sweeps[2];  // PUBCOMPs that answer our own PUBRELs
    uint64_t left_out; // messages
    char problem[SK_REMOTE_PROBLEM_MAX], told[SK_REMOTE_PROBLEM_MAX];
} relay;

static void say(const relay *job, const char *what, sk_slice subject)
{
    (void)fprintf(stderr, "skein bridge %.*s: %s%.*s\n", (int)job->bridge->name.size,
                  (const char *)job->bridge->name.data, what, (int)subject.size,
                  subject.size > 0 ? (const char *)subject.data : "");
}

static bool fail(relay *job, const char *why)
{
    (void)snprintf(job->problem, sizeof job->problem, "%s", why);
    return false;
}

static sk_mqtt_version version_of(const relay *job, int side)
{
    return side == LOCAL ? SK_MQTT_5 : job->bridge->version;
}

// ---- Connecting ----

static bool tells(const relay *job, int side)
{
    return !job->bridge->silent && (side == LOCAL || !job->bridge->tells_only_local);
}

static sk_mqtt_publish state_of(const relay *job, int side, const char *state)
{
    return (sk_mqtt_publish){.topic = sk_buffer_slice(&job->state_topic),
                             .payload = sk_slice_text(state),
                             .retain = side == LOCAL || !job->bridge->drops_retain};
}

// At QoS 0, because all packet ids are the brokers'.
static void tell(relay *job, int side, const char *state)
{
    sk_mqtt_publish message = state_of(job, side, state);
    if (tells(job, side)) sk_mqtt_put_publish(&job->ends[side].out, version_of(job, side), &message);
}

static bool open_end(relay *job, int side, uint16_t window)
{
    const sk_bridge *bridge = job->bridge;
    bool clean = bridge->logins[side].clean;
    sk_mqtt_connect connect = {.version = version_of(job, side),
                               .bridge = version_of(job, side) != SK_MQTT_5 && !bridge->plain_client,
                               .clean_start = clean,
                               .has_will = tells(job, side),
                               .keep_alive_s = side == LOCAL ? LOCAL_KEEP_ALIVE_S : (uint16_t)bridge->keep_alive_s,
                               .receive_max = window,
                               .session_expiry_s = clean ? 0 : SK_MQTT_NEVER,
                               .client_id = sk_slice_text(job->ids[side]),
                               .will = state_of(job, side, "0")};
    connect.will.qos = 1;
    sk_mqtt_remote *end = &job->ends[side];
    if (!sk_mqtt_remote_open(end, &job->endpoints[side], connect, sk_client_now() + answer_time)) return true;
    fail(job, end->problem);
    if (side == REMOTE && connect.bridge && end->reason == SK_MQTT_UNSUPPORTED_VERSION)
        fail(job, "the other broker does not know Mosquitto's bridges: set try_private false, or use mqttv50");
    sk_mqtt_remote_deinit(end);
    return false;
}

// False: nothing crosses from that side.
static bool subscribe(relay *job, int side, uint8_t qos_max, bool with_retained)
{
    const sk_ring *topics = &job->bridge->topics;
    sk_buffer *texts = sk_alloc_zeroed(topics->count * sizeof *texts);
    sk_mqtt_subscription *list = sk_alloc_zeroed(topics->count * sizeof *list);
    size_t count = 0;
    for (size_t i = 0; i < topics->count; i++) {
        const sk_bridge_topic *one = sk_ring_at(topics, i);
        if (!one->from[side]) continue;
        sk_slice text = sk_bridge_filter(one, (enum sk_bridge_side)side, &texts[i]);
        list[count++] = (sk_mqtt_subscription){.text = text,
                                               .qos = one->qos < qos_max ? one->qos : qos_max,
                                               .no_local = text.size < 7 || memcmp(text.data, "$share/", 7) != 0,
                                               .retain_as_published = true,
                                               .retain_handling = with_retained ? 0 : 2};
    }
    if (count > 0)
        sk_mqtt_put_subscribe(&job->ends[side].out, version_of(job, side), SK_MQTT_SUBSCRIBE, SUBSCRIBE_ID,
                              (sk_slice){0}, list, count);
    for (size_t i = 0; i < topics->count; i++) sk_buffer_deinit(&texts[i]);
    sk_free(texts);
    sk_free(list);
    return count > 0;
}

static int await_suback(relay *job, sk_ns deadline, sk_mqtt_packet *packet)
{
    int error = 0;
    for (*packet = (sk_mqtt_packet){0}; !error && packet->type != SK_MQTT_SUBACK;)
        error = sk_mqtt_remote_wait(&job->ends[LOCAL], deadline, packet);
    return error;
}

// Says so if the local user's rights let nothing of this line cross from that side. See site/broker/node/subscribe.c.
static int check_rights(relay *job, const sk_bridge_topic *one, int from, sk_ns deadline)
{
    if (!one->from[from]) return 0;
    sk_mqtt_subscription question = {.text = sk_bridge_filter(one, SK_BRIDGE_LOCAL, &job->topic)};
    sk_buffer_clear(&job->properties);
    sk_mqtt_property_put_user(&job->properties, sk_slice_text("skein-may"),
                              sk_slice_text(from == LOCAL ? "read" : "write"));
    sk_mqtt_put_subscribe(&job->ends[LOCAL].out, SK_MQTT_5, SK_MQTT_SUBSCRIBE, SUBSCRIBE_ID,
                          sk_buffer_slice(&job->properties), &question, 1);
    sk_mqtt_packet packet;
    int error = await_suback(job, deadline, &packet);
    if (!error && packet.codes.size > 0 && packet.codes.data[0] == SK_MQTT_NOT_AUTHORIZED)
        say(job,
            from == LOCAL ? "nothing goes out until the local user has the right topic-read="
                          : "nothing comes in until the local user has the right topic-write=",
            question.text);
    return error;
}

// The cluster queues from now on, even if the other broker has never been reached.
static bool begin_session(relay *job)
{
    if (!open_end(job, LOCAL, 1)) return false;
    sk_mqtt_remote *end = &job->ends[LOCAL];
    sk_ns deadline = sk_client_now() + answer_time;
    job->local_is_new |= !end->session_present;
    int error = 0;
    tell(job, LOCAL, "0");
    if (subscribe(job, LOCAL, 2, false)) error = await_suback(job, deadline, &(sk_mqtt_packet){0});
    for (size_t i = 0; i < job->bridge->topics.count; i++) {
        for (int from = 0; !error && from < 2; from++)
            error = check_rights(job, sk_ring_at(&job->bridge->topics, i), from, deadline);
    }
    if (error) fail(job, end->problem);
    else sk_mqtt_remote_leave(end, deadline);
    sk_mqtt_remote_deinit(end);
    return !error;
}

// A broker that has lost its session uses packet ids anew. The other would take such a message of QoS 2 for a repeat.
static void release_all_ids(relay *job, int forgetful)
{
    bool exactly_once = false;
    for (size_t i = 0; i < job->bridge->topics.count; i++) {
        const sk_bridge_topic *one = sk_ring_at(&job->bridge->topics, i);
        exactly_once |= one->from[forgetful] && one->qos == 2;
    }
    int side = !forgetful;
    job->sweeps[side] = exactly_once && job->ends[side].session_present ? UINT16_MAX : 0;
    for (size_t id = 1; id <= job->sweeps[side]; id++)
        sk_mqtt_put_ack(&job->ends[side].out, version_of(job, side), SK_MQTT_PUBREL, (uint16_t)id, SK_MQTT_SUCCESS);
}

// ---- Crossing ----

static void leave_out(relay *job, const char *why, sk_slice subject)
{
    job->left_out++;
    if (job->left_out & (job->left_out - 1)) return; // the first, second, fourth, ...
    char text[128];
    (void)snprintf(text, sizeof text, "%llu messages left out so far; %s: ", (unsigned long long)job->left_out, why);
    say(job, text, subject);
}

static void pass_message(relay *job, int from, const sk_mqtt_publish *in)
{
    int to = !from;
    sk_mqtt_remote *end = &job->ends[to];
    sk_buffer_clear(&job->properties);
    sk_mqtt_properties_copy(&job->properties, in->properties, SK_MQTT_FORWARDED);
    sk_mqtt_publish out = *in;
    out.topic =
        in->topic.size > 0 ? sk_bridge_map(job->bridge, (enum sk_bridge_side)from, in->topic, &job->topic) : in->topic;
    out.properties = sk_buffer_slice(&job->properties);
    out.alias = 0;
    out.retain &= end->retains && !(to == REMOTE && job->bridge->drops_retain);
    size_t size = sk_mqtt_publish_size(version_of(job, to), &out),
           own_max = to == REMOTE ? job->bridge->packet_size_max : 0;
    if (out.topic.size > 0 && size <= end->packet_size_max && (!own_max || size <= own_max)) {
        sk_mqtt_put_publish(&end->out, version_of(job, to), &out);
        job->open += in->qos > 0;
        return;
    }
    leave_out(job, out.topic.size > 0 ? "too large" : "no `topic` line has it", in->topic);
    if (in->qos > 0)
        sk_mqtt_put_ack(&job->ends[from].out, version_of(job, from), in->qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC,
                        in->id, SK_MQTT_SUCCESS);
}

// A refusal that may pass ends the connections, so that the message comes again.
static bool pass_answer(relay *job, int from, const sk_mqtt_packet *packet)
{
    if (packet->type == SK_MQTT_PUBCOMP && job->sweeps[from] > 0) {
        job->sweeps[from]--;
        return true;
    }
    bool first = packet->type == SK_MQTT_PUBACK || packet->type == SK_MQTT_PUBREC;
    if (first && job->open > 0) job->open--;
    if (first && sk_mqtt_failed(packet->reason)) {
        const char *why = sk_mqtt_reason_text(packet->reason);
        if (packet->reason != SK_MQTT_NOT_AUTHORIZED && packet->reason != SK_MQTT_TOPIC_INVALID &&
            packet->reason != SK_MQTT_PAYLOAD_FORMAT_INVALID)
            return fail(job, why);
        leave_out(job, from == LOCAL ? "the cluster refuses" : "the other broker refuses", sk_slice_text(why));
    }
    sk_mqtt_put_ack(&job->ends[!from].out, version_of(job, !from), packet->type, packet->id, SK_MQTT_SUCCESS);
    return true;
}

static void next_stage(relay *job)
{
    job->stage++;
    job->staged_at = job->busy_at = sk_client_now();
    if (job->stage != RUNNING) return;
    job->local_is_new = false;
    tell(job, LOCAL, "1");
    tell(job, REMOTE, "1");
    say(job, "connected to ", sk_slice_text(job->endpoints[REMOTE].host));
    *job->told = 0;
}

static bool take(relay *job, int from, const sk_mqtt_packet *packet)
{
    job->busy_at = job->stage == RUNNING ? 0 : sk_client_now();
    if (packet->type == SK_MQTT_PUBLISH) pass_message(job, from, &packet->publish);
    if (packet->type >= SK_MQTT_PUBACK && packet->type <= SK_MQTT_PUBCOMP) return pass_answer(job, from, packet);
    if (packet->type != SK_MQTT_SUBACK || job->stage != (from == LOCAL ? LOCAL_ASKED : REMOTE_ASKED)) return true;
    for (size_t i = 0; i < packet->codes.size; i++) {
        if (packet->codes.data[i] >= SK_MQTT_UNSPECIFIED_ERROR)
            say(job, "a `topic` line is refused by ", sk_slice_text(job->endpoints[from].host));
    }
    next_stage(job);
    return true;
}

// Returns when to look again.
static sk_ns advance(relay *job)
{
    while (job->stage == LOCAL_DUE || job->stage == REMOTE_DUE) {
        sk_ns due = job->staged_at + settle_time;
        if (job->open == 0 && job->busy_at + quiet_time < due) due = job->busy_at + quiet_time;
        if (sk_client_now() < due) return due;
        int side = job->stage == LOCAL_DUE ? LOCAL : REMOTE;
        bool asked = subscribe(job, side, job->ends[!side].qos_max, true);
        next_stage(job);
        if (!asked) next_stage(job);
    }
    return SK_NEVER;
}

// A side is not read while the other is slow to take what it has sent.
static void cross(relay *job)
{
    job->stage = LOCAL_DUE;
    job->open = job->sweeps[LOCAL] = job->sweeps[REMOTE] = 0;
    job->staged_at = job->busy_at = sk_client_now();
    if (job->local_is_new || !job->ends[LOCAL].session_present) release_all_ids(job, LOCAL);
    if (!job->ends[REMOTE].session_present) release_all_ids(job, REMOTE);
    for (;;) {
        for (int side = 0; side < 2; side++) {
            sk_mqtt_packet packet;
            int found;
            while ((found = sk_mqtt_remote_next(&job->ends[side], &packet)) > 0) {
                if (!take(job, side, &packet)) return;
            }
            if (found < 0 && !fail(job, job->ends[side].problem)) return;
        }
        sk_ns until = advance(job);
        struct pollfd items[2];
        for (int side = 0; side < 2; side++) items[side] = sk_mqtt_remote_prepare(&job->ends[side], &until);
        for (int side = 0; side < 2; side++) {
            if (job->ends[!side].out.size > BACKLOG_MAX) items[side].events &= ~POLLIN;
        }
        sk_ns now = sk_client_now(), left_ms = until > now ? (until - now) / SK_MS + 1 : 0;
        if (poll(items, 2, left_ms > INT32_MAX ? INT32_MAX : (int)left_ms) <= 0) continue;
        for (int side = 0; side < 2; side++) sk_mqtt_remote_ready(&job->ends[side], items[side].revents);
    }
}

// ---- Again and again ----

// Tries each address once. True: it has worked for a while.
static bool attempt(relay *job)
{
    sk_slice rest = job->bridge->addresses, host;
    sk_endpoint *far = &job->endpoints[REMOTE];
    bool reached = false;
    for (unsigned long port; !reached && sk_bridge_next_address(&rest, &host, &port);) {
        (void)snprintf(far->host, sizeof far->host, "%.*s", (int)host.size, (const char *)host.data);
        (void)snprintf(far->port, sizeof far->port, "%u", (unsigned)(uint16_t)port);
        reached = open_end(job, REMOTE, 10 * WINDOW);
    }
    if (!reached) return false;
    sk_ns began = sk_client_now();
    // Before version 5 a broker does not say how much it takes, and Mosquitto drops what is beyond its default.
    if (open_end(job, LOCAL, job->bridge->version == SK_MQTT_5 ? job->ends[REMOTE].receive_max : WINDOW)) {
        cross(job);
        sk_mqtt_remote_deinit(&job->ends[LOCAL]);
    }
    sk_mqtt_remote_deinit(&job->ends[REMOTE]);
    return sk_client_now() - began > steady_time;
}

static void choose_names(relay *job)
{
    const sk_bridge *bridge = job->bridge;
    for (int side = REMOTE; side >= LOCAL; side--) {
        sk_slice given = bridge->logins[side].id,
                 usual = side == REMOTE ? bridge->name : sk_slice_text(job->ids[REMOTE]);
        char id[sizeof job->ids[0]];
        sk_slice name = given.size > 0 ? given : usual;
        (void)snprintf(id, sizeof id, "%s%.*s",
                       given.size > 0   ? ""
                       : side == REMOTE ? "skein."
                                        : "local.",
                       (int)name.size, (const char *)name.data);
        memcpy(job->ids[side], id, sizeof id);
    }
    if (bridge->state_topic.size > 0) sk_buffer_append_slice(&job->state_topic, bridge->state_topic);
    else sk_buffer_printf(&job->state_topic, "$SYS/broker/connection/%s/state", job->ids[REMOTE]);
}

_Noreturn void sk_relay_run(const sk_bridge *bridge, const sk_endpoint *local, sk_credentials far)
{
    relay job = {.bridge = bridge, .endpoints = {*local, {.credentials = far}}};
    choose_names(&job);
    bool begun = false;
    for (unsigned long pause_s = 0;;) {
        begun = begun || begin_session(&job);
        if (begun && attempt(&job)) pause_s = 0;
        if (strcmp(job.told, job.problem) != 0) say(&job, "trying again: ", sk_slice_text(job.problem));
        memcpy(job.told, job.problem, sizeof job.told);
        pause_s = pause_s == 0                        ? bridge->pause_s
                  : 2 * pause_s < bridge->pause_max_s ? 2 * pause_s
                                                      : bridge->pause_max_s;
        poll(NULL, 0, pause_s > 0 ? (int)pause_s * 1000 : 1000);
    }
}
