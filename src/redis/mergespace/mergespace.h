// A mergeable key space: the machine of crdt and causal spaces. Redis commands over data/mergeable.h, run at once where
// the client is.
//
// What the commands mean here:
//   SET, GET        a register. At concurrent writes the greatest (stamp, actor) is shown; a write replaces what its node has seen
//   INCR ...        a counter, which stands on top of the register: both are shown as one number
//   SADD, HSET ...  an observed-remove set; a map of fields, each a register and a counter
//   DEL             what this node has seen goes; what it has not seen stays
//   EXPIRE          the last one counts
// A key that was made a string here and a set there holds both; the first of string, set, map is shown, SIBLINGS shows
// all.
//
// OPTION conflict chooses what a register or field shows after concurrent writes. The result is computed on read and
// never stored, so nodes with the same siblings agree.
//   last-writer   the value with the greatest (stamp, actor)
//   merge         the distinct lines of all values, sorted
//   custom        the result of the space's rule (rule.h); if the rule fails, so does the command
//
// Commands that depend on the current value (SETNX, APPEND, SPOP, EXPIRE NX, ...) are refused, since two nodes could
// decide differently. So are atomic changes of several keys (MSET, RENAME).
#ifndef SK_REDIS_MERGESPACE_H
#define SK_REDIS_MERGESPACE_H

#include "data/tree.h"
#include "protocol/machine.h"
#include "redis/notice.h"

enum sk_conflict { SK_CONFLICT_LAST_WRITER, SK_CONFLICT_MERGE, SK_CONFLICT_CUSTOM };
enum {
    SK_MERGED_SIZE_MAX = 256 * 1024, // of the values that `merge` takes, together
    SK_MERGED_LINES_MAX = 16 * 1024,
    SK_CONFLICT_STEPS_MAX = 4 * 1000 * 1000, // of one command, as rule.h counts them; a byte merged is one
};

typedef struct sk_mergespace_options {
    uint32_t node; // this node's number
    // OPTION register mv: SIBLINGS lists all concurrent values even under last-writer.
    bool multi_value;
    bool grow_only; // OPTION counter g: counters take no decrements
    bool topics;    // OPTION mqtt yes
    enum sk_conflict conflict;
    sk_slice rule;         // text, for SK_CONFLICT_CUSTOM; copied
    uint64_t drift_max_ms; // how far stamps of others may be ahead of this node's wall time and still be followed
    uint64_t memory_max;   // logical bytes; 0: no bound
} sk_mergespace_options;

// A machine with an empty key space: its ops and its mergeable ops. Closed through its ops.
sk_machine *sk_mergespace_open(const sk_mergespace_options *options);

// What an operator may change while the space is open: multi_value, grow_only, topics, conflict and rule. The others stay.
void sk_mergespace_set_options(sk_machine *machine, const sk_mergespace_options *options);
void sk_mergespace_set_memory_max(sk_machine *machine, uint64_t bytes); // logical bytes; 0: no bound

// As sk_keyspace_weight.
struct sk_command;
uint64_t sk_mergespace_weight(const sk_machine *machine, const struct sk_command *command, size_t argc,
                              const sk_slice *argv, uint64_t ahead);

typedef struct sk_mergespace_facts {
    uint64_t keys;       // live keys
    uint64_t expires;    // with a deadline
    uint64_t tombstones; // deleted keys not yet settled
    uint64_t bytes;
    uint64_t bytes_max; // 0: no bound
    uint64_t index;     // entries in the index of changes
} sk_mergespace_facts;
sk_mergespace_facts sk_mergespace_facts_of(const sk_machine *machine);

// ---- news.c ----

enum { SK_WATCHED_MARK = '#' };

typedef struct sk_register_news {
    sk_slice key, value;  // borrowed. No value: it is absent
    uint64_t deadline_ms; // wall time, which may have passed; 0: none
    uint64_t winner;      // names the write that is shown
} sk_register_news;

// These two take any machine. Changes are appended to `notices` (NULL: nowhere) until the state is replaced. True: that
// was not so before, and the watcher must read all registers.
bool sk_mergespace_takes_topics(sk_machine *machine);
bool sk_mergespace_watch(sk_machine *machine, sk_buffer *notices);
bool sk_register_news_read(const sk_notice *notice, sk_register_news *out);
sk_register_news sk_mergespace_register(sk_machine *machine, sk_slice key);
void sk_mergespace_seek(sk_machine *machine, sk_tree_cursor *cursor);
bool sk_mergespace_next(sk_machine *machine, sk_tree_cursor *cursor, sk_register_news *out);

#endif
