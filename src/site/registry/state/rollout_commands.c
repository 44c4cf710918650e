// DEVICE ROLLOUT and DEVICE ROLLOUTS (docs/manual/fleet.md).
#include "base/json_patch.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/number.h"
#include "resp/pairs.h"
#include "site/broker/state/apply.h"
#include "site/registry/state/query.h"
#include "site/registry/state/rollout.h"

// They decide outcomes.
enum { ROLLOUTS_MAX = 64, PARALLEL_MAX = 1000, PATCH_SIZE_MAX = 4096 };
enum { PARALLEL_DEFAULT = 10, TIMEOUT_S_DEFAULT = 600, FAILURES_DEFAULT = 3, FIRMWARE_TRIAL_S_DEFAULT = 60 };

#define NO_ROLLOUT "ERR no such rollout"

// ---- Starting ----

typedef struct start_request {
    sk_rollout rollout;
    bool is_percent; // `failures_max`
    sk_buffer patch, hits;
    sk_device_query query;
} start_request;

static bool read_number(sk_command_call *call, sk_slice text, int64_t most, const char *error, uint64_t *out)
{
    int64_t number;
    if (!sk_number_parse(text, &number) || number < 1 || number > most) return sk_call_fail(call, error);
    *out = (uint64_t)number;
    return true;
}

static bool take_option(sk_command_call *call, size_t *at, start_request *out)
{
    size_t first = *at;
    if (call->context->level >= SK_LEVEL_5 && sk_call_option(call, first, "trial", 1)) {
        *at += 2;
        out->rollout.trial_s = 0;
        return sk_call_is(call, first + 1, "0") ||
               read_number(call, call->argv[first + 1], SK_DEVICE_EVERY_MAX,
                           "ERR TRIAL takes whole seconds, from 0 to a year", &out->rollout.trial_s);
    }
    if (!sk_call_option(call, first, "parallel", 1) && !sk_call_option(call, first, "timeout", 1) &&
        !sk_call_option(call, first, "failures", 1))
        return sk_device_query_take(call, at, &out->query);
    sk_slice text = call->argv[first + 1];
    *at += 2;
    if (sk_call_is(call, first, "parallel"))
        return read_number(call, text, PARALLEL_MAX, "ERR PARALLEL takes 1 to 1000", &out->rollout.parallel);
    if (sk_call_is(call, first, "timeout"))
        return read_number(call, text, SK_DEVICE_EVERY_MAX, "ERR TIMEOUT takes whole seconds, from 1 to a year",
                           &out->rollout.timeout_s);
    out->is_percent = text.size && text.data[text.size - 1] == '%';
    text.size -= out->is_percent;
    return read_number(call, text, out->is_percent ? 100 : INT32_MAX,
                       "ERR FAILURES takes a number from 1 on, or 1% to 100%", &out->rollout.failures_max);
}

static bool read_patch(sk_command_call *call, sk_slice text, sk_buffer *out)
{
    if (text.size > PATCH_SIZE_MAX || !sk_json_read(text, &text) || sk_json_type_of(text) != SK_JSON_OBJECT)
        return sk_call_fail(call, "ERR a rollout's patch is a JSON object of up to 4 KiB");
    sk_buffer wanted = {0};
    sk_json_normalize(out, text);
    sk_json_merge(&wanted, (sk_slice){0}, sk_buffer_slice(out));
    bool wants = wanted.size > 2;
    sk_buffer_deinit(&wanted);
    return wants || sk_call_fail(call, "ERR the patch sets nothing that a device could report");
}

static bool read_request(sk_command_call *call, start_request *out)
{
    const sk_device_search *search = &out->query.search;
    if (!read_patch(call, call->argv[4], &out->patch)) return false;
    if (call->context->level >= SK_LEVEL_5 &&
        sk_json_member(sk_buffer_slice(&out->patch), sk_slice_text("firmware")).size)
        out->rollout.trial_s = FIRMWARE_TRIAL_S_DEFAULT;
    for (size_t at = 5; at < call->argc;) {
        if (!take_option(call, &at, out)) return false;
    }
    return search->term_count || search->filter_count || search->near ||
           sk_call_fail(call, "ERR a rollout needs a condition; ID * takes all devices");
}

static bool has_room(sk_command_call *call, sk_slice name)
{
    if (sk_rollout_get(call->keyspace, name, &(sk_rollout){0}))
        return sk_call_fail(call, "EXISTS there is a rollout with this name");
    if (sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(ROLLOUT)) >= ROLLOUTS_MAX)
        return sk_call_fail(call, "ERR there are 64 rollouts already: remove one");
    return !sk_devices_are_full(call->keyspace) || sk_call_fail(call, SK_ERR_DEVICES_FULL);
}

// Copies the ids, each with its size.
static bool take_devices(sk_command_call *call, const sk_device_hit *hits, size_t count, sk_buffer *ids)
{
    if (!count) return sk_call_fail(call, "ERR the search finds no device");
    if (count > SK_SEARCH_COUNT_MAX)
        return sk_call_fail(call, "ERR a rollout has 10,000 devices at most: narrow the search, or give COUNT");
    for (size_t i = 0; i < count; i++) {
        sk_value other;
        if (sk_device_row_get(call->keyspace, SK_DEVICE_KEY(PENDING, hits[i].id), &other) &&
            (other.meta != SK_STAGE_AWAY || call->context->level < SK_LEVEL_5)) {
            sk_reply_errorf(&call->reply, "ERR the rollout '%.*s' has not finished with the device '%.*s'",
                            SK_QUOTED(other.bytes), SK_QUOTED(hits[i].id));
            return false;
        }
        sk_write_sized(ids, hits[i].id);
    }
    return true;
}

// `ids` join it.
static void save(sk_command_call *call, const sk_rollout *rollout, sk_slice ids)
{
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    for (sk_reader reader = sk_reader_make(ids); sk_reader_left(&reader);)
        sk_rollout_add(&change, call->argv[2], sk_read_sized(&reader));
    if (call->context->level >= SK_LEVEL_5) // its owner steers it now, and not a release (restored.h)
        sk_device_row_remove(call->keyspace, SK_DEVICE_KEY(HELD, call->argv[2]));
    if (rollout) sk_rollout_save(&change, call->argv[2], rollout);
    else sk_rollout_remove(&change, call->argv[2]);
    sk_mqtt_finish(&change);
}

static void start(sk_command_call *call)
{
    sk_slice name = call->argv[2];
    start_request asked = {
        .rollout = {.parallel = PARALLEL_DEFAULT, .timeout_s = TIMEOUT_S_DEFAULT, .failures_max = FAILURES_DEFAULT}};
    sk_buffer ids = {0};
    bool found = read_request(call, &asked) && has_room(call, name) &&
                 sk_device_query_run(call, &asked.query, SK_SEARCH_COUNT_MAX + 1, &asked.hits);
    size_t count = asked.hits.size / sizeof(sk_device_hit);
    if (found && take_devices(call, (const sk_device_hit *)(const void *)asked.hits.data, count, &ids)) {
        if (asked.is_percent) asked.rollout.failures_max = (asked.rollout.failures_max * count + 99) / 100;
        asked.rollout.started_ms = (uint64_t)sk_call_wall_of(call, call->context->clock_ms);
        asked.rollout.patch = sk_buffer_slice(&asked.patch);
        save(call, &asked.rollout, sk_buffer_slice(&ids));
        sk_reply_integer(&call->reply, (int64_t)count);
    }
    sk_device_query_deinit(&asked.query);
    sk_buffer_deinit(&asked.patch);
    sk_buffer_deinit(&asked.hits);
    sk_buffer_deinit(&ids);
}

// ---- Steering ----

static void steer(sk_command_call *call, sk_rollout rollout, bool resumes)
{
    enum sk_rollout_state old = rollout.state;
    if (resumes && old == SK_ROLLOUT_STOPPED) rollout.forgiven = sk_rollout_failures(call->keyspace, call->argv[2]);
    if (resumes && old != SK_ROLLOUT_DONE) rollout.state = SK_ROLLOUT_RUNNING;
    if (!resumes && old == SK_ROLLOUT_RUNNING) rollout.state = SK_ROLLOUT_PAUSED;
    if (rollout.state != old || call->context->level >= SK_LEVEL_5) save(call, &rollout, sk_slice_text(""));
    sk_reply_simple(&call->reply, "OK");
}

// DEVICE ROLLOUT name START patch [PARALLEL n] [TIMEOUT seconds] [TRIAL seconds] [FAILURES n[%]] condition ...
//                     | PAUSE | RESUME | DEL
void sk_run_device_rollout(sk_command_call *call)
{
    sk_rollout rollout;
    if (!sk_device_call_is_home(call)) return;
    bool exists = sk_rollout_get(call->keyspace, call->argv[2], &rollout), is_short = call->argc == 4;
    if (call->context->level < SK_LEVEL_4) {
        sk_reply_error(&call->reply, "ERR rollouts need level 4: NODE LEVEL RAISE");
    } else if (!sk_device_is_word(call->argv[2])) {
        sk_reply_error(&call->reply, "ERR a rollout's name has up to 128 letters, digits and _-.:@");
    } else if (sk_call_option(call, 3, "start", 1)) {
        start(call);
    } else if (is_short && sk_call_is(call, 3, "del")) {
        if (exists) save(call, NULL, sk_slice_text(""));
        sk_reply_integer(&call->reply, exists);
    } else if (!is_short || !(sk_call_is(call, 3, "pause") || sk_call_is(call, 3, "resume"))) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (!exists) {
        sk_reply_error(&call->reply, NO_ROLLOUT);
    } else {
        steer(call, rollout, sk_call_is(call, 3, "resume"));
    }
}

// ---- Reading ----

static const char stage_names[SK_STAGES][11] = {"waiting", "away",      "under-way", "done",
                                                "failed",  "timed-out", "lost",      "superseded"};

static sk_slice why_of(const sk_keyspace *keyspace, sk_slice id, enum sk_rollout_stage stage, const sk_value *row)
{
    if (stage == SK_STAGE_FAILED || stage == SK_STAGE_SUPERSEDED) return row->bytes;
    bool is_on_trial =
        stage == SK_STAGE_UNDER_WAY && sk_device_row_get(keyspace, SK_DEVICE_KEY(UPDATED, id), &(sk_value){0});
    return sk_slice_text(is_on_trial ? "on trial" : "");
}

static void reply_listed(sk_command_call *call, sk_slice name)
{
    static const enum sk_rollout_stage stages[] = {SK_STAGE_FAILED,    SK_STAGE_TIMED_OUT, SK_STAGE_LOST,
                                                   SK_STAGE_UNDER_WAY, SK_STAGE_AWAY,      SK_STAGE_SUPERSEDED};
    sk_reply *reply = &call->reply;
    size_t count = 0;
    for (size_t i = 0; i < sizeof stages / sizeof *stages; i++)
        count += (size_t)sk_rollout_count(call->keyspace, name, stages[i]);
    sk_reply_text(reply, "listed");
    sk_reply_array(reply, count);
    for (size_t i = 0; i < sizeof stages / sizeof *stages; i++) {
        sk_value row;
        for (sk_slice id = {0}; sk_rollout_next(call->keyspace, name, stages[i], &id, &row);) {
            sk_reply_map(reply, 3);
            sk_pair_bytes(reply, "id", id);
            sk_pair_bytes(reply, "state", sk_slice_text(stage_names[stages[i]]));
            sk_pair_bytes(reply, "why", why_of(call->keyspace, id, stages[i], &row));
        }
    }
    call->steps += count * SK_WORK_STEPS;
}

static void reply_rollout(sk_command_call *call, sk_slice name, bool lists)
{
    static const char states[][8] = {"running", "paused", "stopped", "done"};
    sk_reply *reply = &call->reply;
    sk_rollout rollout;
    if (!sk_rollout_get(call->keyspace, name, &rollout)) {
        sk_reply_null(reply);
        return;
    }
    uint64_t counts[SK_STAGES], all = 0;
    for (enum sk_rollout_stage stage = 0; stage < SK_STAGES; stage++)
        all += counts[stage] = sk_rollout_count(call->keyspace, name, stage);
    bool is_level_5 = call->context->level >= SK_LEVEL_5;
    sk_reply_map(reply, 8U + SK_STAGE_SUPERSEDED + lists + 2U * is_level_5);
    sk_pair_bytes(reply, "name", name);
    sk_pair_bytes(reply, "state", sk_slice_text(states[rollout.state]));
    sk_pair_bytes(reply, "patch", rollout.patch);
    sk_pair_integer(reply, "parallel", rollout.parallel);
    sk_pair_integer(reply, "timeout", rollout.timeout_s);
    sk_pair_integer(reply, "failures-max", rollout.forgiven + rollout.failures_max);
    sk_pair_integer(reply, "started", rollout.started_ms);
    sk_pair_integer(reply, "devices", all);
    for (enum sk_rollout_stage stage = 0; stage < SK_STAGE_SUPERSEDED; stage++)
        sk_pair_integer(reply, stage_names[stage], counts[stage]);
    if (lists) reply_listed(call, name);
    if (!is_level_5) return;
    sk_pair_integer(reply, stage_names[SK_STAGE_SUPERSEDED], counts[SK_STAGE_SUPERSEDED]);
    sk_pair_integer(reply, "trial", rollout.trial_s);
}

// DEVICE ROLLOUTS [name]
void sk_run_device_rollouts(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    if (call->argc > 3) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (call->argc == 3) {
        reply_rollout(call, call->argv[2], true);
    } else {
        sk_reply_array(&call->reply, (size_t)sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(ROLLOUT)));
        for (sk_slice name = {0}; sk_device_row_after(call->keyspace, SK_DEVICE_KEY(ROLLOUT, name), &name, NULL);)
            reply_rollout(call, name, false);
    }
}
