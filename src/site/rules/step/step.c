#include "site/rules/step/step.h"

#include "base/level.h"
#include "base/list.h"
#include "base/numbers.h"
#include "base/phrases.h"
#include "base/words.h"
#include "redis/commit/step.h"
#include "redis/transaction.h"
#include "site/registry/state/restored.h"
#include "wire/codec.h"

// A step ends after the input that passes one of these, so that other writes do not wait long.
enum { STEP_WORK = 20 * 1000, STEP_BYTES = 256 * 1024, TRIAL_WORK = SK_EVAL_WORK_MAX / 2, TRIAL_RESULTS_MAX = 1000 };
#define ERRORS_KEPT "1000"

static bool is_error(const sk_buffer *reply)
{
    return reply->size && reply->data[0] == '-';
}

static sk_slice error_text(const sk_buffer *reply)
{
    size_t size = reply->size > 3 ? reply->size - 3 : 0;
    return sk_buffer_part(reply, 1, size < SK_RULE_ERROR_MAX ? size : SK_RULE_ERROR_MAX);
}

// ---- Undoing ----

static sk_rule_mark mark_now(const sk_eval_run *run)
{
    return (sk_rule_mark){run->entry->size, run->entry_count, run->keyspace->touched.in_revision};
}

static void save(sk_rule_step *step)
{
    sk_keyspace *keyspace = step->run->keyspace;
    if (step->saved) step->saved->machine.ops->close(&step->saved->machine);
    step->saved = sk_keyspace_fork(keyspace, keyspace->garbage);
    step->saved_at = mark_now(step->run);
}

// A copy for each input would cost more than most functions do. So this goes back to the last copy, and applies the
// entry from there to the mark, as the replicas will.
static void undo(sk_rule_step *step, sk_rule_mark mark)
{
    sk_eval_run *run = step->run;
    bool changed = run->cancelled || run->entry->size != mark.size;
    run->cancelled = false;
    sk_buffer_clear(&run->error);
    if (!changed) return;
    sk_keyspace_exchange(run->keyspace, step->saved);
    run->keyspace->touched.in_revision = step->saved_at.in_revision;
    const sk_command_context *context = &run->setup->context;
    sk_reader reader = sk_reader_make(sk_buffer_part(run->entry, step->saved_at.size, mark.size - step->saved_at.size));
    for (size_t i = step->saved_at.count; i < mark.count; i++) {
        sk_slice command = sk_read_sized(&reader);
        if (sk_metadata_edit_apply(&run->keyspace->metadata, command)) continue;
        sk_command_context own = sk_transaction_context(context, context->seed, i);
        sk_buffer_clear(&run->scratch);
        run->setup->fork->ops->apply(run->setup->fork, &own, command, &run->scratch);
    }
    run->entry->size = mark.size;
    run->entry_count = mark.count;
    save(step);
}

// Each input has the limits of a script to itself, so that one which passes them is to blame.
static void renew_limits(sk_eval_run *run)
{
    run->work_max = run->keyspace->machine.work + run->limits.work_max;
    run->cpu_ms_max = run->end_cpu_ms = 0;
    run->read_only = false;
    run->admitted = true; // a full space does not silence alarms
}

// ---- Depth ----

static uint64_t generation_of(uint64_t depth)
{
    return depth & 0xff;
}

static uint64_t breadth_of(uint64_t depth)
{
    return depth >> 8 ? depth >> 8 : 1;
}

// step->depth, with its breadth multiplied by the entries that each input has on average given rules to read.
static uint64_t broadened(const sk_rule_step *step)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    uint64_t added = 0;
    sk_rule rule;
    for (size_t i = 0, at = 0; step->inputs && i < SK_STREAM_RULES_MAX && sk_rule_next_of_stream(keyspace, &at, &rule);
         i++) {
        uint64_t read = sk_rule_source_end(keyspace, &rule).read;
        uint64_t before = step->sources[i].id == rule.id ? step->sources[i].read : 0;
        if (read > before) added += read - before < UINT32_MAX ? read - before : UINT32_MAX;
    }
    if (added <= step->inputs) return step->depth;
    uint64_t breadth = breadth_of(step->depth) * added / step->inputs;
    return (breadth > SK_RULE_BREADTH_MAX ? SK_RULE_BREADTH_MAX + 1 : breadth) << 8 | generation_of(step->depth);
}

// Entries that rules will read and that were added since the last call have step->depth. Series learn it from a row.
static void set_depth(sk_rule_step *step, uint64_t depth)
{
    sk_keyspace *keyspace = step->run->keyspace;
    if (depth == step->depth || step->trial) return;
    uint64_t derived = broadened(step);
    step->inputs = 0;
    sk_rule rule;
    for (size_t i = 0, at = 0; i < SK_STREAM_RULES_MAX && sk_rule_next_of_stream(keyspace, &at, &rule); i++) {
        sk_rule_cursor end = sk_rule_source_end(keyspace, &rule);
        sk_stream_id last = end.last;
        sk_stream_id before = step->sources[i].id == rule.id ? step->sources[i].last : SK_STREAM_ID_MIN;
        step->sources[i].id = rule.id;
        step->sources[i].last = last;
        step->sources[i].read = end.read;
        if (!step->depth || !sk_stream_id_less(before, last)) continue;
        uint8_t bytes[16];
        sk_put_u64(sk_put_u64(bytes, before.ms), before.sequence);
        sk_rule_row_put(&step->editor,
                        SK_RULE_ROW(DERIVED, .id = rule.id, .count = 2, .numbers = {last.ms, last.sequence}),
                        sk_slice_make(bytes, sizeof bytes), derived);
    }
    if (depth) sk_rule_row_put(&step->editor, SK_RULE_ROW(DEPTH, .id = 0), (sk_slice){0}, depth);
    else sk_rule_row_remove(&step->editor, SK_RULE_ROW(DEPTH, .id = 0));
    step->depth = depth;
}

// ---- A step ----

static void on_edit(sk_rule_editor *editor, sk_metadata_edit edit)
{
    sk_eval_edit(SK_CONTAINER(editor, sk_rule_step, editor)->run, edit);
}

void sk_rule_step_init(sk_rule_step *step, sk_eval_run *run)
{
    int64_t wall_ms = (int64_t)run->setup->context.clock_ms + run->setup->context.wall_offset_ms;
    *step =
        (sk_rule_step){.editor = {run->keyspace, on_edit}, .run = run, .now_ms = wall_ms > 0 ? (uint64_t)wall_ms : 0};
}

void sk_rule_step_begin(sk_rule_step *step, sk_eval_run *run, const sk_rule *rule)
{
    sk_rule_step_init(step, run);
    step->rule = rule;
    step->work_begin = run->keyspace->machine.work;
    save(step);
}

// A step's entry is applied in one turn, so it must fit well into the four quotas that a turn has for entries.
static uint64_t step_work_max(const sk_eval_setup *setup)
{
    enum { STEP_WORK_MIN = 100 }; // A visit to a series must leave enough to judge a window.
    uint64_t work = setup->turn_work_max ? setup->turn_work_max * 5 / 2 : STEP_WORK;
    return work < STEP_WORK_MIN ? STEP_WORK_MIN : sk_min(STEP_WORK, work);
}

bool sk_rule_step_goes_on(const sk_rule_step *step)
{
    const sk_eval_run *run = step->run;
    uint64_t work = run->keyspace->machine.work - step->work_begin;
    if (step->held || step->stopped) return false;
    if (step->trial) return work < TRIAL_WORK && step->shown < TRIAL_RESULTS_MAX;
    // A function that deletes the source gives the rule another id.
    return work < step_work_max(run->setup) && run->entry->size < STEP_BYTES &&
           sk_rule_row_number(run->keyspace, SK_RULE_ROW(RULE, .name = step->rule->name)) == step->rule->id;
}

void sk_rule_step_hold(sk_rule_step *step, sk_slice why)
{
    step->held = step->tally.failing = true;
    sk_buffer_set(&step->error, why);
}

bool sk_rule_step_may(const sk_rule_step *step, size_t argc, const sk_slice *argv)
{
    sk_script_world world = sk_eval_world(step->run);
    return world.check(world.context, argc, argv) == 1;
}

bool sk_rule_step_may_read(const sk_rule_step *step, sk_slice series)
{
    const sk_slice argv[] = {sk_slice_text("ts.range"), series, sk_slice_text("-"), sk_slice_text("+")};
    return sk_rule_step_may(step, sizeof argv / sizeof *argv, argv);
}

static void store_tally(sk_rule_step *step)
{
    const sk_rule_row *row = SK_RULE_ROW(ERROR, .name = step->rule->name);
    sk_value old;
    for (enum sk_rule_count i = 0; i < SK_RULE_COUNTS; i++)
        sk_rule_count_add(&step->editor, step->rule->name, i, step->tally.counts[i]);
    (void)sk_rule_row_get(step->run->keyspace, row, &old);
    bool failing = step->tally.failing || (old.meta && !step->tally.recovered);
    if (!step->error.size && failing == (old.meta != 0)) return;
    if (!step->error.size) sk_buffer_set(&step->error, old.bytes);
    sk_rule_row_put(&step->editor, row, sk_buffer_slice(&step->error), failing);
}

bool sk_rule_step_end(sk_rule_step *step)
{
    set_depth(step, 0);
    if (!step->trial) store_tally(step);
    renew_limits(step->run);
    step->saved->machine.ops->close(&step->saved->machine);
    sk_buffer_deinit(&step->reply);
    sk_buffer_deinit(&step->error);
    sk_buffer_deinit(&step->arguments);
    sk_buffer_deinit(&step->scratch);
    return !step->held;
}

// ---- One input ----

void sk_rule_input_refuse(sk_rule_step *step, const char *error)
{
    sk_buffer_clear(&step->reply);
    sk_reply_error(&(sk_reply){.out = &step->reply, .resp = 2}, error);
}

bool sk_rule_input_begin(sk_rule_step *step, uint64_t depth)
{
    set_depth(step, depth + 1);
    step->inputs++;
    step->input_at = mark_now(step->run);
    step->tally_before = step->tally;
    step->tally.failing = false;
    step->tally.recovered = true;
    renew_limits(step->run);
    bool deep = generation_of(depth) > SK_RULE_DEPTH_MAX;
    bool broad = generation_of(depth) > 1 && breadth_of(depth) > SK_RULE_BREADTH_MAX;
    if (deep) sk_rule_input_refuse(step, "ERR rules have triggered each other more than 8 times in a row");
    else if (broad) sk_rule_input_refuse(step, "ERR rules in a row have made more than 10,000 inputs of one");
    return !deep && !broad;
}

// Errors that are not the input's fault, and pass. No alarm waits because programs have used up their share.
static bool must_wait(const sk_rule_step *step)
{
    sk_slice reply = sk_buffer_slice(&step->reply);
    if (sk_text_begins(reply, sk_slice_text("-OOM ")))
        return sk_keyspace_is_full(step->run->keyspace, 0) ||
               (step->rule->of_stream &&
                sk_keyspace_is_crowded(step->run->keyspace, step->arguments.size + SK_WORK_BYTES));
    bool lacks_lua = !*step->run->setup->engine;
    return step->rule->of_stream &&
           (lacks_lua || sk_slice_equal(reply, sk_slice_text("-" SK_PHRASE_NO_FUNCTION "\r\n")));
}

// What a rule's function desires of a device is no person's order.
static const char *mark_automatic(size_t argc, const sk_slice *argv)
{
    bool desires = (argc == 4 || argc == 6) && sk_slice_equal_nocase(argv[0], "device") &&
                   sk_slice_equal_nocase(argv[1], "desire");
    return desires ? "anew" : NULL;
}

bool sk_rule_input_call(sk_rule_step *step, sk_slice key, size_t count, const sk_slice *arguments)
{
    sk_eval_run *run = step->run;
    const sk_slice head[] = {sk_slice_text("fcall"), step->rule->texts[SK_RULE_CALL], sk_slice_text("1"), key};
    sk_buffer_set(&step->arguments, sk_slice_make(head, sizeof head));
    sk_buffer_append(&step->arguments, arguments, count * sizeof *arguments);
    sk_request call = {sk_command_find(head[0]), 4 + count, (const sk_slice *)(void *)step->arguments.data};
    sk_reply reply = {.out = &step->reply, .resp = step->trial ? step->trial->resp : 2};
    sk_buffer_clear(&step->reply);
    run->admitted = false;
    if (run->setup->context.level >= SK_LEVEL_6) run->last_word = mark_automatic;
    sk_eval_fcall_for_rule(run, &call, &reply);
    run->last_word = NULL;
    renew_limits(run);
    if (run->cancelled) sk_buffer_set(&step->reply, sk_buffer_slice(&run->error));
    if (!is_error(&step->reply)) return true;
    if (sk_is_locked_reply(sk_buffer_slice(&step->reply))) return false; // it stays cancelled
    step->stopped |= run->cancelled && !step->trial;
    undo(step, step->input_at);
    if (!step->trial && must_wait(step)) sk_rule_step_hold(step, error_text(&step->reply));
    return false;
}

// Whoever may switch a device must not forge another rule's wish. So this command needs no right of the rule's user, whose
// right to the device was checked when the wish was made (wishes.c).
static bool run_wish(sk_rule_step *step, size_t argc, const sk_slice *argv)
{
    sk_reply reply = {.out = &step->reply, .resp = 2};
    sk_buffer command = {0};
    sk_buffer_clear(&step->reply);
    sk_command_encode(&command, argc, argv);
    const sk_command *row = sk_command_select(argc, argv, &reply);
    renew_limits(step->run);
    if (row && !step->run->cancelled) sk_eval_command(step->run, row, sk_buffer_slice(&command), &reply);
    sk_buffer_deinit(&command);
    return !is_error(&step->reply);
}

bool sk_rule_input_command(sk_rule_step *step, size_t argc, const sk_slice *argv)
{
    if (argc > 2 && sk_slice_equal_nocase(argv[0], "device") && sk_slice_equal_nocase(argv[1], "wish"))
        return run_wish(step, argc, argv);
    sk_script_world world = sk_eval_world(step->run);
    sk_slice marked[5] = {[4] = sk_slice_text("automatic")};
    if (argc == 4 && sk_slice_equal_nocase(argv[0], "device") && sk_restored_is_held(step->run->keyspace)) {
        if (step->run->setup->context.level < SK_LEVEL_5) {
            sk_rule_input_refuse(step, "ERR the site was restored, and gives no orders yet: see skein device orders");
            return false;
        }
        argv = memcpy(marked, argv, argc * sizeof *argv);
        argc++;
    }
    sk_buffer_clear(&step->reply);
    if (!step->held && !step->run->cancelled) world.call(world.context, 2, argc, argv, &step->reply);
    return !is_error(&step->reply);
}

void sk_rule_input_failed(sk_rule_step *step, size_t count, const sk_slice *fields)
{
    sk_eval_run *run = step->run;
    if (step->held || run->cancelled || step->trial) return;
    step->tally.counts[SK_RULE_FAILED]++;
    step->tally.failing = true;
    sk_buffer_set(&step->error, error_text(&step->reply));
    if (generation_of(step->depth) > SK_RULE_DEPTH_MAX + 2) return; // this input may be such a report itself
    sk_buffer key = {0}, command = {0};
    sk_buffer_printf(&key, "rule:%.*s:errors", (int)step->rule->name.size, (const char *)step->rule->name.data);
    const sk_slice head[] = {sk_slice_text("xadd"),        sk_buffer_slice(&key), sk_slice_text("maxlen"),
                             sk_slice_text(ERRORS_KEPT),   sk_slice_text("*"),    sk_slice_text("error"),
                             sk_buffer_slice(&step->error)};
    sk_buffer_set(&step->arguments, sk_slice_make(head, sizeof head));
    sk_buffer_append(&step->arguments, fields, count * sizeof *fields);
    sk_command_encode(&command, sizeof head / sizeof *head + count, (const sk_slice *)(void *)step->arguments.data);
    sk_buffer_clear(&step->reply);
    if (!run->setup->is_foreign(run->setup->owner, sk_buffer_slice(&command)))
        sk_eval_command(run, sk_command_find(head[0]), sk_buffer_slice(&command),
                        &(sk_reply){.out = &step->reply, .resp = 2});
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&command);
}

void sk_rule_input_show(sk_rule_step *step, size_t count, const sk_slice *fields, bool called)
{
    step->shown++;
    sk_reply_map(step->trial, count / 2 + called);
    for (size_t i = 0; i < count; i++) sk_reply_bulk(step->trial, fields[i]);
    if (!called) return;
    sk_reply_text(step->trial, is_error(&step->reply) ? "error" : "reply");
    if (is_error(&step->reply)) sk_reply_bulk(step->trial, error_text(&step->reply));
    else sk_reply_ready(step->trial, sk_buffer_slice(&step->reply));
    step->stopped |= step->trial->out->size > SK_EVAL_BYTES_MAX / 4;
}

bool sk_rule_input_end(sk_rule_step *step)
{
    sk_eval_run *run = step->run;
    if (!step->held && !run->cancelled) return true;
    // Locks pass in a moment, so they are no failure.
    if (!step->held && !sk_is_locked_reply(sk_buffer_slice(&run->error)))
        sk_rule_step_hold(step, error_text(&run->error));
    step->tally_before.failing |= step->held;
    step->tally = step->tally_before;
    step->held = true;
    undo(step, step->input_at);
    return false;
}
