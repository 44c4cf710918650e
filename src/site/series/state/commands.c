// The commands that write series (write.h), in ordered spaces.
#include <math.h>

#include "base/level.h"
#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/site_time.h"
#include "redis/part.h"
#include "site/series/state/chunks.h"
#include "site/series/state/copies.h"
#include "site/series/state/deleted.h"
#include "site/series/state/describe.h"
#include "site/series/state/downsample.h"
#include "site/series/state/share.h"
#include "site/series/state/ending.h"
#include "site/series/state/events.h"
#include "site/series/state/opening.h"
#include "site/series/state/options.h"
#include "site/series/state/patterns.h"
#include "site/series/state/query.h"
#include "site/series/state/restamp.h"
#include "site/series/state/tiers.h"
#include "site/series/state/view_writes.h"
#include "site/series/state/write.h"
#include "redis/table.h"
#include "base/numbers.h"
#include "site/series/format/duration.h"
#include "site/series/state/payload.h"

static void reply_done(sk_command_call *call, const char *error)
{
    if (error) sk_reply_error(&call->reply, error);
    else sk_reply_simple(&call->reply, "OK");
}

static void reply_time(sk_command_call *call, const char *error, uint64_t time)
{
    if (error) sk_reply_error(&call->reply, error);
    else sk_reply_integer(&call->reply, (int64_t)time);
}

static const char *find(const sk_command_call *call, sk_slice key, sk_series *out)
{
    sk_value value;
    if (!sk_keyspace_look(call->keyspace, key, &value)) return SK_ERR_NO_SERIES;
    if (!sk_is_series(&value)) return SK_ERR_WRONGTYPE;
    sk_series_view(sk_value_branch(&value), out);
    return NULL;
}

// As find, for the commands that would change the series itself.
static const char *find_to_change(const sk_command_call *call, sk_slice key, sk_series *out)
{
    return sk_keyspace_look(call->keyspace, key, &(sk_value){0}) ? find(call, key, out)
                                                                 : sk_series_absence(call->keyspace, key);
}

// A sample that IGNORE drops gets the newest one's time.
static const char *put(sk_series_writer *writer, sk_sample *sample, enum sk_duplicates duplicates)
{
    if (duplicates != SK_DUPLICATES_LAST || !sk_series_ignores(&writer->series, *sample))
        return sk_series_writer_put(writer, *sample, duplicates);
    sample->time = writer->series.newest.time;
    return NULL;
}

// `asked` is the time as the command has it.
static void note_time(const sk_series_writes *writes, sk_slice asked, uint64_t time)
{
    if (!sk_time_record(writes->keyspace)->count) return;
    sk_outage outage = sk_outage_latest(writes->keyspace);
    if (time < sk_time_movable_from(writes->keyspace, &outage, writes->wall_ms)) return;
    bool is_stamped = !asked.size || sk_slice_equal(asked, sk_slice_text("*"));
    sk_restamp_note(&writes->writer, (sk_placed){time, .source = is_stamped ? SK_TIME_STAMPED : SK_TIME_BROUGHT});
}

static const sk_description_change no_change;

// Whether the series is a state, or would be one after this change, and the value can be a word of it.
static bool takes_word(const sk_command_call *call, sk_slice key, sk_slice value, const sk_description_change *change)
{
    sk_series series = {0};
    sk_buffer stored = {0};
    if (find(call, key, &series)) sk_series_description_by_patterns(call->keyspace, key, (sk_slice){0}, &stored);
    else sk_buffer_set(&stored, series.description);
    sk_description_edit(&stored, SK_AUTHOR_WRITER, change);
    sk_description description = sk_description_of(sk_buffer_slice(&stored));
    bool takes = sk_description_type(&description) == SK_QUANTITY_STATE && sk_state_word_is_valid(value);
    sk_buffer_deinit(&stored);
    return takes;
}

// A word keeps its new number only if the sample is stored. Without a word, the sample has its value.
static const char *put_word(sk_series_writes *writes, sk_slice word, sk_sample *sample, enum sk_duplicates duplicates)
{
    if (!word.size) return put(&writes->writer, sample, duplicates);
    sk_buffer stored = {0};
    sk_buffer_set(&stored, writes->writer.series.description);
    const char *error = sk_description_take_word(&stored, word, &sample->value);
    if (!error) error = put(&writes->writer, sample, duplicates);
    if (!error) sk_series_describe(writes, sk_buffer_slice(&stored));
    sk_buffer_deinit(&stored);
    return error;
}

// `words` are a key, a time and a value. If the value is a state's word, `word` gets it.
static const char *read_sample(const sk_command_call *call, sk_series_writes *writes, const sk_slice *words,
                               const sk_description_change *change, sk_sample *sample, sk_slice *word)
{
    const char *error = sk_sample_of(words[1], words[2], sk_call_wall_ms(call), sample);
    *word = (sk_slice){0};
    if (!error || writes->level < SK_LEVEL_5 || sk_sample_parse(words[2], &(double){0})) return error;
    sk_series_close(writes); // so that its key can be looked at
    if (!takes_word(call, words[0], words[2], change)) return error;
    *word = words[2];
    return sk_sample_of(words[1], sk_slice_text("0"), sk_call_wall_ms(call), sample);
}

void sk_run_ts_create(sk_command_call *call)
{
    sk_series_options options = {0};
    const char *error = sk_series_options_parse(call, 2, &options);
    if (!error && sk_keyspace_look(call->keyspace, call->argv[1], &(sk_value){0})) error = SK_ERR_SERIES_EXISTS;
    if (!error) error = sk_series_create_for(call, call->argv[1], &options);
    if (!error && !sk_description_change_is_empty(&options.description)) {
        sk_series_writes writes;
        sk_series_begin(&writes, call->keyspace, call->context);
        sk_series_open(&writes, call->argv[1]);
        sk_series_describe_as(&writes, SK_AUTHOR_WRITER, &options.description);
        sk_series_close(&writes);
    }
    reply_done(call, error);
    sk_buffer_deinit(&options.labels);
}

static uint64_t growth_by(const sk_series_options *options, const sk_series *series)
{
    sk_description former = sk_description_of(series->description);
    sk_slice labels = options->has_labels ? sk_buffer_slice(&options->labels) : series->labels;
    uint64_t more = sk_minus(labels.size, series->labels.size);
    more += sk_minus(sk_labels_count(labels), sk_labels_count(series->labels)); // each takes room in the index
    for (size_t i = 0; i < SK_DESCRIPTION_FIELDS; i++)
        more += sk_minus(options->description.texts[i].size, former.given[i][SK_AUTHOR_OWNER].size);
    return more;
}

void sk_run_ts_alter(sk_command_call *call)
{
    if (sk_view_take_labels(call)) return;
    sk_series series = {0};
    const char *error = find_to_change(call, call->argv[1], &series);
    sk_series_options options = {.settings = series.settings};
    if (!error) error = sk_series_options_parse(call, 2, &options);
    if (!error && !sk_series_may_grow(call->keyspace, call->argv[1], growth_by(&options, &series)))
        error = SK_ERR_KEPT_FOR_SENSORS;
    if (!error) {
        sk_series_writes writes;
        sk_buffer former = {0};
        if (options.has_labels) sk_buffer_set(&former, series.labels);
        sk_series_begin(&writes, call->keyspace, call->context);
        if (writes.level >= SK_LEVEL_5)
            sk_series_note_retention(call->keyspace, call->argv[1], options.settings.retention_ms, writes.wall_ms);
        sk_series_open(&writes, call->argv[1]);
        writes.writer.spares &= options.settings.retention_ms == series.settings.retention_ms;
        writes.writer.series.settings = options.settings;
        writes.altered = true;
        if (options.has_labels) sk_series_writer_set_labels(&writes.writer, sk_buffer_slice(&options.labels));
        sk_series_describe_as(&writes, SK_AUTHOR_OWNER, &options.description);
        sk_series_close(&writes);
        if (former.size && writes.level >= SK_LEVEL_6)
            sk_series_tell_edit(call->keyspace, call->argv[1], sk_buffer_slice(&former));
        sk_buffer_deinit(&former);
    }
    reply_done(call, error);
    sk_buffer_deinit(&options.labels);
}

void sk_run_ts_add(sk_command_call *call)
{
    sk_series_options options = {0};
    sk_series_writes writes;
    sk_sample sample = {0};
    sk_series_begin(&writes, call->keyspace, call->context);
    sk_slice word;
    const char *wrong_option = sk_series_options_parse(call, 4, &options);
    const char *error =
        read_sample(call, &writes, call->argv + 1, wrong_option ? &no_change : &options.description, &sample, &word);
    if (!error) error = wrong_option;
    if (!error) error = sk_series_open_or_create(call, &writes, call->argv[1], &options);
    if (!error && !options.has_on_duplicate) options.on_duplicate = writes.writer.series.settings.duplicates;
    bool may_replace = !error && sample.time <= writes.writer.series.newest.time;
    if (!error) error = put_word(&writes, word, &sample, options.on_duplicate);
    if (!error && may_replace) sk_deleted_replace(&writes, sample.time);
    if (!error) note_time(&writes, call->argv[2], sample.time);
    if (!error) sk_series_describe_as(&writes, SK_AUTHOR_WRITER, &options.description);
    sk_series_close(&writes);
    reply_time(call, error, sample.time);
    sk_buffer_deinit(&options.labels);
}

void sk_run_ts_madd(sk_command_call *call)
{
    sk_series_writes writes;
    if (!sk_call_has_triples(call)) return;
    sk_series_begin(&writes, call->keyspace, call->context);
    sk_reply_array(&call->reply, call->argc / 3);
    for (size_t i = 1; i < call->argc; i += 3) {
        sk_sample sample = {0};
        sk_slice word;
        const char *error = read_sample(call, &writes, call->argv + i, &no_change, &sample, &word);
        if (!error) error = sk_series_open_existing(&writes, call->argv[i]);
        if (!error) error = put_word(&writes, word, &sample, writes.writer.series.settings.duplicates);
        if (!error) note_time(&writes, call->argv[i + 1], sample.time);
        reply_time(call, error, sample.time);
        sk_keyspace_pace(call->keyspace, 1);
    }
    sk_series_close(&writes);
}

// TS.INCRBY and TS.DECRBY.
void sk_run_ts_incrby(sk_command_call *call)
{
    sk_series_options options = {0};
    sk_series_writes writes;
    const sk_series *series = &writes.writer.series;
    sk_sample sample = {0};
    sk_series_begin(&writes, call->keyspace, call->context);
    const char *error = sk_series_options_parse(call, 3, &options);
    if (!error) error = sk_sample_of(options.time, call->argv[2], sk_call_wall_ms(call), &sample);
    if (!error && isnan(sample.value)) error = "ERR TSDB: invalid increase/decrease value";
    if (!error) error = sk_series_open_or_create(call, &writes, call->argv[1], &options);
    if (!error && series->filled && sample.time < series->newest.time)
        error = "ERR TSDB: timestamp must be equal to or higher than the maximum existing timestamp";
    if (!error && series->filled && isnan(series->newest.value))
        error = "ERR TSDB: cannot increment/decrement NaN value";
    if (!error) {
        double before = series->filled ? series->newest.value : 0;
        sample.value = sk_settled(sk_call_is(call, 0, "ts.decrby") ? before - sample.value : before + sample.value);
        error = put(&writes.writer, &sample, SK_DUPLICATES_LAST);
    }
    if (!error) note_time(&writes, options.time, sample.time);
    if (!error) sk_series_describe_as(&writes, SK_AUTHOR_WRITER, &options.description);
    sk_series_close(&writes);
    reply_time(call, error, sample.time);
    sk_buffer_deinit(&options.labels);
}

// The pages that a deletion may look at, wherever they lie.
static uint64_t count_pages(const sk_series *series, uint64_t from, uint64_t to)
{
    sk_resolutions all;
    uint64_t count = 0;
    sk_resolutions_read(series->resolutions, &all);
    for (const sk_resolution *one = all.list; from <= to && one < all.list + all.count; one++)
        count += sk_min(sk_buckets_page_count(series->branch, one), 2 + (to - from) / one->bucket_ms / SK_PAGE_BUCKETS);
    return count;
}

// If its oldest samples go, it would else seem to have begun later, and their time would be no gap.
static void remember_beginning(sk_series_writes *writes, uint64_t time)
{
    sk_description description = sk_description_of(writes->writer.series.description);
    if (sk_description_began(&description) <= (int64_t)time) return;
    sk_buffer text = {0};
    sk_description_change change = {0};
    sk_buffer_printf(&text, "%llu", (unsigned long long)time);
    (void)sk_description_change_put(&change, SK_FIELD_BEGAN, sk_buffer_slice(&text));
    sk_series_describe_as(writes, SK_AUTHOR_OWNER, &change);
    sk_buffer_deinit(&text);
}

// TS.DEL key from to RAW, and TS.DEL key from to BUCKETS width.
static void give_up(sk_command_call *call, const sk_series *series, uint64_t from, uint64_t to)
{
    sk_series_writes writes;
    sk_downsampled *downsampled = &writes.writer.downsampled;
    sk_resolutions all;
    uint64_t bucket_ms = 0, count = 0;
    const char *error = NULL;
    sk_resolutions_read(series->resolutions, &all);
    if (call->argc == 6 && !(sk_duration_parse(call->argv[5], &bucket_ms) && sk_resolution_of(&all, bucket_ms)))
        error = "ERR TSDB: the series has no buckets of this width";
    else if (!sk_downsampled_is_calculated(&all)) error = "TRYAGAIN the series' buckets are still being calculated";
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    sk_series_begin(&writes, call->keyspace, call->context);
    sk_series_open(&writes, call->argv[1]);
    writes.altered = from <= to;
    if (writes.altered && bucket_ms)
        count = sk_downsampled_give_up_buckets(downsampled, sk_resolution_of(&downsampled->resolutions, bucket_ms),
                                               (sk_window){from, to + 1});
    else if (writes.altered) count = sk_series_writer_give_up(&writes.writer, from, to);
    if (writes.altered && call->context->level >= SK_LEVEL_6) remember_beginning(&writes, from);
    sk_series_close(&writes);
    sk_copies_give_up(call->keyspace, call->argv[1]);
    sk_reply_integer(&call->reply, (int64_t)count);
}

// A copy has now followed its original in the period that was asked for, and this series' own copies are to be told.
static void note_deletion(sk_series_writes *writes, sk_slice key, sk_deleted_period asked,
                          const sk_deleted_period *taken)
{
    sk_series_open(writes, key);
    sk_deleted_follow(writes, asked);
    if (taken) sk_series_tell_deletion(writes->keyspace, key, &writes->writer.series, *taken, writes->wall_ms);
    sk_series_close(writes);
}

void sk_run_ts_del(sk_command_call *call)
{
    sk_series series;
    uint64_t from, to;
    bool gives_up = call->context->level >= SK_LEVEL_5 && sk_series_del_gives_up(call->argc, call->argv);
    bool keeps = call->context->level >= SK_LEVEL_5 && sk_series_del_keeps(call->argc, call->argv);
    const char *error = call->argc > 4 && !gives_up && !keeps   ? SK_ERR_DEL_ARGUMENTS
                        : !sk_bound_parse(call->argv[2], &from) ? "ERR TSDB: wrong fromTimestamp"
                        : !sk_bound_parse(call->argv[3], &to)   ? "ERR TSDB: wrong toTimestamp"
                                                                : find_to_change(call, call->argv[1], &series);
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    // The count of chunks is exact only above the bound, so the two must not be added.
    if (!sk_collection_allows(call, sk_chunks_count(series.branch, from, to, SK_COLLECTION_STEPS_MAX)) ||
        !sk_collection_allows(call, count_pages(&series, from, to)))
        return;
    if (gives_up) {
        give_up(call, &series, from, to);
        return;
    }
    uint64_t id = keeps ? sk_series_note_period(call->keyspace, call->argv[1], (sk_window){from, to + 1}) : 0;
    sk_tiers_delete(call->keyspace, call->argv[1], from, to);
    sk_series_writes writes;
    sk_series_begin(&writes, call->keyspace, call->context);
    sk_series_open(&writes, call->argv[1]);
    sk_deleted_period asked = {from, to}, taken = asked;
    bool has_readings = writes.level >= SK_LEVEL_6 && sk_deleted_narrow(&writes.writer.series, &taken);
    uint64_t count = sk_series_delete(&writes, from, to);
    if (writes.level >= SK_LEVEL_6) note_deletion(&writes, call->argv[1], asked, has_readings && count ? &taken : NULL);
    // A repeated command must not hide the deletion that counts. What tiers have lost is not counted.
    if (id && !count && !series.rules.size) sk_trash_remove(call->keyspace, id, SK_ITEM_SERIES, call->argv[1], false);
    sk_reply_integer(&call->reply, (int64_t)count);
}

static const char *find_both(const sk_command_call *call)
{
    sk_series series;
    const char *error = find(call, call->argv[1], &series);
    return error ? error : find(call, call->argv[2], &series);
}

static const char *parse_rule(const sk_command_call *call, sk_downsampling *rule)
{
    if (call->argc > 7 || !sk_call_is(call, 3, "aggregation") || !sk_time_parse(call->argv[5], &rule->duration))
        return "ERR TSDB: Couldn't parse AGGREGATION";
    if (!sk_aggregator_parse(call->argv[4], &rule->aggregator)) return "ERR TSDB: Unknown aggregation type";
    if (!rule->duration) return "ERR TSDB: bucketDuration must be greater than zero";
    if (call->argc == 7 && !sk_time_parse(call->argv[6], &rule->alignment))
        return "ERR TSDB: Couldn't parse alignTimestamp";
    return NULL;
}

void sk_run_ts_createrule(sk_command_call *call)
{
    sk_downsampling rule = {.destination = call->argv[2]};
    const char *error = parse_rule(call, &rule);
    if (!error) error = find_both(call);
    reply_done(call, error ? error : sk_series_add_downsampling(call->keyspace, call->argv[1], &rule));
}

void sk_run_ts_deleterule(sk_command_call *call)
{
    const char *error = find_both(call);
    reply_done(call, error ? error : sk_series_remove_downsampling(call->keyspace, call->argv[1], call->argv[2]));
}
