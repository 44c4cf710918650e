// The internals of a key space, for the command families.
//
//     keys      key -> string or collection   value.meta is the deadline (0: none), value.tag the type and how a string is to be shown
//     expiries  deadline, key -> nothing      deadline in eight bytes, most significant first: the earliest is the first entry
//
// Invariants (sk_keyspace_check): expiries has exactly the keys with a deadline; content is the sum over all entries;
// every tag is known. All of it, `changes` and the clock too, is a function of the applied entries.
#ifndef SK_REDIS_KEYSPACE_DATA_H
#define SK_REDIS_KEYSPACE_DATA_H

#include "base/fiber.h"
#include "data/tree.h"
#include "redis/command.h"
#include "redis/keyspace/changes.h"
#include "redis/keyspace/elements.h"
#include "redis/keyspace/expiry.h"
#include "redis/keyspace/history_sums.h"
#include "redis/keyspace/keyspace.h"
#include "redis/keyspace/metadata.h"
#include "redis/keyspace/stub.h"

// A tag: the type in the low four bits, the form of a string in the others. The form only answers OBJECT ENCODING as
// Redis would.
enum sk_string_form {
    SK_FORM_AUTO = 0 << 4, // int when it is one, else by size: what SET leaves
    SK_FORM_TEXT = 1 << 4, // by size, never int: what INCRBYFLOAT leaves
    SK_FORM_RAW = 2 << 4,  // raw: what APPEND and SETRANGE leave
    SK_FORM_MASK = 0xf0,
};

// What parts remember of the state, so that a reading need not search for it again. Each is one block, made at its first
// use. None may change what an entry does.
enum sk_cache { SK_CACHE_SERIES, SK_CACHE_RULES, SK_CACHE_UPLINKS, SK_CACHES };

struct sk_keyspace {
    sk_machine machine; // first
    sk_keyspace_limits limits;
    sk_tree_garbage *garbage; // its own, except in the fork of a long run
    sk_tree_garbage own_garbage;
    sk_fiber *fiber;               // in the fork of a long run (long_run.h); else NULL
    struct sk_long_run *abandoned; // long runs that nobody waits for
    struct sk_long_run *reading;   // the long read whose turn it is
    uint64_t working;              // bytes that the command holds for itself; read only in the fork of a long read
    bool outgrew;                  // a command was refused that a long run might do
    sk_tree keys;
    sk_tree expiries;
    sk_tree field_expiries; // the earliest deadline among a hash's fields, its key -> nothing
    sk_tree recent;         // no part of the state: see recent.h
    uint32_t recent_commands;
    sk_tree read;         // no part of the state either: key -> how often, since the last report (eviction.h)
    uint64_t reported_at; // `changes` at that report
    sk_key_index index;
    sk_metadata metadata;
    // No part of the state. A command that was given a deadline has set it if it changes its key (sk_register_value).
    bool deadline_given, deadline_set;
    uint32_t lead_ms; // no part of it either: that of the entry which is being applied (sk_command_context)
    uint64_t clock_ms;
    uint64_t changes;    // keys ever added or removed; used by SCAN cursors
    uint64_t content;    // sum of a hash of each entry, modulo 2^64
    uint64_t collected;  // logical bytes of all collections, less the packed bytes that `keys` counts
    uint64_t permanent;  // keys of such types
    uint64_t in_series;  // sk_keyspace_entry_bytes of all series, without their deadlines
    sk_branch *changing; // open for writing (collection.h); not counted in `content` and `collected` meanwhile
    sk_slice changing_key;
    uint64_t content_before; // shows whether it did change
    enum sk_key_type changing_type;
    sk_key_changes touched;
    sk_buffer scratch;    // free for the command that runs
    sk_buffer name_key;   // of a member or field
    sk_buffer expiry_key; // for expiries, and for the order of sorted sets
    sk_buffer expired_key;
    // No part of the state either.
    bool is_default, querying;
    bool is_appending; // see site/series/state/append.h
    void *caches[SK_CACHES];
    sk_tree_guess guess;    // where in `keys` the collection is that was opened last
    sk_buffer *part_events; // from the part that has `apply` to its share of this node; NULL: nobody listens
    const void *part_local; // and what that share lets its reads see
    // What has happened to series, for this node's rules (site/rules/state/journal.h). Whoever changes series in a way
    // that it cannot show turns it off.
    sk_buffer journal;
    bool keeps_journal;
    sk_history_sums history;
    sk_flash *flash; // NULL: this node keeps all chunks in memory
    bool is_fork;
    uint32_t floor; // that a fork holds (flash.h)
};

// A copy, in O(1). `garbage`: NULL for its own. With that of `keyspace` the two can exchange their states.
sk_keyspace *sk_keyspace_fork(sk_keyspace *keyspace, sk_tree_garbage *garbage);
void sk_keyspace_exchange(sk_keyspace *keyspace, sk_keyspace *fork);

// What a copy of the present state must hold (flash.h).
static inline uint32_t sk_keyspace_floor(const sk_keyspace *keyspace)
{
    return keyspace->is_fork || !keyspace->flash ? keyspace->floor : keyspace->flash->floor;
}

// A long run may pause here. A unit is about one changed element. `keyspace` may be NULL.
static inline void sk_keyspace_pace(const sk_keyspace *keyspace, uint64_t units)
{
    if (keyspace && keyspace->fiber) sk_fiber_pace(keyspace->fiber, units);
}

// Only its branch can be changed: the functions below neither replace nor remove it, and give it no deadline.
static inline bool sk_is_permanent(const sk_value *value)
{
    return sk_type_of(value->tag)->permanent;
}
#define SK_ERR_FLUSH_PERMANENT "ERR a space with ledgers cannot be emptied"

// ---- The site's own keys (site/protection) ----

#define SK_ERR_SITE_KEY "WRONGTYPE this key holds the site's readings, alarms or boards: use another name"
#define SK_FLUSH_SITE   "site" // the option by which a flush takes them too

static inline bool sk_keyspace_is_protected(const sk_keyspace *keyspace)
{
    return keyspace->metadata.tables[SK_TABLE_PROTECTION].count > 0;
}

// As the catalogue of this version says. An older version changes nothing.
void sk_keyspace_protect(sk_keyspace *keyspace, uint64_t version, bool is_on);
uint64_t sk_keyspace_protection_version(const sk_keyspace *keyspace);
// Whether the keys that are no series would, with `more` bytes, take room that a protected space keeps for sensors.
bool sk_keyspace_is_crowded(const sk_keyspace *keyspace, uint64_t more);
uint64_t sk_entry_bytes_in_series(sk_slice key, const sk_value *value); // its part of `in_series`

// ---- Keys ----

// A live key's value, borrowed until the next write. False: there is none, or its deadline is not after the clock.
bool sk_keyspace_find(sk_keyspace *keyspace, sk_slice key, sk_value *out);
// the same, not counted as a hit or miss
bool sk_keyspace_look(const sk_keyspace *keyspace, sk_slice key, sk_value *out);
// Inserts or replaces value, tag and deadline. `key` and `value.bytes` may be borrowed from the key space. A deadline
// that is not after the clock removes the key.
void sk_keyspace_put(sk_keyspace *keyspace, sk_slice key, sk_value value);
// The deadline alone; 0: none. The key is live; a deadline that is not after the clock removes it.
void sk_keyspace_set_deadline(sk_keyspace *keyspace, sk_slice key, uint64_t deadline);
// True if it was live. An expired one goes too.
bool sk_keyspace_remove(sk_keyspace *keyspace, sk_slice key);
void sk_keyspace_remove_all(sk_keyspace *keyspace);
// Drops all keys but those of `kept`, which has their present values and is taken over. No part is told, so no series or
// stream may be among those that go.
void sk_keyspace_keep_only(sk_keyspace *keyspace, sk_tree kept);
// Take a key's branch for writing (NULL: it is not live), and give it back afterwards. For collection.c.
sk_branch *sk_keyspace_take_branch(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type);
void sk_keyspace_give_branch(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type, sk_branch *branch);
// As sk_collection_begin, for a live key that was just found at this place, and is not packed.
void sk_collection_begin_at(sk_keyspace *keyspace, sk_slice key, sk_tree_place *place, const sk_value *value);
uint64_t sk_value_weight(const sk_value *value); // logical bytes, of a collection all that is in it

// By a transaction across spaces (commit/prepared.h).
static inline bool sk_keyspace_is_locked(const sk_keyspace *keyspace, sk_slice key)
{
    const sk_tree *locked = &keyspace->metadata.tables[SK_TABLE_LOCKED];
    return locked->count && sk_tree_get(locked, key, &(sk_value){0});
}

// Removes at most `budget` keys and hash fields whose deadline is not after the clock. Stops at a locked key.
void sk_keyspace_remove_expired(sk_keyspace *keyspace, size_t budget);
// The clock itself when entries wait to be removed; UINT64_MAX: no key or field has a deadline.
uint64_t sk_keyspace_next_deadline(const sk_keyspace *keyspace);
uint64_t sk_keyspace_expired_count(const sk_keyspace *keyspace); // expired but not yet removed
uint64_t sk_keyspace_live_count(const sk_keyspace *keyspace);
uint64_t sk_keyspace_bytes(const sk_keyspace *keyspace);               // logical
uint64_t sk_keyspace_entry_bytes(sk_slice key, const sk_value *value); // one entry's part of it
// Would `more` bytes go beyond the space's bound? One that evicts may be over it until the next entry, up to twice.
bool sk_keyspace_is_full(const sk_keyspace *keyspace, uint64_t more);
// The error for a write of `more` bytes that finds no room, or NULL. A full history refuses only what goes to a series.
const char *sk_keyspace_refusal(const sk_keyspace *keyspace, bool of_series, uint64_t more);

// A value enters a key space (`sign` 1), or leaves it (-1). Only series count.
static inline void sk_history_count(sk_history_sums *sums, const sk_value *value, int sign)
{
    if (sk_type_of(value->tag)->paging) sk_history_sums_add(sums, sk_value_branch(value), sign);
}

// history-max, or what memory-max and that much of a disk (0: any) allow of it.
static inline uint64_t sk_history_limit_on(const sk_keyspace *keyspace, uint64_t disk)
{
    uint64_t max = keyspace->limits.history_max;
    return sk_history_sums_limit(&keyspace->history, disk && disk < max ? disk : max, keyspace->limits.memory_max);
}

// What history.bytes is held against. 0: history is off.
static inline uint64_t sk_history_limit(const sk_keyspace *keyspace)
{
    return sk_history_limit_on(keyspace, keyspace->limits.disk.smallest);
}

// True: writes are refused. A space that drops its oldest samples (site/series/state/drop_oldest.h) takes writes up to an
// eighth beyond the limit, unless the number of this row of SK_TABLE_SERIES says that there is nothing to drop.
#define SK_HISTORY_ROW "z"
bool sk_history_is_full(const sk_keyspace *keyspace);

uint64_t sk_keyspace_entry_hash(sk_slice key, const sk_value *value); // what `content` sums
void sk_keyspace_check(const sk_keyspace *keyspace);                  // aborts; O(n)

// Wall time of the command that runs, in milliseconds; what Redis's mstime() would say.
static inline int64_t sk_call_wall_ms(const sk_command_call *call)
{
    return (int64_t)call->keyspace->clock_ms + call->context->wall_offset_ms;
}
// The same by the clocks, from which programs compute dates. The two functions below go by this one.
static inline int64_t sk_call_date_ms(const sk_command_call *call)
{
    return sk_call_wall_ms(call) - call->context->lead_ms;
}
// Wall time to a deadline. Not after the clock: in the past. Never 0, so never "none".
uint64_t sk_call_deadline(const sk_command_call *call, int64_t wall_ms);
int64_t sk_call_wall_of(const sk_command_call *call, uint64_t deadline); // and back
// The time until a deadline. 0 if it is due but the entry that says so has not been applied yet.
int64_t sk_call_left_ms(const sk_command_call *call, uint64_t deadline);

// The string at `key`: FOUND, or ABSENT, or WRONG when it is of another type (WRONGTYPE has been replied).
enum sk_found sk_call_string(sk_command_call *call, sk_slice key, sk_value *out);
// False: a part forbids the command, or the space is full and it may add memory; the error has been replied.
bool sk_call_may_run(sk_command_call *call);
// A write that a part makes within an entry, of arguments that it has at hand. It is admitted, counted and reported like
// a client's command, but `work` runs in place of the command's function, and need not reply. A refusal is replied.
void sk_keyspace_apply_call(sk_command_call *call, sk_command_run *work);
// Whether a string may grow to `size` + `more` bytes, of which `claimed` are not in the command. False after replying
// an error. Depends only on replicated state.
bool sk_call_may_grow(sk_command_call *call, uint64_t size, uint64_t more, uint64_t claimed);
// A whole number argument. False: the error has been replied.
bool sk_call_integer(sk_command_call *call, size_t index, int64_t *out);

#endif
