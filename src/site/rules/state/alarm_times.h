// What the confirmation of the site's time (redis/keyspace/site_time.h) does to alarms that were raised under the guess.
//
// Where readings move, so do the times of open alarms, of their news, and of the events in the rules' streams. An entry
// keeps its ID, by which readers know their place, and gets the field `at` with the time that the ID should have had.
// Where readings stay, each event gets the field `note`. A time that a device has brought stays with its reading.
#ifndef SK_SITE_RULES_STATE_ALARM_TIMES_H
#define SK_SITE_RULES_STATE_ALARM_TIMES_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/outage.h"

// Call it before the series have moved their readings, while they still know whose times those are.
void sk_alarm_times_follow_outage(sk_keyspace *keyspace, const sk_outage *outage);
const char *sk_alarm_time_note(const sk_keyspace *keyspace, uint64_t time_ms); // NULL: that time is no guess
// Whether a new entry of this stream would get an ID in the future, and so needs the field `at`.
bool sk_event_ids_are_ahead(const sk_keyspace *keyspace, sk_slice stream, uint64_t now_ms);
// What becomes of a time that was taken from the site's clock, when a guess is confirmed.
uint64_t sk_confirmed_time(const sk_outage *outage, uint64_t time_ms);

#endif
