#include "site/broker/state/queue.h"

#include <endian.h>
#include "base/level.h"
#include "site/broker/state/flood.h"
#include "site/broker/state/fresh.h"
#include "site/broker/state/readers.h"
#include "site/broker/state/unknown_age.h"
#include "site/series/state/excess.h"

enum { TRIM_AT_LEAST = 256 }; // rows, however small the budget: finding the bound may have cost more

static void put_message(sk_mqtt_change *change, uint64_t sequence, sk_slice message)
{
    sk_mqtt_put(change, SK_MQTT_KEY1(MESSAGE, sequence), message, 0);
    change->totals.queued_bytes += message.size + SK_MQTT_ROW_BYTES;
}

// `options` is for a session's own queue.
static void put_listed(sk_mqtt_change *change, uint64_t queue, uint64_t sequence, sk_mqtt_options options,
                       uint64_t group)
{
    if (options) sk_mqtt_put_number(change, SK_MQTT_KEY2(LISTED, queue, sequence), options, group);
    else sk_mqtt_put(change, SK_MQTT_KEY2(LISTED, queue, sequence), (sk_slice){0}, group);
    change->totals.queued_bytes += SK_MQTT_ROW_BYTES;
}

static uint64_t references_of(const sk_keyspace *keyspace, uint64_t sequence)
{
    sk_value value;
    return sk_mqtt_get(keyspace, SK_MQTT_KEY1(REFERENCES, sequence), &value) ? value.meta : 1;
}

static void set_references(sk_mqtt_change *change, uint64_t sequence, uint64_t count)
{
    if (count > 1) sk_mqtt_put(change, SK_MQTT_KEY1(REFERENCES, sequence), (sk_slice){0}, count);
    else sk_mqtt_remove(change, SK_MQTT_KEY1(REFERENCES, sequence));
}

void sk_mqtt_list(sk_mqtt_change *change, uint64_t queue, uint64_t sequence, sk_mqtt_options options)
{
    if (sk_mqtt_get(change->keyspace, SK_MQTT_KEY2(LISTED, queue, sequence), &(sk_value){0})) return;
    put_listed(change, queue, sequence, options, 0);
    set_references(change, sequence, references_of(change->keyspace, sequence) + 1);
}

void sk_mqtt_enqueue_own(sk_mqtt_change *change, uint64_t session, sk_mqtt_options options, sk_slice message)
{
    uint64_t sequence = ++change->totals.sequence;
    put_message(change, sequence, message);
    put_listed(change, session, sequence, options, 0);
}

void sk_mqtt_unlist(sk_mqtt_change *change, uint64_t queue, uint64_t sequence)
{
    uint64_t references = references_of(change->keyspace, sequence);
    sk_mqtt_remove(change, SK_MQTT_KEY2(LISTED, queue, sequence));
    change->totals.queued_bytes -= SK_MQTT_ROW_BYTES;
    if (references > 1) {
        set_references(change, sequence, references - 1);
        return;
    }
    size_t size = sk_mqtt_remove(change, SK_MQTT_KEY1(MESSAGE, sequence));
    if (size) change->totals.queued_bytes -= size + SK_MQTT_ROW_BYTES;
}

static bool has_reader(sk_mqtt_change *change, uint64_t queue, sk_slice message)
{
    if (!change->all_may_read) change->all_may_read = !sk_mqtt_rights_version(change->keyspace);
    return change->all_may_read || sk_mqtt_queue_has_reader(change->keyspace, queue, message);
}

void sk_mqtt_enqueue(sk_mqtt_change *change, sk_mqtt_routes routes, uint64_t sequence, sk_slice message)
{
    uint64_t references = 0;
    for (size_t i = 0; i < routes.count; i++) {
        if (routes.list[i].kind != SK_MQTT_ROUTE_QUEUE) continue;
        if (!has_reader(change, routes.list[i].number, message)) continue;
        put_listed(change, routes.list[i].number, sequence, 0, 0);
        references++;
    }
    if (references) put_message(change, sequence, message);
    if (references > 1) set_references(change, sequence, references);
}

// ---- Groups ----

// False: no connected member may read it.
static bool deal_one(sk_mqtt_change *change, uint64_t group, uint8_t qos, sk_slice message)
{
    sk_value turn, member;
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(TURN, group), &turn)) turn.meta = 0;
    sk_mqtt_session session;
    if (!sk_mqtt_member_for(change->keyspace, group, &turn.meta, message, &member) ||
        !sk_mqtt_session_get(change->keyspace, member.bytes, &session))
        return false;
    uint64_t sequence = qos && (member.meta & SK_MQTT_OPTION_QOS) ? ++change->totals.sequence : 0;
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_SHARE, .sequence = sequence, .options = member.meta, .name = member.bytes,
                                        .bytes = message));
    sk_mqtt_put(change, SK_MQTT_KEY1(TURN, group), (sk_slice){0}, turn.meta + 1);
    if (!sequence) return true;
    put_message(change, sequence, message);
    put_listed(change, session.number, sequence, member.meta, group);
    return true;
}

// The task's row. Its number is the last message that it has passed over, so planning it again starts it anew.
static sk_mqtt_key deal_task(uint64_t *name, uint64_t group)
{
    *name = htobe64(group);
    return (sk_mqtt_key){SK_MQTT_ROW_AGENDA, 2, {0, SK_MQTT_TASK_DEAL}, sk_slice_make(name, sizeof *name)};
}

// What waits while nothing is being dealt is for members that are away, and must not hold up the others.
static bool is_behind(const sk_keyspace *keyspace, uint64_t group)
{
    sk_mqtt_scan waiting;
    uint64_t name;
    sk_mqtt_key task = deal_task(&name, group);
    return sk_mqtt_first(&waiting, keyspace, SK_MQTT_KEY1(LISTED, group), 1) &&
           (!sk_mqtt_rights_version(keyspace) || sk_mqtt_get(keyspace, &task, &(sk_value){0}));
}

void sk_mqtt_enqueue_shared(sk_mqtt_change *change, uint64_t group, uint8_t qos, sk_slice message)
{
    bool behind = qos && is_behind(change->keyspace, group);
    if ((!behind && deal_one(change, group, qos, message)) || !qos) return;
    if (!sk_mqtt_queue_has_reader(change->keyspace, group, message)) return;
    put_message(change, ++change->totals.sequence, message);
    put_listed(change, group, change->totals.sequence, 0, 0);
}

// Dealing gives a message a new sequence, with which it would pass for one from after the outage.
static bool may_have_expired(const sk_keyspace *keyspace, sk_slice bytes, uint64_t sequence)
{
    sk_mqtt_message message;
    return sk_mqtt_message_read(bytes, &message) && sk_mqtt_may_have_expired(keyspace, &message, sequence);
}

bool sk_mqtt_deal(sk_mqtt_change *change, uint64_t group, int64_t *budget)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t name, members = sk_mqtt_count(keyspace, SK_MQTT_KEY1(MEMBER, group));
    sk_mqtt_key task = deal_task(&name, group);
    sk_value stored;
    uint64_t passed = sk_mqtt_get(keyspace, &task, &stored) ? stored.meta : 0;
    for (sk_mqtt_scan next; sk_mqtt_first(&next, keyspace, SK_MQTT_KEY2(LISTED, group, passed + 1), 1); *budget -= 4) {
        if (*budget <= 0) {
            if (passed) sk_mqtt_put(change, &task, (sk_slice){0}, passed);
            return false;
        }
        bool stays = false;
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, next.number), &stored) &&
            !may_have_expired(keyspace, stored.bytes, next.number)) {
            sk_buffer_set(&change->value, stored.bytes);
            *budget -= (int64_t)(stored.bytes.size / SK_WORK_BYTES);
            if (!deal_one(change, group, 1, sk_buffer_slice(&change->value))) {
                if (!sk_mqtt_rights_version(keyspace)) return true;
                *budget -= 4 * (int64_t)members;
                stays = sk_mqtt_queue_has_reader(keyspace, group, sk_buffer_slice(&change->value));
            }
        }
        if (stays) passed = next.number;
        else sk_mqtt_unlist(change, group, next.number);
    }
    return true;
}

// ---- Trimming ----

static uint64_t floor_of(const sk_keyspace *keyspace, uint64_t session, uint64_t from)
{
    sk_value progress;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(PROGRESS, session), &progress)) return UINT64_MAX;
    return progress.meta > from ? progress.meta : from;
}

// `sequences` ascend. Mostly one look shows that no other queue lists any of them.
static void unlist_all(sk_mqtt_change *change, uint64_t queue, const uint64_t *sequences, size_t count)
{
    sk_mqtt_scan first;
    if (!count) return;
    if (sk_mqtt_first(&first, change->keyspace, SK_MQTT_KEY1(REFERENCES, sequences[0]), 0) &&
        first.number <= sequences[count - 1]) {
        for (size_t i = 0; i < count; i++) sk_mqtt_unlist(change, queue, sequences[i]);
        return;
    }
    sk_mqtt_sweep_rows(change, SK_MQTT_KEY1(LISTED, queue), sequences, count);
    sk_metadata_removed messages = sk_mqtt_sweep_rows(change, SK_MQTT_KEY(MESSAGE), sequences, count);
    change->totals.queued_bytes -= messages.bytes + (count + messages.count) * SK_MQTT_ROW_BYTES;
}

bool sk_mqtt_trim(sk_mqtt_change *change, uint64_t queue, int64_t *budget)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_scan listed, holder;
    if (!sk_mqtt_first(&listed, keyspace, SK_MQTT_KEY1(LISTED, queue), 1)) return true;
    uint64_t passed = floor_of(keyspace, queue, 0); // if it is a session's own
    sk_mqtt_scan_begin(&holder, keyspace, SK_MQTT_KEY1(HOLDER, queue), 1);
    for (; passed >= listed.number && sk_mqtt_scan_next(&holder); --*budget) {
        uint64_t floor = floor_of(keyspace, holder.number, holder.value.meta);
        if (floor < passed) passed = floor;
    }
    for (;;) {
        uint64_t sequences[TRIM_AT_LEAST];
        size_t count = 0;
        sk_mqtt_scan_begin(&listed, keyspace, SK_MQTT_KEY1(LISTED, queue), 1);
        while (count < TRIM_AT_LEAST && sk_mqtt_scan_next(&listed) && listed.number <= passed)
            sequences[count++] = listed.number;
        unlist_all(change, queue, sequences, count);
        *budget -= (int64_t)count;
        if (count < TRIM_AT_LEAST) return true;
        if (*budget <= 0) return false;
    }
}

// ---- The bound ----

typedef struct backlog {
    uint64_t queue, count;
    uint64_t weight; // as if all its messages were like the one in the middle
    uint64_t passed; // no message of the flood is listed up to this sequence; UINT64_MAX: none is
    uint64_t until;  // messages from this sequence on stay, and are not counted
    bool has_spared; // another's message was passed over
} backlog;

enum { SHORT_MAX = 16 };                      // a queue with no more rows is counted by reading them
enum { EXCESS_MAX = 8 * 1024 * 1024 };        // bytes beyond the bound, within an entry; it decides outcomes
enum { SPARED_MAX = 8 * SK_MQTT_CENSUS_END }; // messages that one run passes over; likewise

static void weigh(const sk_keyspace *keyspace, backlog *one, uint64_t middle)
{
    sk_value message = {0};
    sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, middle), &message);
    one->weight = one->count * (message.bytes.size + 2 * (uint64_t)SK_MQTT_ROW_BYTES);
}

static void measure(const sk_keyspace *keyspace, backlog *one)
{
    uint64_t first = sk_mqtt_rank(keyspace, SK_MQTT_KEY1(LISTED, one->queue));
    one->count = sk_mqtt_rank(keyspace, SK_MQTT_KEY2(LISTED, one->queue, one->until)) - first;
    sk_slice key;
    bool found = sk_tree_at(sk_mqtt_table(keyspace), first + one->count / 2, &key, NULL) && key.size == 1 + 2 * 8;
    weigh(keyspace, one, found ? sk_mqtt_key_number(key.data + 1 + 8) : 0);
}

// Of all queues that list anything, in order.
static void list_backlogs(const sk_keyspace *keyspace, sk_buffer *out)
{
    sk_mqtt_scan row;
    for (bool more = sk_mqtt_first(&row, keyspace, SK_MQTT_KEY(LISTED), 0); more;) {
        uint64_t sequences[SHORT_MAX];
        backlog one = {.queue = row.number, .until = UINT64_MAX};
        for (; more && row.number == one.queue && one.count < SHORT_MAX; more = sk_mqtt_scan_next(&row))
            sequences[one.count++] = row.name.size == 2 * 8 ? sk_mqtt_key_number(row.name.data + 8) : 0;
        if (more && row.number == one.queue) {
            measure(keyspace, &one);
            more = sk_mqtt_first(&row, keyspace, SK_MQTT_KEY1(LISTED, one.queue + 1), 0);
        } else {
            weigh(keyspace, &one, sequences[one.count / 2]);
        }
        sk_buffer_append(out, &one, sizeof one);
    }
}

// Drops the queue's oldest message of the flood. False: it has none, or too many of the others have been looked at.
static bool drop_of_flood(sk_mqtt_change *change, const sk_mqtt_flood *flood, backlog *one, uint64_t *spared)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_scan next;
    sk_value stored;
    sk_mqtt_message message;
    for (; flood->count && one->passed != UINT64_MAX && *spared < SPARED_MAX; ++*spared, keyspace->machine.work++) {
        if (!sk_mqtt_first(&next, keyspace, SK_MQTT_KEY2(LISTED, one->queue, one->passed + 1), 1) ||
            next.number >= one->until || !sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, next.number), &stored) ||
            !sk_mqtt_message_read(stored.bytes, &message))
            break;
        one->passed = next.number;
        bool expired = message.expires_ms && message.expires_ms <= keyspace->clock_ms;
        if (expired || sk_mqtt_flood_has(flood, &message)) {
            // A publisher that has the queue to itself harms nobody: its subscriber is behind.
            if (!expired && one->has_spared)
                sk_excess_note(keyspace, SK_RESOURCE_QUEUED, message.account, message.topic);
            change->totals.dropped += !expired;
            sk_mqtt_unlist(change, one->queue, next.number);
            return true;
        }
        one->has_spared = true;
        if (one->passed >= flood->gap_from && one->passed < flood->gap_end) one->passed = flood->gap_end - 1;
    }
    one->passed = UINT64_MAX;
    return false;
}

static void drop_oldest(sk_mqtt_change *change, uint64_t queue)
{
    sk_mqtt_scan first;
    sk_value stored;
    sk_mqtt_message message;
    if (!sk_mqtt_first(&first, change->keyspace, SK_MQTT_KEY1(LISTED, queue), 1)) return;
    bool expired = sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(MESSAGE, first.number), &stored) &&
                   sk_mqtt_message_read(stored.bytes, &message) && message.expires_ms &&
                   message.expires_ms <= change->keyspace->clock_ms;
    change->totals.dropped += !expired;
    sk_mqtt_unlist(change, queue, first.number);
}

typedef struct cutting {
    sk_mqtt_change *change;
    backlog *list;
    size_t count;
    uint64_t goal, spared;
    sk_mqtt_flood flood;
} cutting;

static uint64_t weight_of(const backlog *one, bool only_flood)
{
    return only_flood && one->passed == UINT64_MAX ? 0 : one->weight;
}

static void cut_heaviest(cutting *cut, bool only_flood)
{
    sk_mqtt_change *change = cut->change;
    const backlog *end = cut->list + cut->count;
    while (change->totals.queued_bytes > cut->goal) {
        uint64_t heaviest = 0;
        for (const backlog *one = cut->list; one < end; one++) {
            if (weight_of(one, only_flood) > heaviest) heaviest = weight_of(one, only_flood);
        }
        if (!heaviest) break;
        for (backlog *one = cut->list; change->totals.queued_bytes > cut->goal && one < end; one++) {
            if (weight_of(one, only_flood) < heaviest - heaviest / 4) continue;
            for (uint64_t i = 0; i <= one->count / 64 && change->totals.queued_bytes > cut->goal; i++) {
                if (!drop_of_flood(change, &cut->flood, one, &cut->spared) && !only_flood)
                    drop_oldest(change, one->queue);
            }
            if (one->count > 1 || !weight_of(one, only_flood)) measure(change->keyspace, one);
            else one->weight = 0;
        }
    }
}

// A backlog's weight overlooks a few large messages among many small ones, so the heaviest need not have the flood. Only
// one that takes most of the room loses before a lesser flood: its subscriber may never return.
static bool flood_goes_first(const cutting *cut)
{
    const sk_mqtt_totals *totals = &cut->change->totals;
    if (cut->flood.is_most || totals->level < SK_LEVEL_6) return cut->flood.is_most;
    for (size_t i = 0; i < cut->count; i++) {
        if (cut->list[i].weight > totals->queued_bytes / 2) return false;
    }
    return cut->flood.count > 0;
}

static void spare_fresh(const cutting *cut)
{
    sk_keyspace *keyspace = cut->change->keyspace;
    uint64_t fresh = sk_mqtt_first_fresh(keyspace);
    for (backlog *one = cut->list; one < cut->list + cut->count; one++) {
        sk_mqtt_scan row;
        if (!sk_mqtt_first(&row, keyspace, SK_MQTT_KEY2(LISTED, one->queue, fresh), 1) ||
            !sk_mqtt_queue_is_attended(keyspace, one->queue))
            continue;
        one->until = fresh;
        measure(keyspace, one);
    }
}

// Trims the queues to a little below their bound, so that it runs seldom: each run has to look at every queue.
void sk_mqtt_make_room(sk_mqtt_change *change)
{
    uint64_t bound = sk_mqtt_bytes_max(change->keyspace), slack_max = (uint64_t)1024 * 1024;
    if (change->totals.queued_bytes <= bound) return;
    uint64_t goal = bound - (bound / 16 < slack_max ? bound / 16 : slack_max);
    sk_buffer all = {0};
    list_backlogs(change->keyspace, &all);
    backlog *list = (backlog *)(void *)all.data;
    size_t count = all.size / sizeof *list;
    change->keyspace->machine.work += count;
    cutting cut = {change, list, count, .goal = goal};
    if (change->totals.level >= SK_LEVEL_5) cut.flood = sk_mqtt_flood_find(change->keyspace, change->totals.level);
    bool flood_first = flood_goes_first(&cut);
    if (change->totals.level >= SK_LEVEL_6) spare_fresh(&cut); // It leaves three quarters of the room to cut from.
    if (flood_first) cut_heaviest(&cut, true);
    cut_heaviest(&cut, false);
    sk_buffer_deinit(&all);
}

void sk_mqtt_make_room_early(sk_mqtt_change *change)
{
    if (change->totals.level >= SK_LEVEL_4 &&
        change->totals.queued_bytes > sk_mqtt_bytes_max(change->keyspace) + EXCESS_MAX)
        sk_mqtt_make_room(change);
}

bool sk_mqtt_may_copy(sk_mqtt_change *change, size_t size)
{
    bool may =
        change->totals.level < SK_LEVEL_4 || change->group_bytes <= sk_mqtt_bytes_max(change->keyspace) + EXCESS_MAX;
    if (may) change->group_bytes += size;
    else change->totals.dropped++;
    change->keyspace->machine.work += may ? size / SK_WORK_BYTES : 0;
    return may;
}

static uint64_t listed_after(const sk_keyspace *keyspace, uint64_t queue, uint64_t sequence)
{
    return sk_mqtt_rank(keyspace, SK_MQTT_KEY1(LISTED, queue + 1)) -
           sk_mqtt_rank(keyspace, SK_MQTT_KEY2(LISTED, queue, sequence + 1));
}

uint64_t sk_mqtt_backlog(const sk_keyspace *keyspace, uint64_t session)
{
    uint64_t count = listed_after(keyspace, session, floor_of(keyspace, session, 0));
    sk_mqtt_scan scan = sk_mqtt_filters_of(keyspace, session);
    for (sk_value holder; sk_mqtt_scan_next(&scan);) {
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY2(HOLDER, scan.value.meta, session), &holder))
            count += listed_after(keyspace, scan.value.meta, floor_of(keyspace, session, holder.meta));
    }
    return count;
}
