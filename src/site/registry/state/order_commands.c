// DEVICE ORDERS, DEVICE CHECK and DEVICE RELEASE (docs/manual/orders.md).
#include "base/json_read.h"
#include "base/phrases.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/registry/state/output_replies.h"
#include "site/registry/state/query.h"
#include "site/registry/state/restored.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/twin.h"

enum { LISTED_MAX = 10000, NAMES_SHOWN_SIZE = 120 };

// ---- Listing ----

static size_t reply_orders(sk_command_call *call, sk_slice id)
{
    sk_reply *reply = &call->reply;
    sk_device_order order;
    size_t count = 0;
    for (sk_buffer point = {0}; sk_order_next(call->keyspace, id, &point, &order);) {
        call->steps += SK_WORK_STEPS;
        if (!order.state || order.is_waiting) continue;
        count++;
        sk_reply_map(reply, 9);
        sk_pair_bytes(reply, "id", id);
        sk_pair_bytes(reply, "point", sk_buffer_slice(&point));
        sk_pair_text(reply, "value", order.value);
        sk_pair_text(reply, "mode", sk_order_mode_name(order.terms.mode));
        sk_pair_text(reply, "state", sk_order_state_name(order.state));
        sk_pair_integer(reply, "given", (uint64_t)sk_call_wall_of(call, order.given_ms));
        sk_pair_integer(reply, "writes", order.writes);
        sk_pair_integer(reply, "write-backs", order.write_backs);
        sk_pair_text(reply, "why",
                     *order.why || !order.conflict_ends_ms ? order.why
                                                           : "it was changed at the device, and is written back");
    }
    sk_keyspace_pace(call->keyspace, 1 + 4 * count);
    return count;
}

static size_t reply_waiting(sk_command_call *call, sk_slice id, enum sk_device_row row, sk_slice patch)
{
    sk_reply_map(&call->reply, 3);
    sk_pair_bytes(&call->reply, "id", id);
    sk_pair_text(&call->reply, "from", row == SK_DEVICE_ROW_RESTORED ? "backup" : "rule");
    sk_pair_bytes(&call->reply, "patch", patch);
    call->steps += SK_WORK_STEPS;
    sk_keyspace_pace(call->keyspace, 1 + patch.size / SK_WORK_BYTES);
    return 1;
}

static size_t reply_owed(sk_command_call *call, sk_slice id)
{
    sk_buffer patch = {0};
    size_t count = sk_outputs_append_owed(call->keyspace, id, &patch)
                       ? reply_waiting(call, id, SK_DEVICE_ROW_DEFERRED, sk_buffer_slice(&patch))
                       : 0;
    sk_buffer_deinit(&patch);
    return count;
}

// For the device that the command names, or for all. Without `reply_device` the row is a patch that waits.
// Returns how many items that gave.
static size_t reply_rows(sk_command_call *call, enum sk_device_row row,
                         size_t (*reply_device)(sk_command_call *call, sk_slice id), bool *is_cut)
{
    sk_device_key key = {.row = row, .name = call->argc == 3 ? call->argv[2] : (sk_slice){0}};
    sk_value value;
    size_t count = 0;
    bool has = call->argc == 3 ? sk_device_row_get(call->keyspace, &key, &value)
                               : sk_device_row_after(call->keyspace, &key, &key.name, &value);
    while (has && count < LISTED_MAX && !call->reply.over) {
        count += reply_device ? reply_device(call, key.name) : reply_waiting(call, key.name, row, value.bytes);
        has = call->argc == 2 && sk_device_row_after(call->keyspace, &key, &key.name, &value);
    }
    *is_cut |= has;
    return count;
}

// DEVICE ORDERS [id]
void sk_run_device_orders(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    bool is_cut = false;
    if (!sk_device_call_is_home(call) || (call->argc > 3 && !sk_call_fail(call, SK_ERR_SYNTAX))) return;
    if (call->argc == 3 && !sk_device_get(call->keyspace, call->argv[2], &(sk_device){0})) {
        sk_reply_error(reply, "ERR no such device");
        return;
    }
    bool has_outputs = sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(WISHED)) > 0; // never below level 6
    sk_reply_map(reply, 5U + has_outputs);
    sk_pair_integer(reply, "held", sk_restored_is_held(call->keyspace));
    sk_reply_text(reply, "orders");
    size_t begin = reply->out->size, count = reply_rows(call, SK_DEVICE_ROW_DECLARED, reply_orders, &is_cut);
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
    sk_reply_text(reply, "waiting");
    begin = reply->out->size;
    count = reply_rows(call, SK_DEVICE_ROW_RESTORED, NULL, &is_cut);
    count += reply_rows(call, SK_DEVICE_ROW_DEFERRED, NULL, &is_cut);
    if (sk_restored_is_held(call->keyspace)) count += reply_rows(call, SK_DEVICE_ROW_WISHED, reply_owed, &is_cut);
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
    sk_reply_text(reply, "rollouts");
    sk_reply_array(reply, call->argc == 2 ? (size_t)sk_restored_rollouts(call->keyspace) : 0);
    for (sk_slice name = {0};
         call->argc == 2 && sk_device_row_after(call->keyspace, SK_DEVICE_KEY(HELD, name), &name, NULL);)
        sk_reply_bulk(reply, name);
    is_cut |= call->argc == 2 && sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(WISHED)) > LISTED_MAX;
    sk_pair_integer(reply, "more", is_cut);
    if (!has_outputs) return;
    sk_reply_text(reply, "outputs");
    begin = reply->out->size;
    count = reply_rows(call, SK_DEVICE_ROW_WISHED, sk_outputs_reply, &is_cut);
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
}

// ---- Checking ----

static void append_names(const sk_keyspace *keyspace, sk_slice id, sk_buffer *out)
{
    size_t begin = out->size;
    for (sk_slice point = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(ORDER, id, point), &point, NULL);) {
        bool is_long = out->size - begin > NAMES_SHOWN_SIZE;
        if (out->size > begin) sk_buffer_append_text(out, ", ");
        sk_buffer_append_slice(out, is_long ? sk_slice_text("...") : point);
        if (is_long) return;
    }
    if (out->size == begin) sk_buffer_append_text(out, "none");
}

// Fills the empty `out`. False: nothing is wrong.
static bool find_fault(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value, sk_buffer *out)
{
    sk_device_order order;
    sk_json_append_unquoted(out, name);
    if (sk_switch_exists(keyspace, id, sk_buffer_slice(out))) {
        sk_switch_word(value, order.value);
        if (sk_switch_has_command(keyspace, id, sk_buffer_slice(out), order.value, order.why)) return false;
        sk_buffer_printf(out, ": %s", order.why);
        return true;
    }
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(DECLARED, id), &(sk_value){0}) ||
        sk_orders_are_of_switches(keyspace, id))
        return false;
    if (!sk_order_get(keyspace, id, sk_buffer_slice(out), &order)) {
        sk_buffer_append_text(out, SK_PHRASE_NO_SET_POINT);
        append_names(keyspace, id, out);
        return true;
    }
    *sk_slice_put((uint8_t *)order.value, sk_order_value(value)) = 0;
    if (sk_order_check(&order.terms, order.value, &(double){0}, order.why)) return false;
    sk_buffer_printf(out, ": %s", order.why);
    return true;
}

// DEVICE CHECK id patch
void sk_run_device_check(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    sk_slice id = call->argv[2];
    sk_buffer patch = {0}, fault = {0};
    const char *error = sk_twin_read_patch(call->keyspace, id, call->argv[3], &patch);
    size_t begin = call->reply.out->size, count = 0;
    for (sk_slice rest = sk_buffer_slice(&patch), name, value; !error && sk_json_next(&rest, &name, &value);) {
        sk_buffer_clear(&fault);
        call->steps += SK_WORK_STEPS;
        if (sk_json_type_of(value) == SK_JSON_NULL || !find_fault(call->keyspace, id, name, value, &fault)) continue;
        sk_reply_bulk(&call->reply, sk_buffer_slice(&fault));
        count++;
    }
    if (error) sk_reply_error(&call->reply, error);
    else sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
    sk_buffer_deinit(&patch);
    sk_buffer_deinit(&fault);
}

// ---- Releasing ----

// DEVICE RELEASE [DISCARD]
void sk_run_device_release(sk_command_call *call)
{
    bool gives = call->argc == 2;
    if (!sk_device_call_is_home(call)) return;
    if (call->context->level < SK_LEVEL_5) {
        sk_reply_error(&call->reply, "ERR this needs level 5: NODE LEVEL RAISE");
        return;
    }
    if (!gives && (call->argc > 3 || !sk_call_is(call, 2, "discard"))) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    sk_buffer id = {0};
    const char *error =
        sk_restored_is_held(call->keyspace) ? sk_restored_end(call->keyspace, call->context, gives, &id) : NULL;
    if (error) sk_reply_errorf(&call->reply, "%s, at the device '%.*s'", error, SK_QUOTED(sk_buffer_slice(&id)));
    else sk_reply_integer(&call->reply, sk_restored_is_held(call->keyspace));
    sk_buffer_deinit(&id);
}
