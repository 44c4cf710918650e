// Streams with their consumer groups: a collection of six trees.
//
//     ENTRIES     id -> fields and values, encoded as a command's arguments are (sk_command_encode)
//     HEAD        (the empty key) -> sk_stream_head; absent in a new stream
//     GROUPS      group -> sk_stream_group
//     CONSUMERS   sized group, consumer -> sk_stream_consumer
//     PENDING     sized group, id -> sk_stream_delivery
//     OWNED       sized group, sized consumer, id -> nothing        an index over PENDING, not in images
//
// Numbers are eight bytes and sizes two, most significant first, so every query is a span of indexes of one tree. A
// value's tag is the number of its tree. Slices that are read are borrowed until their tree is written.
#ifndef SK_REDIS_KEYSPACE_STREAM_H
#define SK_REDIS_KEYSPACE_STREAM_H

#include "data/tree.h"

enum sk_stream_tree {
    SK_STREAM_ENTRIES,
    SK_STREAM_HEAD,
    SK_STREAM_GROUPS,
    SK_STREAM_CONSUMERS,
    SK_STREAM_PENDING,
    SK_STREAM_OWNED,
    SK_STREAM_TREES,
};

// Of groups and consumers: every pending entry repeats both names. Longer ones may be looked for, but not put.
enum { SK_STREAM_NAME_MAX = 1000 };

// ---- IDs ----

typedef struct sk_stream_id {
    uint64_t ms, sequence;
} sk_stream_id;

#define SK_STREAM_ID_MIN ((sk_stream_id){0, 0})
#define SK_STREAM_ID_MAX ((sk_stream_id){UINT64_MAX, UINT64_MAX})

static inline bool sk_stream_id_less(sk_stream_id a, sk_stream_id b)
{
    return a.ms < b.ms || (a.ms == b.ms && a.sequence < b.sequence);
}

static inline bool sk_stream_id_equal(sk_stream_id a, sk_stream_id b)
{
    return a.ms == b.ms && a.sequence == b.sequence;
}

// One step. False: it wrapped around.
static inline bool sk_stream_id_next(sk_stream_id *id)
{
    return ++id->sequence || ++id->ms;
}

static inline bool sk_stream_id_previous(sk_stream_id *id)
{
    return id->sequence-- || id->ms--;
}

// Neighbouring entries of one of the trees.
typedef struct sk_stream_span {
    enum sk_stream_tree tree;
    uint64_t from, count;
} sk_stream_span;

// The ID at the end of a key of ENTRIES, PENDING or OWNED; and that of a span's index-th entry.
sk_stream_id sk_stream_id_of(sk_slice key);
sk_stream_id sk_stream_id_at(const sk_branch *stream, sk_stream_span span, uint64_t index);

// ---- Entries ----

typedef struct sk_stream_head {
    sk_stream_id last;        // that was ever added
    sk_stream_id deleted_max; // by XDEL; trimming does not count
    uint64_t added;           // entries, ever
} sk_stream_head;

sk_stream_head sk_stream_get_head(const sk_branch *stream); // NULL: zeros
void sk_stream_put_head(sk_branch *stream, const sk_stream_head *head);

// None of these changes the head.
bool sk_stream_get(const sk_branch *stream, sk_stream_id id, sk_slice *fields);
void sk_stream_put(sk_branch *stream, sk_stream_id id, sk_slice fields);
bool sk_stream_remove(sk_branch *stream, sk_stream_id id);
sk_stream_span sk_stream_entries(const sk_branch *stream, sk_stream_id first, sk_stream_id last); // both included
sk_stream_id sk_stream_first_id(const sk_branch *stream);                                         // 0-0 if it is empty
// The ID behind which only the last entry follows; with none, or NULL, the last that was ever added.
sk_stream_id sk_stream_before_last(const sk_branch *stream);
// Two ways to remove the oldest entries. The first costs as much as what it removes, the second as much as all that is
// left, groups included.
void sk_stream_remove_oldest(sk_branch *stream, uint64_t count);
void sk_stream_keep_newest(sk_branch *stream, uint64_t count);

// ---- Groups ----

enum { SK_STREAM_UNKNOWN = -1 };

typedef struct sk_stream_group {
    sk_slice name;
    sk_stream_id last; // delivered
    int64_t read;      // how many entries were ever added up to `last`, or SK_STREAM_UNKNOWN
} sk_stream_group;

bool sk_stream_get_group(const sk_branch *stream, sk_slice name, sk_stream_group *out); // the stream may be NULL
sk_stream_group sk_stream_group_at(const sk_branch *stream, uint64_t index);
void sk_stream_put_group(sk_branch *stream, const sk_stream_group *group);
void sk_stream_remove_group(sk_branch *stream, sk_slice name); // with its consumers and pending entries, one by one
// Moves `last` and `read` to the next entry, which has this ID.
void sk_stream_advance(const sk_branch *stream, sk_stream_group *group, sk_stream_id id);
// Entries that were added after the group's last. False: deletions make it unknown.
bool sk_stream_lag(const sk_branch *stream, const sk_stream_group *group, int64_t *out);

typedef struct sk_stream_consumer {
    sk_slice name;
    int64_t seen_ms;   // wall time of its last request
    int64_t active_ms; // and of the last that gave it an entry, or SK_STREAM_UNKNOWN
} sk_stream_consumer;

bool sk_stream_get_consumer(const sk_branch *stream, sk_slice group, sk_slice name, sk_stream_consumer *out);
sk_stream_span sk_stream_consumers(const sk_branch *stream, sk_slice group);
sk_stream_consumer sk_stream_consumer_at(const sk_branch *stream, sk_stream_span span, uint64_t index);
void sk_stream_put_consumer(sk_branch *stream, sk_slice group, const sk_stream_consumer *consumer);
void sk_stream_remove_consumer(sk_branch *stream, sk_slice group, sk_slice name); // with its pending entries

// A pending entry: delivered, and not acknowledged yet.
typedef struct sk_stream_delivery {
    sk_stream_id id;
    sk_slice consumer;
    int64_t time_ms;
    uint64_t count;
} sk_stream_delivery;

bool sk_stream_get_delivery(const sk_branch *stream, sk_slice group, sk_stream_id id, sk_stream_delivery *out);
// The pending entries of one consumer or, with NULL, of the whole group; both IDs are included.
sk_stream_span sk_stream_pending(const sk_branch *stream, sk_slice group, const sk_slice *consumer, sk_stream_id first,
                                 sk_stream_id last);
sk_stream_span sk_stream_all_pending(const sk_branch *stream, sk_slice group, const sk_slice *consumer);
sk_stream_delivery sk_stream_delivery_at(const sk_branch *stream, sk_slice group, sk_stream_span span, uint64_t index);
void sk_stream_put_delivery(sk_branch *stream, sk_slice group, const sk_stream_delivery *delivery);
bool sk_stream_remove_delivery(sk_branch *stream, sk_slice group, sk_stream_id id);

// For the row in elements.c.
bool sk_stream_valid(uint32_t tree, sk_slice key, const sk_value *value);
void sk_stream_index(sk_branch *stream, sk_slice key, const sk_value *value);

#endif
