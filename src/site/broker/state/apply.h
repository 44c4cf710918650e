// Applies the broker's entries, and does what has fallen due.
//
// An entry counts only if its attachment is listed and it is the next of that one. So after one is lost, or the node is
// expelled, nothing more of that attachment takes effect. Attachment 0 may only attach, expel, copy rights and report
// on links; or the entry is one of link_entry.h.
#ifndef SK_SITE_BROKER_STATE_APPLY_H
#define SK_SITE_BROKER_STATE_APPLY_H

#include "site/broker/state/session.h"

void sk_mqtt_entry_begin(sk_buffer *out, uint64_t attachment, uint64_t number); // steps follow
// A gathered entry may wait for those of other nodes (node/engine/hold.h). Marking returns the bytes that it has added.
size_t sk_mqtt_entry_mark_gathered(sk_buffer *entry);
bool sk_mqtt_entry_is_gathered(sk_slice entry);
// Of a whole entry: its messages and releases. Without any, 0 if it has only progress, and else 1.
uint32_t sk_mqtt_entry_writers(sk_slice entry);
// `entry`: what follows SK_ANSWER_PART. Replies OK, or an error if it does not count.
void sk_mqtt_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice entry, sk_reply *reply);
void sk_mqtt_advance(sk_keyspace *keyspace, size_t budget);
void sk_mqtt_gap(sk_keyspace *keyspace);     // redis/keyspace/gap.h
void sk_mqtt_finish(sk_mqtt_change *change); // in place of sk_mqtt_change_end, after messages or sessions have changed
uint64_t sk_mqtt_next_deadline(const sk_keyspace *keyspace); // UINT64_MAX: none
void sk_mqtt_check(const sk_keyspace *keyspace);             // aborts; O(n log n)

#endif
