// ALARM SHELVE and QUIET change only rows. The rules' next steps make the events.
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "resp/number.h"
#include "site/registry/state/table.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/weekly.h"
#include "site/rules/step/rights.h"
#include "site/rules/step/shelves_level5.h"
#include "site/rules/step/silencing.h"
#include "site/series/format/duration.h"
#include "wire/codec.h"

#define SHELF_MAX_MS ((uint64_t)30 * 24 * 60 * 60 * 1000)
#define UNWATCHED    "ERR the rule does not watch this series: name it as ALARM LIST does"

// Each command checks at most this many rows of a kind for expired silences.
enum { SWEPT_MAX = 1024 };

sk_slice sk_alarm_caller(const sk_rule_step *step)
{
    const sk_eval_setup *setup = step->run->setup;
    const sk_rule_users *users = setup->users;
    sk_slice user = users ? users->name(setup->owner) : sk_slice_text("default");
    return sk_slice_make(user.data, (size_t)sk_min(user.size, SK_ALARM_USER_MAX));
}

static sk_silence silence_of(const sk_rule_step *step, const sk_request *request, enum sk_silence_kind kind)
{
    const sk_command_context *context = &step->run->setup->context;
    return (sk_silence){step->rule ? step->rule->id : SK_ALL_RULES, kind, request->argv[3],
                        .set_ms = context->level >= SK_LEVEL_6 ? context->clock_ms : 0, .user = sk_alarm_caller(step)};
}

// The right to the name * is not enough, since a pattern such as ~? would give it. NULL, or the error.
static const char *check_rights(const sk_rule_step *step, const sk_request *request)
{
    const sk_slice *words = request->argv;
    sk_rule rule;
    for (size_t i = 0; !step->rule && sk_rule_at(step->run->keyspace, i, &rule); i++) {
        const sk_slice argv[] = {words[0], words[1], rule.name, words[3], words[4]};
        if (!sk_rule_step_may(step, sizeof argv / sizeof *argv, argv))
            return "NOPERM a silence for all rules needs the right to each of them";
    }
    return NULL;
}

// Removes the silence that this one replaces, and expired ones. Returns how many live silences it has seen.
static size_t make_room(sk_rule_step *step, const sk_silence *silence)
{
    sk_silence other;
    size_t left = 0;
    (void)sk_silence_remove(&step->editor, silence->rule, silence->kind, silence->pattern);
    for (size_t i = 0; i < SWEPT_MAX && sk_silence_at(step->run->keyspace, silence->rule, silence->kind, left, &other);
         i++) {
        if (sk_silence_is_over(&other, step->run->setup->context.clock_ms))
            (void)sk_silence_remove(&step->editor, other.rule, other.kind, other.pattern);
        else left++;
    }
    return left;
}

// ---- What a pattern names ----

static bool may_have_alarm(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice name)
{
    for (uint64_t cause = 0; cause < SK_ALARM_CAUSES; cause++) {
        if (sk_rule_row_exists(keyspace, &(sk_rule_row){SK_RULE_ROW_ALARM, rule->id, name, 1, {cause}})) return true;
    }
    bool is_device = sk_device_get(keyspace, name, &(sk_device){0});
    if (rule->watches == SK_RULE_DEVICES || (is_device && sk_rule_tells_unknown(rule))) return is_device;
    if (rule->watches == SK_RULE_SERIES) return sk_rule_track_get(keyspace, rule->id, name, &(sk_rule_track){0});
    int64_t node; // A node may be shelved before it is switched off.
    if (rule->watches == SK_RULE_HEALTH && sk_text_begins(name, sk_slice_text("node/")) &&
        sk_number_parse(sk_text_after(name, strlen("node/")), &node) && node > 0)
        return true;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(CONDITION, .id = rule->id, .name = name), &(sk_value){0});
}

// A query has no list of what it might give.
static bool may_be_result(const sk_rule *rule, sk_slice name)
{
    return rule && rule->watches == SK_RULE_QUERY && name.size && name.size <= SK_FINDING_NAME_MAX &&
           name.data[name.size - 1] == '}';
}

static bool is_exact_name(const sk_rule_step *step, sk_slice name)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_rule rule;
    if (step->rule) return may_have_alarm(keyspace, step->rule, name);
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (rule.severity && may_have_alarm(keyspace, &rule, name)) return true;
    }
    return false;
}

static bool stop_at_first(void *context, sk_slice key, sk_slice labels)
{
    return false;
}

// Counts the pattern's sensors, or else the alarms that it names. A device without sensors counts only as a gateway.
static uint64_t count_matches(const sk_rule_step *step, sk_slice pattern)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    uint64_t count = sk_coverage_visit(keyspace, step->rule, pattern, NULL, NULL);
    if (!count && step->rule) count = sk_coverage_count_named(keyspace, step->rule, pattern);
    if (count) return count;
    if (step->rule && sk_device_get(keyspace, pattern, &(sk_device){0}))
        return !sk_alarm_visit_concerned(keyspace, step->rule, SK_ALARM_ABSENCE, pattern, stop_at_first, NULL);
    return is_exact_name(step, pattern);
}

// ---- SHELVE ----

static bool note_name(void *names, sk_slice key, sk_slice labels)
{
    if (key.size || sk_labels_get(labels, sk_slice_text("device"), &key)) sk_write_sized(names, key);
    return true;
}

// The alarms with this name show the change at once, even while their rule is paused.
static void follow_name(sk_rule_step *step, sk_slice name)
{
    if (!step->rule) return;
    (void)sk_level5_shelf_give_up(step, name);
    for (enum sk_alarm_cause cause = 0; cause < SK_ALARM_CAUSES; cause++) sk_alarm_follow_silences(step, cause, name);
}

// A node has no sensors, and may be shelved before it has an alarm.
static bool is_under_shelf(const sk_rule_step *step, const sk_silence *shelf)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    bool may_come = step->rule->watches == SK_RULE_HEALTH && may_have_alarm(keyspace, step->rule, shelf->pattern);
    bool is_under = false;
    for (enum sk_alarm_cause cause = 0; cause < SK_ALARM_CAUSES; cause++) {
        sk_alarm alarm;
        bool exists = sk_alarm_get(keyspace, step->rule->id, cause, shelf->pattern, &alarm);
        is_under |= (exists || may_come) && sk_alarm_coverage(step, &alarm).silence.kind != SK_SILENCE_QUIET;
        sk_alarm_deinit(&alarm);
    }
    return is_under || sk_coverage_has_shelf(keyspace, step->rule, shelf->pattern, shelf->set_ms);
}

static bool is_still_shelved(const sk_rule_step *step, const sk_silence *shelf)
{
    if (step->rule) return is_under_shelf(step, shelf);
    sk_rule rule;
    const sk_rule_step of_one = {.run = step->run, .rule = &rule, .now_ms = step->now_ms};
    for (size_t i = 0; sk_rule_at(step->run->keyspace, i, &rule); i++) {
        if (is_under_shelf(&of_one, shelf)) return true;
    }
    return false;
}

// For the end of a shelf, COUNT asks whether another one still silences anything that the pattern names.
static void finish(sk_rule_step *step, const sk_request *request, const sk_silence *silence, sk_reply *reply)
{
    bool ends_shelf = silence->kind != SK_SILENCE_QUIET && sk_silence_is_over(silence, silence->set_ms);
    sk_silences_review(&step->editor, silence->rule);
    if (!sk_silence_request_counts(request)) sk_reply_simple(reply, "OK");
    else if (ends_shelf) sk_reply_integer(reply, is_still_shelved(step, silence));
    else sk_reply_integer(reply, (int64_t)count_matches(step, request->argv[3]));
}

// Also removes the shelves of `names`, the sensors that the pattern matches, so that any spelling will do.
static bool remove_shelves(sk_rule_step *step, uint64_t rule, sk_slice pattern, sk_slice names)
{
    bool had = sk_silence_remove(&step->editor, rule, SK_SILENCE_SHELF, pattern);
    if (!sk_silence_at(step->run->keyspace, rule, SK_SILENCE_NAMED_SHELF, 0, &(sk_silence){0})) return had;
    had |= sk_silence_remove(&step->editor, rule, SK_SILENCE_NAMED_SHELF, pattern);
    for (sk_reader in = sk_reader_make(names); sk_reader_left(&in);)
        had |= sk_silence_remove(&step->editor, rule, SK_SILENCE_NAMED_SHELF, sk_read_sized(&in));
    return had;
}

static const char *end_shelf(sk_rule_step *step, const sk_silence *shelf, sk_slice names, bool is_known)
{
    bool had = remove_shelves(step, shelf->rule, shelf->pattern, names);
    // The end of work on the whole site leaves the shelves that single rules have.
    bool asks_each = !step->rule && !sk_slice_equal(shelf->pattern, sk_slice_text("*"));
    sk_rule rule;
    for (size_t i = 0; asks_each && sk_rule_at(step->run->keyspace, i, &rule); i++)
        had |= remove_shelves(step, rule.id, shelf->pattern, names);
    for (sk_reader in = sk_reader_make(names); step->rule && sk_reader_left(&in);)
        had |= sk_level5_shelf_give_up(step, sk_read_sized(&in));
    if (!had && !is_known) return UNWATCHED;
    if (!had && (step->rule || asks_each) && is_still_shelved(step, shelf))
        return "ERR another shelf covers this alarm: end that one, as skein alarm shelve lists it";
    follow_name(step, shelf->pattern);
    return NULL;
}

static const char *begin_shelf(sk_rule_step *step, sk_silence *shelf)
{
    if (shelf->kind == SK_SILENCE_SHELF && make_room(step, shelf) >= SK_SILENCE_PATTERNS_MAX) {
        if (!may_be_result(step->rule, shelf->pattern)) return "ERR a rule has at most 64 shelves with patterns";
        shelf->kind = SK_SILENCE_NAMED_SHELF;
    }
    sk_silence named = {shelf->rule, SK_SILENCE_NAMED_SHELF, .pattern = shelf->pattern};
    (void)make_room(step, &named);
    sk_silence_put(&step->editor, shelf);
    follow_name(step, shelf->pattern);
    return NULL;
}

static const char *change_shelf(sk_rule_step *step, sk_silence shelf)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_buffer names = {0};
    bool is_stored = sk_silence_get(keyspace, shelf.rule, SK_SILENCE_SHELF, shelf.pattern, &(sk_silence){0});
    bool is_exact = !is_stored && is_exact_name(step, shelf.pattern);
    bool ends = sk_silence_is_over(&shelf, shelf.set_ms);
    bool is_pattern = (ends || !is_exact) && shelf.pattern.size && shelf.pattern.size <= SK_SILENCE_PATTERN_MAX;
    uint64_t count = is_pattern ? sk_coverage_visit(keyspace, step->rule, shelf.pattern, note_name, &names) : 0;
    bool is_known = is_exact || count || may_be_result(step->rule, shelf.pattern) ||
                    sk_slice_equal(shelf.pattern, sk_slice_text("*"));
    const char *error = step->rule ? UNWATCHED : "ERR no series, device or alarm matches this";
    if (ends) {
        error = end_shelf(step, &shelf, sk_buffer_slice(&names), is_known);
    } else if (is_known) {
        // A selector of one series is another spelling of its alarms' name.
        bool spells_key = count == 1 && !is_stored && step->rule && step->rule->watches == SK_RULE_SERIES &&
                          shelf.pattern.data[shelf.pattern.size - 1] == '}';
        sk_reader in = sk_reader_make(sk_buffer_slice(&names));
        if (spells_key) shelf.pattern = sk_read_sized(&in);
        if (is_exact || spells_key) shelf.kind = SK_SILENCE_NAMED_SHELF;
        error = begin_shelf(step, &shelf);
    }
    sk_buffer_deinit(&names);
    return error;
}

// SHELVE rule pattern duration [comment [COUNT]]
const char *sk_alarm_run_shelve(sk_rule_step *step, const sk_request *request, sk_reply *reply)
{
    const sk_command_context *context = &step->run->setup->context;
    sk_silence shelf = silence_of(step, request, SK_SILENCE_SHELF);
    uint64_t ms;
    if (request->argc > 6U + sk_silence_request_counts(request)) return SK_ERR_SYNTAX;
    if (request->argc > 5) shelf.comment = request->argv[5];
    if (shelf.comment.size > SK_ALARM_COMMENT_MAX) return "ERR a comment has at most 256 bytes";
    if (!sk_duration_parse(request->argv[4], &ms) || ms > SHELF_MAX_MS)
        return "ERR an alarm is shelved for a time such as 8h, at most 30d; 0 ends that";
    shelf.until_ms = context->clock_ms + ms;
    if (context->level < SK_LEVEL_6) {
        if (!is_exact_name(step, shelf.pattern) && !may_be_result(step->rule, shelf.pattern)) return UNWATCHED;
        sk_level5_shelve(step, &shelf);
        sk_reply_simple(reply, "OK");
        return NULL;
    }
    const char *error = check_rights(step, request);
    if (!error) error = change_shelf(step, shelf);
    if (!error) finish(step, request, &shelf, reply);
    return error;
}

// ---- QUIET ----

// What follows the pattern. OFF leaves a quiet time that is over.
static const char *parse_quiet(const sk_request *request, uint64_t clock_ms, sk_silence *out)
{
    const sk_slice *words = request->argv + 4;
    size_t count = request->argc - 4 - sk_silence_request_counts(request);
    uint64_t ms;
    if (count >= 3 && sk_slice_equal_nocase(words[count - 2], "comment")) {
        out->comment = words[count - 1];
        count -= 2;
    }
    if (out->comment.size > SK_ALARM_COMMENT_MAX) return "ERR a comment has at most 256 bytes";
    if (!out->pattern.size || out->pattern.size > SK_SILENCE_PATTERN_MAX) return "ERR a pattern has 1 to 512 bytes";
    if (count == 1 && sk_slice_equal_nocase(words[0], "off")) return NULL;
    if (count == 2 && sk_slice_equal_nocase(words[0], "for")) {
        if (!sk_duration_parse(words[1], &ms) || ms > SHELF_MAX_MS)
            return "ERR FOR takes a time such as 8h, at most 30d";
        out->until_ms = clock_ms + ms;
        return NULL;
    }
    if (count != 4 || !sk_slice_equal_nocase(words[0], "during") || !sk_slice_equal_nocase(words[2], "zone"))
        return SK_ERR_SYNTAX;
    out->weekly = words[1];
    out->zone = words[3];
    if (!sk_weekly_read(out->weekly, &(sk_weekly){0}))
        return "ERR weekly times are such as '02:00-02:30' or 'mon-fri 06:00-06:30,18:00-18:30; sun 00:00-24:00'";
    bool is_zone = out->zone.size <= SK_SILENCE_ZONE_MAX && sk_tz_read(out->zone, &(sk_tz){0});
    return is_zone
               ? NULL
               : "ERR ZONE takes a zone such as Europe/Berlin, which must be in the node's tzdata, or UTC, or +01:00";
}

// QUIET rule pattern (FOR time | DURING times ZONE zone | OFF) [COMMENT text] [COUNT]. A pattern has one quiet time.
const char *sk_alarm_run_quiet(sk_rule_step *step, const sk_request *request, sk_reply *reply)
{
    uint64_t clock_ms = step->run->setup->context.clock_ms;
    sk_silence quiet = silence_of(step, request, SK_SILENCE_QUIET);
    const char *error = parse_quiet(request, clock_ms, &quiet);
    if (!error) error = check_rights(step, request);
    if (error) return error;
    bool ends = sk_silence_is_over(&quiet, clock_ms);
    if (ends && !sk_silence_get(step->run->keyspace, quiet.rule, quiet.kind, quiet.pattern, &(sk_silence){0}))
        return "ERR the rule has no quiet time with this pattern";
    if (make_room(step, &quiet) >= SK_SILENCE_PATTERNS_MAX) return "ERR a rule has at most 64 quiet times";
    if (!ends) sk_silence_put(&step->editor, &quiet);
    finish(step, request, &quiet, reply);
    return NULL;
}
