#include "site/registry/state/twin.h"

#include <inttypes.h>
#include "base/json_patch.h"
#include "base/json_write.h"
#include "base/level.h"
#include "site/registry/state/output_rows.h"

static sk_device_key key_of(sk_slice id, enum sk_twin_side side)
{
    return (sk_device_key){.row = side == SK_TWIN_DESIRED ? SK_DEVICE_ROW_DESIRED : SK_DEVICE_ROW_REPORTED, .name = id};
}

sk_twin sk_twin_of(const sk_keyspace *keyspace, sk_slice id)
{
    sk_twin twin = {0};
    for (enum sk_twin_side side = SK_TWIN_DESIRED; side <= SK_TWIN_REPORTED; side++) {
        sk_device_key key = key_of(id, side);
        sk_value row;
        bool found = sk_device_row_get(keyspace, &key, &row);
        twin.state[side] = found ? row.bytes : sk_slice_text("{}");
        twin.version[side] = found ? row.meta : 0;
    }
    return twin;
}

sk_twin sk_twin_whole(const sk_keyspace *keyspace, sk_slice id, sk_buffer *room)
{
    sk_twin twin = sk_twin_of(keyspace, id);
    sk_value waiting;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(RESTORED, id), &waiting)) return twin;
    sk_json_merge(room, waiting.bytes, twin.state[SK_TWIN_DESIRED]);
    twin.state[SK_TWIN_DESIRED] = sk_buffer_slice(room);
    return twin;
}

sk_twin sk_twin_shown(const sk_keyspace *keyspace, unsigned level, sk_slice id, sk_buffer *room)
{
    return keyspace->querying || level >= SK_LEVEL_5 ? sk_twin_whole(keyspace, id, room) : sk_twin_of(keyspace, id);
}

const char *sk_twin_read_patch(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_buffer *out)
{
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(RECORD, id), &(sk_value){0})) return "ERR no such device";
    if (patch.size > SK_TWIN_SIZE_MAX) return "ERR a patch has 32 KiB at most";
    if (!sk_json_read(patch, &patch)) return "ERR the patch is not JSON, or is nested more than 32 deep";
    if (sk_json_type_of(patch) != SK_JSON_OBJECT) return "ERR the patch must be a JSON object";
    sk_json_normalize(out, patch);
    return NULL;
}

const char *sk_twin_merge(const sk_keyspace *keyspace, sk_slice id, sk_slice state, sk_slice patch, sk_buffer *out)
{
    sk_buffer normal = {0};
    const char *error = sk_twin_read_patch(keyspace, id, patch, &normal);
    if (error) return error;
    sk_json_merge(out, state, sk_buffer_slice(&normal));
    sk_buffer_deinit(&normal);
    return out->size > SK_TWIN_SIZE_MAX ? SK_ERR_TWIN_SIZE : NULL;
}

bool sk_twin_has(const sk_keyspace *keyspace, sk_slice id, enum sk_twin_side side, sk_slice patch)
{
    sk_buffer merged = {0};
    sk_slice state = sk_twin_of(keyspace, id).state[side];
    bool has = !sk_twin_merge(keyspace, id, state, patch, &merged) && sk_slice_equal(state, sk_buffer_slice(&merged));
    sk_buffer_deinit(&merged);
    return has;
}

bool sk_twin_meets(sk_slice reported, sk_slice wanted, bool by_value)
{
    sk_buffer lacking = {0};
    sk_json_lacking(&lacking, wanted, reported, by_value);
    bool meets = lacking.size == 2;
    sk_buffer_deinit(&lacking);
    return meets;
}

static void publish(sk_mqtt_change *change, sk_slice id, const char *leaf, uint64_t version, sk_slice state,
                    bool retain)
{
    sk_buffer payload = {0};
    sk_buffer_printf(&payload, "{\"version\":%" PRIu64 ",\"state\":", version);
    sk_buffer_append_slice(&payload, state);
    sk_buffer_append_byte(&payload, '}');
    sk_device_publish(change, id, leaf, sk_buffer_slice(&payload), retain);
    sk_buffer_deinit(&payload);
}

static sk_slice firmware_in(sk_slice reported)
{
    sk_slice value = sk_json_member(reported, sk_slice_text("firmware"));
    if (sk_json_type_of(value) == SK_JSON_OBJECT) value = sk_json_member(value, sk_slice_text("version"));
    bool is_version = sk_json_type_of(value) == SK_JSON_STRING || sk_json_type_of(value) == SK_JSON_NUMBER;
    return is_version ? value : (sk_slice){0};
}

// Else lists and searches would show the old version after an update.
static void describe_firmware(sk_mqtt_change *change, sk_slice id, sk_slice version)
{
    sk_device device;
    sk_device_draft draft;
    sk_buffer text = {0};
    sk_device_get(change->keyspace, id, &device);
    sk_device_draft_init(&draft, &device);
    sk_json_append_unquoted(&text, version);
    if (!sk_device_draft_edit(&draft, (sk_slice[]){sk_slice_text("firmware"), sk_buffer_slice(&text)}, 2, &(size_t){0}))
        sk_device_save(change, id, &draft);
    sk_device_draft_deinit(&draft);
    sk_buffer_deinit(&text);
}

void sk_twin_replace(sk_mqtt_change *change, sk_slice id, enum sk_twin_side side, sk_slice state)
{
    sk_twin twin = sk_twin_of(change->keyspace, id);
    if (sk_slice_equal(twin.state[side], state)) return;
    bool desires = side == SK_TWIN_DESIRED, by_value = change->totals.level >= SK_LEVEL_4;
    sk_slice firmware = desires || change->totals.level < SK_LEVEL_4 ? (sk_slice){0} : firmware_in(state);
    bool is_updated = firmware.size && !sk_slice_equal(firmware, firmware_in(twin.state[side]));
    sk_buffer old_delta = {0}, delta = {0};
    sk_json_lacking(&old_delta, twin.state[SK_TWIN_DESIRED], twin.state[SK_TWIN_REPORTED], by_value);
    twin.state[side] = state;
    sk_json_lacking(&delta, twin.state[SK_TWIN_DESIRED], twin.state[SK_TWIN_REPORTED], by_value);
    sk_device_key key = key_of(id, side);
    sk_device_row_put(change->keyspace, &key, state, ++twin.version[side]);
    publish(change, id, desires ? "desired" : "reported", twin.version[side], state, desires);
    if (!sk_slice_equal(sk_buffer_slice(&old_delta), sk_buffer_slice(&delta)))
        publish(change, id, "delta", twin.version[SK_TWIN_DESIRED], sk_buffer_slice(&delta), true);
    if (is_updated) describe_firmware(change, id, firmware);
    if (!desires) sk_device_tell_rollout(change, id);
    if (!desires) sk_outputs_wake(change, id);
    sk_buffer_deinit(&old_delta);
    sk_buffer_deinit(&delta);
}

// Appends the members of the object `old` that `patch` does not name. Both are in normal form.
static void append_others(sk_buffer *out, sk_slice old, sk_slice patch)
{
    sk_slice name, value, new_name, new_value;
    bool has_new = sk_json_next(&patch, &new_name, &new_value);
    sk_buffer_append_byte(out, '{');
    for (size_t first = out->size; sk_json_next(&old, &name, &value);) {
        while (has_new && sk_slice_compare(new_name, name) < 0) has_new = sk_json_next(&patch, &new_name, &new_value);
        bool is_named = has_new && sk_slice_equal(new_name, name);
        if (is_named && (sk_json_type_of(value) != SK_JSON_OBJECT || sk_json_type_of(new_value) != SK_JSON_OBJECT))
            continue;
        size_t begin = out->size;
        if (begin > first) sk_buffer_append_byte(out, ',');
        sk_buffer_append_slice(out, name);
        sk_buffer_append_byte(out, ':');
        if (is_named) append_others(out, value, new_value);
        else sk_buffer_append_slice(out, value);
        if (is_named && out->data[out->size - 2] == '{') out->size = begin;
    }
    sk_buffer_append_byte(out, '}');
}

static void supersede(sk_keyspace *keyspace, const sk_device_key *waiting, sk_slice patch)
{
    sk_value row;
    sk_buffer normal = {0}, rest = {0};
    if (!sk_device_row_get(keyspace, waiting, &row) || sk_twin_read_patch(keyspace, waiting->name, patch, &normal))
        return;
    append_others(&rest, row.bytes, sk_buffer_slice(&normal));
    if (rest.size > 2) sk_device_row_put(keyspace, waiting, sk_buffer_slice(&rest), 0);
    else sk_device_row_remove(keyspace, waiting);
    sk_buffer_deinit(&normal);
    sk_buffer_deinit(&rest);
}

void sk_twin_supersede(sk_keyspace *keyspace, sk_slice id, sk_slice patch)
{
    supersede(keyspace, SK_DEVICE_KEY(RESTORED, id), patch);
    supersede(keyspace, SK_DEVICE_KEY(DEFERRED, id), patch);
}

void sk_twin_drop_deferred(sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(DEFERRED, id), &(sk_value){0})) return;
    sk_buffer patch = {0};
    sk_buffer_append_byte(&patch, '{');
    sk_json_append_string(&patch, key, SK_JSON_SHORTEST);
    sk_buffer_append_text(&patch, ":null}");
    supersede(keyspace, SK_DEVICE_KEY(DEFERRED, id), sk_buffer_slice(&patch));
    sk_buffer_deinit(&patch);
}
