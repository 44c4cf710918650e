// How far this site knows its scheduled backups: part of the system space's state, from level 6.
//
//   backup/CONNECTOR   a cluster's id, and the highest number that this cluster has adopted, in eight bytes
//
// A connector has a number adopted before it writes that backup. So a higher number in its store was written by a later
// state of this site than the present one. The record outlives its connector, as the files do. A restored or recovered
// site has its parent's record until it adopts a number, and so knows which of the parent's backups are newer than it.
#ifndef SK_NODE_CATALOGUE_BACKUPS_H
#define SK_NODE_CATALOGUE_BACKUPS_H

#include "redis/keyspace/data.h"

// Runs the entry BACKUP ADOPT connector number cluster. False: it is another command, and nothing was done.
bool sk_backups_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out);
// 0: none. A restored site has its parent's record, which does not count.
uint64_t sk_backups_adopted(const sk_keyspace *keyspace, sk_slice connector, sk_slice cluster);
// The record as it is. `cluster` is borrowed from the key space, and is empty if there is none.
uint64_t sk_backups_record(const sk_keyspace *keyspace, sk_slice connector, sk_slice *cluster);
// For a restore whose owner has passed newer backups over.
void sk_backups_forget(sk_keyspace *keyspace);

#endif
