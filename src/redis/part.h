// All that the key spaces know of a part of the site (src/site): its row, listed in parts.def. Any field may be zero.
// Parts are called from the highest to the lowest, and that order decides outcomes.
#ifndef SK_REDIS_PART_H
#define SK_REDIS_PART_H

#include "base/cause.h"
#include "data/mergeable.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/outage.h"
#include "redis/keyspace/stream.h"
#include "redis/request.h"
#include "redis/transaction.h"

#define PART(name, ...) SK_PART_##name,
enum sk_part_id {
    SK_PART_NONE,
#include "redis/parts.def"
    SK_PART_COUNT
};

typedef struct sk_part {
    const sk_collection_type *type;   // of the keys that it brings
    const void *hooks[SK_PART_COUNT]; // for each lower part that it extends, the table which that one defines

    // ---- Of its commands, which say OF(name) in their rows ----
    unsigned level;               // below it they are unknown, its reads too, and so are payloads of its type
    bool unfenced;                // IFTOKEN does not take them
    bool has_history;             // what they write counts in history-max
    const char *needs;            // what a space of registers lacks for them
    const char *if_lossy;         // the error for its writes in a script, if the space may lose acknowledged ones
    const char *blocks_with;      // the option by which a BLOCKING one waits for notices about its second argument
    const char *const *deleting;  // the names of those that a full disk still takes, and then NULL
    sk_command_run *takes_maker;  // the one that must know who has called it (maker.h)
    sk_command_run *takes_sender; // the one whose message has its caller's rights (likewise)
    const sk_event_alias *events; // of keyspace notifications
    bool (*is_long)(const sk_keyspace *keyspace, const sk_request *request); // in place of sk_keyspace_walks_far
    bool (*is_urgent)(const sk_request *request);                            // a full disk takes it too, if it is small

    // ---- Asked in any space ----
    bool (*uses_type)(const sk_request *request); // then it too `needs` that, with or without keys
    // A transaction without commands (SK_ANSWER_PART); one part has these. May the leader hold it back for its like?
    void (*apply)(sk_keyspace *keyspace, const sk_command_context *context, sk_slice entry, sk_reply *reply);
    bool (*may_wait)(sk_slice entry);
    uint32_t (*writers)(sk_slice entry); // how many requests of clients it stands for (node/engine/gather.h)
    // The weight of such an entry, or of one of its commands, as a reading (keyspace/gap.h); 0: it is none.
    uint32_t (*weigh_entry)(const sk_keyspace *keyspace, sk_slice entry);
    uint32_t (*weigh)(const sk_keyspace *keyspace, const sk_request *request);
    sk_cause (*cause_of)(const sk_keyspace *keyspace, sk_slice entry); // of what `apply` would get
    // In a full space: does the request, or do the commands together, free as much as they take?
    bool (*makes_room)(const sk_keyspace *keyspace, const sk_command_context *context, const sk_request *request);
    bool (*make_room)(const sk_keyspace *keyspace, const sk_command_context *context, sk_transaction commands);

    // ---- Called only while the key space has some of its state ----
    void (*advance)(sk_keyspace *keyspace, size_t budget); // before each entry; a unit is about one expired key
    uint64_t (*deadline)(const sk_keyspace *keyspace);     // of that; not before the clock. UINT64_MAX: none
    bool (*allows)(sk_command_call *call);                 // any command. False: the error has been replied
    bool (*has_prefix)(const sk_keyspace *keyspace, sk_slice prefix);      // among names that are routed like keys
    void (*flush)(sk_keyspace *keyspace);                                  // before all keys go
    uint32_t (*weigh_due)(const sk_keyspace *keyspace, uint64_t clock_ms); // what `advance` adds to a reading then
    void (*gap)(sk_keyspace *keyspace); // readings may be lost: the numbers that they used must not come again
    // The site is back from an outage, or has learnt its length (keyspace/site_time.h). It comes before `advance`.
    void (*outage)(sk_keyspace *keyspace, const sk_outage *outage);
    void (*returns)(sk_keyspace *keyspace); // by clocks that may be wrong, so `outage` may tell of this moment later
    // `gone`, unless NULL, is about to leave the key. `stays`: a new or changed stream is there afterwards.
    void (*stream_changes)(sk_keyspace *keyspace, sk_slice key, const sk_branch *gone, bool stays);
    void (*entries_leave)(sk_keyspace *keyspace, sk_slice key, const sk_branch *stream, sk_stream_span span);
    void (*stream_rewinds)(sk_keyspace *keyspace, sk_slice key, sk_stream_id last); // IDs after it may come again

    // ---- Likewise, for the site's own keys (site/protection); one part has these ----
    // Is the key the site's? Without a value: is its name reserved?
    bool (*owns)(const sk_keyspace *keyspace, sk_slice key, const sk_value *value);
    // Before the key expires, or a command deletes it or stores `next` there. False: `next` does not belong there.
    bool (*releases)(sk_keyspace *keyspace, sk_slice key, const sk_value *next);
    // May only an administrator do this to that key of the request? Its keys begin with `skipped` bytes of the space's prefix.
    bool (*guards)(const sk_keyspace *keyspace, const sk_request *request, const sk_key *key, size_t skipped);
    void (*adopt)(sk_keyspace *keyspace, sk_slice stream); // a link of the default space has written it here
    void (*empty)(sk_keyspace *keyspace, bool with_site);  // in place of sk_keyspace_remove_all
    const char *(*rations)(const sk_keyspace *keyspace, const sk_request *request); // NULL, or why it gets no room
    bool (*is_rationed)(const sk_keyspace *keyspace, const sk_request *request);    // is what it adds a program's?
    uint64_t (*site_bytes)(const sk_keyspace *keyspace); // of keys that are no series, and yet no program's

    // ---- In a mergeable space. Those that return false have replied the error ----
    bool (*merge_allows)(sk_command_call *call);
    bool (*merge_del)(sk_command_call *call);                     // first removes the hidden keys that go with DEL's
    uint64_t (*merge_bytes)(sk_command_call *call, sk_slice key); // of those
    void (*derive)(sk_mergeable *state, sk_slice key, const sk_value *entry, bool add); // one part has it
    const sk_sibling *(*winner)(sk_slice key, const sk_register *reg); // for SK_NOTICE_REGISTER; likewise
} sk_part;

#define PART(name, ...) extern const sk_part sk_part_##name;
#include "redis/parts.def"

const sk_part *sk_part_for(const sk_command *command); // a row of zeros for Redis's own

// The next lower part that has state in the key space; of all, without one.
const sk_part *sk_part_below(const sk_keyspace *keyspace, const sk_part *above);
// The hooks for `lower` of the highest such part that has some, or NULL.
const void *sk_part_hooks(const sk_keyspace *keyspace, enum sk_part_id lower);

static inline uint64_t sk_parts_bytes(const sk_keyspace *keyspace)
{
    uint64_t sum = 0;
#define TABLE(name)                       keyspace->metadata.tables[SK_TABLE_##name]
#define PART(name, has_state, bytes, ...) sum += (bytes);
#include "redis/parts.def"
#undef TABLE
    return sum;
}

// Runs the statement behind it for each such part that has this field.
#define SK_EACH_PART(part, keyspace, field)                                       \
    for (const sk_part *(part) = NULL; ((part) = sk_part_below(keyspace, part));) \
        if ((part)->field)

static inline bool sk_site_owns(const sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    SK_EACH_PART (part, keyspace, owns) return part->owns(keyspace, key, value);
    return false;
}

// False: the error has been replied.
static inline bool sk_site_releases(sk_command_call *call, sk_slice key, const sk_value *next)
{
    bool releases = true;
    SK_EACH_PART (part, call->keyspace, releases) releases = part->releases(call->keyspace, key, next);
    if (!releases) sk_reply_error(&call->reply, SK_ERR_SITE_KEY);
    return releases;
}

static inline const char *sk_site_rations(const sk_keyspace *keyspace, const sk_request *request)
{
    SK_EACH_PART (part, keyspace, rations) return part->rations(keyspace, request);
    return NULL;
}

static inline bool sk_request_uses_history(const sk_request *request)
{
    SK_EACH_PART (part, NULL, has_history)
        if (part->uses_type(request)) return true;
    return false;
}

#endif
