#include "site/broker/node/waiting.h"

#include "base/alloc.h"
#include "base/level.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/node/link_queue.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/link_entry.h"
#include "site/broker/state/waiting.h"

static const sk_ns look_every = 250 * SK_MS, pause_min = 2 * SK_MS, pause_max = 2 * SK_S;

// ---- Answers ----

typedef struct awaited {
    sk_mqtt_write_state write; // first: writes.c frees it
    sk_list link;
    uint32_t queue;
    uint64_t sequence;
    sk_ns until;
} awaited;

static uint64_t first_in(const sk_broker *broker, uint32_t queue)
{
    sk_mqtt_waiting first;
    return sk_mqtt_waiting_after(broker->keyspace, queue, 0, &first) ? first.sequence : UINT64_MAX;
}

void sk_mqtt_await_queue(sk_mqtt_connection *connection, uint32_t queue, uint8_t qos)
{
    sk_broker *broker = connection->broker;
    sk_list *all = &broker->waiting.awaited;
    if (!broker->totals.waiting_bytes || !connection->client || first_in(broker, queue) == UINT64_MAX) return;
    awaited *last = sk_list_empty(all) ? NULL : SK_CONTAINER(all->previous, awaited, link);
    if (last && &last->write == connection->last_write && last->queue == queue &&
        last->sequence == broker->totals.sequence)
        return;
    awaited *one = sk_mqtt_write_begin(broker, (sk_mqtt_write_spec){connection, .needs_ack = true}, sizeof *one);
    one->queue = queue;
    one->sequence = broker->totals.sequence;
    one->until = qos == 2 ? broker->env->now + 2 * broker->env->config.request_timeout : SK_NEVER;
    sk_list_push_back(all, &one->link);
    broker->waiting.look_at = sk_earlier(broker->waiting.look_at, broker->env->now + look_every);
}

static void release_answers(sk_broker *broker)
{
    uint64_t queue = UINT64_MAX, first = 0;
    for (sk_list *at = broker->waiting.awaited.next; at != &broker->waiting.awaited;) {
        awaited *one = SK_CONTAINER(at, awaited, link);
        at = at->next;
        if (one->queue != queue) first = first_in(broker, one->queue);
        queue = one->queue;
        bool written = first > one->sequence;
        if (!written && one->write.from->client && broker->env->now < one->until) continue;
        sk_list_remove(&one->link);
        sk_future_resolve(&one->write.future,
                          written ? sk_slice_text("+OK\r\n") : sk_link_obstacle_reply(SK_LINK_UNAVAILABLE));
    }
    if (!sk_list_empty(&broker->waiting.awaited)) broker->waiting.look_at = broker->env->now + look_every;
}

// ---- Sending to other spaces ----

enum forwarder_state { IDLE, WRITING, REMOVING };
enum { SINGLY_RUN = 64 }; // single commands that are sent before their rows must be removed

// Of one queue. It has one request under way at a time.
typedef struct forwarder {
    sk_list link;
    uint32_t queue;
    sk_future future;
    enum forwarder_state doing;
    bool singly;         // it is writing one command, not an entry
    sk_buffer sequences; // of those writes
    uint64_t done_to;
    uint64_t sent_to; // rows up to this sequence may have been written already
    sk_buffer steps;  // for the default space's log
    sk_ns pause, again_at;
} forwarder;

static void free_forwarder(forwarder *one)
{
    sk_list_remove(&one->link);
    sk_buffer_deinit(&one->future.reply);
    sk_buffer_deinit(&one->sequences);
    sk_buffer_deinit(&one->steps);
    sk_free(one);
}

static void add_forwarder(sk_broker *broker, uint32_t queue)
{
    sk_list *all = &broker->waiting.forwarders;
    for (sk_list *at = all->next; at != all; at = at->next) {
        if (SK_CONTAINER(at, forwarder, link)->queue == queue) return;
    }
    forwarder *one = sk_alloc(sizeof *one);
    *one = (forwarder){.queue = queue, .future = {.resolved = &broker->waiting.sent, .expires = true}};
    sk_list_push_back(all, &one->link);
}

// Adds the news of a link to the step that removes its writes, so that a node without MQTT clients can report them too.
// One of each kind is enough for a run.
static void tell(sk_broker *broker, forwarder *one, const sk_link_write *write, sk_link_news news)
{
    enum { STEPS_BYTES_MAX = 4096 };
    uint64_t id = sk_link_id(write->link);
    bool failing = sk_link_health_of(broker->keyspace, id).is_failing;
    if (news.kind == SK_LINK_NO_NEWS || one->steps.size > STEPS_BYTES_MAX || (news.kind == SK_LINK_STORED && !failing))
        return;
    sk_buffer room = {0};
    sk_mqtt_record step = sk_link_news_step(id, news, 1, &room);
    sk_mqtt_record_write(&one->steps, &step);
    sk_buffer_deinit(&room);
}

static bool waits_for_room(sk_broker *broker, sk_link_write write)
{
    write.may_be_blind = broker->env->level >= SK_LEVEL_6;
    const sk_space *space = sk_mqtt_link_space(broker, write.link, &write.prefix_size);
    sk_link_made made = sk_link_write_make(&write, &broker->command);
    return made.has_samples || !sk_link_makes_series(write.link.kind) ||
           sk_mqtt_link_words(space, made.is_null, sk_buffer_slice(&broker->command)) != SK_WORDS_END_NOTHING;
}

// False: its queue must wait.
static bool take_outcome(sk_broker *broker, forwarder *one, uint64_t sequence, sk_slice reply)
{
    sk_mqtt_waiting row;
    enum sk_link_outcome outcome = sk_link_outcome_of(reply);
    bool there = sk_mqtt_waiting_after(broker->keyspace, one->queue, sequence - 1, &row) && row.sequence == sequence;
    if (there) {
        sk_mqtt_link_space(broker, row.write.link, &row.write.prefix_size);
        row.write.present = sk_mqtt_link_present(broker, sk_wall_look(broker->members));
    }
    if (there && sk_link_is_obstacle(outcome) && (outcome != SK_LINK_FULL || waits_for_room(broker, row.write)) &&
        (outcome == SK_LINK_LOCKED || sk_mqtt_link_exists(broker->keyspace, row.write.link))) {
        if (outcome != SK_LINK_LOCKED && !sk_link_health_of(broker->keyspace, sk_link_id(row.write.link)).is_failing)
            tell(broker, one, &row.write, sk_link_news_of_reply(row.write.topic, reply));
        return false;
    }
    if (there && !sk_link_is_obstacle(outcome)) {
        tell(broker, one, &row.write, sk_link_write_make(&row.write, &broker->command).news);
        if (broker->command.size) tell(broker, one, &row.write, sk_link_news_of_reply(row.write.topic, reply));
    }
    one->done_to = sequence;
    return true;
}

static void pause_after(sk_broker *broker, forwarder *one, bool went_well)
{
    one->pause = went_well ? 0 : one->pause ? sk_earlier(2 * one->pause, pause_max) : pause_min;
    one->again_at = broker->env->now + one->pause;
}

static void take_replies(sk_broker *broker, forwarder *one)
{
    sk_slice reply = sk_buffer_slice(&one->future.reply);
    sk_link_results results = {0};
    if (!one->singly) sk_link_results_read(reply, &results);
    const uint64_t *sequences = (const uint64_t *)(const void *)one->sequences.data;
    bool went_well = true;
    for (size_t i = 0; went_well && i < one->sequences.size / sizeof *sequences; i++)
        went_well = take_outcome(broker, one, sequences[i], one->singly ? reply : sk_link_results_reply(&results, i));
    pause_after(broker, one, went_well);
}

static void submit(forwarder *one, sk_space *space, enum forwarder_state doing, sk_slice command)
{
    one->doing = doing;
    one->future.remote = doing == WRITING;
    sk_engine_submit_future(sk_engine_of(space), &one->future, 2, command);
}

// Looks for an obstacle in this node's copy of the space, since a write that is sure to fail would only wear out the
// flash.
static enum sk_link_outcome foresee(const sk_space *space, sk_slice command)
{
    const sk_keyspace *copy = sk_mqtt_link_copy(space);
    if (!space) return SK_LINK_UNAVAILABLE;
    return copy ? sk_link_write_check(copy, command) : SK_LINK_WRITTEN;
}

// A write that has waited through the site's confirmation moves as the site's readings did.
static sk_link_write with_true_time(const sk_broker *broker, sk_link_write write)
{
    if (write.timing.basis != SK_ARRIVAL_GUESSED) return write;
    sk_outage back = sk_outage_last_return(broker->keyspace);
    if (!back.moves_readings || write.time_ms < back.dark.from_ms) return write;
    write.time_ms += (uint64_t)back.step_ms;
    write.timing.basis = SK_ARRIVAL_SURE;
    return write;
}

// An earlier leader may have sent a whole run.
static void inherit_run(const sk_broker *broker, forwarder *one)
{
    sk_mqtt_waiting row = {0};
    for (size_t i = 0; i < SINGLY_RUN && sk_mqtt_waiting_after(broker->keyspace, one->queue, row.sequence, &row); i++)
        one->sent_to = row.sequence;
}

// A mergeable space knows a repeat by its time and value. Another writer's sample may have both, so only a row
// that may have been sent is repeatable. Its time is called sure, so that every leader puts it in the same place.
static void time_singly(const forwarder *one, const sk_space *space, sk_mqtt_waiting *row)
{
    bool is_sure = space && space->machine->mergeable && space->env->level >= SK_LEVEL_6;
    row->write.time_ms += row->distinct.lead_ms;
    row->write.timing = (sk_batch_timing){.step_ms = 1,
                                          .repeatable = row->sequence <= one->sent_to && !row->distinct.is_shared,
                                          .basis = is_sure ? SK_ARRIVAL_SURE : SK_ARRIVAL_UNTOLD};
}

static void send_run(sk_broker *broker, forwarder *one, sk_mqtt_waiting row)
{
    size_t prefix_size;
    sk_space *space = sk_mqtt_link_space(broker, row.write.link, &prefix_size);
    sk_slice target = sk_link_target(row.write.link);
    sk_buffer entry = {0}, *command = &broker->command;
    one->singly = !space || !sk_mqtt_takes_link_entries(space);
    sk_buffer_clear(&one->sequences);
    sk_link_entry_begin_waiting(&entry, one->queue);
    enum sk_link_outcome outcome = SK_LINK_WRITTEN;
    do {
        row.write.prefix_size = prefix_size;
        row.write.may_be_blind = broker->env->level >= SK_LEVEL_6;
        if (one->singly) time_singly(one, space, &row);
        row.write.present = sk_mqtt_link_present(broker, sk_wall_look(broker->members));
        sk_link_write write = with_true_time(broker, row.write);
        sk_link_write_make(&write, command);
        if (!one->sequences.size) outcome = foresee(space, sk_buffer_slice(command));
        sk_buffer_append(&one->sequences, &row.sequence, sizeof row.sequence);
        sk_link_entry_add_waiting(&entry, row.sequence, row.write.time_ms, sk_buffer_slice(command));
    } while (!one->singly && !sk_link_is_obstacle(outcome) && entry.size < SK_LINK_ENTRY_BYTES &&
             one->sequences.size < SK_LINK_ENTRY_WRITES_MAX * sizeof row.sequence &&
             sk_mqtt_waiting_after(broker->keyspace, one->queue, row.sequence, &row) &&
             sk_slice_equal(sk_link_target(row.write.link), target));
    if (sk_link_is_obstacle(outcome))
        pause_after(broker, one, take_outcome(broker, one, row.sequence, sk_link_obstacle_reply(outcome)));
    else if (one->singly && !command->size) take_outcome(broker, one, row.sequence, sk_slice_text("+"));
    else submit(one, space, WRITING, sk_buffer_slice(one->singly ? command : &entry));
    if (one->doing == WRITING && row.sequence > one->sent_to) one->sent_to = row.sequence;
    sk_buffer_deinit(&entry);
}

static void send_removal(sk_broker *broker, forwarder *one)
{
    sk_buffer entry = {0};
    sk_mqtt_entry_begin(&entry, 0, 0);
    sk_mqtt_record_write(&entry, SK_MQTT_RECORD(STEP_WRITTEN, .queue = one->queue, .sequence = one->done_to));
    sk_buffer_append_slice(&entry, sk_buffer_slice(&one->steps));
    sk_buffer_clear(&one->steps);
    submit(one, broker->home, REMOVING, sk_buffer_slice(&entry));
    sk_buffer_deinit(&entry);
}

// A mergeable space takes one command at a time, but its writes are removed in runs all the same.
static void go_on(sk_broker *broker, forwarder *one)
{
    sk_mqtt_waiting next;
    uint64_t first = first_in(broker, one->queue);
    bool more = sk_mqtt_waiting_after(broker->keyspace, one->queue, one->done_to, &next);
    bool due = more && broker->env->now >= one->again_at;
    uint64_t done = first > one->done_to
                        ? 0
                        : sk_mqtt_rank(broker->keyspace, SK_MQTT_KEY2(WAITING, one->queue, one->done_to + 1)) -
                              sk_mqtt_rank(broker->keyspace, SK_MQTT_KEY1(WAITING, one->queue));
    if ((done || one->steps.size) && !(due && one->singly && done < SINGLY_RUN)) send_removal(broker, one);
    else if (due) send_run(broker, one, next);
    else if (!more) free_forwarder(one);
}

// A new leader's state may still have rows that its log has removed.
static bool sends(const sk_broker *broker)
{
    const sk_space *home = broker->home;
    return sk_space_leads(home) && home->applied_epoch == home->status.epoch && !broker->stopping &&
           !broker->env->stopping;
}

static void forwarders_turn(sk_broker *broker, bool is_new_leader)
{
    sk_mqtt_waiting_writes *all = &broker->waiting;
    while (!sk_list_empty(&all->sent)) {
        forwarder *one = SK_CONTAINER(all->sent.next, forwarder, future.link);
        sk_list_remove(&one->future.link);
        if (one->doing == WRITING) take_replies(broker, one);
        one->doing = IDLE;
    }
    sk_mqtt_waiting first;
    for (uint64_t from = SK_MQTT_QUEUE_FOREIGN; all->led && sk_mqtt_waiting_first(broker->keyspace, from, &first);
         from = (uint64_t)first.queue + 1)
        add_forwarder(broker, first.queue);
    for (sk_list *at = all->forwarders.next; at != &all->forwarders;) {
        forwarder *one = SK_CONTAINER(at, forwarder, link);
        at = at->next;
        if (is_new_leader) inherit_run(broker, one);
        if (one->doing == IDLE && all->led) go_on(broker, one);
        else if (one->doing == IDLE) free_forwarder(one);
    }
    for (sk_list *at = all->forwarders.next; at != &all->forwarders; at = at->next) {
        const forwarder *one = SK_CONTAINER(at, forwarder, link);
        if (one->doing == IDLE) all->look_at = sk_earlier(all->look_at, one->steps.size ? 0 : one->again_at);
    }
}

// ---- A turn ----

static bool has_news(const sk_broker *broker)
{
    const sk_mqtt_waiting_writes *all = &broker->waiting;
    return !sk_list_empty(&all->sent) || all->led != sends(broker) ||
           all->content != broker->keyspace->metadata.content[SK_TABLE_MQTT];
}

void sk_mqtt_waiting_turn(sk_broker *broker)
{
    sk_mqtt_waiting_writes *all = &broker->waiting;
    if (!has_news(broker) && broker->env->now < all->look_at) return;
    all->content = broker->keyspace->metadata.content[SK_TABLE_MQTT];
    bool has_led = all->led;
    all->led = sends(broker);
    all->look_at = SK_NEVER;
    release_answers(broker);
    forwarders_turn(broker, all->led && !has_led);
}

sk_ns sk_mqtt_waiting_deadline(const sk_broker *broker)
{
    return has_news(broker) ? 0 : broker->waiting.look_at;
}

void sk_mqtt_waiting_deinit(sk_broker *broker)
{
    while (!sk_list_empty(&broker->waiting.forwarders))
        free_forwarder(SK_CONTAINER(broker->waiting.forwarders.next, forwarder, link));
}
