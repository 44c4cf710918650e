#include "import/redis/series.h"

#include <inttypes.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/words.h"
#include "import/redis/input.h"
#include "kit/errors.h"
#include "kit/series_gaps.h"
#include "kit/series_session.h"
#include "rdb/file.h"
#include "rdb/read.h"
#include "rdb/write.h"
#include "redis/command.h"
#include "site/series/format/batch.h"
#include "site/series/format/description.h"
#include "site/series/format/labels.h"
#include "site/series/format/text.h"
#include "site/series/state/payload.h"

#define NO_GAPS    "its gaps are left out: they need level 6, to which NODE LEVEL RAISE goes"
#define ONLY_VIEWS "its buckets keep only the aggregates that its policy names"

enum series_part { PART_OPTIONS, PART_SAMPLES, PART_FEEDS, PART_FED, PART_DESCRIPTION, PART_DUMP, PART_GAPS };
enum { DUMP_SIZE_MAX = 8 * 1024 * 1024, DUMPED_SAMPLES_MAX = 4 * 1000 * 1000 };
enum { MODULE_END = 0, MODULE_STRING = 5 };
enum { PAGE_SAMPLES = 16 * SK_CHUNK_SAMPLES_MAX, OPTIONS_MAX = 16 + 2 * SK_LABELS_MAX };

// A payload without parts: the type, and as a 64-bit length the module's name in nine times six bits and its version in
// ten. Nobody reads its footer.
enum { BEGINNING_SIZE = 10 };
static const uint8_t without_parts[BEGINNING_SIZE + SK_RDB_FOOTER_SIZE] = {
    SK_RDB_TYPE_MODULE, 0x81, 0xb2, 0x47, 0xa2, 0x9f, 0xeb, 0x6c, 0xac, 0x01};

sk_slice sk_series_beginning(void)
{
    return sk_slice_make(without_parts, BEGINNING_SIZE);
}

bool sk_is_portable_series(sk_slice payload)
{
    return payload.size >= sizeof without_parts && !memcmp(payload.data, without_parts, BEGINNING_SIZE);
}

void sk_series_mark(sk_dumped_key *key, sk_server *skein)
{
    key->payload = sk_slice_make(without_parts, sizeof without_parts);
    key->in_server = skein;
    key->problem = NULL;
}

static void add_to_fingerprint(sk_dumped_key *key, uint8_t kind, sk_slice body)
{
    sk_slice argv[OPTIONS_MAX];
    if (kind == PART_SAMPLES) key->fingerprint = sk_hash64(key->fingerprint, body.data, body.size);
    sk_slice words =
        kind == PART_DESCRIPTION && sk_description_is_valid(body) ? sk_description_of(body).words : (sk_slice){0};
    if (words.size) key->fingerprint = sk_hash64(key->fingerprint, words.data, words.size);
    int count = kind == PART_OPTIONS ? sk_command_decode(body, argv, OPTIONS_MAX) : 0, at = 0;
    while (at < count && !sk_slice_equal_nocase(argv[at], "labels")) at++;
    for (; at < count; at++) key->fingerprint = sk_hash64(key->fingerprint, argv[at].data, argv[at].size);
}

typedef struct series_transfer {
    sk_key_batch *batch;
    sk_dumped_key *key;
    sk_server *skein;
    sk_buffer payload, part;
    FILE *file; // takes the payload part by part. NULL: the key's fingerprint does
    sk_arena arena;
    uint64_t history_ms; // samples before this time are sent as history (batch.h)
    bool is_history;     // the batch in `payload`
    bool is_restored;    // from its dump, so only its rules are left to do
} series_transfer;

static const sk_resp_value *take_reply(series_transfer *job)
{
    const sk_resp_value *reply = sk_server_reply(job->skein);
    if (reply->type == SK_RESP_FAILURE) sk_key_batch_fail(job->batch, job->key, job->skein->problem);
    return reply;
}

// Takes the next reply. True: it is an error, and not the harmless one.
static bool fails_otherwise(series_transfer *job, enum sk_error_code harmless)
{
    const sk_resp_value *reply = sk_server_reply(job->skein);
    return reply->type == SK_RESP_FAILURE && !sk_error_is(reply->text, harmless);
}

// After a call. An ordinary refusal concerns only this key, so the others go on.
static void fail_key(series_transfer *job)
{
    sk_key_batch_fail(job->batch, job->key, job->skein->problem);
    if (job->skein->reply && job->skein->code == SK_EXIT_FAILED) job->skein->code = 0;
}

static void end_transfer(series_transfer *job)
{
    sk_buffer_deinit(&job->payload);
    sk_buffer_deinit(&job->part);
    sk_arena_deinit(&job->arena);
}

// ---- Export ----

static void end_part(series_transfer *job)
{
    sk_slice part = sk_buffer_slice(&job->part);
    if (job->file) {
        sk_write_u8(&job->payload, MODULE_STRING);
        sk_rdb_write_string(&job->payload, part);
        (void)fwrite(job->payload.data, 1, job->payload.size, job->file); // the caller asks ferror
        sk_buffer_clear(&job->payload);
    } else {
        add_to_fingerprint(job->key, part.data[0], sk_slice_make(part.data + 1, part.size - 1));
    }
    sk_buffer_clear(&job->part);
}

static sk_slice text_of(series_transfer *job, const sk_resp_value *value)
{
    char text[24];
    if (value->type != SK_RESP_INTEGER) return value->text;
    snprintf(text, sizeof text, "%" PRId64, value->integer);
    return sk_arena_copy(&job->arena, sk_slice_text(text));
}

// TS.INFO lists a series' views behind its rules, and a view takes no memory.
static bool has_buckets(series_transfer *job, const sk_resp_value *info)
{
    const sk_resp_value *rules = sk_resp_field(info, "rules");
    if (!rules->count) return false;
    sk_server_send(job->skein, "TS.INFO %s", sk_resp_item(&rules->items[rules->count - 1], 0)->text);
    const sk_resp_value *bytes = sk_resp_field(sk_server_reply(job->skein), "memoryUsage");
    return bytes->type == SK_RESP_INTEGER && !bytes->integer;
}

// Only a dump has all fields of the buckets. Without one, the series' views still carry the policy's aggregates.
static void write_dump(series_transfer *job, const sk_resp_value *info)
{
    if (!job->file || !has_buckets(job, info)) return;
    const sk_resp_value *dump = NULL;
    if (sk_resp_field(info, "totalSamples")->integer <= DUMPED_SAMPLES_MAX) {
        sk_server_send(job->skein, "DUMP %s", job->key->name);
        dump = sk_server_reply(job->skein);
    }
    if (dump && dump->type == SK_RESP_BULK && dump->text.size <= DUMP_SIZE_MAX) {
        sk_write_u8(&job->part, PART_DUMP);
        sk_buffer_append_slice(&job->part, dump->text);
        end_part(job);
    } else if (!job->skein->code) {
        sk_migrate_complain("export", job->key->name, "it is too large to dump, so " ONLY_VIEWS);
    }
}

// The default policy is left out, so that a mergeable space takes the series too.
static void write_options(series_transfer *job, const sk_resp_value *info)
{
    static const char *const options[][2] = {{"RETENTION", "retentionTime"},  {"ENCODING", "chunkType"},
                                             {"CHUNK_SIZE", "chunkSize"},     {"DUPLICATE_POLICY", "duplicatePolicy"},
                                             {"IGNORE", "ignoreMaxTimeDiff"}, {NULL, "ignoreMaxValDiff"}};
    sk_slice argv[OPTIONS_MAX];
    size_t argc = 0;
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        sk_slice value = text_of(job, sk_resp_field(info, options[i][1]));
        if (sk_slice_equal_nocase(value, "block")) continue;
        if (options[i][0]) argv[argc++] = sk_slice_text(options[i][0]);
        argv[argc++] = value;
    }
    const sk_resp_value *labels = sk_resp_field(info, "labels");
    argv[argc++] = sk_slice_text("LABELS");
    for (size_t i = 0; i < 2 * labels->count && argc < OPTIONS_MAX; i++)
        argv[argc++] = sk_resp_item(&labels->items[i / 2], i % 2)->text;
    sk_write_u8(&job->part, PART_OPTIONS);
    sk_command_encode(&job->part, argc, argv);
    end_part(job);
}

// A node of release 0.4.0 refuses the question, and has no descriptions.
static void write_description(series_transfer *job)
{
    sk_server_send(job->skein, "TS.INFO %s DESCRIPTION", job->key->name);
    const sk_resp_value *info = sk_server_reply(job->skein), *words = sk_resp_field(info, "words");
    if (info->type == SK_RESP_FAILURE && !sk_error_is(info->text, SK_ERROR_GENERAL))
        sk_key_batch_fail(job->batch, job->key, job->skein->problem);
    sk_description description = {0};
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        const char *name = sk_description_field_name(field);
        description.given[field][SK_AUTHOR_WRITER] = sk_resp_field(sk_resp_field(info, "writer"), name)->text;
        description.given[field][SK_AUTHOR_OWNER] = sk_resp_field(sk_resp_field(info, "owner"), name)->text;
    }
    sk_buffer own_words = {0};
    for (size_t i = SK_STATE_WORD_FIRST; i < words->count; i++) sk_write_sized(&own_words, words->items[i].text);
    description.words = sk_buffer_slice(&own_words);
    sk_write_u8(&job->part, PART_DESCRIPTION);
    sk_description_write(&job->part, &description);
    sk_buffer_deinit(&own_words);
    if (job->part.size > 1) end_part(job);
    sk_buffer_clear(&job->part);
}

static void write_samples(series_transfer *job)
{
    const sk_resp_value *page;
    uint64_t from = 0;
    do {
        sk_server_send(job->skein, "TS.RANGE %s %u + COUNT %u", job->key->name, from, (uint64_t)PAGE_SAMPLES);
        page = take_reply(job);
        sk_sample block[SK_CHUNK_SAMPLES_MAX];
        for (size_t i = 0, count = 0; i < page->count; i++) {
            sk_sample *sample = &block[count++];
            sample->time = (uint64_t)sk_resp_item(&page->items[i], 0)->integer;
            if (sample->time < from || sample->time > SK_TIME_MAX ||
                !sk_sample_parse(sk_resp_item(&page->items[i], 1)->text, &sample->value)) {
                sk_key_batch_fail(job->batch, job->key, "TS.RANGE gave something else than samples in order");
                return;
            }
            from = sample->time + 1;
            if (count < SK_CHUNK_SAMPLES_MAX && i + 1 < page->count) continue;
            sk_write_u8(&job->part, PART_SAMPLES);
            job->part.size += sk_chunk_encode(block, count, true, sk_buffer_reserve(&job->part, SK_CHUNK_SIZE_MAX));
            end_part(job);
            count = 0;
        }
    } while (page->count == PAGE_SAMPLES && from <= SK_TIME_MAX);
}

static void write_rule(series_transfer *job, enum series_part kind, sk_slice other, const sk_resp_value *rule)
{
    sk_slice own = job->key->name;
    size_t same = 0;
    while (same < own.size && same < other.size && own.data[same] == other.data[same]) same++;
    sk_write_u8(&job->part, (uint8_t)kind);
    sk_write_varint(&job->part, own.size - same);
    sk_write_sized(&job->part, sk_slice_make(other.data + same, other.size - same));
    sk_write_sized(&job->part, sk_resp_item(rule, 2)->text);
    sk_write_varint(&job->part, (uint64_t)sk_resp_item(rule, 1)->integer);
    sk_write_varint(&job->part, (uint64_t)sk_resp_item(rule, 3)->integer);
    end_part(job);
}

// A downsampling rule is written with both of its series. Whichever is imported later makes the rule.
static void write_rules(series_transfer *job, const sk_resp_value *info)
{
    const sk_resp_value *rules = sk_resp_field(info, "rules"), *source = sk_resp_field(info, "sourceKey");
    for (size_t i = 0; i < rules->count; i++)
        write_rule(job, PART_FEEDS, sk_resp_item(&rules->items[i], 0)->text, &rules->items[i]);
    if (source->type != SK_RESP_BULK) return;
    sk_server_send(job->skein, "TS.INFO %s", source->text);
    rules = sk_resp_field(take_reply(job), "rules");
    for (size_t i = 0; i < rules->count; i++) {
        if (sk_slice_equal(sk_resp_item(&rules->items[i], 0)->text, job->key->name))
            write_rule(job, PART_FED, source->text, &rules->items[i]);
    }
}

static void write_gaps(series_transfer *job)
{
    if (!job->file || job->key->problem || job->skein->code) return;
    sk_write_u8(&job->part, PART_GAPS);
    if (!sk_series_gaps_ask(job->skein, job->key->name, 0, SK_TIME_MAX, false, &job->part)) fail_key(job);
    if (job->part.size > 1) end_part(job);
    sk_buffer_clear(&job->part);
}

// False: there is none, or it has a problem.
static bool write_parts(series_transfer *job)
{
    sk_dumped_key *key = job->key;
    key->problem = NULL;
    sk_server_send(job->skein, "TS.INFO %s", key->name);
    sk_resp_value info = sk_resp_copy(&job->arena, take_reply(job));
    write_dump(job, &info);
    write_options(job, &info);
    write_description(job);
    write_samples(job);
    write_rules(job, &info);
    write_gaps(job);
    sk_write_u8(&job->payload, MODULE_END);
    bool good = !key->problem;
    if (!good && sk_error_is(sk_slice_text(key->problem), SK_ERROR_NO_SERIES))
        *key = (sk_dumped_key){.name = key->name}; // just deleted
    return good;
}

bool sk_series_write(sk_key_batch *batch, sk_dumped_key *key, sk_server *skein, sk_slice name, FILE *file)
{
    series_transfer job = {.batch = batch, .key = key, .skein = skein, .file = file};
    sk_rdb_file_write_key(&job.payload, name, key->deadline_ms, sk_slice_make(without_parts, sizeof without_parts));
    bool good = write_parts(&job);
    (void)fwrite(job.payload.data, 1, job.payload.size, file);
    end_transfer(&job);
    return good;
}

// ---- Import ----

static sk_rdb_reader open_parts(sk_slice bytes)
{
    return (sk_rdb_reader){.in = sk_reader_make(bytes)};
}

static sk_slice parts_in_file(const sk_dumped_key *key)
{
    // In an RDB file the key stands between the type and the value.
    return key->in_file.size ? sk_text_after(key->in_file, BEGINNING_SIZE - 1) : key->in_file;
}

// False: the end, or a failure of the reader.
static bool next_part(sk_rdb_reader *parts, sk_buffer *room, uint8_t *kind, sk_slice *body)
{
    uint64_t tag = sk_rdb_read_length(parts);
    if (tag == MODULE_END || !sk_rdb_require(parts, tag == MODULE_STRING)) return false;
    sk_slice part = sk_rdb_read_string(parts, room);
    if (!sk_rdb_require(parts, part.size > 1)) return false;
    *kind = part.data[0];
    *body = sk_slice_make(part.data + 1, part.size - 1);
    return true;
}

static bool try_dump(series_transfer *job, sk_slice dump)
{
    sk_server_send(job->skein, "RESTORE %s 0 %s REPLACE", job->key->name, dump);
    return job->is_restored = sk_server_reply(job->skein)->type != SK_RESP_FAILURE;
}

// A mergeable space, or a cluster below level 5, refuses it. Then the other parts make the series. Level 5 refuses only
// its gaps.
static void restore(series_transfer *job, sk_slice dump)
{
    sk_buffer older = {0};
    if (!try_dump(job, dump) && !job->skein->code && sk_series_dump_without_gaps(dump, &older) &&
        try_dump(job, sk_buffer_slice(&older)))
        sk_migrate_complain("import", job->key->name, NO_GAPS);
    sk_buffer_deinit(&older);
    if (!job->is_restored && !job->skein->code)
        sk_migrate_complain("import", job->key->name, "its dump was refused, so " ONLY_VIEWS);
}

static bool create(series_transfer *job, sk_slice options)
{
    sk_slice argv[2 + OPTIONS_MAX] = {sk_slice_text("TS.CREATE"), job->key->name};
    int count = sk_command_decode(options, argv + 2, OPTIONS_MAX);
    if (count < 0) return false;
    sk_server_send(job->skein, "DEL %s", job->key->name);
    sk_server_request(job->skein, 2 + (size_t)count, argv);
    take_reply(job);
    // A downsampling policy makes a tier anew as soon as it is deleted. The samples go into that one.
    if (fails_otherwise(job, SK_ERROR_SERIES_EXISTS)) sk_key_batch_fail(job->batch, job->key, job->skein->problem);
    return true;
}

static void give_owners_fields(series_transfer *job, const sk_description *description)
{
    sk_slice argv[2 + 2 * SK_DESCRIPTION_FIELDS] = {sk_slice_text("TS.ALTER"), job->key->name};
    size_t argc = 2;
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        if (!description->given[field][SK_AUTHOR_OWNER].size) continue;
        argv[argc++] = sk_slice_text(sk_description_field_name(field));
        argv[argc++] = description->given[field][SK_AUTHOR_OWNER];
    }
    if (argc == 2) return;
    sk_server_request(job->skein, argc, argv);
    take_reply(job);
}

// The writer's fields and the words go in a batch without samples.
static bool describe(series_transfer *job, sk_slice stored)
{
    if (!sk_description_is_valid(stored)) return false;
    sk_description description = sk_description_of(stored);
    give_owners_fields(job, &description);
    if (job->key->problem) return true;
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){.description = stored});
    sk_server_send(job->skein, "TS.INGEST %s %s", job->key->name, sk_buffer_slice(&batch));
    sk_buffer_deinit(&batch);
    const sk_resp_value *reply = sk_server_reply(job->skein);
    if (sk_reply_failed_with(reply, SK_ERROR_OF_SERIES))
        sk_key_batch_fail(job->batch, job->key,
                          sk_description_level(stored) > SK_LEVEL_5
                              ? "its description needs level 6, to which NODE LEVEL RAISE goes"
                              : "its description needs level 5, to which NODE LEVEL RAISE goes");
    else if (reply->type == SK_RESP_FAILURE) sk_key_batch_fail(job->batch, job->key, job->skein->problem);
    else if (reply->count > 1)
        sk_key_batch_fail(job->batch, job->key, "its words were refused: they need a raft space");
    return true;
}

// Below level 4 an empty batch of history is refused, and old samples go as any others.
static void choose_history(series_transfer *job)
{
    sk_batch_begin(&job->payload, &(sk_batch_head){.is_history = true});
    sk_server_send(job->skein, "TS.INGEST %s %s", job->key->name, sk_buffer_slice(&job->payload));
    job->history_ms = sk_server_reply(job->skein)->type == SK_RESP_FAILURE ? 0 : sk_series_history_ms();
    sk_buffer_clear(&job->payload);
}

static void send_samples(series_transfer *job)
{
    if (!job->payload.size) return;
    sk_server_send(job->skein, "TS.INGEST %s %s", job->key->name, sk_buffer_slice(&job->payload));
    if (take_reply(job)->count > 1) sk_key_batch_fail(job->batch, job->key, "some of its samples were refused");
    sk_buffer_clear(&job->payload);
}

static bool add_samples(series_transfer *job, sk_slice chunk, uint64_t *before)
{
    sk_sample block[SK_CHUNK_SAMPLES_MAX];
    size_t count = sk_chunk_decode(chunk, block);
    for (size_t i = 0; i < count; *before = block[i++].time) {
        if (job->is_history != (block[i].time < job->history_ms)) send_samples(job);
        if (!job->payload.size) {
            job->is_history = block[i].time < job->history_ms;
            sk_batch_begin(&job->payload, &(sk_batch_head){.is_history = job->is_history});
            *before = 0;
        }
        sk_batch_add(&job->payload, *before, block[i]);
    }
    if (job->payload.size >= (size_t)PAGE_SAMPLES * 6) send_samples(job); // fewer than one step may take
    return count > 0;
}

static bool add_rule(series_transfer *job, bool feeds, sk_slice rule)
{
    sk_reader in = sk_reader_make(rule);
    sk_slice own = job->key->name;
    uint64_t replaced = sk_read_varint(&in);
    sk_slice end = sk_read_sized(&in), aggregator = sk_read_sized(&in);
    uint64_t duration = sk_read_varint(&in), alignment = sk_read_varint(&in);
    if (!sk_reader_done(&in) || replaced > own.size) return false;
    send_samples(job);
    if (job->key->problem) return true;
    sk_buffer other = {0};
    sk_buffer_append(&other, own.data, own.size - (size_t)replaced);
    sk_buffer_append_slice(&other, end);
    sk_slice source = feeds ? own : sk_buffer_slice(&other), destination = feeds ? sk_buffer_slice(&other) : own;
    sk_server_send(job->skein, "TS.CREATERULE %s %s AGGREGATION %s %u %u", source, destination, aggregator, duration,
                   alignment);
    if (fails_otherwise(job, SK_ERROR_NO_SERIES)) {
        sk_key_batch_fail(job->batch, job->key, job->skein->problem);
        sk_server_send(job->skein, "TS.INFO %s", destination);
        if (sk_slice_equal(sk_resp_field(sk_server_reply(job->skein), "sourceKey")->text, source))
            job->key->problem = NULL; // a policy has been quicker
    }
    sk_buffer_deinit(&other);
    return true;
}

static void add_gaps(series_transfer *job, sk_slice list)
{
    send_samples(job);
    if (job->key->problem || job->skein->code || sk_series_gaps_send(job->skein, job->key->name, list)) return;
    if (sk_series_gaps_need_level(job->skein)) {
        job->skein->code = 0;
        sk_migrate_complain("import", job->key->name, NO_GAPS);
    } else {
        fail_key(job);
    }
}

static void import_parts(sk_key_batch *batch, sk_dumped_key *key, sk_server *skein, sk_slice bytes)
{
    series_transfer job = {.batch = batch, .key = key, .skein = skein};
    sk_rdb_reader parts = open_parts(bytes);
    uint64_t before = 0;
    uint8_t kind;
    key->problem = NULL;
    for (sk_slice body; !key->problem && next_part(&parts, &job.part, &kind, &body);) {
        if (job.is_restored && kind != PART_FEEDS && kind != PART_FED) continue;
        if (kind == PART_DUMP) restore(&job, body);
        else if (kind == PART_OPTIONS) sk_rdb_require(&parts, create(&job, body));
        else if (kind == PART_SAMPLES) sk_rdb_require(&parts, add_samples(&job, body, &before));
        else if (kind == PART_DESCRIPTION) sk_rdb_require(&parts, describe(&job, body));
        else if (kind == PART_GAPS) add_gaps(&job, body);
        else sk_rdb_require(&parts, kind <= PART_FED && add_rule(&job, kind == PART_FEEDS, body));
        if (kind == PART_OPTIONS && !key->problem && !parts.in.bad) choose_history(&job);
    }
    if (!key->problem) send_samples(&job);
    if (!key->problem && !sk_reader_done(&parts.in)) sk_key_batch_fail(batch, key, "the series is malformed");
    if (!key->problem && key->deadline_ms) {
        int64_t left = key->deadline_ms - sk_server_now_ms(skein);
        sk_server_send(skein, "PEXPIRE %s %u", key->name, (uint64_t)(left > 0 ? left : 1));
        take_reply(&job);
    }
    end_transfer(&job);
}

// Through a file, so that the key is replaced only by a series that was read whole, even if it is its own source.
static void import_from_server(sk_key_batch *batch, sk_dumped_key *key, sk_server *skein)
{
    series_transfer job = {.batch = batch, .key = key, .skein = key->in_server, .file = sk_input_temporary()};
    sk_slice bytes = {0};
    if (!job.file) {
        sk_key_batch_fail(batch, key, SK_INPUT_NO_ROOM);
        return;
    }
    if (write_parts(&job)) {
        (void)fwrite(job.payload.data, 1, job.payload.size, job.file);
        const char *problem =
            fflush(job.file) || ferror(job.file) ? SK_INPUT_NO_ROOM : sk_input_map(fileno(job.file), &bytes);
        if (problem) sk_key_batch_fail(batch, key, problem);
        else import_parts(batch, key, skein, bytes);
    }
    sk_input_close(&bytes);
    fclose(job.file);
    end_transfer(&job);
}

void sk_series_import(sk_key_batch *batch, sk_dumped_key *key, sk_server *skein)
{
    if (key->in_server) import_from_server(batch, key, skein);
    else import_parts(batch, key, skein, parts_in_file(key));
}

void sk_series_take_fingerprints(sk_key_batch *batch)
{
    for (sk_dumped_key *key = batch->keys; key < batch->keys + batch->count; key++) {
        if (!sk_is_portable_series(key->payload)) continue;
        series_transfer job = {.batch = batch, .key = key, .skein = key->in_server};
        key->fingerprint = 0;
        if (key->in_server) {
            write_parts(&job);
        } else {
            sk_rdb_reader parts = open_parts(parts_in_file(key));
            uint8_t kind;
            for (sk_slice body; next_part(&parts, &job.part, &kind, &body);) add_to_fingerprint(key, kind, body);
        }
        end_transfer(&job);
    }
}
