#include "site/rules/state/room.h"

#include "site/rules/state/index.h"
#include "site/rules/state/truth.h"
#include "site/series/state/share.h"

// All numbers in this file decide outcomes.
enum { FEW = 16 };                   // so many tracks, and alarms of each kind, are refused to no rule
enum { WAITS = 1, SCANS_AGAIN = 2 }; // the number of a SHORT row

// In sixteenths of memory-max. The first leaves room for the tracks of the last series that the space has admitted.
// A track grows by a third while it has work, which must not use up the room for alarms.
enum { TRACKS_END = 17, VITAL_TRACKS_END = 20, ALARMS_END = 24, VITAL_ALARMS_END = 28 };

_Static_assert((int)SK_RULE_ROW_BOUNDED == (int)SK_RULES_ARE_BOUNDED, "the reserve reads this row");

#define SHORT_ROW(rule) SK_RULE_ROW(SHORT, .id = (rule)->id)
#define SCAN_ROW(rule)  SK_RULE_ROW(SCAN, .id = (rule)->id)

static bool has_begun(const sk_keyspace *keyspace)
{
    return sk_rule_row_exists(keyspace, SK_RULE_ROW(BOUNDED, .id = 0));
}

void sk_rule_room_begin(sk_rule_editor *editor, unsigned level)
{
    if (level >= SK_LEVEL_6 && !has_begun(editor->keyspace))
        sk_rule_row_put(editor, SK_RULE_ROW(BOUNDED, .id = 0), (sk_slice){0}, 0);
}

// ---- The bounds ----

// Where other data has filled the space, rules are not held to any bound.
static bool is_within(const sk_keyspace *keyspace, uint64_t sixteenths, uint64_t more)
{
    uint64_t max = keyspace->limits.memory_max, used = sk_keyspace_bytes(keyspace) + more;
    return !max || used / sixteenths <= max / 16 || sk_rule_table(keyspace)->bytes + more <= used / 3;
}

static bool is_vital(const sk_rule *rule)
{
    return rule->severity == SK_SEVERITY_CRITICAL || rule->texts[SK_RULE_DEVICE].size;
}

static uint64_t count_of(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_rule_row_kind kind)
{
    return sk_rule_row_count(keyspace, &(sk_rule_row){.kind = kind, .id = rule->id});
}

static bool tracks_fit(const sk_keyspace *keyspace, const sk_rule *rule, uint64_t more)
{
    return is_within(keyspace, is_vital(rule) ? VITAL_TRACKS_END : TRACKS_END, more) ||
           count_of(keyspace, rule, SK_RULE_ROW_TRACK) < FEW;
}

bool sk_rule_has_room_for_track(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level)
{
    return tracks_fit(keyspace, rule, 0) || (level < SK_LEVEL_6 && !has_begun(keyspace));
}

bool sk_rule_has_room_for_alarm(const sk_keyspace *keyspace, const sk_rule *rule, const sk_rule_track *track,
                                enum sk_rule_row_kind list)
{
    if (!rule->severity || rule->texts[SK_RULE_DEVICE].size) return true;
    if (is_within(keyspace, is_vital(rule) ? VITAL_ALARMS_END : ALARMS_END, 0) || !has_begun(keyspace)) return true;
    if (track->flags & (SK_TRACK_FIRING | SK_TRACK_ABSENT)) return true; // it needs its track to end that alarm
    return count_of(keyspace, rule, SK_RULE_ROW_TRACK) <= FEW || count_of(keyspace, rule, list) < FEW;
}

// ---- A rule that is short ----

// T1 and T2 of truth.h.
static void set_short(sk_rule_editor *editor, const sk_rule *rule, uint64_t number)
{
    if (sk_rule_row_number(editor->keyspace, SHORT_ROW(rule)) == number) return;
    (void)sk_rule_unsettle(editor, rule->id, SK_BY_DEFINITION);
    if (number) sk_rule_row_put(editor, SHORT_ROW(rule), (sk_slice){0}, number);
    else sk_rule_row_remove(editor, SHORT_ROW(rule));
    sk_rule_stamp_change_for(editor, rule->id, SK_LEVEL_6);
}

void sk_rule_fall_short(sk_rule_editor *editor, const sk_rule *rule)
{
    set_short(editor, rule, WAITS);
}

void sk_rule_give_up_track(sk_rule_editor *editor, const sk_rule *rule, sk_slice key)
{
    sk_rule_track_put(editor, rule->id, key, NULL);
    sk_rule_fall_short(editor, rule);
}

bool sk_rule_is_short(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return sk_rule_row_exists(keyspace, SHORT_ROW(rule));
}

// The rule waits for some room to spare, or each few bytes that come free would cost a scan.
bool sk_rule_should_scan_again(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return sk_rule_is_short(keyspace, rule) && !sk_rule_row_exists(keyspace, SCAN_ROW(rule)) &&
           tracks_fit(keyspace, rule, keyspace->limits.memory_max / 16);
}

void sk_rule_scan_again(sk_rule_editor *editor, const sk_rule *rule)
{
    set_short(editor, rule, SCANS_AGAIN);
    sk_rule_row_put(editor, SCAN_ROW(rule), (sk_slice){0}, 0);
    sk_rule_index_define(editor, rule, false);
}

void sk_rule_scan_end(sk_rule_editor *editor, const sk_rule *rule)
{
    sk_rule_row_remove(editor, SCAN_ROW(rule));
    sk_rule_index_scanned(editor, rule);
    if (sk_rule_row_number(editor->keyspace, SHORT_ROW(rule)) == SCANS_AGAIN) set_short(editor, rule, 0);
}
