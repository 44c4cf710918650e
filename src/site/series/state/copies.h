// Puts series into the trash (redis/keyspace/trash.h) before they lose data, and follows what becomes of them.
//
//     the copy       |=====================|
//     the series                      |====|======|
//                                          ^ changed_from
//
// Invariant: a copy, with the series' raw samples from `changed_from` on, has all that either has ever had. So the series
// frees none of those samples, although its retention hides them. Where that cannot be kept up, the copy is *overtaken*.
#ifndef SK_SITE_SERIES_STATE_COPIES_H
#define SK_SITE_SERIES_STATE_COPIES_H

#include "redis/keyspace/trash.h"
#include "site/series/format/batch.h"
#include "site/series/state/record.h"

// The bytes of a series' item.
typedef struct sk_series_note {
    uint64_t changed_from;
    uint64_t former_retention_ms, given_retention_ms;
    sk_slice former_resolutions;
    sk_slice unread; // of a copy: its UNREAD row (absences.h), if it had one
    bool is_overtaken;
    bool has_left; // a series with its key is another one
    bool is_new;   // it came after the policy of its deletion
} sk_series_note;

sk_series_note sk_series_note_of(const sk_trash_item *item); // borrows from it

enum sk_keeping { SK_KEEP_SETTINGS, SK_KEEP_SETTINGS_OF_NEW, SK_KEEP_COPY };

// Before the series at this key changes, or is removed. No writer is open. A deletion with the id 0 keeps nothing.
void sk_series_keep(sk_keyspace *keyspace, uint64_t id, sk_slice key, enum sk_keeping what,
                    uint64_t given_retention_ms);

static inline bool sk_retention_is_shorter(uint64_t retention_ms, uint64_t than_ms)
{
    return retention_ms && (!than_ms || retention_ms < than_ms);
}

// A copy if this retention, counted back from `latest`, hides samples. It reads no file.
enum sk_keeping sk_keeping_for(const sk_series *series, uint64_t retention_ms, uint64_t latest);
// Before the series is given this retention: by TS.ALTER, or by a link that has been changed.
void sk_series_note_retention(sk_keyspace *keyspace, sk_slice key, uint64_t retention_ms, uint64_t wall_ms);
void sk_series_note_link(sk_keyspace *keyspace, sk_slice key, const sk_batch_head *head, uint64_t wall_ms);
// Before TS.DEL takes this period from the series, and from the destinations of its rules. Returns the deletion.
uint64_t sk_series_note_period(sk_keyspace *keyspace, sk_slice key, sk_window period);
sk_window sk_deletion_period(const sk_deletion *deletion); // empty unless it is SK_BY_PERIOD

// ---- What happens to a series that may have copies ----

void sk_copies_note_writes(sk_keyspace *keyspace, sk_slice key, uint64_t from);       // before it frees anything
uint64_t sk_copies_limit_freeing(sk_keyspace *keyspace, sk_slice key, uint64_t time); // up to where it may free
void sk_copies_note_freed(sk_keyspace *keyspace, sk_slice key, uint64_t bytes);
// Its raw samples before this time no longer have all that was written.
void sk_copies_overtake(sk_keyspace *keyspace, sk_slice key, uint64_t time);
void sk_copies_note_entering(sk_keyspace *keyspace, sk_slice key, const sk_branch *series);
void sk_copies_note_leaving(sk_keyspace *keyspace, sk_slice key, const sk_branch *series);
// Before a full history drops its samples up to that time.
void sk_copies_note_dropping(sk_keyspace *keyspace, sk_slice key, uint64_t time);
void sk_copies_give_up(sk_keyspace *keyspace, sk_slice key); // they share its damaged runs

#endif
