#include "site/broker/state/unfed.h"

#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/heirs.h"
#include "site/broker/state/publish.h"
#include "site/broker/state/sources.h"
#include "site/broker/state/waiting.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"
#include "site/series/state/value.h"

// These decide outcomes. The cost is of a budget that counts rows.
enum { GRACE_MS = 30 * 1000, ENDING_COST = 64 };
enum { TWIN_MS = 5 * 1000 }; // A sample so near may be the same reading, in a form that is not retained.
enum { SETTLE_MS = TWIN_MS + SK_LINK_GATHER_MS_MAX }; // By then that other form has been stored.
enum { SLEEPERS_MAX = 256 };
// Each poll is a write, and those for a dead sensor never end.
enum { EAGER_MS = 24 * 60 * 60 * 1000, SLOW_POLL_MS = 5 * 60 * 1000 };

#define ASLEEP_MS UINT64_MAX // as a task's time
#define SLEEPERS  SK_MQTT_KEY2(AGENDA, ASLEEP_MS, SK_MQTT_TASK_UNFED)

// A task's name is this, as five varints and the sized texts.
typedef struct task {
    uint64_t edited_ms;    // by the space's clock
    uint64_t wall_ms;      // at the edit
    uint64_t sequence;     // likewise
    uint64_t is_watch;     // not 0: only heirs count
    uint64_t repeats;      // not 0: a later pass must follow this one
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
    sk_write_varint(&name, one->wall_ms);
    sk_write_varint(&name, one->sequence);
    sk_write_varint(&name, one->is_watch);
    sk_write_varint(&name, one->repeats);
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
    one.wall_ms = sk_read_varint(&in);
    one.sequence = sk_read_varint(&in);
    one.is_watch = sk_read_varint(&in);
    one.repeats = sk_read_varint(&in);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) *texts[i] = sk_read_sized(&in);
    return one;
}

static uint64_t wall_ms_at(const sk_mqtt_change *change, uint64_t clock_ms)
{
    int64_t wall_ms = (int64_t)clock_ms + change->totals.wall_offset_ms;
    return wall_ms > 0 ? (uint64_t)wall_ms : 0;
}

// Such times are few, so the passes of one watch fall together, however often it is woken.
static uint64_t next_watch_ms(const sk_keyspace *keyspace, uint64_t period_ms)
{
    return ((keyspace->clock_ms + SETTLE_MS) / period_ms + 1) * period_ms;
}

static uint64_t next_pass_ms(const sk_keyspace *keyspace, const task *one)
{
    if (!one->is_watch) return keyspace->clock_ms + GRACE_MS;
    return next_watch_ms(keyspace, keyspace->clock_ms < one->edited_ms + EAGER_MS ? GRACE_MS : SLOW_POLL_MS);
}

static void plan_watch(sk_mqtt_change *change, task one, uint64_t due_ms)
{
    if (due_ms == ASLEEP_MS && sk_mqtt_count(change->keyspace, SLEEPERS) >= SLEEPERS_MAX) return;
    one.is_watch = 1;
    one.repeats = 0;
    one.after = (sk_slice){0};
    plan(change, &one, due_ms);
}

// The series may be part of a change that is under way. Planning a task touches none of its totals.
void sk_unfed_hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->kind != SK_SERIES_APPEARED) return;
    sk_buffer name = {0};
    for (sk_mqtt_scan first; sk_mqtt_first(&first, keyspace, SLEEPERS, 2);) {
        sk_buffer_set(&name, first.name);
        sk_mqtt_plan(&(sk_mqtt_change){.keyspace = keyspace}, SK_MQTT_TASK_UNFED, sk_buffer_slice(&name), ASLEEP_MS,
                     next_watch_ms(keyspace, GRACE_MS));
    }
    sk_buffer_deinit(&name);
}

static void plan_edit(sk_mqtt_change *change, task one)
{
    sk_series_store store = sk_series_store_of(change->keyspace);
    if (change->totals.level < SK_LEVEL_6 ||
        !(one.label.size ? sk_series_with_label(&store, one.label, one.value, NULL, 0) : sk_series_total(&store)))
        return;
    one.edited_ms = change->keyspace->clock_ms;
    one.wall_ms = wall_ms_at(change, one.edited_ms);
    one.sequence = change->totals.sequence;
    plan(change, &one, one.edited_ms + GRACE_MS);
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
    sk_buffer found, scratch, replayed; // the last is the topic of the source before
    bool is_lost, is_in_doubt, is_taken_over;
    bool has_witness, keeps_retained;
    // Of the sources of one field so far.
    size_t field;
    bool misses_one, keeps_one;
} inquiry;

static bool covers(sk_slice pattern, const sk_reading_source *source, size_t depth)
{
    return sk_field_match(pattern, false, source->path, depth, &(sk_field_roles){0}) == SK_FIELD_MATCHES;
}

// Whether a SKIP names this very value. One that names what it lies in may mean another: `battery`, for `battery_low`.
static bool skips(const sk_readings_link *link, const sk_reading_source *source)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_SKIP && source->depth && covers(one.first, source, source->depth) &&
            !covers(one.first, source, source->depth - 1))
            return true;
    }
    return false;
}

// Whether a TAG would give the series another key, if its messages have that field.
static bool may_tag(const sk_readings_link *link, sk_slice labels)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_TAG && !sk_labels_get(labels, one.first, &(sk_slice){0})) return true;
    }
    return false;
}

static void end_field(inquiry *in)
{
    in->is_lost |= in->misses_one && !in->keeps_one;
    in->misses_one = in->keeps_one = false;
}

static void visit_former(sk_source_search *search, const sk_reading_source *source, size_t field)
{
    inquiry *in = (inquiry *)search;
    if (field != in->field) end_field(in);
    in->field = field;
    if (in->task->topic.size && !sk_slice_equal(in->task->topic, source->topic)) return;
    sk_mqtt_routes routes = sk_mqtt_routes_of(in->search.keyspace, source->topic, &in->found, &in->scratch);
    bool is_declared = sk_source_is_declared(in->search.keyspace, routes), is_fed = false, is_skipped = false;
    search->work += 2 + routes.count;
    if (is_declared && in->former.is_own && !in->task->topic.size) return; // the former link left it out too
    for (size_t i = 0; i < routes.count; i++) {
        sk_readings_link link;
        if (!sk_source_link_get(in->search.keyspace, routes.list[i].number, &(sk_slice){0}, &link) ||
            (is_declared && link.is_own))
            continue;
        is_fed |= sk_source_feeds(search, &link, source);
        is_skipped |= sk_slice_equal(link.name, in->former.name) && skips(&link, source);
        in->is_in_doubt |= may_tag(&link, in->series->labels);
    }
    in->is_in_doubt |= !is_fed;
    in->misses_one |= !is_fed;
    in->keeps_one |= is_fed;
    in->is_lost |= !is_fed && is_skipped;
}

static bool is_witness(inquiry *in, const sk_mqtt_retained *retained)
{
    const sk_mqtt_message *message = &retained->message;
    uint64_t time_ms;
    if (in->former.is_own &&
        !sk_mqtt_extension_in(NULL)->is_report(in->search.keyspace, message->topic, message->publisher))
        return false;
    if (!sk_source_replay(&in->search, in->former, message, &time_ms) || !time_ms) return false;
    bool is_newest = time_ms == in->series->newest.time;
    if (!is_newest && (time_ms < in->series->newest.time || retained->stamp.sequence <= in->task->sequence))
        return false;
    in->search.work += ENDING_COST;
    return sk_series_count(in->series, sk_minus(time_ms, TWIN_MS), SK_TIME_MAX) == is_newest;
}

static void visit_retained(sk_source_search *search, const sk_reading_source *source, size_t field)
{
    (void)field;
    inquiry *in = (inquiry *)search;
    sk_mqtt_retained retained;
    if (in->keeps_retained || sk_slice_equal(sk_buffer_slice(&in->replayed), source->topic)) return;
    sk_buffer_set(&in->replayed, source->topic);
    if (!sk_mqtt_retained_get(search->keyspace, NULL, source->topic, &retained)) return;
    sk_mqtt_routes routes = sk_mqtt_routes_of(search->keyspace, source->topic, &in->found, &in->scratch);
    bool is_declared = sk_source_is_declared(search->keyspace, routes);
    for (size_t i = 0; !in->keeps_retained && i < routes.count; i++) {
        sk_readings_link link;
        in->keeps_retained = sk_source_link_get(search->keyspace, routes.list[i].number, &(sk_slice){0}, &link) &&
                             !(is_declared && link.is_own) &&
                             sk_source_replay(search, link, &retained.message, &(uint64_t){0});
    }
    in->has_witness |= !in->keeps_retained && is_witness(in, &retained);
}

static bool has_lost_link(inquiry *in)
{
    in->search.visit = visit_former;
    in->is_lost = in->is_in_doubt = in->has_witness = in->keeps_retained = false;
    sk_sources_visit(&in->search, &in->former);
    end_field(in);
    if (in->is_lost || !in->is_in_doubt) return in->is_lost;
    in->search.visit = visit_retained;
    sk_buffer_clear(&in->replayed);
    sk_sources_visit(&in->search, &in->former);
    return in->has_witness && !in->keeps_retained;
}

static void visit_heir(sk_source_search *search, const sk_reading_source *source, size_t field)
{
    (void)field;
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
    sk_mqtt_routes routes = sk_mqtt_routes_of(in->search.keyspace, one->topic, &in->found, &in->scratch);
    bool is_declared = sk_source_is_declared(in->search.keyspace, routes);
    in->search.visit = visit_heir;
    in->is_taken_over = false;
    for (size_t i = 0; i < routes.count; i++) {
        sk_readings_link link;
        if (sk_source_link_get(in->search.keyspace, routes.list[i].number, &(sk_slice){0}, &link) &&
            !(is_declared && link.is_own))
            sk_sources_visit(&in->search, &link);
    }
    return !in->is_taken_over;
}

// Then something else feeds it, such as a program. The former link's last readings may have been gathered, or may have
// brought a time that is ahead. A watch takes that risk, or it would never let go of a series.
static bool was_read_since(const sk_mqtt_change *change, const inquiry *in, const sk_series *series)
{
    int64_t offset_ms = change->totals.wall_offset_ms, time = (int64_t)series->newest.time;
    return (in->task->is_watch || !in->former.time.size) &&
           time > (int64_t)in->task->edited_ms + offset_ms + SK_LINK_GATHER_MS_MAX &&
           time <= (int64_t)change->keyspace->clock_ms + offset_ms;
}

// An outage or a step of the clock changes the offset, so the edit has two times by the wall.
static enum sk_heirs find_heirs(const sk_mqtt_change *change, inquiry *in)
{
    const task *one = in->task;
    if (!one->link.size || one->topic.size || !(one->is_watch || in->is_in_doubt)) return SK_HEIRS_NONE;
    sk_heirs_question question = {.keyspace = change->keyspace,
                                  .key = in->search.key,
                                  .former = &in->former,
                                  .edited_ms = sk_min(one->wall_ms, wall_ms_at(change, one->edited_ms)),
                                  .alone_ms = in->series->newest.time + TWIN_MS + 1,
                                  .settled_ms = sk_minus(wall_ms_at(change, change->keyspace->clock_ms), SETTLE_MS)};
    return sk_heirs_find(&question, &in->search.work);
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

// If it is not yet, `heirs` says whether one may show that later.
static bool is_unfed(const sk_mqtt_change *change, inquiry *in, sk_slice key, const sk_series *series,
                     enum sk_heirs *heirs)
{
    if (!series->filled || series->source.size || series->view.bucket_ms || sk_labels_are_of_copy(series->labels) ||
        sk_text_begins(key, sk_slice_text(SK_PRESENCE_METRIC "{")) || was_read_since(change, in, series))
        return false;
    in->search.key = key;
    in->series = series;
    if (!in->task->is_watch && (in->task->link.size ? has_lost_link(in) : has_lost_reading(in, series->labels)))
        return holds_without_links(in);
    enum sk_heirs found = find_heirs(change, in);
    if (found == SK_HEIRS_NONE || !holds_without_links(in)) return false;
    *heirs = found;
    return found == SK_HEIRS_FED;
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

static void judge(sk_mqtt_change *change, inquiry *in, task *one, const sk_series *series)
{
    enum sk_heirs heirs = SK_HEIRS_NONE;
    if (is_unfed(change, in, one->after, series, &heirs)) one->repeats |= !sk_unfed_end_value(change, one->after);
    else if (heirs == SK_HEIRS_POSSIBLE) plan_watch(change, *one, ASLEEP_MS);
    else if (heirs == SK_HEIRS_EXIST && one->is_watch) one->repeats = 1;
    else if (heirs == SK_HEIRS_EXIST) plan_watch(change, *one, next_watch_ms(change->keyspace, GRACE_MS));
}

void sk_unfed_run_task(sk_mqtt_change *change, sk_slice name, int64_t *budget)
{
    task one = read_task(name);
    inquiry in = {.search.keyspace = change->keyspace, .task = &one};
    if (one.link.size) in.former = sk_readings_link_of(sk_mqtt_route_parse(one.link), 0);
    one.repeats |= has_waiting_readings(change->keyspace, &one);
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
        if (search.matches) judge(change, &in, &one, &search.series);
        change->keyspace->machine.work += in.search.work;
        *budget -= (int64_t)in.search.work;
    } while (*budget > 0);
    if (has_more) {
        plan(change, &one, change->keyspace->clock_ms);
    } else if (one.repeats) {
        one.repeats = 0;
        one.after = (sk_slice){0};
        plan(change, &one, next_pass_ms(change->keyspace, &one));
    }
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&in.found);
    sk_buffer_deinit(&in.scratch);
    sk_buffer_deinit(&in.replayed);
}
