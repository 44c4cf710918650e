#include "site/broker/node/lanes.h"

#include "base/alloc.h"
#include "site/broker/node/cost.h"
#include "site/broker/state/apply.h"

enum { BATCH_BYTES = 256 * 1024, BATCH_WORK = 32 * 1024 }; // one beyond either takes no more records
enum { GATHERED_BYTES_MAX = 64 * 1024 };                   // beyond this, a sync is well used

void sk_mqtt_lane_init(sk_mqtt_lane *lane)
{
    *lane = (sk_mqtt_lane){0};
    sk_list_init(&lane->batches);
    sk_ring_init(&lane->waiters, sizeof(sk_mqtt_waiter));
}

void sk_mqtt_batch_free(sk_mqtt_batch *batch)
{
    sk_list_remove(&batch->link);
    sk_buffer_deinit(&batch->bytes);
    sk_buffer_deinit(&batch->future.reply);
    sk_free(batch);
}

void sk_mqtt_lane_reset(sk_broker *broker, sk_mqtt_lane *lane)
{
    SK_ASSERT(!lane->waiters.count);
    while (!sk_list_empty(&lane->batches)) {
        sk_mqtt_batch *batch = sk_mqtt_batch_of(lane->batches.next);
        sk_list_remove(&batch->link);
        batch->number = 0;
        sk_buffer_deinit(&batch->bytes);
        if (batch->awaited) sk_list_push_back(&broker->orphans, &batch->link);
        else sk_mqtt_batch_free(batch);
    }
    sk_ring_deinit(&lane->waiters);
    sk_mqtt_lane_init(lane);
}

sk_mqtt_batch *sk_mqtt_lane_open(const sk_mqtt_lane *lane)
{
    if (sk_list_empty(&lane->batches)) return NULL;
    sk_mqtt_batch *last = sk_mqtt_batch_of(lane->batches.previous);
    return last->sealed || last->bytes.size >= BATCH_BYTES || last->cost.work >= BATCH_WORK ? NULL : last;
}

static sk_mqtt_batch *begin(sk_broker *broker, sk_mqtt_lane *lane)
{
    SK_ASSERT(broker->attachment.id);
    sk_mqtt_batch *batch = sk_alloc(sizeof *batch);
    *batch = (sk_mqtt_batch){
        .number = ++lane->last, .future.resolved = &broker->resolved, .routes_version = broker->totals.routes_version};
    sk_list_push_back(&lane->batches, &batch->link);
    return batch;
}

static void add(sk_mqtt_lane *lane, sk_mqtt_batch *batch, const sk_mqtt_record *record)
{
    lane->bytes -= batch->bytes.size;
    sk_mqtt_record_write(&batch->bytes, record);
    lane->bytes += batch->bytes.size;
}

sk_mqtt_batch *sk_mqtt_direct_batch(sk_broker *broker)
{
    sk_mqtt_batch *batch = sk_mqtt_lane_open(&broker->direct);
    return batch ? batch : begin(broker, &broker->direct);
}

sk_mqtt_batch *sk_mqtt_direct_add(sk_broker *broker, const sk_mqtt_record *record)
{
    sk_mqtt_batch *batch = sk_mqtt_direct_batch(broker);
    add(&broker->direct, batch, record);
    return batch;
}

static sk_mqtt_batch *entry(sk_broker *broker)
{
    sk_mqtt_batch *batch = sk_mqtt_lane_open(&broker->log);
    if (batch) return batch;
    batch = begin(broker, &broker->log);
    sk_mqtt_entry_begin(&batch->bytes, broker->attachment.id, batch->number);
    broker->log.bytes += batch->bytes.size;
    return batch;
}

static void add_step(sk_broker *broker, sk_mqtt_batch *batch, const sk_mqtt_connection *connection,
                     const sk_mqtt_record *step)
{
    add(&broker->log, batch, step);
    broker->log.send_at = 0;
    sk_mqtt_cost cost = sk_mqtt_cost_of(broker, connection, step);
    sk_mqtt_cost_add(&batch->cost, cost);
    sk_mqtt_cost_add(&broker->log.cost, cost);
}

sk_mqtt_batch *sk_mqtt_log_add(sk_broker *broker, const sk_mqtt_record *step)
{
    sk_mqtt_batch *batch = entry(broker);
    add_step(broker, batch, NULL, step);
    if (step->kind == SK_MQTT_STEP_CONNECT) batch->actor = UINT64_MAX;
    return batch;
}

sk_mqtt_batch *sk_mqtt_log_as(sk_broker *broker, const sk_mqtt_connection *connection, const sk_mqtt_record *step)
{
    sk_mqtt_batch *batch = entry(broker);
    if (broker->peers.unconfirmed) // an empty fallback: it must not be delivered after this step
        add(&broker->log, batch, SK_MQTT_RECORD(STEP_FALLBACK, .batch = broker->peers.unconfirmed));
    broker->peers.unconfirmed = 0;
    uint64_t actor = connection ? connection->generation : 0;
    if (batch->actor != actor)
        add(&broker->log, batch,
            SK_MQTT_RECORD(STEP_AS, .generation = actor, .name = actor ? connection->id : (sk_slice){0}));
    batch->actor = actor;
    add_step(broker, batch, connection, step);
    return batch;
}

static bool has_unsent(const sk_broker *broker)
{
    return !sk_list_empty(&broker->log.batches) && !sk_mqtt_batch_of(broker->log.batches.previous)->sealed &&
           !sk_proposals_full(&sk_engine_of(broker->home)->pending.proposals);
}

sk_mqtt_batch *sk_mqtt_log_by(sk_broker *broker, const sk_mqtt_connection *connection, const sk_mqtt_record *step,
                              sk_ns send_at)
{
    sk_mqtt_lane *log = &broker->log;
    if (!sk_list_empty(&log->batches) && !sk_mqtt_batch_of(log->batches.previous)->sealed)
        send_at = sk_earlier(send_at, log->send_at);
    sk_mqtt_batch *batch = sk_mqtt_log_as(broker, connection, step);
    if (sk_mqtt_lane_open(log) && log->bytes < GATHERED_BYTES_MAX) log->send_at = send_at;
    return batch;
}

sk_ns sk_mqtt_log_deadline(const sk_broker *broker)
{
    if (!has_unsent(broker)) return SK_NEVER;
    return broker->stopping ? 0 : broker->log.send_at;
}

void sk_mqtt_log_submit(sk_broker *broker)
{
    sk_engine *engine = sk_engine_of(broker->home);
    sk_list *head = &broker->log.batches, *at = head;
    while (at->previous != head && !sk_mqtt_batch_of(at->previous)->sealed) at = at->previous;
    for (; at != head && !sk_proposals_full(&engine->pending.proposals); at = at->next) {
        sk_mqtt_batch *batch = sk_mqtt_batch_of(at);
        batch->sealed = batch->awaited = true;
        batch->sent_at = broker->env->now;
        if (broker->log.send_at) broker->log.bytes += sk_mqtt_entry_mark_gathered(&batch->bytes);
        broker->log.send_at = 0;
        sk_engine_submit_future(engine, &batch->future, 2, sk_buffer_slice(&batch->bytes));
    }
}

void sk_mqtt_wait(sk_mqtt_lane *lane, sk_mqtt_waiter waiter)
{
    SK_ASSERT(lane->last > lane->completed);
    if (waiter.then != SK_MQTT_THEN_ACKNOWLEDGE && waiter.then != SK_MQTT_THEN_LINKED) lane->send_at = 0;
    waiter.batch = lane->last;
    waiter.connection->references++;
    *(sk_mqtt_waiter *)sk_ring_push(&lane->waiters) = waiter;
}

void sk_mqtt_lane_complete_first(sk_mqtt_lane *lane)
{
    sk_mqtt_batch *first = sk_mqtt_batch_of(lane->batches.next);
    SK_ASSERT(first->number == lane->completed + 1 && !first->awaited);
    lane->completed++;
    lane->bytes -= first->bytes.size;
    sk_mqtt_cost_subtract(&lane->cost, first->cost);
    sk_mqtt_batch_free(first);
}

bool sk_mqtt_lane_next(sk_mqtt_lane *lane, sk_mqtt_waiter *out)
{
    if (!lane->waiters.count) return false;
    *out = *(const sk_mqtt_waiter *)sk_ring_at(&lane->waiters, 0);
    if (out->batch > lane->completed) return false;
    sk_ring_pop_front(&lane->waiters, 1);
    return true;
}

sk_mqtt_lane *sk_mqtt_lane_of(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (connection->logged > broker->log.completed) return &broker->log;
    return connection->direct > broker->direct.completed ? &broker->direct : NULL;
}

bool sk_mqtt_hold_input(sk_mqtt_connection *connection, sk_mqtt_lane *lane)
{
    if (!connection->holding) sk_mqtt_wait(lane, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_RESUME});
    connection->holding = true;
    return false;
}
