// DEVICE REPLACE and DEVICE WITHDRAWN: new hardware in the place of old (hardware.h).
#include "base/level.h"
#include "redis/arguments.h"
#include "redis/keyspace/trash.h"
#include "redis/part.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/publish.h"
#include "site/registry/state/adopt.h"
#include "site/registry/state/announcers.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/hardware.h"
#include "site/registry/state/hooks.h"
#include "site/registry/state/order_rows.h"
#include "site/registry/state/outputs.h"
#include "site/registry/state/query.h"
#include "site/registry/state/replacement.h"
#include "site/registry/state/store.h"
#include "site/series/state/series.h"
#include "site/series/state/wrong_date.h"

enum { LISTED_MAX = 1000 };

// ---- Reasons to refuse ----

static bool is_announced(const sk_keyspace *keyspace, sk_slice id)
{
    return sk_device_row_count(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id)) > 0;
}

static bool is_known(const sk_keyspace *keyspace, sk_slice id)
{
    return sk_device_get(keyspace, id, &(sk_device){0}) || sk_announcer_finds_series(keyspace, id, &(sk_slice){0}) ||
           sk_device_row_count(keyspace, SK_DEVICE_GROUP(WISH, id));
}

// Appends the device's announcements, each sized, unless `out` is NULL. False: one of them is not retained.
static bool copy_announcements(const sk_keyspace *keyspace, sk_slice id, sk_buffer *out)
{
    bool has_all = true;
    sk_mqtt_retained said;
    for (sk_slice topic = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic), &topic, NULL);) {
        if (!sk_mqtt_retained_get(keyspace, NULL, topic, &said)) has_all = false;
        else if (out) sk_write_sized(out, said.bytes);
    }
    return has_all;
}

static const char *obstacle_of(const sk_keyspace *keyspace, sk_slice old, sk_slice fresh)
{
    sk_device devices[2];
    if (!sk_device_is_word(old) || !sk_device_is_word(fresh) || !sk_device_get(keyspace, fresh, &devices[1]) ||
        !is_known(keyspace, old))
        return "ERR no such device";
    sk_device_get(keyspace, old, &devices[0]);
    if (sk_slice_equal(old, fresh)) return "ERR a device cannot replace itself";
    if (sk_device_has_credential(&devices[0]) || sk_device_has_credential(&devices[1]))
        return "ERR a device with a login is replaced by giving the new one the old one's id: see skein device secret";
    if (!is_announced(keyspace, fresh) || sk_orders_apply_to(&devices[0]) || sk_orders_apply_to(&devices[1]))
        return "ERR only a device that has announced itself can replace another, and none of Modbus";
    if (sk_device_row_count(keyspace, SK_DEVICE_GROUP(WISH, fresh)))
        return "ERR rules switch the new device already, and would lose it: remove or change them first";
    return sk_devices_are_full(keyspace) ? SK_ERR_DEVICES_FULL : NULL;
}

// ---- The exchange ----

static void mark_spare(sk_keyspace *keyspace, sk_slice id, bool spare)
{
    sk_buffer given = {0};
    sk_buffer_set(&given, id);
    if (sk_hardware_identify(keyspace, &given))
        sk_device_row_put(keyspace, SK_DEVICE_KEY(HARDWARE, id), sk_buffer_slice(&given), spare);
    sk_buffer_deinit(&given);
}

static void put_hardware(sk_keyspace *keyspace, sk_slice hardware, sk_slice id)
{
    if (sk_slice_equal(hardware, id)) sk_device_row_remove(keyspace, SK_DEVICE_KEY(HARDWARE, hardware));
    else sk_device_row_put(keyspace, SK_DEVICE_KEY(HARDWARE, hardware), id, sk_hardware_is_spare(keyspace, hardware));
}

static void exchange_ids(sk_keyspace *keyspace, sk_slice one, sk_slice other)
{
    bool has_one = sk_device_row_get(keyspace, SK_DEVICE_KEY(HARDWARE, one), &(sk_value){0});
    bool has_other = sk_device_row_get(keyspace, SK_DEVICE_KEY(HARDWARE, other), &(sk_value){0});
    sk_buffer copy = {0};
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(HARDWARE, name), &name, &row);) {
        keyspace->machine.work++;
        bool is_one = sk_slice_equal(row.bytes, one);
        if (!is_one && !sk_slice_equal(row.bytes, other)) continue;
        sk_buffer_set(&copy, name);
        name = sk_buffer_slice(&copy);
        put_hardware(keyspace, name, is_one ? other : one);
    }
    if (!has_one) put_hardware(keyspace, one, other);
    if (!has_other) put_hardware(keyspace, other, one);
    sk_buffer_deinit(&copy);
}

// A device that was found by a further identifier is found no more once its id is gone, so each is given its id.
// An announcement can name any identifier, so one that is another device's stays that.
static void announce_as(sk_mqtt_change *change, sk_slice id, const sk_buffer *announcements)
{
    sk_buffer hardware = {0};
    for (sk_reader in = sk_reader_make(sk_buffer_slice(announcements)); sk_reader_left(&in);) {
        sk_adoption_hear_as(change, sk_read_sized(&in), id, &hardware);
        sk_slice name = sk_buffer_slice(&hardware);
        if (name.size && !is_known(change->keyspace, name) && !sk_hardware_identify(change->keyspace, &hardware))
            put_hardware(change->keyspace, name, id);
    }
    sk_buffer_deinit(&hardware);
}

// Appends the key, the series and the value of each entity that has a value, each with its size.
static void list_states(const sk_mqtt_change *change, sk_slice id, sk_buffer *out)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t wall_ms = keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_buffer name = {0};
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        sk_entity_stored_in(keyspace, id, key, &entity, &name);
        if (!sk_series_get(&store, sk_buffer_slice(&name), &series) || !series.filled) continue;
        sk_sample last;
        sk_wrong_date_last(keyspace, sk_buffer_slice(&name), &series, wall_ms, &last);
        sk_write_sized(out, key);
        sk_write_sized(out, sk_buffer_slice(&name));
        sk_write_sized(out, sk_slice_make(&last.value, sizeof last.value));
    }
    sk_buffer_deinit(&name);
}

// Otherwise the old sensor's "dry" would stand for a new one that has reported a leak already, or the reverse.
static void take_states(sk_mqtt_change *change, sk_slice id, const sk_buffer *states)
{
    for (sk_reader in = sk_reader_make(sk_buffer_slice(states)); sk_reader_left(&in);) {
        sk_slice key = sk_read_sized(&in);
        sk_slice series = sk_read_sized(&in);
        double value;
        memcpy(&value, sk_read_sized(&in).data, sizeof value);
        sk_entity_take_state(change, id, key, series, value);
    }
}

// `leaves_spare`: the hardware that gets the id `fresh` has been replaced.
static void exchange(sk_mqtt_change *change, sk_slice old, sk_slice fresh, bool leaves_spare)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer of_old = {0}, of_fresh = {0}, old_states = {0}, fresh_states = {0};
    (void)copy_announcements(keyspace, fresh, &of_fresh);
    (void)copy_announcements(keyspace, old, &of_old);
    list_states(change, old, &old_states);
    list_states(change, fresh, &fresh_states);
    exchange_ids(keyspace, old, fresh);
    mark_spare(keyspace, old, false);
    mark_spare(keyspace, fresh, leaves_spare);
    (void)sk_device_remove(change, fresh);
    sk_adoption_withdraw(change, old);
    sk_outputs_run_task(change, old); // outputs find their switches gone, and owe each cut-out to the new ones
    announce_as(change, old, &of_fresh);
    announce_as(change, fresh, &of_old);
    if (of_fresh.size) {
        SK_EACH_PART (part, keyspace, hooks[SK_PART_registry])
            ((const sk_registry_hooks *)part->hooks[SK_PART_registry])->returns(keyspace, old, 0);
    }
    take_states(change, old, &fresh_states);
    take_states(change, fresh, &old_states);
    sk_buffer *buffers[] = {&of_old, &of_fresh, &old_states, &fresh_states};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
}

// DEVICE REPLACE old new
void sk_run_device_replace(sk_command_call *call)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_slice old = call->argv[2], fresh = call->argv[3];
    if (!sk_device_call_is_home(call)) return;
    const char *error = call->context->level < SK_LEVEL_6 ? SK_ERR_NEEDS_LEVEL_6 : obstacle_of(keyspace, old, fresh);
    if (!error && !copy_announcements(keyspace, fresh, NULL))
        error = "ERR the new device's announcements are not retained";
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, keyspace, call->context);
    uint64_t deletion = sk_deletion_begin(keyspace, SK_BY_REPLACEMENT, (sk_slice){0}, (sk_slice){0});
    sk_trash_put(keyspace, &(sk_trash_item){deletion, SK_ITEM_DEVICE, old, .bytes = fresh});
    exchange(&change, old, fresh, true);
    sk_mqtt_finish(&change);
    sk_reply_simple(&call->reply, "OK");
}

// ---- Undoing a replacement ----

static bool is_among(sk_slice id, const sk_trash_item *replacement)
{
    return sk_slice_equal(id, replacement->name) || sk_slice_equal(id, replacement->bytes);
}

// The old hardware need not be announced any more.
const char *sk_replacement_obstacle(const sk_keyspace *keyspace, const sk_trash_item *item)
{
    sk_trash_item other;
    sk_device devices[2];
    for (sk_deletion later = {.id = UINT64_MAX};
         sk_deletion_before(keyspace, later.id, &later) && later.id > item->id;) {
        if (later.cause == SK_BY_REPLACEMENT && sk_trash_at(keyspace, later.id, SK_ITEM_DEVICE, 0, &other) &&
            (is_among(other.name, item) || is_among(other.bytes, item)))
            return "one of the two has been replaced since: undo that first";
    }
    sk_device_get(keyspace, item->name, &devices[0]);
    sk_device_get(keyspace, item->bytes, &devices[1]);
    if (sk_device_has_credential(&devices[0]) || sk_device_has_credential(&devices[1]))
        return "one of the two ids has been given a login since";
    if (sk_device_row_count(keyspace, SK_DEVICE_GROUP(WISH, item->bytes)))
        return "rules switch the old hardware under its present id: remove or change them first";
    if (!copy_announcements(keyspace, item->name, NULL) || !copy_announcements(keyspace, item->bytes, NULL))
        return "their announcements are not retained";
    return NULL;
}

void sk_replacement_undo(sk_mqtt_change *change, sk_slice old, sk_slice fresh)
{
    exchange(change, old, fresh, false);
}

// DEVICE WITHDRAWN
void sk_run_device_withdrawn(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    size_t begin = call->reply.out->size, count = 0;
    sk_former former;
    for (sk_slice at = {0}; count < LISTED_MAX && sk_announcer_next_former(call->keyspace, &at, &former);) {
        call->steps += SK_WORK_STEPS;
        sk_keyspace_pace(call->keyspace, 1);
        if (!former.name.size || is_announced(call->keyspace, former.id) ||
            sk_hardware_is_spare(call->keyspace, former.id) ||
            !sk_announcer_finds_series(call->keyspace, former.id, &(sk_slice){0}))
            continue;
        sk_reply_map(&call->reply, 2);
        sk_pair_bytes(&call->reply, "id", former.id);
        sk_pair_bytes(&call->reply, "name", former.name);
        count++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}
