// Linked writes (link_write.h) that a node sends to an ordered space in one entry. From level 4 on.
//
// It is an entry of the broker's (record.h) with attachment and number 0. For steps it has its kind in a byte, and
//
//     FRESH      for each write: 1 if its origin has found room for it, else 0; the sized command
//     GATHERED   the same, packed (wire/lz77.h). The leader may hold it for those of the other nodes
//     SYNCED     as FRESH, but no reading (weight.h), since it has a write of QoS 2. From level 5 on
//     WAITING    a queue (waiting.h); for each write: its sequence, its time, the sized command
//
// The reply is a string: an outcome for each write that was tried, a 0, and the reply of the first that was REFUSED.
//
// A key's lock and type stay the same within an entry, and after one write has found the space full, all do. So no
// write passes an earlier one to its stream that has failed.
//
// WAITING ends at the first obstacle. The space remembers how far it has come in that queue, so the writes may be sent
// again, by any node, and take effect once. A write with a later time than all before is new whatever its sequence: the
// default space has gone back to a backup.
#ifndef SK_SITE_BROKER_STATE_LINK_ENTRY_H
#define SK_SITE_BROKER_STATE_LINK_ENTRY_H

#include "site/broker/state/link_write.h"

enum sk_link_entry_kind {
    SK_LINK_ENTRY_FRESH = 128,
    SK_LINK_ENTRY_GATHERED,
    SK_LINK_ENTRY_WAITING,
    SK_LINK_ENTRY_SYNCED
}; // no step's
enum { SK_LINK_ENTRY_WRITES_MAX = 1024, SK_LINK_ENTRY_BYTES = 256 * 1024 }; // a longer one takes no more

void sk_link_entry_add(sk_buffer *writes, bool admitted, sk_slice command);
void sk_link_entry_write(sk_buffer *out, bool gathered, sk_slice writes);
void sk_link_entry_write_synced(sk_buffer *out, sk_slice writes);
bool sk_link_entry_is_gathered(sk_slice entry);
void sk_link_entry_begin_waiting(sk_buffer *out, uint32_t queue);
void sk_link_entry_add_waiting(sk_buffer *out, uint64_t sequence, uint64_t time_ms, sk_slice command);

// `rest`: what follows attachment and number. False: it is no such entry.
bool sk_link_entry_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_reader rest, sk_reply *reply);

typedef struct sk_link_results {
    sk_slice outcomes, refusal;
} sk_link_results;

bool sk_link_results_read(sk_slice reply, sk_link_results *out); // false: it is an error for the whole entry
sk_slice sk_link_results_reply(const sk_link_results *results, size_t index); // as if that write had come alone

#endif
