// skeind restore and skeind recover (docs/manual/recovery.md). Recovering makes a backup of the directory, and restores that.
//
// The file `restoring` exists while the directory is between two clusters. A node does not start then, and a restore
// may be repeated. The old cluster's files are moved to lost/, never deleted. A recovery writes the name of its backup
// into that file, and goes on from there when it is repeated.
//
// With --for-setup, the output begins with `key = value` lines and an empty one, and lacks the advice on steps that
// skein setup takes itself. A recovery then renames `restoring` to `recovered`, which the set-up removes (setup.h).
//
// With --served, a recovery asks on standard input which logins have ended (ended_logins.h).
//
// The backup of a recovery has stubs in place of history, whose files stay where they are. So it needs no room for a
// second copy, and works although some of them are lost.
#ifndef SK_DAEMON_RECOVER_H
#define SK_DAEMON_RECOVER_H

#include "base/log.h"
#include "daemon/options.h"

// They print what they did, or what went wrong, and return the exit status.
int sk_run_restore_backup(const sk_options *options, sk_log_sink *log);
int sk_run_recover(const sk_options *options, sk_log_sink *log);
bool sk_restore_is_unfinished(sk_disk *disk);

#endif
