#include "site/broker/node/links.h"

#include "base/alloc.h"
#include "base/level.h"
#include "base/numbers.h"
#include "node/engine/risk.h"
#include "node/members/wall.h"
#include "site/broker/node/cost.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/link_queue.h"
#include "site/broker/node/link_reports.h"
#include "site/broker/node/refusal.h"
#include "site/broker/node/waiting.h"
#include "site/broker/state/bypassed.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/link_loss.h"
#include "site/broker/state/readings.h"
#include "site/broker/state/waiting.h"
#include "redis/keyspace/recall.h"
#include "redis/keyspace/site_time.h"
#include "redis/request.h"
#include "site/series/state/options.h"
#include "site/series/state/record.h"
#include "site/series/state/share.h"

enum { HELD_MAX = 8, HELD_MS_MAX = 500 }; // some clients send again after a second
enum { PACES = 4096, AHEAD_MS_MAX = 1000 };
enum { LARGE_BYTES = 16 * 1024 };
enum { BULKY_BYTES = 4096 };  // a payload that costs the card more than the report of its news does
enum { NEW_KEY_BYTES = 512 }; // about what a series or a stream takes beside its name

static const sk_ns quiet_time = 5 * SK_S, room_pause = 2 * SK_MS, pace_pause = 50 * SK_MS;

_Static_assert((int)SK_NODES_MAX <= (int)SK_BATCH_STEP_MAX, "each member has a remainder of its own");

typedef struct linked {
    sk_link_write write;
    sk_space *space;
    uint64_t number; // of the link, if the message is the one of sk_mqtt_links_begin; else 0
} linked;

static bool row_of(const sk_broker *broker, const sk_mqtt_route *route, sk_value *row)
{
    return sk_link_writes(route->kind) && sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(LINK, route->number), row);
}

static uint32_t gather_ms_of(const sk_broker *broker, sk_mqtt_route_name link)
{
    if (!sk_link_makes_series(link.kind) || broker->env->level < SK_LEVEL_4) return 0;
    return sk_readings_link_of(link, 0).gather_ms;
}

// The site has stepped back from a guess that the link's space still has. That space must not move the stamp as well.
static bool precedes_guess(const linked *one)
{
    if (!one->write.keyspace || !sk_mqtt_takes_link_entries(one->space)) return false;
    return !sk_site_time_is_sure(one->write.keyspace) &&
           one->write.time_ms + SK_STEP_MIN_MS < sk_outage_latest(one->write.keyspace).dark.to_ms;
}

static linked linked_of(sk_broker *broker, const sk_mqtt_message *message, sk_mqtt_route_name link, uint64_t bound)
{
    sk_wall wall = sk_wall_look(broker->members);
    linked one = {.write = {.link = link,
                            .bound = bound,
                            .topic = message->topic,
                            .payload = message->payload,
                            .time_ms = message->arrived_ms ? message->arrived_ms : wall.now_ms,
                            .timing.step_ms = 1,
                            .level = broker->env->level,
                            .may_be_blind = broker->env->level >= SK_LEVEL_6,
                            .home = broker->keyspace,
                            .publisher = &message->publisher,
                            .present = sk_mqtt_link_present(broker, wall)}};
    one.space = sk_mqtt_link_space(broker, link, &one.write.prefix_size);
    if (one.space) one.write.keyspace = sk_mqtt_link_copy(one.space);
    if (one.space && !one.space->machine->mergeable) one.write.account = message->account;
    // Another space may not share the guess. Our time follows a confirmation as soon as that is logged.
    bool is_guessed = wall.is_guess && wall.is_counted && !broker->home->clock.offsets.count;
    if (is_guessed && one.space && one.space != broker->home && sk_mqtt_takes_link_entries(one.space))
        one.write.timing.basis = SK_ARRIVAL_GUESSED;
    else if (one.space != broker->home && (wall.is_counted || !wall.is_guess) && precedes_guess(&one))
        one.write.timing.basis = SK_ARRIVAL_SURE;
    if (one.space && one.space->machine->mergeable && one.write.level >= SK_LEVEL_4) {
        uint64_t step = broker->members->count, own = (uint64_t)(broker->members->self - broker->members->list);
        one.write.timing.step_ms = (uint8_t)step;
        one.write.time_ms += (own + step - one.write.time_ms % step) % step;
    }
    return one;
}

static linked linked_at(sk_broker *broker, const sk_mqtt_message *message, const sk_mqtt_route *route,
                        const sk_value *row)
{
    linked one = linked_of(broker, message, sk_mqtt_route_parse(row->bytes), row->meta);
    one.number = route->number;
    return one;
}

// Choosing the lane, admitting and following all need the write, and most topics have one link. So the last is kept.
// `command` is good until the next call.
static sk_link_made make_write(sk_broker *broker, const linked *one, sk_slice *command)
{
    sk_mqtt_links *all = &broker->links;
    if (!one->number || all->last.link != one->number || all->last.time_ms != one->write.time_ms) {
        all->last.link = one->number;
        all->last.time_ms = one->write.time_ms;
        all->last.made = sk_link_write_make(&one->write, &all->last.command);
    }
    *command = sk_buffer_slice(&all->last.command);
    return all->last.made;
}

static bool origin_follows(enum sk_mqtt_route_kind kind, const sk_mqtt_message *message)
{
    if (message->arrived_ms && !message->heard) return false;
    return sk_link_is_foreign(kind) || (message->gathered && kind == SK_MQTT_ROUTE_SERIES);
}

// Between turns the table may be ahead of what the broker has heard.
static bool is_ours(const sk_mqtt_route *route, const sk_mqtt_message *message)
{
    return origin_follows(route->kind, message) && (!message->arrived_ms || route->number <= message->heard);
}

// Admitting needs the write anyway, so the message is not read once more for this.
static bool is_new_or_broken(sk_broker *broker, const sk_mqtt_message *message, sk_mqtt_routes routes)
{
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if (route->kind != SK_MQTT_ROUTE_SERIES || !row_of(broker, route, &row)) continue;
        linked one = linked_at(broker, message, route, &row);
        if (sk_link_is_of_entities(one.write.link)) continue;
        sk_link_made made = make_write(broker, &one, &(sk_slice){0});
        if (made.may_create || sk_slice_equal(made.news.reason, sk_slice_text(SK_LINK_BROKEN_JSON))) return true;
    }
    return false;
}

enum sk_mqtt_bypass sk_mqtt_bypass_of(sk_broker *broker, const sk_mqtt_message *message, bool has_begun)
{
    const sk_keyspace *keyspace = broker->keyspace;
    if (broker->env->level < SK_LEVEL_6) return SK_MQTT_BYPASS_POSSIBLE; // the level may be about to rise
    if (!broker->link_count && !broker->has_former_ways) return SK_MQTT_BYPASS_NONE;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(keyspace, message->topic, &broker->last_routes);
    uint64_t work = 0;
    bool is_usual = has_begun && !is_new_or_broken(broker, message, routes);
    bool may = (routes.count || broker->has_former_ways) &&
               sk_bypassed_may_concern(keyspace, message, routes, is_usual, &work);
    broker->budget.incurred += work * SK_MQTT_STEPS_OF_UNIT;
    if (!may) return SK_MQTT_BYPASS_NONE;
    bool marks = sk_bypassed_would_mark(keyspace, message, routes, sk_wall_look(broker->members).now_ms);
    return marks ? SK_MQTT_BYPASS_FOUND : SK_MQTT_BYPASS_POSSIBLE;
}

// ---- Gathering ----

// A publisher that awaits each acknowledgement loses at most a tenth of its speed.
void sk_mqtt_links_begin(sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    sk_mqtt_publisher_links *links = &connection->links;
    sk_ns last = links->published_at > connection->since ? links->published_at : connection->since;
    bool quiet = links->held || connection->broker->env->now >= last + quiet_time;
    links->holds = !message->qos || (message->qos == 1 && quiet && links->held < HELD_MAX);
    links->was_held = false;
    connection->broker->links.last.link = 0;
}

void sk_mqtt_links_end(sk_mqtt_connection *connection)
{
    sk_mqtt_publisher_links *links = &connection->links;
    links->written_ahead = 0;
    links->published_at = connection->broker->env->now;
    // Answers leave in order.
    if (links->held && !links->was_held) sk_mqtt_link_queues_hurry(connection->broker);
}

static bool is_bulky(const sk_broker *broker, const sk_mqtt_message *message)
{
    return message->payload.size >= BULKY_BYTES && broker->env->level >= SK_LEVEL_4;
}

// Whether the payload gives this link neither a sample nor news that its owner waits for. A bulky one may give a
// little, which then goes to the log without it.
static bool gives_little(sk_broker *broker, sk_mqtt_message *message, const sk_mqtt_route *route, const sk_value *row)
{
    sk_mqtt_note_arrival(broker, message);
    linked one = linked_at(broker, message, route, row);
    sk_slice command;
    sk_link_news news = make_write(broker, &one, &command).news;
    if (is_bulky(broker, message)) return command.size < message->payload.size / 16;
    return !command.size && (!news.kind || sk_mqtt_link_news_are_routine(broker, sk_link_id(one.write.link), news));
}

bool sk_mqtt_links_gather(const sk_mqtt_connection *connection, sk_mqtt_message *message, sk_mqtt_routes routes)
{
    sk_broker *broker = connection->broker;
    // To change lanes, it would have to wait for the connection's earlier messages.
    if (!connection->links.holds && connection->logged > broker->log.completed && !is_bulky(broker, message))
        return false;
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if (!sk_link_writes(route->kind) || sk_link_is_foreign(route->kind)) continue;
        if (!row_of(broker, route, &row) || !sk_link_makes_series(route->kind)) return false;
        bool gathers = gather_ms_of(broker, sk_mqtt_route_parse(row.bytes));
        if (!gathers && !is_bulky(broker, message)) return false;
        if (!(gathers && connection->links.holds) && !gives_little(broker, message, route, &row)) return false;
    }
    return true;
}

bool sk_mqtt_links_write_at_once(const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                                 sk_mqtt_routes routes)
{
    if (connection->links.holds) return false;
    return message->gathered ? connection->broker->links.last.command.size > 0 : sk_mqtt_routes_write(routes);
}

// A message that gives no sample may be a command, for which somebody waits.
sk_ns sk_mqtt_links_log_at(const sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    sk_broker *broker = connection->broker;
    if (!connection->links.holds || !broker->link_count || !sk_risk_is_left_to_disks(sk_engine_of(broker->home)))
        return 0;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    uint64_t gather_ms = HELD_MS_MAX;
    bool has_samples = false;
    sk_value row;
    for (size_t i = 0; gather_ms && i < routes.count; i++) {
        if (!sk_link_makes_series(routes.list[i].kind) || !row_of(broker, &routes.list[i], &row)) continue;
        linked one = linked_at(broker, message, &routes.list[i], &row);
        sk_slice command;
        has_samples |= make_write(broker, &one, &command).has_samples;
        gather_ms = sk_min(gather_ms, gather_ms_of(broker, one.write.link));
    }
    return has_samples && gather_ms ? broker->env->now + (gather_ms - sk_broker_now_ms(broker) % gather_ms) * SK_MS : 0;
}

// ---- Pauses ----

typedef struct paused {
    sk_mqtt_write_state write; // first: writes.c frees it
    sk_list link;
    sk_ns until;
} paused;

static void begin_pause(sk_mqtt_connection *connection, sk_ns time)
{
    sk_broker *broker = connection->broker;
    paused *one = sk_mqtt_write_begin(broker, (sk_mqtt_write_spec){connection, .unawaited = true}, sizeof *one);
    one->until = broker->env->now + time;
    sk_list_push_back(&broker->links.pauses, &one->link);
    broker->links.resume_at = sk_earlier(broker->links.resume_at, one->until);
    connection->links.paused = true;
}

static enum sk_link_outcome pause_input(sk_mqtt_connection *connection, sk_ns time)
{
    begin_pause(connection, time);
    sk_mqtt_link_queues_hurry(connection->broker);
    return SK_LINK_LOCKED;
}

bool sk_mqtt_pause(sk_mqtt_connection *connection, sk_ns time)
{
    if (!connection->links.paused) begin_pause(connection, time);
    return false;
}

static void end_pauses(sk_broker *broker)
{
    sk_mqtt_links *all = &broker->links;
    if (broker->env->now < all->resume_at) return;
    all->resume_at = SK_NEVER;
    for (sk_list *at = all->pauses.next; at != &all->pauses;) {
        paused *one = SK_CONTAINER(at, paused, link);
        at = at->next;
        if (one->until > broker->env->now) {
            all->resume_at = sk_earlier(all->resume_at, one->until);
            continue;
        }
        sk_list_remove(&one->link);
        one->write.from->links.paused = false;
        sk_future_resolve(&one->write.future, sk_slice_text("+OK\r\n"));
    }
}

// ---- Admitting ----

// What the message will take of a series' times or of a space's room, if all its links admit it.
typedef struct need {
    const sk_space *space; // NULL: it is of `pace`
    size_t pace;
    uint64_t amount;
} need;

typedef struct admission {
    sk_mqtt_connection *connection;
    const sk_mqtt_message *message;
    enum sk_mqtt_way way;
    sk_ns pause;     // 0: none is needed
    size_t bytes;    // of its writes
    bool is_partial; // some of its series will find no room
} admission;

// Whether the series' times have run ahead of the clock. Several nodes may feed one series, each at the full pace.
static bool has_run_ahead(const sk_branch *stored, uint64_t now_ms)
{
    enum { DENSE_MS = 64, FAR_MS = 60 * 1000 };
    uint64_t newest = sk_series_newest_time(stored);
    if (newest <= now_ms + AHEAD_MS_MAX || newest >= now_ms + FAR_MS) return false;
    sk_series series;
    sk_series_view(stored, &series);
    return series.filled && sk_series_count(&series, newest - DENSE_MS, newest) > DENSE_MS;
}

// `value`: what this node's copy has at the key, or NULL.
static void check_pace(admission *in, const linked *one, sk_slice key, const sk_value *value)
{
    sk_broker *broker = in->connection->broker;
    sk_mqtt_links *all = &broker->links;
    if (!all->paces) all->paces = sk_alloc_zeroed(PACES * sizeof *all->paces);
    need time = {.pace = sk_hash64(one->space ? one->space->id : 0, key.data, key.size) % PACES,
                 .amount = one->write.timing.step_ms * SK_MS};
    sk_buffer_append(&all->needs, &time, sizeof time);
    bool ahead = all->paces[time.pace] >= broker->env->now + AHEAD_MS_MAX * SK_MS;
    if (value && sk_is_series(value) && !ahead) ahead = has_run_ahead(sk_value_branch(value), one->write.time_ms);
    if (ahead) in->pause = pace_pause;
}

// A full space takes some writes, such as those that free room.
static bool fits_all_the_same(admission *in, sk_space *space, sk_keyspace *copy, sk_slice command)
{
    sk_command_context context;
    sk_space_context(space, 2, &context);
    context.level = (uint8_t)space->env->level;
    sk_buffer reply = {0};
    sk_keyspace *fork = sk_keyspace_fork(copy, NULL);
    bool fits = sk_link_write_apply(fork, &context, command, &reply) != SK_LINK_FULL;
    in->is_partial |= reply.size && memmem(reply.data, reply.size, SK_ERR_NO_ROOM_FOR, strlen(SK_ERR_NO_ROOM_FOR));
    fork->machine.ops->close(&fork->machine);
    sk_buffer_deinit(&reply);
    return fits;
}

// `words` are the key and the batch of a new series. If what is `coming` decides, the message waits until that has come.
static void check_share(admission *in, const sk_keyspace *copy, const sk_slice *words, uint64_t coming)
{
    sk_batch batch;
    sk_buffer labels = {0};
    if (!in->is_partial && sk_batch_open(&batch, words[1]) && !batch.head.is_unreadable &&
        !sk_batch_labels(&batch.head, words[0], &labels)) {
        sk_series_payers payers;
        sk_series_payers_of_new(copy, sk_buffer_slice(&labels), in->message->account, &payers);
        in->is_partial = sk_series_payer_over_share(copy, &payers, 0).size;
        if (!in->is_partial && !in->pause && coming && sk_series_payer_over_share(copy, &payers, coming).size)
            in->pause = room_pause;
    }
    sk_buffer_deinit(&labels);
}

// A detached node's copy is old, and the key may have gone since. So it takes as much as can wait if the key has not.
static enum sk_link_outcome check_detached(const admission *in, const linked *one, sk_slice command)
{
    sk_broker *broker = in->connection->broker;
    const sk_keyspace *old = broker->keyspace;
    if (one->write.level < SK_LEVEL_6 || !in->message->qos || sk_link_write_check(old, command) != SK_LINK_WRONG_TYPE)
        return SK_LINK_WRITTEN;
    const sk_link_write *write = &one->write;
    uint64_t bytes = broker->links.doubtful_bytes + SK_MQTT_ROW_BYTES + write->link.filter.size +
                     write->link.name.size + write->topic.size + write->payload.size;
    if (bytes + broker->totals.waiting_bytes > sk_mqtt_bytes_max(old) / 2) return SK_LINK_WRONG_TYPE;
    if (!in->pause) broker->links.doubtful_bytes = bytes;
    return SK_LINK_WRITTEN;
}

static enum sk_link_outcome check_write(admission *in, const linked *one, sk_slice command, bool is_untimed)
{
    sk_broker *broker = in->connection->broker;
    // What a node that is detached knows of the default space is old, and its messages wait in the spool.
    bool is_detached = one->space == broker->home && !broker->attachment.id;
    sk_keyspace *copy = is_detached ? NULL : sk_mqtt_link_copy(one->space);
    need room = {one->space, .amount = command.size};
    sk_request_read read;
    sk_request_read_begin(&read, command);
    enum sk_key_type type = sk_link_makes_series(one->write.link.kind) ? SK_TYPE_SERIES : SK_TYPE_STREAM;
    uint64_t promised = copy && in->way != SK_MQTT_WAY_MERGED ? sk_mqtt_link_promised(broker, one->space) : 0;
    uint64_t coming = promised * broker->members->count;
    bool has_shares = copy && type == SK_TYPE_SERIES && one->write.level >= SK_LEVEL_5;
    bool is_tight = copy && sk_keyspace_is_full(copy, coming), in_reserve = has_shares && is_tight, wrong = false;
    for (sk_key key = {0}; sk_request_next_key(&read.request, &key);) {
        sk_value value;
        bool found = copy && sk_keyspace_recall(copy, read.argv[key.at], &value);
        if (is_untimed && one->write.level >= SK_LEVEL_4) check_pace(in, one, read.argv[key.at], found ? &value : NULL);
        if (!found) room.amount += NEW_KEY_BYTES + 2 * read.argv[key.at].size; // in labels and the index too
        if (!found && has_shares) check_share(in, copy, read.argv + key.at, promised);
        in_reserve = in_reserve && sk_series_reserve_takes(copy, read.argv[key.at], coming);
        wrong |= found && (value.tag & SK_TYPE_MASK) != type;
    }
    sk_request_read_end(&read);
    if (is_detached) return check_detached(in, one, command);
    if (!copy) return SK_LINK_WRITTEN;
    if (wrong) return SK_LINK_WRONG_TYPE;
    is_tight &= !in_reserve;
    if (is_tight && sk_keyspace_is_full(copy, 0) && !fits_all_the_same(in, one->space, copy, command))
        return SK_LINK_FULL;
    if (in->way == SK_MQTT_WAY_MERGED || !copy->limits.memory_max) return SK_LINK_WRITTEN;
    if (promised && is_tight && !in->pause) in->pause = room_pause;
    sk_buffer_append(&broker->links.needs, &room, sizeof room);
    return SK_LINK_WRITTEN;
}

// Whether the link would have taken the message from the device that the topic's second level names.
static bool is_from_another(const linked *one)
{
    sk_slice rest = one->write.topic, id;
    if (!sk_link_leaves_out(&one->write) || !sk_text_next(&rest, '/', &id) || !sk_text_next(&rest, '/', &id))
        return false;
    sk_link_write own = one->write;
    own.publisher = &(uint64_t){sk_mqtt_publisher(id)};
    return !sk_link_leaves_out(&own);
}

static enum sk_link_outcome check_link(admission *in, const linked *one)
{
    sk_broker *broker = in->connection->broker;
    if (sk_link_makes_series(one->write.link.kind))
        broker->budget.incurred += sk_readings_work(one->write.payload) * SK_MQTT_STEPS_OF_UNIT;
    sk_slice command;
    sk_link_made made = make_write(broker, one, &command);
    in->bytes += command.size;
    if (!command.size && is_from_another(one))
        sk_mqtt_refused(in->connection, SK_MQTT_ACT_READING, in->message->topic,
                        "it is not from that device, so it is delivered as a command and not stored");
    enum sk_link_outcome outcome = command.size ? check_write(in, one, command, made.is_untimed) : SK_LINK_WRITTEN;
    if (sk_link_is_obstacle(outcome) && in->message->qos)
        sk_mqtt_link_report(broker, sk_link_id(one->write.link),
                            sk_link_news_of_reply(in->message->topic, sk_link_obstacle_reply(outcome)));
    return outcome;
}

static void take_needs(sk_broker *broker)
{
    sk_mqtt_links *all = &broker->links;
    const need *needs = (const need *)(const void *)all->needs.data;
    for (size_t i = 0; i < all->needs.size / sizeof *needs; i++) {
        if (needs[i].space) {
            sk_mqtt_link_promise(broker, needs[i].space, needs[i].amount);
            continue;
        }
        sk_ns *pace = &all->paces[needs[i].pace];
        *pace = (*pace > broker->env->now ? *pace : broker->env->now) + needs[i].amount;
    }
}

// False: its writes could pass those of an earlier message that went the other way. Input resumes when they are done.
static bool keeps_order(const admission *in, sk_mqtt_routes routes)
{
    sk_mqtt_connection *connection = in->connection;
    sk_mqtt_publisher_links *links = &connection->links;
    bool by_log = in->message->arrived_ms && !in->message->heard, foreign = false, logs_series = false;
    for (size_t i = 0; i < routes.count; i++) {
        foreign |= sk_link_is_foreign(routes.list[i].kind);
        logs_series |= routes.list[i].kind == SK_MQTT_ROUTE_SERIES && !in->message->gathered;
    }
    if ((logs_series && links->own) || (foreign && by_log && links->foreign)) {
        sk_mqtt_link_queues_hurry(connection->broker);
        return false;
    }
    if (foreign && !by_log && links->by_log) {
        if (sk_mqtt_lane_of(connection) == &connection->broker->log)
            return sk_mqtt_hold_input(connection, &connection->broker->log);
        if (connection->last_write) return false;
    }
    // Nothing waits for gathered words (words_of), so they must leave now. A late null would end the next value.
    if (foreign && by_log && !links->by_log) sk_mqtt_link_queues_hurry(connection->broker);
    if (foreign) links->by_log = by_log;
    return true;
}

// Its publisher waits for the write only if this says END_VALUE, as it does of any that has more than words.
static enum sk_link_words words_of(const sk_mqtt_connection *from, const linked *one, sk_link_made made,
                                   sk_slice command)
{
    if (!sk_link_makes_series(one->write.link.kind) || made.has_samples) return SK_WORDS_END_VALUE;
    enum sk_link_words words = sk_mqtt_link_words(one->space, made.is_null, command);
    // The publisher's earlier writes may yet make the series.
    if (words == SK_WORDS_END_NOTHING && from && from->links.foreign)
        return sk_mqtt_link_words(NULL, made.is_null, command);
    return words;
}

static void follow(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message, const linked *one,
                   bool ahead)
{
    uint64_t id = sk_link_id(one->write.link);
    if (from && from->links.written_ahead == id) return;
    sk_slice command;
    sk_link_made made = make_write(broker, one, &command);
    sk_mqtt_link_report(broker, id, made.news);
    broker->counts.unread += !made.is_whole;
    enum sk_link_words words = words_of(from, one, made, command);
    bool is_optional = words != SK_WORDS_END_VALUE;
    if (!command.size || (is_optional && broker->writes.bytes > broker->env->config.origin_bytes_max / 4)) return;
    uint32_t gather_ms = from && from->links.holds && !ahead ? gather_ms_of(broker, one->write.link) : 0;
    if (is_optional) from = NULL;
    sk_mqtt_link_queue_add(
        broker, &(sk_mqtt_link_spec){.from = from,
                                     .space = one->space,
                                     .link = id,
                                     .topic = message->topic,
                                     .command = command,
                                     .gather_ms = message->qos && gather_ms > HELD_MS_MAX ? HELD_MS_MAX : gather_ms,
                                     .synced = message->qos == 2 && broker->env->level >= SK_LEVEL_5,
                                     .needs_ack = message->qos > 0,
                                     .admitted = message->admitted && sk_mqtt_link_copy(one->space),
                                     .pauses = ahead,
                                     .is_optional = is_optional,
                                     .is_unknown = words == SK_WORDS_ARE_UNKNOWN && message->qos});
    if (from && ahead) from->links.written_ahead = id;
}

// True: a link that has failed gets the message first, and input waits for that.
static bool write_ahead(const admission *in, sk_mqtt_routes routes)
{
    sk_mqtt_connection *connection = in->connection;
    sk_broker *broker = connection->broker;
    sk_value row;
    if (!broker->link_queues.failing.size || !in->message->qos || connection->links.written_ahead) return false;
    for (size_t i = 0; i < routes.count && !connection->links.paused; i++) {
        if (!is_ours(&routes.list[i], in->message) || !row_of(broker, &routes.list[i], &row)) continue;
        linked one = linked_at(broker, in->message, &routes.list[i], &row);
        if (!sk_mqtt_link_is_failing(broker, sk_link_id(one.write.link))) continue;
        sk_slice command;
        sk_link_made made = make_write(broker, &one, &command);
        if (words_of(connection, &one, made, command) == SK_WORDS_END_VALUE)
            follow(broker, connection, in->message, &one, true);
    }
    return connection->links.paused;
}

static enum sk_link_outcome admit(admission *in, sk_mqtt_message *message, sk_mqtt_routes routes)
{
    sk_mqtt_connection *connection = in->connection;
    sk_broker *broker = connection->broker;
    sk_mqtt_note_arrival(broker, message);
    if (in->way == SK_MQTT_WAY_REMEMBERED) message->heard = 0;
    if (!keeps_order(in, routes)) return SK_LINK_LOCKED;
    if (broker->writes.bytes > broker->env->config.origin_bytes_max / 2 &&
        connection->links.own + connection->links.foreign) {
        sk_mqtt_link_queues_hurry(broker);
        return SK_LINK_LOCKED;
    }
    enum sk_link_outcome worst = SK_LINK_WRITTEN;
    sk_buffer_clear(&broker->links.needs);
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        if (!row_of(broker, &routes.list[i], &row)) continue;
        linked one = linked_at(broker, message, &routes.list[i], &row);
        if (connection->links.written_ahead && connection->links.written_ahead == sk_link_id(one.write.link)) continue;
        enum sk_link_outcome outcome = check_link(in, &one);
        if (worst != SK_LINK_FULL && sk_link_is_obstacle(outcome)) worst = outcome;
    }
    if (broker->attachment.id &&
        sk_mqtt_waiting_refuses(broker->keyspace, &broker->totals, message->topic,
                                in->way == SK_MQTT_WAY_MERGED ? SK_MQTT_CHECKED : SK_MQTT_ADMITTED))
        worst = SK_LINK_FULL;
    if (sk_link_is_obstacle(worst) && message->qos) return worst;
    // Each connection may have one message under way, but not each a large one.
    if (in->bytes >= LARGE_BYTES && broker->writes.bytes > broker->env->config.origin_bytes_max) in->pause = pace_pause;
    if (in->pause) return pause_input(connection, in->pause);
    message->admitted = !sk_link_is_obstacle(worst) && !in->is_partial && in->way != SK_MQTT_WAY_MERGED;
    if (write_ahead(in, routes)) return SK_LINK_LOCKED;
    take_needs(broker);
    return in->is_partial ? SK_LINK_REFUSED : SK_LINK_WRITTEN;
}

enum sk_link_outcome sk_mqtt_links_admit(sk_mqtt_connection *connection, sk_mqtt_message *message, enum sk_mqtt_way way)
{
    sk_broker *broker = connection->broker;
    if (!broker->link_count) return SK_LINK_WRITTEN;
    if (connection->links.paused) return SK_LINK_LOCKED;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    return sk_mqtt_routes_write(routes) ? admit(&(admission){connection, message, .way = way}, message, routes)
                                        : SK_LINK_WRITTEN;
}

// ---- Following ----

void sk_mqtt_append(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                    sk_mqtt_route_name link, uint64_t number)
{
    if (!origin_follows(link.kind, message)) return;
    linked one = linked_of(broker, message, link, number);
    follow(broker, from, message, &one, false);
}

void sk_mqtt_append_linked(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                           sk_mqtt_routes routes)
{
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        if (!is_ours(&routes.list[i], message) || !row_of(broker, &routes.list[i], &row)) continue;
        linked one = linked_at(broker, message, &routes.list[i], &row);
        if (!from) one.number = 0;
        follow(broker, from, message, &one, false);
    }
}

void sk_mqtt_links_await(sk_mqtt_connection *connection, const sk_mqtt_message *message, enum sk_mqtt_way way)
{
    sk_broker *broker = connection->broker;
    if (!broker->link_count || !message->qos || broker->env->level < SK_LEVEL_4) return;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        if ((way != SK_MQTT_WAY_REMEMBERED && sk_link_is_foreign(routes.list[i].kind)) ||
            !row_of(broker, &routes.list[i], &row))
            continue;
        uint32_t queue = sk_mqtt_queue_of(sk_mqtt_route_parse(row.bytes));
        if (sk_mqtt_lane_of(connection) != &broker->log) sk_mqtt_await_queue(connection, queue, message->qos);
        else
            sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){connection, .amount = queue, .then = SK_MQTT_THEN_LINKED,
                                                        .type = message->qos});
    }
}

// ---- The broker's turn ----

void sk_mqtt_links_take(sk_broker *broker)
{
    end_pauses(broker);
    sk_mqtt_link_queues_take(broker);
    sk_mqtt_waiting_turn(broker);
}

void sk_mqtt_links_turn(sk_broker *broker)
{
    enum { SCRATCH_KEPT = 64 * 1024 };
    if (broker->attachment.id) broker->links.doubtful_bytes = 0;
    sk_mqtt_link_queues_send(broker);
    sk_buffer_reset(&broker->command, SCRATCH_KEPT);
    sk_buffer_reset(&broker->links.last.command, SCRATCH_KEPT);
    broker->links.last.link = 0;
}

sk_ns sk_mqtt_links_deadline(const sk_broker *broker)
{
    return sk_earlier(broker->links.resume_at,
                      sk_earlier(sk_mqtt_link_queues_deadline(broker), sk_mqtt_waiting_deadline(broker)));
}
