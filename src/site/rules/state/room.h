// How far plain rules may take their space beyond its memory-max (docs/programming/spaces.md). Below that nothing here
// applies. From level 6 on a broad rule that reaches a bound leaves series without a track, has a SHORT row, and counts
// as failing. It scans again when there is room.
//
// Replicas ask this too, so it goes by the state alone.
#ifndef SK_SITE_RULES_STATE_ROOM_H
#define SK_SITE_RULES_STATE_ROOM_H

#include "site/rules/state/track.h"

#define SK_RULE_IS_SHORT \
    "watches only some of its series, since rules fill its space: select fewer, drop rules, or raise memory-max"

// Not every event of a series has a level, so a step notes in the state that the bounds apply.
void sk_rule_room_begin(sk_rule_editor *editor, unsigned level);

bool sk_rule_has_room_for_track(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level);
// `list` is FIRING, ABSENT or UNKNOWN. False: the track must be given up. To wait would hold up the ends of other alarms.
bool sk_rule_has_room_for_alarm(const sk_keyspace *keyspace, const sk_rule *rule, const sk_rule_track *track,
                                enum sk_rule_row_kind list);

void sk_rule_fall_short(sk_rule_editor *editor, const sk_rule *rule); // it leaves a series without a track
void sk_rule_give_up_track(sk_rule_editor *editor, const sk_rule *rule, sk_slice key);
bool sk_rule_is_short(const sk_keyspace *keyspace, const sk_rule *rule);
bool sk_rule_should_scan_again(const sk_keyspace *keyspace, const sk_rule *rule);
void sk_rule_scan_again(sk_rule_editor *editor,
                        const sk_rule *rule); // it stays short until a scan has left nothing out
void sk_rule_scan_end(sk_rule_editor *editor, const sk_rule *rule);

#endif
