#include "site/broker/node/broker.h"

#include "base/alloc.h"
#include "node/members/level.h"
#include "site/broker/node/attachment.h"
#include "site/broker/node/connect.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/cut_off.h"
#include "site/broker/node/deliver.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/link_queue.h"
#include "site/broker/node/link_reports.h"
#include "site/broker/node/links.h"
#include "site/broker/node/merged.h"
#include "site/broker/node/owner.h"
#include "site/broker/node/peers.h"
#include "site/broker/node/rebalance.h"
#include "site/broker/node/recent.h"
#include "site/broker/node/restate_retained.h"
#include "site/broker/node/stall.h"
#include "site/broker/node/status.h"
#include "site/broker/node/subscribe.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/node/waiting.h"
#include "site/broker/node/writes.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/bypassed.h"
#include "site/broker/state/readers.h"

enum { SCRATCH_KEPT = 64 * 1024, GARBAGE_A_TURN = 1024 };

static const sk_ns eager_time = 10 * SK_S, dropping_shown = 600 * SK_S;

// NULL behind the last.
static sk_tree *tree_at(sk_broker *broker, size_t index)
{
    sk_tree *trees[] = {&broker->local.recent,       &broker->local.ids,
                        &broker->local.overlay,      &broker->local.merged,
                        &broker->spool.messages,     &broker->spool.reused,
                        &broker->spool.passed,       &broker->pace.floors,
                        &broker->restate.told,       &broker->restate.mismatches,
                        &broker->received.sessions,  &broker->received.messages,
                        &broker->added.all,          &broker->spool.ahead.cursors,
                        &broker->restate_ahead.told, &broker->restate_ahead.mismatches,
                        &broker->held_back};
    return index < sizeof trees / sizeof *trees ? trees[index] : NULL;
}

void sk_broker_init(sk_broker *broker, sk_engines *engines, sk_access *access, sk_subscribers *channels)
{
    sk_env *env = engines->env;
    *broker = (sk_broker){.env = env,
                          .config = &env->config.mqtt,
                          .members = engines->members,
                          .engines = engines,
                          .access = access,
                          .channels = channels,
                          .on = env->config.mqtt.on,
                          .attachment = {.led_at = env->now},
                          .local = {.watch = sk_mqtt_recent_watch,
                                    .broker = broker,
                                    .reply_client = sk_mqtt_reply_connection,
                                    .dropped = sk_mqtt_dropped_for,
                                    .unlogged = sk_mqtt_unlogged_subscriptions}};
    broker->connections.sweep_at = broker->connections.waiting_at = broker->overlay.save_at = SK_NEVER;
    broker->status.due_at = broker->recent.until = broker->links.resume_at = broker->waiting.look_at = SK_NEVER;
    sk_mqtt_link_queues *queues = &broker->link_queues;
    sk_mqtt_connections *connections = &broker->connections;
    sk_list *lists[] = {&connections->all,          &connections->waiting,       &connections->closed,
                        &broker->progress.unlogged, &broker->progress.urgent,    &broker->sending,
                        &queues->targets,           &queues->answered,           &queues->single_answered,
                        &broker->waiting.awaited,   &broker->waiting.forwarders, &broker->waiting.sent,
                        &broker->writes.resolved,   &broker->writes.all,         &broker->links.pauses,
                        &broker->peers.frames,      &broker->resolved,           &broker->orphans,
                        &broker->replaying};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) sk_list_init(lists[i]);
    sk_mqtt_lane_init(&broker->log);
    sk_mqtt_lane_init(&broker->direct);
    for (size_t i = 0; tree_at(broker, i); i++) sk_tree_init(tree_at(broker, i), &broker->garbage);
    sk_hash_key key = {sk_hash_mix(env->config.seed, 'm'), sk_hash_mix(env->config.seed, 'q')};
    sk_mqtt_trie_init(&broker->subscriptions.trie, key);
    sk_mqtt_trie_init(&broker->added.filters, key);
}

void sk_broker_start(sk_broker *broker)
{
    sk_space *home = sk_spaces_find(broker->engines->spaces, SK_SPACE_DEFAULT);
    if (!home || !sk_keyspace_of(home->machine) || broker->env->identity.witness) return;
    broker->home = home;
    broker->keyspace = SK_CONTAINER(home->machine, sk_keyspace, machine);
}

static void shrink_scratch(sk_broker *broker, size_t kept)
{
    sk_buffer *buffers[] = {&broker->events.records, &broker->encoded, &broker->properties,
                            &broker->routes,         &broker->key,     &broker->matched,
                            &broker->matches,        &broker->targets, &broker->options};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) {
        if (!kept) sk_buffer_deinit(buffers[i]);
        else if (buffers[i]->capacity > kept && buffers[i] != &broker->events.records)
            sk_buffer_reset(buffers[i], kept);
    }
}

static void take_writes(sk_broker *broker)
{
    for (sk_mqtt_connection *from; (from = sk_mqtt_writes_next(broker));) {
        sk_mqtt_cut_off_close_if_answered(from);
        if (from->cut_off && !from->last_write) sk_mqtt_subscribe_finish(from, broker->totals.sequence);
        sk_mqtt_connection_release(from);
    }
}

void sk_broker_deinit(sk_broker *broker)
{
    sk_buffer_deinit(&broker->merged.spaces); // first, so that no will is written any more
    sk_mqtt_detach(broker, NULL);
    sk_mqtt_writes_abandon(broker);
    take_writes(broker);
    sk_mqtt_link_queues_deinit(broker);
    sk_mqtt_waiting_deinit(broker);
    sk_free(broker->links.paces);
    sk_free(broker->accounts.meters);
    while (!sk_list_empty(&broker->orphans)) sk_mqtt_batch_free(sk_mqtt_batch_of(broker->orphans.next));
    if (broker->keyspace) broker->keyspace->part_events = NULL;
    sk_mqtt_deferred_deinit(broker);
    sk_mqtt_trie_deinit(&broker->subscriptions.trie, NULL, NULL);
    sk_mqtt_trie_deinit(&broker->added.filters, NULL, NULL);
    for (size_t i = 0; tree_at(broker, i); i++) sk_tree_drop(tree_at(broker, i));
    sk_tree_garbage_deinit(&broker->garbage);
    sk_buffer *buffers[] = {&broker->attachment.control.reply,
                            &broker->attachment.withdrawal.reply,
                            &broker->stall.read.reply,
                            &broker->last_routes.topic,
                            &broker->last_routes.found,
                            &broker->link_reports.list,
                            &broker->command,
                            &broker->links.needs,
                            &broker->links.last.command,
                            &broker->spool.moving,
                            &broker->spool.free_keys,
                            &broker->spool.lone_runs,
                            &broker->pace.next,
                            &broker->added.handed,
                            &broker->unrouted.held,
                            &broker->unrouted.read.reply};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
    shrink_scratch(broker, 0);
}

void sk_broker_stop(sk_broker *broker)
{
    broker->stopping = true;
}

bool sk_broker_is_idle(const sk_broker *broker)
{
    return !broker->attachment.id && !broker->attachment.given_up && !broker->connections.open_count &&
           sk_list_empty(&broker->writes.all);
}

// ---- Events ----

static void on_message(sk_broker *broker, const sk_mqtt_record *event)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(event->bytes, &message)) return;
    if (event->kind == SK_MQTT_EVENT_SAVE) {
        sk_mqtt_overlay_logged(broker, event->stamp, message.topic);
        return;
    }
    if (message.retain) sk_mqtt_overlay_logged(broker, (sk_mqtt_stamp){event->sequence, 0}, message.topic);
    unsigned receivers = event->receivers ? SK_MQTT_TO_STORING : SK_MQTT_TO_ALL;
    if (event->receivers == SK_MQTT_RESTATED) receivers |= SK_MQTT_AS_IF_STORED;
    if (broker->attachment.id) sk_mqtt_deliver(broker, &message, event->sequence, receivers);
}

// Subscribers without a queue may have had a later message from the space already, and must end on that one.
// But this node's replica may also lack the message as yet. Times alone do not tell, since only the log gets the true
// ones of a lone start. A message whose node had heard of the removed one is at least later than that.
static void on_replaced(sk_broker *broker, const sk_mqtt_record *event)
{
    sk_mqtt_message message, shown;
    sk_value row;
    if (!broker->attachment.id || !sk_mqtt_message_read(event->bytes, &message)) return;
    if (sk_tree_get(&broker->local.merged, message.topic, &row) && sk_mqtt_message_read(row.bytes, &shown) &&
        shown.arrived_ms && (shown.arrived_ms >= message.arrived_ms || shown.heard >= event->sequence))
        message = shown;
    sk_mqtt_deliver_merged(broker, &message);
}

static void on_session(sk_broker *broker, const sk_mqtt_record *event)
{
    sk_mqtt_connection *ours = sk_mqtt_find(broker, event->name);
    broker->used = true;
    if (ours && event->kind == SK_MQTT_EVENT_CONNECTED)
        ours->won |= event->attachment == broker->attachment.id && event->token == ours->token;
    if (!ours || ours->phase != SK_MQTT_OPEN) return;
    bool named = ours->generation == event->generation;
    sk_mqtt_session by;
    switch (event->kind) {
    case SK_MQTT_EVENT_CONNECTED:
        if (ours->generation || (event->attachment == broker->attachment.id && event->token == ours->token)) break;
        // A node that catches up hears of connections that have long ended. Its attaching closes ours in any case.
        if (ours->cut_off && !broker->attachment.id) break;
        sk_mqtt_session_get(broker->keyspace, event->name, &by);
        if (sk_mqtt_gives_way(ours, &by)) sk_mqtt_displace(ours, event->bytes);
        break;
    case SK_MQTT_EVENT_ASKED:
        if (named) sk_mqtt_on_asked(ours, event->bytes);
        break;
    case SK_MQTT_EVENT_ENDED:
        if (named) sk_mqtt_close(ours, SK_MQTT_SESSION_TAKEN_OVER, NULL);
        break;
    case SK_MQTT_EVENT_CHANGED:
        if (named) sk_mqtt_subscribe_finish(ours, event->sequence);
        break;
    case SK_MQTT_EVENT_ADDED:
        if (named) sk_mqtt_subscriber_put(ours, event->bytes, event->flags);
        if (named) sk_client_memory_count(ours->client);
        break;
    default: sk_mqtt_close(ours, SK_MQTT_ADMINISTRATIVE_ACTION, "MQTT KICK");
    }
}

static void on_event(sk_broker *broker, const sk_mqtt_record *event)
{
    sk_mqtt_peer *peer;
    switch (event->kind) {
    case SK_MQTT_EVENT_MESSAGE:
    case SK_MQTT_EVENT_SAVE: on_message(broker, event); break;
    case SK_MQTT_EVENT_REPLACED: on_replaced(broker, event); break;
    case SK_MQTT_EVENT_SHARE:
        sk_mqtt_deliver_share(broker, event->name, event->options, event->sequence, event->bytes);
        break;
    case SK_MQTT_EVENT_FALLBACK:
        sk_mqtt_peers_on_fallback(broker, event->attachment, event->number, event->bytes);
        break;
    case SK_MQTT_EVENT_ATTACHED: sk_mqtt_on_attached(broker, event->attachment, event->token); break;
    case SK_MQTT_EVENT_EXPELLED: sk_mqtt_on_expelled(broker, event->attachment); break;
    case SK_MQTT_EVENT_MOVED_AHEAD:
    case SK_MQTT_EVENT_MOVED_BEHIND:
    case SK_MQTT_EVENT_MOVED: sk_mqtt_restate_on_moved(broker, event); break;
    case SK_MQTT_EVENT_SAVED:
        if ((peer = sk_mqtt_peer_find(broker, event->attachment))) peer->has_saved = true;
        break;
    case SK_MQTT_EVENT_DEVICE:
        if (broker->hooks.record) broker->hooks.record(broker->hooks.owner, event);
        break;
    default: on_session(broker, event);
    }
}

static bool links_channels(const sk_keyspace *keyspace)
{
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        if (sk_mqtt_route_parse(scan.value.bytes).kind == SK_MQTT_ROUTE_CHANNELS) return true;
    }
    return false;
}

// Afterwards, and until the engine runs again, the replicated state is exactly what the broker has heard of.
static void take_events(sk_broker *broker)
{
    uint64_t snapshots = sk_engine_of(broker->home)->snapshots_installed;
    if (broker->events.snapshots != snapshots)
        sk_mqtt_detach(broker, "this node was so far behind that it got a snapshot");
    broker->events.snapshots = snapshots;
    if (broker->events.records.size) {
        sk_reader reader = sk_reader_make(sk_buffer_slice(&broker->events.records));
        for (sk_mqtt_record event; sk_mqtt_record_next(&reader, &event);) on_event(broker, &event);
        sk_buffer_reset(&broker->events.records, (size_t)8 * SCRATCH_KEPT);
    }
    uint64_t content = broker->keyspace->metadata.content[SK_TABLE_MQTT];
    if (content == broker->events.content) return;
    broker->events.content = content;
    sk_buffer_clear(&broker->last_routes.topic);
    broker->changed = true;
    uint64_t dropped = broker->totals.dropped, routes_version = broker->totals.routes_version,
             links = broker->link_count;
    broker->totals = sk_mqtt_totals_of(broker->keyspace);
    if (broker->attachment.id && broker->totals.dropped > dropped)
        broker->events.dropping_until = broker->env->now + dropping_shown;
    broker->link_count = broker->totals.qos0_routes ? sk_mqtt_count(broker->keyspace, SK_MQTT_KEY(LINK)) : 0;
    broker->has_former_ways = sk_former_ways_exist(broker->keyspace);
    broker->has_rights = broker->totals.routes && sk_mqtt_rights_version(broker->keyspace);
    if (!broker->attachment.id || routes_version != broker->totals.routes_version || links != broker->link_count)
        broker->engines->spaces->overheard = broker->link_count && links_channels(broker->keyspace);
}

// ---- What has been completed ----

static void take_futures(sk_broker *broker)
{
    while (!sk_list_empty(&broker->resolved)) {
        sk_future *future = SK_CONTAINER(broker->resolved.next, sk_future, link);
        sk_list_remove(&future->link);
        broker->changed = true;
        if (future == &broker->attachment.withdrawal) {
            broker->attachment.withdrawing = false;
            continue;
        }
        if (future == &broker->attachment.control) {
            broker->attachment.controlling = false;
            continue;
        }
        sk_mqtt_batch *batch = SK_CONTAINER(future, sk_mqtt_batch, future);
        batch->awaited = false;
        batch->resolved = true;
        if (!batch->number) sk_mqtt_batch_free(batch);
    }
}

static void run_waiters(sk_broker *broker, sk_mqtt_lane *lane)
{
    for (sk_mqtt_waiter waiter; sk_mqtt_lane_next(lane, &waiter);) {
        sk_mqtt_connection *connection = waiter.connection;
        switch ((enum sk_mqtt_then)waiter.then) {
        case SK_MQTT_THEN_ACKNOWLEDGE: sk_mqtt_acknowledge(connection, waiter.type, waiter.id, waiter.reason); break;
        case SK_MQTT_THEN_RESUME:
            connection->holding = false;
            broker->changed |= connection->phase == SK_MQTT_ADMITTING;
            sk_mqtt_resume(connection);
            break;
        case SK_MQTT_THEN_RELEASE: sk_mqtt_sender_release(connection, waiter.amount); break;
        case SK_MQTT_THEN_CLAIMED: sk_mqtt_connect_claimed(connection); break;
        case SK_MQTT_THEN_CONNECTED: sk_mqtt_connect_logged(connection); break;
        case SK_MQTT_THEN_SUBSCRIBE: sk_mqtt_subscribe_finish(connection, broker->totals.sequence); break;
        case SK_MQTT_THEN_END: sk_mqtt_connect_end(connection); break;
        case SK_MQTT_THEN_LINKED: sk_mqtt_await_queue(connection, (uint32_t)waiter.amount, waiter.type); break;
        }
        sk_mqtt_connection_release(connection);
    }
}

static void complete_entries(sk_broker *broker)
{
    while (!sk_list_empty(&broker->log.batches)) {
        const sk_mqtt_batch *first = sk_mqtt_batch_of(broker->log.batches.next);
        if (!first->resolved) break;
        if (!first->future.reply.size || first->future.reply.data[0] != '+') {
            sk_mqtt_detach(broker, "one of its entries did not reach the log");
            return;
        }
        sk_mqtt_lane_complete_first(&broker->log);
    }
    run_waiters(broker, &broker->log);
}

// Nothing is under way for a client of this node or of another, as on a node that has only the port.
static bool is_at_rest(const sk_broker *broker)
{
    for (size_t i = 0; i < broker->peers.count; i++) {
        if (broker->peers.list[i].confirm_due || broker->peers.list[i].blocked) return false;
    }
    return sk_list_empty(&broker->connections.all) && sk_list_empty(&broker->resolved) &&
           sk_list_empty(&broker->writes.resolved) && sk_list_empty(&broker->peers.frames) &&
           sk_list_empty(&broker->log.batches) && !broker->log.waiters.count &&
           sk_list_empty(&broker->direct.batches) && !broker->direct.waiters.count;
}

static void catch_up(sk_broker *broker)
{
    take_events(broker);
    sk_mqtt_links_take(broker);
    if (is_at_rest(broker)) return;
    take_futures(broker);
    take_writes(broker);
    complete_entries(broker);
    sk_mqtt_peers_deliver(broker);
    sk_mqtt_peers_decide(broker);
    run_waiters(broker, &broker->direct);
    sk_mqtt_reap(broker);
}

// ---- A turn ----

void sk_broker_turn(sk_broker *broker)
{
    if (!broker->home) {
        sk_mqtt_connects_turn(broker, false, "this node is a witness");
        sk_mqtt_sweep(broker);
        sk_mqtt_reap(broker);
        return;
    }
    if (!broker->on) {
        take_futures(broker);
        sk_mqtt_waiting_turn(broker);
        if (sk_mqtt_table(broker->keyspace)->count) sk_mqtt_expel_absent(broker);
        return;
    }
    sk_ns now = broker->env->now;
    sk_mqtt_follow_users(broker);
    sk_mqtt_deliver_deferred(broker);
    catch_up(broker);
    sk_mqtt_sweep(broker);
    char why[SK_LEVEL_WHY_MAX];
    const char *refusal = sk_mqtt_attachment_turn(broker, why, sizeof why);
    broker->changed = false;
    sk_mqtt_merged_turn(broker);
    sk_mqtt_connects_turn(broker, sk_mqtt_is_ready(broker), refusal);
    sk_mqtt_rebalance_turn(broker);
    sk_mqtt_reap(broker);
    sk_mqtt_status_turn(broker);
    sk_mqtt_recent_turn(broker);
    sk_mqtt_link_reports_turn(broker);
    sk_mqtt_senders_turn(broker);
    sk_mqtt_progress_turn(broker);
    if (now >= broker->overlay.save_at) sk_mqtt_overlay_save(broker, false);
    sk_mqtt_peers_send(broker);
    sk_mqtt_links_turn(broker);
    // Without a leader an entry would time out, and cost this attachment.
    if (now >= sk_mqtt_log_deadline(broker) && sk_mqtt_has_leader(broker)) sk_mqtt_log_submit(broker);
    sk_mqtt_expel_absent(broker);
    // Batches of other nodes wait here until this one has heard as much of the log as they have.
    broker->used |= !sk_list_empty(&broker->connections.all);
    if (broker->attachment.id && broker->used) broker->engines->eager_until = now + eager_time;
}

void sk_broker_end_turn(sk_broker *broker)
{
    if (!broker->on || !broker->home) return;
    sk_mqtt_merged_deliver(broker); // before the answers to the writes that caused them
    catch_up(broker);
    sk_mqtt_deliver_channels(broker);
    sk_mqtt_senders_turn(broker);
    broker->budget.steps = 0;
    shrink_scratch(broker, SCRATCH_KEPT);
    sk_tree_collect(&broker->garbage, GARBAGE_A_TURN);
}

sk_ns sk_broker_deadline(const sk_broker *broker)
{
    if (!broker->on) return broker->home ? sk_mqtt_waiting_deadline(broker) : SK_NEVER;
    sk_ns at = sk_earlier(broker->connections.sweep_at, broker->connections.waiting_at);
    if (!sk_list_empty(&broker->connections.closed)) return 0;
    if (!broker->home) return at;
    if (broker->events.records.size || !sk_list_empty(&broker->resolved) || !sk_list_empty(&broker->progress.urgent))
        return 0;
    if (!sk_list_empty(&broker->writes.resolved) || broker->deferred.messages.count) return 0;
    at = sk_earlier(at, sk_earlier(sk_mqtt_merged_deadline(broker), broker->recent.until));
    if (broker->changed && (!sk_list_empty(&broker->connections.waiting) || broker->attachment.leaving)) return 0;
    if (sk_mqtt_senders_are_due(broker)) return 0;
    if (sk_mqtt_has_leader(broker)) at = sk_earlier(at, sk_mqtt_log_deadline(broker));
    at = sk_earlier(at, sk_earlier(sk_mqtt_links_deadline(broker), sk_mqtt_link_reports_deadline(broker)));
    if (!sk_list_empty(&broker->progress.unlogged)) at = sk_earlier(at, broker->progress.due_at);
    if (broker->subscriptions.status_filters && broker->status.due_at == SK_NEVER) return 0;
    at = sk_earlier(at, sk_earlier(broker->overlay.save_at, broker->status.due_at));
    at = sk_earlier(at, sk_earlier(sk_mqtt_stall_deadline(broker), sk_mqtt_attachment_deadline(broker)));
    return sk_earlier(at, sk_earlier(sk_mqtt_peers_deadline(broker), sk_mqtt_rebalance_deadline(broker)));
}

// The check reads only the key space's tables, and most turns leave those as they were.
void sk_broker_check(sk_broker *broker)
{
    if (!broker->keyspace || !sk_mqtt_table(broker->keyspace)->count) return;
    uint64_t digest = sk_metadata_digest(&broker->keyspace->metadata);
    if (digest != broker->checked_digest) sk_mqtt_check(broker->keyspace);
    broker->checked_digest = digest;
}
