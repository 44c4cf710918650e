// An item has the device's record, its presence, the version and state of each side of its twin, the desired state that waits since a restore, its orders,
// its entities, and the topics of its announcements.
#include "site/registry/state/removed.h"

#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/keyspace/trash.h"
#include "redis/part.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/publish.h"
#include "site/registry/state/adopt.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/unheard.h"
#include "site/registry/state/hooks.h"
#include "site/registry/state/order_rows.h"
#include "site/registry/state/query.h"
#include "site/registry/state/replacement.h"
#include "site/registry/state/restored.h"
#include "site/registry/state/twin_patch.h"

enum { DEVICES_AT_ONCE = 64 }; // decides outcomes
enum { WAS_UNHEARD = 128 };    // a flag in the byte of the presence; level 6

static void write_orders(sk_buffer *out, const sk_keyspace *keyspace, sk_slice id)
{
    sk_buffer orders = {0};
    sk_value row;
    bool keeps = !sk_orders_are_of_switches(keyspace, id); // no desired state could give those again
    for (sk_slice point = {0}; keeps && sk_device_row_after(keyspace, SK_DEVICE_IN(ORDER, id, point), &point, &row);) {
        sk_write_sized(&orders, point);
        sk_write_sized(&orders, row.bytes);
    }
    sk_write_sized(out, sk_buffer_slice(&orders));
    sk_buffer_deinit(&orders);
}

void sk_device_keep(sk_keyspace *keyspace, sk_slice id)
{
    sk_value record, waiting = {0};
    sk_buffer bytes = {0};
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(RECORD, id), &record)) return;
    sk_write_sized(&bytes, record.bytes);
    sk_presence presence = sk_presence_of(keyspace, id);
    unsigned flag = sk_unheard_get(keyspace, id, &(sk_unheard){0}) ? WAS_UNHEARD : 0;
    sk_write_u8(&bytes, (uint8_t)(flag + presence.state + (presence.by_will ? SK_PRESENCE_STATES : 0)));
    sk_twin twin = sk_twin_of(keyspace, id);
    for (enum sk_twin_side side = SK_TWIN_DESIRED; side <= SK_TWIN_REPORTED; side++) {
        sk_write_varint(&bytes, twin.version[side]);
        sk_write_sized(&bytes, twin.state[side]);
    }
    (void)sk_device_row_get(keyspace, SK_DEVICE_KEY(RESTORED, id), &waiting);
    sk_write_sized(&bytes, waiting.bytes);
    write_orders(&bytes, keyspace, id);
    sk_entities_write(&bytes, keyspace, id);
    for (sk_slice topic = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic), &topic, NULL);)
        sk_write_sized(&bytes, topic);
    uint64_t deletion = sk_deletion_join(keyspace, SK_BY_REMOVAL, SK_ITEM_DEVICE, id);
    sk_trash_put(keyspace, &(sk_trash_item){deletion, SK_ITEM_DEVICE, id, .bytes = sk_buffer_slice(&bytes)});
    sk_buffer_deinit(&bytes);
}

// ---- Bringing one back ----

// It may have announced itself again meanwhile. Which topic tells its presence is for its announcements to say.
static void restore_record(sk_mqtt_change *change, sk_slice id, sk_device old)
{
    sk_device present;
    sk_device_draft draft;
    sk_device_get(change->keyspace, id, &present);
    old.fields[SK_DEVICE_WATCHED] = present.fields[SK_DEVICE_WATCHED];
    old.fields[SK_DEVICE_TOLD] = present.fields[SK_DEVICE_TOLD];
    sk_device_draft_init(&draft, &old);
    sk_device_save(change, id, &draft);
    sk_device_draft_deinit(&draft);
    sk_adoption_review(change, id);
    if (old.fields[SK_DEVICE_DISABLED].size) return;
    uint64_t wall_ms = change->keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    SK_EACH_PART (part, change->keyspace, hooks[SK_PART_registry]) {
        const sk_registry_hooks *hooks = part->hooks[SK_PART_registry];
        hooks->returns(change->keyspace, id, 0);
        if (change->totals.level >= SK_LEVEL_6) hooks->restores(change->keyspace, id, wall_ms);
    }
}

// They wait, as a backup's do, until their desired state is back. So none that has ended is given again.
static void restore_orders(sk_mqtt_change *change, sk_slice id, sk_slice orders)
{
    sk_device device;
    if (!orders.size || !sk_device_get(change->keyspace, id, &device)) return;
    if (sk_orders_apply_to(&device)) sk_device_row_put(change->keyspace, SK_DEVICE_KEY(DECLARED, id), (sk_slice){0}, 0);
    for (sk_reader in = sk_reader_make(orders); sk_reader_left(&in) && !in.bad;) {
        sk_slice point = sk_read_sized(&in);
        sk_device_order order = sk_order_read(sk_read_sized(&in));
        order.is_waiting = order.state != SK_ORDER_NONE;
        sk_order_put(change, id, point, &order);
    }
}

// The versions go on, since firmware may pass over a desired state that is not newer than its last.
static void restore_twin(sk_mqtt_change *change, sk_slice id, sk_reader *in)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_twin old, present = sk_twin_of(keyspace, id);
    for (enum sk_twin_side side = SK_TWIN_DESIRED; side <= SK_TWIN_REPORTED; side++) {
        old.version[side] = sk_read_varint(in);
        old.state[side] = sk_read_sized(in);
    }
    sk_slice waiting = sk_read_sized(in);
    restore_orders(change, id, sk_read_sized(in));
    bool is_held = sk_restored_is_held(keyspace);
    if (is_held && !waiting.size) { // the trash may be as old as the backup
        waiting = old.state[SK_TWIN_DESIRED];
        old.state[SK_TWIN_DESIRED] = sk_slice_text("{}");
    }
    if (is_held && waiting.size > 2) sk_device_row_put(keyspace, SK_DEVICE_KEY(RESTORED, id), waiting, 0);
    if (old.version[SK_TWIN_REPORTED] && !present.version[SK_TWIN_REPORTED])
        sk_device_row_put(keyspace, SK_DEVICE_KEY(REPORTED, id), old.state[SK_TWIN_REPORTED],
                          old.version[SK_TWIN_REPORTED]);
    if (!old.version[SK_TWIN_DESIRED] || present.version[SK_TWIN_DESIRED]) return;
    sk_device_row_put(keyspace, SK_DEVICE_KEY(DESIRED, id), sk_slice_text("{}"), old.version[SK_TWIN_DESIRED]);
    sk_twin_restore(change, id, old.state[SK_TWIN_DESIRED]);
}

static void hear_again(sk_mqtt_change *change, sk_slice topic)
{
    sk_mqtt_retained said;
    if (sk_mqtt_retained_get(change->keyspace, NULL, topic, &said)) sk_adoption_hear_retained(change, said.bytes);
}

static void restore(sk_mqtt_change *change, sk_slice id, sk_slice bytes)
{
    sk_reader in = sk_reader_make(bytes);
    sk_device old = sk_device_read(sk_read_sized(&in));
    uint8_t byte = sk_read_u8(&in), stored = byte % WAS_UNHEARD;
    enum sk_presence_state state = (enum sk_presence_state)(stored % SK_PRESENCE_STATES);
    restore_record(change, id, old);
    restore_twin(change, id, &in);
    sk_entities_restore(change, id, &in);
    // Its removal has ended its connection. If it does not come back, people must hear of that.
    if (state == SK_PRESENCE_ONLINE && sk_device_every_s(&old)) state = SK_PRESENCE_SLEEPING;
    if (state == SK_PRESENCE_ONLINE) state = sk_device_has_login(&old) ? SK_PRESENCE_LOST : SK_PRESENCE_UNKNOWN;
    if (!old.fields[SK_DEVICE_TOLD].size && sk_device_get(change->keyspace, id, &(sk_device){0}) &&
        sk_presence_of(change->keyspace, id).state == SK_PRESENCE_UNKNOWN) {
        if (stored >= SK_PRESENCE_STATES) sk_presence_set_by_will(change, id, true);
        sk_presence_set(change, id, state, 0);
    }
    while (sk_reader_left(&in) && !in.bad) hear_again(change, sk_read_sized(&in));
    if (byte & WAS_UNHEARD) sk_unheard_follow_entities(change, id, false);
}

static const char *obstacle_of(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device present;
    if (sk_device_get(keyspace, id, &present) && present.fields[SK_DEVICE_KEPT].size)
        return "a device with this id has been added since";
    return sk_devices_are_full(keyspace) ? "the registry is full: raise the default space's memory-max" : NULL;
}

// DEVICE UNDO id [SKIP count]
void sk_run_device_undo(sk_command_call *call)
{
    sk_keyspace *keyspace = call->keyspace;
    int64_t number, skipped = 0;
    if (!sk_device_call_is_home(call) || !sk_call_integer_in(call, 2, 1, INT64_MAX, &number)) return;
    if (call->argc > 3 && !(((call->argc == 5 && sk_call_is(call, 3, "skip")) || sk_call_fail(call, SK_ERR_SYNTAX)) &&
                            sk_call_integer_in(call, 4, 0, INT32_MAX, &skipped)))
        return;
    uint64_t deletion = (uint64_t)number, at = (uint64_t)skipped;
    sk_deletion found;
    if (!sk_deletion_get(keyspace, deletion, &found) && !sk_call_fail(call, SK_ERR_NO_DELETION)) return;
    bool is_replacement = found.cause == SK_BY_REPLACEMENT;
    sk_mqtt_change change;
    sk_buffer id = {0}, bytes = {0};
    sk_trash_item item;
    sk_mqtt_change_begin_in(&change, keyspace, call->context);
    sk_reply_map(&call->reply, 2);
    sk_reply_text(&call->reply, "skipped");
    size_t begin = call->reply.out->size;
    for (int i = 0; i < DEVICES_AT_ONCE && sk_trash_at(keyspace, deletion, SK_ITEM_DEVICE, at, &item); i++) {
        const char *obstacle =
            is_replacement ? sk_replacement_obstacle(keyspace, &item) : obstacle_of(keyspace, item.name);
        if (obstacle) {
            sk_reply_array(&call->reply, 2);
            sk_reply_bulk(&call->reply, item.name);
            sk_reply_text(&call->reply, obstacle);
            at++;
            continue;
        }
        sk_buffer_set(&id, item.name);
        sk_buffer_set(&bytes, item.bytes);
        sk_trash_remove(keyspace, deletion, SK_ITEM_DEVICE, sk_buffer_slice(&id), false);
        (is_replacement ? sk_replacement_undo : restore)(&change, sk_buffer_slice(&id), sk_buffer_slice(&bytes));
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, (size_t)(at - (uint64_t)skipped));
    sk_pair_integer(&call->reply, "left", sk_minus(sk_deletion_count(keyspace, deletion, SK_ITEM_DEVICE), at));
    sk_mqtt_finish(&change);
    sk_buffer_deinit(&id);
    sk_buffer_deinit(&bytes);
}
