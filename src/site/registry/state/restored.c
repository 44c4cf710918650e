#include "site/registry/state/restored.h"

#include "base/json_patch.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/publish.h"
#include "site/registry/state/orders.h"
#include "site/registry/state/outputs.h"
#include "site/registry/state/queued_commands.h"
#include "site/registry/state/rollout.h"
#include "site/registry/state/twin_patch.h"

enum { PART_BYTES = 512 * 1024, DEVICE_BYTES = 512 }; // of one sk_restored_end; they decide outcomes

#define WHOLE_SITE SK_DEVICE_ROWS(HELD)

uint64_t sk_restored_devices(const sk_keyspace *keyspace)
{
    return sk_device_row_count(keyspace, SK_DEVICE_ROWS(RESTORED));
}

uint64_t sk_restored_rollouts(const sk_keyspace *keyspace)
{
    return sk_device_row_count(keyspace, SK_DEVICE_ROWS(HELD)) - sk_restored_is_held(keyspace);
}

// Moves `name`, which begins empty, on to the next row's. False: there is none, and `name` is freed.
static bool next_name(const sk_keyspace *keyspace, enum sk_device_row row, sk_buffer *name)
{
    sk_slice found;
    bool has = sk_device_row_after(keyspace, &(sk_device_key){.row = row, .name = sk_buffer_slice(name)}, &found, NULL);
    if (has) sk_buffer_set(name, found);
    else sk_buffer_deinit(name);
    return has;
}

// ---- Holding ----

static bool has_orders(const sk_keyspace *keyspace)
{
    sk_value row;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(DESIRED, id), &id, &row);) {
        if (row.bytes.size > 2) return true;
    }
    return sk_rollouts_in(keyspace, SK_ROLLOUT_RUNNING);
}

static void hold_twin(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer room = {0}, text = {0};
    sk_device_order order;
    sk_twin twin = sk_twin_whole(keyspace, id, &room); // the backup may be of a site that was still held
    sk_buffer_set(&text, twin.state[SK_TWIN_DESIRED]);
    if (text.size > 2) sk_device_row_put(keyspace, SK_DEVICE_KEY(RESTORED, id), sk_buffer_slice(&text), 0);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(DESIRED, id), sk_slice_text("{}"), twin.version[SK_TWIN_DESIRED]);
    for (int i = 0; i < 2; i++) {
        sk_buffer_clear(&text);
        sk_buffer_printf(&text, SK_DEVICE_TOPICS "%.*s/%s", (int)id.size, (const char *)id.data,
                         i ? "delta" : "desired");
        sk_mqtt_retained_remove(change, sk_buffer_slice(&text));
    }
    for (sk_buffer point = {0}; sk_order_next(keyspace, id, &point, &order);) {
        order.is_waiting = order.state != SK_ORDER_NONE;
        sk_order_put(change, id, sk_buffer_slice(&point), &order);
    }
    sk_buffer_deinit(&room);
    sk_buffer_deinit(&text);
}

// A command that was on its way at the time of the backup is long out of date.
static void forget_switching(sk_keyspace *keyspace)
{
    sk_mqtt_change change;
    for (sk_buffer id = {0}; next_name(keyspace, SK_DEVICE_ROW_DECLARED, &id);) {
        if (!sk_orders_are_of_switches(keyspace, sk_buffer_slice(&id))) continue;
        sk_mqtt_change_begin(&change, keyspace);
        sk_orders_forget(&change, sk_buffer_slice(&id));
        sk_mqtt_change_end(&change);
    }
}

void sk_restored_hold(sk_keyspace *keyspace, bool has_rules, bool is_fresh, sk_buffer *dropped)
{
    sk_queued_commands_drop(keyspace, is_fresh, dropped); // releasing publishes the whole desired state again
    forget_switching(keyspace);
    bool is_empty = sk_device_table(keyspace)->count == sk_device_row_count(keyspace, SK_DEVICE_ROWS(ADOPTION));
    if (is_empty || (!has_rules && !has_orders(keyspace))) return;
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    sk_device_row_put(keyspace, WHOLE_SITE, (sk_slice){0}, 0);
    for (sk_buffer name = {0}; next_name(keyspace, SK_DEVICE_ROW_ROLLOUT, &name);) {
        if (sk_rollout_suspend(&change, sk_buffer_slice(&name)))
            sk_device_row_put(keyspace, SK_DEVICE_KEY(HELD, sk_buffer_slice(&name)), (sk_slice){0}, 0);
    }
    for (sk_buffer id = {0}; next_name(keyspace, SK_DEVICE_ROW_DESIRED, &id);) hold_twin(&change, sk_buffer_slice(&id));
    sk_outputs_hold(&change, sk_restored_defer);
    sk_mqtt_change_end(&change);
}

// Appends the patch that does `first`, which may be none, and then `second`. Unlike a merge, it keeps their nulls.
static void append_both(sk_buffer *out, sk_slice first, sk_slice second)
{
    if (sk_json_type_of(first) != SK_JSON_OBJECT || sk_json_type_of(second) != SK_JSON_OBJECT) {
        sk_buffer_append_slice(out, second.size ? second : first);
        return;
    }
    sk_slice names[2] = {0}, values[2] = {0}, none = {0};
    bool has_first = sk_json_next(&first, &names[0], &values[0]),
         has_second = sk_json_next(&second, &names[1], &values[1]);
    sk_buffer_append_byte(out, '{');
    for (size_t count = 0; has_first || has_second; count++) {
        int order = !has_first ? 1 : !has_second ? -1 : sk_slice_compare(names[0], names[1]);
        if (count) sk_buffer_append_byte(out, ',');
        sk_buffer_append_slice(out, names[order > 0]);
        sk_buffer_append_byte(out, ':');
        append_both(out, order <= 0 ? values[0] : none, order >= 0 ? values[1] : none);
        if (order <= 0) has_first = sk_json_next(&first, &names[0], &values[0]);
        if (order >= 0) has_second = sk_json_next(&second, &names[1], &values[1]);
    }
    sk_buffer_append_byte(out, '}');
}

const char *sk_restored_defer(sk_keyspace *keyspace, sk_slice id, sk_slice patch)
{
    sk_buffer normal = {0}, both = {0};
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(DEFERRED, id), &row)) row = (sk_value){0};
    const char *error = sk_twin_read_patch(keyspace, id, patch, &normal);
    if (!error) append_both(&both, row.bytes, sk_buffer_slice(&normal));
    if (both.size > SK_TWIN_SIZE_MAX) error = SK_ERR_TWIN_SIZE;
    if (both.size > row.bytes.size && sk_devices_are_full(keyspace)) error = SK_ERR_DEVICES_FULL;
    if (!error) sk_device_row_put(keyspace, SK_DEVICE_KEY(DEFERRED, id), sk_buffer_slice(&both), 0);
    sk_buffer_deinit(&normal);
    sk_buffer_deinit(&both);
    return error;
}

// ---- Ending ----

static void end_rollouts(sk_keyspace *keyspace, const sk_command_context *context, bool gives)
{
    sk_mqtt_change change;
    sk_rollout rollout;
    sk_mqtt_change_begin_in(&change, keyspace, context);
    for (sk_buffer name = {0}; next_name(keyspace, SK_DEVICE_ROW_HELD, &name);) {
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(HELD, sk_buffer_slice(&name)));
        if (!gives || !sk_rollout_get(keyspace, sk_buffer_slice(&name), &rollout) || rollout.state != SK_ROLLOUT_PAUSED)
            continue;
        rollout.state = SK_ROLLOUT_RUNNING;
        sk_rollout_save(&change, sk_buffer_slice(&name), &rollout);
    }
    sk_mqtt_finish(&change);
}

// The rules' patch comes first, so that the device never hears of an older value that it replaces.
static const char *end_device(sk_mqtt_change *change, sk_slice id, bool gives, size_t *bytes)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer patch = {0}, room = {0};
    sk_value row;
    const char *error = NULL;
    gives = gives && sk_device_get(keyspace, id, &(sk_device){0});
    if (gives && sk_device_row_get(keyspace, SK_DEVICE_KEY(DEFERRED, id), &row)) {
        sk_buffer_set(&patch, row.bytes);
        error = sk_twin_desire(change, id, sk_buffer_slice(&patch), sk_giving_by(SK_GIVER_CAUSE));
    }
    sk_buffer_set(&patch, sk_twin_whole(keyspace, id, &room).state[SK_TWIN_DESIRED]);
    sk_buffer_set(&room, sk_twin_of(keyspace, id).state[SK_TWIN_DESIRED]);
    *bytes += DEVICE_BYTES + patch.size;
    if (gives && patch.size > SK_TWIN_SIZE_MAX) error = SK_ERR_TWIN_SIZE;
    if (!error) {
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(DEFERRED, id));
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(RESTORED, id));
        if (gives) sk_twin_restore(change, id, sk_buffer_slice(&patch));
        else sk_orders_follow(change, id, sk_buffer_slice(&patch), sk_buffer_slice(&room), false);
    }
    sk_buffer_deinit(&patch);
    sk_buffer_deinit(&room);
    return error;
}

// Rollouts go first, so that a device that was under way is not sent back to its old state for a moment.
const char *sk_restored_end(sk_keyspace *keyspace, const sk_command_context *context, bool gives, sk_buffer *id)
{
    const char *error = NULL;
    sk_mqtt_change change;
    end_rollouts(keyspace, context, gives);
    sk_mqtt_change_begin_in(&change, keyspace, context);
    for (size_t bytes = 0; !error && bytes < PART_BYTES;) {
        sk_slice first;
        if (!sk_device_row_from(keyspace, SK_DEVICE_ROWS(DEFERRED), &first, NULL) &&
            !sk_device_row_from(keyspace, SK_DEVICE_ROWS(RESTORED), &first, NULL)) {
            sk_device_row_remove(keyspace, WHOLE_SITE);
            sk_outputs_follow_restore(&change, gives);
            break;
        }
        sk_buffer_set(id, first);
        error = end_device(&change, sk_buffer_slice(id), gives, &bytes);
    }
    sk_mqtt_finish(&change);
    return error;
}
