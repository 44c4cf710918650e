// A rule's name counts as a key, so it chooses the space and is subject to rights.
#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/index.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/room.h"
#include "site/rules/state/unknown.h"
#include "site/rules/step/alarms.h"
#include "site/rules/step/define.h"
#include "site/rules/step/orders.h"
#include "site/rules/step/review.h"
#include "site/rules/step/subjects.h"
#include "site/rules/step/undo.h"
#include "site/rules/step/wishes.h"
#include "redis/family/stream_call.h"
#include "resp/number.h"
#include "base/words.h"
#include "site/series/state/query.h"
#include "site/rules/step/rights.h"

enum { SWEPT_ROWS = 4096 };
#define ORDER_WORD " "

// ---- PAUSE, RESUME, DROP, RETIRE ----

// Either also ends the state `failing`.
static void run_pause(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_rule rule;
    sk_rule_step step;
    if (!sk_rule_find(run, request, &rule, reply)) return;
    bool was_paused = rule.paused;
    rule.paused = sk_slice_equal_nocase(request->argv[1], "pause");
    sk_rule_step_init(&step, run);
    if (rule.paused && rule.extras.safe.size && !sk_rule_may_switch(&step, &rule)) {
        sk_reply_error(reply,
                       "NOPERM a paused rule gives its safe word, and this user may not DEVICE DESIRE for that device");
        return;
    }
    bool admitted = run->admitted;
    sk_rule_step_begin(&step, run, &rule);
    sk_rule_put(&step.editor, &rule);
    // What was found before a pause must switch nothing after it.
    if (was_paused) sk_rule_row_discard(&step.editor, SK_RULE_ROW(JUDGED, .id = rule.id));
    if (was_paused && rule.watches == SK_RULE_QUERY && run->setup->context.level >= SK_LEVEL_6)
        sk_late_places_begin(&step.editor, rule.id, step.now_ms);
    if (rule.paused && sk_rule_unsettle(&step.editor, rule.id, SK_BY_DEFINITION)) sk_wishes_update(&step);
    if (!rule.paused && sk_rule_is_short(run->keyspace, &rule)) sk_rule_scan_again(&step.editor, &rule);
    step.tally.recovered = true;
    (void)sk_rule_step_end(&step);
    run->admitted = admitted;
    sk_reply_simple(reply, "OK");
}

static void run_drop(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_rule rule;
    sk_rule_step step;
    if (!sk_rule_find(run, request, &rule, reply)) return;
    sk_rule_step_init(&step, run);
    sk_rule_keep(run, rule.name);
    sk_wishes_follow_definition(&step, NULL, &rule, SK_BY_DEFINITION);
    sk_rule_forget(&step.editor, &rule);
    sk_rule_row_remove(&step.editor, SK_RULE_ROW(RULE, .name = rule.name));
    sk_rule_index_drop(&step.editor, &rule);
    sk_rule_row_remove(&step.editor, SK_RULE_ROW(ERROR, .name = rule.name));
    for (uint64_t i = 0; i < SK_RULE_COUNTS; i++)
        sk_rule_row_remove(&step.editor, SK_RULE_ROW(COUNT, .name = rule.name, .count = 1, .numbers = {i}));
    sk_reply_simple(reply, "OK");
}

// RETIRE series. Replies 0 if it was retired already.
static void run_retire(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_series_store store = sk_series_store_of(run->keyspace);
    sk_series series;
    sk_rule_step step;
    sk_rule_step_init(&step, run);
    if (sk_series_get(&store, request->argv[2], &series))
        sk_reply_integer(reply, sk_series_retire(&step.editor, request->argv[2], &series, step.now_ms));
    else sk_reply_errorf(reply, "ERR there is no series '%.*s'", SK_QUOTED(request->argv[2]));
}

// ---- TEST ----

static bool parse_id(sk_slice text, bool last, sk_stream_id *out)
{
    *out = last ? SK_STREAM_ID_MAX : SK_STREAM_ID_MIN;
    return sk_slice_equal_nocase(text, last ? "+" : "-") || sk_stream_id_parse(text, out->sequence, out);
}

static void try_out(sk_rule_step *step, const sk_request *request, sk_reply *reply)
{
    const sk_slice *argv = request->argv;
    sk_stream_id first = {0}, last = {0};
    size_t begin = reply->out->size;
    step->trial = reply;
    if (!sk_rule_may_call(step, step->rule))
        sk_rule_step_hold(step, sk_slice_text("NOPERM this user may not run FCALL"));
    else if (step->rule->watches)
        sk_rule_step_hold(step, sk_slice_text("ERR only a rule that reads single series or a stream can be tested"));
    else if (step->rule->of_stream && parse_id(argv[3], false, &first) && parse_id(argv[4], true, &last))
        sk_rule_entries_try(step, first, last);
    else if (!step->rule->of_stream && sk_bound_parse(argv[3], &first.ms) && sk_bound_parse(argv[4], &last.ms))
        sk_rule_windows_try(step, first.ms, last.ms);
    else sk_rule_step_hold(step, sk_slice_text("ERR from and to are times, or a stream's IDs, or - and +"));
    if (sk_rule_step_goes_on(step)) {
        sk_reply_insert_head(reply, begin, sk_reply_array, step->shown);
        return;
    }
    reply->out->size = begin;
    if (step->error.size) sk_reply_errorf(reply, "%.*s", (int)step->error.size, (const char *)step->error.data);
    else if (step->held) sk_reply_error(reply, "TRYAGAIN the rule's function met a key that a transaction has locked");
    else sk_reply_error(reply, "ERR too much at once: choose a shorter range");
}

static void run_try(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_rule rule;
    sk_rule_step step;
    if (!sk_rule_find(run, request, &rule, reply)) return;
    sk_eval_run before = *run;
    size_t size = run->entry->size;
    bool in_revision = run->keyspace->touched.in_revision;
    sk_keyspace *saved = sk_keyspace_fork(run->keyspace, run->keyspace->garbage);
    sk_rule_step_begin(&step, run, &rule);
    try_out(&step, request, reply);
    (void)sk_rule_step_end(&step);
    sk_keyspace_exchange(run->keyspace, saved);
    saved->machine.ops->close(&saved->machine);
    run->keyspace->touched.in_revision = in_revision;
    run->entry->size = size;
    run->entry_count = before.entry_count;
    run->admitted = before.admitted;
    run->work_max = before.work_max;
}

// ---- Orders ----

void sk_rule_order_write(sk_buffer *out, enum sk_rule_order kind, sk_slice argument)
{
    uint8_t letter = (uint8_t)kind;
    sk_command_encode(out, 4, (sk_slice[]){sk_slice_text("rule"), sk_slice_text(ORDER_WORD), {&letter, 1}, argument});
}

static bool take_step(sk_eval_run *run, sk_slice name)
{
    sk_rule rule;
    sk_rule_step step;
    if (!sk_rule_get(run->keyspace, name, &rule) || rule.user != run->setup->user) return false;
    if (rule.paused && !sk_wishes_are_due(run->keyspace, &rule, run->setup->context.level, sk_rule_users_version(run)))
        return false;
    sk_rule_step_begin(&step, run, &rule);
    if (rule.paused) {
        sk_wishes_check_rights(&step);
        return sk_rule_step_end(&step);
    }
    // Every outage brings a review, and no findings are taken before its end. The leader must look before alarms fire.
    bool awaits_look = rule.watches == SK_RULE_HEALTH && run->setup->context.level >= SK_LEVEL_6 &&
                       sk_rule_row_exists(run->keyspace, SK_RULE_ROW(REVIEW, .id = rule.id));
    sk_wishes_inherit(&step);
    const sk_slice create[] = {sk_slice_text("rule"), sk_slice_text("create"), name, sk_slice_text("series"), {0}};
    if (!sk_rule_step_may(&step, sizeof create / sizeof *create, create) || !sk_rule_may_call(&step, &rule))
        sk_rule_step_hold(&step,
                          sk_slice_text(SK_RULE_LACKS_RIGHTS "is gone or has lost rights: RULE CREATE it again"));
    else if (rule.of_stream) sk_rule_entries_step(&step);
    else if (sk_rule_review(&step) && !rule.watches) sk_rule_windows_step(&step);
    if (!step.held) sk_rule_note_user(&step, &rule);
    if (rule.severity && !awaits_look) sk_alarms_step(&step);
    sk_wishes_update(&step);
    return sk_rule_step_end(&step);
}

static void latch_edited(sk_rule_step *step, sk_slice findings)
{
    sk_finding finding;
    for (size_t i = 0; i < SK_FINDINGS_OF_ORDER && sk_findings_read_next(&findings, &finding); i++) {
        if (finding.is_edited) sk_wishes_latch(step, finding.name);
    }
}

// The step that makes their events follows in the same entry. A rule that fails to evaluate stays failing throughout.
static bool take_findings(sk_eval_run *run, sk_slice findings)
{
    sk_rule rule;
    sk_rule_step step;
    sk_slice name, error;
    uint64_t id;
    if (!sk_findings_read_head(&findings, &name, &id, &error) || !sk_rule_get(run->keyspace, name, &rule) ||
        rule.id != id || !sk_rule_is_found_by_leader(&rule) || rule.paused || rule.user != run->setup->user)
        return false;
    if (sk_rule_row_exists(run->keyspace, SK_RULE_ROW(REVIEW, .id = id))) return false; // they may be the old query's
    sk_rule_step_begin(&step, run, &rule);
    run->admitted = true; // a full space does not silence alarms
    sk_wishes_inherit(&step);
    latch_edited(&step, findings);
    sk_alarm_take_findings(&step, findings);
    step.tally.recovered = sk_findings_have_failed(run->keyspace, name);
    (void)sk_rule_step_end(&step);
    bool good = take_step(run, name);
    if (!error.size) return good;
    sk_rule_step_begin(&step, run, &rule);
    sk_buffer_printf(&step.error, SK_FINDINGS_ERROR "%.*s", (int)sk_min(error.size, SK_RULE_ERROR_MAX), error.data);
    step.tally.failing = true;
    (void)sk_rule_step_end(&step);
    return good;
}

// `row` is what follows the id in its key, and is borrowed from the table.
static void sweep_row(sk_rule_step *step, uint64_t id, sk_slice row)
{
    sk_buffer_set(&step->scratch, row);
    row = sk_buffer_slice(&step->scratch);
    sk_rule_row_remove(&step->editor, SK_RULE_ROW(ANY, .id = id, .name = row));
    if (sk_text_take_one_of(&row, (char[]){SK_RULE_ROW_TRACK, 0})) sk_rule_index_track(&step->editor, id, row, false);
}

static void sweep(sk_eval_run *run)
{
    sk_rule_step step;
    sk_slice garbage, rest;
    sk_rule_step_init(&step, run);
    for (size_t i = 0;
         i < SWEPT_ROWS && sk_rule_row_at(run->keyspace, SK_RULE_ROW(GARBAGE, .id = 0), 0, &garbage, &(sk_value){0});
         i++) {
        rest = garbage;
        uint64_t id = sk_rule_take_number(&rest);
        if (id && sk_rule_row_at(run->keyspace, SK_RULE_ROW(ANY, .id = id), 0, &rest, &(sk_value){0}))
            sweep_row(&step, id, rest);
        else sk_rule_row_remove(&step.editor, SK_RULE_ROW(GARBAGE, .name = garbage));
    }
    sk_buffer_deinit(&step.scratch);
}

static bool minds_silence(const sk_keyspace *keyspace, unsigned level)
{
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (sk_rule_tells_unknown(&rule) || (rule.severity && rule.idle_ms)) return true;
        if (level >= SK_LEVEL_6 && rule.watches == SK_RULE_QUERY) return true;
    }
    return false;
}

static void note_outage(sk_eval_run *run, sk_slice end)
{
    sk_rule_step step;
    int64_t end_ms;
    sk_rule_step_init(&step, run);
    if (run->setup->context.level < SK_LEVEL_5 || !sk_number_parse(end, &end_ms) ||
        !minds_silence(run->keyspace, run->setup->context.level))
        return;
    sk_hearing_resumes(&step.editor, sk_min((uint64_t)end_ms, run->setup->context.clock_ms));
    if (run->setup->context.level >= SK_LEVEL_6)
        sk_hearing_note_return(&step.editor,
                               sk_minus(step.now_ms, sk_minus(run->setup->context.clock_ms, (uint64_t)end_ms)));
}

// After an outbox was full, each rule that switches gets a step, in which it tells what was refused.
static void take_receipt(sk_eval_run *run, sk_slice receipt)
{
    sk_rule rule;
    sk_rule_step step;
    if (!sk_rule_outbox_sent(run, receipt)) return;
    sk_rule_step_init(&step, run);
    for (size_t i = 0; sk_rule_at(run->keyspace, i, &rule); i++)
        sk_wishes_follow_definition(&step, &rule, &rule, SK_BY_DEFINITION);
}

// I3 of site/rules/state/index.h. `entry_count` is the run's from before, and `id` that of the only rule concerned, or 0.
static void stamp_if_changed(sk_eval_run *run, size_t entry_count, uint64_t id)
{
    sk_rule_step step;
    sk_rule_step_init(&step, run);
    if (run->entry_count != entry_count && !run->cancelled)
        sk_rule_stamp_change_for(&step.editor, id, run->setup->context.level);
}

// 0: the order is for no single rule.
static uint64_t rule_of_order(const sk_keyspace *keyspace, int kind, sk_slice argument)
{
    uint64_t id;
    if (kind == SK_RULE_ORDER_STEP) return sk_rule_row_number(keyspace, SK_RULE_ROW(RULE, .name = argument));
    return kind == SK_RULE_ORDER_FOUND && sk_findings_read_head(&argument, &(sk_slice){0}, &id, &(sk_slice){0}) ? id
                                                                                                                : 0;
}

static bool run_order(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    const sk_slice *argv = request->argv;
    if (request->argc != 4 || !sk_slice_equal_nocase(argv[0], "rule") || !sk_slice_equal_nocase(argv[1], ORDER_WORD) ||
        argv[2].size != 1)
        return false;
    int kind = run->setup->context.level < SK_LEVEL_3 ? 0 : argv[2].data[0];
    size_t entry_count = run->entry_count;
    if (kind == SK_RULE_ORDER_SWEEP) sweep(run);
    if (kind == SK_RULE_ORDER_HEARD) note_outage(run, argv[3]);
    if (kind == SK_RULE_ORDER_GONE) sk_rule_outbox_forget(run, argv[3]);
    if (kind == SK_RULE_ORDER_SENT) take_receipt(run, argv[3]);
    if (kind == SK_RULE_ORDER_DELIVER) sk_rule_outbox_deliver(run, argv[3], reply);
    else if (kind == SK_RULE_ORDER_FOUND) sk_reply_integer(reply, take_findings(run, argv[3]));
    else sk_reply_integer(reply, kind == SK_RULE_ORDER_STEP ? take_step(run, argv[3]) : kind != 0);
    stamp_if_changed(run, entry_count, rule_of_order(run->keyspace, kind, argv[3]));
    return true;
}

static void run_command(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    size_t entry_count = run->entry_count;
    if (sk_command_level(request->command) > run->setup->context.level &&
        sk_command_level(request->command) == SK_LEVEL_5)
        sk_reply_error(reply, "ERR this needs cluster level 5: see NODE LEVEL RAISE");
    else if (sk_slice_equal_nocase(request->argv[0], "alarm")) sk_alarm_run_command(run, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "create")) sk_rule_run_create(run, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "alter")) sk_rule_run_alter(run, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "retire")) run_retire(run, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "drop")) run_drop(run, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "test")) run_try(run, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "undo")) sk_rule_run_undo(run, request, reply);
    else run_pause(run, request, reply);
    stamp_if_changed(run, entry_count, 0);
}

const sk_part_eval sk_rules_eval = {run_command, run_order, sk_rule_functions_list, sk_rule_functions_guard};
