// What a write to a series needs beyond the right to its key.
#include "acl/check.h"
#include "acl/topics.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "redis/table.h"
#include "site/series/format/batch.h"
#include "site/series/format/batcher.h"
#include "site/series/format/labels.h"

#define NAME_LABEL   sk_slice_text("__name__")
#define DEVICE_LABEL sk_slice_text("device")

// ---- Labels. Rules, queries and uplinks know a device's readings by their name and their label `device` ----

static bool key_spells(sk_slice key, sk_slice name, sk_slice device)
{
    sk_buffer labels = {0};
    sk_slice own_name, own_device;
    bool spells = sk_labels_of_key(key, &labels) && sk_labels_get(sk_buffer_slice(&labels), NAME_LABEL, &own_name) &&
                  sk_labels_get(sk_buffer_slice(&labels), DEVICE_LABEL, &own_device) &&
                  sk_slice_equal(name, own_name) && sk_slice_equal(device, own_device);
    sk_buffer_deinit(&labels);
    return spells;
}

// Could the user write such a reading anyway: under its usual key, or as the device's message?
static bool speaks_for(const sk_user *user, const sk_key_scope *home, sk_slice name, sk_slice device)
{
    sk_buffer text = {0};
    sk_key_append_word(&text, name);
    sk_buffer_append_text(&text, "{device=");
    sk_key_append_word(&text, device);
    sk_buffer_append_byte(&text, '}');
    bool speaks = sk_acl_writes_key(user, home, sk_buffer_slice(&text));
    sk_buffer_set(&text, sk_slice_text("devices/"));
    sk_buffer_append_slice(&text, device);
    bool is_topic = sk_mqtt_topic_valid(sk_buffer_slice(&text));
    sk_buffer_append_text(&text, "/#");
    speaks |= is_topic && sk_topics_allow_all(&(sk_topic_caller){.user = user, .name = sk_slice_text(user->name)},
                                              SK_TOPIC_WRITE, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return speaks;
}

// Readings come by TS.INGEST. A user who has merely never got that command may name series, as in earlier releases.
static bool is_barred_from_readings(const sk_user *user)
{
    bool is_barred = false;
    for (sk_slice rest = sk_buffer_slice(&user->selectors[0].commands), word; sk_text_next_word(&rest, &word);)
        is_barred |= sk_slice_equal_nocase(word, "-ts.ingest");
    const sk_request ingest = {.command = sk_command_find(sk_slice_text("ts.ingest"))};
    return is_barred && sk_acl_check(user, &(sk_key_scope){0}, &ingest).what == SK_DENIED_COMMAND;
}

// The name alone brings a series into rules and totals, and queries span all spaces. So a space's prefix counts here.
static bool may_name(const sk_user *user, const sk_key_scope *scope, sk_slice name)
{
    if (!is_barred_from_readings(user)) return true;
    return sk_acl_writes_key(user, &(sk_key_scope){.one_is_zero = scope->one_is_zero}, name);
}

static sk_denial check_labels(const sk_user *user, const sk_key_scope *scope, const sk_request *request, size_t key_at,
                              sk_slice labels)
{
    sk_slice name, device, key = request->argv[key_at];
    if (!sk_labels_get(labels, NAME_LABEL, &name)) return (sk_denial){0};
    sk_denial denial = sk_deny_argument(SK_DENIED_KEY, request, key_at);
    denial.why = "the label __name__ needs the right to write a key of that name, or +ts.ingest";
    if (!may_name(user, scope, name)) return denial;
    sk_key_scope home = sk_scope_of(scope, &key);
    if (!sk_labels_get(labels, DEVICE_LABEL, &device) || key_spells(key, name, device) ||
        speaks_for(user, &home, name, device))
        return (sk_denial){0};
    denial.why =
        "the labels __name__ and device need the right to write the key NAME{device=ID}, or the topics devices/ID/#";
    return denial;
}

// An option's value may be the word LABELS too, so the pairs are read from the end, as far as they can reach.
static sk_denial check_options(const sk_user *user, const sk_key_scope *scope, const sk_request *request)
{
    sk_denial denial = {0};
    sk_buffer labels = {0};
    for (size_t at = request->argc, count = 0; !denial.what && at >= 5 && count < SK_LABELS_MAX; at -= 2, count++) {
        const sk_slice *pair = request->argv + at - 2;
        if (sk_slice_equal(pair[0], NAME_LABEL) || sk_slice_equal(pair[0], DEVICE_LABEL))
            sk_labels_add(&labels, pair[0], pair[1]);
        if (sk_slice_equal_nocase(pair[-1], "labels"))
            denial = check_labels(user, scope, request, 1, sk_buffer_slice(&labels));
    }
    sk_buffer_deinit(&labels);
    return denial;
}

// ---- Batches ----

static sk_denial check_batch(const sk_user *user, const sk_key_scope *scope, const sk_request *request, size_t key_at)
{
    sk_batch batch;
    sk_slice key = request->argv[key_at], own = key;
    if (!sk_batch_open_head(&batch, request->argv[key_at + 1])) return (sk_denial){0}; // it fails anyway
    sk_denial denial = {0};
    if (batch.head.changed_ms) { // this is how a link changes its series' retention
        const sk_slice alter[] = {sk_slice_text("ts.alter"), key};
        denial = sk_acl_check(user, scope, &(sk_request){sk_command_find(alter[0]), 2, alter});
    }
    if (denial.what || !batch.head.labels.size) return denial;
    sk_buffer labels = {0};
    (void)sk_scope_of(scope, &own);
    if (batch.head.labels_in_key) (void)sk_labels_of_key(own, &labels);
    sk_buffer_append_slice(&labels, batch.head.labels);
    denial = check_labels(user, scope, request, key_at, sk_buffer_slice(&labels));
    sk_buffer_deinit(&labels);
    return denial;
}

static sk_denial check_write(const sk_user *user, const sk_key_scope *scope, const sk_request *whole)
{
    sk_request request = *whole;
    if (whole->command->run == sk_run_iftoken && whole->argc > SK_FENCED_AT)
        request = (sk_request){sk_command_find_fenced(whole->argc, whole->argv), whole->argc - SK_FENCED_AT,
                               whole->argv + SK_FENCED_AT};
    const sk_command *row = request.command;
    sk_denial denial = {0};
    if (!row) return denial;
    if (row->run == sk_run_ts_create || row->run == sk_run_ts_alter || row->run == sk_run_ts_add ||
        row->run == sk_run_ts_incrby)
        return check_options(user, scope, &request);
    for (size_t at = 1; row->run == sk_run_ts_ingest && !denial.what && at + 1 < request.argc; at += 2)
        denial = check_batch(user, scope, &request, at);
    return denial;
}

const sk_part_rights sk_series_rights = {.audited = "ts.del ts.remove", .of_keys = check_write};
