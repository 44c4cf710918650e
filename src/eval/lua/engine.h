// One Lua state and what a run has used of its limits. For this folder only.
//
// Errors and failed allocations leave a C function by a long jump, so such functions may own no memory outside the
// engine.
#ifndef SK_SCRIPT_ENGINE_H
#define SK_SCRIPT_ENGINE_H

#include "base/prng.h"
#include "eval/lua/json.h"
#include "eval/lua/lua51.h"
#include "eval/lua/script.h"

enum {
    SK_SCRIPT_BYTES_PER_STEP = 16,
    SK_SCRIPT_DEPTH_MAX = 190, // nested calls from C into Lua
};

enum sk_script_over { SK_SCRIPT_WITHIN, SK_SCRIPT_STEPS, SK_SCRIPT_MEMORY, SK_SCRIPT_LATE };

struct sk_script_engine {
    sk_script_limits limits;
    lua_State *lua;            // NULL: none yet, or the last was given up
    sk_lua_allocate *allocate; // Lua's allocator, which ours wraps
    void *allocate_context;
    size_t held;
    size_t largest;           // no string of this state is longer
    bool making_array;        // what is allocated now is no string
    enum sk_script_over over; // once a limit is exceeded, every step raises an error
    // Of the run under way
    const sk_script_run *run;
    uint64_t steps;
    int stride;                // steps between checks of the limits
    uint64_t timed_at, period; // in steps: when the clock was last read, and how often it is
    int depth;
    bool compiled;
    bool loading; // a library
    uint8_t resp; // of what redis.call gives
    sk_prng random;
    sk_json_settings json;
    // Kept over runs, and over errors
    sk_buffer scratch, answer;
    sk_buffer joined; // a stack of gsub's unfinished results
    sk_slice *argv;
    size_t argv_capacity;
    sk_lua_function *format, *repeat, *join, *sort; // the library's originals, which ours wrap
};

typedef struct sk_lua_entry {
    const char *name;
    sk_lua_function *function;
} sk_lua_entry;

sk_script_engine *sk_script_engine_of(lua_State *lua);
// Raises an error that cannot be caught when there are too many.
void sk_script_charge(lua_State *lua, sk_script_engine *engine, uint64_t steps);
// Charges for parsing all string arguments of the running function as numbers.
void sk_script_charge_arguments(lua_State *lua);
// Pushes the function that `text` is, or why it is none (false). Raises if a limit is reached meanwhile.
bool sk_script_push_compiled(lua_State *lua, sk_slice text, const char *name);
// Call before anything that may re-enter Lua. Returns the previous depth, which the caller or an error handler
// restores.
int sk_script_enter(lua_State *lua, sk_script_engine *engine);
// Enforces the memory limit on `scratch`, separately from Lua's heap.
void sk_script_check_scratch(lua_State *lua, sk_script_engine *engine);
_Noreturn void sk_script_stop_memory(lua_State *lua, sk_script_engine *engine); // raises the memory limit error
void sk_script_check_cancelled(lua_State *lua, sk_script_engine *engine);       // raises if the world says so
int sk_script_raise(lua_State *lua, const char *text);                          // as an ERR; does not return

// ---- header.c ----

uint32_t sk_script_flag_named(sk_slice name); // 0: unknown
sk_slice sk_script_body(sk_slice text); // without a "#!" line, but with its line end, so that lines keep their numbers

// ---- library.c ----

#define SK_SCRIPT_BAD_NAME                                                                                             \
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long, and " \
    "at most 255"
int sk_script_register_function(lua_State *lua);
// Runs a library's text and pushes its functions by key. False: the error is in engine->answer.
bool sk_script_push_library(lua_State *lua, sk_script_engine *engine, sk_slice text);

// returns.c: the text as it is compiled; what it returns is the second value.
void sk_script_keep_lines(sk_slice text, sk_buffer *out);

// ---- sandbox.c: the global environment ----

// Makes the thread's globals. Raises what Lua raises.
void sk_script_open_globals(lua_State *lua, sk_script_engine *engine);
void sk_script_set_global(lua_State *lua, const char *name);                        // from the top of the stack
void sk_script_set_loading(lua_State *lua, sk_script_engine *engine, bool loading); // switches the globals
// Replaces the table on top of the stack by a read-only view of it.
void sk_script_freeze(lua_State *lua);
bool sk_script_is_frozen(lua_State *lua, int at);
void sk_script_refuse_frozen(lua_State *lua, int at); // raises if it is

// Returns a C function of the table on top of the stack, for wrapping.
sk_lua_function *sk_script_behind(lua_State *lua, const char *name);
// Adds functions to the table at the top.
void sk_script_register(lua_State *lua, const sk_lua_entry *entries, size_t count);

// ---- Libraries: each leaves its table at the top ----

void sk_script_open_text(lua_State *lua, sk_script_engine *engine);   // text.c: string
void sk_script_open_tables(lua_State *lua, sk_script_engine *engine); // tables.c: table
void sk_script_open_json(lua_State *lua);                             // json.c: cjson
void sk_script_open_msgpack(lua_State *lua);                          // msgpack.c: cmsgpack
void sk_script_open_layout(lua_State *lua);                           // layout.c: struct
void sk_script_open_redis(lua_State *lua);                            // api.c: redis

// ---- value.c: RESP and Lua ----

void sk_script_push_reply(lua_State *lua, sk_script_engine *engine, sk_slice reply);
// "CODE text"; without a space it becomes an ERR
void sk_script_push_error(lua_State *lua, const char *text, size_t size);
// The value at the top, as a reply.
void sk_script_give_reply(lua_State *lua, sk_script_engine *engine, sk_buffer *out);

#endif
