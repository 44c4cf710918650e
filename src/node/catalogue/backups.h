// How far this site knows its scheduled backups: part of the system space's state, from level 6.
//
//   backup/CONNECTOR   a cluster's id, and the highest number that this cluster has adopted, in eight bytes
//   backups-disowned   the boot of the last BACKUP DISOWN, so that a repeated entry does nothing
//
// A connector has a number adopted before it writes that backup. So a higher number in its store was written by a later
// state of this site than the present one. The record outlives its connector, as the files do. A restored or recovered
// site has its parent's record until it adopts a number, and so knows which of the parent's backups are newer than it.
#ifndef SK_NODE_CATALOGUE_BACKUPS_H
#define SK_NODE_CATALOGUE_BACKUPS_H

#include "redis/keyspace/data.h"

// Runs BACKUP ADOPT connector number cluster, or BACKUP DISOWN boot. False: it is another entry, and nothing was done.
bool sk_backups_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out);
// Returns the adopted number, or 0. A restored site has its parent's record, which does not count.
uint64_t sk_backups_adopted(const sk_keyspace *keyspace, sk_slice connector, sk_slice cluster);
// The record as it is. `cluster` is borrowed from the key space, and is empty if there is none.
uint64_t sk_backups_record(const sk_keyspace *keyspace, sk_slice connector, sk_slice *cluster);
// For a restore whose owner has passed newer backups over.
void sk_backups_forget(sk_keyspace *keyspace);
// The entry of a start that has lost data. It sets every number to 0, so that all backups are newer than the site.
void sk_backups_write_disown(sk_buffer *out, uint64_t boot);
bool sk_backups_are_disowned(const sk_keyspace *keyspace, uint64_t boot); // that entry has been applied

#endif
