// Redis scripts: Lua 5.1 code that calls commands and produces one reply. This folder knows only Lua and RESP; the
// caller executes the commands.
//
//        text, KEYS, ARGV, seed -> engine -> a reply or an error, in RESP
//                                   ^  |
//                            reply  |  v  redis.call("SET", ...)
//                                 world.call
//
// Invariants
//   - Nothing that a script leaves can be seen by the next: what all share is read-only, KEYS and ARGV are new. Only
//     a library's local variables last from call to call, until the engine drops its state, which it may do at any time.
//   - A script ends. It has limits in steps and in bytes; one that reaches them is stopped, whatever it catches.
//   - No chance and no address of this process decides anything but the order of pairs() and what tostring() says of a table.
//
// A step is one Lua instruction. Library calls are charged by input size, and allocations one step per 16 bytes.
// Comparing or joining strings is one step but can take a millisecond, so the caller may also stop a script by time.
#ifndef SK_SCRIPT_SCRIPT_H
#define SK_SCRIPT_SCRIPT_H

#include <stdbool.h>

#include "base/bytes.h"
#include "crypto/sha1.h"
#include "resp/resp.h"

typedef struct sk_script_engine sk_script_engine;

typedef struct sk_script_limits {
    uint64_t steps_max;
    size_t memory_max; // of all that Lua holds, texts of scripts included
    size_t reply_max;
} sk_script_limits;

// A function, as its library registers it.
typedef struct sk_script_function {
    sk_slice name, description; // description.data is NULL if there is none
    uint32_t flags;
} sk_script_function;

// The callbacks through which a script acts.
typedef struct sk_script_world {
    void *context;
    // Runs one command and appends its reply, in RESP 2 or 3. An error that redis.call raises begins with '-' as any
    // other.
    void (*call)(void *context, uint8_t resp, size_t argc, const sk_slice *argv, sk_buffer *reply);
    // redis.acl_check_cmd: 1 if the command is allowed, 0 if not, -1 if it is invalid. May be NULL: all are allowed.
    int (*check)(void *context, size_t argc, const sk_slice *argv);
    void (*log)(void *context, int level, sk_slice text); // redis.log: 0 (debug) to 3 (warning)
    // Polled during a run; true stops the script for taking too long. May be NULL.
    bool (*is_late)(void *context);
    const bool *cancelled; // set by `call`: the script ends there as if it were late. May be NULL
    void (*declare)(void *context, const sk_script_function *function); // while a library loads. May be NULL
} sk_script_world;

typedef struct sk_script_run {
    char name[SK_SHA1_HEX_SIZE + 1]; // of the text
    sk_slice text;
    const char *function; // not NULL: the text is a library, and this the key (sk_script_name_key) of what is called
    const sk_slice *keys, *arguments;
    size_t key_count, argument_count;
    uint64_t seed; // of math.random
    uint8_t resp;  // the form of the reply
    sk_script_world world;
} sk_script_run;

enum sk_script_flag {            // "#!lua flags=no-writes,allow-oom" in the first line
    SK_SCRIPT_DECLARED = 1 << 0, // there is such a line
    SK_SCRIPT_NO_WRITES = 1 << 1,
    SK_SCRIPT_ALLOW_OOM = 1 << 2,
    SK_SCRIPT_ALLOW_STALE = 1 << 3, // this and the next two have no effect here
    SK_SCRIPT_NO_CLUSTER = 1 << 4,
    SK_SCRIPT_CROSS_SLOT = 1 << 5,
};

// NULL: the library is not there, and `why` has a line that says what to install.
sk_script_engine *sk_script_engine_open(const sk_script_limits *limits, sk_buffer *why);
void sk_script_engine_close(sk_script_engine *engine); // NULL is allowed

// Appends exactly one reply. Steps that it took are added to *steps. False: it does not compile. Not from within
// world.call.
bool sk_script_run_it(sk_script_engine *engine, const sk_script_run *run, uint64_t *steps, sk_buffer *reply);
bool sk_script_was_stopped(const sk_script_engine *engine); // the last run, by a limit
// Would it run at all? False: an error is appended as a reply.
bool sk_script_compile(sk_script_engine *engine, const char *name, sk_slice text, sk_buffer *reply);
// The flags of its first line. False: an error is appended as a reply.
bool sk_script_flags(sk_slice text, uint32_t *flags, sk_buffer *reply);
void sk_script_reply_flags(sk_reply *reply, uint32_t flags); // their names, as a set

// ---- Libraries ----

enum { SK_SCRIPT_NAME_MAX = 255 };

// A function's or library's name in lower case. False: it cannot be a name.
bool sk_script_name_key(sk_slice name, char key[SK_SCRIPT_NAME_MAX + 1]);
// The name in its first line, borrowed. False: an error is appended as a reply.
bool sk_script_library_name(sk_slice text, sk_slice *name, sk_buffer *reply);
// Runs its text, and tells world.declare of each function. False: an error is appended as a reply.
bool sk_script_load_library(sk_script_engine *engine, const sk_script_run *run, uint64_t *steps, sk_buffer *reply);

#endif
