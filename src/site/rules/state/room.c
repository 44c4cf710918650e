#include "site/rules/state/room.h"

#include "base/numbers.h"
#include "redis/keyspace/eviction.h"
#include "site/rules/state/index.h"
#include "site/rules/state/truth.h"

// All numbers in this file decide outcomes.
enum { FEW_TRACKS = 16, FEW_ALARMS = 4 }; // so many are refused to no rule
enum { WAITS = 1, SCANS_AGAIN = 2 };      // the number of a SHORT row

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

// The rules may take one `part` of the space however full it is, and else so many `times` what is free.
typedef struct rules_bound {
    uint64_t part, times;
} rules_bound;

// A track grows by a third while it has work, so the first leaves room for all to have some.
static const rules_bound ordinary = {16, 3}, utmost = {4, 7};

static bool is_within(const sk_keyspace *keyspace, rules_bound bound, uint64_t more)
{
    uint64_t max = keyspace->limits.memory_max, taken = sk_rule_table(keyspace)->bytes + more;
    if (!max || taken <= max / bound.part) return true;
    // A space that evicts keys is meant to be full.
    uint64_t used = sk_eviction_makes_room(keyspace) ? taken : sk_keyspace_bytes(keyspace) + more;
    return taken / bound.times <= sk_minus(max, used);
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
    return is_within(keyspace, is_vital(rule) ? utmost : ordinary, more);
}

bool sk_rule_has_room_for_track(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level)
{
    return tracks_fit(keyspace, rule, 0) || (level < SK_LEVEL_6 && !has_begun(keyspace)) ||
           count_of(keyspace, rule, SK_RULE_ROW_TRACK) < FEW_TRACKS;
}

bool sk_rule_has_room_for_alarm(const sk_keyspace *keyspace, const sk_rule *rule, const sk_rule_track *track,
                                enum sk_rule_row_kind list)
{
    if (!rule->severity || is_vital(rule) || is_within(keyspace, utmost, 0) || !has_begun(keyspace)) return true;
    if (track->flags & (SK_TRACK_FIRING | SK_TRACK_ABSENT)) return true; // it needs its track to end that alarm
    bool is_narrow = count_of(keyspace, rule, SK_RULE_ROW_TRACK) <= FEW_TRACKS && !sk_rule_is_short(keyspace, rule);
    return is_narrow || count_of(keyspace, rule, list) < FEW_ALARMS;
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

// Whether a scan would get it tracks however full the space is, and it would not give them up at once.
static bool is_owed_tracks(const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (count_of(keyspace, rule, SK_RULE_ROW_TRACK) >= FEW_TRACKS) return false;
    return is_vital(rule) || (count_of(keyspace, rule, SK_RULE_ROW_FIRING) < FEW_ALARMS &&
                              count_of(keyspace, rule, SK_RULE_ROW_ABSENT) < FEW_ALARMS &&
                              count_of(keyspace, rule, SK_RULE_ROW_UNKNOWN) < FEW_ALARMS);
}

// It waits for some room to spare, or each few bytes that come free would cost a scan.
bool sk_rule_should_scan_again(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return sk_rule_is_short(keyspace, rule) && !sk_rule_row_exists(keyspace, SCAN_ROW(rule)) &&
           (tracks_fit(keyspace, rule, keyspace->limits.memory_max / 32) || is_owed_tracks(keyspace, rule));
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
