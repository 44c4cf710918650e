#include "site/broker/state/link_write.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/text.h"
#include "redis/commit/prepared.h"
#include "redis/part.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/readings.h"
#include "redis/keyspace/recall.h"
#include "redis/request.h"
#include "resp/number.h"
#include "redis/table.h"
#include "site/series/format/text.h"
#include "site/series/state/append.h"
#include "site/series/state/handle.h"

bool sk_mqtt_routes_write(sk_mqtt_routes routes)
{
    for (size_t i = 0; i < routes.count; i++) {
        if (sk_link_writes(routes.list[i].kind)) return true;
    }
    return false;
}

bool sk_link_copies_fit(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    enum { ALWAYS_FITS = 8 * 1024 * 1024, LINKS_MAX = 256 }; // the first decides outcomes
    uint64_t size = message->topic.size + message->payload.size, streams = 0;
    if (size <= ALWAYS_FITS / LINKS_MAX) return true;
    sk_buffer found = {0}, key = {0};
    sk_mqtt_routes routes = sk_mqtt_routes_of(keyspace, message->topic, &found, &key);
    for (size_t i = 0; i < routes.count; i++)
        streams += routes.list[i].kind == SK_MQTT_ROUTE_STREAM || routes.list[i].kind == SK_MQTT_ROUTE_FOREIGN;
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&key);
    return streams < 2 || size * streams <= ALWAYS_FITS || size * streams <= sk_mqtt_bytes_max(keyspace) / 2;
}

static void make_entry(const sk_link_write *write, sk_slice key, sk_buffer *command)
{
    uint8_t length[SK_NUMBER_SIZE_MAX];
    const sk_slice argv[] = {sk_slice_text("xadd"),
                             key,
                             sk_slice_text("maxlen"),
                             {length, sk_number_format(length, (int64_t)write->bound)},
                             sk_slice_text("*"),
                             sk_slice_text("topic"),
                             write->topic,
                             sk_slice_text("payload"),
                             write->payload};
    sk_command_encode(command, sizeof argv / sizeof *argv, argv);
}

// Only a new series needs to know its maker, so other readings do not carry it through the log.
static bool may_create(const sk_keyspace *copy, const sk_readings *readings)
{
    for (size_t i = 1; copy && i < readings->argc; i += 2) {
        if (!sk_keyspace_recall(copy, readings->argv[i], &(sk_value){0})) return true;
    }
    return !copy;
}

static bool is_report(const sk_link_write *write)
{
    const sk_mqtt_extension *extension = write->home && write->publisher ? sk_mqtt_extension_in(write->home) : NULL;
    return !extension || extension->is_report(write->home, write->topic, *write->publisher);
}

bool sk_link_leaves_out(const sk_link_write *write)
{
    return sk_link_makes_series(write->link.kind) && sk_readings_link_of(write->link, 0).is_own && !is_report(write);
}

// False: the message holds no reading. Free `readings` in either case.
static bool read_message(const sk_link_write *write, sk_mqtt_route_name row, sk_readings *readings, sk_link_made *made)
{
    sk_readings_link link = sk_readings_link_of(row, write->bound);
    if (!link.describes || write->level > link.level) link.level = write->level;
    if (write->level >= SK_LEVEL_4) link.timing = write->timing;
    if (write->level >= SK_LEVEL_5) link.keyspace = write->keyspace;
    link.is_blind = write->may_be_blind && !link.keyspace;
    link.present = write->present;
    readings->words = (sk_buffer){0};
    readings->has_only_words = readings->has_only_nulls = false;
    *made = (sk_link_made){.is_whole = true};
    if (link.is_own && !is_report(write)) return false;
    sk_mqtt_message message = {.topic = write->topic, .payload = write->payload};
    bool any = write->home && sk_link_is_of_entities(row)
                   ? sk_mqtt_extension_in(NULL)->read_entities(write->home, readings, &link, &message, write->time_ms)
                   : sk_readings_init(readings, &link, &message, write->time_ms);
    bool has_samples = any && !(link.is_blind && readings->has_only_words);
    *made =
        (sk_link_made){readings->news, readings->is_whole, has_samples && !readings->has_own_time,
                       readings->work, has_samples,        .is_null = any && !has_samples && readings->has_only_nulls};
    return any;
}

static bool has_maker(const sk_link_write *write)
{
    return write->account.size && write->level >= SK_LEVEL_5;
}

// The first batch is then in `room`.
static void name_maker(const sk_link_write *write, sk_readings *readings, sk_buffer *room)
{
    sk_batch_with_writer(room, readings->argv[2], write->account);
    readings->argv[2] = sk_buffer_slice(room);
}

static sk_link_made make_samples(const sk_link_write *write, sk_mqtt_route_name row, sk_buffer *command)
{
    sk_readings readings;
    sk_link_made made;
    sk_buffer first = {0};
    if (read_message(write, row, &readings, &made)) {
        made.may_create = may_create(write->keyspace, &readings);
        if (has_maker(write) && made.may_create) name_maker(write, &readings, &first);
        sk_command_encode(command, readings.argc, readings.argv);
    }
    sk_buffer_deinit(&first);
    sk_readings_deinit(&readings);
    return made;
}

static sk_mqtt_route_name row_in_space(const sk_link_write *write)
{
    sk_mqtt_route_name row = write->link;
    row.name = sk_text_after(row.name, write->prefix_size);
    return row;
}

sk_link_made sk_link_write_make(const sk_link_write *write, sk_buffer *command)
{
    sk_mqtt_route_name row = row_in_space(write);
    sk_buffer_clear(command);
    if (sk_link_makes_series(row.kind)) return make_samples(write, row, command);
    make_entry(write, row.name, command);
    return (sk_link_made){.is_whole = true};
}

static bool says(sk_slice reply, const char *text)
{
    return sk_text_begins(reply, sk_slice_text(text));
}

// TS.INGEST lists its errors.
static enum sk_link_outcome worst_listed(sk_slice reply)
{
    for (sk_slice line; sk_text_next(&reply, '\n', &line);) {
        if (says(line, "WRONGTYPE")) return SK_LINK_WRONG_TYPE;
        if (says(line, "OOM")) return SK_LINK_FULL;
    }
    return SK_LINK_REFUSED;
}

enum sk_link_outcome sk_link_outcome_of(sk_slice reply)
{
    if (says(reply, "$") || says(reply, "+") || says(reply, ":") || sk_readings_were_stored(reply))
        return SK_LINK_WRITTEN;
    if (says(reply, "*")) return worst_listed(reply);
    if (says(reply, "-WRONGTYPE")) return SK_LINK_WRONG_TYPE;
    if (says(reply, "-OOM")) return SK_LINK_FULL;
    if (sk_is_locked_reply(reply)) return SK_LINK_LOCKED;
    return says(reply, "-ERR") ? SK_LINK_REFUSED : SK_LINK_UNAVAILABLE;
}

sk_slice sk_link_obstacle_reply(enum sk_link_outcome obstacle)
{
    switch (obstacle) {
    case SK_LINK_LOCKED: return sk_slice_text(SK_REPLY_LOCKED);
    case SK_LINK_FULL: return sk_slice_text("-" SK_ERR_OOM "\r\n");
    case SK_LINK_WRONG_TYPE: return sk_slice_text("-" SK_ERR_WRONGTYPE "\r\n");
    default: return sk_slice_text("-CLUSTERDOWN its space takes no writes\r\n");
    }
}

// A blind link names a key for each word of a message. Whatever lies there must not hold up the readings beside it.
static bool is_word(size_t argc, const sk_slice *argv, size_t at)
{
    sk_batch batch;
    return at + 1 < argc && sk_batch_open_head(&batch, argv[at + 1]) && batch.head.is_unreadable;
}

static bool has_wrong_type(const sk_keyspace *keyspace, sk_slice command)
{
    sk_request_read read;
    bool wrong = false;
    if (sk_request_read_begin(&read, command)) {
        enum sk_key_type type = sk_slice_equal_nocase(read.argv[0], "xadd") ? SK_TYPE_STREAM : SK_TYPE_SERIES;
        sk_value value;
        for (sk_key key = {0}; !wrong && sk_request_next_key(&read.request, &key);)
            wrong = sk_keyspace_recall(keyspace, read.argv[key.at], &value) && (value.tag & SK_TYPE_MASK) != type &&
                    !(type == SK_TYPE_SERIES && is_word(read.request.argc, read.argv, key.at));
    }
    sk_request_read_end(&read);
    return wrong;
}

enum sk_link_outcome sk_link_write_check(const sk_keyspace *keyspace, sk_slice command)
{
    if (sk_prepared_blocks_entry(keyspace, command, SK_LEVEL_4)) return SK_LINK_LOCKED;
    return has_wrong_type(keyspace, command) ? SK_LINK_WRONG_TYPE : SK_LINK_WRITTEN;
}

// Only the default space has the links, so another learns of their streams from their writes.
static void note_stream(sk_keyspace *keyspace, sk_slice command)
{
    sk_slice words[2];
    if (sk_command_peek(command, words, 2) < 2 || !sk_slice_equal_nocase(words[0], "xadd")) return;
    SK_EACH_PART (part, keyspace, adopt) part->adopt(keyspace, words[1]);
}

// ---- Applying ----

static sk_command_context context_of_part(const sk_keyspace *keyspace, const sk_command_context *context)
{
    return (sk_command_context){.clock_ms = keyspace->clock_ms,
                                .wall_offset_ms = context->wall_offset_ms,
                                .level = context->level,
                                .resp = 2,
                                .is_part = true,
                                .admitted = context->admitted || !sk_keyspace_is_full(keyspace, 0),
                                .within_share = context->within_share};
}

static enum sk_link_outcome meet_obstacle(enum sk_link_outcome obstacle, sk_buffer *reply)
{
    sk_buffer_set(reply, sk_link_obstacle_reply(obstacle));
    return obstacle;
}

// Only a command's bytes can be held against a transaction's, and there is seldom one.
static bool is_locked(const sk_keyspace *keyspace, size_t argc, const sk_slice *argv)
{
    if (!sk_prepared_count(keyspace)) return false;
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    bool blocks = sk_prepared_blocks_entry(keyspace, sk_buffer_slice(&command), SK_LEVEL_4);
    sk_buffer_deinit(&command);
    return blocks;
}

// As sk_link_write_check. Sets `creates` if a series is not there yet.
static enum sk_link_outcome check_series(sk_keyspace *keyspace, unsigned level, size_t argc, const sk_slice *argv,
                                         bool *creates)
{
    if (is_locked(keyspace, argc, argv)) return SK_LINK_LOCKED;
    sk_series_found found;
    for (size_t i = 1; i < argc; i += 2) {
        enum sk_found what = sk_series_find(keyspace, argv[i], &found);
        if (what == SK_WRONG && !(level >= SK_LEVEL_6 && is_word(argc, argv, i))) return SK_LINK_WRONG_TYPE;
        *creates |= what == SK_ABSENT;
    }
    return SK_LINK_WRITTEN;
}

// The check has found no obstacle. So any failure but a full space counts as a refusal: were it an obstacle, the write
// would pass that check and fail again for ever.
static enum sk_link_outcome append_checked(sk_keyspace *keyspace, const sk_command_context *context, size_t argc,
                                           const sk_slice *argv, sk_buffer *reply)
{
    sk_command_context part = context_of_part(keyspace, context);
    const sk_request ingest = {sk_command_find(argv[0]), argc, argv};
    enum sk_appended appended;
    // A DESCRIBE needs level 5 and a stamp level 6, but the origin may have heard of that before this space's leader.
    while ((appended = sk_series_append(keyspace, &part, &ingest, reply)) == SK_APPENDED_UNKNOWN &&
           part.level < SK_LEVEL_6)
        part.level = part.level < SK_LEVEL_5 ? SK_LEVEL_5 : SK_LEVEL_6;
    if (appended == SK_APPENDED_ALL) return SK_LINK_WRITTEN;
    return appended == SK_APPENDED_NO_ROOM && !part.admitted ? SK_LINK_FULL : SK_LINK_REFUSED;
}

enum sk_link_outcome sk_link_append(sk_keyspace *keyspace, const sk_command_context *context, size_t argc,
                                    const sk_slice *argv, sk_buffer *reply)
{
    enum sk_link_outcome outcome = check_series(keyspace, context->level, argc, argv, &(bool){false});
    if (sk_link_is_obstacle(outcome)) return meet_obstacle(outcome, reply);
    return append_checked(keyspace, context, argc, argv, reply);
}

static enum sk_link_outcome add_to_stream(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command,
                                          sk_buffer *reply)
{
    enum sk_link_outcome outcome = sk_link_write_check(keyspace, command);
    if (sk_link_is_obstacle(outcome)) return meet_obstacle(outcome, reply);
    sk_command_context part = context_of_part(keyspace, context);
    sk_buffer_clear(reply);
    keyspace->machine.ops->apply(&keyspace->machine, &part, command, reply);
    outcome = sk_link_outcome_of(sk_buffer_slice(reply));
    if (outcome == SK_LINK_WRITTEN && !keyspace->is_default) note_stream(keyspace, command);
    return outcome == SK_LINK_WRITTEN || (outcome == SK_LINK_FULL && !part.admitted) ? outcome : SK_LINK_REFUSED;
}

enum sk_link_outcome sk_link_write_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command,
                                         sk_buffer *reply)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_request *request = &read.request;
    sk_command_run *run = request->command ? request->command->run : NULL;
    if (run != sk_run_ts_ingest && run != sk_run_xadd) sk_appends_end(keyspace); // no link has made it
    enum sk_link_outcome outcome = run == sk_run_ts_ingest
                                       ? sk_link_append(keyspace, context, request->argc, request->argv, reply)
                                       : add_to_stream(keyspace, context, command, reply);
    sk_request_read_end(&read);
    return outcome;
}

static enum sk_link_outcome append_readings(sk_keyspace *keyspace, const sk_command_context *context,
                                            const sk_link_write *write, sk_readings *readings, sk_buffer *reply)
{
    bool creates = !write->keyspace;
    enum sk_link_outcome outcome = check_series(keyspace, context->level, readings->argc, readings->argv, &creates);
    if (sk_link_is_obstacle(outcome)) return meet_obstacle(outcome, reply);
    sk_buffer first = {0};
    if (creates && has_maker(write)) name_maker(write, readings, &first);
    outcome = append_checked(keyspace, context, readings->argc, readings->argv, reply);
    sk_buffer_deinit(&first);
    return outcome;
}

sk_link_done sk_link_write_now(sk_keyspace *keyspace, const sk_command_context *context, const sk_link_write *write,
                               sk_buffer *reply)
{
    sk_link_done done = {.outcome = SK_LINK_WRITTEN, .was_tried = true};
    SK_ASSERT(!write->keyspace || write->keyspace == keyspace);
    if (sk_link_makes_series(write->link.kind)) {
        sk_readings readings;
        done.was_tried = read_message(write, row_in_space(write), &readings, &done.made);
        if (done.was_tried) done.outcome = append_readings(keyspace, context, write, &readings, reply);
        sk_readings_deinit(&readings);
        return done;
    }
    sk_buffer command = {0};
    done.made = sk_link_write_make(write, &command);
    done.outcome = add_to_stream(keyspace, context, sk_buffer_slice(&command), reply);
    sk_buffer_deinit(&command);
    return done;
}
