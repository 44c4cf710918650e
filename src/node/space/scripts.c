#include "node/space/scripts.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "redis/command.h"
#include "redis/number.h"
#include "redis/transaction.h"

enum { TEXT_ARGUMENT = 1, COUNT_ARGUMENT = 2, KEYS_ARGUMENT = 3, STEPS_OF_UNIT = 100, LOGGED_MAX = 1000 };

static const sk_script_limits limits = {
    .steps_max = SK_SCRIPT_STEPS_MAX, .memory_max = SK_SCRIPT_MEMORY_MAX, .reply_max = SK_SCRIPT_REPLY_MAX};

void sk_scripts_init(sk_scripts *scripts)
{
    *scripts = (sk_scripts){0};
    sk_tree_init(&scripts->loaded, &scripts->garbage);
    sk_tree_init(&scripts->seen, &scripts->garbage);
    sk_ring_init(&scripts->waiting, sizeof(sk_envelope));
}

void sk_scripts_deinit(sk_scripts *scripts)
{
    sk_envelope waiting;
    while (sk_scripts_take(scripts, &waiting)) sk_free((void *)(uintptr_t)waiting.command.data);
    sk_ring_deinit(&scripts->waiting);
    sk_tree_drop(&scripts->loaded);
    sk_tree_drop(&scripts->seen);
    sk_tree_garbage_deinit(&scripts->garbage);
    sk_script_engine_close(scripts->engine);
}

// ---- Waiting ----

bool sk_scripts_is_run(sk_slice command)
{
    sk_slice words[2];
    size_t count = sk_command_peek(command, words, 2);
    if (count == 2 && sk_slice_equal_nocase(words[0], "script")) return sk_slice_equal_nocase(words[1], "exists");
    return count && words[0].size >= 4 && strncasecmp((const char *)words[0].data, "eval", 4) == 0;
}

void sk_scripts_wait(sk_scripts *scripts, const sk_envelope *envelope)
{
    uint8_t *own = sk_alloc(envelope->command.size);
    if (envelope->command.size) memcpy(own, envelope->command.data, envelope->command.size);
    sk_envelope *waiting = sk_ring_push(&scripts->waiting);
    *waiting = *envelope;
    waiting->command.data = own;
}

bool sk_scripts_take(sk_scripts *scripts, sk_envelope *out)
{
    if (!scripts->waiting.count) return false;
    *out = *(sk_envelope *)sk_ring_at(&scripts->waiting, 0);
    sk_ring_pop_front(&scripts->waiting, 1);
    return true;
}

bool sk_scripts_take_last(sk_scripts *scripts, sk_envelope *out)
{
    size_t count = scripts->waiting.count;
    if (!count) return false;
    *out = *(sk_envelope *)sk_ring_at(&scripts->waiting, count - 1);
    sk_ring_pop_back(&scripts->waiting, 1);
    return true;
}

// ---- One behind the other ----

// As its session will judge it (dedup.h).
static bool is_next(const sk_script_batch *batch, size_t at, const sk_dedup *dedup, const sk_envelope *envelope)
{
    sk_slice reply;
    if (at == batch->count)
        return sk_dedup_look(dedup, envelope->origin, envelope->boot, envelope->number, &reply) == SK_DEDUP_EXECUTE;
    uint64_t boot = batch->last[at].boot;
    return envelope->number == (envelope->boot > boot ? 1 : batch->last[at].number + 1) && envelope->boot >= boot;
}

bool sk_script_batch_takes(sk_script_batch *batch, const sk_dedup *dedup, const sk_envelope *envelope)
{
    size_t i = 0;
    while (i < batch->count && batch->last[i].origin != envelope->origin) i++;
    if (i == SK_FOUNDERS_MAX || !is_next(batch, i, dedup, envelope)) return false;
    batch->last[i].origin = envelope->origin;
    batch->last[i].boot = envelope->boot;
    batch->last[i].number = envelope->number;
    if (i == batch->count) batch->count++;
    return true;
}

void sk_script_batch_end(sk_script_batch *batch)
{
    if (batch->machine) batch->machine->ops->close(batch->machine);
    *batch = (sk_script_batch){0};
}

// ---- Texts ----

static bool find_text(const sk_scripts *scripts, const char *name, sk_slice *text)
{
    sk_value value;
    if (!sk_tree_get(&scripts->loaded, sk_slice_text(name), &value) &&
        !sk_tree_get(&scripts->seen, sk_slice_text(name), &value))
        return false;
    *text = value.bytes;
    return true;
}

static void note_seen(sk_scripts *scripts, const char *name, sk_slice text)
{
    sk_slice known;
    if (find_text(scripts, name, &known)) return;
    if (scripts->seen.bytes + text.size > SK_SCRIPTS_SEEN_MAX) sk_tree_drop(&scripts->seen);
    if (text.size <= SK_SCRIPTS_SEEN_MAX) sk_tree_put(&scripts->seen, sk_slice_text(name), (sk_value){.bytes = text});
}

// A name as clients write it, in whatever case. False: it cannot be one.
static bool read_name(sk_slice given, char name[SK_SHA1_HEX_SIZE + 1])
{
    if (given.size != SK_SHA1_HEX_SIZE) return false;
    for (size_t i = 0; i < SK_SHA1_HEX_SIZE; i++) {
        uint8_t c = given.data[i];
        name[i] = (char)(c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c);
    }
    name[SK_SHA1_HEX_SIZE] = '\0';
    return true;
}

// ---- What a script calls ----

typedef struct running {
    const sk_script_place *place;
    uint64_t seed, late_at;
    size_t writes;
    bool read_only;
    sk_buffer *entry;  // the transaction
    sk_buffer command; // scratch
} running;

// What needs no key space. False: it is none of these.
static bool call_clock(const running *run, size_t argc, const sk_slice *argv, sk_reply *reply)
{
    const sk_command_context *context = &run->place->context;
    uint64_t wall_ms = context->clock_ms + (uint64_t)context->wall_offset_ms;
    char text[24];
    if (sk_slice_equal_nocase(argv[0], "time") && argc == 1) {
        sk_reply_array(reply, 2);
        sk_reply_bulk(reply, sk_slice_make(text, sk_number_format((uint8_t *)text, (int64_t)(wall_ms / 1000))));
        sk_reply_bulk(reply, sk_slice_make(text, sk_number_format((uint8_t *)text, (int64_t)(wall_ms % 1000 * 1000))));
    } else if (sk_slice_equal_nocase(argv[0], "ping") && argc <= 2) {
        if (argc == 2) sk_reply_bulk(reply, argv[1]);
        else sk_reply_simple(reply, "PONG");
    } else if (sk_slice_equal_nocase(argv[0], "echo") && argc == 2) {
        sk_reply_bulk(reply, argv[1]);
    } else {
        return false;
    }
    return true;
}

static bool may_write(const running *run, sk_reply *reply)
{
    if (run->read_only) sk_reply_error(reply, "ERR Write commands are not allowed from read-only scripts.");
    else if (run->entry->size > SK_SCRIPT_WRITES_MAX)
        sk_reply_error(reply, "ERR the script writes too much in one step");
    else return true;
    return false;
}

static void run_read(const running *run, const sk_command_context *context, sk_buffer *out)
{
    sk_machine *machine = run->place->machine;
    size_t before = out->size;
    sk_machine_job *job = machine->ops->query(machine, context, sk_buffer_slice(&run->command), out);
    if (job) {
        while (job->ops->run(job, out, 1000)) {
        }
        job->ops->close(job);
    }
    if (out->size == before)
        sk_reply_error(&(sk_reply){.out = out, .resp = 2}, "ERR the reply is too large for a script");
}

static void on_call(void *context, uint8_t resp, size_t argc, const sk_slice *argv, sk_buffer *out)
{
    running *run = context;
    const sk_script_place *place = run->place;
    sk_reply reply = {.out = out, .resp = resp};
    if (call_clock(run, argc, argv, &reply)) return;
    const sk_command *command = sk_command_select_scripted(argc, argv, &reply);
    if (!command) return;
    sk_buffer_clear(&run->command);
    sk_command_encode(&run->command, argc, argv);
    if (place->controls->fence_count && sk_controls_turn_away(place->controls, 0, sk_buffer_slice(&run->command))) {
        sk_reply_error(&reply, "ERR the script calls for a key that belongs to another space");
        return;
    }
    sk_command_context own = sk_transaction_context(&place->context, run->seed, run->writes);
    own.resp = resp;
    own.reply_max = SK_SCRIPT_MEMORY_MAX;
    if (command->flags & SK_COMMAND_READ) {
        run_read(run, &own, out);
        return;
    }
    if (!may_write(run, &reply)) return;
    size_t before = out->size;
    place->machine->ops->apply(place->machine, &own, sk_buffer_slice(&run->command), out);
    if (out->data[before] == '-') return; // it has changed nothing
    run->writes++;
    sk_transaction_add(run->entry, argc, argv);
}

static void on_log(void *context, int level, sk_slice text)
{
    static const enum sk_log_level levels[] = {SK_LOG_DEBUG, SK_LOG_DEBUG, SK_LOG_INFO, SK_LOG_WARN};
    const running *run = context;
    char shown[LOGGED_MAX];
    sk_log(run->place->sink, levels[level], "msg=\"%s\" from=script", sk_log_escape(shown, sizeof shown, text));
}

static bool is_late(void *context)
{
    const running *run = context;
    return run->place->cpu_ms(run->place->of) > run->late_at;
}

// ---- EVAL and its like ----

typedef struct request {
    char name[SK_SHA1_HEX_SIZE + 1];
    sk_slice text;
    size_t key_count;
    bool read_only;
} request;

static bool find_script(sk_scripts *scripts, size_t argc, const sk_slice *argv, request *out, sk_reply *reply)
{
    size_t size = argv[0].size;
    bool by_name = size > 4 && (argv[0].data[4] | 0x20) == 's';
    out->read_only = size > 3 && sk_slice_equal_nocase(sk_slice_make(argv[0].data + size - 3, 3), "_ro");
    int64_t count;
    if (argc < KEYS_ARGUMENT || !sk_number_parse(argv[COUNT_ARGUMENT], &count)) {
        sk_reply_error(reply, SK_ERR_NOT_INTEGER);
    } else if (count > (int64_t)(argc - KEYS_ARGUMENT)) {
        sk_reply_error(reply, "ERR Number of keys can't be greater than number of args");
    } else if (count < 0) {
        sk_reply_error(reply, "ERR Number of keys can't be negative");
    } else if (by_name && (!read_name(argv[TEXT_ARGUMENT], out->name) || !find_text(scripts, out->name, &out->text))) {
        sk_reply_error(reply, "NOSCRIPT No matching script. Please use EVAL.");
    } else {
        if (!by_name) {
            out->text = argv[TEXT_ARGUMENT];
            sk_sha1_hex(out->text, out->name);
        }
        out->key_count = (size_t)count;
        return true;
    }
    return false;
}

static bool open_engine(sk_scripts *scripts, sk_reply *reply)
{
    if (scripts->engine) return true;
    sk_buffer why = {0};
    scripts->engine = sk_script_engine_open(&limits, &why);
    sk_buffer_append_byte(&why, 0);
    if (!scripts->engine) sk_reply_errorf(reply, "ERR %s", (const char *)why.data);
    sk_buffer_deinit(&why);
    return scripts->engine != NULL;
}

static bool read_flags(request *asked, sk_reply *reply)
{
    uint32_t flags;
    if (!sk_script_flags(asked->text, &flags, reply->out)) return false;
    if ((flags & SK_SCRIPT_DECLARED) && !(flags & SK_SCRIPT_NO_WRITES) && asked->read_only) {
        sk_reply_error(reply, "ERR Can not execute a script with write flag using *_ro command.");
        return false;
    }
    asked->read_only |= (flags & SK_SCRIPT_NO_WRITES) != 0;
    return true;
}

static void run_script(sk_scripts *scripts, running *run, size_t argc, const sk_slice *argv, sk_reply *reply)
{
    request asked;
    if (!find_script(scripts, argc, argv, &asked, reply) || !open_engine(scripts, reply) || !read_flags(&asked, reply))
        return;
    run->read_only = asked.read_only;
    sk_script_run script = {
        .text = asked.text,
        .keys = argv + KEYS_ARGUMENT,
        .key_count = asked.key_count,
        .arguments = argv + KEYS_ARGUMENT + asked.key_count,
        .argument_count = argc - KEYS_ARGUMENT - asked.key_count,
        .seed = run->seed,
        .resp = reply->resp,
        .world = {.context = run, .call = on_call, .log = on_log, .is_late = is_late},
    };
    memcpy(script.name, asked.name, sizeof script.name);
    uint64_t steps = 0;
    bool compiled = sk_script_run_it(scripts->engine, &script, &steps, reply->out);
    run->place->machine->work += steps / STEPS_OF_UNIT;
    if (compiled) note_seen(scripts, asked.name, asked.text);
}

static void run_exists(const sk_scripts *scripts, size_t argc, const sk_slice *argv, sk_reply *reply)
{
    sk_reply_array(reply, argc - 2);
    for (size_t i = 2; i < argc; i++) {
        char name[SK_SHA1_HEX_SIZE + 1];
        sk_slice text;
        sk_reply_integer(reply, read_name(argv[i], name) && find_text(scripts, name, &text));
    }
}

void sk_scripts_run(sk_scripts *scripts, const sk_script_place *place, sk_slice command, sk_buffer *out)
{
    sk_slice *argv = sk_alloc((command.size + 1) * sizeof *argv); // an argument takes at least a byte
    int argc = sk_command_decode(command, argv, command.size);
    sk_buffer answer = {0};
    sk_reply reply = {.out = &answer, .resp = place->context.resp};
    running run = {.place = place,
                   .seed = place->context.seed,
                   .late_at = place->cpu_ms(place->of) + SK_SCRIPT_CPU_MAX_MS,
                   .entry = out};
    sk_buffer_clear(out);
    sk_transaction_begin(out);
    if (argc < 2) sk_reply_error(&reply, "ERR malformed command");
    else if (sk_slice_equal_nocase(argv[0], "script")) run_exists(scripts, (size_t)argc, argv, &reply);
    else run_script(scripts, &run, (size_t)argc, argv, &reply);
    sk_transaction_end_given(out, run.seed, sk_buffer_slice(&answer));
    sk_buffer_deinit(&answer);
    sk_buffer_deinit(&run.command);
    sk_free(argv);
}

bool sk_scripts_check(sk_scripts *scripts, sk_slice text, sk_buffer *out)
{
    char name[SK_SHA1_HEX_SIZE + 1];
    sk_reply reply = {.out = out, .resp = 2};
    sk_sha1_hex(text, name);
    return open_engine(scripts, &reply) && sk_script_compile(scripts->engine, name, text, out);
}

// ---- Applied on every replica ----

static void load(sk_scripts *scripts, sk_slice text, sk_reply *reply)
{
    char name[SK_SHA1_HEX_SIZE + 1];
    sk_sha1_hex(text, name);
    bool known = sk_tree_get(&scripts->loaded, sk_slice_text(name), &(sk_value){0});
    if (!known && scripts->loaded.bytes + text.size > SK_SCRIPTS_LOADED_MAX) {
        sk_reply_errorf(reply, "ERR there are more than %d bytes of scripts: SCRIPT FLUSH forgets them",
                        (int)SK_SCRIPTS_LOADED_MAX);
        return;
    }
    if (!known) sk_tree_put(&scripts->loaded, sk_slice_text(name), (sk_value){.bytes = text});
    sk_reply_text(reply, name);
}

bool sk_scripts_apply(sk_scripts *scripts, sk_slice command, sk_buffer *out)
{
    sk_slice argv[3];
    sk_reply reply = {.out = out, .resp = 2};
    bool may_be = command.size > 8 && command.data[1] == strlen("script"); // nearly none is
    size_t argc = may_be ? sk_command_peek(command, argv, 3) : 0;
    if (argc < 2 || !sk_slice_equal_nocase(argv[0], "script")) return false;
    if (argc == 3 && sk_slice_equal_nocase(argv[1], "load")) {
        load(scripts, argv[2], &reply);
    } else if (sk_slice_equal_nocase(argv[1], "flush")) {
        sk_tree_drop(&scripts->loaded);
        sk_tree_drop(&scripts->seen);
        sk_reply_simple(&reply, "OK");
    } else {
        return false;
    }
    return true;
}

void sk_scripts_write(const sk_scripts *scripts, sk_buffer *out)
{
    sk_tree_cursor cursor;
    sk_value value;
    sk_tree_seek(&cursor, &scripts->loaded, (sk_slice){0});
    while (sk_tree_next(&cursor, NULL, &value)) sk_write_sized(out, value.bytes);
}

int sk_scripts_read(sk_scripts *scripts, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    while (sk_reader_left(&reader)) sk_read_sized(&reader);
    if (reader.bad) return SK_ECORRUPT;
    sk_tree_drop(&scripts->loaded);
    sk_buffer unheard = {0};
    reader = sk_reader_make(bytes);
    while (sk_reader_left(&reader)) load(scripts, sk_read_sized(&reader), &(sk_reply){.out = &unheard, .resp = 2});
    sk_buffer_deinit(&unheard);
    return 0;
}

uint64_t sk_scripts_digest(const sk_scripts *scripts)
{
    return scripts->loaded.count ? sk_tree_digest(&scripts->loaded) : 0;
}
