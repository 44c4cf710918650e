// The commands that read series in an ordered space.
#include <ctype.h>

#include "base/alloc.h"
#include "base/level.h"
#include "base/list.h"
#include "redis/arguments.h"
#include "site/series/state/gap_transfer.h"
#include "site/series/state/describe.h"
#include "site/series/state/read_commands.h"
#include "redis/listing.h"
#include "site/series/state/answer.h"
#include "site/series/state/options.h"
#include "site/series/state/promql_answer.h"
#include "site/series/state/write.h"
#include "redis/table.h"
#include "site/series/state/tiers.h"
#include "site/series/state/views.h"

enum { UNITS_AT_ONCE = 64, CHUNK_SIZE_SHOWN = 4096 };

typedef struct answer_job {
    sk_listing listing; // first
    sk_series_answer *answer;
} answer_job;

static size_t find_rows(sk_listing *listing, sk_reply *body, size_t budget)
{
    sk_series_answer *answer = SK_CONTAINER(listing, answer_job, listing)->answer;
    uint64_t work = 0;
    listing->found_all = !sk_series_answer_step(answer, NULL, budget, &work);
    sk_buffer *rows = sk_series_answer_body(answer);
    body->over = !rows;
    if (rows && listing->found_all) {
        *body->out = *rows;
        *rows = (sk_buffer){0};
    }
    return (size_t)work;
}

static void reply_head(const sk_listing *listing, sk_reply *reply)
{
    sk_series_answer_head(SK_CONTAINER(listing, answer_job, listing)->answer, reply);
}

static void close_job(sk_listing *listing)
{
    sk_series_answer_close(SK_CONTAINER(listing, answer_job, listing)->answer);
}

// An entry of another space must not depend on the default space, so only a plain read there knows of absences.
static void add_to_source(const sk_command_call *call, sk_series_source *source, const sk_series_store *store,
                          int64_t wall_ms)
{
    const sk_keyspace *site = call->context->site ? sk_keyspace_of(call->context->site) : call->keyspace;
    sk_series_store registry = site ? sk_series_store_of(site) : *store;
    sk_series_source_add(source, store,
                         &(sk_source_space){.prefix = call->context->prefix,
                                            .absences = sk_absence_records_for_answer(site, call->keyspace, wall_ms)});
    sk_series_source_add_registry(source, &registry);
}

void sk_call_reply_series(sk_command_call *call, sk_machine *machine, const sk_series_store *store)
{
    static const sk_listing_ops ops = {.find = find_rows, .head = reply_head, .close = close_job};
    if (sk_promql_is_command(call->argv[0])) {
        sk_reply_error(&call->reply, "ERR PromQL runs only on a node that has a copy of the space");
        return;
    }
    // Only replies within an entry are kept by every replica, and must be those of the cluster's level.
    unsigned level = call->keyspace && !call->keyspace->querying ? call->context->level : SK_LEVEL;
    sk_series_answer *answer =
        sk_series_answer_open(call->argc, call->argv, level, call->context->reply_max, &call->reply);
    if (!answer) return;
    int64_t wall_ms = (int64_t)call->context->clock_ms + call->context->wall_offset_ms;
    sk_series_answer_set_time(answer, wall_ms > 0 ? (uint64_t)wall_ms : 0);
    sk_series_answer_add_store(answer, store, (sk_slice){0}, (sk_slice){0});
    if (sk_series_answer_source(answer)) add_to_source(call, sk_series_answer_source(answer), store, wall_ms);
    if ((call->command->flags & SK_COMMAND_FINDS) && call->context->level >= SK_LEVEL_5) {
        sk_device_labels devices = sk_device_labels_of(call->keyspace); // here its user may read all keys
        sk_device_labels_hold(&devices);
        sk_series_answer_take_devices(answer, devices);
    }
    if (sk_series_answer_step(answer, NULL, UNITS_AT_ONCE, &machine->work)) {
        answer_job *job = sk_alloc_zeroed(sizeof *job);
        job->answer = answer;
        call->job = sk_listing_begin(&job->listing, &ops, call, machine);
        return;
    }
    sk_series_answer_head(answer, &call->reply);
    if (sk_series_answer_body(answer)) sk_reply_ready(&call->reply, sk_buffer_slice(sk_series_answer_body(answer)));
    else call->reply.over = true;
    sk_series_answer_close(answer);
}

// A series or a view. False: the error has been replied.
static bool find(sk_command_call *call, const sk_series_store *store, sk_series *out)
{
    sk_branch *branch;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_SERIES, &branch) == SK_WRONG) return false;
    if (branch) sk_series_view(branch, out);
    if (branch || sk_series_or_view(store, call->argv[1], out)) return true;
    sk_reply_error(&call->reply, SK_ERR_NO_SERIES);
    return false;
}

// TS.GET, TS.RANGE and TS.REVRANGE.
void sk_run_ts_range(sk_command_call *call)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    sk_series series;
    if (find(call, &store, &series)) sk_call_reply_series(call, &call->keyspace->machine, &store);
}

// TS.MGET, TS.MRANGE, TS.MREVRANGE and TS.QUERYINDEX, within one space. See also site/series/node/search.c.
void sk_run_ts_mrange(sk_command_call *call)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    sk_call_reply_series(call, &call->keyspace->machine, &store);
}

// ---- TS.INFO ----

static void reply_number(sk_reply *reply, const char *name, uint64_t number)
{
    sk_reply_simple(reply, name);
    sk_reply_integer(reply, (int64_t)number);
}

static void reply_rule(sk_reply *reply, const sk_downsampling *rule)
{
    char name[16] = {0};
    const char *lower = sk_aggregator_name(rule->aggregator);
    for (size_t i = 0; lower[i]; i++) name[i] = (char)toupper((unsigned char)lower[i]);
    if (reply->resp != 3) sk_reply_array(reply, 4);
    sk_reply_bulk(reply, rule->destination);
    if (reply->resp == 3) sk_reply_array(reply, 3);
    sk_reply_integer(reply, (int64_t)rule->duration);
    sk_reply_simple(reply, name);
    sk_reply_integer(reply, (int64_t)rule->alignment);
}

// Programs that knew its views as tiers find them among its rules. A key of the same name hides a view.
static size_t reply_views(sk_reply *reply, const sk_series_store *store, sk_slice key, const sk_series *series)
{
    sk_view_name views[SK_VIEWS_MAX];
    sk_buffer name = {0};
    size_t given = 0;
    for (size_t i = 0, count = sk_series_views(series->resolutions, views); i < count; i++) {
        sk_downsampling rule = {.destination = sk_tier_key(&name, key, views[i].aggregator, views[i].bucket_ms),
                                .aggregator = views[i].aggregator,
                                .duration = views[i].bucket_ms};
        if (sk_tree_get(&store->keys, rule.destination, &(sk_value){0})) continue;
        if (reply) reply_rule(reply, &rule);
        given++;
    }
    sk_buffer_deinit(&name);
    return given;
}

static void reply_links(sk_reply *reply, const sk_series_store *store, sk_slice key, const sk_series *series)
{
    sk_series other;
    sk_downsampling rules[SK_DOWNSAMPLINGS_MAX + 1];
    size_t count = 0;
    sk_reply_simple(reply, "sourceKey");
    if (series->view.bucket_ms || (series->source.size && sk_series_get(store, series->source, &other) &&
                                   sk_downsampling_find(&other, key, rules)))
        sk_reply_bulk(reply, series->source);
    else sk_reply_null(reply);
    for (sk_slice rest = series->rules; sk_downsampling_next(&rest, &rules[count]);)
        count += sk_series_feeds(store, key, rules[count].destination, &other);
    sk_reply_simple(reply, "rules");
    (reply->resp == 3 ? sk_reply_map : sk_reply_array)(reply, count + reply_views(NULL, store, key, series));
    for (size_t i = 0; i < count; i++) reply_rule(reply, &rules[i]);
    reply_views(reply, store, key, series);
}

void sk_call_reply_series_info(sk_command_call *call, const sk_series_store *store, const sk_series *series,
                               const sk_series_sizes *sizes)
{
    sk_reply *reply = &call->reply;
    const sk_series_settings *settings = &series->settings;
    sk_series_reader reader;
    sk_sample first = {0};
    bool is_kept = call->keyspace && !call->keyspace->querying; // by every replica, whatever its release
    if (call->argc == 3 && sk_call_is(call, 2, "description") && (!is_kept || call->context->level >= SK_LEVEL_5)) {
        sk_reply_description(reply, series->description);
        return;
    }
    if (call->argc == 4 && sk_call_is(call, 2, "gaps") && (!is_kept || call->context->level >= SK_LEVEL_6)) {
        sk_call_reply_series_gaps(call, series);
        return;
    }
    if (call->argc > 2) {
        sk_reply_error(reply,
                       "ERR TSDB: TS.INFO takes only a key: chunks have no fixed size here, so there is no DEBUG");
        return;
    }
    sk_series_reader_init(&reader, series);
    sk_series_first_from(&reader, 0, &first);
    sk_reply_map(reply, 14);
    reply_number(reply, "totalSamples", sizes->samples);
    reply_number(reply, "memoryUsage", sizes->bytes);
    reply_number(reply, "firstTimestamp", first.time);
    reply_number(reply, "lastTimestamp", series->filled ? series->newest.time : 0);
    reply_number(reply, "retentionTime", settings->retention_ms);
    reply_number(reply, "chunkCount", sizes->chunks);
    reply_number(reply, "chunkSize", settings->chunk_size ? settings->chunk_size : CHUNK_SIZE_SHOWN);
    sk_reply_simple(reply, "chunkType");
    sk_reply_simple(reply, settings->uncompressed ? "uncompressed" : "compressed");
    sk_reply_simple(reply, "duplicatePolicy");
    sk_reply_simple(reply, sk_duplicates_name(settings->duplicates));
    sk_reply_simple(reply, "labels");
    sk_reply_labels(reply, series->labels);
    reply_links(reply, store, call->argv[1], series);
    reply_number(reply, "ignoreMaxTimeDiff", settings->ignore_ms);
    sk_reply_simple(reply, "ignoreMaxValDiff");
    sk_reply_double(reply, settings->ignore_difference);
}

void sk_run_ts_info(sk_command_call *call)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    sk_series series, all;
    if (!find(call, &store, &series)) return;
    const sk_branch *branch = series.branch;
    if (series.view.bucket_ms) {
        uint64_t count = sk_series_count(&series, 0, SK_TIME_MAX);
        sk_collection_charge(call, count / SK_PAGE_BUCKETS, 0);
        sk_call_reply_series_info(call, &store, &series, &(sk_series_sizes){.samples = count, .chunks = 1});
        return;
    }
    all = series;
    all.horizon = 0;
    uint64_t hidden = series.horizon ? sk_series_count(&all, 0, series.horizon - 1) : 0;
    sk_series_sizes sizes = {
        .samples = series.stored - hidden, .bytes = sk_collection_bytes(branch), .chunks = sk_chunks_total(branch) + 1};
    sk_collection_charge(call, hidden / SK_CHUNK_SAMPLES_MAX, 0);
    sk_call_reply_series_info(call, &store, &series, &sizes);
}
