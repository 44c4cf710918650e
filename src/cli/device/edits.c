#include "cli/device/edits.h"

#include <stdio.h>
#include "base/json_patch.h"
#include "base/level.h"
#include "base/words.h"
#include "kit/optional.h"
#include "site/registry/state/record.h"

enum { EDITS_SHOWN = 50 };

typedef struct comparison {
    sk_device_session *session;
    const json_t *wanted;
    json_t *requests;
    size_t edits, logins; // that differ
    sk_slice id;          // of the device in hand
    bool has_level_6;
} comparison;

// ---- Both sides as drafts, so that two spellings of one value do not differ ----

static void put_option(sk_device_draft *draft, sk_slice name, sk_slice value)
{
    (void)sk_device_draft_edit(draft, (sk_slice[]){name, value}, 2, &(size_t){0}); // half a position is put, too
}

static void put_options(sk_device_draft *draft, const json_t *words, size_t from)
{
    for (size_t i = from; i + 1 < json_array_size(words); i += 2)
        put_option(draft, sk_device_slice(json_array_get(words, i)), sk_device_slice(json_array_get(words, i + 1)));
}

static void read_registered(const sk_resp_value *device, sk_device_draft *out)
{
    const sk_resp_value *labels = sk_resp_field(device, "labels"),
                        *capabilities = sk_resp_field(device, "capabilities");
    for (enum sk_device_field field = 0; field < SK_DEVICE_ANNOUNCED; field++) {
        const sk_resp_value *value = sk_resp_field(device, sk_device_field_name(field));
        if (value->type == SK_RESP_BULK) sk_device_draft_put(out, field, value->text);
        if (value->type != SK_RESP_INTEGER || !value->integer) continue;
        if (field == SK_DEVICE_EVERY) sk_buffer_printf(&out->fields[field], "%lld", (long long)value->integer);
        else sk_buffer_append_text(&out->fields[field], "yes");
    }
    if (sk_resp_field(device, "fingerprint")->text.size)
        sk_device_draft_put(out, SK_DEVICE_CERTIFICATE, sk_resp_field(device, "fingerprint")->text);
    for (size_t i = 0; i < capabilities->count; i++)
        sk_device_list_put(&out->fields[SK_DEVICE_CAPABILITIES], capabilities->items[i].text);
    for (size_t i = 0; i < labels->count; i++) {
        sk_buffer_append_slice(&out->fields[SK_DEVICE_LABELS], labels->items[i].text);
        sk_buffer_append_byte(&out->fields[SK_DEVICE_LABELS], i % 2 ? '\n' : '=');
    }
}

// ---- Differences ----

static int size_of(sk_slice text)
{
    return (int)(text.size < SK_DEVICE_TEXT_MAX ? text.size : SK_DEVICE_TEXT_MAX);
}

#define SHOWN(text) size_of(text), (text).size ? (const char *)(text).data : ""

static void note(comparison *job, const char *name, sk_slice from, sk_slice to)
{
    if (job->edits++ < EDITS_SHOWN)
        fprintf(stderr, "%.*s: %s '%.*s' -> '%.*s'\n", SHOWN(job->id), name, SHOWN(from), SHOWN(to));
}

static void edit(comparison *job, enum sk_device_field field, sk_slice from, sk_slice to)
{
    note(job, sk_device_field_name(field), from, to);
    sk_device_add_word(job->session, sk_device_field_name(field));
    sk_device_add_text(job->session, to);
}

// The item of the list with this item's name, or else "name=".
static sk_slice label_in(sk_slice list, sk_slice item)
{
    sk_slice name = {0};
    sk_text_next(&item, '=', &name);
    name.size++;
    while (list.size && sk_text_next(&list, '\n', &item)) {
        if (sk_text_begins(item, name)) return item;
    }
    return name;
}

static void compare_labels(comparison *job, sk_slice old, sk_slice now)
{
    for (sk_slice rest = old, item; rest.size && sk_text_next(&rest, '\n', &item);) {
        if (!sk_slice_equal(item, label_in(now, item))) edit(job, SK_DEVICE_LABELS, item, label_in(now, item));
    }
    for (sk_slice rest = now, item; rest.size && sk_text_next(&rest, '\n', &item);) {
        bool is_added = label_in(old, item).data == item.data;
        if (is_added) edit(job, SK_DEVICE_LABELS, sk_slice_text(""), item);
    }
}

static sk_slice with_commas(sk_buffer *list)
{
    for (size_t i = 0; i < list->size; i++) list->data[i] = list->data[i] == '\n' ? ',' : list->data[i];
    return sk_buffer_part(list, 0, list->size - (list->size > 0));
}

// An old file must not let a stolen device in again.
static void compare_field(comparison *job, enum sk_device_field field, sk_buffer *old, sk_buffer *now)
{
    if (sk_slice_equal(sk_buffer_slice(old), sk_buffer_slice(now))) return;
    if (field == SK_DEVICE_LABELS) compare_labels(job, sk_buffer_slice(old), sk_buffer_slice(now));
    else if (field == SK_DEVICE_CAPABILITIES) edit(job, field, with_commas(old), with_commas(now));
    else if (field < SK_DEVICE_SHA256 || (field == SK_DEVICE_DISABLED && now->size))
        edit(job, field, sk_buffer_slice(old), sk_buffer_slice(now));
    else if (job->logins++ < EDITS_SHOWN)
        fprintf(stderr, "%.*s: %s\n", SHOWN(job->id),
                field == SK_DEVICE_DISABLED ? "stays disabled"
                : field == SK_DEVICE_SHA256 ? "keeps its login, although the file has another secret"
                                            : "keeps its login, although the file has another certificate");
}

// A set-point that the file's own `reported` meets was exported so, and is no edit. Ordering it again would start a pump
// that a cut-out or a person has stopped since.
static void drop_exported_set_points(const comparison *job, sk_buffer *desired, sk_slice present, sk_slice reported)
{
    if (!sk_json_read(reported, &reported)) return;
    sk_buffer normal = {0}, edited = {0}, changes = {0}, left = {0};
    sk_json_normalize(&normal, reported);
    sk_json_lacking(&edited, sk_buffer_slice(desired), sk_buffer_slice(&normal), true);
    sk_json_lacking(&changes, sk_buffer_slice(desired), present, true);
    sk_json_lacking(&left, sk_buffer_slice(&changes), sk_buffer_slice(&edited), true);
    if (left.size > 2)
        fprintf(stderr, "%.*s: is not ordered back to %.*s; for that, use skein device desire\n", SHOWN(job->id),
                SHOWN(sk_buffer_slice(&left)));
    sk_buffer_set(desired, sk_buffer_slice(&edited));
    sk_buffer *all[] = {&normal, &edited, &changes, &left};
    for (size_t i = 0; i < sizeof all / sizeof(sk_buffer *); i++) sk_buffer_deinit(all[i]);
}

static bool has_connector(const sk_resp_value *device)
{
    return sk_text_begins(sk_resp_field(device, "via")->text, sk_slice_text("modbus:"));
}

// Only the members that differ are desired, so that no other order is given again.
static void compare_desired(comparison *job, const sk_resp_value *device, const json_t *file)
{
    sk_slice old, wanted = sk_device_slice(json_object_get(file, "desired"));
    if (!sk_json_read(wanted, &wanted) || !sk_json_read(sk_resp_field(device, "desired")->text, &old)) return;
    sk_buffer normal = {0}, merged = {0}, patch = {0};
    sk_json_normalize(&normal, wanted);
    sk_slice reported = sk_device_slice(json_object_get(file, "reported"));
    bool has_old_set_points = has_connector(device) && reported.size;
    if (has_old_set_points) drop_exported_set_points(job, &normal, old, reported);
    sk_json_merge(&merged, old, sk_buffer_slice(&normal));
    sk_json_lacking(&patch, sk_buffer_slice(&normal), old, true);
    if (patch.size > 2 && !sk_slice_equal(old, sk_buffer_slice(&merged))) {
        note(job, "desired", old, sk_buffer_slice(&merged));
        sk_device_add_word(job->session, "DESIRE");
        sk_device_add_text(job->session, job->id);
        sk_device_add_text(job->session, sk_buffer_slice(&patch));
        if (has_old_set_points && job->has_level_6) sk_device_add_word(job->session, "AUTOMATIC"); // yields to cut-outs
        sk_device_queue(job->session, job->requests);
    }
    sk_buffer_deinit(&normal);
    sk_buffer_deinit(&merged);
    sk_buffer_deinit(&patch);
}

static void compare_device(void *context, const sk_resp_value *device)
{
    comparison *job = context;
    job->id = sk_resp_field(device, "id")->text;
    const json_t *wanted = json_object_getn(job->wanted, (const char *)job->id.data, job->id.size);
    if (!wanted) return;
    sk_device_draft old = {0}, now = {0};
    read_registered(device, &old);
    read_registered(device, &now);
    put_options(&now, json_object_get(wanted, "cleared"), 0);
    if (has_connector(device)) { // which has set these
        sk_device_draft_put(&now, SK_DEVICE_VIA, sk_buffer_slice(&old.fields[SK_DEVICE_VIA]));
        sk_device_draft_put(&now, SK_DEVICE_EVERY, sk_buffer_slice(&old.fields[SK_DEVICE_EVERY]));
    }
    put_options(&now, json_object_get(wanted, "options"), 2);
    sk_device_add_word(job->session, "SET");
    sk_device_add_text(job->session, job->id);
    for (enum sk_device_field field = 0; field < SK_DEVICE_ANNOUNCED; field++)
        compare_field(job, field, &old.fields[field], &now.fields[field]);
    if (json_array_size(job->session->words) > 2) sk_device_queue(job->session, job->requests);
    json_array_clear(job->session->words);
    compare_desired(job, device, wanted);
    sk_device_draft_deinit(&old);
    sk_device_draft_deinit(&now);
}

// ---- Making them ----

static int update(const comparison *job)
{
    int code = 0;
    size_t refused = 0;
    for (size_t at = 0, first = 0; !code && at < json_array_size(job->requests); first = at) {
        code = sk_device_transact(job->session, job->requests, &at, &(bool){false});
        for (size_t i = first; !code && i < at; i++) {
            const sk_resp_value *reply = sk_resp_item(job->session->server.reply, i - first);
            if (reply->type == SK_RESP_FAILURE && refused++ < EDITS_SHOWN)
                fprintf(stderr, "skein device: %s: %.*s\n",
                        json_string_value(json_array_get(json_array_get(job->requests, i), 1)), SHOWN(reply->text));
        }
    }
    if (code || refused) fputs("skein device: not all edits were made; it is safe to repeat this\n", stderr);
    else fprintf(stderr, "edits made: %zu\n", job->edits);
    return code ? code : refused ? SK_EXIT_FAILED : 0;
}

int sk_device_compare(sk_device_session *session, const json_t *wanted)
{
    bool updates = sk_device_has_flag(session, "--update");
    comparison job = {.session = session, .wanted = wanted, .requests = json_array()};
    job.has_level_6 = updates && sk_server_has_level(&session->server, SK_LEVEL_6);
    int code = sk_device_search_each(session, "EXPORT", NULL, 0, 0, compare_device, &job);
    if (job.edits > EDITS_SHOWN) fprintf(stderr, "and %zu more\n", job.edits - EDITS_SHOWN);
    if (job.logins)
        fprintf(stderr, "logins left alone: %zu. An import changes none; use skein device set, secret or certificate\n",
                job.logins);
    if (code) fputs("skein device: the registered devices could not be compared with the file\n", stderr);
    else if (updates) code = update(&job);
    else if (job.edits) fprintf(stderr, "edits left alone: %zu. To make them, repeat this with --update\n", job.edits);
    json_decref(job.requests);
    return updates ? code : 0;
}
