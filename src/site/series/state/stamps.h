// Tells a measurement from a repetition, for readings that a gateway has stamped with the time at which it last heard
// their device. From level 6 on. A series remembers the stamp of its last reading, and stamps are compared with each
// other, so the gateway needs no clock in common with the site.
//
//     a newer stamp     a reading
//     the same stamp    a reading if the value has changed, as when the gateway's own timer ends an occupancy
//     an older stamp    no reading: it is a message that was sent again, or a state from before a crash
//
// Each message belongs to a *run* of its gateway, which lasts from one "online" to the next. Runs are only ever compared
// for equality. A new run may be a restart or just a new connection.
//
// A clock may have been set back. So an older stamp counts if the remembered one was in the future and this one is not,
// or if it has never come: a series remembers the stamps of its last minutes, and no older message is sent again. But a
// saved state may have any stamp. A gateway that saves states begins each run by repeating them, so there only another
// stamp than the run's first shows that it has heard more.
//
// For a danger, such as a leak, a mistake must fall on the safe side:
//   D1  Its beginning is a reading, whatever its stamp is.
//   D2  The gateway may have begun its run with a saved state, which it sends under new stamps too. So an end that is the
//       run's first word of the series counts only if the gateway has had its time to repeat such a state (`forgets`),
//       and the stamp is newer. Otherwise the danger is *held*: no end from the gateway counts.
//   D3  The site may have missed an end if the danger is held, if its value has been unknown, or if the gateway has
//       begun another run. Then the next report of the danger may be of a new one, whatever its stamp is. So it *renews*
//       the old one: the rules fire again, and a hold ends. A run in which the gateway repeats the last reading, and
//       cannot have saved it, has hidden no end.
//   D4  A sample without a stamp, which is a person's, ends the danger at any time. A repetition does not bring it back.
//   D5  A report with the very stamp of one of the last readings, in the same run, was sent again and means nothing.
//   D6  An end that comes before the gateway's "online" is *early*: it was under way in an outage, and the gateway may
//       have dropped a newer report of the danger since. So it is not stored, and the series *awaits* the gateway's next
//       word after "online". That ends or renews the danger. If the device is lost before then, D2 applies again, since
//       the word may come from another process.
#ifndef SK_SITE_SERIES_STATE_STAMPS_H
#define SK_SITE_SERIES_STATE_STAMPS_H

#include "site/series/format/batch.h"
#include "site/series/state/writer.h"

// They decide outcomes.
enum {
    SK_STAMP_AHEAD_MS = 5000,           // a stamp that is further ahead of its arrival is in the future
    SK_STAMP_RESENT_MS = 5 * 60 * 1000, // no connection lasts so long without acknowledgements
};

enum { SK_STAMP_NO_RUN = 1 }; // the run of a device whose gateway is not known to have said "online"

#define SK_STAMP_EARLY ((uint64_t)1 << 61) // D6. It is added to the run that is given to sk_stamp_admit.

sk_batch_stamp sk_stamp_of_series(const sk_keyspace *keyspace, sk_slice key); // zeroed: it has none
// Returns 0 if the newest reading has no stamp, since the gateway no longer sends stamps.
uint64_t sk_stamp_of_newest(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);
// The time of the report that has last renewed its danger. 0: none has, or the danger is over.
uint64_t sk_stamp_renewed_ms(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);
// The series whose dangers are held, or were until a person ended them. False: there are no more.
bool sk_stamp_held_at(const sk_keyspace *keyspace, uint64_t index, sk_slice *key);
// Whether the sample, which has the time of its arrival, is to be stored. Then the series takes its stamp.
bool sk_stamp_admit(sk_series_writer *writer, sk_batch_stamp stamp, sk_sample sample);
void sk_stamp_note_gap(sk_keyspace *keyspace, sk_slice key);      // its value is unknown; only a danger remembers that
void sk_stamp_stop_awaiting(sk_keyspace *keyspace, sk_slice key); // D6
// For a danger that is on: whether it may be over, for all that its gateway, now in this run, has said.
bool sk_stamp_is_doubted(const sk_keyspace *keyspace, sk_slice key, uint64_t run);
void sk_stamp_forget(sk_keyspace *keyspace, sk_slice key);

#endif
