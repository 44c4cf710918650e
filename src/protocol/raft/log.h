// The log: the newest entries in memory (the window), the rest on disk, the oldest only in a snapshot.
//
//     1 ........ base ........ window_first ........ durable ........ last
//     in the     on disk only:  in memory;            in memory, not yet
//     snapshot   fetched        also on disk           on disk
//
// The window may extend below base, for slow peers. floor is the entry before the first one still available. The terms
// of floor and all later entries are known, stored as runs.
//
// Payloads are stored in chunks, which are freed whole by eviction (front) and truncation (back). There is no
// allocation per entry.
//
// Invariants
//   L1  floor <= base <= last, floor <= window_first - 1 <= last, window_first - 1 <= durable <= last
//   L2  terms never fall along the log; runs begin above floor, each in a new term
//   L3  record numbers rise along the window
//   L4  bytes is the sum of the costs of the window's entries
//
// `bytes` exceeds bytes_max by at most one message and the extras. Call sk_raft_log_admit or _make_room before appending.
#ifndef SK_PROTOCOL_RAFT_LOG_H
#define SK_PROTOCOL_RAFT_LOG_H

#include "base/bytes.h"
#include "base/ring.h"

typedef struct sk_raft_position {
    uint64_t index;
    uint64_t term;
} sk_raft_position;

typedef struct sk_raft_entry {
    uint64_t term : 63;
    uint64_t configuration : 1; // raft's own (seats.h), not the machine's
    uint64_t record;            // the record that puts it on disk
    uint64_t request;           // the local request to answer when it is applied; 0: none
    sk_slice payload;           // in a chunk
} sk_raft_entry;

typedef struct sk_raft_run {
    uint64_t first;
    uint64_t term;
} sk_raft_run;

// An entry that did not fit, and does not count against bytes_max.
typedef struct sk_raft_extra {
    uint64_t index;
    uint64_t sender;
} sk_raft_extra;

typedef struct sk_raft_chunk sk_raft_chunk;

typedef struct sk_raft_log {
    sk_raft_position base;
    sk_raft_position floor;
    // Entries above this stay on disk for a slow peer although a snapshot covers them. UINT64_MAX: none.
    uint64_t kept;
    uint64_t last;
    uint64_t durable;
    sk_ring window; // sk_raft_entry, the last one is `last`
    sk_ring runs;   // sk_raft_run
    sk_ring extras; // sk_raft_extra, oldest first, at most one for each sender; some may have been evicted
    sk_raft_chunk *oldest, *newest, *spare;
    size_t bytes; // in the window
    size_t bytes_max;
    uint64_t bytes_since_base; // payload bytes above base, an estimate after a restart
} sk_raft_log;

void sk_raft_log_init(sk_raft_log *log, sk_raft_position base, size_t bytes_max);
void sk_raft_log_deinit(sk_raft_log *log);

static inline uint64_t sk_raft_log_window_first(const sk_raft_log *log)
{
    return log->last - log->window.count + 1;
}
// The term of an entry in [floor, last].
uint64_t sk_raft_log_term(const sk_raft_log *log, uint64_t index);
static inline uint64_t sk_raft_log_last_term(const sk_raft_log *log)
{
    return sk_raft_log_term(log, log->last);
}
// First index above floor with the term of `index`.
uint64_t sk_raft_log_term_first(const sk_raft_log *log, uint64_t index);
// The last index in [floor, last] whose term is at most `term`; floor if none is.
uint64_t sk_raft_log_term_end(const sk_raft_log *log, uint64_t term);
// NULL when it is not in memory. Valid until the log changes; its payload until the entry is evicted or
// truncated.
sk_raft_entry *sk_raft_log_entry(const sk_raft_log *log, uint64_t index);

// Appends after `last` and copies the payload. The caller sets `request`.
sk_raft_entry *sk_raft_log_append(sk_raft_log *log, uint64_t term, uint64_t record, sk_slice payload);
// Removes the entries from `index` on; index > floor.
void sk_raft_log_truncate(sk_raft_log *log, uint64_t index);
// Records up to `record` are on disk.
void sk_raft_log_durable(sk_raft_log *log, uint64_t record);
// Evicts old entries until `size` more bytes fit. Only durable entries that are applied or have no waiting request can
// go. False if that is not enough; an empty window always has room.
bool sk_raft_log_make_room(sk_raft_log *log, uint64_t applied, size_t size);
// Makes room for an entry from the node `sender` (0: none). If true, the caller must append it. Each node may have one
// extra in the window, so a full window does not starve it, and its large write takes no room from their small ones.
// No extra is added while the extras exceed bytes_max, since small writes would time out behind them.
bool sk_raft_log_admit(sk_raft_log *log, uint64_t applied, size_t size, uint64_t sender);
// Evicts old entries until at most `bytes` are left, but none above `upto`, which must be durable and applied.
void sk_raft_log_trim(sk_raft_log *log, uint64_t upto, size_t bytes);
// A snapshot of ours covers everything up to base.
void sk_raft_log_compact(sk_raft_log *log, sk_raft_position base);
// Keeps the entries above `index` that still exist. UINT64_MAX: none.
void sk_raft_log_keep(sk_raft_log *log, uint64_t index);
// A snapshot from elsewhere replaces everything.
void sk_raft_log_reset(sk_raft_log *log, sk_raft_position base);
void sk_raft_log_check(const sk_raft_log *log);

#endif
