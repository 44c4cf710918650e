// Keeps a small file beside the backups that says which logins have ended, so that a restore revives none.
//
// The file has the logins that were live when it was written. One that the node no longer lists has ended, and one
// that it lists again, as after `skein undo`, has not. Each change makes a new file, PREFIX KEY-NUMBER.logins, and the
// one before it stays in case the store loses power.
//
// Invariants
//   E1  The live logins are written before each backup, so the end of any login in a backup is noticed.
//   E2  Nothing is written from a state that is older than the file's, so a node that lags revives nothing.
//   E3  Damage revives nothing. What is back after a start that lost writes stays ended, until it goes and comes again.
#ifndef SK_CONNECTORS_BACKUP_ENDINGS_H
#define SK_CONNECTORS_BACKUP_ENDINGS_H

#include "connectors/backup/archive.h"
#include "connectors/backup/endings_file.h"
#include "kit/server.h"

// Start with the struct zeroed.
typedef struct sk_endings {
    const sk_archive *archive; // NULL until the first sk_endings_save
    sk_server node;
    bool has_level;
    uint64_t stamp;         // the stamp of the node's logins when they were last handled
    sk_endings_file stored; // as last read or written
} sk_endings;

// Brings the file up to date, unless the node cannot tell or is below level 6. The archive must have its key.
// False: see the store's `why`.
bool sk_endings_save(sk_endings *endings, const sk_archive *archive);
// Waits until the deadline, and writes the file whenever a login ends. False: it returns early, as the store has failed.
bool sk_endings_watch(sk_endings *endings, sk_ns deadline);
void sk_endings_deinit(sk_endings *endings);

// What a restore finds.
typedef struct sk_found_endings {
    bool has_own; // the backup's connector has left a file that reaches back to it
    sk_buffer set;
    uint64_t time_s;  // all these logins had ended by then, even by a clock that was ahead
    sk_buffer unread; // a line for each file that may matter, but is damaged or has another passphrase
} sk_found_endings;

// Reads the file of the archive's connector, and those that the site's other connectors and clusters have written since
// the backup. Needs the archive's salt too. False: see the store's `why`.
// `data` is NULL, or the place of a state of the archive's cluster. A file that is no newer ends nothing in that state: its
// connector has gone on elsewhere, and the owner may have given a login back since.
bool sk_endings_find(const sk_archive *archive, uint64_t backup_time_s, const sk_endings_place *data,
                     sk_found_endings *out);

#endif
