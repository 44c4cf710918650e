#include "eval/run.h"

#include <stdio.h>
#include "base/numbers.h"
#include "base/alloc.h"
#include "base/version.h"
#include "eval/routed_script.h"
#include "redis/keyspace/ceiling.h"
#include "redis/keyspace/eviction.h"
#include "redis/commit/prepared.h"
#include "redis/family/generic.h"
#include "redis/notice.h"
#include "redis/reply_prefix.h"
#include "resp/number.h"
#include "redis/table.h"
#include "redis/transaction.h"
#include "redis/part.h"

enum { COUNT_ARGUMENT = 2, KEYS_ARGUMENT = 3, STEPS_PER_UNIT = 100, SLICE_BUDGET = 1000, LOGGED_MAX = 1000 };

enum { SHORT_REPLY_MAX = 64, MADE_MIN = 4096 };

// ---- Limits ----

void sk_eval_cancel(sk_eval_run *run, sk_slice error)
{
    if (!run->cancelled) sk_buffer_append_slice(&run->error, error);
    run->cancelled = true;
}

// A long run may pause here. True: it has been abandoned meanwhile.
static bool pace(sk_eval_run *run, uint64_t units)
{
    sk_keyspace_pace(run->keyspace, units);
    if (!run->setup->abandoned || !*run->setup->abandoned) return false;
    sk_eval_cancel(run, sk_slice_text("-ERR abandoned\r\n"));
    return true;
}

// Units of work are estimates. This keeps a request out of the log whose commands cost far more than they count.
static bool takes_too_long(sk_eval_run *run)
{
    enum { UNITS_PER_CHECK = 256 };
    if (run->keyspace->machine.work - run->timed_work < UNITS_PER_CHECK) return false;
    run->timed_work = run->keyspace->machine.work;
    uint64_t now_ms = run->setup->cpu_ms(run->setup->owner);
    if (!run->end_cpu_ms) run->end_cpu_ms = now_ms + run->limits.request_ms_max;
    return now_ms > run->end_cpu_ms;
}

void sk_eval_check_limits(sk_eval_run *run, size_t reply_size)
{
    char room[SK_FLASH_ERROR_SIZE], error[SK_FLASH_ERROR_SIZE + 3];
    if (pace(run, 1)) return;
    if (run->flash_failures != sk_flash_failure_count(run->keyspace->flash)) {
        snprintf(error, sizeof error, "-%s\r\n", sk_flash_error(&run->keyspace->flash->failures, room));
        sk_eval_cancel(run, sk_slice_text(error));
    }
    if (run->keyspace->machine.work > run->work_max || takes_too_long(run))
        sk_eval_cancel(run, sk_slice_text("-ERR too much work for one step: nothing was done, do it in parts\r\n"));
    if (run->entry->size > run->entry_size_max)
        sk_eval_cancel(run, sk_slice_text("-ERR too many bytes written in one step: nothing was done\r\n"));
    if (reply_size > run->limits.script.reply_max)
        sk_eval_cancel(run, sk_slice_text("-ERR too many bytes read in one step: nothing was done\r\n"));
    else if (run->entry->size + reply_size > SK_EVAL_ENTRY_MAX)
        sk_eval_cancel(run, sk_slice_text("-ERR too many bytes written and read in one step: nothing was done\r\n"));
}

// ---- The fork and the entry ----

static void query(sk_eval_run *run, const sk_command_context *context, sk_slice command, sk_buffer *out)
{
    sk_machine *fork = run->setup->fork;
    sk_machine_job *job = fork->ops->query(fork, context, command, out);
    if (!job) return;
    while (!run->cancelled && job->ops->run(job, out, SLICE_BUDGET)) {
        if (!pace(run, SLICE_BUDGET)) sk_eval_check_limits(run, 0);
    }
    job->ops->close(job);
}

// Only a command that makes far more than it brings is stopped, so that an alarm's is not blamed for what came before it.
static bool has_made_too_much(const sk_eval_run *run, uint64_t expected)
{
    uint64_t bytes = sk_keyspace_bytes(run->keyspace);
    return bytes > run->bytes_max && bytes > expected + MADE_MIN;
}

static bool lacks_memory_for(const sk_eval_run *run, const sk_command *row, sk_slice command)
{
    const sk_eval_setup *setup = run->setup;
    return setup->may_build && !run->cancelled && sk_ceiling_builds_string(row) &&
           !setup->may_build(setup->owner, sk_ceiling_longest_string(run->keyspace, command));
}

void sk_eval_command(sk_eval_run *run, const sk_command *row, sk_slice command, sk_reply *reply)
{
    const sk_eval_setup *setup = run->setup;
    sk_command_context context = sk_transaction_context(&setup->context, setup->context.seed, run->entry_count);
    context.resp = reply->resp;
    context.reply_max = run->limits.script.reply_max;
    // A range of history can be far larger than the node's memory. In Lua its rows would take four times their size.
    if (sk_command_part(row)) context.reply_max = (size_t)sk_min(context.reply_max, run->limits.script.memory_max / 2);
    context.admitted = run->admitted;
    sk_buffer *out = reply->out;
    size_t before = out->size;
    if (!run->cancelled) run->keyspace->outgrew = false;
    if (context.level < sk_command_level(row)) {
        sk_reply_errorf(reply, "ERR '%s' needs cluster level %u: see NODE LEVEL RAISE", row->name,
                        sk_command_level(row));
    } else if (setup->may_lose && (row->flags & SK_COMMAND_WRITE) && sk_part_for(row)->if_lossy) {
        sk_reply_error(reply, sk_part_for(row)->if_lossy);
    } else if (sk_prepared_blocks(run->keyspace, command)) { // a key that a script has not declared
        sk_buffer_append_text(out, SK_REPLY_LOCKED);
        sk_eval_cancel(run, sk_slice_text(SK_REPLY_LOCKED));
    } else if (row->flags & SK_COMMAND_READ) {
        query(run, &context, command, out);
    } else if (lacks_memory_for(run, row, command)) {
        sk_buffer_append_text(out, "-" SK_ERR_CEILING "\r\n");
        sk_eval_cancel(run, sk_slice_text("-" SK_ERR_CEILING "\r\n"));
    } else {
        uint64_t bytes = setup->growth_max ? sk_keyspace_bytes(run->keyspace) : 0;
        setup->fork->ops->apply(setup->fork, &context, command, out);
        if (setup->growth_max && !sk_command_part(row) && has_made_too_much(run, bytes + command.size))
            sk_eval_cancel(run, sk_slice_text("-" SK_ERR_CEILING "\r\n"));
        if (out->size > before && out->data[before] != '-') { // one that fails has changed nothing
            sk_transaction_add_encoded(run->entry, command);
            run->entry_count++;
            // A full history lets other writes pass, which must not admit the samples after them.
            run->admitted |= sk_part_for(row)->has_history || !sk_history_is_full(run->keyspace);
        }
    }
    bool refused = out->size == before; // for the size of its reply
    if ((row->flags & SK_COMMAND_READ) && (refused || out->size - before > SHORT_REPLY_MAX))
        run->read_size += refused ? context.reply_max : out->size - before;
    // At level 3 the entry would be applied with larger bounds, so its refusal here must not count.
    if (run->keyspace->outgrew && !context.may_be_long && context.level >= SK_LEVEL_3 && setup->too_large &&
        ((row->flags & (SK_COMMAND_WALKS | SK_COMMAND_COUNTED)) || row->run == sk_run_iftoken))
        sk_eval_cancel(run, sk_slice_text("-ERR too many elements for one step: nothing was done\r\n"));
    if (!pace(run, command.size / 16)) sk_eval_check_limits(run, refused ? SIZE_MAX : out->size);
}

void sk_eval_edit(sk_eval_run *run, sk_metadata_edit edit)
{
    sk_buffer_clear(&run->scratch);
    sk_metadata_edit_write(&run->scratch, &edit);
    sk_metadata_edit_apply(&run->keyspace->metadata, sk_buffer_slice(&run->scratch));
    sk_transaction_add_encoded(run->entry, sk_buffer_slice(&run->scratch));
    run->entry_count++;
    run->keyspace->machine.work += 1 + run->scratch.size / SK_WORK_BYTES;
}

static void set_counter(sk_eval_run *run, const char *name, uint64_t number)
{
    sk_eval_edit(run, (sk_metadata_edit){.table = SK_TABLE_COUNTERS, .key = sk_slice_text(name), .number = number});
}

void sk_eval_charge(sk_eval_run *run, sk_ceiling_account account, uint64_t before)
{
    const sk_metadata *metadata = &run->keyspace->metadata;
    uint64_t peak = sk_metadata_counter(metadata, SK_CEILING_PEAK).meta, bytes = sk_ceiling_bytes(run->keyspace);
    if (peak < before) peak = before;
    if (bytes <= peak || run->cancelled) return;
    set_counter(run, SK_CEILING_PEAK, bytes);
    set_counter(run, account.row, sk_metadata_counter(metadata, account.row).meta + bytes - peak);
}

// ---- What a script calls ----

// The node commands that a script may call.
static const sk_command keyless[] = {
    {.name = "time", .arity = 1, .flags = SK_COMMAND_NODE | SK_COMMAND_FAST, .family = "server"},
    {.name = "ping", .arity = -1, .flags = SK_COMMAND_NODE | SK_COMMAND_FAST, .family = "connection"},
    {.name = "echo", .arity = 2, .flags = SK_COMMAND_NODE | SK_COMMAND_FAST, .family = "connection"},
    {.name = "info", .arity = -1, .flags = SK_COMMAND_NODE, .family = "server"},
    {.name = "select", .arity = 2, .flags = SK_COMMAND_NODE | SK_COMMAND_FAST, .family = "connection"},
};
static const sk_command pubsub[] = {
    {.name = "pubsub|channels", .arity = -2, .flags = SK_COMMAND_NODE, .family = "pubsub"},
    {.name = "pubsub|numpat", .arity = 2, .flags = SK_COMMAND_NODE, .family = "pubsub"},
    {.name = "pubsub|numsub", .arity = -2, .flags = SK_COMMAND_NODE, .family = "pubsub"},
    {.name = "pubsub|shardchannels", .arity = -2, .flags = SK_COMMAND_NODE, .family = "pubsub"},
    {.name = "pubsub|shardnumsub", .arity = -2, .flags = SK_COMMAND_NODE, .family = "pubsub"},
};

static const sk_command *find_keyless(size_t argc, const sk_slice *argv)
{
    for (size_t i = 0; argc <= 2 && i < sizeof keyless / sizeof *keyless; i++) {
        if (sk_slice_equal_nocase(argv[0], keyless[i].name) && sk_command_arity_ok(&keyless[i], argc))
            return &keyless[i];
    }
    for (size_t i = 0; argc >= 2 && sk_slice_equal_nocase(argv[0], "pubsub") && i < sizeof pubsub / sizeof *pubsub;
         i++) {
        if (sk_slice_equal_nocase(argv[1], strchr(pubsub[i].name, '|') + 1) && sk_command_arity_ok(&pubsub[i], argc))
            return &pubsub[i];
    }
    return NULL;
}

// Only what is the same on all nodes, since a script runs at the leader, whichever node was asked.
static void reply_info(size_t argc, const sk_slice *argv, sk_reply *reply)
{
    static const char *const sections[] = {"server", "default", "all", "everything"};
    bool wanted = argc == 1;
    for (size_t i = 0; !wanted && i < sizeof sections / sizeof *sections; i++)
        wanted = sk_slice_equal_nocase(argv[1], sections[i]);
    const char *text = "# Server\r\nredis_version:" SK_REDIS_VERSION "\r\nredis_mode:standalone\r\n";
    sk_reply_verbatim(reply, "txt", sk_slice_text(wanted ? text : ""));
}

// A script is one entry of one space.
static void reply_select(const sk_eval_run *run, sk_slice which, sk_reply *reply)
{
    int64_t number;
    if (!sk_number_parse(which, &number)) sk_reply_error(reply, SK_ERR_NOT_INTEGER);
    else if (number == run->setup->database) sk_reply_simple(reply, "OK");
    else sk_reply_error(reply, "ERR a script stays in its database: SELECT the other before it is called");
}

static void reply_pubsub(const sk_eval_run *run, const sk_request *call, sk_reply *reply)
{
    sk_audience *audience = run->setup->context.audience;
    if (!audience) {
        sk_reply_error(reply, "ERR subscribers are not known here");
        return;
    }
    uint64_t steps = audience->steps;
    audience->describe(audience, call, reply);
    run->keyspace->machine.work += (audience->steps - steps) / SK_AUDIENCE_STEPS_OF_UNIT;
}

static void call_keyless(const sk_eval_run *run, const sk_request *call, sk_reply *reply)
{
    size_t argc = call->argc;
    const sk_slice *argv = call->argv;
    const sk_command_context *context = &run->setup->context;
    uint64_t wall_ms = context->clock_ms + (uint64_t)context->wall_offset_ms - context->lead_ms;
    uint8_t text[24];
    if (sk_slice_equal_nocase(argv[0], "time")) {
        sk_reply_array(reply, 2);
        sk_reply_bulk(reply, sk_slice_make(text, sk_number_format(text, (int64_t)(wall_ms / 1000))));
        sk_reply_bulk(reply, sk_slice_make(text, sk_number_format(text, (int64_t)(wall_ms % 1000 * 1000))));
    } else if (sk_slice_equal_nocase(argv[0], "info")) {
        reply_info(argc, argv, reply);
    } else if (sk_slice_equal_nocase(argv[0], "select")) {
        reply_select(run, argv[1], reply);
    } else if (sk_slice_equal_nocase(argv[0], "pubsub")) {
        reply_pubsub(run, call, reply);
    } else if (argc == 2) {
        sk_reply_bulk(reply, argv[1]);
    } else {
        sk_reply_simple(reply, "PONG");
    }
}

static bool flushes_site(const sk_request *call)
{
    const sk_command *row = call->command;
    if (row->run == sk_run_iftoken && call->argc > SK_FENCED_AT) row = sk_command_find_fenced(call->argc, call->argv);
    return row && row->run == sk_run_flush && sk_slice_equal_nocase(call->argv[call->argc - 1], SK_FLUSH_SITE);
}

static bool allows(const sk_eval_run *run, const sk_request *call, sk_reply *refusal)
{
    // Below level 6 that option is a syntax error for everybody, so it needs no right of its own.
    sk_request asked = *call;
    if (run->setup->context.level < SK_LEVEL_6 && flushes_site(call)) asked.argc--;
    if (run->setup->abandoned && *run->setup->abandoned) return true; // nothing of it takes effect
    return !run->setup->allows || run->setup->allows(run->setup->owner, &asked, refusal);
}

static int on_check(void *context, size_t argc, const sk_slice *argv)
{
    sk_eval_run *run = context;
    const sk_command *row = find_keyless(argc, argv);
    sk_buffer_clear(&run->scratch);
    if (!row) row = sk_command_select(argc, argv, &(sk_reply){.out = &run->scratch, .resp = 2});
    if (!row || !run->prefix.size) return row ? allows(run, &(sk_request){row, argc, argv}, NULL) : -1;
    sk_slice *cut = memcpy(sk_alloc(argc * sizeof *cut), argv, argc * sizeof *cut);
    bool allowed =
        !sk_routed_script_cut(row, argc, cut, run->prefix) && allows(run, &(sk_request){row, argc, cut}, NULL);
    sk_free(cut);
    return allowed;
}

// Into run->scratch. False: it is a COPY to another database.
static bool encode_call(sk_eval_run *run, const sk_command *row, size_t argc, const sk_slice *argv)
{
    sk_slice *own = NULL;
    if (row->run == sk_run_copy && run->setup->shared)
        own = memcpy(sk_alloc(argc * sizeof *own), argv, argc * sizeof *own);
    bool stays = !own || sk_copy_stays(run->setup->database, argc, own);
    sk_request call = {row, argc, own ? own : argv};
    sk_buffer room = {0};
    if (sk_command_takes_maker(row) && run->setup->context.level >= SK_LEVEL_6)
        sk_maker_add(&call, run->setup->maker, &room);
    if (sk_command_takes_sender(row) && run->setup->context.level >= SK_LEVEL_6)
        sk_sender_add(&call, run->setup->sender, &room);
    sk_buffer_clear(&run->scratch);
    sk_command_encode(&run->scratch, call.argc, call.argv);
    if (room.data) sk_buffer_deinit(&room);
    sk_free(own);
    return stays;
}

static void run_call(sk_eval_run *run, const sk_command *row, size_t argc, const sk_slice *argv, sk_reply reply)
{
    // Counted before they are matched with key patterns or copied: a script can pass one long string thousands of
    // times.
    uint64_t size = 0;
    for (size_t i = 0; i < argc; i++) size += argv[i].size;
    run->keyspace->machine.work += size / SK_WORK_BYTES;
    if (size > SK_SCRIPT_MEMORY_MAX) {
        sk_reply_error(&reply, "ERR the command is too large for a script");
        return;
    }
    bool allowed = allows(run, &(sk_request){row, argc, argv}, &reply);
    sk_audience *audience = run->setup->context.audience;
    if (allowed && audience) audience->show(audience, run->setup->database, &(sk_request){row, argc, argv});
    if (!allowed || (row->flags & SK_COMMAND_NODE)) {
        if (allowed) call_keyless(run, &(sk_request){row, argc, argv}, &reply);
        sk_eval_check_limits(run, 0);
        return;
    }
    bool stays = encode_call(run, row, argc, argv);
    if (pace(run, 0)) return;
    if (!stays) sk_reply_error(&reply, SK_ERR_COPY_LEAVES);
    else if (run->setup->is_foreign(run->setup->owner, sk_buffer_slice(&run->scratch)))
        sk_reply_error(&reply, SK_ERR_FOREIGN_KEY);
    else if (run->read_only && !(row->flags & SK_COMMAND_READ))
        sk_reply_error(&reply, "ERR Write commands are not allowed from read-only scripts.");
    else if (!run->has_ceiling || run->admitted ||
             !sk_ceiling_refuses(run->keyspace, sk_buffer_slice(&run->scratch), &reply))
        sk_eval_command(run, row, sk_buffer_slice(&run->scratch), &reply);
    sk_eval_check_limits(run, 0);
}

static void run_routed_call(sk_eval_run *run, const sk_command *row, size_t argc, const sk_slice *argv, sk_reply reply)
{
    sk_slice *cut = memcpy(sk_alloc(argc * sizeof *cut), argv, argc * sizeof *cut);
    const char *error = sk_routed_script_cut(row, argc, cut, run->prefix);
    size_t before = reply.out->size;
    if (error) sk_reply_error(&reply, error);
    else run_call(run, row, argc, cut, reply);
    if (!run->cancelled && (row->flags & SK_COMMAND_NAMES_KEYS)) sk_reply_add_prefix(reply.out, before, run->prefix);
    sk_free(cut);
}

static void on_call(void *context, uint8_t resp, size_t argc, const sk_slice *argv, sk_buffer *out)
{
    sk_eval_run *run = context;
    sk_reply reply = {.out = out, .resp = resp};
    const sk_command *row = find_keyless(argc, argv);
    if (!row) row = sk_command_select_scripted(argc, argv, &reply);
    if (!row) return;
    const char *word = run->last_word ? run->last_word(argc, argv) : NULL;
    sk_slice *longer = word ? memcpy(sk_alloc((argc + 1) * sizeof *argv), argv, argc * sizeof *argv) : NULL;
    if (word) longer[argc++] = sk_slice_text(word);
    (run->prefix.size ? run_routed_call : run_call)(run, row, argc, word ? longer : argv, reply);
    sk_free(longer);
}

static void on_log(void *context, int level, sk_slice text)
{
    static const enum sk_log_level levels[] = {SK_LOG_DEBUG, SK_LOG_DEBUG, SK_LOG_INFO, SK_LOG_WARN};
    const sk_eval_run *run = context;
    char shown[LOGGED_MAX];
    sk_log(run->setup->sink, levels[level], "msg=\"%s\" from=script", sk_log_escape(shown, sizeof shown, text));
}

// The time counts from the first question, so a short script costs no look at the clock.
static bool is_late(void *context)
{
    sk_eval_run *run = context;
    if (pace(run, SLICE_BUDGET)) return true;
    uint64_t now_ms = run->setup->cpu_ms(run->setup->owner);
    if (!run->cpu_ms_max) run->cpu_ms_max = now_ms + run->limits.script_ms_max;
    return now_ms > run->cpu_ms_max;
}

sk_script_world sk_eval_world(sk_eval_run *run)
{
    return (sk_script_world){.context = run,
                             .call = on_call,
                             .check = on_check,
                             .log = on_log,
                             .is_late = is_late,
                             .cancelled = &run->cancelled};
}

// ---- Scripts and functions ----

sk_script_engine *sk_eval_engine(sk_eval_run *run, sk_reply *reply)
{
    sk_script_engine **engine = run->setup->engine;
    if (*engine) return *engine;
    sk_buffer why = {0};
    *engine = sk_script_engine_open(&run->limits.script, &why);
    if (!*engine) sk_reply_errorf(reply, "ERR %.*s", (int)why.size, (const char *)why.data);
    sk_buffer_deinit(&why);
    return *engine;
}

bool sk_eval_arguments(const sk_request *request, const char *not_a_number, sk_script_run *script, sk_reply *reply)
{
    int64_t count;
    if (!sk_number_parse(request->argv[COUNT_ARGUMENT], &count)) {
        sk_reply_error(reply, not_a_number);
    } else if (count > (int64_t)(request->argc - KEYS_ARGUMENT)) {
        sk_reply_error(reply, "ERR Number of keys can't be greater than number of args");
    } else if (count < 0) {
        sk_reply_error(reply, "ERR Number of keys can't be negative");
    } else {
        script->keys = request->argv + KEYS_ARGUMENT;
        script->key_count = (size_t)count;
        script->arguments = script->keys + count;
        script->argument_count = request->argc - KEYS_ARGUMENT - script->key_count;
        return true;
    }
    return false;
}

// In a full space a script with flags is refused before it begins, and one without at its first write, as in Redis.
static bool obey_flags(sk_eval_run *run, const sk_request *request, uint32_t flags, sk_reply *reply)
{
    bool asked_read_only = (request->command->keys[0].use & SK_KEY_HOW) == SK_KEY_LOOK;
    bool says_it_writes = (flags & SK_SCRIPT_DECLARED) && !(flags & SK_SCRIPT_NO_WRITES);
    run->read_only = asked_read_only || (flags & SK_SCRIPT_NO_WRITES);
    run->admitted |= (flags & SK_SCRIPT_ALLOW_OOM) != 0;
    if (says_it_writes && asked_read_only)
        sk_reply_error(reply, "ERR Can not execute a script with write flag using *_ro command.");
    else if (says_it_writes && !run->admitted && sk_keyspace_refusal(run->keyspace, false, 0))
        sk_reply_error(reply, SK_ERR_OOM);
    else return true;
    return false;
}

void sk_eval_count_steps(sk_eval_run *run, uint64_t steps)
{
    run->keyspace->machine.work += steps / STEPS_PER_UNIT;
}

// As in Redis, only a script's first write can be refused. On a site it is taken back whole instead. A worker's
// script may grow a little while it drains a queue, so small ones pass until only a sixteenth of the space is left.
static bool has_crowded_out_readings(const sk_keyspace *keyspace, uint64_t bytes_before)
{
    uint64_t bytes = sk_keyspace_bytes(keyspace), max = keyspace->limits.memory_max;
    uint64_t allowed = bytes > max - max / 16 ? 0 : max / 64;
    return bytes > bytes_before + allowed && !sk_eviction_is_on(keyspace) && sk_keyspace_is_crowded(keyspace, 0);
}

bool sk_eval_script(sk_eval_run *run, const sk_request *request, sk_script_run *script, uint32_t flags, sk_reply *reply)
{
    sk_script_engine *engine = obey_flags(run, request, flags, reply) ? sk_eval_engine(run, reply) : NULL;
    if (!engine) return false;
    script->seed = run->setup->context.seed + run->keyspace->machine.work; // differs within a transaction
    script->resp = reply->resp;
    script->world = sk_eval_world(run);
    uint64_t steps = 0, bytes_before = sk_keyspace_bytes(run->keyspace);
    // It is taken back above a ceiling too, where a leak may begin each script with a DEL. Workers get a margin.
    bool must_not_grow = run->has_ceiling && sk_ceiling_is_exceeded(run->keyspace, 1);
    uint64_t programs_before = must_not_grow ? sk_ceiling_bytes(run->keyspace) : 0;
    size_t before = reply->out->size;
    // A text of the default space may be dropped while a long run pauses.
    sk_slice borrowed = script->text;
    sk_buffer text = {0};
    if (run->keyspace->fiber && run->setup->shared) {
        sk_buffer_append_slice(&text, borrowed);
        script->text = sk_buffer_slice(&text);
    }
    bool compiled = sk_script_run_it(engine, script, &steps, reply->out);
    script->text = borrowed;
    sk_buffer_deinit(&text);
    sk_eval_count_steps(run, steps);
    sk_slice result = sk_buffer_part(reply->out, before, reply->out->size - before);
    if (sk_script_was_stopped(engine)) {
        sk_eval_cancel(run, result);
    } else if (has_crowded_out_readings(run->keyspace, bytes_before)) {
        sk_eval_cancel(run, sk_slice_text("-OOM the script would take room that is kept for sensors: nothing was done; "
                                          "delete keys, or raise the space's memory-max\r\n"));
    } else if (must_not_grow && sk_ceiling_bytes(run->keyspace) > programs_before) {
        sk_eval_cancel(run, sk_slice_text("-" SK_ERR_CEILING "\r\n"));
    } else if (sk_is_locked_reply(result)) { // its node would run it again
        reply->out->size = before;
        sk_reply_error(reply, "ERR the script ran, but returned an error that is reserved for locked keys");
    } else if (sk_slice_equal(result, sk_slice_text(SK_REPLY_GAVE_WAY))) { // likewise
        reply->out->size = before;
        sk_reply_error(reply, "ERR the script ran, but returned an error that is reserved for scripts that have not");
    }
    return compiled;
}
