// A *retired* series keeps its samples, but rules pass it by, and its alarms end as `dropped`.
//
// Its row holds the time of the sample that was its newest then. So a new reading revives it without any work. An
// UNREAD row, which says since when a series' readings have been no numbers, ends in the same way.
#ifndef SK_SITE_RULES_STATE_RETIRED_H
#define SK_SITE_RULES_STATE_RETIRED_H

#include "redis/keyspace/outage.h"
#include "site/rules/state/table.h"
#include "site/series/state/events.h"

// These give a wall time. 0: the series is not so.
uint64_t sk_series_retired_since(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);
uint64_t sk_series_retired_in(const sk_tree *table, sk_slice key, const sk_series *series);
// `keyspace` is NULL for a series of a mergeable space.
uint64_t sk_series_unread_since(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);

// False: it was retired already. `key` is not borrowed from the table.
bool sk_series_retire(sk_rule_editor *editor, sk_slice key, const sk_series *series, uint64_t now_ms);
void sk_series_retire_device(sk_rule_editor *editor, sk_slice device, uint64_t now_ms);   // by their label `device`
void sk_series_revive_device(sk_rule_editor *editor, sk_slice device, uint64_t since_ms); // those retired since then
void sk_series_note_unread(sk_rule_editor *editor, sk_slice key, const sk_series *series, uint64_t now_ms);
// A sample has come that is not the newest, as each does behind one from a clock that was ahead. It ends older marks.
void sk_series_note_late(sk_rule_editor *editor, sk_slice key, const sk_series *series, uint64_t time);
// Samples that only move (restamp.h) end no mark, but their successor does. The first takes each event with a step, and
// the second moves the times.
void sk_series_marks_follow_move(sk_rule_editor *editor, const sk_series_event *event);
void sk_series_marks_follow_outage(sk_rule_editor *editor, const sk_outage *outage);
void sk_series_forget_marks(sk_rule_editor *editor, sk_slice key); // the series goes
void sk_series_forget_all_marks(sk_rule_editor *editor);

#endif
