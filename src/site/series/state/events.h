// The one place where other parts of a space's state learn what happens to its series, inside the entry that does it.
// A part listens with sk_series_hooks in its row. It may read `series` and change the key space's metadata, but no key.
#ifndef SK_SITE_SERIES_STATE_EVENTS_H
#define SK_SITE_SERIES_STATE_EVENTS_H

#include "promql/reception.h"
#include "site/series/format/deleted_periods.h"
#include "site/series/state/series.h"

enum sk_series_event_kind {
    SK_SERIES_APPEARED, // it was created, restored, copied or renamed to this key, or has got other labels
    SK_SERIES_ADDED,    // `count` samples from `from` to `to`, each newer than all before it
    SK_SERIES_LATE,     // `count` samples from `from` to `to` that were not the newest, or changed a value
    SK_SERIES_REMOVING, // retention or TS.DEL is about to take what is from `from` to `to`; it can still be read
    SK_SERIES_RETURNED, // what a wrong clock had put beyond retention, from `from` to `to`, can be read again
    SK_SERIES_DROPPING, // the key is about to be deleted, expired, evicted, overwritten or renamed
    SK_SERIES_ASKING,   // nothing happens: who has samples of it still to send lowers `*unsent` to the first one's time
    SK_SERIES_UNREADABLE, // a reading has come at `wall_ms` that is no number, and so gives no sample; from level 5 on
};

enum { SK_SERIES_LISTED_MAX = 128, SK_SERIES_OLD_MS = 60 * 1000 };

typedef struct sk_series_event {
    enum sk_series_event_kind kind;
    sk_slice key;
    const sk_series *series;
    uint64_t from, to; // both included
    uint64_t count;

    // Of ADDED and LATE.
    uint64_t wall_ms;
    unsigned level;         // of the entry; 0 for deferred work, which also has no `wall_ms`
    bool are_first;         // of ADDED: the series had no samples
    bool is_history;        // see batch.h
    bool has_arrival_times; // Skein chose them: the samples are readings, however late
    bool is_linked;         // a link or the registry has made them, and no client has written them
    const sk_sample *list;  // of LATE: the first of them that replaced no other, as they came
    size_t listed;

    struct sk_series_handle *handle; // of the series (handle.h), or NULL

    // Not 0: the samples only move by so much (restamp.h). That is told as REMOVING, and then as ADDED or LATE.
    int64_t step_ms;

    uint64_t *unsent; // of ASKING
} sk_series_event;

void sk_series_tell(sk_keyspace *keyspace, const sk_series_event *event);
void sk_series_settle(sk_keyspace *keyspace); // calls that hook
void sk_series_tell_correction(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
void sk_series_tell_description(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
void sk_series_tell_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                             uint64_t wall_ms);
void sk_series_tell_edit(sk_keyspace *keyspace, sk_slice key, sk_slice former_labels);
void sk_series_tell_rename(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series);

// What the registry's table says of a device (device_labels.h). False: it has no such device.
enum sk_device_label { SK_DEVICE_LABEL_KIND, SK_DEVICE_LABEL_NAME, SK_DEVICE_LABEL_PLACE, SK_DEVICE_LABEL_COUNT };
typedef bool sk_device_labels_finder(const sk_tree *table, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT]);
// Moves `id`, which begins empty, to the next device that may have this value. False: there is none. `count`, unless it is
// NULL, gets the number of all such devices.
typedef bool sk_device_lister(const sk_tree *table, enum sk_device_label label, sk_slice value, sk_slice *id,
                              uint64_t *count);

struct sk_command_call;

// Any may be NULL.
typedef struct sk_series_hooks {
    void (*hear)(sk_keyspace *keyspace, const sk_series_event *event);
    // Also, of ADDED and LATE, if a sample is LATE, ahead or older than SK_SERIES_OLD_MS, even for a part without state.
    void (*hear_old)(sk_keyspace *keyspace, const sk_series_event *event);
    // While the key space `is_appending`, a part may put off what all samples do to one row. Now it must write that.
    void (*settle)(sk_keyspace *keyspace);
    sk_device_labels_finder *find_device;
    sk_device_lister *list_devices;
    // Its device has got another kind, name or place. From level 6 on.
    void (*reselect)(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
    // It has got another offset or scale, or a range in which its newest reading has become valid.
    void (*correct)(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
    void (*redescribe)(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms); // in any field
    // TS.DEL has taken readings of this period, which was told as REMOVING before. From level 6 on.
    void (*deleted)(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                    uint64_t wall_ms);
    // TS.ALTER has replaced its labels, which was told as APPEARED before. From level 6 on.
    void (*edited)(sk_keyspace *keyspace, sk_slice key, sk_slice former_labels);
    // It has APPEARED at `to`, and the last event was its DROPPING at `from`.
    void (*rename)(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series);
    // TS.UNDO: brings back what the part has put into this deletion. Replies [key, why] for each that stays, and returns
    // their number. It is called even if the part has no state.
    size_t (*undo)(struct sk_command_call *call, uint64_t deletion);
    bool (*forwards)(const sk_keyspace *keyspace, sk_slice key, const sk_series *series); // an uplink selects it
    // True: the series must not end yet (ending.h).
    bool (*needs)(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);
    bool (*keeps_device)(const sk_keyspace *keyspace, sk_slice id); // it is registered, and not merely announced
    // These two read their part's table, for absences.h. The first returns the device's gateway, or nothing.
    sk_slice (*find_absence)(const sk_tree *table, sk_slice id, sk_absence *present);
    uint64_t (*retired_since)(const sk_tree *table, sk_slice key, const sk_series *series); // 0: it is not
} sk_series_hooks;

// The time of the series' newest sample before the event. 0: it had none.
uint64_t sk_series_newest_before(const sk_series_event *event);

#endif
