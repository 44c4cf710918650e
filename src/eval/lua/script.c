#include "eval/lua/script.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "resp/resp.h"
#include "eval/lua/compile.h"
#include "eval/lua/engine.h"

// The state's registry has compiled scripts and loaded libraries by the SHA-1 of their texts.
static const char functions[] = "functions";
static const char source[] = "@user_script";

enum {
    STRIDE = 1000,              // instructions between two calls of the hook, at most
    PERIOD = 32 * 1000,         // steps between two readings of the clock, at most
    PERIOD_BYTES = 16 << 20,    // an instruction may read a whole string: so many bytes between two readings
    PIECE_SIZE = 1024,          // bytes that are compiled between two readings
    STOPPING_SIZE = 256 * 1024, // memory for what still runs when it has ended
    KEPT_PARTS = 4,             // a state that holds more than 1/4 of what it may is not used again
    LARGEST_KEPT = 512 * 1024,  // nor one in which later scripts would have to read the clock very often
    SCRATCH_KEPT = 64 * 1024,
    RUN_STEPS = 100, // a run that does nothing
};

// ---- Limits ----

sk_script_engine *sk_script_engine_of(lua_State *lua)
{
    void *found;
    (void)sk_lua.getallocf(lua, &found);
    return found;
}

static void on_count(lua_State *lua, sk_lua_debug *where);

// From now on each instruction raises an error, so that nothing that a script catches keeps it alive.
static void set_over(sk_script_engine *engine, enum sk_script_over over)
{
    if (!engine->over) engine->over = over;
    sk_lua.sethook(engine->lua, on_count, SK_LUA_HOOK_COUNT, 1);
}

static void check_over(lua_State *lua, sk_script_engine *engine)
{
    if (engine->steps > engine->limits.steps_max) set_over(engine, SK_SCRIPT_STEPS);
    if (!engine->over) return;
    sk_lua.pushnil(lua); // takes no memory
    sk_lua.error(lua);
}

// Reads the clock if that was last done `period` steps ago.
static void charge(lua_State *lua, sk_script_engine *engine, uint64_t steps, uint64_t period)
{
    engine->steps += steps;
    if (engine->steps - engine->timed_at >= period) {
        const sk_script_world *world = engine->run ? &engine->run->world : NULL;
        engine->timed_at = engine->steps;
        if (world && world->is_late && world->is_late(world->context)) set_over(engine, SK_SCRIPT_LATE);
    }
    check_over(lua, engine);
}

void sk_script_charge(lua_State *lua, sk_script_engine *engine, uint64_t steps)
{
    charge(lua, engine, steps, PERIOD);
}

void sk_script_charge_arguments(lua_State *lua)
{
    uint64_t size = 0;
    for (int at = sk_lua.gettop(lua); at > 0; at--) {
        if (sk_lua.type(lua, at) == SK_LUA_STRING) size += sk_lua.objlen(lua, at);
    }
    sk_script_charge(lua, sk_script_engine_of(lua), 1 + size / 4);
}

static void on_count(lua_State *lua, sk_lua_debug *where)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    charge(lua, engine, (uint64_t)engine->stride, engine->period);
}

// The longer a string may be, the more often the clock is read.
static void set_stride(sk_script_engine *engine)
{
    engine->period = engine->largest > PERIOD_BYTES / PERIOD ? 1 + PERIOD_BYTES / engine->largest : PERIOD;
    int stride = engine->period < STRIDE ? (int)engine->period : STRIDE;
    if (stride != engine->stride) sk_lua.sethook(engine->lua, on_count, SK_LUA_HOOK_COUNT, stride);
    engine->stride = stride;
}

int sk_script_enter(lua_State *lua, sk_script_engine *engine)
{
    if (engine->depth >= SK_SCRIPT_DEPTH_MAX) sk_lua.L_error(lua, "C stack overflow");
    return engine->depth++;
}

void sk_script_stop_memory(lua_State *lua, sk_script_engine *engine)
{
    set_over(engine, SK_SCRIPT_MEMORY);
    check_over(lua, engine);
    SK_UNREACHABLE();
}

void sk_script_check_cancelled(lua_State *lua, sk_script_engine *engine)
{
    const bool *cancelled = engine->run->world.cancelled;
    if (cancelled && *cancelled) set_over(engine, SK_SCRIPT_LATE);
    check_over(lua, engine);
}

void sk_script_check_scratch(lua_State *lua, sk_script_engine *engine)
{
    if (engine->scratch.size > engine->limits.memory_max) sk_script_stop_memory(lua, engine);
}

// Lua relies on it that less is always given.
static void *allocate(void *context, void *old, size_t old_size, size_t size)
{
    sk_script_engine *engine = context;
    if (size > old_size) {
        if (!old && size > engine->largest && !engine->making_array) { // strings are never resized
            engine->largest = size;
            if (engine->stride && !engine->over) set_stride(engine);
        }
        size_t limit = engine->limits.memory_max + (engine->over ? STOPPING_SIZE : 0);
        engine->steps += (size - old_size) / SK_SCRIPT_BYTES_PER_STEP;
        if (engine->held > limit || size - old_size > limit - engine->held) {
            set_over(engine, SK_SCRIPT_MEMORY);
            return NULL;
        }
    }
    void *memory = engine->allocate(engine->allocate_context, old, old_size, size);
    if (memory || !size) engine->held = engine->held - old_size + size;
    return memory;
}

// ---- Compiling ----

typedef struct text_pieces {
    sk_slice text;
    size_t given;
} text_pieces;

// No hook runs in the compiler, and a long chain of `or` or `elseif` takes it quadratic time. So it gets the text in
// pieces, and the clock is read between them.
static const char *next_piece(lua_State *lua, void *context, size_t *size)
{
    text_pieces *from = context;
    size_t left = from->text.size - from->given;
    *size = left < PIECE_SIZE ? left : PIECE_SIZE;
    if (!left) return NULL;
    if (from->given) charge(lua, sk_script_engine_of(lua), 0, 0);
    const char *piece = (const char *)from->text.data + from->given;
    from->given += *size;
    return piece;
}

bool sk_script_push_compiled(lua_State *lua, sk_slice text, const char *name)
{
    // "t": text alone, as bytecode can do anything to the process.
    int status = sk_lua.loadx(lua, next_piece, &(text_pieces){.text = text}, name, "t");
    check_over(lua, sk_script_engine_of(lua)); // the compiler catches what next_piece raises
    return status == SK_LUA_OK;
}

// ---- The state ----

static void close_state(sk_script_engine *engine)
{
    if (!engine->lua) return;
    sk_lua.sethook(engine->lua, NULL, 0, 0);
    sk_lua.setallocf(engine->lua, engine->allocate, engine->allocate_context); // it gives back all at once
    sk_lua.close(engine->lua);
    engine->lua = NULL;
    engine->largest = 0;
}

static int prepare(lua_State *lua)
{
    sk_lua.createtable(lua, 0, 0);
    sk_lua.setfield(lua, SK_LUA_REGISTRY, functions);
    sk_script_open_globals(lua, sk_script_engine_of(lua));
    return 0;
}

static bool open_state(sk_script_engine *engine)
{
    engine->lua = sk_lua.L_newstate();
    if (!engine->lua) return false;
    engine->allocate = sk_lua.getallocf(engine->lua, &engine->allocate_context);
    engine->held = (size_t)sk_lua.gc(engine->lua, SK_LUA_COUNT, 0) * 1024;
    sk_lua.setallocf(engine->lua, allocate, engine);
    sk_lua.setmode(engine->lua, 0, SK_LUA_ENGINE); // no compiler: interpreted only
    if (sk_lua.cpcall(engine->lua, prepare, NULL) == SK_LUA_OK) return true;
    close_state(engine);
    return false;
}

sk_script_engine *sk_script_engine_open(const sk_script_limits *limits, sk_buffer *why)
{
    if (!sk_lua_load(why)) return NULL;
    sk_script_engine *engine = sk_alloc_zeroed(sizeof *engine);
    engine->limits = *limits;
    return engine;
}

void sk_script_engine_close(sk_script_engine *engine)
{
    if (!engine) return;
    close_state(engine);
    sk_buffer_deinit(&engine->scratch);
    sk_buffer_deinit(&engine->answer);
    sk_buffer_deinit(&engine->joined);
    sk_free(engine->argv);
    sk_free(engine);
}

// ---- One run: all that may raise is below enter() ----

// Puts where it happened into the error, as Redis tells it: the script's line, also when a function of the library
// raised it.
static int on_error(lua_State *lua)
{
    sk_lua_debug where;
    if (sk_script_engine_of(lua)->over) return 1;
    if (sk_lua.type(lua, 1) != SK_LUA_TABLE) {
        sk_lua.createtable(lua, 0, 3);
        size_t size = 0;
        const char *text = sk_lua.tolstring(lua, 1, &size);
        sk_lua.pushstring(lua, "ERR ");
        if (text) sk_lua.pushlstring(lua, text, size);
        else sk_lua.pushstring(lua, sk_lua.typename(lua, sk_lua.type(lua, 1)));
        sk_lua.concat(lua, 2);
        sk_lua.setfield(lua, -2, "err");
        sk_lua.replace(lua, 1);
    }
    bool found = false;
    for (int level = 1; level <= 3 && !found; level++) {
        if (!sk_lua.getstack(lua, level, &where)) return 1;
        sk_lua.getinfo(lua, "Sl", &where);
        found = where.line >= 0;
    }
    sk_lua.settop(lua, 1);
    if (!found || sk_script_is_frozen(lua, 1)) return 1;
    sk_lua.pushstring(lua, "source");
    sk_lua.pushstring(lua, where.source);
    sk_lua.rawset(lua, 1);
    sk_lua.pushstring(lua, "line");
    sk_lua.pushnumber(lua, where.line);
    sk_lua.rawset(lua, 1);
    return 1;
}

// Leaves the function at the top, or an error in `answer`.
static bool push_function(lua_State *lua, sk_script_engine *engine, const char *name, sk_slice text, sk_buffer *answer)
{
    sk_lua.getfield(lua, SK_LUA_REGISTRY, functions);
    sk_lua.getfield(lua, -1, name);
    if (sk_lua.type(lua, -1) == SK_LUA_FUNCTION) {
        sk_lua.remove(lua, -2);
        return true;
    }
    sk_lua.settop(lua, -2);
    uint32_t flags;
    if (!sk_script_flags(text, &flags, answer)) return false;
    sk_slice body = sk_script_body(text);
    sk_script_charge(lua, engine, body.size);
    sk_reply reply = {.out = answer, .resp = 2};
    sk_buffer *kept = &engine->scratch;
    sk_buffer_clear(kept);
    sk_script_keep_lines(body, kept);
    if (!sk_script_push_compiled(lua, sk_buffer_slice(kept), source)) {
        if (!sk_script_push_compiled(lua, body, source)) // what it says of the text as it was
            sk_lua.remove(lua, -2);
        sk_reply_errorf(&reply, "ERR Error compiling script (new function): %s", sk_lua.tolstring(lua, -1, NULL));
        return false;
    }
    sk_lua.pushvalue(lua, -1);
    sk_lua.setfield(lua, -3, name);
    sk_lua.remove(lua, -2);
    return true;
}

static void push_values(lua_State *lua, const sk_slice *values, size_t count)
{
    sk_lua.createtable(lua, (int)count, 0);
    for (size_t i = 0; i < count; i++) {
        sk_lua.pushlstring(lua, (const char *)values[i].data, values[i].size);
        sk_lua.rawseti(lua, -2, (int)i + 1);
    }
}

static const char *text_field(lua_State *lua, const char *name)
{
    sk_lua.pushstring(lua, name);
    sk_lua.rawget(lua, -2);
    const char *text = sk_lua.tolstring(lua, -1, NULL);
    sk_lua.settop(lua, -2); // the table still has it
    return text;
}

static void give_error(lua_State *lua, const sk_script_run *run, sk_buffer *answer)
{
    sk_reply reply = {.out = answer, .resp = run->resp};
    if (sk_lua.type(lua, -1) != SK_LUA_TABLE) { // an error within the handler of errors
        const char *text = sk_lua.tolstring(lua, -1, NULL);
        sk_reply_errorf(&reply, "ERR Error running script %s, %.100s", run->name, text ? text : "execution failure");
        return;
    }
    const char *text = text_field(lua, "err");
    const char *from = text_field(lua, "source");
    const char *line = text_field(lua, "line");
    if (!text) text = "ERR an error that is no text";
    if (from && line)
        sk_reply_errorf(&reply, "%s script: %s, on %s:%s.", text, run->function ? run->function : run->name, from,
                        line);
    else sk_reply_errorf(&reply, "%s", text);
}

// Loads the run's library, keeps it and leaves it at the top; or an error in `answer`.
static bool keep_library(lua_State *lua, sk_script_engine *engine)
{
    sk_lua.getfield(lua, SK_LUA_REGISTRY, functions);
    if (!sk_script_push_library(lua, engine, engine->run->text)) return false;
    sk_lua.pushvalue(lua, -1);
    sk_lua.setfield(lua, -3, engine->run->name);
    return true;
}

// Leaves the function of a library at the top, or an error in `answer`.
static bool push_callback(lua_State *lua, sk_script_engine *engine)
{
    sk_lua.getfield(lua, SK_LUA_REGISTRY, functions);
    sk_lua.getfield(lua, -1, engine->run->name);
    if (sk_lua.type(lua, -1) != SK_LUA_TABLE && !keep_library(lua, engine)) return false;
    sk_lua.getfield(lua, -1, engine->run->function);
    return true;
}

static int enter(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    const sk_script_run *run = engine->run;
    sk_lua.settop(lua, 0);
    sk_lua.pushcclosure(lua, on_error, 0);
    engine->compiled =
        run->function ? push_callback(lua, engine) : push_function(lua, engine, run->name, run->text, &engine->answer);
    if (!engine->compiled) return 0;
    push_values(lua, run->keys, run->key_count);
    push_values(lua, run->arguments, run->argument_count);
    if (run->function) sk_lua.settop(lua, sk_lua.gettop(lua) + 2); // it gets them as arguments; the globals become nil
    sk_script_set_global(lua, "ARGV");
    sk_script_set_global(lua, "KEYS");
    int status = run->function ? sk_lua.pcall(lua, 2, 1, 1) : sk_lua.pcall(lua, 0, 2, 1); // returns.c says why 2
    engine->depth = 0;
    if (engine->over) return 0;
    if (status == SK_LUA_OK) sk_script_give_reply(lua, engine, &engine->answer);
    else give_error(lua, run, &engine->answer);
    return 0;
}

static void tell_over(const sk_script_engine *engine, sk_reply *reply)
{
    if (engine->loading && engine->over != SK_SCRIPT_MEMORY) sk_reply_error(reply, "ERR FUNCTION LOAD timeout");
    else if (engine->over == SK_SCRIPT_LATE) sk_reply_error(reply, "ERR the script was stopped: it takes too long");
    else if (engine->over == SK_SCRIPT_STEPS)
        sk_reply_errorf(reply, "ERR the script was stopped: it takes more than %" PRIu64 " steps",
                        engine->limits.steps_max);
    else
        sk_reply_errorf(reply, "ERR the script was stopped: it takes more than %zu bytes of memory",
                        engine->limits.memory_max);
}

// Calls `function` in a state that is ready, within the limits. What it wrote to `answer`, or why it was stopped,
// becomes the reply.
static void run_within(sk_script_engine *engine, sk_lua_function *function, uint8_t resp, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = resp};
    engine->steps = engine->timed_at = RUN_STEPS;
    engine->over = SK_SCRIPT_WITHIN;
    engine->depth = 0;
    engine->loading = engine->making_array = false;
    engine->json = SK_JSON_DEFAULTS;
    sk_buffer_clear(&engine->answer);
    if (!engine->lua && !open_state(engine)) {
        sk_reply_error(&reply, "ERR no memory for a script");
        return;
    }
    set_stride(engine);
    int status = sk_lua.cpcall(engine->lua, function, NULL);
    engine->stride = 0;
    sk_lua.sethook(engine->lua, NULL, 0, 0);
    if (engine->over) {
        tell_over(engine, &reply);
    } else if (status != SK_LUA_OK) {
        const char *text = sk_lua.tolstring(engine->lua, -1, NULL);
        sk_reply_errorf(&reply, "ERR the script failed: %.100s", text ? text : "out of memory");
    } else {
        sk_buffer_append_slice(out, sk_buffer_slice(&engine->answer));
    }
    sk_buffer_reset(&engine->answer, SCRATCH_KEPT);
    sk_buffer_reset(&engine->scratch, SCRATCH_KEPT);
    sk_buffer_reset(&engine->joined, SCRATCH_KEPT);
    bool reusable = status == SK_LUA_OK && !engine->over && engine->held <= engine->limits.memory_max / KEPT_PARTS;
    if (reusable && engine->largest <= LARGEST_KEPT) sk_lua.settop(engine->lua, 0);
    else close_state(engine);
}

static bool run_with(sk_script_engine *engine, sk_lua_function *function, const sk_script_run *run, uint64_t *steps,
                     sk_buffer *reply)
{
    SK_ASSERT(!engine->run);
    engine->run = run;
    engine->compiled = false;
    engine->resp = 2;
    sk_prng_init(&engine->random, run->seed);
    run_within(engine, function, run->resp, reply);
    engine->run = NULL;
    *steps += engine->steps;
    return engine->compiled;
}

bool sk_script_run_it(sk_script_engine *engine, const sk_script_run *run, uint64_t *steps, sk_buffer *reply)
{
    return run_with(engine, enter, run, steps, reply);
}

bool sk_script_was_stopped(const sk_script_engine *engine)
{
    return engine->over != SK_SCRIPT_WITHIN;
}

static int load_library(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    engine->compiled = keep_library(lua, engine);
    return 0;
}

bool sk_script_load_library(sk_script_engine *engine, const sk_script_run *run, uint64_t *steps, sk_buffer *reply)
{
    return run_with(engine, load_library, run, steps, reply) && !engine->over;
}

static int compile(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    engine->compiled = push_function(lua, engine, engine->run->name, engine->run->text, &engine->answer);
    return 0;
}

bool sk_script_compile_timed(sk_script_engine *engine, const sk_script_run *run, sk_buffer *reply)
{
    uint64_t steps = 0;
    size_t before = reply->size;
    bool good = run_with(engine, compile, run, &steps, reply) && !engine->over;
    SK_ASSERT(good == (reply->size == before));
    return good;
}

bool sk_script_compile(sk_script_engine *engine, const char *name, sk_slice text, sk_buffer *reply)
{
    sk_script_run run = {.text = text, .resp = 2};
    memcpy(run.name, name, SK_SHA1_HEX_SIZE);
    return sk_script_compile_timed(engine, &run, reply);
}
