// All clients' operations, with their times and outcomes, and a complete check for each kind of key:
//
//   registers  SET of unique values, GET, compare-and-set. Linearizable if and only if the values' zones do not
//              conflict (Gibbons and Korach, Testing shared memories, 1997).
//   counters   INCR returns each number once, in real-time order, with no more gaps than unknown outcomes.
//   lists      APPEND of unique tokens. Every read is a prefix of the longest, and each acknowledged token appears
//              once, where its reply said, in real-time order.
//   sets       Like lists, but clients retry, so an element may appear more than once.
//   leases     One SET with PX or PXAT. The key expires neither early nor very late, never returns, and PTTL agrees.
//
// A refused operation must have no effect. One of unknown outcome may take effect once.
#ifndef SIM_HISTORY_HISTORY_H
#define SIM_HISTORY_HISTORY_H

#include <stdbool.h>
#include "base/bytes.h"
#include "base/time.h"

enum sim_operation_kind {
    SIM_OPERATION_SET,
    SIM_OPERATION_GET,
    SIM_OPERATION_CAS,
    SIM_OPERATION_INCREMENT,
    SIM_OPERATION_COUNT,
    SIM_OPERATION_APPEND,
    SIM_OPERATION_LIST,
    SIM_OPERATION_ADD,        // APPEND of an element that may be asked for again
    SIM_OPERATION_MEMBERS,    // GET of them
    SIM_OPERATION_LEND,       // SET with PX: once a key; amount 1: with PXAT
    SIM_OPERATION_LEFT,       // PTTL of it
    SIM_OPERATION_PUT,        // SET NX; result: 1 if it took place
    SIM_OPERATION_TAKE,       // GETDEL; result: as for GET
    SIM_OPERATION_COLLECTION, // sim/history/collections.h
    SIM_OPERATION_TRANSACT,   // this and the next three: sim/history/transaction.h
    SIM_OPERATION_READ_ALL,
    SIM_OPERATION_WATCH,
    SIM_OPERATION_COMMIT,
    SIM_OPERATION_SPACE, // SPACE CREATE or DROP, which must lose no key
    // SPACE CREATE or DROP for space churn (sim/history/churn.h), then the operations on its keys.
    SIM_OPERATION_OPERATE,
    SIM_OPERATION_KEEP,          // SET, once a key
    SIM_OPERATION_LOOK,          // GET
    SIM_OPERATION_FORGET,        // DEL
    SIM_OPERATION_SESSION_TOKEN, // sim/workload/sessions.h
    SIM_OPERATION_SESSION_USE,
    // In a mergeable space (sim/invariants/merge_check.h):
    SIM_OPERATION_FOUND,         // SPACE CREATE; `amount`: its durability window; `expect`: with a rule
    SIM_OPERATION_MERGE_SET,     // SET
    SIM_OPERATION_MERGE_LEND,    // SET with PX
    SIM_OPERATION_MERGE_EXPIRE,  // PEXPIRE
    SIM_OPERATION_MERGE_DEL,     // DEL
    SIM_OPERATION_MERGE_GET,     // GET of a register
    SIM_OPERATION_MERGE_COUNT,   // INCR, DECR, INCRBY, DECRBY
    SIM_OPERATION_MERGE_TOTAL,   // GET of a counter
    SIM_OPERATION_MERGE_ADD,     // SADD
    SIM_OPERATION_MERGE_REMOVE,  // SREM
    SIM_OPERATION_MERGE_MEMBERS, // SMEMBERS
    SIM_OPERATION_MERGE_HSET,    // HSET
    SIM_OPERATION_MERGE_HDEL,    // HDEL
    SIM_OPERATION_MERGE_HCOUNT,  // HINCRBY
    SIM_OPERATION_MERGE_FIELDS,  // HGETALL
    SIM_OPERATION_END
};

enum sim_outcome { SIM_OUTCOME_PENDING, SIM_OUTCOME_OK, SIM_OUTCOME_FAILED, SIM_OUTCOME_UNKNOWN, SIM_OUTCOME_END };

enum { SIM_CELLS_MAX = 8 }; // of a key of a mergeable space: elements, or fields

typedef struct sim_operation {
    enum sim_operation_kind kind;
    enum sim_outcome outcome;
    uint32_t client, key;
    uint64_t connection;
    bool scripted;   // sent as a script
    bool led;        // it was sent to the default space's leader
    uint64_t value;  // the value written: its index + 1, except for a retried ADD
    uint64_t expect; // CAS: the value it must find
    // GET: value found (0: none); INCREMENT, COUNT: number; APPEND, ADD, LIST, MEMBERS: length; CAS: 1 if it took place
    uint64_t result;
    uint64_t hash;    // LIST, MEMBERS: of what was read
    sk_ns length;     // LEND: the time to live asked for
    sk_ns start, end; // end: SK_NEVER unless OK or FAILED
    // KEEP: the version of its node's catalogue when it was asked for. OPERATE: the newest of any node at its reply.
    uint64_t catalogue;
    // In a mergeable space:
    uint32_t node;          // it was asked
    uint32_t session;       // sim/workload/sessions.h
    uint32_t cell;          // element or field
    int64_t amount;         // of a count
    uint32_t before, after; // views of the node (sim/invariants/merging.h): before it ran, when its reply left; 0: none
    uint32_t amnesia;       // how often the node's disk had lost something before
    sk_ns arrived;          // when `before` was taken
    sk_ns cut;              // when its node crashed without having it on disk; 0: never
    bool disk_busy;         // its node's disk was busy when the reply left
    bool loading;           // that busy disk was taking a peer's large state
    bool quiet;             // part of the audit, when all nodes have converged
    uint64_t wall_ms;       // the true time of day, when its reply left; LEND: when it was asked for
    bool unseated;          // its node was waiting for its seat, or for the catalogue that it had lost
    // a wall clock was behind: where no majority outvotes it, a time of day is taken to be further off
    bool clock_behind;
    bool doubtful; // acknowledged, but its node's disk was lost before anybody else had it
    // HGETALL: values by field. For it and SMEMBERS, `result` has a bit for each cell present.
    uint64_t cells[SIM_CELLS_MAX];
} sim_operation;

typedef struct sim_history {
    sim_operation *list;
    size_t count, capacity;
    sk_buffer lists; // what transactions read
} sim_history;

enum { SIM_TOKEN_SIZE = 12 }; // of a list's tokens, bytes

// The new operation's index.
size_t sim_history_add(sim_history *history, sim_operation operation);
void sim_history_deinit(sim_history *history);
void sim_history_token(char out[SIM_TOKEN_SIZE + 1], uint64_t value);

// All operations on one key. True, or false with what is wrong in `problem`. For a list: `longest` is the
// longest read.
bool sim_history_check_register(const sim_history *history, uint32_t key, char *problem, size_t size);
bool sim_history_check_counter(const sim_history *history, uint32_t key, char *problem, size_t size);
// drift_ppm: the bound on clock drift. delay: how much later than usual the faults of the run may make it end.
bool sim_history_check_lease(const sim_history *history, uint32_t key, uint32_t drift_ppm, sk_ns delay, char *problem,
                             size_t size);
bool sim_history_check_list(const sim_history *history, uint32_t key, sk_slice longest, char *problem, size_t size);
bool sim_history_check_set(const sim_history *history, uint32_t key, sk_slice longest, char *problem, size_t size);

#endif
