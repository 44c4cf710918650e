#include "site/series/state/patterns.h"

#include "base/level.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/series/format/description_pattern.h"
#include "site/series/format/origin.h"
#include "site/series/state/table.h"

void sk_reply_given_fields(sk_reply *reply, const sk_description *description, enum sk_author author)
{
    size_t count = 0;
    for (size_t field = 0; field < SK_DESCRIPTION_FIELDS; field++) count += description->given[field][author].size > 0;
    sk_reply_map(reply, count);
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        sk_slice text = description->given[field][author];
        if (text.size) sk_pair_bytes(reply, sk_description_field_name(field), text);
    }
}

static bool pattern_at(const sk_keyspace *keyspace, size_t index, sk_slice *pattern, sk_description *out)
{
    sk_value row;
    if (!sk_series_row_at(keyspace, SK_SERIES_ROW_DESCRIPTION, index, pattern, &row)) return false;
    *out = sk_description_of(sk_description_is_valid(row.bytes) ? row.bytes : (sk_slice){0});
    return true;
}

void sk_series_description_by_patterns(sk_keyspace *keyspace, sk_slice key, sk_slice labels, sk_buffer *out)
{
    sk_pattern_choice choice = {.is_for_copy = sk_labels_are_of_copy(labels)};
    sk_description given;
    sk_slice pattern;
    size_t count = 0;
    while (pattern_at(keyspace, count, &pattern, &given)) {
        sk_pattern_choice_offer(&choice, key, pattern, &given);
        count++;
    }
    if (!count) return;
    sk_description_edit(out, SK_AUTHOR_OWNER, &choice.fields);
    keyspace->machine.work += count + choice.steps / SK_WORK_STEPS;
    sk_keyspace_pace(keyspace, count + choice.steps / SK_WORK_STEPS);
}

bool sk_series_patterns_have_prefix(const sk_keyspace *keyspace, sk_slice prefix)
{
    sk_slice pattern;
    for (size_t i = 0; pattern_at(keyspace, i, &pattern, &(sk_description){0}); i++) {
        if (sk_text_begins(pattern, prefix)) return true;
    }
    return false;
}

// False: the error has been replied.
static bool read_fields(sk_command_call *call, sk_description_change *out)
{
    for (size_t i = 3; i < call->argc; i += 2) {
        enum sk_description_field field;
        if (i + 1 == call->argc || !sk_description_field_find(call->argv[i], call->context->level, &field))
            return sk_call_fail(call, "ERR TSDB: a pattern takes TYPE, UNIT, TITLE and HOLD, each with a value");
        const char *error = sk_description_change_put(out, field, call->argv[i + 1]);
        if (error) return sk_call_fail(call, error);
    }
    return true;
}

// TS.DESCRIBE SET pattern field value ...
void sk_run_ts_describe_set(sk_command_call *call)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_slice pattern = call->argv[2];
    sk_description_change change = {0};
    sk_value row = {0};
    if (!read_fields(call, &change)) return;
    if (!pattern.size || pattern.size > SK_DESCRIPTION_PATTERN_SIZE_MAX) {
        sk_reply_error(&call->reply, "ERR TSDB: a pattern has 1 to 1024 bytes behind its space's prefix");
        return;
    }
    sk_buffer stored = {0};
    bool exists = sk_series_row_get(keyspace, SK_SERIES_ROW_DESCRIPTION, pattern, &row);
    if (exists && sk_description_is_valid(row.bytes)) sk_buffer_set(&stored, row.bytes);
    sk_description_edit(&stored, SK_AUTHOR_OWNER, &change);
    if (!exists && stored.size &&
        pattern_at(keyspace, SK_DESCRIPTION_PATTERNS_MAX - 1, &(sk_slice){0}, &(sk_description){0})) {
        sk_reply_error(&call->reply, "ERR TSDB: a space has at most 256 patterns of descriptions");
    } else {
        if (stored.size) sk_series_row_put(keyspace, SK_SERIES_ROW_DESCRIPTION, pattern, sk_buffer_slice(&stored), 0);
        else if (exists) sk_series_row_remove(keyspace, SK_SERIES_ROW_DESCRIPTION, pattern);
        sk_reply_simple(&call->reply, "OK");
    }
    sk_buffer_deinit(&stored);
}

// An older member does not know the command, and replies within an entry must agree.
static bool is_known(sk_command_call *call)
{
    return call->keyspace->querying || call->context->level >= SK_LEVEL_5 ||
           sk_call_fail(call, "ERR TS.DESCRIBE needs cluster level 5: see NODE LEVEL RAISE");
}

// TS.DESCRIBE LIST [prefix]
void sk_run_ts_describe_list(sk_command_call *call)
{
    if (!is_known(call) || (call->argc > 3 && !sk_call_fail(call, SK_ERR_SYNTAX))) return;
    sk_slice prefix = call->argc > 2 ? call->argv[2] : sk_slice_text(""), pattern;
    size_t begin = call->reply.out->size, listed = 0;
    sk_description given;
    for (size_t i = 0; pattern_at(call->keyspace, i, &pattern, &given); i++) {
        if (!sk_text_begins(pattern, prefix)) continue;
        sk_reply_array(&call->reply, 2);
        sk_reply_bulk(&call->reply, pattern);
        sk_reply_given_fields(&call->reply, &given, SK_AUTHOR_OWNER);
        listed++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, listed);
}

void sk_run_ts_describe_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "TS.DESCRIBE <subcommand> [<arg> ...]. Subcommands are:",
        "SET <pattern> [TYPE <gauge|counter|state>] [UNIT <text>] [TITLE <text>] [HOLD <time|change|auto>]",
        "    Describes future series. An empty value takes a field back.",
        "LIST [<prefix>]",
        "    Returns the patterns of one space, with their fields.",
    };
    if (is_known(call)) sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
