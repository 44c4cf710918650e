// Decisions of the catalogue that must take effect at a position of a space's own log. They are replicated state.
//
//   fences      (default space) prefixes of other spaces. A request that touches one and was routed by an older
//               catalogue version is not executed, and its origin routes it again
//   closed      the space is being dropped and executes nothing
//   memory_max  decides whether writes succeed, so it cannot be a setting of each node
//   history     likewise (redis/keyspace/history.h)
//   disk        what the disks allow of history (node/cluster/disks.h). The last order counts
//   users       the newest version of the users by which a leader has checked requests (rights.h)
//
// A request that was routed by the newest fence's version or a later one needs no look at its keys.
//
// A repeated or late order is ignored: FENCE by its space id, the others by their version.
#ifndef SK_NODE_CONTROLS_H
#define SK_NODE_CONTROLS_H

#include "node/catalogue/kind.h"
#include "redis/keyspace/keyspace.h"
#include "wire/codec.h"

typedef struct sk_fence {
    uint32_t id; // of the space that owns the prefix
    uint64_t version;
    sk_slice prefix; // owned
} sk_fence;

typedef struct sk_controls {
    sk_fence *fences; // by prefix; none begins another
    size_t fence_count;
    uint64_t fence_newest;
    uint32_t fence_judged;      // the greatest space id for which a fence was ordered
    bool fence_refused;         // the result of that
    bool closed, close_refused; // the result of the last CLOSE
    uint64_t close_judged;      // its version
    uint64_t memory_max, limit_version;
    sk_history_options history; // level 4
    sk_disk_bound disk;         // level 5
    uint32_t users_version;
    uint64_t users_epoch; // of the last leader that had this version
} sk_controls;

void sk_controls_deinit(sk_controls *controls);
void sk_controls_write(const sk_controls *controls, sk_buffer *out);
int sk_controls_read(sk_controls *controls, sk_reader *reader); // replaces; 0 or SK_ECORRUPT (then unchanged)
uint64_t sk_controls_digest(const sk_controls *controls);

// A quick check: might a request routed by this version be turned away?
static inline bool sk_controls_guard(const sk_controls *controls, uint64_t routing)
{
    return controls->closed || routing < controls->fence_newest;
}
// 0 if the encoded command may run. Else the version by which it must be routed again.
uint64_t sk_controls_turn_away(const sk_controls *controls, uint64_t routing, sk_slice command);
const sk_fence *sk_controls_fence(const sk_controls *controls, uint32_t id);

// ---- Orders: commands of entries flagged SK_ENVELOPE_CONTROL ----

// The first bytes of timekeeper.h's; level 6.
enum { SK_CONTROL_OUTAGE = 72, SK_CONTROL_OWNERS_TIME = 73, SK_CONTROL_PRESUMED = 74, SK_CONTROL_LONE_GUESS = 75 };

void sk_controls_write_fence(sk_buffer *out, uint32_t id, uint64_t version, sk_slice prefix);
void sk_controls_write_unfence(sk_buffer *out, uint32_t id);
void sk_controls_write_close(sk_buffer *out, uint64_t version, bool force);
void sk_controls_write_limit(sk_buffer *out, uint64_t version, uint64_t memory_max, enum sk_eviction_policy policy);
void sk_controls_add_history(sk_buffer *limit, enum sk_eviction_policy policy, sk_history_options history); // to that
void sk_controls_write_reads(sk_buffer *out, sk_machine *machine); // redis/keyspace/eviction.h
sk_slice sk_controls_checkpoint(void); // changes nothing: every replica notes its digest there, for the scrub
// A replica's state after an entry that has met damage. The engine acts on this order (node/engine/mend.h).
typedef struct sk_entry_result {
    uint64_t position, digest;
} sk_entry_result;
void sk_controls_write_result(sk_buffer *out, sk_entry_result result);
bool sk_controls_read_result(sk_slice order, sk_entry_result *out); // false: it is another order
void sk_controls_write_disk(sk_buffer *out, sk_disk_bound bound);   // from level 6, the level may follow in a byte
void sk_controls_write_protection(sk_buffer *out, uint64_t version, bool is_on); // node/catalogue/protection.h
void sk_controls_write_users(sk_buffer *out, uint32_t version, uint64_t epoch);
// Applies an order. A malformed one is ignored.
void sk_controls_apply(sk_controls *controls, const sk_space_kind *kind, sk_machine *machine, sk_slice order);

#endif
