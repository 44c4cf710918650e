// A task is named by a device's id, to look at that device, or by a tilde and a rollout's name, to begin more devices.
#include "site/registry/state/rollout.h"

#include "base/assert.h"
#include "base/json_patch.h"
#include "base/level.h"
#include "base/words.h"
#include "site/registry/state/twin_patch.h"

#define ERROR_MEMBER "rollout_error"

enum { DEVICE_COST = 64, BYTES_PER_COST = 32, REASON_MAX = 200, OUTAGE_MS = 30000 }; // they decide outcomes

// ---- Rows ----

// A name that outlasts changes of the table, with room for one more byte.
typedef struct word {
    uint8_t bytes[SK_DEVICE_WORD_MAX + 1];
} word;

static sk_slice copy(word *out, sk_slice text)
{
    SK_ASSERT(text.size && text.size <= SK_DEVICE_WORD_MAX);
    return sk_slice_make(memcpy(out->bytes, text.data, text.size), text.size);
}

static sk_slice marked(word *out, uint8_t mark, sk_slice name)
{
    SK_ASSERT(name.size && name.size <= SK_DEVICE_WORD_MAX);
    out->bytes[0] = mark;
    memcpy(out->bytes + 1, name.data, name.size);
    return sk_slice_make(out->bytes, name.size + 1);
}

typedef struct member_key {
    sk_device_key key;
    word group;
} member_key;

static const sk_device_key *spell(member_key *out, sk_slice name, uint64_t stage, sk_slice id)
{
    out->key = *SK_DEVICE_IN(MEMBER, marked(&out->group, (uint8_t)('0' + stage), name), id);
    return &out->key;
}

#define MEMBER(name, stage, id) spell(&(member_key){0}, name, stage, id)

bool sk_rollout_get(const sk_keyspace *keyspace, sk_slice name, sk_rollout *out)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(ROLLOUT, name), &row)) return false;
    sk_reader reader = sk_reader_make(row.bytes);
    out->state = (enum sk_rollout_state)(row.meta % (SK_ROLLOUT_DONE + 1));
    out->parallel = sk_read_varint(&reader);
    out->timeout_s = sk_read_varint(&reader);
    out->failures_max = sk_read_varint(&reader);
    out->forgiven = sk_read_varint(&reader);
    out->started_ms = sk_read_varint(&reader);
    out->patch = sk_read_sized(&reader);
    out->trial_s = sk_reader_left(&reader) ? sk_read_varint(&reader) : 0;
    return true;
}

static void put_rollout(sk_keyspace *keyspace, sk_slice name, const sk_rollout *rollout)
{
    const uint64_t numbers[] = {rollout->parallel, rollout->timeout_s, rollout->failures_max, rollout->forgiven,
                                rollout->started_ms};
    sk_buffer bytes = {0};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sk_write_varint(&bytes, numbers[i]);
    sk_write_sized(&bytes, rollout->patch);
    if (rollout->trial_s) sk_write_varint(&bytes, rollout->trial_s);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(ROLLOUT, name), sk_buffer_slice(&bytes), rollout->state);
    sk_buffer_deinit(&bytes);
}

uint64_t sk_rollout_count(const sk_keyspace *keyspace, sk_slice name, enum sk_rollout_stage stage)
{
    return sk_device_row_count(keyspace, MEMBER(name, stage, (sk_slice){0}));
}

uint64_t sk_rollout_failures(const sk_keyspace *keyspace, sk_slice name)
{
    uint64_t sum = 0;
    for (enum sk_rollout_stage stage = SK_STAGE_FAILED; stage <= SK_STAGE_LOST; stage++)
        sum += sk_rollout_count(keyspace, name, stage);
    return sum;
}

static uint64_t pending_count(const sk_keyspace *keyspace, sk_slice name)
{
    uint64_t sum = 0;
    for (enum sk_rollout_stage stage = 0; stage < SK_STAGE_DONE; stage++)
        sum += sk_rollout_count(keyspace, name, stage);
    return sum;
}

bool sk_rollout_next(const sk_keyspace *keyspace, sk_slice name, enum sk_rollout_stage stage, sk_slice *id,
                     sk_value *row)
{
    return sk_device_row_after(keyspace, MEMBER(name, stage, *id), id, row);
}

uint64_t sk_rollouts_in(const sk_keyspace *keyspace, enum sk_rollout_state state)
{
    uint64_t count = 0;
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(ROLLOUT, name), &name, &row);)
        count += row.meta == state;
    return count;
}

// ---- One device ----

typedef struct participant {
    sk_mqtt_change *change;
    sk_slice name, id;
    enum sk_rollout_stage stage;
} participant;

static void enter(sk_keyspace *keyspace, const participant *one, sk_slice bytes, uint64_t deadline_ms)
{
    sk_device_row_put(keyspace, MEMBER(one->name, one->stage, one->id), bytes, deadline_ms);
    if (one->stage < SK_STAGE_DONE) sk_device_row_put(keyspace, SK_DEVICE_KEY(PENDING, one->id), one->name, one->stage);
}

static bool is_updated(const participant *one)
{
    sk_value row;
    return sk_device_row_get(one->change->keyspace, SK_DEVICE_KEY(UPDATED, one->id), &row) &&
           sk_slice_equal(row.bytes, one->name);
}

static void leave(const participant *one)
{
    sk_keyspace *keyspace = one->change->keyspace;
    sk_value row;
    if (sk_device_row_get(keyspace, MEMBER(one->name, one->stage, one->id), &row))
        sk_mqtt_plan(one->change, SK_MQTT_TASK_ROLLOUT, one->id, row.meta, 0);
    sk_device_row_remove(keyspace, MEMBER(one->name, one->stage, one->id));
    if (is_updated(one)) sk_device_row_remove(keyspace, SK_DEVICE_KEY(UPDATED, one->id));
    if (one->stage < SK_STAGE_DONE) sk_device_row_remove(keyspace, SK_DEVICE_KEY(PENDING, one->id));
}

static void move(participant *one, enum sk_rollout_stage stage, sk_slice bytes, uint64_t deadline_ms)
{
    leave(one);
    one->stage = stage;
    enter(one->change->keyspace, one, bytes, deadline_ms);
    sk_mqtt_plan(one->change, SK_MQTT_TASK_ROLLOUT, one->id, 0, deadline_ms);
}

// One that has no login of its own may be served by a gateway or a program, and never has a presence.
static bool is_away(const sk_keyspace *keyspace, sk_slice id, const sk_device *device)
{
    enum sk_presence_state state = sk_presence_of(keyspace, id).state;
    if (state == SK_PRESENCE_OFFLINE || state == SK_PRESENCE_LOST || device->fields[SK_DEVICE_DISABLED].size)
        return true;
    return state == SK_PRESENCE_UNKNOWN && sk_device_has_credential(device) && !device->fields[SK_DEVICE_VIA].size;
}

static bool reports(const sk_keyspace *keyspace, sk_slice id, sk_slice patch)
{
    sk_buffer wanted = {0};
    sk_json_merge(&wanted, (sk_slice){0}, patch); // without its nulls
    bool has = sk_twin_meets(sk_twin_of(keyspace, id).state[SK_TWIN_REPORTED], sk_buffer_slice(&wanted), true);
    sk_buffer_deinit(&wanted);
    return has;
}

// Appends the patch that undoes `patch` on `old`. All are in normal form, so members come in the order of their names.
static void append_undo(sk_buffer *out, sk_slice patch, sk_slice old)
{
    if (sk_json_type_of(patch) != SK_JSON_OBJECT || sk_json_type_of(old) != SK_JSON_OBJECT) {
        sk_buffer_append_slice(out, old.size ? old : sk_slice_text("null"));
        return;
    }
    sk_slice old_name, old_value, name, value;
    bool has_old = sk_json_next(&old, &old_name, &old_value);
    sk_buffer_append_byte(out, '{');
    for (size_t count = 0; sk_json_next(&patch, &name, &value); count++) {
        while (has_old && sk_slice_compare(old_name, name) < 0) has_old = sk_json_next(&old, &old_name, &old_value);
        if (count) sk_buffer_append_byte(out, ',');
        sk_buffer_append_slice(out, name);
        sk_buffer_append_byte(out, ':');
        append_undo(out, value, has_old && sk_slice_equal(old_name, name) ? old_value : (sk_slice){0});
    }
    sk_buffer_append_byte(out, '}');
}

// Otherwise the device would go on trying, or begin much later, beside those that are counted as under way.
// What somebody else has desired meanwhile stays.
static void take_back(const participant *one, sk_slice patch)
{
    sk_keyspace *keyspace = one->change->keyspace;
    sk_value row;
    if (!sk_twin_has(keyspace, one->id, SK_TWIN_DESIRED, patch) ||
        !sk_device_row_get(keyspace, MEMBER(one->name, one->stage, one->id), &row))
        return;
    sk_buffer undo = {0};
    sk_buffer_append_slice(&undo, row.bytes);
    sk_twin_restore(one->change, one->id, sk_buffer_slice(&undo));
    sk_buffer_deinit(&undo);
}

// A sleeper needs one period to hear of it, and may report in the next.
static uint64_t deadline_of(const sk_keyspace *keyspace, const sk_rollout *rollout, const sk_device *device)
{
    return keyspace->clock_ms + (rollout->timeout_s + UINT64_C(2) * sk_device_every_s(device)) * 1000;
}

static void begin(participant *one, const sk_rollout *rollout)
{
    sk_keyspace *keyspace = one->change->keyspace;
    sk_device device;
    if (!sk_device_get(keyspace, one->id, &device)) {
        leave(one);
        return;
    }
    bool has_it = reports(keyspace, one->id, rollout->patch);
    if (!has_it && is_away(keyspace, one->id, &device)) {
        move(one, SK_STAGE_AWAY, (sk_slice){0}, 0);
        return;
    }
    uint64_t deadline_ms = deadline_of(keyspace, rollout, &device);
    sk_buffer undo = {0}, room = {0};
    sk_twin twin = one->change->totals.level >= SK_LEVEL_5 ? sk_twin_whole(keyspace, one->id, &room)
                                                           : sk_twin_of(keyspace, one->id);
    append_undo(&undo, rollout->patch, twin.state[SK_TWIN_DESIRED]);
    sk_buffer_deinit(&room);
    // The same error as last time must count as a new one.
    sk_twin_patch(one->change, one->id, SK_TWIN_REPORTED, sk_slice_text("{\"" ERROR_MEMBER "\":null}"));
    const char *error = sk_devices_are_full(keyspace) && !has_it
                            ? SK_ERR_DEVICES_FULL
                            : sk_twin_patch(one->change, one->id, SK_TWIN_DESIRED, rollout->patch);
    if (error) move(one, SK_STAGE_FAILED, sk_slice_text(error), 0);
    else if (has_it) move(one, SK_STAGE_DONE, (sk_slice){0}, 0);
    else move(one, SK_STAGE_UNDER_WAY, sk_buffer_slice(&undo), deadline_ms);
    sk_buffer_deinit(&undo);
}

// Firmware that clears the member may write "", false or 0 in place of null.
static bool read_error(const sk_keyspace *keyspace, sk_slice id, sk_buffer *reason)
{
    sk_slice error = sk_json_member(sk_twin_of(keyspace, id).state[SK_TWIN_REPORTED], sk_slice_text(ERROR_MEMBER));
    if (!error.size || sk_text_is_among(error, "\"\" false 0")) return false;
    sk_json_append_unquoted(reason, error);
    if (reason->size <= REASON_MAX) return true;
    for (reason->size = REASON_MAX; reason->size && (reason->data[reason->size] & 0xc0) == 0x80;) reason->size--;
    return true;
}

static void prolong(participant *one, sk_slice undo, uint64_t deadline_ms)
{
    sk_buffer kept = {0};
    sk_buffer_append_slice(&kept, undo);
    move(one, SK_STAGE_UNDER_WAY, sk_buffer_slice(&kept), deadline_ms);
    sk_buffer_deinit(&kept);
}

// Moves a device that has reported the patch. It keeps what would undo that.
static void watch(participant *one, enum sk_rollout_stage stage, sk_slice undo, uint64_t deadline_ms)
{
    sk_buffer kept = {0};
    sk_buffer_append_slice(&kept, undo);
    move(one, stage, sk_buffer_slice(&kept), deadline_ms);
    sk_device_row_put(one->change->keyspace, SK_DEVICE_KEY(UPDATED, one->id), one->name, 0);
    sk_buffer_deinit(&kept);
}

// A sleeper is missed only after two and a half of its periods.
static void begin_trial(participant *one, const sk_rollout *rollout, const sk_device *device, sk_slice undo)
{
    uint64_t trial_ms = (rollout->trial_s + UINT64_C(3) * sk_device_every_s(device)) * 1000;
    if (rollout->trial_s) watch(one, SK_STAGE_UNDER_WAY, undo, one->change->keyspace->clock_ms + trial_ms);
    else watch(one, SK_STAGE_DONE, undo, 0);
}

// It is on trial, or done. A device of which something else has been desired since does not fall back by obeying.
static void judge_updated(participant *one, const sk_rollout *rollout, const sk_device *device)
{
    sk_keyspace *keyspace = one->change->keyspace;
    sk_buffer reason = {0};
    sk_value row = {0};
    sk_device_row_get(keyspace, MEMBER(one->name, one->stage, one->id), &row);
    bool is_over = one->stage == SK_STAGE_UNDER_WAY && keyspace->clock_ms >= row.meta;
    if (sk_twin_has(keyspace, one->id, SK_TWIN_DESIRED, rollout->patch) && !read_error(keyspace, one->id, &reason) &&
        !reports(keyspace, one->id, rollout->patch))
        sk_buffer_append_text(&reason, "it reported the new state, and then fell back");
    if (!reason.size && is_over && keyspace->clock_ms >= row.meta + OUTAGE_MS) {
        begin_trial(one, rollout, device, row.bytes);
    } else if (reason.size || (is_over && is_away(keyspace, one->id, device))) {
        take_back(one, rollout->patch);
        move(one, reason.size ? SK_STAGE_FAILED : SK_STAGE_LOST, sk_buffer_slice(&reason), 0);
    } else if (is_over) {
        watch(one, SK_STAGE_DONE, row.bytes, 0);
    }
    sk_buffer_deinit(&reason);
}

// A device restarts for an update, and its node may die. So being lost counts only when its time is up.
static void judge(participant *one, const sk_rollout *rollout, const sk_device *device)
{
    sk_keyspace *keyspace = one->change->keyspace;
    sk_buffer reason = {0};
    sk_value row = {0};
    sk_device_row_get(keyspace, MEMBER(one->name, one->stage, one->id), &row);
    // A site that works looks at once. So this time ran out while the device had nobody to report to.
    bool missed = keyspace->clock_ms >= row.meta + OUTAGE_MS;
    enum sk_rollout_stage stage = read_error(keyspace, one->id, &reason)       ? SK_STAGE_FAILED
                                  : reports(keyspace, one->id, rollout->patch) ? SK_STAGE_DONE
                                  : keyspace->clock_ms < row.meta || missed    ? SK_STAGE_UNDER_WAY
                                  : is_away(keyspace, one->id, device)         ? SK_STAGE_LOST
                                                                               : SK_STAGE_TIMED_OUT;
    if (stage > SK_STAGE_DONE) take_back(one, rollout->patch);
    if (stage == SK_STAGE_DONE && one->change->totals.level >= SK_LEVEL_5) begin_trial(one, rollout, device, row.bytes);
    else if (stage != SK_STAGE_UNDER_WAY) move(one, stage, sk_buffer_slice(&reason), 0);
    else if (missed) prolong(one, row.bytes, deadline_of(keyspace, rollout, device));
    sk_buffer_deinit(&reason);
}

// ---- Tasks ----

// The patch is copied into the empty `patch`.
static bool load(const sk_keyspace *keyspace, sk_slice name, sk_rollout *out, sk_buffer *patch)
{
    if (!sk_rollout_get(keyspace, name, out)) return false;
    sk_buffer_append_slice(patch, out->patch);
    out->patch = sk_buffer_slice(patch);
    return true;
}

static int64_t cost_of(const sk_keyspace *keyspace, sk_slice id, const sk_rollout *rollout)
{
    sk_twin twin = sk_twin_of(keyspace, id);
    return DEVICE_COST + (int64_t)((rollout->patch.size + twin.state[0].size + twin.state[1].size) / BYTES_PER_COST);
}

// Ends or stops the rollout if it is time. Returns whether another device may begin.
static bool settle(sk_keyspace *keyspace, sk_slice name, sk_rollout *rollout)
{
    enum sk_rollout_state old = rollout->state;
    if (sk_rollout_failures(keyspace, name) >= rollout->forgiven + rollout->failures_max)
        rollout->state = SK_ROLLOUT_STOPPED;
    else if (!pending_count(keyspace, name)) rollout->state = SK_ROLLOUT_DONE;
    if (rollout->state != old) put_rollout(keyspace, name, rollout);
    return rollout->state == SK_ROLLOUT_RUNNING && sk_rollout_count(keyspace, name, SK_STAGE_WAITING) &&
           sk_rollout_count(keyspace, name, SK_STAGE_UNDER_WAY) < rollout->parallel;
}

// It sorts behind all looks that are due, so that no device begins before a failure has been counted.
static void plan_more(sk_mqtt_change *change, sk_slice name)
{
    sk_mqtt_plan(change, SK_MQTT_TASK_ROLLOUT, marked(&(word){0}, '~', name), 0, change->keyspace->clock_ms);
}

static bool begin_more(sk_mqtt_change *change, sk_slice name, int64_t *budget)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_rollout rollout;
    sk_buffer patch = {0};
    bool more = load(keyspace, name, &rollout, &patch) && settle(keyspace, name, &rollout);
    for (; more && *budget > 0; more = settle(keyspace, name, &rollout)) {
        sk_slice first = {0};
        sk_rollout_next(keyspace, name, SK_STAGE_WAITING, &first, NULL);
        word id;
        participant one = {change, name, copy(&id, first), SK_STAGE_WAITING};
        *budget -= cost_of(keyspace, one.id, &rollout);
        begin(&one, &rollout);
    }
    sk_buffer_deinit(&patch);
    return !more;
}

static void look(sk_mqtt_change *change, sk_slice id, int64_t *budget)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    bool is_pending = sk_device_row_get(keyspace, SK_DEVICE_KEY(PENDING, id), &row);
    if (!is_pending && !sk_device_row_get(keyspace, SK_DEVICE_KEY(UPDATED, id), &row)) return;
    word name;
    participant one = {change, copy(&name, row.bytes), id,
                       is_pending ? (enum sk_rollout_stage)row.meta : SK_STAGE_DONE};
    sk_rollout rollout;
    sk_buffer patch = {0};
    sk_device device;
    if (!load(keyspace, one.name, &rollout, &patch)) return;
    *budget -= cost_of(keyspace, id, &rollout);
    bool exists = sk_device_get(keyspace, id, &device);
    if (!is_pending && (!exists || rollout.state == SK_ROLLOUT_DONE)) move(&one, SK_STAGE_DONE, (sk_slice){0}, 0);
    else if (!exists) leave(&one);
    else if (is_updated(&one)) judge_updated(&one, &rollout, &device);
    else if (one.stage == SK_STAGE_UNDER_WAY) judge(&one, &rollout, &device);
    else if (one.stage == SK_STAGE_AWAY && (!is_away(keyspace, id, &device) || reports(keyspace, id, rollout.patch)))
        move(&one, SK_STAGE_WAITING, (sk_slice){0}, 0);
    if (settle(keyspace, one.name, &rollout)) plan_more(change, one.name);
    sk_buffer_deinit(&patch);
}

bool sk_rollout_run_task(sk_mqtt_change *change, sk_slice task, int64_t *budget)
{
    if (sk_text_take(&task, "~")) return begin_more(change, task, budget);
    look(change, task, budget);
    return true;
}

// ---- For commands ----

void sk_rollout_save(sk_mqtt_change *change, sk_slice name, const sk_rollout *rollout)
{
    put_rollout(change->keyspace, name, rollout);
    plan_more(change, name);
}

void sk_rollout_add(sk_mqtt_change *change, sk_slice name, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (sk_device_row_get(keyspace, SK_DEVICE_KEY(PENDING, id), &row)) {
        SK_ASSERT(row.meta == SK_STAGE_AWAY);
        word earlier;
        participant one = {change, copy(&earlier, row.bytes), id, SK_STAGE_AWAY};
        move(&one, SK_STAGE_SUPERSEDED, name, 0);
        plan_more(change, one.name);
    }
    if (sk_device_row_get(keyspace, SK_DEVICE_KEY(UPDATED, id), &row))
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(UPDATED, id));
    enter(keyspace, &(participant){.name = name, .id = id, .stage = SK_STAGE_WAITING}, (sk_slice){0}, 0);
}

bool sk_rollout_suspend(sk_mqtt_change *change, sk_slice name)
{
    sk_rollout rollout;
    sk_buffer patch = {0};
    if (!load(change->keyspace, name, &rollout, &patch)) return false;
    for (sk_slice first = {0}; sk_rollout_next(change->keyspace, name, SK_STAGE_UNDER_WAY, &first, NULL);
         first.size = 0) {
        word id;
        participant one = {change, name, copy(&id, first), SK_STAGE_UNDER_WAY};
        take_back(&one, rollout.patch);
        move(&one, SK_STAGE_WAITING, (sk_slice){0}, 0);
    }
    bool was_running = rollout.state == SK_ROLLOUT_RUNNING;
    if (was_running) rollout.state = SK_ROLLOUT_PAUSED;
    put_rollout(change->keyspace, name, &rollout);
    sk_buffer_deinit(&patch);
    return was_running;
}

void sk_rollout_remove(sk_mqtt_change *change, sk_slice name)
{
    sk_rollout rollout;
    sk_buffer patch = {0};
    if (!load(change->keyspace, name, &rollout, &patch)) return;
    for (enum sk_rollout_stage stage = 0; stage < SK_STAGES; stage++) {
        for (sk_slice first = {0}; sk_rollout_next(change->keyspace, name, stage, &first, NULL); first.size = 0) {
            word id;
            participant one = {change, name, copy(&id, first), stage};
            if (stage == SK_STAGE_UNDER_WAY) take_back(&one, rollout.patch);
            leave(&one);
        }
    }
    sk_device_row_remove(change->keyspace, SK_DEVICE_KEY(ROLLOUT, name));
    sk_buffer_deinit(&patch);
}

void sk_rollouts_check(const sk_keyspace *keyspace)
{
    uint64_t pending = 0;
    sk_rollout rollout;
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(ROLLOUT, name), &name, NULL);) {
        bool exists = sk_rollout_get(keyspace, name, &rollout);
        SK_ASSERT(exists && sk_rollout_count(keyspace, name, SK_STAGE_UNDER_WAY) <= rollout.parallel);
        SK_ASSERT(rollout.state == SK_ROLLOUT_STOPPED ||
                  sk_rollout_failures(keyspace, name) < rollout.forgiven + rollout.failures_max);
        pending += pending_count(keyspace, name);
    }
    SK_ASSERT(pending == sk_device_row_count(keyspace, SK_DEVICE_ROWS(PENDING)));
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(PENDING, id), &id, &row);)
        SK_ASSERT(sk_device_row_get(keyspace, MEMBER(row.bytes, row.meta, id), &(sk_value){0}));
}
