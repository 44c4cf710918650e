// Fetches the records of one backup (wire/backup.h) from a running site. A node has no copy of some primary and pbft
// spaces. Each of those comes from a node that holds it, and all *sources* are merged by the spaces' ids.
#ifndef SK_KIT_BACKUP_FETCH_H
#define SK_KIT_BACKUP_FETCH_H

#include "kit/server.h"
#include "wire/backup.h"

enum { SK_BACKUP_LACK_SIZE = 320 };

// Gets the records one at a time. It stops the backup by failing `node`.
typedef void sk_backup_sink(sk_server *node, void *context, sk_slice record);

// The caller sets the first four fields, and zeroes the rest. A failure is `node`'s.
typedef struct sk_backup_fetcher {
    sk_server *node; // must be open
    sk_backup_choice choice;
    bool is_stale; // the node does not catch up first, and no other is asked
    bool may_lack; // a space that is out of reach, or history that cannot be read, is left out. It needs level 6
    char lack[SK_BACKUP_LACK_SIZE]; // the first thing left out, in words; empty: the backup is complete

    // private
    struct backup_source *sources; // `node` is the first
    size_t count;
    bool has_asked_for_peers;
    sk_tls *tls;
    char authority[SK_TLS_FINGERPRINT_MAX];
    sk_ns greeted_at;
} sk_backup_fetcher;

void sk_backup_fetch(sk_backup_fetcher *fetcher, sk_backup_sink *sink, void *context);
// For a sink that takes long, to be called often: a node ends the backup of a reader that is silent for a minute.
void sk_backup_keep_alive(sk_backup_fetcher *fetcher);
// In place of a fetch: only sets `lack` to what a backup would lack now, or fails for a space that it may not lack.
void sk_backup_foresee(sk_backup_fetcher *fetcher);

#endif
