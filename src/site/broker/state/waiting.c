#include "site/broker/state/waiting.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "redis/commit/prepared.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/state/readers.h"
#include "site/series/state/free_time.h"
#include "site/series/state/room.h"

enum { WRITE_COST = 16 };                          // of a budget that counts rows; it decides outcomes
enum { SHARES = 32, SHARE_BYTES_MAX = 64 * 1024 }; // so do these
enum { TRIED_BYTES = 4096 };                       // and this: of a stuck payload for each entry, on average
enum { RESERVE_PART = 4 };                         // and this: of the quota

uint32_t sk_mqtt_queue_of(sk_mqtt_route_name link)
{
    sk_slice target = sk_link_target(link);
    uint32_t hash = (uint32_t)sk_hash64(link.kind, target.data, target.size);
    return sk_link_is_foreign(link.kind) ? hash | SK_MQTT_QUEUE_FOREIGN : hash & ~SK_MQTT_QUEUE_FOREIGN;
}

// What holds up one series must not hold up the clients that feed the others, whose writes may be what frees room.
static uint32_t queue_for(sk_mqtt_route_name link, bool admitted)
{
    return sk_mqtt_queue_of(link) ^ (link.kind == SK_MQTT_ROUTE_SERIES && !admitted);
}

// ---- Rows ----

// A row's flags are a bit for `admitted`, seven for the basis, one for the reserve, and then its distinct time.
enum { BASIS_MASK = 0x7f, RESERVE_SHIFT = 8, SHARED_SHIFT, LEAD_SHIFT };

#define RESERVE_KEY SK_MQTT_NAME(TOTALS, sk_slice_text("reserve"))

#define LAST_KEY(id) SK_MQTT_KEY1(TOTALS, id)

static __attribute__((noinline)) uint64_t topic_id(uint32_t queue, const sk_link_write *write)
{
    return sk_hash64(sk_hash_mix(sk_link_id(write->link), queue), write->topic.data, write->topic.size);
}

// The sequence of that topic's last row in the reserve, or 0.
static __attribute__((noinline)) uint64_t last_in_reserve(const sk_keyspace *keyspace, uint64_t id)
{
    sk_value row;
    return sk_mqtt_get(keyspace, LAST_KEY(id), &row) ? row.meta : 0;
}

static __attribute__((noinline)) uint64_t reserve_used(const sk_keyspace *keyspace)
{
    sk_value row;
    return sk_mqtt_get(keyspace, RESERVE_KEY, &row) ? row.meta : 0;
}

static void set_reserve_used(sk_mqtt_change *change, uint64_t bytes)
{
    if (bytes) sk_mqtt_put(change, RESERVE_KEY, (sk_slice){0}, bytes);
    else sk_mqtt_remove(change, RESERVE_KEY);
}

static void read_row(uint64_t queue, uint64_t sequence, const sk_value *row, sk_mqtt_waiting *out)
{
    sk_reader reader = sk_reader_make(row->bytes);
    *out = (sk_mqtt_waiting){(uint32_t)queue, sequence,
                             .write = {.bound = row->meta, .timing.step_ms = 1, .level = SK_LEVEL_4}};
    out->write.time_ms = sk_read_varint(&reader);
    uint64_t flags = sk_read_varint(&reader);
    out->admitted = flags & 1;
    out->write.timing.basis = flags >> 1 & BASIS_MASK;
    out->reserve_bytes = flags >> RESERVE_SHIFT & 1 ? row->bytes.size + SK_MQTT_ROW_BYTES : 0;
    out->distinct = (sk_distinct_time){(uint32_t)(flags >> LEAD_SHIFT), flags >> SHARED_SHIFT & 1};
    out->write.link = sk_mqtt_route_parse(sk_read_sized(&reader));
    out->write.topic = sk_read_sized(&reader);
    out->write.payload = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (out->reserve_bytes) out->topic_id = topic_id(out->queue, &out->write);
}

bool sk_mqtt_waiting_after(const sk_keyspace *keyspace, uint32_t queue, uint64_t sequence, sk_mqtt_waiting *out)
{
    sk_mqtt_scan scan;
    if (!sk_mqtt_first(&scan, keyspace, SK_MQTT_KEY2(WAITING, queue, sequence + 1), 1)) return false;
    read_row(queue, scan.number, &scan.value, out);
    return true;
}

bool sk_mqtt_waiting_first(const sk_keyspace *keyspace, uint64_t from, sk_mqtt_waiting *out)
{
    sk_mqtt_scan scan;
    if (!sk_mqtt_first(&scan, keyspace, SK_MQTT_KEY1(WAITING, from), 0) || scan.name.size != 16) return false;
    read_row(scan.number, sk_mqtt_key_number(scan.name.data + 8), &scan.value, out);
    return true;
}

static void remove_row(sk_mqtt_change *change, const sk_mqtt_waiting *row)
{
    const sk_mqtt_key *key = SK_MQTT_KEY2(WAITING, row->queue, row->sequence);
    change->totals.waiting_bytes -= sk_mqtt_remove(change, key) + SK_MQTT_ROW_BYTES;
    if (!row->reserve_bytes) return;
    set_reserve_used(change, reserve_used(change->keyspace) - row->reserve_bytes);
    if (last_in_reserve(change->keyspace, row->topic_id) == row->sequence)
        sk_mqtt_remove(change, LAST_KEY(row->topic_id));
}

// The sequence up to which the queue's rows are stuck, or 0.
static uint64_t stuck_to(const sk_keyspace *keyspace, uint32_t queue)
{
    sk_value mark;
    return sk_mqtt_get(keyspace, SK_MQTT_KEY1(STUCK, queue), &mark) ? mark.meta : 0;
}

static void mark_stuck(sk_mqtt_change *change, uint32_t queue, uint64_t sequence)
{
    sk_mqtt_put(change, SK_MQTT_KEY1(STUCK, queue), (sk_slice){0}, sequence);
}

static bool first_not_stuck(const sk_keyspace *keyspace, uint32_t queue, sk_mqtt_waiting *out)
{
    return sk_mqtt_waiting_after(keyspace, queue, stuck_to(keyspace, queue), out);
}

// Below level 6, readings for other spaces get distinct times by their queue. Later ones only keep behind those.
static uint64_t time_in_queue(sk_mqtt_change *change, uint32_t queue, uint64_t time_ms)
{
    const sk_mqtt_key *key = SK_MQTT_KEY1(LAST_TIME, queue);
    sk_value last;
    if (sk_mqtt_get(change->keyspace, key, &last) && last.meta >= time_ms &&
        last.meta - time_ms < SK_FREE_TIME_NEAR_MS / 2)
        time_ms = last.meta + 1;
    if (change->totals.level < SK_LEVEL_6) sk_mqtt_put(change, key, (sk_slice){0}, time_ms);
    return time_ms;
}

static void add_row(sk_mqtt_change *change, uint32_t queue, const sk_link_write *write, bool admitted,
                    sk_distinct_time distinct, bool in_reserve)
{
    uint64_t flags = (uint64_t)distinct.lead_ms << LEAD_SHIFT | (uint64_t)distinct.is_shared << SHARED_SHIFT;
    sk_buffer *value = &change->value;
    sk_buffer_clear(value);
    sk_write_varint(value, write->time_ms);
    sk_write_varint(value,
                    flags | (uint64_t)in_reserve << RESERVE_SHIFT | (uint64_t)write->timing.basis << 1 | admitted);
    sk_write_sized(value, sk_mqtt_route_spell(&change->key, &write->link));
    sk_write_sized(value, write->topic);
    sk_buffer_append_slice(value, write->payload);
    sk_mqtt_put(change, SK_MQTT_KEY2(WAITING, queue, ++change->totals.sequence), sk_buffer_slice(value), write->bound);
    change->totals.waiting_bytes += value->size + SK_MQTT_ROW_BYTES;
    if (!in_reserve) return;
    set_reserve_used(change, reserve_used(change->keyspace) + value->size + SK_MQTT_ROW_BYTES);
    sk_mqtt_put(change, LAST_KEY(topic_id(queue, write)), (sk_slice){0}, change->totals.sequence);
}

static bool find_route(const sk_keyspace *keyspace, sk_mqtt_route_name link, sk_value *out)
{
    sk_buffer name = {0};
    link.name = sk_link_target(link);
    bool exists = sk_mqtt_get(keyspace, SK_MQTT_NAME(ROUTE, sk_mqtt_route_spell(&name, &link)), out);
    sk_buffer_deinit(&name);
    return exists;
}

bool sk_mqtt_link_exists(const sk_keyspace *keyspace, sk_mqtt_route_name link)
{
    return find_route(keyspace, link, &(sk_value){0});
}

// A link that is given again with other options has another id, and only that one's health is shown.
static uint64_t present_id(const sk_keyspace *keyspace, const sk_link_write *write)
{
    sk_value route, row;
    bool found = write->level >= SK_LEVEL_6 && find_route(keyspace, write->link, &route) &&
                 sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, route.meta), &row);
    return sk_link_id(found ? sk_mqtt_route_parse(row.bytes) : write->link);
}

static bool rows_exceed(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, uint64_t bound)
{
    return totals->waiting_bytes > bound && sk_minus(totals->waiting_bytes, reserve_used(keyspace)) > bound;
}

bool sk_mqtt_waiting_is_full(const sk_keyspace *keyspace, const sk_mqtt_totals *totals)
{
    return rows_exceed(keyspace, totals, sk_mqtt_bytes_max(keyspace));
}

static bool is_short_of_room(const sk_keyspace *keyspace, const sk_mqtt_totals *totals)
{
    return rows_exceed(keyspace, totals, sk_mqtt_bytes_max(keyspace) / 4 * 3);
}

// A link that works has some rows too, for a moment.
static bool exceeds_share(const sk_keyspace *keyspace, uint32_t queue, bool counts_stuck)
{
    uint64_t share = sk_mqtt_bytes_max(keyspace) / SHARES, bytes = 0;
    if (share > SHARE_BYTES_MAX) share = SHARE_BYTES_MAX;
    uint64_t from = counts_stuck ? 0 : stuck_to(keyspace, queue) + 1;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY2(WAITING, queue, from), 1);
         bytes <= share && sk_mqtt_scan_next(&scan);)
        bytes += scan.value.bytes.size + SK_MQTT_ROW_BYTES;
    return bytes > share;
}

bool sk_mqtt_waiting_refuses(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, sk_slice topic,
                             enum sk_mqtt_admission admission)
{
    if (!is_short_of_room(keyspace, totals)) return false;
    sk_buffer found = {0}, key = {0};
    sk_mqtt_routes routes = sk_mqtt_routes_of(keyspace, topic, &found, &key);
    bool refuses = false;
    sk_value row;
    for (size_t i = 0; !refuses && i < routes.count; i++) {
        refuses = sk_link_writes(routes.list[i].kind) &&
                  sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, routes.list[i].number), &row) &&
                  exceeds_share(keyspace, queue_for(sk_mqtt_route_parse(row.bytes), admission == SK_MQTT_ADMITTED),
                                admission == SK_MQTT_UNCHECKED);
    }
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&key);
    return refuses;
}

// ---- The reserve ----

static void note_drop(sk_mqtt_change *change, const sk_link_write *write)
{
    sk_slice why = sk_slice_text("too many messages wait for links");
    sk_link_note(change, write->level, sk_link_id(write->link),
                 (sk_link_news){SK_LINK_FAILED, write->topic, .reason = why});
}

// The mark moves to the row before this one, which is about to go.
static void unmark_stuck(sk_mqtt_change *change, const sk_mqtt_waiting *row)
{
    sk_mqtt_scan scan = sk_mqtt_rows(change->keyspace, SK_MQTT_KEY2(WAITING, row->queue, row->sequence), 1);
    sk_slice key;
    if (sk_tree_previous(&scan.cursor, &key, &scan.value) && key.size == scan.prefix_size + 8 &&
        !memcmp(key.data, scan.prefix, scan.prefix_size))
        mark_stuck(change, row->queue, sk_mqtt_key_number(key.data + scan.prefix_size));
    else sk_mqtt_remove(change, SK_MQTT_KEY1(STUCK, row->queue));
}

// False: it has no room. Once it is half full, the write replaces the last one of its topic.
static bool make_room_in_reserve(sk_mqtt_change *change, uint32_t queue, const sk_link_write *write)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t used = reserve_used(keyspace), reserve = sk_mqtt_bytes_max(keyspace) / RESERVE_PART;
    uint64_t last = used < reserve / 2 ? 0 : last_in_reserve(keyspace, topic_id(queue, write));
    sk_mqtt_waiting row;
    if (!last || !sk_mqtt_waiting_after(keyspace, queue, last - 1, &row) || row.sequence != last ||
        !sk_slice_equal(row.write.topic, write->topic))
        return used < reserve;
    if (used - row.reserve_bytes >= reserve) return false;
    if (last == stuck_to(keyspace, queue)) unmark_stuck(change, &row);
    remove_row(change, &row);
    note_drop(change, write);
    return true;
}

// ---- Writing to this space ----

static unsigned level_of(const sk_mqtt_change *change)
{
    return change->totals.level > SK_LEVEL_4 ? (unsigned)change->totals.level : SK_LEVEL_4;
}

static sk_link_present present_of(const sk_keyspace *keyspace, const sk_mqtt_totals *totals)
{
    int64_t now_ms = (int64_t)keyspace->clock_ms + totals->wall_offset_ms;
    if (totals->level < SK_LEVEL_6 || now_ms <= 0) return (sk_link_present){0};
    return (sk_link_present){(uint64_t)now_ms, !sk_site_time_is_sure(keyspace)};
}

// `write` borrows nothing from the table, which the news change. `tells`: an obstacle is news too.
static enum sk_link_outcome try_write(sk_mqtt_change *change, const sk_link_write *write, uint64_t id, bool admitted,
                                      bool tells)
{
    sk_command_context context = {.wall_offset_ms = change->totals.wall_offset_ms,
                                  .level = (uint8_t)write->level,
                                  .admitted = admitted,
                                  .within_share = admitted};
    sk_link_done done = sk_link_write_now(change->keyspace, &context, write, &change->reply);
    change->keyspace->machine.work += 1 + done.made.work;
    bool is_over = !sk_link_is_obstacle(done.outcome);
    if (!is_over && (!tells || done.outcome == SK_LINK_LOCKED)) return done.outcome;
    if (is_over) sk_link_note(change, write->level, id, done.made.news);
    sk_link_news news = {.kind = SK_LINK_STORED, .topic = write->topic};
    if (done.outcome != SK_LINK_WRITTEN) news = sk_link_news_of_reply(write->topic, sk_buffer_slice(&change->reply));
    if (done.was_tried) sk_link_note(change, write->level, id, news);
    change->totals.unread += is_over && !done.made.is_whole;
    return done.outcome;
}

// A stream must keep its order, and the publisher of an admitted message waits for its whole queue.
static bool can_be_stuck(unsigned level, sk_mqtt_route_name link, bool admitted)
{
    return level >= SK_LEVEL_6 && link.kind == SK_MQTT_ROUTE_SERIES && !admitted;
}

static bool origin_follows(const sk_mqtt_route *route, const sk_mqtt_message *message)
{
    return message->arrived_ms && route->number <= message->heard &&
           (sk_link_is_foreign(route->kind) || (message->gathered && route->kind == SK_MQTT_ROUTE_SERIES));
}

// The result borrows from the link's row and from the message.
static sk_link_write write_of(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, const sk_value *link,
                              const sk_mqtt_message *message)
{
    return (sk_link_write){.link = sk_mqtt_route_parse(link->bytes),
                           .bound = link->meta,
                           .topic = message->topic,
                           .payload = message->payload,
                           .time_ms = message->arrived_ms,
                           .timing.step_ms = 1,
                           .level = (unsigned)totals->level,
                           .keyspace = keyspace,
                           .home = keyspace,
                           .publisher = &message->publisher,
                           .present = present_of(keyspace, totals)};
}

// Whether its publisher is told that it is kept, or it is a will from a spool. Room was then sought for the whole message,
// and is not sought again for each link, since its own earlier rows may have made that short.
static bool is_owed(const sk_mqtt_message *message, unsigned level)
{
    return (message->arrived_ms && message->qos) || (message->is_accepted && level >= SK_LEVEL_6);
}

void sk_mqtt_follow_link(sk_mqtt_change *change, const sk_mqtt_route *route, const sk_mqtt_message *message,
                         bool is_spooled)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (origin_follows(route, message) || !sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, route->number), &row)) return;
    int64_t now_ms = (int64_t)keyspace->clock_ms + change->totals.wall_offset_ms;
    sk_buffer_set(&change->link, row.bytes);
    row.bytes = sk_buffer_slice(&change->link);
    sk_link_write write = write_of(keyspace, &change->totals, &row, message);
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    write.account = sk_mqtt_sender_as(keyspace, message, SK_ACCOUNT_CALLER, room);
    write.timing.basis = message->basis;
    if (!write.time_ms && now_ms > 0) write.time_ms = (uint64_t)now_ms;
    if (sk_link_is_foreign(route->kind)) write.keyspace = NULL;
    // The row may wait for a gateway that is off, and that one's guess is not the site's.
    if (sk_link_is_foreign(route->kind) && write.level >= SK_LEVEL_6 && !message->arrived_ms)
        write.timing.basis = sk_site_time_is_sure(keyspace) ? SK_ARRIVAL_IN_ORDER : SK_ARRIVAL_GUESSED;
    uint32_t queue = queue_for(write.link, message->admitted);
    bool behind = change->totals.waiting_bytes && first_not_stuck(keyspace, queue, &(sk_mqtt_waiting){0});
    bool owed = is_owed(message, write.level), is_stuck = false;
    if (!behind && !sk_link_is_foreign(route->kind)) {
        enum sk_link_outcome outcome = try_write(change, &write, sk_link_id(write.link), message->admitted, true);
        // Its origin could not push back on a client's QoS 0, and nobody is told that it is kept.
        if (!sk_link_is_obstacle(outcome) || (outcome != SK_LINK_LOCKED && message->arrived_ms && !owed)) return;
        is_stuck = outcome != SK_LINK_LOCKED && can_be_stuck(write.level, write.link, message->admitted);
    }
    if (sk_link_leaves_out(&write)) return;
    bool lacks_room = !owed && is_short_of_room(keyspace, &change->totals) && exceeds_share(keyspace, queue, true);
    bool may_use_reserve = !message->arrived_ms && write.level >= SK_LEVEL_6;
    if (lacks_room && !(may_use_reserve && make_room_in_reserve(change, queue, &write))) {
        note_drop(change, &write);
        return;
    }
    sk_distinct_time distinct = {0};
    if (write.link.kind == SK_MQTT_ROUTE_FOREIGN_SERIES) {
        write.time_ms = time_in_queue(change, queue, write.time_ms);
        if (write.level >= SK_LEVEL_6) distinct = sk_mqtt_distinct_time(change, &write, is_spooled);
    }
    add_row(change, queue, &write, message->admitted, distinct, lacks_room);
    // Above the quota it is looked at once more, since it may have to be given up.
    if (is_stuck && !sk_mqtt_waiting_is_full(keyspace, &change->totals))
        mark_stuck(change, queue, change->totals.sequence);
}

static bool first_own(const sk_keyspace *keyspace, uint64_t from, sk_mqtt_waiting *out)
{
    return sk_mqtt_waiting_first(keyspace, from, out) && !(out->queue & SK_MQTT_QUEUE_FOREIGN);
}

bool sk_mqtt_waiting_has_own(const sk_keyspace *keyspace)
{
    return first_own(keyspace, 0, &(sk_mqtt_waiting){0});
}

// A lock or a wrong type; else WRITTEN. A stream's key does not depend on the payload, so that is not copied.
static enum sk_link_outcome check_keys(const sk_keyspace *keyspace, sk_link_write write, sk_buffer *command)
{
    if (!sk_link_makes_series(write.link.kind)) write.payload = sk_slice_text("");
    write.home = keyspace;
    write.may_be_blind = sk_mqtt_totals_of(keyspace).level >= SK_LEVEL_6;
    sk_link_write_make(&write, command);
    return sk_link_write_check(keyspace, sk_buffer_slice(command));
}

// Whether a row behind the stuck ones has yet to be tried, and no lock prevents that.
static bool has_untried(const sk_keyspace *keyspace, uint32_t queue, sk_buffer *command)
{
    sk_mqtt_waiting row;
    if (!first_not_stuck(keyspace, queue, &row)) return false;
    row.write.level = (unsigned)sk_mqtt_totals_of(keyspace).level;
    return can_be_stuck(row.write.level, row.write.link, row.admitted) &&
           check_keys(keyspace, row.write, command) != SK_LINK_LOCKED;
}

// Otherwise one key of the wrong type would hold up a spool, with all its other readings and their alarms.
static bool must_give_up(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, sk_mqtt_waiting row,
                         sk_buffer *command)
{
    row.write.level = (unsigned)totals->level;
    return totals->level >= SK_LEVEL_6 && sk_mqtt_waiting_is_full(keyspace, totals) &&
           check_keys(keyspace, row.write, command) == SK_LINK_WRONG_TYPE && exceeds_share(keyspace, row.queue, true);
}

bool sk_mqtt_waiting_is_due(const sk_keyspace *keyspace)
{
    sk_buffer command = {0};
    bool due = false;
    for (sk_mqtt_waiting first = {0};
         !due && first_own(keyspace, first.sequence ? (uint64_t)first.queue + 1 : 0, &first);) {
        bool has_room = first.admitted || !sk_keyspace_is_full(keyspace, 0);
        bool linked = sk_mqtt_link_exists(keyspace, first.write.link);
        sk_mqtt_totals totals = sk_mqtt_totals_of(keyspace);
        due = has_untried(keyspace, first.queue, &command) || must_give_up(keyspace, &totals, first, &command);
        if (due || (linked && !has_room)) continue;
        enum sk_link_outcome outcome = check_keys(keyspace, first.write, &command);
        due = linked ? !sk_link_is_obstacle(outcome) : outcome != SK_LINK_LOCKED;
    }
    sk_buffer_deinit(&command);
    return due;
}

bool sk_mqtt_waiting_is_locked(const sk_keyspace *keyspace)
{
    if (!sk_prepared_count(keyspace)) return false;
    sk_buffer command = {0};
    bool locked = false;
    sk_mqtt_waiting first;
    for (uint64_t from = 0; !locked && first_own(keyspace, from, &first); from = (uint64_t)first.queue + 1)
        locked = check_keys(keyspace, first.write, &command) == SK_LINK_LOCKED;
    sk_buffer_deinit(&command);
    return locked;
}

static bool must_wait(const sk_keyspace *keyspace, const sk_mqtt_waiting *row, enum sk_link_outcome outcome)
{
    return outcome == SK_LINK_LOCKED ||
           (sk_link_is_obstacle(outcome) && sk_mqtt_link_exists(keyspace, row->write.link));
}

// Only trying shows whether a full space takes a write, so a large one is tried in few entries, chosen by their clock.
static bool is_worth_trying(sk_mqtt_change *change, const sk_mqtt_waiting *row)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (!row->admitted && sk_keyspace_is_full(keyspace, 0) && sk_mqtt_link_exists(keyspace, row->write.link) &&
        sk_hash_mix(keyspace->clock_ms, row->sequence) % (1 + row->write.payload.size / TRIED_BYTES))
        return false;
    return sk_link_makes_series(row->write.link.kind) ||
           !must_wait(keyspace, row, check_keys(keyspace, row->write, &change->command));
}

// Drops the first row behind the sequence, if that must be. The other stuck rows need no new try for it.
static bool give_up_row(sk_mqtt_change *change, uint32_t queue, uint64_t after)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_waiting row;
    if (!sk_mqtt_waiting_after(keyspace, queue, after, &row) ||
        !must_give_up(keyspace, &change->totals, row, &change->command))
        return false;
    row.write.level = level_of(change);
    sk_slice why = sk_slice_text("WRONGTYPE a key has the wrong type, and waiting messages were dropped");
    if (sk_mqtt_link_exists(keyspace, row.write.link))
        sk_link_note(change, row.write.level, present_id(keyspace, &row.write),
                     (sk_link_news){SK_LINK_FAILED, row.write.topic, .reason = why});
    remove_row(change, &row);
    if (row.sequence == stuck_to(keyspace, queue)) sk_mqtt_remove(change, SK_MQTT_KEY1(STUCK, queue));
    return true;
}

// Tries the first row behind the sequence. False: there is none, or it must go on waiting as before.
static bool try_row(sk_mqtt_change *change, uint32_t queue, uint64_t after)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_scan scan;
    sk_mqtt_waiting row;
    if (give_up_row(change, queue, after)) return true;
    if (!sk_mqtt_first(&scan, keyspace, SK_MQTT_KEY2(WAITING, queue, after + 1), 1)) return false;
    read_row(queue, scan.number, &scan.value, &row);
    bool was_stuck = row.sequence <= stuck_to(keyspace, queue);
    bool may_stick = !was_stuck && can_be_stuck(level_of(change), row.write.link, row.admitted);
    if (!may_stick && !is_worth_trying(change, &row)) return false;
    sk_buffer_set(&change->link, scan.value.bytes);
    read_row(queue, scan.number, &(sk_value){.bytes = sk_buffer_slice(&change->link), .meta = scan.value.meta}, &row);
    row.write.level = level_of(change);
    row.write.home = keyspace;
    row.write.may_be_blind = row.write.level >= SK_LEVEL_6;
    row.write.present = present_of(keyspace, &change->totals);
    uint64_t id = present_id(keyspace, &row.write);
    // Other readings end the link's failure, but its alarm must stand while this one cannot be stored.
    bool tells = row.write.level >= SK_LEVEL_6 && sk_mqtt_link_exists(keyspace, row.write.link) &&
                 !sk_link_health_of(keyspace, id).is_failing;
    enum sk_link_outcome outcome = try_write(change, &row.write, id, row.admitted, tells);
    if (must_wait(keyspace, &row, outcome)) {
        if (!may_stick || outcome == SK_LINK_LOCKED) return false;
        mark_stuck(change, queue, row.sequence);
        return true;
    }
    remove_row(change, &row);
    if (was_stuck) sk_mqtt_remove(change, SK_MQTT_KEY1(STUCK, queue));
    return true;
}

void sk_mqtt_waiting_work(sk_mqtt_change *change, int64_t *budget)
{
    sk_mqtt_waiting first;
    for (uint64_t from = 0; change->totals.waiting_bytes && *budget > 0 && first_own(change->keyspace, from, &first);
         from = (uint64_t)first.queue + 1) {
        while (*budget > 0 && give_up_row(change, first.queue, 0)) *budget -= WRITE_COST;
        if (stuck_to(change->keyspace, first.queue) && try_row(change, first.queue, 0)) *budget -= WRITE_COST;
        while (*budget > 0 && try_row(change, first.queue, stuck_to(change->keyspace, first.queue)))
            *budget -= WRITE_COST;
    }
}

// ---- Spools ----

static bool meets_obstacle(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, const sk_link_write *write)
{
    sk_buffer command = {0};
    bool meets = sk_link_is_obstacle(check_keys(keyspace, *write, &command));
    if (!meets && command.size && sk_keyspace_is_full(keyspace, 0)) {
        sk_command_context context = {.wall_offset_ms = totals->wall_offset_ms, .level = (uint8_t)write->level};
        sk_request_read read;
        meets = sk_request_read_begin(&read, sk_buffer_slice(&command)) &&
                !sk_series_makes_room(keyspace, &context, &read.request);
        sk_request_read_end(&read);
    }
    sk_buffer_deinit(&command);
    return meets;
}

static bool would_wait(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, const sk_mqtt_route *route,
                       const sk_mqtt_message *message)
{
    sk_value row;
    if (!sk_link_writes(route->kind) || origin_follows(route, message) ||
        !sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, route->number), &row))
        return false;
    sk_link_write write = write_of(keyspace, totals, &row, message);
    return sk_link_is_foreign(route->kind) ||
           first_not_stuck(keyspace, queue_for(write.link, message->admitted), &(sk_mqtt_waiting){0}) ||
           meets_obstacle(keyspace, totals, &write);
}

bool sk_mqtt_waiting_holds(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, const sk_mqtt_message *message)
{
    if (!sk_mqtt_waiting_is_full(keyspace, totals)) return false;
    sk_buffer found = {0}, key = {0};
    sk_mqtt_routes routes = sk_mqtt_routes_of(keyspace, message->topic, &found, &key);
    bool holds = false;
    for (size_t i = 0; !holds && i < routes.count; i++) holds = would_wait(keyspace, totals, &routes.list[i], message);
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&key);
    return holds;
}

// ---- Other spaces ----

void sk_mqtt_waiting_written(sk_mqtt_change *change, uint64_t queue, uint64_t sequence)
{
    sk_mqtt_waiting first;
    if (queue > UINT32_MAX || !(queue & SK_MQTT_QUEUE_FOREIGN)) return;
    while (sk_mqtt_waiting_after(change->keyspace, (uint32_t)queue, 0, &first) && first.sequence <= sequence)
        remove_row(change, &first);
}

void sk_mqtt_waiting_check(const sk_keyspace *keyspace)
{
    uint64_t bytes = 0, reserve_bytes = 0;
    sk_mqtt_waiting row;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(WAITING), 0); sk_mqtt_scan_next(&scan);) {
        read_row(scan.number, 0, &scan.value, &row);
        bytes += scan.value.bytes.size + SK_MQTT_ROW_BYTES;
        reserve_bytes += row.reserve_bytes;
    }
    SK_ASSERT(bytes == sk_mqtt_totals_of(keyspace).waiting_bytes && reserve_bytes == reserve_used(keyspace));
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(STUCK), 0); sk_mqtt_scan_next(&scan);)
        SK_ASSERT(sk_mqtt_get(keyspace, SK_MQTT_KEY2(WAITING, scan.number, scan.value.meta), &(sk_value){0}));
}
