// The catalogue lists the cluster's spaces and their settings. It is part of the system space's replicated state. This
// room is data only:
//
//   catalogue_change.c    how requests change it
//   member_change.h       how requests change its member table
//   catalogue_machine.h   the system space's machine, which holds it
//   catalogue_cache.h     this node's copy on disk, for use before a majority has been heard
//   past.h                the sites and directories that have been succeeded
//   kind.h                what a space of each protocol is made of
//   internal_reply.h      results that a node acts on instead of passing them to the client
//
// Life of a space. The system space's leader proposes each step (cluster/driver.c); a repeated step is harmless.
//
//     CREATE --> creating --FENCED--> fenced --ACTIVE--> active --DROP--> dropping --DROPPED--> gone
//                   |                   |                  ^               |   |                 ^
//                   +--REFUSED--> gone  | routed from here +-----KEPT------+   +--LEFT--> unheard --HEARD
//
//   creating   the prefix still belongs to the default space, where a fence is being ordered. The fence is
//              refused if keys with that prefix exist. SEATED chooses its first voters again
//   fenced     the prefix belongs to the new space, and every node opens a replica
//   active     it has had a leader, or is a primary space whose nodes are down; CREATE is answered
//   dropping   it is being closed, in its log or (mergeable) on each node. Without FORCE it is kept if it
//              holds keys or a node is away
//   unheard    dropped with FORCE while a node was away. That node may still serve it, so the prefix stays
//              reserved until all nodes know, or until a second DROP with FORCE
//
// The fence of a dropped space only stops requests routed before the space existed, and is removed later.
//
// Versions. `version` counts all changes; `routing` is the version at which key ownership last changed. Entries of the
// default space carry the routing version they were routed by. Only one space changes at a time, so comparing versions
// tells whether a router knew of a fence.
//
// Databases. A space without a prefix is reached by SELECT alone. DATABASE creates one for a number from 1 to 15, with no
// fence, and again after it has been dropped. The default space has the number 0; in a cluster that was founded below
// level 3 it has 1 as well, until SEPARATE.
//
// Seats. The system space's protocol decides which data directory stands for each node id. The catalogue records that
// for the other spaces. A new space starts with the seats at its creation.
//
// Invariants (sk_catalogue_check): ids ascend and are below next_id; names and numbers are unique; no created space's
// prefix begins another's; at most one space is creating, fenced or dropping. Ids are never reused, nor numbers
// by CREATE.
#ifndef SK_NODE_CATALOGUE_H
#define SK_NODE_CATALOGUE_H

#include "base/bytes.h"
#include "base/words.h"
#include "node/catalogue/kind.h"
#include "node/catalogue/member_change.h"
#include "node/catalogue/past.h"
#include "wire/codec.h"

enum {
    SK_SPACE_NAME_MAX = 63,
    SK_SPACE_PREFIX_MAX = 255,
    SK_SPACE_OPTIONS_MAX = 8192, // bytes, encoded: a rule (redis/conflict/rule.h) and others
    SK_SPACES_CREATED_MAX = 254, // not counting the system and default spaces
    SK_SPACE_NUMBER_MAX = 1000 * 1000,
    SK_OUTCOMES_MAX = 16,
    SK_DATABASES = 16, // numbers below it can always be selected
};

enum { SK_SPACE_SYSTEM = 0, SK_SPACE_DEFAULT = 1, SK_SPACE_FIRST_ID = 2 }; // ids
#define SK_SPACE_UNMADE UINT32_MAX // in place of an id: a database that is no space yet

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
    uint32_t times; // how many directories held the seat before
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
    uint64_t version;       // of its last change
    uint64_t fence_version; // of its creation or, dropping, of the DROP
    uint64_t limit_version; // when memory_max or the policy was last set
    uint64_t memory_max;    // logical bytes; 0: no bound
    bool forced;            // dropping: even when it holds keys
    sk_slice prefix;        // owned
    sk_slice options;       // owned: names and values in turn, as sk_command_encode writes them
    // The voters at its creation. Unless `first_complete`, they were the founders, and only those with a seat are here.
    sk_member first[SK_VOTERS_MAX];
    uint8_t first_count;
    bool first_complete;
} sk_space_record;

// Why a DROP without FORCE is refused.
#define SK_ERR_SPACE_HOLDS_KEYS "ERR the space holds keys: delete them first, or SPACE DROP name FORCE"
#define SK_ERR_SPACE_MISSES_NODE                                                                                       \
    "ERR node %u is away, and may hold keys of this space that no other node has: bring it back first, or SPACE DROP " \
    "name FORCE"

// How a CREATE or DROP ended.
enum sk_outcome_kind { SK_OUTCOME_ACTIVE = 1, SK_OUTCOME_REFUSED = 2, SK_OUTCOME_KEPT = 3, SK_OUTCOME_DROPPED = 4 };
typedef struct sk_outcome {
    uint32_t id;
    enum sk_outcome_kind kind;
    uint64_t version; // the fence_version of that CREATE or DROP
} sk_outcome;

typedef struct sk_number_run { // numbers that have been used: [first, last]
    uint32_t first, last;
} sk_number_run;

typedef struct sk_catalogue {
    uint64_t version, routing;
    unsigned level, founded_level; // the cluster's (members/level.h): now, and when the default space was decided
    uint32_t next_id;
    sk_space_record *records; // by id; the default space's is the first, once it has been decided
    size_t count, capacity;
    sk_number_run *used; // ascending, apart
    size_t used_count;
    sk_outcome outcomes[SK_OUTCOMES_MAX]; // the newest last
    size_t outcome_count;
    sk_member_table members; // empty until the first change
    sk_join_tokens tokens;
    sk_seat seats[SK_NODES_MAX]; // by node
    size_t seat_count;
    sk_past past;
    const sk_space_record **by_prefix; // created spaces that own their prefix, sorted by it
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
// The space that is being created or dropped; NULL: none.
const sk_space_record *sk_catalogue_under_way(const sk_catalogue *catalogue);
// The outcome of the CREATE or DROP of this version; NULL: not finished, or forgotten.
const sk_outcome *sk_catalogue_outcome(const sk_catalogue *catalogue, uint32_t id, uint64_t version);
const sk_seat *sk_catalogue_seat(const sk_catalogue *catalogue, sk_node_id node); // NULL: not known yet
// For a new cluster that is made from this one's data: drops members, tokens and seats.
void sk_catalogue_forget_members(sk_catalogue *catalogue);
// Who held the seat when the space was created; 0: not known then.
sk_mark sk_catalogue_first_mark(const sk_catalogue *catalogue, uint32_t space, sk_node_id node);
const char *sk_space_phase_name(enum sk_space_phase phase);
// Should nodes have a replica of this space? False for NULL.
bool sk_space_record_is_open(const sk_space_record *record);
// A catalogue that is older than the data may simply not know the space yet.
bool sk_catalogue_has_dropped(const sk_catalogue *catalogue, uint32_t id);
// Spaces that own keys of the routed view besides the default one.
static inline size_t sk_catalogue_created(const sk_catalogue *catalogue)
{
    return catalogue->by_prefix_count;
}
// Was it created by DATABASE? False for NULL.
static inline bool sk_space_record_is_database(const sk_space_record *record)
{
    return record && record->id >= SK_SPACE_FIRST_ID && !record->prefix.size;
}
bool sk_catalogue_has_databases(const sk_catalogue *catalogue);
// Is database 1 known to be apart from the default space?
static inline bool sk_catalogue_is_separate(const sk_catalogue *catalogue)
{
    return catalogue->count && catalogue->records[0].number == 0;
}
enum sk_eviction_policy sk_space_record_policy(const sk_space_record *record); // none for NULL
// NULL if the name is valid, else the reason.
const char *sk_space_name_refused(sk_slice name);

// ---- Changes (catalogue_change.c): applied in the order of the system space's log ----

// Applies one of the requests below. Appends an error, +OK, or an internal reply (internal_reply.h).
void sk_catalogue_apply(sk_catalogue *catalogue, size_t argc, const sk_slice *argv, sk_buffer *reply);

enum sk_alter {
    SK_ALTER_READS = 1,
    SK_ALTER_MEMORY = 2,
    SK_ALTER_DURABILITY = 4,
    SK_ALTER_OPTIONS = 8,
    SK_ALTER_POLICY = 16,    // it is among the options; level 3
    SK_ALTER_DATABASES = 32, // every database too
};

// Merges two option lists; `given` wins. False: too many, or malformed.
bool sk_catalogue_merge_options(sk_slice old, sk_slice given, sk_buffer *out);

// The requests are commands of the system space, which clients cannot reach.
#define SK_CATALOGUE_COMMAND "SPACE"
// Decides the default space's bounds, once. A `history_max` needs level 4.
void sk_catalogue_write_init(sk_buffer *out, uint64_t memory_max, uint64_t history_max);
void sk_catalogue_write_level(sk_buffer *out, unsigned level); // once it is reached
void sk_catalogue_write_seat(sk_buffer *out, sk_node_id node, sk_mark mark);
void sk_catalogue_write_member(sk_buffer *out, const sk_member_change *change, const sk_member_table *known);
void sk_catalogue_write_create(sk_buffer *out, const sk_space_record *record); // id 0; number 0: the lowest free
void sk_catalogue_write_database(sk_buffer *out, uint32_t number);             // level 3
void sk_catalogue_write_separate(sk_buffer *out);                              // level 3
// `record` has the name and the new values; `what` is a mask of sk_alter.
void sk_catalogue_write_alter(sk_buffer *out, const sk_space_record *record, uint32_t what);
// A replica's change to its own space's options (SK_EFFECT_ALTER).
void sk_catalogue_write_swap(sk_buffer *out, uint32_t id, sk_space_options options);
void sk_catalogue_write_drop(sk_buffer *out, sk_slice name, bool force);
// `step` is "SEATED", "FENCED", "REFUSED", "ACTIVE", "KEPT", "DROPPED", "LEFT" or "HEARD".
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

#endif
