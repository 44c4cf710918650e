// Makes a backup (wire/backup.h) from this node's memory and its files of history. All spaces are frozen in one
// instant, in O(1) each, and then serialized as the reader asks for more. Nothing is written to the node's disk.
//
//   CLUSTER   cluster id, node u32, wall time in ms u64, the catalogue (sized), the member table, the users
//   SPACE     id, position and epoch as varints, then a snapshot's head without sessions and seats. By ascending id
//   IMAGE*    pieces of that space's machine image
//
// The rest of this room works on a node that does not run: restore.h makes a new cluster from a backup, and salvage.h
// prepares a backup of a cluster that has lost its majority.
#ifndef SK_NODE_BACKUP_EXPORT_H
#define SK_NODE_BACKUP_EXPORT_H

#include "node/engine/engine.h"
#include "wire/backup.h"

typedef struct sk_export {
    sk_spaces *spaces; // NULL: none is under way. Zeroed is valid
    sk_buffer heads;   // the SPACE records still to come, each sized
    uint32_t chain;
    uint32_t space; // whose image is being read,
    bool in_space;  // if any

    bool may_lack_history; // the caller sets it: a run that cannot be read is no error, and stays a stub
    bool lacks_history;    // that has happened

    // For BACKUP. The frozen state takes memory as the live one changes, so a silent reader loses it.
    uint64_t client;
    sk_ns expires;
    uint64_t overtaken; // the client that had reserved it, and must not end it
} sk_export;

// Appends the beginning of a backup. Ends an earlier one.
void sk_export_begin(sk_export *backup, sk_spaces *spaces, sk_backup_choice choice, sk_buffer *out);
// After that: the images keep their stubs, so the backup is valid only beside this node's files of history.
void sk_export_keep_stubs(sk_export *backup);
// Appends the next record. 1: more follow; 0: that was the last; SK_ENOENT: a space has been dropped meanwhile;
// SK_EAGAIN: nothing was appended, since history is being read or readings are being synced; SK_EIO: history cannot be
// read, and `out` is the error's text.
int sk_export_next(sk_export *backup, sk_buffer *out);
void sk_export_end(sk_export *backup); // at any time

#endif
