#include "site/broker/state/unfed.h"

#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "redis/keyspace/trash.h"
#include "site/broker/state/bypassed.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/publish.h"
#include "site/broker/state/sources.h"
#include "site/broker/state/waiting.h"
#include "site/series/format/origin.h"
#include "site/series/state/record.h"
#include "site/series/state/index.h"
#include "site/series/state/value.h"

// These decide outcomes. The cost is of a budget that counts rows.
enum { GRACE_MS = 30 * 1000, ENDING_COST = 64, COPIES_MAX = 1024 };
#define REVIEW_MS (UINT64_C(30) * 24 * 3600 * 1000) // It is rare, since a review writes to an idle site's flash.
enum { NEAR_MS = 5 * 1000 }; // A message so near a sample has brought it, or the same reading in another form.

enum task_flag {
    REPEATS = 1, // a later pass must follow this one
    DOUBTS = 2,  // this pass has seen a series that may miss messages of the former way
    REVIEWS = 4, // it only asks that, and ends no value
};

// A task's name is this, as three varints and the sized texts.
typedef struct task {
    uint64_t edited_ms; // by the space's clock
    uint64_t sequence;  // at the edit
    uint64_t flags;
    sk_slice link;         // the former link's row; empty: the path was a declared reading
    sk_slice topic;        // not empty: only this topic has lost its path
    sk_slice label, value; // not empty: only series with this label can be meant
    sk_slice key;          // of the declared reading's series
    sk_slice after;        // the last series that this pass has seen
} task;

// ---- Planning ----

static void plan(sk_mqtt_change *change, const task *one, uint64_t due_ms)
{
    const sk_slice texts[] = {one->link, one->topic, one->label, one->value, one->key, one->after};
    sk_buffer name = {0};
    sk_write_varint(&name, one->edited_ms);
    sk_write_varint(&name, one->sequence);
    sk_write_varint(&name, one->flags);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) sk_write_sized(&name, texts[i]);
    sk_mqtt_plan(change, SK_MQTT_TASK_UNFED, sk_buffer_slice(&name), 0, due_ms);
    sk_buffer_deinit(&name);
}

static task read_task(sk_slice name)
{
    sk_reader in = sk_reader_make(name);
    task one = {0};
    sk_slice *texts[] = {&one.link, &one.topic, &one.label, &one.value, &one.key, &one.after};
    one.edited_ms = sk_read_varint(&in);
    one.sequence = sk_read_varint(&in);
    one.flags = sk_read_varint(&in);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) *texts[i] = sk_read_sized(&in);
    return one;
}

static sk_former_way way_of(const task *one)
{
    return (sk_former_way){one->link, one->topic, one->key};
}

static void plan_edit(sk_mqtt_change *change, task one)
{
    sk_series_store store = sk_series_store_of(change->keyspace);
    uint64_t count =
        one.label.size ? sk_series_with_label(&store, one.label, one.value, NULL, 0) : sk_series_total(&store);
    if (change->totals.level < SK_LEVEL_6 || !(count || sk_trash_copies(change->keyspace)->count)) return;
    sk_buffer link = {0};
    sk_buffer_set(&link, one.link); // it is borrowed from the table
    one.link = sk_buffer_slice(&link);
    one.edited_ms = change->keyspace->clock_ms;
    one.sequence = change->totals.sequence;
    plan(change, &one, one.edited_ms + GRACE_MS);
    sk_former_way way = way_of(&one);
    sk_former_way_keep(change, &way, one.edited_ms);
    sk_buffer_deinit(&link);
}

void sk_unfed_plan_link(sk_mqtt_change *change, uint64_t link)
{
    task one = {0};
    if (sk_source_link_get(change->keyspace, link, &one.link, &(sk_readings_link){0})) plan_edit(change, one);
}

// Finds the label that the filter's first + gives the topic's series, so that a fleet's import does not search them all
// for each device.
static void narrow(task *one, const sk_readings_link *link)
{
    sk_slice filter = link->filter, topic = one->topic, names = link->labels;
    for (sk_slice level, value; sk_text_next(&filter, '/', &level) && sk_text_next(&topic, '/', &value);) {
        if (!sk_mqtt_level_is(level, '+')) continue;
        if (value.size && sk_text_next(&names, 0, &one->label)) one->value = value;
        return;
    }
}

void sk_unfed_plan_topic(sk_mqtt_change *change, sk_slice topic)
{
    sk_buffer found = {0}, scratch = {0};
    sk_mqtt_routes routes = sk_mqtt_routes_of(change->keyspace, topic, &found, &scratch);
    if (sk_source_is_declared(change->keyspace, routes)) routes.count = 0;
    for (size_t i = 0; i < routes.count; i++) {
        task one = {.topic = topic};
        sk_readings_link link;
        if (!sk_source_link_get(change->keyspace, routes.list[i].number, &one.link, &link) || !link.is_own) continue;
        narrow(&one, &link);
        plan_edit(change, one);
    }
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&scratch);
}

void sk_unfed_plan_reading(sk_mqtt_change *change, sk_slice device, sk_slice topic, sk_slice key)
{
    plan_edit(change, (task){.topic = topic, .label = sk_slice_text("device"), .value = device, .key = key});
}

// ---- One series ----

typedef struct inquiry {
    sk_source_search search; // first, so that a visit finds the rest
    const task *task;
    const sk_series *series;
    sk_readings_link former;
    sk_buffer found, scratch, replayed;             // the last is the topic of the source before
    bool is_declared;                               // the topic of the last routes_of has a declared reading
    bool misses_any, misses_recorded, has_recorded; // of the former link's sources, and those with the series' nesting
    bool misses_leaf, keeps_retained, is_taken_over;
} inquiry;

static bool has_tag(const sk_readings_link *link, sk_link_option tag)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_TAG && sk_slice_equal(one.first, tag.first) && sk_slice_equal(one.second, tag.second))
            return true;
    }
    return false;
}

static bool has_new_tag(const sk_readings_link *link, const sk_readings_link *former)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_TAG && !has_tag(former, one)) return true;
    }
    return false;
}

static bool is_same_link(const sk_readings_link *link, const sk_readings_link *former)
{
    return sk_slice_equal(link->filter, former->filter) && sk_slice_equal(link->name, former->name);
}

static sk_mqtt_routes routes_of(inquiry *in, sk_slice topic)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(in->search.keyspace, topic, &in->found, &in->scratch);
    in->is_declared = sk_source_is_declared(in->search.keyspace, routes);
    in->search.work += 2 + routes.count;
    return routes;
}

// False: that route is no link that stores the topic of the last routes_of.
static bool get_link(const inquiry *in, const sk_mqtt_route *route, sk_readings_link *link)
{
    return sk_source_link_get(in->search.keyspace, route->number, &(sk_slice){0}, link) &&
           !(in->is_declared && link->is_own);
}

static void visit_former(sk_source_search *search, const sk_reading_source *source)
{
    inquiry *in = (inquiry *)search;
    sk_mqtt_routes routes = routes_of(in, source->topic);
    if (in->is_declared && in->former.is_own && !in->task->topic.size) return; // the former link left it out too
    bool is_recorded = in->series->nesting == sk_reading_nesting(source->path, source->depth);
    bool is_kept = in->task->topic.size && !sk_slice_equal(in->task->topic, source->topic);
    bool needs_leaf = !source->depth && in->former.has_leaf;
    sk_readings_link link;
    for (size_t i = 0; !is_kept && i < routes.count; i++) {
        if (!get_link(in, &routes.list[i], &link)) continue;
        is_kept = sk_source_feeds(search, &link, source) && !(source->depth && has_new_tag(&link, &in->former));
        needs_leaf &= !(link.has_leaf && is_same_link(&link, &in->former));
    }
    in->misses_leaf |= needs_leaf && !is_kept;
    in->has_recorded |= is_recorded;
    in->misses_recorded |= is_recorded && !is_kept;
    in->misses_any |= !is_kept;
}

static bool brings_newest(inquiry *in, sk_readings_link link, const sk_mqtt_message *message)
{
    uint64_t time_ms, newest_ms = in->series->newest.time;
    return sk_source_replay(&in->search, link, message, &time_ms) && time_ms + NEAR_MS >= newest_ms &&
           time_ms <= newest_ms + NEAR_MS;
}

static void visit_retained(sk_source_search *search, const sk_reading_source *source)
{
    inquiry *in = (inquiry *)search;
    sk_mqtt_retained retained;
    if (in->keeps_retained || sk_slice_equal(sk_buffer_slice(&in->replayed), source->topic)) return;
    sk_buffer_set(&in->replayed, source->topic);
    if (!sk_mqtt_retained_get(search->keyspace, NULL, source->topic, &retained)) return;
    sk_mqtt_routes routes = routes_of(in, source->topic);
    sk_readings_link link;
    bool is_report = sk_mqtt_extension_in(NULL)->is_report(search->keyspace, source->topic, retained.message.publisher);
    for (size_t i = 0; !in->keeps_retained && i < routes.count; i++) {
        in->keeps_retained = get_link(in, &routes.list[i], &link) && (is_report || !link.is_own) &&
                             brings_newest(in, link, &retained.message);
    }
}

static bool has_lost_link(inquiry *in)
{
    in->search.visit = visit_former;
    in->misses_any = in->misses_recorded = in->has_recorded = in->misses_leaf = in->keeps_retained = false;
    sk_sources_visit(&in->search, &in->former);
    if (in->misses_leaf) return true;
    if (in->series->nesting && in->series->had_other_nesting) return in->misses_any;
    if (!(in->has_recorded ? in->misses_recorded : in->misses_any)) return false;
    in->search.visit = visit_retained;
    sk_buffer_clear(&in->replayed);
    sk_sources_visit(&in->search, &in->former);
    return !in->keeps_retained;
}

static void visit_present(sk_source_search *search, const sk_reading_source *source)
{
    inquiry *in = (inquiry *)search;
    in->is_taken_over |= sk_slice_equal(source->topic, in->task->topic);
}

// Whether the reading for all that no other names could have made the series.
static bool may_be_unnamed(sk_slice labels)
{
    if (!sk_labels_get(labels, sk_slice_text("entity"), &(sk_slice){0})) return false;
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) {
        if (!sk_text_is_among(name, "__name__ device entity")) return false;
    }
    return true;
}

// A link may store the topic of the former reading under the same key.
static bool has_lost_reading(inquiry *in, sk_slice labels)
{
    const task *one = in->task;
    if (one->key.size ? !sk_slice_equal(one->key, in->search.key) : !may_be_unnamed(labels)) return false;
    sk_mqtt_routes routes = routes_of(in, one->topic);
    sk_readings_link link;
    in->search.visit = visit_present;
    in->is_taken_over = false;
    for (size_t i = 0; i < routes.count; i++) {
        if (get_link(in, &routes.list[i], &link)) sk_sources_visit(&in->search, &link);
    }
    return !in->is_taken_over;
}

// Then something else feeds it, such as a program. A sensor's own time may be ahead by a few seconds.
static bool was_read_since(const sk_mqtt_change *change, const inquiry *in, const sk_series *series)
{
    return !in->former.time.size &&
           sk_was_read_since_edit(change->keyspace, series, in->task->edited_ms, change->totals.wall_offset_ms);
}

static bool holds_without_links(inquiry *in)
{
    const sk_series *series = in->series;
    in->search.work += ENDING_COST;
    bool counts_unnamed = !in->task->key.size && may_be_unnamed(series->labels);
    return !sk_mqtt_extension_in(NULL)->feeds(in->search.keyspace, sk_labels_own_device(series->labels), in->search.key,
                                              counts_unnamed, &in->search.work) &&
           sk_series_holds_on(series); // any other value runs out
}

enum verdict { FED, DOUBTFUL, UNFED };

static enum verdict judge(inquiry *in, sk_slice key, const sk_series *series)
{
    if (!series->filled || series->source.size || series->view.bucket_ms || sk_labels_are_of_copy(series->labels) ||
        sk_text_begins(key, sk_slice_text(SK_PRESENCE_METRIC "{")))
        return FED;
    in->search.key = key;
    in->series = series;
    in->misses_any = false;
    bool has_lost = in->task->link.size ? has_lost_link(in) : has_lost_reading(in, series->labels);
    bool is_at_risk = (has_lost || in->misses_any) && holds_without_links(in);
    in->series = NULL;
    return !is_at_risk ? FED : has_lost ? UNFED : DOUBTFUL;
}

// An undo would bring such a series back.
static bool doubts_trash(inquiry *in)
{
    sk_tree_cursor cursor;
    sk_slice name;
    sk_value copy;
    sk_series series;
    sk_tree_seek(&cursor, sk_trash_copies(in->search.keyspace), (sk_slice){0});
    for (size_t steps = 0; sk_tree_next(&cursor, &name, &copy); steps++, in->search.work++) {
        if (steps == COPIES_MAX) return true;
        if (!sk_is_series(&copy)) continue;
        sk_reader key = sk_reader_make(name);
        sk_series_view(sk_value_branch(&copy), &series);
        if (judge(in, sk_read_sized(&key), &series) != FED) return true;
    }
    return false;
}

bool sk_unfed_end_value(sk_mqtt_change *change, sk_slice key)
{
    sk_buffer_clear(&change->command);
    sk_batch_begin(&change->command, &(sk_batch_head){.is_unreadable = true});
    const sk_slice argv[] = {sk_slice_text("ts.ingest"), key, sk_buffer_slice(&change->command)};
    sk_command_context context = {
        .wall_offset_ms = change->totals.wall_offset_ms, .level = (uint8_t)change->totals.level, .admitted = true};
    return sk_link_append(change->keyspace, &context, sizeof argv / sizeof *argv, argv, &change->reply) !=
           SK_LINK_LOCKED;
}

// ---- The task ----

// Such a reading will make its series' value hold again.
static bool has_waiting_readings(const sk_keyspace *keyspace, const task *one)
{
    sk_mqtt_waiting first;
    for (uint64_t from = 0; sk_mqtt_waiting_first(keyspace, from, &first); from = (uint64_t)first.queue + 1) {
        if (first.write.link.kind == SK_MQTT_ROUTE_SERIES && first.sequence <= one->sequence) return true;
    }
    return false;
}

static void end_pass(sk_mqtt_change *change, inquiry *in, task one, int64_t *budget)
{
    in->search.work = 0;
    bool repeats = one.flags & REPEATS, doubts = (one.flags & DOUBTS) || doubts_trash(in);
    change->keyspace->machine.work += in->search.work;
    *budget -= (int64_t)in->search.work;
    sk_former_way way = way_of(&one);
    one.flags = repeats ? 0 : REVIEWS;
    one.after = (sk_slice){0};
    bool is_last_edit = sk_former_way_edited_ms(change->keyspace, &way) == one.edited_ms;
    if (repeats) plan(change, &one, change->keyspace->clock_ms + GRACE_MS);
    else if (is_last_edit && doubts) plan(change, &one, change->keyspace->clock_ms + REVIEW_MS);
    else if (is_last_edit) sk_former_way_forget(change, &way);
}

void sk_unfed_run_task(sk_mqtt_change *change, sk_slice name, int64_t *budget)
{
    task one = read_task(name);
    inquiry in = {.search.keyspace = change->keyspace, .task = &one};
    if (one.link.size) in.former = sk_readings_link_of(sk_mqtt_route_parse(one.link), 0);
    if (!(one.flags & REVIEWS) && has_waiting_readings(change->keyspace, &one)) one.flags |= REPEATS;
    const sk_former_way way = way_of(&one);
    sk_filter filter = {one.label.size > 0, {{.name = one.label, .values = one.value}}};
    sk_buffer key = {0};
    bool has_more;
    do {
        sk_series_store store = sk_series_store_of(change->keyspace);
        sk_series_search search;
        sk_series_search_begin(&search, &store, &filter, one.after.size ? &one.after : NULL);
        if (!(has_more = sk_series_search_next(&search))) break;
        sk_buffer_set(&key, search.key);
        one.after = sk_buffer_slice(&key);
        in.search.work = 1 + search.work;
        enum verdict verdict = search.matches ? judge(&in, one.after, &search.series) : FED;
        bool ends = verdict == UNFED && !(one.flags & REVIEWS) && !was_read_since(change, &in, &search.series);
        if (ends ||
            (verdict != FED && !sk_former_way_is_replaced(change->keyspace, &way, one.edited_ms, &search.series)))
            one.flags |= DOUBTS;
        if (ends && !sk_unfed_end_value(change, one.after)) one.flags |= REPEATS;
        change->keyspace->machine.work += in.search.work;
        *budget -= (int64_t)in.search.work;
    } while (*budget > 0);
    if (has_more) plan(change, &one, change->keyspace->clock_ms);
    else end_pass(change, &in, one, budget);
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&in.found);
    sk_buffer_deinit(&in.scratch);
    sk_buffer_deinit(&in.replayed);
}
