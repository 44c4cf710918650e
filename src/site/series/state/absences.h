// When a series could not be heard (promql/reception.h). That is gathered from six records:
//
//     the registry's presence   the absence that lasts now, of the device in the label `device` and of its gateways
//     an ABSENCES row           a device's earlier ones, and its removal; from level 6 on
//     the row of another site   for its copies (origin.h): from when that site is overdue, or all uplinks that send the copy (senders.h)
//     the site's time           darkness (redis/keyspace/site_time.h)
//     the rules' table          that the owner has retired the series
//     an UNREAD row             in the series' own space: from a reading that is no number to the next sample; from level 6 on.
//                               A mergeable space has marks instead (merged_gaps.h)
//
// Darkness begins at the default space's last entry, but a series may have later samples from before the outage: their clock
// was ahead, or their space was written later. It reaches a few seconds by itself, and begins once more behind later ones. The
// space's own record says when its log ended, and a *mark* in the UNREAD row, which is a DARK absence of a millisecond, follows
// a sample that was further ahead of the log.
//
// None lies in the series, so a device's loss costs the same for any number of series in any space, and no retention takes it.
//
// A row is a list of a kind in a byte and two times of eight bytes. Invariants: the absences ascend and do not overlap,
// and only the last may be open. Of a device's, only a removal is. A full row makes one PATCHY absence of the two that span the least time.
#ifndef SK_SITE_SERIES_STATE_ABSENCES_H
#define SK_SITE_SERIES_STATE_ABSENCES_H

#include "promql/reception.h"
#include "redis/keyspace/site_time.h"
#include "site/series/state/events.h"

enum {
    SK_ABSENCES_MAX = 1024,
    SK_ABSENCE_DEVICES_MAX = 5
}; // These limit a device's absences, and the chain of a device and its gateways. They decide outcomes.

// ---- Writing, in the default space ----

void sk_absence_record(sk_keyspace *keyspace, sk_slice device, sk_absence absence); // Records a past absence.
void sk_absence_record_removal(sk_keyspace *keyspace, sk_slice device, int64_t now_ms);
void sk_absence_end_removal(sk_keyspace *keyspace, sk_slice device, int64_t now_ms); // the id is in use again
// A site's sender shows every few minutes that it is there. Once it returns, its backlog tells what has happened
// meanwhile, so no absence is kept of that time. True: it was overdue.
bool sk_absence_hear_site(sk_keyspace *keyspace, sk_slice site, int64_t now_ms);
// The site's time has stepped back. A site or an uplink that would have been heard in the future counts as heard now.
void sk_absence_step_back_sites(sk_keyspace *keyspace, uint64_t now_ms);

// In the series' own space. Only a value with the hold `change` needs it, since any other runs out.
void sk_absence_begin_unread(sk_keyspace *keyspace, sk_slice key, const sk_series *series, int64_t now_ms);
void sk_absence_end_unread(sk_keyspace *keyspace, const sk_series_event *event); // of ADDED or LATE
void sk_absence_note_ahead(sk_keyspace *keyspace, const sk_series_event *event); // likewise
// At an outage's entry, it marks the series whose last sample from before the outage lies beyond its beginning.
void sk_absence_mark_last_samples(sk_keyspace *keyspace, const sk_outage *outage);
// After its samples have moved (restamp.h), the times in `window` follow. An open absence ends at `read_ms`. If that is 0,
// it stays behind the newest sample.
void sk_absence_move_unread(sk_keyspace *keyspace, sk_slice key, sk_window window, int64_t step_ms, uint64_t read_ms);
// The site's time has stepped back. Open absences that would begin in the future begin now, or with their newest sample.
void sk_absence_step_back_unread(sk_keyspace *keyspace, uint64_t now_ms);
// Adds an absence that an import has brought. `sample_ms` is the time of the sample whose value it ends.
void sk_absence_insert_unread(sk_keyspace *keyspace, sk_slice key, sk_absence absence, uint64_t sample_ms);
// For a series that is renamed, copied or restored. A row may be empty, and may be borrowed from any table.
sk_slice sk_absence_unread_row(const sk_keyspace *keyspace, sk_slice key);
void sk_absence_put_unread_row(sk_keyspace *keyspace, sk_slice key, sk_slice row);
bool sk_absence_is_unread_row(sk_slice row); // It is not empty, and keeps the invariants.
// For a series that comes back from the trash with `row`, and joins the one that has its key now.
void sk_absence_join_unread_row(sk_keyspace *keyspace, sk_slice key, sk_slice row, uint64_t next_sample_ms);

// ---- Reading ----

// Nothing happens in the dark. So such a time was a guess of the site's, whose readings have since moved to their true times.
int64_t sk_absence_true_time(const sk_tree *record, int64_t time);

// When the series' open UNREAD absence began. 0: it has none.
uint64_t sk_absence_unread_since(const sk_keyspace *keyspace, sk_slice key);
// When its first UNREAD absence from `time` on began. INT64_MAX: there is none.
int64_t sk_absence_unread_from(const sk_keyspace *keyspace, sk_slice key, int64_t time);
void sk_absence_append_sites(const sk_keyspace *keyspace, sk_buffer *out);  // Appends each site's name after a blank.
sk_slice sk_absence_device_after(const sk_keyspace *keyspace, sk_slice id); // the next id with a row, or empty

// How much of the period lies in those absences of the device that have ended. A PATCHY one counts half.
uint64_t sk_absence_ms_within(const sk_keyspace *keyspace, sk_slice device, sk_time_period period);

// The records are borrowed until a space is written. Zeroed records have no absences.
typedef struct sk_absence_records {
    sk_tree rows, devices, time, rules, own_rows, own_time;
    sk_tree
        kept; // its periods of `kept_kind` are guessed in this space, though the default space has moved its readings
    enum sk_time_period_kind kept_kind;
    sk_slice (*find_absence)(const sk_tree *table, sk_slice id, sk_absence *present);
    uint64_t (*retired_since)(const sk_tree *table, sk_slice key, const sk_series *series);
    int64_t now_ms; // At this time it is judged whether a device has stayed away.
} sk_absence_records;

// For the series of the space `own`. `site` is the default space. Either may be NULL.
sk_absence_records sk_absence_records_of(const sk_keyspace *site, const sk_keyspace *own, int64_t now_ms);
// The same for an answer with notes. `own` is NULL if the space is mergeable.
sk_absence_records sk_absence_records_for_answer(const sk_keyspace *site, const sk_keyspace *own, int64_t now_ms);
// The first period that ends after `time_ms`, in which the space's readings have guessed times. False: there is none.
bool sk_absence_guess_after(const sk_absence_records *records, uint64_t time_ms, sk_time_period *out);
// Turns the records into a snapshot, in O(1). Release it before the spaces close.
void sk_absence_records_hold(sk_absence_records *records);
void sk_absence_records_release(sk_absence_records *records);

// The absences of one series. This borrows the records.
typedef struct sk_series_absences {
    const sk_absence_records *records;
    int64_t patience_ms, retired_ms;
    sk_absence of_site;      // For a copy, this is the absence of its site or of its senders.
    sk_slice marks, unread;  // its UNREAD row; the second is empty unless the hold is `change`
    const sk_series *merged; // in place of that, if it is in a mergeable space; borrowed
    size_t count;
    struct {
        sk_slice past;
        sk_absence present;
    } devices[SK_ABSENCE_DEVICES_MAX];
} sk_series_absences;

// `declared_ms` is the series' hold.
void sk_series_absences_init(sk_series_absences *absences, const sk_absence_records *records, sk_slice key,
                             const sk_series *series, int64_t declared_ms);
sk_reception sk_series_reception(const sk_series_absences *absences, int64_t time);

#endif
