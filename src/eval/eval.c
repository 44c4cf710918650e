#include "eval/eval.h"

#include "base/assert.h"
#include "base/list.h"
#include "eval/routed_script.h"
#include "eval/run.h"
#include "redis/commit/prepared.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/ceiling.h"
#include "redis/keyspace/once.h"
#include "redis/part.h"
#include "redis/table.h"

// A transaction of at most so many commands, each with its own bound, may be ordered without being tried first.
enum { UNTRIED_COMMANDS_MAX = 32 };
// A request that is stopped after reading so much was working on data, and not only looping.
enum { READ_SIZE_LARGE = 256 * 1024, CHANGE_LARGE = 64 * 1024 };

static const sk_eval_limits short_limits = {
    .work_max = SK_EVAL_WORK_MAX,
    .request_ms_max = 1000,
    .script_ms_max = SK_SCRIPT_CPU_MAX_MS,
    .script = {.steps_max = SK_SCRIPT_STEPS_MAX, .memory_max = SK_SCRIPT_MEMORY_MAX, .reply_max = SK_EVAL_BYTES_MAX}};

static const struct {
    const char *name;
    sk_eval_handler *handler;
} handlers[] = {
    {"evalsha", sk_eval_sha},
    {"eval", sk_eval_text},
    {"fcall", sk_eval_fcall},
    {"evalsha_ro", sk_eval_sha},
    {"eval_ro", sk_eval_text},
    {"fcall_ro", sk_eval_fcall},
    {"script|load", sk_eval_script_load},
    {"function|load", sk_eval_function_load},
    {"function|delete", sk_eval_function_delete},
    {"function|list", sk_eval_function_list},
    {"function|dump", sk_eval_function_dump},
    {"function|restore", sk_eval_function_restore},
};

static const sk_part_eval sk_no_eval;
#define PART(name, has_state, bytes, rights, eval, ...) extern const sk_part_eval eval;
#include "redis/parts.def"
#define PART(name, has_state, bytes, rights, eval, ...) &eval,
static const sk_part_eval *const parts[] = {
    &sk_no_eval,
#include "redis/parts.def"
};

// ---- Which requests ----

static const sk_command *row_of(sk_slice command)
{
    sk_slice name;
    return sk_command_peek(command, &name, 1) ? sk_command_find(name) : NULL;
}

bool sk_eval_is_scripting(const sk_command *row)
{
    return row->run == sk_run_eval || ((row->flags & SK_COMMAND_PARENT) &&
                                       (!strcmp(row->family, "scripting") || parts[sk_command_part(row)]->run));
}

// FUNCTION FLUSH needs no Lua, but must leave other users' rules their functions.
bool sk_eval_is_needed_for(const sk_command *row)
{
    return sk_eval_is_scripting(row) || row->run == sk_run_function_flush;
}

bool sk_eval_is_needed(sk_slice request)
{
    sk_transaction transaction;
    if (!sk_is_transaction(request)) {
        const sk_command *row = row_of(request);
        return row && sk_eval_is_scripting(row);
    }
    if (sk_transaction_read(request, &transaction) < 0 || !sk_transaction_is_request(&transaction)) return false;
    sk_slice command;
    for (uint64_t ticket; sk_transaction_next_watch(&transaction, &command, &ticket);) continue;
    if (transaction.count > UNTRIED_COMMANDS_MAX) return true;
    while (sk_transaction_next(&transaction, &command)) {
        const sk_command *row = row_of(command);
        if (row && (sk_eval_is_scripting(row) || (row->flags & SK_COMMAND_READ))) return true;
        if (row && !strcmp(row->family, "pubsub")) return true; // replicas would count different subscribers
    }
    return false;
}

// ---- Running them ----

static sk_eval_handler *handler_of(const sk_command *row)
{
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++) {
        if (!strcmp(row->name, handlers[i].name)) return handlers[i].handler;
    }
    SK_ASSERT(parts[sk_command_part(row)]->run);
    return parts[sk_command_part(row)]->run;
}

static void run_handler(sk_eval_run *run, sk_request_read *read, sk_reply *reply)
{
    sk_buffer keys = {0};
    if (run->setup->context.level >= SK_LEVEL_6) run->prefix = sk_routed_script_unmark(read, run->setup->prefix, &keys);
    handler_of(read->request.command)(run, &read->request, reply);
    run->prefix = (sk_slice){0};
    sk_buffer_deinit(&keys);
}

static void run_one(sk_eval_run *run, sk_slice command, sk_reply *reply)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_command *row = read.request.command;
    run->has_ceiling = row && run->setup->has_ceiling;
    bool is_charged = row && run->setup->is_charged && sk_ceiling_is_exceeded(run->keyspace, 0);
    uint64_t before = is_charged ? sk_ceiling_bytes(run->keyspace) : 0;
    sk_buffer notes[SK_PART_COUNT] = {0};
    bool guarded = row && !strncmp(row->name, "function|", strlen("function|")), done = row != NULL;
    for (size_t i = 0; i < SK_PART_COUNT; i++) {
        if (guarded && parts[i]->note_functions) parts[i]->note_functions(run, &notes[i]);
        if (!done && parts[i]->order) done = parts[i]->order(run, &read.request, reply);
    }
    if (row && row->run == sk_run_eval) run_handler(run, &read, reply);
    else if (row) sk_eval_command(run, row, command, reply);
    else if (!done) sk_reply_error(reply, "ERR malformed command");
    for (size_t i = 0; guarded && i < SK_PART_COUNT; i++) {
        if (parts[i]->guard_functions) parts[i]->guard_functions(run, &notes[i]);
    }
    if (is_charged) sk_eval_charge(run, sk_ceiling_user_account(run->setup->user), before);
    sk_request_read_end(&read);
    sk_eval_check_limits(run, reply->out->size);
}

// False: the error has been replied.
static bool is_below_ceiling(const sk_eval_run *run, sk_slice request, sk_reply *reply)
{
    return !run->setup->has_ceiling || !sk_ceiling_refuses(run->keyspace, request, reply);
}

static void run_each(sk_eval_run *run, sk_transaction *transaction, sk_reply *reply)
{
    if (!sk_keyspace_admit(run->keyspace, &run->setup->context, transaction, reply)) return;
    sk_reply_array(reply, transaction->count);
    for (sk_slice command; !run->cancelled && sk_transaction_next(transaction, &command);) run_one(run, command, reply);
}

static void edit(void *run, sk_metadata_edit change)
{
    sk_eval_edit(run, change);
}

static void run_once(sk_eval_run *run, sk_transaction *entry, sk_reply *reply)
{
    sk_once_run once = {.keyspace = run->keyspace, .edit = edit, .owner = run};
    if (!sk_once_begin(&once, &run->setup->context, entry, reply->out)) return;
    if (is_below_ceiling(run, once.command, reply)) run_one(run, once.command, reply);
    if (!run->cancelled) sk_once_end(&once, reply->out);
}

// An entry without writes, which only says why.
static void write_cancelled(const sk_eval_run *run, bool in_transaction, sk_buffer *answer)
{
    sk_buffer_clear(answer);
    bool is_final = !sk_is_locked_reply(sk_buffer_slice(&run->error)); // else its node retries it
    sk_buffer_append_text(answer, in_transaction && is_final ? "-EXECABORT Transaction discarded because of: " : "-");
    sk_buffer_append(answer, run->error.data + 1, run->error.size - 1);
    sk_buffer_clear(run->entry);
    sk_transaction_begin(run->entry);
}

// For a cancelled run that could be ordered as it came. A write that is too large to be tried must not escape an
// administrator's account, so its error stands. For anybody else it is judged by what it may make.
static bool lacks_memory(sk_eval_run *run, sk_slice request)
{
    const sk_eval_setup *setup = run->setup;
    sk_slice error = sk_buffer_slice(&run->error), refusal = sk_slice_text("-" SK_ERR_CEILING "\r\n");
    if (sk_slice_equal(error, refusal)) return true;
    if (sk_is_locked_reply(error) || !sk_ceiling_concerns(run->keyspace, request)) return false;
    if (setup->is_charged && sk_ceiling_is_exceeded(run->keyspace, 0)) return true;
    if (!setup->growth_max || sk_ceiling_growth(run->keyspace, request) <= setup->growth_max) return false;
    sk_buffer_set(&run->error, refusal);
    return true;
}

// The fork must do the same deferred work as the replicas, once for each entry: a hash exists until its last expired
// field is removed. An empty transaction does that, and moves the clock for the reads.
static void begin_entry(const sk_eval_setup *setup, sk_buffer *entry, sk_buffer *answer)
{
    sk_transaction_begin(entry);
    sk_transaction_end(entry);
    setup->fork->ops->apply(setup->fork, &setup->context, sk_buffer_slice(entry), answer);
    sk_buffer_clear(answer);
    sk_buffer_clear(entry);
    sk_transaction_begin(entry);
}

bool sk_eval(const sk_eval_setup *setup, sk_slice request, sk_buffer *entry)
{
    sk_machine *fork = setup->fork;
    sk_buffer_clear(entry);
    if (!request.size) {
        fork->ops->advance(fork, setup->context.clock_ms);
        return true;
    }
    sk_eval_limits limits = setup->limits.work_max ? setup->limits : short_limits;
    if (setup->is_throttled) limits.script_ms_max = SK_SCRIPT_THROTTLED_MS;
    sk_eval_run run = {.setup = setup,
                       .limits = limits,
                       .keyspace = SK_CONTAINER(fork, sk_keyspace, machine),
                       .entry = entry,
                       .entry_size_max = request.size + limits.script.reply_max,
                       .timed_work = fork->work,
                       .work_max = fork->work + limits.work_max};
    run.flash_failures = sk_flash_failure_count(run.keyspace->flash);
    size_t before = fork->ops->memory(fork);
    run.bytes_max = before + request.size + setup->growth_max;
    sk_buffer answer = {0};
    sk_reply reply = {.out = &answer, .resp = setup->context.resp};
    sk_transaction transaction;
    bool wrapped = sk_transaction_read(request, &transaction) == 0;
    bool several = wrapped && transaction.answer != SK_ANSWER_ONCE;
    bool verbatim = several && transaction.answer != SK_ANSWER_EACH && transaction.answer != SK_ANSWER_GIVEN;
    if (verbatim) {
        fork->ops->apply(fork, &setup->context, request, &answer);
    } else {
        begin_entry(setup, entry, &answer);
        if (sk_prepared_blocks(run.keyspace, request)) sk_buffer_append_text(&answer, SK_REPLY_LOCKED);
        else if (several && is_below_ceiling(&run, request, &reply)) run_each(&run, &transaction, &reply);
        else if (wrapped && !several) run_once(&run, &transaction, &reply);
        else if (!wrapped && is_below_ceiling(&run, request, &reply)) run_one(&run, request, &reply);
    }
    size_t after = fork->ops->memory(fork), change = after > before ? after - before : before - after;
    bool large = run.keyspace->outgrew || run.read_size > READ_SIZE_LARGE || (!several && change > CHANGE_LARGE);
    if (setup->too_large && !setup->is_throttled)
        *setup->too_large =
            run.cancelled && large && !sk_is_locked_reply(sk_buffer_slice(&run.error)) && sk_eval_is_needed(request);
    if (verbatim || (run.cancelled && !sk_eval_is_needed(request) && !lacks_memory(&run, request))) { // as it came
        sk_buffer_clear(entry);
        sk_buffer_append_slice(entry, request);
    } else {
        if (run.cancelled) write_cancelled(&run, several, &answer);
        sk_transaction_end_given(entry, setup->context.seed, sk_buffer_slice(&answer));
    }
    sk_buffer_deinit(&answer);
    sk_buffer_deinit(&run.error);
    sk_buffer_deinit(&run.library);
    sk_buffer_deinit(&run.scratch);
    return !run.cancelled;
}
