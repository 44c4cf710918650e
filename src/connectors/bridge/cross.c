#include "connectors/bridge/cross.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "connectors/bridge/ends.h"
#include "connectors/bridge/notes.h"
#include "kit/duration.h"
#include "mqtt/order_mark.h"

enum { LOCAL = SK_BRIDGE_LOCAL, REMOTE = SK_BRIDGE_REMOTE };
enum { BACKLOG_MAX = 1024 * 1024 };

static const sk_ns quiet_time = 200 * SK_MS, settle_time = 5 * SK_S, steady_time = 10 * SK_S;
static const sk_ns repair_quiet_time = SK_S, trial_time = 10 * SK_S, look_pause = 5 * SK_S;
static const sk_ns loss_alert_time = 600 * SK_S, replay_time = SK_ORDER_REPLAY_S * SK_S;

// Subscribing brings retained messages. Each side does so only when what was queued has crossed, so that an old value does
// not overwrite a newer one on its way.
enum crossing_stage { LOCAL_DUE, LOCAL_ASKED, REMOTE_DUE, REMOTE_ASKED, RUNNING };

// A message of QoS 1 or 2 that has crossed and has no answer yet.
typedef struct crossing_flight {
    uint16_t id; // 0: it has its answer
    uint8_t qos; // with which it came
    bool retain;
    uint64_t hash;
    uint64_t pings; // that had been sent before it
    size_t topic_size;
    sk_buffer copy; // of one that goes out: topic and payload
} crossing_flight;

typedef struct crossing {
    sk_bridging *job;
    enum crossing_stage stage;
    enum sk_relay_ending ending; // once a function has returned false
    sk_ns began_at, staged_at, busy_at, look_at;
    sk_ns repair_at;        // when to send what the other broker may have forgotten; 0: never
    sk_ns replays_until[2]; // a retained message from this side may be the answer to a subscription
    size_t subacks;         // that the stage waits for
    sk_ring flights[2];     // by the side that they came from, oldest first
    size_t sweeps[2];       // PUBCOMPs that answer our own PUBRELs
    size_t offered;         // messages of QoS 1 or 2 from the cluster, for the suspect's plan
    uint64_t asked_pings;   // that had been sent to the other broker before its SUBSCRIBEs
    int64_t parted_ms;      // 0, or when the line last worked before this connection, by the time of day
    bool has_carried, has_read_parted;
    char refusal[160]; // of a `topic` line; empty: none
    sk_buffer topic, properties;
} crossing;

static void put_ack(sk_bridging *job, int side, sk_mqtt_type type, uint16_t id)
{
    sk_mqtt_put_ack(&job->ends[side].out, sk_relay_version(job, side), type, id, SK_MQTT_SUCCESS);
}

static void put_first_ack(sk_bridging *job, int side, uint8_t qos, uint16_t id)
{
    if (qos > 0) put_ack(job, side, qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC, id);
}

static bool replan(crossing *run)
{
    run->ending = SK_RELAY_REPLANS;
    return false;
}

// ---- Messages ----

// `message`: NULL, or one for the other broker, which is kept. `qos`: 0 if nobody counts on it.
static void leave_out(sk_bridging *job, const sk_mqtt_publish *message, uint8_t qos, const char *why, sk_slice topic)
{
    bool is_kept = message && qos > 0 && sk_relay_set_aside(job, message, why);
    job->left_out++;
    if (qos > 0 && !is_kept) {
        job->lost_at = sk_client_now();
        (void)snprintf(job->loss, sizeof job->loss, "%s", why);
    }
    if (job->left_out & (job->left_out - 1)) return; // the first, second, fourth, ...
    sk_relay_log(job, "%llu messages left out so far; %s: %.*s%s", (unsigned long long)job->left_out, why,
                 (int)topic.size, topic.size > 0 ? (const char *)topic.data : "", is_kept ? " (it is set aside)" : "");
}

static uint64_t hash_of(const sk_mqtt_publish *message)
{
    uint64_t hash = sk_hash64(0, message->topic.data, message->topic.size);
    return sk_hash64(hash, message->payload.data, message->payload.size) | 1;
}

static void send_message(crossing *run, int from, sk_mqtt_publish out, uint64_t hash)
{
    sk_bridging *job = run->job;
    sk_mqtt_remote *end = &job->ends[!from];
    crossing_flight flight = {.id = out.id,
                              .qos = out.qos,
                              .retain = out.retain,
                              .hash = hash,
                              .pings = end->pings,
                              .topic_size = out.topic.size};
    if (out.qos > end->qos_max) out.qos = end->qos_max; // it was queued before that limit was known
    if (out.qos == 0) out.id = out.dup = 0;
    sk_mqtt_put_publish(&end->out, sk_relay_version(job, !from), &out);
    if (out.qos == 0) {
        put_first_ack(job, from, flight.qos, flight.id);
        return;
    }
    if (from == LOCAL) sk_buffer_append_slice(&flight.copy, out.topic);
    if (from == LOCAL) sk_buffer_append_slice(&flight.copy, out.payload);
    *(crossing_flight *)sk_ring_push(&run->flights[from]) = flight;
}

// 0: nobody knows.
static uint64_t parted_for_ms(crossing *run)
{
    if (!run->has_read_parted) run->parted_ms = sk_relay_load_heard_ms(run->job);
    run->has_read_parted = true;
    int64_t now_ms = sk_wall_ms();
    return run->parted_ms > 0 && now_ms > run->parted_ms ? (uint64_t)(now_ms - run->parted_ms) : 0;
}

// Says what is known of an order's age. One from the other broker's queue is newer than the line's break, unless it was
// sent before, or was late when it got there.
static void mark_order(crossing *run, int from, const sk_mqtt_publish *message)
{
    bool may_be_replay = message->retain && sk_client_now() < run->replays_until[from];
    enum sk_order_way way = run->stage != RUNNING || may_be_replay ? SK_WAY_LATE : SK_WAY_LIVE;
    if (!sk_order_is_topic(message->topic)) return;
    if (message->retain && way == SK_WAY_LATE && !sk_relay_hears_retain(run->job, from)) way = SK_WAY_REPLAYED;
    bool is_bounded = from == REMOTE && way == SK_WAY_LATE && !may_be_replay && !message->dup &&
                      sk_order_way_of(message->properties) < SK_WAY_LATE;
    sk_order_way_put(&run->properties, way);
    if (is_bounded) sk_order_waited_put(&run->properties, parted_for_ms(run));
}

static bool pass_message(crossing *run, int from, const sk_mqtt_publish *in)
{
    sk_bridging *job = run->job;
    sk_suspect *suspect = &job->suspect;
    int to = !from;
    sk_buffer_clear(&run->properties);
    sk_mqtt_properties_copy(&run->properties, in->properties, SK_MQTT_FORWARDED);
    sk_mqtt_publish out = *in;
    if (in->topic.size > 0) out.topic = sk_bridge_map(job->bridge, (enum sk_bridge_side)from, in->topic, &run->topic);
    if (out.topic.size > 0) mark_order(run, from, &out);
    out.properties = sk_buffer_slice(&run->properties);
    out.alias = 0;
    out.retain &= job->ends[to].retains && sk_relay_may_retain(job, to);
    size_t size = sk_mqtt_publish_size(sk_relay_version(job, to), &out);
    size_t own_max = to == REMOTE ? job->bridge->packet_size_max : 0;
    bool is_watched = from == LOCAL && in->qos > 0;
    uint64_t hash = is_watched ? hash_of(&out) : 0;
    const char *fault = NULL;
    if (out.topic.size == 0) fault = in->topic.size > 0 ? "no `topic` line has it" : "its topic is not valid";
    else if (size > job->ends[to].packet_size_max || (own_max && size > own_max)) fault = "too large";
    else if (is_watched && sk_suspect_is_dropped(suspect, hash)) fault = "the other broker hangs up on it each time";
    if (is_watched && suspect->plan != SK_SUSPECT_USUAL && run->offered++ == 0 && hash != suspect->message) {
        sk_suspect_clear(suspect);
        return replan(run);
    }
    if (fault) {
        leave_out(job, from == LOCAL && out.topic.size > 0 ? &out : NULL, out.topic.size > 0 ? in->qos : 0, fault,
                  in->topic);
        put_first_ack(job, from, in->qos, in->id);
    } else if (!is_watched || suspect->plan != SK_SUSPECT_TRIAL || run->offered == suspect->distance + 1) {
        send_message(run, from, out, hash);
    }
    if (run->repair_at && from == REMOTE && in->retain) run->repair_at = sk_client_now() + repair_quiet_time;
    return true;
}

// ---- Answers ----

static crossing_flight *find_flight(sk_ring *flights, uint16_t id)
{
    for (size_t i = 0; i < flights->count; i++) {
        crossing_flight *flight = sk_ring_at(flights, i);
        if (flight->id == id) return flight;
    }
    return NULL;
}

static void end_flight(sk_ring *flights, crossing_flight *flight)
{
    sk_buffer_deinit(&flight->copy);
    flight->id = 0;
    while (flights->count > 0 && !((const crossing_flight *)sk_ring_at(flights, 0))->id) sk_ring_pop_front(flights, 1);
}

// MQTT 5.0, 3.4.2.1. Mosquitto adds "packet too large", for its message_size_limit (handle_publish.c).
static bool is_final(sk_mqtt_reason reason)
{
    return reason == SK_MQTT_NOT_AUTHORIZED || reason == SK_MQTT_TOPIC_INVALID ||
           reason == SK_MQTT_PAYLOAD_FORMAT_INVALID || reason == SK_MQTT_PACKET_TOO_LARGE;
}

// These reasons, in an answer or in DISCONNECT (3.14.2.1), are about the connection. Any other message would get them
// too.
static bool blames_no_message(sk_mqtt_reason reason)
{
    return reason == SK_MQTT_QUOTA_EXCEEDED || reason == SK_MQTT_MESSAGE_RATE_TOO_HIGH ||
           reason == SK_MQTT_SERVER_BUSY || reason == SK_MQTT_SERVER_SHUTTING_DOWN ||
           reason == SK_MQTT_SESSION_TAKEN_OVER || reason == SK_MQTT_ADMINISTRATIVE_ACTION ||
           reason == SK_MQTT_KEEP_ALIVE_TIMEOUT;
}

static void note_refusal(sk_bridging *job, int by, const crossing_flight *flight, sk_mqtt_reason reason)
{
    char why[96];
    (void)snprintf(why, sizeof why, "%s refuses it (%s)", by == LOCAL ? "the cluster" : "the other broker",
                   sk_mqtt_reason_text(reason));
    sk_mqtt_publish message = {.qos = flight->qos, .retain = flight->retain};
    if (by == REMOTE) {
        message.topic = sk_buffer_part(&flight->copy, 0, flight->topic_size);
        message.payload = sk_buffer_part(&flight->copy, flight->topic_size, flight->copy.size - flight->topic_size);
    }
    leave_out(job, by == REMOTE ? &message : NULL, flight->qos, why, message.topic);
}

// PUBACK or PUBREC. A refusal that may pass ends the connections, so that the message comes again.
static bool pass_first_answer(crossing *run, int from, const sk_mqtt_packet *packet)
{
    sk_bridging *job = run->job;
    sk_suspect *suspect = &job->suspect;
    crossing_flight *flight = find_flight(&run->flights[!from], packet->id);
    if (!flight) return true;
    bool failed = sk_mqtt_failed(packet->reason), was_suspect = from == REMOTE && flight->hash == suspect->message;
    if (failed && !is_final(packet->reason)) {
        if (from == REMOTE && !blames_no_message(packet->reason)) sk_suspect_failed(suspect, flight->hash);
        return sk_relay_fail(job, "%s", sk_mqtt_reason_text(packet->reason));
    }
    if (failed) note_refusal(job, from, flight, packet->reason);
    else sk_connector_succeeded(job->connector, 0);
    put_first_ack(job, !from, flight->qos, packet->id);
    end_flight(&run->flights[!from], flight);
    run->has_carried = true;
    enum sk_suspect_plan plan = from == REMOTE ? suspect->plan : SK_SUSPECT_USUAL;
    if (plan == SK_SUSPECT_TRIAL) sk_suspect_end_trial(suspect, !failed);
    else if (was_suspect) sk_suspect_clear(suspect);
    return plan == SK_SUSPECT_USUAL || replan(run);
}

// PUBREL or PUBCOMP. A broker without QoS 2 got the message at QoS 1, and knows of neither.
static void pass_release(crossing *run, int from, const sk_mqtt_packet *packet)
{
    sk_bridging *job = run->job;
    if (packet->type == SK_MQTT_PUBCOMP && run->sweeps[from] > 0) run->sweeps[from]--;
    else if (packet->type == SK_MQTT_PUBREL && job->ends[!from].qos_max < 2)
        put_ack(job, from, SK_MQTT_PUBCOMP, packet->id);
    else put_ack(job, !from, packet->type, packet->id);
}

// A broker that has lost its session uses packet ids anew. The other would take such a message of QoS 2 for a repeat.
static void release_all_ids(crossing *run, int forgetful)
{
    sk_bridging *job = run->job;
    bool exactly_once = false;
    for (size_t i = 0; i < job->bridge->topics.count; i++) {
        const sk_bridge_topic *one = sk_ring_at(&job->bridge->topics, i);
        exactly_once |= one->from[forgetful] && one->qos == 2 && job->ends[REMOTE].qos_max == 2;
    }
    int side = !forgetful;
    run->sweeps[side] = exactly_once && job->ends[side].session_present ? UINT16_MAX : 0;
    for (size_t id = 1; id <= run->sweeps[side]; id++) put_ack(job, side, SK_MQTT_PUBREL, (uint16_t)id);
}

// ---- Stages ----

// A bridge that has lost or set aside a message is failing, even while other messages cross.
static void tell_health(crossing *run)
{
    sk_bridging *job = run->job;
    sk_slice name = job->bridge->name;
    if (!job->connector || run->stage != RUNNING || job->suspect.plan != SK_SUSPECT_USUAL) return;
    uint64_t count = sk_relay_count_set_aside(job);
    if (*run->refusal) sk_connector_fails(job->connector, "connected, but %s", run->refusal);
    else if (job->lost_at && sk_client_now() < job->lost_at + loss_alert_time)
        sk_connector_fails(job->connector, "connected, but a message is lost: %s", job->loss);
    else if (count > 0)
        sk_connector_fails(job->connector,
                           "connected, but messages are set aside (%llu): see skein bridge rejected %.*s",
                           (unsigned long long)count, (int)name.size, (const char *)name.data);
    else sk_connector_works(job->connector, "connected");
}

static void next_stage(crossing *run)
{
    sk_bridging *job = run->job;
    run->stage++;
    run->staged_at = run->busy_at = sk_client_now();
    if (run->stage != RUNNING) return;
    job->local_is_new = false;
    sk_relay_tell(job, LOCAL, "1");
    sk_relay_tell(job, REMOTE, "1");
    // Retained messages that once came from there do not return by themselves. If that broker has lost its session, it
    // may have lost them too. What it still has comes first, and so is not overwritten.
    if (!job->ends[REMOTE].session_present) run->repair_at = run->staged_at + repair_quiet_time;
    if (job->suspect.plan != SK_SUSPECT_USUAL) return;
    tell_health(run);
    sk_relay_log(job, "connected to %s", job->endpoints[REMOTE].host);
    *job->told = 0;
}

static void take_suback(crossing *run, int from, const sk_mqtt_packet *packet)
{
    sk_bridging *job = run->job;
    const sk_bridge_topic *line = sk_relay_subscribed(job, packet->id);
    if (!line || run->stage != (from == LOCAL ? LOCAL_ASKED : REMOTE_ASKED)) return;
    if (packet->codes.size > 0 && packet->codes.data[0] >= SK_MQTT_UNSPECIFIED_ERROR) {
        sk_slice filter = sk_bridge_filter(line, (enum sk_bridge_side)from, &run->topic);
        (void)snprintf(run->refusal, sizeof run->refusal, "a `topic` line is refused by %.60s: %.*s",
                       job->endpoints[from].host, (int)filter.size, (const char *)filter.data);
        sk_relay_log(job, "%s", run->refusal);
    }
    run->replays_until[from] = sk_client_now() + replay_time;
    if (--run->subacks == 0) next_stage(run);
}

static bool take(crossing *run, int from, const sk_mqtt_packet *packet)
{
    if (run->stage != RUNNING) run->busy_at = sk_client_now();
    if (packet->type == SK_MQTT_PUBLISH) return pass_message(run, from, &packet->publish);
    if (packet->type == SK_MQTT_PUBACK || packet->type == SK_MQTT_PUBREC) return pass_first_answer(run, from, packet);
    if (packet->type == SK_MQTT_PUBREL || packet->type == SK_MQTT_PUBCOMP) pass_release(run, from, packet);
    if (packet->type == SK_MQTT_SUBACK) take_suback(run, from, packet);
    return true;
}

static const crossing_flight *oldest_out(const crossing *run)
{
    return run->flights[LOCAL].count > 0 ? sk_ring_at(&run->flights[LOCAL], 0) : NULL;
}

// The other broker has not answered this message, and will not.
static bool blame(crossing *run, const crossing_flight *flight, const char *problem)
{
    sk_bridging *job = run->job;
    sk_suspect_failed(&job->suspect, flight->hash);
    const char *hint = "";
    if (job->suspect.failures > 1 && job->bridge->version != SK_MQTT_5 && (flight->qos == 2 || flight->retain))
        hint = flight->qos == 2 ? "; does that broker take QoS 2?"
                                : "; does that broker need bridge_outgoing_retain false?";
    return sk_relay_fail(job, "%s%s", problem, hint);
}

static bool take_all(crossing *run, int side)
{
    sk_bridging *job = run->job;
    sk_mqtt_remote *end = &job->ends[side];
    sk_mqtt_packet packet;
    uint64_t pongs = end->pongs;
    bool has_heard = false;
    int found;
    while ((found = sk_mqtt_remote_next(end, &packet)) > 0) {
        if (!take(run, side, &packet)) return false;
        has_heard = true;
    }
    if (side == REMOTE && run->stage == RUNNING && (has_heard || end->pongs > pongs)) job->heard_at = sk_client_now();
    if (found == 0) return true;
    if (side == LOCAL || end->is_silent || blames_no_message(end->reason))
        return sk_relay_fail(job, "%s", end->problem);
    if (oldest_out(run)) return blame(run, oldest_out(run), end->problem);
    // AWS IoT Core hangs up on a topic that begins with $ ("Reserved topics"), as that of the state does.
    bool has_told =
        run->stage == RUNNING && sk_relay_tells(job, REMOTE) && sk_client_now() < run->staged_at + settle_time;
    return sk_relay_fail(job, "%s%s", end->problem,
                         has_told ? "; does that broker need notifications_local_only true?" : "");
}

// A broker may pass over a packet in silence, as AWS IoT Core does at QoS 2. However slow the link: if two pings that
// followed the packet have their answers, it has had its chance.
static bool gets_answers(crossing *run)
{
    uint64_t pongs = run->job->ends[REMOTE].pongs;
    const crossing_flight *oldest = oldest_out(run);
    if (oldest && pongs >= oldest->pings + 2) return blame(run, oldest, "the other broker does not answer a message");
    return run->stage != REMOTE_ASKED || pongs < run->asked_pings + 2 ||
           sk_relay_fail(run->job, "the other broker does not answer a SUBSCRIBE; does it take that line's QoS?");
}

// Returns when to look again.
static sk_ns subscribe_when_due(crossing *run)
{
    sk_bridging *job = run->job;
    while (run->stage == LOCAL_DUE || run->stage == REMOTE_DUE) {
        sk_ns due = run->staged_at + settle_time;
        if (run->flights[LOCAL].count + run->flights[REMOTE].count == 0 && run->busy_at + quiet_time < due)
            due = run->busy_at + quiet_time;
        if (sk_client_now() < due) return due;
        int side = run->stage == LOCAL_DUE ? LOCAL : REMOTE;
        run->subacks = sk_relay_subscribe(job, side, job->ends[REMOTE].qos_max, SK_RELAY_OWN_RETAINED);
        run->replays_until[side] = sk_client_now() + replay_time;
        run->asked_pings = job->ends[REMOTE].pings;
        next_stage(run);
        if (run->subacks == 0) next_stage(run);
    }
    if (run->repair_at && sk_client_now() >= run->repair_at) {
        sk_relay_subscribe(job, LOCAL, job->ends[REMOTE].qos_max, SK_RELAY_ALL_RETAINED);
        run->repair_at = 0;
    }
    return run->repair_at ? run->repair_at : SK_NEVER;
}

// Does the checks that are due only now and then.
static bool look_around(crossing *run)
{
    sk_bridging *job = run->job;
    sk_ns now = sk_client_now();
    if (now < run->look_at) return true;
    run->look_at = now + look_pause;
    if (job->suspect.plan != SK_SUSPECT_USUAL && run->flights[LOCAL].count == 0 && now > run->began_at + trial_time) {
        if (run->offered > 0) sk_suspect_end_trial(&job->suspect, false);
        else sk_suspect_clear(&job->suspect);
        return replan(run);
    }
    tell_health(run);
    if (run->stage != RUNNING || !sk_relay_is_asked_to_retry(job)) return true;
    run->ending = SK_RELAY_RETRIES;
    return false;
}

// A side is not read while the other is slow to take what it has sent.
static void await_either(crossing *run, sk_ns until)
{
    sk_mqtt_remote *ends = run->job->ends;
    struct pollfd items[2];
    if (run->look_at < until) until = run->look_at;
    for (int side = 0; side < 2; side++) items[side] = sk_mqtt_remote_prepare(&ends[side], &until);
    for (int side = 0; side < 2; side++) {
        if (ends[!side].out.size > BACKLOG_MAX) sk_mqtt_remote_hold_back(&ends[side], &items[side]);
    }
    sk_ns now = sk_client_now(), left_ms = until > now ? (until - now) / SK_MS + 1 : 0;
    if (poll(items, 2, (int)left_ms) <= 0) return;
    for (int side = 0; side < 2; side++) sk_mqtt_remote_ready(&ends[side], items[side].revents);
}

enum sk_relay_ending sk_relay_cross(sk_bridging *job)
{
    sk_ns now = sk_client_now();
    crossing run = {.job = job, .began_at = now, .staged_at = now, .busy_at = now, .look_at = now + SK_S};
    for (int side = 0; side < 2; side++) sk_ring_init(&run.flights[side], sizeof(crossing_flight));
    if (job->local_is_new || !job->ends[LOCAL].session_present) release_all_ids(&run, LOCAL);
    if (!job->ends[REMOTE].session_present) release_all_ids(&run, REMOTE);
    while (take_all(&run, LOCAL) && take_all(&run, REMOTE) && gets_answers(&run) && look_around(&run))
        await_either(&run, subscribe_when_due(&run));
    for (int side = 0; side < 2; side++) {
        while (run.flights[side].count > 0) end_flight(&run.flights[side], sk_ring_at(&run.flights[side], 0));
        sk_ring_deinit(&run.flights[side]);
    }
    sk_buffer_deinit(&run.topic);
    sk_buffer_deinit(&run.properties);
    bool has_worked = run.has_carried || sk_client_now() > run.began_at + steady_time;
    return run.ending == SK_RELAY_FAILED && has_worked ? SK_RELAY_BROKE : run.ending;
}
