// The catalogue: which spaces the cluster has, and what was decided of each. Part of the system space's state, so the
// same everywhere at the same position; every node also keeps the newest copy it has seen on its own disk
// (catalogue_cache.h), to open its spaces and to route by before it has heard from a majority again.
//
// Life of a space. One space at a time is under way (creating, fenced or dropping); whoever leads the system space
// takes the steps (driver.h), each an entry of the system space, each harmless when it comes twice:
//
//     CREATE --> creating --FENCED--> fenced --ACTIVE--> active --DROP--> dropping --DROPPED--> gone
//                   |                   |                  ^               |   |                 ^
//                   +--REFUSED--> gone  | routed from here +-----KEPT------+   +--LEFT--> unheard --HEARD
//
//   creating   its prefix still belongs to the default space, in whose log a fence is being ordered. Applied, the fence is
//              refused while keys under the prefix exist
//   fenced     keys with its prefix are its own; every node opens a replica
//   active     a replica of it has been seen to lead (CREATE is answered now)
//   dropping   it is being closed, in its own log or, where every node answers by itself, on every node (drop_reports.c). Refused while it holds
//              keys or a node is away, unless forced. KEPT opens it again
//   unheard    dropped with FORCE while a node was away, which may still answer for its keys: so no other space may have its prefix until
//              all have heard of it, or a second DROP with FORCE says that nobody waits for that node
//
// What is left of a dropped space is its fence in the default space; it keeps out only what was routed before the space
// was there, and is taken away when there is time.
//
// versions   `version` counts every change; `routing` is the version of the last change of who owns which keys. Entries of the default
//            space carry the routing version they were routed by (envelope.h). As one space at a time is under way, a router that does not
//            know of a fence has routed by a version below the fence's, and one that knows by a greater one.
//
// seats      Whose each number is. The system space's protocol decides that in its own log; what it has decided is written down here for the
//            other spaces, whose logs follow, and a new one begins with the seats of its creation. `times` counts the directories that a number
//            has had: a mergeable space's node is another one for each (src/protocol/merger/lives.h).
//
// Invariants (sk_catalogue_check): ids ascend and are below next_id; names differ; numbers differ and are used; no
// prefix begins another's, the default space's empty one apart; at most one space is creating, fenced or dropping. Ids
// and numbers are never used again.
#ifndef SK_NODE_CATALOGUE_H
#define SK_NODE_CATALOGUE_H

#include "base/bytes.h"
#include "node/catalogue/kind.h"
#include "wire/codec.h"

enum {
    SK_SPACE_NAME_MAX = 63,
    SK_SPACE_PREFIX_MAX = 255,
    SK_SPACE_OPTIONS_MAX = 8192, // bytes, encoded: a rule (redis/rule/rule.h) and others
    SK_SPACES_CREATED_MAX = 254, // and the system and default spaces
    SK_SPACE_NUMBER_MAX = 1000 * 1000,
    SK_OUTCOMES_MAX = 16,
};

enum { SK_SPACE_SYSTEM = 0, SK_SPACE_DEFAULT = 1, SK_SPACE_FIRST_ID = 2 }; // ids

enum sk_space_phase {
    SK_PHASE_CREATING = 1,
    SK_PHASE_FENCED = 2,
    SK_PHASE_ACTIVE = 3,
    SK_PHASE_DROPPING = 4,
    SK_PHASE_UNHEARD = 5,
};

typedef struct sk_seat {
    sk_node_id node;
    sk_mark mark;
    uint32_t times; // another directory had it before
} sk_seat;

typedef struct sk_space_record {
    uint32_t id;
    uint32_t number; // SELECT number
    char name[SK_SPACE_NAME_MAX + 1];
    char protocol[16];
    enum sk_space_phase phase;
    enum sk_durability durability;
    uint32_t durability_ms;
    enum sk_reads_mode reads;
    uint64_t version;             // of its last change
    uint64_t fence_version;       // of its creation or, dropping, of the DROP
    uint64_t limit_version;       // when memory_max was last set
    uint64_t memory_max;          // logical bytes; 0: no bound
    bool forced;                  // dropping: even when it holds keys
    sk_slice prefix;              // owned
    sk_slice options;             // owned: names and values in turn, as sk_command_encode writes them
    sk_mark marks[SK_VOTERS_MAX]; // whose the seats were when it was created, in the order of `seats`; 0: not known yet
} sk_space_record;

// Why a DROP without FORCE leaves all as it was.
#define SK_ERR_SPACE_HOLDS_KEYS "ERR the space holds keys: delete them first, or SPACE DROP name FORCE"
#define SK_ERR_SPACE_MISSES_NODE                                                                                       \
    "ERR node %u is away, and may hold keys of this space that no other node has: bring it back first, or SPACE DROP " \
    "name FORCE"

// How the way of a space ended, for whoever waits for it.
enum sk_outcome_kind { SK_OUTCOME_ACTIVE = 1, SK_OUTCOME_REFUSED = 2, SK_OUTCOME_KEPT = 3, SK_OUTCOME_DROPPED = 4 };
typedef struct sk_outcome {
    uint32_t id;
    enum sk_outcome_kind kind;
    uint64_t version; // the fence_version of what ended
} sk_outcome;

typedef struct sk_number_run { // numbers that have been used: [first, last]
    uint32_t first, last;
} sk_number_run;

typedef struct sk_catalogue {
    uint64_t version, routing;
    uint32_t next_id;
    sk_space_record *records; // by id; the default space's is the first, once it has been decided
    size_t count, capacity;
    sk_number_run *used; // ascending, apart
    size_t used_count;
    sk_outcome outcomes[SK_OUTCOMES_MAX]; // the newest last
    size_t outcome_count;
    sk_seat seats[SK_VOTERS_MAX]; // by node; none is ever removed
    size_t seat_count;
    const sk_space_record **by_prefix; // those that own their prefix, the default space's apart, ascending
    size_t by_prefix_count;
} sk_catalogue;

void sk_catalogue_init(sk_catalogue *catalogue);
void sk_catalogue_deinit(sk_catalogue *catalogue);
void sk_catalogue_encode(const sk_catalogue *catalogue, sk_buffer *out);
int sk_catalogue_decode(sk_catalogue *catalogue, sk_slice bytes); // replaces; 0 or SK_ECORRUPT (then unchanged)
void sk_catalogue_check(const sk_catalogue *catalogue);

const sk_space_record *sk_catalogue_by_id(const sk_catalogue *catalogue, uint32_t id);
const sk_space_record *sk_catalogue_by_name(const sk_catalogue *catalogue, sk_slice name);
const sk_space_record *sk_catalogue_by_number(const sk_catalogue *catalogue, uint32_t number);
// The created space that owns this key in the routed view; NULL: the default space.
const sk_space_record *sk_catalogue_owner(const sk_catalogue *catalogue, sk_slice key);
// The space under way; NULL: none.
const sk_space_record *sk_catalogue_under_way(const sk_catalogue *catalogue);
// How what began with this version ended; NULL: it has not, or that is long ago.
const sk_outcome *sk_catalogue_outcome(const sk_catalogue *catalogue, uint32_t id, uint64_t version);
const sk_seat *sk_catalogue_seat(const sk_catalogue *catalogue, sk_node_id node); // NULL: not known yet
// Whose the seat was when the space was created; 0: not known then.
sk_mark sk_catalogue_first_mark(const sk_catalogue *catalogue, uint32_t space, sk_node_id node);
const char *sk_space_phase_name(enum sk_space_phase phase);
// Has every node that knows of it a replica of it? NULL is allowed: it is gone.
bool sk_space_record_is_open(const sk_space_record *record);
// Spaces that own keys of the routed view besides the default one.
static inline size_t sk_catalogue_created(const sk_catalogue *catalogue)
{
    return catalogue->by_prefix_count;
}
// May a space be called so? NULL, or why not.
const char *sk_space_name_refused(sk_slice name);

// ---- Changes (catalogue_change.c): applied in the order of the system space's log ----

// One change, as encoded below. Appends one reply: an error, +OK, or a verdict to wait for (internal_reply.h).
void sk_catalogue_apply(sk_catalogue *catalogue, size_t argc, const sk_slice *argv, sk_buffer *reply);

enum sk_alter { SK_ALTER_READS = 1, SK_ALTER_MEMORY = 2, SK_ALTER_DURABILITY = 4, SK_ALTER_OPTIONS = 8 };

// Options by name: those given replace those there were. Names and values in turn, as in a record. False: too many, or
// malformed.
bool sk_catalogue_merge_options(sk_slice old, sk_slice given, sk_buffer *out);

// The requests: commands of the system space, which no client reaches.
#define SK_CATALOGUE_COMMAND "SPACE"
void sk_catalogue_write_init(sk_buffer *out, uint64_t memory_max); // decides the default space's bound, once
void sk_catalogue_write_seat(sk_buffer *out, sk_node_id node, sk_mark mark);
void sk_catalogue_write_create(sk_buffer *out, const sk_space_record *record); // id 0; number 0: the lowest free
// name, and what is to be set
void sk_catalogue_write_alter(sk_buffer *out, const sk_space_record *record, uint32_t what);
void sk_catalogue_write_drop(sk_buffer *out, sk_slice name, bool force);
// A step of the way of a space: "FENCED", "REFUSED", "ACTIVE", "KEPT", "DROPPED", "LEFT", "HEARD".
void sk_catalogue_write_step(sk_buffer *out, const char *step, uint32_t id, uint64_t fence_version);

// ---- For catalogue_change.c ----

sk_space_record *sk_catalogue_add(sk_catalogue *catalogue, const sk_space_record *record); // copies; by id
void sk_catalogue_remove(sk_catalogue *catalogue, uint32_t id);
void sk_catalogue_index(sk_catalogue *catalogue); // after a change of phase or prefix
bool sk_catalogue_number_used(const sk_catalogue *catalogue, uint32_t number);
uint32_t sk_catalogue_number_lowest(const sk_catalogue *catalogue);
void sk_catalogue_number_use(sk_catalogue *catalogue, uint32_t number);
void sk_space_record_write(sk_buffer *out, const sk_space_record *record);
bool sk_space_record_read(sk_reader *reader, sk_space_record *out); // prefix and options borrowed
bool sk_prefix_begins(sk_slice prefix, sk_slice key);

#endif
