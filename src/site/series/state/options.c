#include "site/series/state/options.h"

#include "base/level.h"
#include "redis/arguments.h"
#include "redis/keyspace/collection.h"
#include "site/series/format/account.h"
#include "site/series/state/query.h"
#include "site/series/format/text.h"

static const char duplicates_names[SK_DUPLICATES_KINDS][6] = {"block", "first", "last", "min", "max", "sum"};

const char *sk_duplicates_name(enum sk_duplicates duplicates)
{
    return duplicates_names[duplicates];
}

static const char *parse_duplicates(sk_slice name, enum sk_duplicates *out)
{
    for (*out = 0; *out < SK_DUPLICATES_KINDS; ++*out) {
        if (sk_slice_equal_nocase(name, duplicates_names[*out])) return NULL;
    }
    return "ERR TSDB: Unknown DUPLICATE_POLICY";
}

static const char *parse_labels(const sk_command_call *call, size_t first, sk_series_options *options)
{
    options->has_labels = true;
    if ((call->argc - first) % 2) return "ERR TSDB: Couldn't parse LABELS";
    for (size_t i = first; i < call->argc; i += 2) sk_labels_add(&options->labels, call->argv[i], call->argv[i + 1]);
    return sk_labels_check(sk_buffer_slice(&options->labels));
}

// An option with one value.
static const char *parse_pair(const sk_command_call *call, size_t at, sk_series_options *options)
{
    sk_series_settings *settings = &options->settings;
    sk_slice value = at + 1 < call->argc ? call->argv[at + 1] : sk_slice_text("");
    bool adds = sk_call_is(call, 0, "ts.add"),
         counts = sk_call_is(call, 0, "ts.incrby") || sk_call_is(call, 0, "ts.decrby");
    if (sk_call_is(call, at, "retention")) {
        options->has_retention = true;
        return sk_time_parse(value, &settings->retention_ms) ? NULL : "ERR TSDB: Couldn't parse RETENTION";
    }
    enum sk_description_field field;
    if (at + 1 < call->argc && sk_description_field_find(call->argv[at], call->context->level, &field))
        return sk_description_change_put(&options->description, field, value);
    if (sk_call_is(call, at, "duplicate_policy")) return parse_duplicates(value, &settings->duplicates);
    if (sk_call_is(call, at, "chunk_size")) {
        uint64_t *size = &settings->chunk_size;
        if (sk_time_parse(value, size) && *size >= 48 && *size <= 1048576 && *size % 8 == 0) return NULL;
        return "ERR TSDB: CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]";
    }
    if (sk_call_is(call, at, "encoding")) {
        settings->uncompressed = sk_slice_equal_nocase(value, "uncompressed");
        if (settings->uncompressed || sk_slice_equal_nocase(value, "compressed")) return NULL;
        return "ERR TSDB: unknown ENCODING parameter";
    }
    if (adds && sk_call_is(call, at, "on_duplicate")) {
        options->has_on_duplicate = true;
        return parse_duplicates(value, &options->on_duplicate);
    }
    if (!counts || !sk_call_is(call, at, "timestamp")) return "ERR TSDB: wrong arguments";
    options->time = value;
    return NULL;
}

const char *sk_series_options_parse(const sk_command_call *call, size_t first, sk_series_options *options)
{
    sk_series_settings *settings = &options->settings;
    options->time = sk_slice_text("*");
    for (size_t i = first; i < call->argc; i++) {
        if (sk_call_is(call, i, "labels")) return parse_labels(call, i + 1, options);
        if (sk_call_is(call, i, "uncompressed") || sk_call_is(call, i, "compressed")) {
            settings->uncompressed = sk_call_is(call, i, "uncompressed");
        } else if (sk_call_is(call, i, "ignore")) {
            if (i + 2 >= call->argc || !sk_time_parse(call->argv[i + 1], &settings->ignore_ms) ||
                !sk_sample_parse(call->argv[i + 2], &settings->ignore_difference) ||
                !(settings->ignore_difference >= 0))
                return "ERR TSDB: Couldn't parse IGNORE";
            i += 2;
        } else {
            const char *error = parse_pair(call, i++, options);
            if (error) return error;
        }
    }
    return NULL;
}

const char *sk_sample_of(sk_slice time, sk_slice value, int64_t wall_ms, sk_sample *out)
{
    if (!sk_sample_parse(value, &out->value)) return "ERR TSDB: invalid value";
    out->time = wall_ms > 0 ? (uint64_t)wall_ms : 0;
    if (sk_slice_equal_nocase(time, "*") || sk_time_parse(time, &out->time)) return NULL;
    return "ERR TSDB: invalid timestamp, must be a nonnegative integer";
}

const char *sk_batch_labels(const sk_batch_head *head, sk_slice key, sk_buffer *out)
{
    sk_buffer_clear(out);
    if (head->labels_in_key && !sk_labels_of_key(key, out)) return "ERR TSDB: the key is not name{label=value,...}";
    sk_buffer_append_slice(out, head->labels);
    return sk_labels_check(sk_buffer_slice(out));
}

bool sk_call_has_triples(sk_command_call *call)
{
    if (call->argc % 3 != 1) sk_command_reply_arity(&call->reply, call->command);
    return call->argc % 3 == 1;
}

static bool is_known_at(const sk_batch_head *head, unsigned level)
{
    if ((head->is_copy || head->stamp.time_ms || head->twin.other_ms || head->timing.basis) && level < SK_LEVEL_6)
        return false;
    if ((head->unread_ms || head->nesting) && level < SK_LEVEL_6) return false;
    if (sk_account_is(head->writer, SK_ACCOUNT_CALLER) && level < SK_LEVEL_6) return false;
    if ((head->is_unreadable || head->writer.size) && level < SK_LEVEL_5) return false;
    if ((head->is_history || head->timing.step_ms || head->changed_ms) && level < SK_LEVEL_4) return false;
    return sk_description_level(head->description) <= level;
}

bool sk_call_has_batches(sk_command_call *call)
{
    sk_batch_list list;
    list.head.size = 0;
    uint64_t samples = 0;
    if (call->argc % 2 != 1) {
        sk_command_reply_arity(&call->reply, call->command);
        return false;
    }
    for (size_t i = 2; i < call->argc; i += 2) {
        if (!sk_batch_list_open(&list, call->argv[i]) ||
            ((list.has_new_head || list.batch.head.unread_ms) && !is_known_at(&list.batch.head, call->context->level)))
            return sk_call_fail(call, SK_ERR_BAD_BATCH);
        sk_keyspace_pace(call->keyspace, 1 + list.batch.count / SK_SERIES_WORK_SAMPLES);
        samples += list.batch.count;
    }
    // Two bytes of a batch can have a chunk coded anew, so the size of the request is no bound.
    return samples <= sk_call_steps_max(call) || sk_collection_allows(call, samples);
}

void sk_ingested_note(sk_ingested *all, size_t index, size_t count, size_t refused, const char *error)
{
    sk_reply reply = {.out = &all->replies, .resp = 2};
    all->stored += count - refused;
    if (!error) return;
    all->troubles++;
    sk_reply_integer(&reply, (int64_t)index);
    sk_reply_integer(&reply, (int64_t)refused);
    sk_reply_text(&reply, error);
}

void sk_ingested_reply(sk_ingested *all, sk_reply *reply)
{
    sk_reply_array(reply, 1 + 3 * all->troubles);
    sk_reply_integer(reply, (int64_t)all->stored);
    sk_reply_ready(reply, sk_buffer_slice(&all->replies));
    sk_buffer_deinit(&all->replies);
}
