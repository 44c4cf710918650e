// Keeps the values that a writer with an old date has replaced after a power cut.
//
// A board without a clock battery boots with the date that it last saved, so a writer that stamps on a grid uses its times
// again. A correction looks the same and must take effect. So the value is replaced, its minute gets the note of a guess,
// and the former value goes to the trash (redis/keyspace/trash.h), where the owner decides. Each cut has one deletion:
//
//     SK_ITEM_PIECE    sized key, time    the former value; the one that has last replaced it
//
// A copy of the series (copies.h) would not do, since its undoing keeps all later writes.
#ifndef SK_SITE_SERIES_STATE_OVERWRITTEN_H
#define SK_SITE_SERIES_STATE_OVERWRITTEN_H

#include "redis/keyspace/outage.h"
#include "site/series/state/writer.h"

// Call this before putting a sample whose writer has dated it before the latest outage.
void sk_overwritten_keep(const sk_outage *latest, sk_series_writer *writer, sk_sample sample);
// How many such values a deletion has. Unless that is 0, `first` borrows the key of one.
uint64_t sk_overwritten_count(const sk_keyspace *keyspace, uint64_t id, sk_slice *first);
// Returns the id of the newest deletion that has overwritten values, or 0.
uint64_t sk_overwritten_newest(const sk_keyspace *keyspace, sk_slice *first);
// TS.UNDO of such a deletion, with its reply.
void sk_overwritten_undo(struct sk_command_call *call, uint64_t id, uint64_t skipped, bool forces);

#endif
