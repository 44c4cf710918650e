#include "site/rules/state/silence.h"

#include "site/rules/state/definition.h"
#include "site/rules/state/index.h"
#include "site/rules/state/review_row.h"
#include "site/rules/state/weekly.h"
#include "wire/codec.h"

#define TEXTS(X) X(weekly) X(zone) X(user) X(comment)

// ---- Rows ----

static sk_rule_row row_of(uint64_t rule, enum sk_silence_kind kind, sk_slice pattern)
{
    if (rule != SK_ALL_RULES && kind == SK_SILENCE_QUIET) return *SK_RULE_ROW(QUIET, .id = rule, .name = pattern);
    return (sk_rule_row){SK_RULE_ROW_SILENCE, rule, pattern, 1, {kind}};
}

static void decode(const sk_value *row, sk_silence *out)
{
    sk_reader reader = sk_reader_make(row->bytes);
    out->until_ms = row->meta;
#define X(field) out->field = sk_read_sized(&reader);
    TEXTS(X)
#undef X
    if (sk_reader_left(&reader)) out->set_ms = sk_read_varint(&reader);
}

bool sk_silence_get(const sk_keyspace *keyspace, uint64_t rule, enum sk_silence_kind kind, sk_slice pattern,
                    sk_silence *out)
{
    sk_rule_row row = row_of(rule, kind, pattern);
    sk_value value;
    *out = (sk_silence){.rule = rule, .kind = kind, .pattern = pattern};
    bool found = sk_rule_row_get(keyspace, &row, &value);
    if (found) decode(&value, out);
    return found;
}

bool sk_silence_at(const sk_keyspace *keyspace, uint64_t rule, enum sk_silence_kind kind, uint64_t index,
                   sk_silence *out)
{
    sk_rule_row group = row_of(rule, kind, (sk_slice){0});
    sk_value value;
    *out = (sk_silence){.rule = rule, .kind = kind};
    bool found = sk_rule_row_at(keyspace, &group, index, &out->pattern, &value);
    if (found) decode(&value, out);
    return found;
}

void sk_silence_put(sk_rule_editor *editor, const sk_silence *silence)
{
    sk_rule_row row = row_of(silence->rule, silence->kind, silence->pattern);
    sk_buffer bytes = {0};
#define X(field) sk_write_sized(&bytes, silence->field);
    TEXTS(X)
#undef X
    if (silence->set_ms) sk_write_varint(&bytes, silence->set_ms);
    sk_rule_row_put(editor, &row, sk_buffer_slice(&bytes), silence->until_ms);
    sk_buffer_deinit(&bytes);
}

bool sk_silence_remove(sk_rule_editor *editor, uint64_t rule, enum sk_silence_kind kind, sk_slice pattern)
{
    sk_rule_row row = row_of(rule, kind, pattern);
    bool found = sk_rule_row_exists(editor->keyspace, &row);
    if (found) sk_rule_row_remove(editor, &row);
    return found;
}

// ---- One silence ----

uint64_t sk_silence_end(const sk_silence *silence, sk_silence_moment moment)
{
    sk_weekly weekly;
    sk_tz zone;
    if (!silence->weekly.size)
        return silence->set_ms <= moment.clock_ms && moment.clock_ms < silence->until_ms ? silence->until_ms : 0;
    if (!moment.wall_ms || !sk_weekly_read(silence->weekly, &weekly) || !sk_tz_read(silence->zone, &zone)) return 0;
    uint64_t end_ms = (uint64_t)sk_weekly_end(&weekly, &zone, (int64_t)moment.wall_ms);
    return end_ms ? moment.clock_ms + (end_ms - moment.wall_ms) : 0;
}

void sk_silence_reply_pairs(sk_reply *reply, const sk_silence *silence, int64_t wall_offset_ms)
{
    int64_t until = (int64_t)(silence->until_ms + (uint64_t)wall_offset_ms);
    sk_pair_bytes(reply, "pattern", silence->pattern);
    sk_pair_bytes(reply, "during", silence->weekly);
    sk_pair_bytes(reply, "zone", silence->zone);
    sk_pair_integer(reply, "until", silence->until_ms && until > 0 ? (uint64_t)until : 0);
    sk_pair_bytes(reply, "user", silence->user);
    sk_pair_bytes(reply, "comment", silence->comment);
}

// ---- Requests ----

static bool is_request(const sk_request *request, const char *name)
{
    return request->argc > 4 && !strcmp(request->command->name, name);
}

bool sk_silence_request_is_for_all(const sk_request *request)
{
    return (is_request(request, "alarm|shelve") || is_request(request, "alarm|quiet")) &&
           sk_slice_equal(request->argv[2], sk_slice_text("*"));
}

// A comment may be the word COUNT too. The options of QUIET come in pairs, except for OFF.
bool sk_silence_request_counts(const sk_request *request)
{
    bool has_further_word = is_request(request, "alarm|quiet")
                                ? (request->argc + sk_slice_equal_nocase(request->argv[4], "off")) % 2 == 1
                                : is_request(request, "alarm|shelve") && request->argc == 7;
    return has_further_word && sk_slice_equal_nocase(request->argv[request->argc - 1], "count");
}

// ---- All silences of a rule ----

void sk_silences_write(sk_buffer *out, const sk_keyspace *keyspace, uint64_t rule)
{
    for (enum sk_silence_kind kind = 0; kind < SK_SILENCE_KINDS; kind++) {
        sk_rule_row group = row_of(rule, kind, (sk_slice){0});
        sk_slice pattern;
        sk_value value;
        for (uint64_t i = 0; sk_rule_row_at(keyspace, &group, i, &pattern, &value); i++) {
            sk_write_u8(out, (uint8_t)kind);
            sk_write_sized(out, pattern);
            sk_write_sized(out, value.bytes);
            sk_write_varint(out, value.meta);
        }
    }
}

void sk_silences_restore(sk_rule_editor *editor, uint64_t rule, sk_slice bytes)
{
    for (sk_reader in = sk_reader_make(bytes); sk_reader_left(&in) && !in.bad;) {
        enum sk_silence_kind kind = (enum sk_silence_kind)(sk_read_u8(&in) % SK_SILENCE_KINDS);
        sk_rule_row row = row_of(rule, kind, sk_read_sized(&in));
        sk_slice stored = sk_read_sized(&in);
        uint64_t until_ms = sk_read_varint(&in);
        if (!in.bad) sk_rule_row_put(editor, &row, stored, until_ms);
    }
}

static void review_alarms(sk_rule_editor *editor, uint64_t rule)
{
    if (!sk_rule_row_count(editor->keyspace, SK_RULE_ROW(ALARM, .id = rule))) return;
    sk_rule_review_begin(editor, rule, SK_REVIEW_SILENCES);
    sk_rule_stamp_change(editor);
}

void sk_silences_review(sk_rule_editor *editor, uint64_t rule)
{
    sk_rule each;
    if (rule != SK_ALL_RULES) review_alarms(editor, rule);
    for (size_t i = 0; rule == SK_ALL_RULES && sk_rule_at(editor->keyspace, i, &each); i++)
        review_alarms(editor, each.id);
}

static void shorten(sk_rule_editor *editor, uint64_t rule, const sk_outage *outage)
{
    sk_silence silence;
    for (enum sk_silence_kind kind = 0; kind < SK_SILENCE_KINDS; kind++) {
        for (uint64_t i = 0; sk_silence_at(editor->keyspace, rule, kind, i, &silence); i++) {
            silence.until_ms = sk_outage_deadline(outage, silence.set_ms, silence.until_ms);
            sk_silence_put(editor, &silence);
        }
    }
}

void sk_silences_follow_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule rule;
    shorten(&editor, SK_ALL_RULES, outage);
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) shorten(&editor, rule.id, outage);
    sk_silences_review(&editor, SK_ALL_RULES);
}
