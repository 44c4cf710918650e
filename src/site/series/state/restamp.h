// Gives the readings that the site has stamped under a guess or a date ahead their true times (redis/keyspace/site_time.h).
//
// While a guess or a leap is young, each series that is written notes which of its times the site has chosen, and which its writers
// have brought. The confirming entry moves the former, all at once, so that no rule or query sees the site half moved.
// Readings stay, and their period counts as guessed, where both kinds of times lie among each other.
#ifndef SK_SITE_SERIES_STATE_RESTAMP_H
#define SK_SITE_SERIES_STATE_RESTAMP_H

#include "redis/keyspace/outage.h"
#include "site/series/state/writer.h"

// The time of arrival that a node has given a reading, corrected if the confirmation has overtaken that reading.
uint64_t sk_restamp_arrival(const sk_outage *latest, const sk_series_writer *writer, uint64_t time);
// After a sample was put at or after sk_time_movable_from. `is_stamped`: the site has chosen its time.
void sk_restamp_note(const sk_series_writer *writer, uint64_t time, bool is_stamped);
// Whether a time that was taken from the series' readings stays, since its writers have brought such times.
bool sk_restamp_keeps(const sk_keyspace *keyspace, sk_slice key, uint64_t time);
// After a step back it also shows the samples that the wrong date has hidden.
void sk_restamp_outage(sk_keyspace *keyspace, const sk_outage *outage);

#endif
