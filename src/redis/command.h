// The command table. A row gives a command's name, requirements and keys; its function is in its family's file.
//
// Two kinds of function, two tables of the same row:
//   data families   (src/redis/family/*.c)      run on a key space alone, inside apply or query
//   node families   (src/server/command/*.c)      need the node: run at once where the client is
#ifndef SK_REDIS_COMMAND_H
#define SK_REDIS_COMMAND_H

#include <stdbool.h>
#include "base/level.h"
#include "base/bytes.h"
#include "protocol/machine.h"
#include "resp/resp.h"

typedef struct sk_keyspace sk_keyspace;
typedef struct sk_mergespace sk_mergespace;
typedef struct sk_values_ops sk_values_ops;

enum sk_command_flag {
    SK_COMMAND_READ = 1 << 0,     // changes nothing: runs as a query
    SK_COMMAND_WRITE = 1 << 1,    // ordered, then applied
    SK_COMMAND_DENY_OOM = 1 << 2, // may add memory: refused when the space is full
    SK_COMMAND_FAST = 1 << 3,     // O(1) or O(log n), as Redis marks it
    SK_COMMAND_ADMIN = 1 << 4,
    SK_COMMAND_NO_AUTH = 1 << 5,     // before AUTH too
    SK_COMMAND_NODE = 1 << 6,        // a node family
    SK_COMMAND_RMW = 1 << 7,         // needs read-modify-write of the space's protocol
    SK_COMMAND_MULTI_KEY = 1 << 8,   // needs several keys in one step
    SK_COMMAND_WHOLE_SPACE = 1 << 9, // touches no named key but the space as a whole (DBSIZE, KEYS, FLUSHDB)
    SK_COMMAND_SLICED = 1 << 10,     // may return a job
    SK_COMMAND_LOADING = 1 << 11,    // allowed while the node starts
    SK_COMMAND_STALE = 1 << 12,      // needs no space to be available
    SK_COMMAND_PARENT = 1 << 13,     // has subcommands, rows of their own; the row itself never runs
    SK_COMMAND_NO_SCRIPT = 1 << 14,  // scripts may not call it
    SK_COMMAND_BLOCKING = 1 << 15,   // the node may keep it waiting (blocking.h)
    SK_COMMAND_PUBLISH = 1 << 16,    // sends a message and changes no key
    SK_COMMAND_NAMES_KEYS = 1 << 17, // its reply names keys (reply_prefix.h)
    SK_COMMAND_SEARCHES = 1 << 18,   // a write that may read all of the value it changes
    SK_COMMAND_LEVEL_3 = 1 << 19,    // its first use raises the cluster's level (node/members/level.h)
    SK_COMMAND_OF = 1 << 20,         // times the number of the part that it belongs to (part.h), in five bits
    SK_COMMAND_LEVEL_6 = 1 << 25,    // refused until the owner has raised the level
    SK_COMMAND_LISTS = 1 << 26,      // shows all that is named like its key or with that prefix; without one, all
    SK_COMMAND_FINDS = 1 << 27,      // reads the keys that a filter finds, in all spaces
    SK_COMMAND_WALKS = 1 << 28,      // may visit all elements of its keys (keyspace/long_run.h)
    SK_COMMAND_COUNTED = 1 << 29,    // visits as many as an argument says
    SK_COMMAND_LEVEL_4 = 1 << 30,    // as LEVEL_3
    SK_COMMAND_LEVEL_5 = SK_COMMAND_LEVEL_3 | SK_COMMAND_LEVEL_4, // both bits; sk_command_level reads them
};

// What a command does to a key: how its value is handled, and which of these happen to it.
enum sk_key_use {
    SK_KEY_LOOK,            // changes nothing
    SK_KEY_CHANGE,          // changes what is there
    SK_KEY_REPLACE,         // sets a value, whatever was there
    SK_KEY_REMOVE,          // deletes it, whatever was there
    SK_KEY_HOW = 3,         // these four
    SK_KEY_ACCESS = 1 << 2, // returns, copies or depends on the value
    SK_KEY_INSERT = 1 << 3, // adds to it, and overwrites nothing
    SK_KEY_UPDATE = 1 << 4,
    SK_KEY_DELETE = 1 << 5,
};

// Keys that follow a keyword.
enum sk_key_word {
    SK_KEY_WORD_NONE,
    SK_KEY_WORD_STREAMS, // the first half of what follows STREAMS
    SK_KEY_WORD_STREAM,  // the one after STREAM, if the options begin with that
    SK_KEY_WORD_TO,      // the same, or else the one after the first TO
    SK_KEY_WORD_STORE,   // the one after the last STORE or STOREDIST
};

// Arguments that are keys: first, first + step, ... up to last.
typedef struct sk_key_range {
    int8_t first;
    int8_t last; // negative: from the end
    int8_t step;
    uint8_t counted; // not 0: the argument there says how many keys there are, and last is not looked at
    uint8_t use;     // enum sk_key_use
    uint8_t word;    // enum sk_key_word; if there is one, `first` is where the options begin
} sk_key_range;

static inline bool sk_key_range_is_movable(const sk_key_range *range)
{
    return range->counted || range->word;
}

typedef struct sk_command_call sk_command_call;
typedef struct sk_command sk_command;

typedef void sk_command_run(sk_command_call *call);

struct sk_command {
    const char *name; // lower case; subcommands as "client|setname"
    int arity;        // as in Redis: includes the name; negative means at least
    uint32_t flags;
    sk_key_range keys[2];  // in order; the first with `first` 0 ends them
    const char *family;    // "string", "generic", "connection", "server": Redis's group
    sk_command_run *run;   // in an ordered space; NULL in a node family (src/node has its own function beside the row)
    sk_command_run *merge; // in a space that merges; sk_merge_none: refused there
    const char *summary;   // one line, for COMMAND DOCS and `skein help`
    const char *since;
};

// One execution on a key space.
struct sk_command_call {
    const sk_command *command;
    sk_keyspace *keyspace;       // an ordered key space, or NULL
    sk_mergespace *mergespace;   // a mergeable one, or NULL
    const sk_values_ops *values; // its sets and maps
    const sk_command_context *context;
    size_t argc;
    const sk_slice *argv; // argv[0] is the name as the client wrote it
    sk_reply reply;
    sk_machine_job *job; // set by a SLICED command that is not finished
    size_t steps;        // of patterns that were matched, and entries looked at beyond the arguments
};

// Runs a command and counts its work. Discards a reply that exceeds the context's bound.
void sk_call_run(sk_command_call *call, sk_machine *machine, sk_command_run *run);
enum { SK_WORK_STEPS = 256, SK_WORK_BYTES = 1024 }; // in one unit (machine.h)

enum sk_found { SK_ABSENT, SK_FOUND, SK_WRONG };

// The rows of all data families. NULL when there is none of that name (case does not matter).
const sk_command *sk_command_find(sk_slice name);
const sk_command *sk_command_rows(size_t *count);

// The row of a request's command or subcommand. Returns NULL, after replying Redis's error, if it is unknown or has the
// wrong arity.
const sk_command *sk_command_select(size_t argc, const sk_slice *argv, sk_reply *reply);
// The same for a call from a script, with the errors that Redis uses there. Also refuses NO_SCRIPT commands.
const sk_command *sk_command_select_scripted(size_t argc, const sk_slice *argv, sk_reply *reply);
// The same when argv[0] has already been looked up (NULL: unknown).
const sk_command *sk_command_select_in(const sk_command *command, size_t argc, const sk_slice *argv, sk_reply *reply);
static inline unsigned sk_command_part(const sk_command *row) // enum sk_part_id
{
    return row->flags % SK_COMMAND_LEVEL_6 / SK_COMMAND_OF;
}

// The cluster's level that the row's flags ask for.
static inline unsigned sk_command_level(const sk_command *row)
{
    if (row->flags & SK_COMMAND_LEVEL_6) return SK_LEVEL_6;
    if ((row->flags & SK_COMMAND_LEVEL_5) == SK_COMMAND_LEVEL_5) return SK_LEVEL_5;
    return row->flags & SK_COMMAND_LEVEL_4 ? SK_LEVEL_4 : row->flags & SK_COMMAND_LEVEL_3 ? SK_LEVEL_3 : 0;
}

// The row's flags and what these arguments need on top: SET with NX, XX, GET, IFEQ or KEEPTTL is RMW, SET without is
// not; DEL of two keys is MULTI_KEY, of one is not.
uint32_t sk_command_needs(const sk_command *command, size_t argc, const sk_slice *argv);
// The write that an IFTOKEN has from argv[SK_FENCED_AT] on. NULL: it is none that can be fenced; the error has been
// replied.
enum { SK_FENCED_AT = 3 };
const sk_command *sk_command_fenced(size_t argc, const sk_slice *argv, sk_reply *reply);
const sk_command *sk_command_find_fenced(size_t argc, const sk_slice *argv); // the same without a reply
bool sk_command_fences_whole_space(const sk_command *command, size_t argc, const sk_slice *argv); // IFTOKEN ... FLUSHDB
// The errors of a dispatcher, in Redis's words.
void sk_command_reply_unknown(sk_reply *reply, size_t argc, const sk_slice *argv);
void sk_command_reply_unknown_subcommand(sk_reply *reply, const sk_slice *argv); // argv[0] and argv[1]
void sk_command_reply_arity(sk_reply *reply, const sk_command *command);

// Is the number of arguments right for this row?
bool sk_command_arity_ok(const sk_command *command, size_t argc);
// The next key of a request, from a zeroed `key` on. False: there are no more.
typedef struct sk_key {
    size_t at; // its index in argv
    uint8_t use;
    uint8_t range;
    uint32_t left; // in a counted range
} sk_key;
bool sk_command_next_key(const sk_command *command, size_t argc, const sk_slice *argv, sk_key *key);
// Is it a SORT that reads further keys by the patterns of BY or GET?
bool sk_command_has_key_patterns(const sk_command *command, size_t argc, const sk_slice *argv);
bool sk_command_moves_element(const sk_command *command); // from the end of a list
// Is it a write that may read whole values, as ZUNIONSTORE, SORT and LREM do, or any element, as LMOVE and XCLAIM?
bool sk_command_reads_sources(const sk_command *command, size_t argc, const sk_slice *argv);
// The one range of keys that the older form of COMMAND INFO knows; zeros if the keys are counted.
sk_key_range sk_command_old_range(const sk_command *command);
// How this request uses the key. For example, SET reads the old value only with GET.
uint8_t sk_command_key_use(const sk_command *command, size_t argc, const sk_slice *argv, const sk_key *key);

// A request as it travels in the log and between nodes: varint count, then varint-sized arguments.
void sk_command_encode(sk_buffer *out, size_t argc, const sk_slice *argv);
// Borrowed slices into `argv` (room for `argv_max`). The number of arguments, SK_ETOOBIG (more than argv_max) or
// SK_EPROTOCOL. A number of arguments that the bytes cannot hold is SK_EPROTOCOL, so memory may be taken for it.
int sk_command_decode(sk_slice bytes, sk_slice *argv, size_t argv_max);

// Decodes only the first `count` arguments. Returns fewer if there are no more or they are malformed.
size_t sk_command_peek(sk_slice bytes, sk_slice *argv, size_t count);
// Collects each command's first argument, usually its key, and returns their number. Good enough for prefetching.
size_t sk_command_peek_keys(const sk_slice *commands, size_t count, sk_slice *keys);

// MEMORY USAGE's options from argv[3] on: how many members or fields to weigh. False: the error has been replied.
bool sk_memory_samples(sk_command_call *call, uint64_t *out);

// Redis's own texts.
#define SK_ERR_SYNTAX      "ERR syntax error"
#define SK_ERR_NOT_INTEGER "ERR value is not an integer or out of range"
#define SK_ERR_NOT_FLOAT   "ERR value is not a valid float"
#define SK_ERR_WRONGTYPE   "WRONGTYPE Operation against a key holding the wrong kind of value"
#define SK_ERR_NO_KEY      "ERR no such key"
#define SK_ERR_NO_FREQUENCY                                                                                       \
    "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching " \
    "between "                                                                                                    \
    "policies at runtime LRU and LFU data will take some time to adjust."
#define SK_ERR_OOM "OOM command not allowed when used memory > 'maxmemory'."

#endif
