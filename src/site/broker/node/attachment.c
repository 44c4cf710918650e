#include "site/broker/node/attachment.h"

#include "node/members/level.h"
#include "site/broker/node/connect.h"
#include "site/broker/node/cut_off.h"
#include "site/broker/node/deliver.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/peers.h"
#include "site/broker/node/received.h"
#include "site/broker/node/stall.h"
#include "site/broker/state/apply.h"

// A healthy node that is idle speaks only when it answers a heartbeat.
static sk_ns patience(const sk_broker *broker)
{
    sk_ns timeout = broker->env->config.request_timeout, beats = 2 * broker->env->config.timing.heartbeat_idle;
    return timeout > beats ? timeout : beats;
}

// A node that is cut off closes its connections before the others publish their wills.
static sk_ns cut_off_after(const sk_broker *broker)
{
    return 2 * patience(broker);
}

static sk_ns expel_after(const sk_broker *broker)
{
    return 5 * patience(broker) / 2;
}

static sk_ns saves_due_at(const sk_broker *broker)
{
    return broker->attachment.since + broker->env->config.request_timeout / 2;
}

// Names one start of one data directory.
static uint64_t run_of(sk_mark mark, uint64_t boot)
{
    return sk_hash_mix(mark, boot);
}

bool sk_mqtt_has_leader(const sk_broker *broker)
{
    const sk_space *home = broker->home;
    if (home->status.remote || !sk_space_is_seated(home)) return false;
    return sk_space_leads(home) ? sk_members_reach_majority(broker->members)
                                : sk_peer_linked(broker->members, home->status.leader);
}

static void submit(sk_broker *broker, sk_future *future, const sk_mqtt_record *step)
{
    sk_buffer entry = {0};
    sk_mqtt_entry_begin(&entry, 0, 0);
    sk_mqtt_record_write(&entry, step);
    future->resolved = &broker->resolved;
    sk_engine_submit_future(sk_engine_of(broker->home), future, 2, sk_buffer_slice(&entry));
    sk_buffer_deinit(&entry);
}

static void control(sk_broker *broker, const sk_mqtt_record *step)
{
    broker->attachment.controlling = true;
    submit(broker, &broker->attachment.control, step);
}

static void drop_waiters(sk_mqtt_lane *lane)
{
    lane->completed = lane->last;
    for (sk_mqtt_waiter waiter; sk_mqtt_lane_next(lane, &waiter);) sk_mqtt_connection_release(waiter.connection);
}

void sk_mqtt_detach(sk_broker *broker, const char *why)
{
    if (broker->attachment.id && why) {
        sk_log(broker->env->sink, SK_LOG_WARN, "msg=\"MQTT clients closed\" clients=%zu why=\"%s\"",
               broker->connections.open_count, why);
        broker->counts.detachments++;
        sk_mqtt_received_note_progress(broker);
    }
    if (broker->attachment.id) broker->attachment.given_up = broker->attachment.id;
    broker->attachment.id = broker->attachment.token = 0;
    sk_mqtt_close_all(broker, SK_MQTT_SERVER_BUSY, false);
    sk_mqtt_reap(broker);
    drop_waiters(&broker->log);
    drop_waiters(&broker->direct);
    sk_mqtt_lane_reset(broker, &broker->log);
    sk_mqtt_lane_reset(broker, &broker->direct);
    sk_mqtt_peers_forget(broker);
    broker->overlay.save_at = SK_NEVER;
}

static void add_listed(sk_broker *broker, uint64_t from, uint64_t to)
{
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY1(ATTACHMENT, from), 0);
         sk_mqtt_scan_next(&scan) && scan.number < to;)
        sk_mqtt_peer_add(broker, scan.number, (sk_node_id)sk_mqtt_value_number(&scan.value),
                         scan.number > broker->attachment.id);
}

void sk_mqtt_on_attached(sk_broker *broker, uint64_t attachment, uint64_t token)
{
    if (broker->attachment.id) {
        add_listed(broker, attachment, attachment + 1);
        // The rows are ahead of the events. If it has ended already, it is a peer without a node until the event of its
        // end, so that the batches that have fallen back in between are delivered.
        sk_mqtt_peer_add(broker, attachment, 0, true);
        sk_mqtt_overlay_save(broker, true);
    } else if (token && token == broker->attachment.token) {
        broker->attachment.id = attachment;
        broker->attachment.given_up = 0;
        broker->attachment.since = broker->attachment.led_at = broker->env->now;
        sk_mqtt_cut_off_end_all(broker);
        add_listed(broker, 0, attachment);
        sk_mqtt_overlay_save(broker, false);
        sk_log(broker->env->sink, SK_LOG_INFO, "msg=\"serving MQTT\" other_nodes=%zu", broker->peers.count);
    }
}

void sk_mqtt_on_expelled(sk_broker *broker, uint64_t attachment)
{
    if (attachment == broker->attachment.id) sk_mqtt_detach(broker, "the leader has not heard from this node");
    if (attachment == broker->attachment.given_up) broker->attachment.given_up = 0;
    sk_mqtt_peer_remove(broker, attachment);
    if (broker->attachment.id) sk_mqtt_overlay_save(broker, false);
}

bool sk_mqtt_is_ready(const sk_broker *broker)
{
    if (!broker->attachment.id || broker->attachment.leaving || !broker->access->users->known) return false;
    for (size_t i = 0; broker->env->now < saves_due_at(broker) && i < broker->peers.count; i++) {
        if (!broker->peers.list[i].has_saved && sk_peer_linked(broker->members, broker->peers.list[i].node))
            return false;
    }
    return true;
}

static bool another_serves(const sk_broker *broker)
{
    for (size_t i = 0; i < broker->peers.count; i++) {
        if (sk_peer_linked(broker->members, broker->peers.list[i].node)) return true;
    }
    return false;
}

bool sk_mqtt_must_leave(const sk_broker *broker)
{
    return broker->stopping || sk_members_is_leaving(broker->members);
}

// The ends of its connections are logged first, with their progress.
static void leave(sk_broker *broker)
{
    if (!broker->attachment.leaving) {
        broker->attachment.leaving = true;
        broker->attachment.leave_by = broker->env->now + broker->env->config.request_timeout / 2;
        sk_mqtt_close_all(broker, another_serves(broker) ? SK_MQTT_USE_ANOTHER_SERVER : SK_MQTT_SERVER_SHUTTING_DOWN,
                          true);
        sk_mqtt_reap(broker);
        if (broker->attachment.id) sk_mqtt_overlay_save(broker, false);
    }
    bool hopeless = broker->env->now >= broker->attachment.leave_by || !sk_members_reach_majority(broker->members);
    bool done = sk_list_empty(&broker->log.batches) && sk_list_empty(&broker->direct.batches);
    if (broker->attachment.id && (done || hopeless)) sk_mqtt_detach(broker, NULL);
    if (hopeless) broker->attachment.given_up = 0;
}

static void attach(sk_broker *broker)
{
    const sk_identity *identity = &broker->env->identity;
    uint8_t run[SK_VARINT_SIZE_MAX];
    size_t size = (size_t)(sk_put_varint(run, run_of(identity->mark, identity->boot)) - run);
    broker->attachment.token = sk_prng_next(&broker->env->prng) | 1;
    broker->attachment.asked_at = broker->env->now;
    broker->keyspace->part_events = &broker->events.records;
    broker->keyspace->part_local = &broker->local;
    control(broker, SK_MQTT_RECORD(STEP_ATTACH, .node = identity->node, .token = broker->attachment.token,
                                   .bytes = {run, size}));
}

// The leader still hears a node that cannot apply, so it would not end the attachment and publish its clients' wills by
// itself. And while that attachment is the oldest, nobody takes over this node's spool. One entry is enough: the engine
// sends it to every leader until this node has applied it.
static void withdraw(sk_broker *broker)
{
    sk_mqtt_attachment *own = &broker->attachment;
    if (own->withdrawing || !(own->token || own->given_up)) return;
    own->withdrawing = true;
    // An unapplied ATTACH has a number that this node cannot know. An ATTACH of run 0 replaces it, and the leader expels
    // that one because its run is over.
    const uint8_t no_run = 0;
    submit(broker, &own->withdrawal,
           own->token ? SK_MQTT_RECORD(STEP_ATTACH, .node = broker->env->identity.node, .bytes = {&no_run, 1})
                      : SK_MQTT_RECORD(STEP_EXPEL, .attachment = own->given_up));
}

// A detached node whose disk works does not count as stalled. But an earlier entry may hold back the ATTACH that would
// end `given_up`, or the node may get no nearer to its ATTACH. The leader's heartbeats wake it to notice that.
static bool cannot_attach(const sk_broker *broker)
{
    const sk_mqtt_attachment *own = &broker->attachment;
    if (own->id || !own->controlling || own->leaving) return false;
    sk_ns since = own->asked_at > broker->stall.moved_at ? own->asked_at : broker->stall.moved_at;
    return !own->token || broker->env->now >= since + expel_after(broker);
}

const char *sk_mqtt_attachment_turn(sk_broker *broker, char *why, size_t why_size)
{
    sk_mqtt_attachment *own = &broker->attachment;
    bool led = sk_mqtt_has_leader(broker);
    if (led) own->led_at = broker->env->now;
    if (own->id && broker->env->now >= own->led_at + cut_off_after(broker))
        sk_mqtt_detach(broker, "this node has no leader");
    bool was_stalled = broker->stall.stalled;
    sk_mqtt_stall_turn(broker, led);
    if (!own->id && broker->stall.stalled && !was_stalled)
        sk_mqtt_close_all(broker, SK_MQTT_SERVER_BUSY, false); // those that came while it was cut off
    if (own->id && broker->stall.stalled) sk_mqtt_detach(broker, "this node cannot apply the log");
    if (led && (broker->stall.stalled || cannot_attach(broker))) withdraw(broker);
    if (sk_mqtt_must_leave(broker)) leave(broker);
    else own->leaving = false;
    if (own->leaving) {
        if (own->given_up && led && !own->controlling)
            control(broker, SK_MQTT_RECORD(STEP_EXPEL, .attachment = own->given_up));
        return sk_members_is_retired(broker->members) ? "this node is retired"
                                                      : "this node is stopping or leaving the cluster";
    }
    if (broker->stall.stalled) return "this node cannot apply the log";
    if (own->id || own->controlling || own->withdrawing) return NULL;
    if (broker->home->status.remote) return "this node has no copy of the default space";
    // A port alone does not raise the level, so that the node can go back to its old program until a client comes.
    if (broker->env->level < SK_LEVEL_3) {
        if (sk_list_empty(&broker->connections.waiting)) broker->level_wanted = false;
        if (!broker->level_wanted) return NULL;
        enum sk_level_answer answer = sk_level_need(broker->members, SK_LEVEL_3, why, why_size);
        if (answer != SK_LEVEL_REACHED) return answer == SK_LEVEL_REFUSED ? why : NULL;
    }
    if (led) attach(broker);
    else if (broker->env->now >= own->led_at + cut_off_after(broker)) return "this node has no leader";
    return NULL;
}

static bool is_over(sk_broker *broker, const sk_value *row)
{
    sk_reader reader = sk_reader_make(row->bytes);
    sk_node_id node = (sk_node_id)sk_read_varint(&reader);
    uint64_t run = sk_read_varint(&reader);
    const sk_identity *identity = &broker->env->identity;
    if (node == identity->node) return run != run_of(identity->mark, identity->boot);
    const sk_peer *peer = sk_members_peer(broker->members, node);
    if (!peer) return true;
    bool heard = peer->heard_at > broker->attachment.leading_since;
    if (heard && run != run_of(peer->mark, peer->boot)) return true;
    return broker->env->now >= (heard ? peer->heard_at : broker->attachment.leading_since) + expel_after(broker);
}

// It needs no wake-up of its own: a leader with peers sends heartbeats.
void sk_mqtt_expel_absent(sk_broker *broker)
{
    sk_mqtt_attachment *own = &broker->attachment;
    sk_ns now = broker->env->now;
    // After a pause of this process, what the peers have sent meanwhile is still unread.
    if (!sk_space_leads(broker->home) || now >= own->watch_at + expel_after(broker) / 2) own->leading_since = now;
    if (now < own->watch_at || own->controlling) return;
    own->watch_at = now + broker->env->config.request_timeout / 8;
    if (!sk_space_leads(broker->home) || !sk_mqtt_has_leader(broker) || broker->env->stopping ||
        broker->env->level < SK_LEVEL_3)
        return;
    if (sk_members_is_retired(broker->members)) return; // the wills could pass for readings
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY(ATTACHMENT), 0); sk_mqtt_scan_next(&scan);) {
        if (!is_over(broker, &scan.value)) continue;
        sk_log(broker->env->sink, SK_LOG_INFO, "msg=\"ending the MQTT connections of a node that has gone\" node=%u",
               (unsigned)sk_mqtt_value_number(&scan.value));
        control(broker, SK_MQTT_RECORD(STEP_EXPEL, .attachment = scan.number));
        return;
    }
}

sk_ns sk_mqtt_attachment_deadline(const sk_broker *broker)
{
    const sk_mqtt_attachment *own = &broker->attachment;
    if (broker->stopping && !own->leaving) return 0;
    if (own->leaving) return own->id || own->given_up ? own->leave_by : SK_NEVER;
    if (broker->stall.stalled || (!own->id && own->withdrawing)) return SK_NEVER;
    if (!own->id)
        return broker->env->level >= SK_LEVEL_3 && !own->controlling && sk_mqtt_has_leader(broker) ? 0 : SK_NEVER;
    if (!sk_mqtt_has_leader(broker)) return own->led_at + cut_off_after(broker);
    return !sk_list_empty(&broker->connections.waiting) && broker->env->now < saves_due_at(broker)
               ? saves_due_at(broker)
               : SK_NEVER;
}
