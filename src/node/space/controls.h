// What the catalogue has ordered in a space's own log: part of the space's state, in its snapshots and digest.
//
//   fences      (default space) prefixes that belong to other spaces, or did to one that was dropped. An entry or a read that was routed by a version before a fence's, and
//               touches its prefix, is not executed: its origin routes it again (internal_reply.h)
//   closed      (a created space) it is being dropped: nothing is executed any more
//   memory_max  the bound on its logical size: decides outcomes, so it is no node's own setting
//
// Why a version and not only the prefix: it says in one comparison that an entry needs no look at its keys. Every entry
// of a router that knows of the newest fence is past it.
//
// Each order is judged once: what comes again, or late, is not obeyed (FENCE by its space's id, the others by version,
// which rise).
#ifndef SK_NODE_CONTROLS_H
#define SK_NODE_CONTROLS_H

#include "node/catalogue/kind.h"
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
    uint32_t fence_judged;      // greatest id for which a fence was asked for
    bool fence_refused;         // that one was
    bool closed, close_refused; // the last one asked for
    uint64_t close_judged;      // its version
    uint64_t memory_max, limit_version;
} sk_controls;

void sk_controls_deinit(sk_controls *controls);
void sk_controls_write(const sk_controls *controls, sk_buffer *out);
int sk_controls_read(sk_controls *controls, sk_reader *reader); // replaces; 0 or SK_ECORRUPT (then unchanged)
uint64_t sk_controls_digest(const sk_controls *controls);

// Could it turn an entry or a read that was routed by this version away?
static inline bool sk_controls_guard(const sk_controls *controls, uint64_t routing)
{
    return controls->closed || routing < controls->fence_newest;
}
// Does it? The version from which on it is routed elsewhere (or refused), 0: no. `command` as it travels.
uint64_t sk_controls_turn_away(const sk_controls *controls, uint64_t routing, sk_slice command);
const sk_fence *sk_controls_fence(const sk_controls *controls, uint32_t id);

// ---- Orders: commands of entries flagged SK_ENVELOPE_CONTROL ----

void sk_controls_write_fence(sk_buffer *out, uint32_t id, uint64_t version, sk_slice prefix);
void sk_controls_write_unfence(sk_buffer *out, uint32_t id);
void sk_controls_write_close(sk_buffer *out, uint64_t version, bool force);
void sk_controls_write_limit(sk_buffer *out, uint64_t version, uint64_t memory_max);
// Obeys one in the space's log. Unreadable: nothing.
void sk_controls_apply(sk_controls *controls, const sk_space_kind *kind, sk_machine *machine, sk_slice order);

#endif
