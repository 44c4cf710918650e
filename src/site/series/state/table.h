// The rows that series keep in a metadata table: policies (policy.h), and the work that they and a full history leave
// to later entries. A row's name is its kind in a byte, and then:
//
//     MIGRATE   a series' key                    -> nothing                           its tiers are to become buckets
//     ORPHAN    a tier's key                     -> nothing                           its raw series may have gone
//     REVIEW    a series' key                    -> whether to prune; wall time       its policy is to be applied
//     SCAN      a policy's name                  -> whether to prune, last key; wall time. Without a name: of the migration
//     RELEASE   the space's clock, a series' key -> nothing; wall time then           the end of a HOLD
//     ABSENCES  a device's id                    -> see absences.h; from level 6 on
//     REMOVED   a device's id                    -> see removed_devices.h; from level 6 on
//     RECEIPT   another site's uplink            -> see receipts.h; from level 6 on
//     HEARD     another site's name              -> see senders.h; from level 6 on
//     SENDERS   a series' key                    -> see senders.h; from level 6 on
//     DELETED   a series' key                    -> nothing                           see deleted.h (level 6)
//     BUCKETS   nothing                          -> nothing                           policies make buckets (level 5)
//     KNOWN_TIME  nothing                        -> nothing                           see known_time.h (level 6)
//     ENDING    nothing                          -> see ending.c; from level 5 on
//     GUESSED   a series' key                    -> see restamp.c; from level 6 on
//     UNORDERED a series' key                    -> a first time; the end             see restamp.h (level 6)
//     BEHIND    a series' key                    -> a first time; the last            see wrong_date.h (level 6)
//     LAST_DELETED  a series' key                -> a reading; the time of its deletion  see last_deleted.h (level 6)
//     UNREAD    a series' key                    -> see absences.h; from level 6 on
//     AHEAD     a series' key                    -> see absences.c; from level 6 on
//     HOLD      a series' key                    -> nothing; that clock               an import suspends RAW
//     DESCRIPTION  a pattern                     -> the owner's fields for new series (patterns.h); from level 5 on
//     POLICY    a policy's name                  -> its settings; the series that its scan has found
//     SKIPPED   a policy's name                  -> the last series that it could not be applied to; their number
//     STAMP     a series' key                    -> see stamps.c; from level 6 on
//     DOUBTED   a series' key                    -> nothing                           a held danger (stamps.h)
//     WEIGHT    an account's hash, or nothing    -> see wide_accounts.h; from level 6 on
//     EXCESS    a resource in a byte, an account -> an example; the space's clock. See excess.h; from level 5 on
//     DROPPING  nothing                          -> see drop_oldest.c and redis/keyspace/data.h
//
// Work comes first and in the order in which it is done, so the first row shows whether there is any. There are at most
// fifteen rows for each series.
#ifndef SK_SITE_SERIES_STATE_TABLE_H
#define SK_SITE_SERIES_STATE_TABLE_H

#include "redis/keyspace/data.h"

// The numbers are stored.
enum sk_series_row_kind {
    SK_SERIES_ROW_MIGRATE = 0,
    SK_SERIES_ROW_ORPHAN = 1,
    SK_SERIES_ROW_REVIEW = 2,
    SK_SERIES_ROW_SCAN = 3,
    SK_SERIES_ROW_RELEASE = 4,
    SK_SERIES_ROW_ABSENCES = 'A',
    SK_SERIES_ROW_BEHIND = 'B',
    SK_SERIES_ROW_DOUBTED = 'D',
    SK_SERIES_ROW_HEARD = 'H',
    SK_SERIES_ROW_LAST_DELETED = 'L',
    SK_SERIES_ROW_REMOVED = 'R',
    SK_SERIES_ROW_SENDERS = 'S',
    SK_SERIES_ROW_RECEIPT = 'U',
    SK_SERIES_ROW_DELETED = 'X',
    SK_SERIES_ROW_AHEAD = 'a',
    SK_SERIES_ROW_DESCRIPTION = 'd',
    SK_SERIES_ROW_BUCKETS = 'b',
    SK_SERIES_ROW_ENDING = 'e',
    SK_SERIES_ROW_GUESSED = 'g',
    SK_SERIES_ROW_HOLD = 'h',
    SK_SERIES_ROW_KNOWN_TIME = 'k',
    SK_SERIES_ROW_UNREAD = 'n',
    SK_SERIES_ROW_POLICY = 'p',
    SK_SERIES_ROW_SKIPPED = 's',
    SK_SERIES_ROW_STAMP = 't',
    SK_SERIES_ROW_UNORDERED = 'u',
    SK_SERIES_ROW_WEIGHT = 'w',
    SK_SERIES_ROW_EXCESS = 'x',
    SK_SERIES_ROW_DROPPING = 'z', // SK_HISTORY_ROW
};

static inline const sk_tree *sk_series_table(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_SERIES];
}

bool sk_series_row_get(const sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name, sk_value *out);
// These two also read a snapshot of the table. The bytes are empty if there is no such row.
bool sk_series_row_find(const sk_tree *table, enum sk_series_row_kind kind, sk_slice name, sk_value *out);
sk_slice sk_series_row_bytes(const sk_tree *table, enum sk_series_row_kind kind, sk_slice name);
// `name` may be borrowed from the table; `bytes` may not.
void sk_series_row_put(sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name, sk_slice bytes,
                       uint64_t number);
void sk_series_row_remove(sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name);
// The rows of one kind by their names, from index 0 on. False: there are no more.
bool sk_series_row_at(const sk_keyspace *keyspace, enum sk_series_row_kind kind, uint64_t index, sk_slice *name,
                      sk_value *out);

#endif
