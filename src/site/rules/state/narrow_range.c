#include "site/rules/state/narrow_range.h"

#include <math.h>
#include "site/rules/state/retired.h"
#include "site/rules/state/track.h"
#include "site/rules/state/truth.h"
#include "site/series/format/calibration.h"
#include "site/series/format/text.h"
#include "site/series/state/selection.h"

enum { SERIES_MAX = 1000 }; // for each limit, since RULE LIST does this for each rule

bool sk_rule_needs_wide_ranges(const sk_rule *rule)
{
    return rule->severity == SK_SEVERITY_CRITICAL || sk_rule_cuts_out(rule);
}

// Nobody knows how far a real value can go, so this is a rule of thumb. The room beyond the limit has to be small against
// the range, and against the limit too, since the range's other end may be anywhere. A share or a state ends by nature.
static bool is_narrow(double low, double high, sk_guarded_limit limit)
{
    double room = limit.is_above ? high - limit.number : limit.number - low;
    if (low == 0 && (high == 1 || high == 100) && room >= 0) return false;
    return room < (high - low) / 5 && room < fmax(fabs(limit.number) / 2, 5);
}

// An empty `key` means the rule's own range.
static bool tell_if_narrow(sk_slice key, double low, double high, sk_guarded_limit limit, sk_buffer *out)
{
    char text[SK_SAMPLE_TEXT_MAX];
    if (!is_narrow(low, high, limit)) return false;
    sk_buffer_append_text(out, "the valid range of ");
    sk_buffer_append_slice(out, key.size ? key : sk_slice_text("the rule"));
    sk_buffer_append_text(out, limit.is_above ? " hides readings above " : " hides readings below ");
    sk_buffer_append(out, text, sk_sample_format(text, limit.is_above ? high : low));
    sk_buffer_append_text(out, " from the limit of ");
    sk_buffer_append(out, text, sk_sample_format(text, limit.number));
    sk_buffer_append_text(out, ": widen it beyond any real value");
    return true;
}

bool sk_find_narrow_range_of_rule(const sk_rule *rule, sk_guarded_limit limit, sk_buffer *out)
{
    return rule->has_range && tell_if_narrow((sk_slice){0}, rule->valid_low, rule->valid_high, limit, out);
}

// A series' range is one of stored readings, and a limit one of corrected values.
static bool check_series(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, const sk_series *series,
                         sk_guarded_limit limit, sk_buffer *out)
{
    sk_calibration calibration;
    (void)sk_calibration_read(series->description, &calibration);
    if (!calibration.has_range || sk_series_retired_since(keyspace, key, series)) return false;
    sk_correction latest = sk_calibration_at(&calibration, INT64_MAX);
    double one = sk_corrected(latest, calibration.low), other = sk_corrected(latest, calibration.high);
    return tell_if_narrow(key, fmin(one, other), fmax(one, other), limit, out);
}

static bool check_tracks(const sk_keyspace *keyspace, const sk_rule *rule, sk_guarded_limit limit, sk_buffer *out)
{
    const sk_rule_row *tracks = SK_RULE_ROW(TRACK, .id = rule->id);
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_rule_track track;
    sk_slice key;
    for (uint64_t i = 0; i < SERIES_MAX && sk_rule_row_at(keyspace, tracks, i, &key, &(sk_value){0}); i++) {
        if (sk_rule_track_get(keyspace, rule->id, key, &track) && !(track.flags & SK_TRACK_GONE) &&
            sk_series_get(&store, key, &series) && check_series(keyspace, rule, key, &series, limit, out))
            return true;
    }
    return false;
}

bool sk_find_narrow_range_of_series(const sk_keyspace *keyspace, const sk_rule *rule, sk_guarded_limit limit,
                                    bool knows_all, sk_buffer *out)
{
    if (sk_rule_is_of_series(rule)) return check_tracks(keyspace, rule, limit, out);
    if (!limit.selector) return false;
    sk_selector_scope scope = {.devices = sk_device_labels_of_registered(keyspace)};
    sk_series_store store = sk_series_store_of(keyspace);
    sk_selection selection;
    sk_selection_begin(&selection, limit.selector, &scope, &store);
    for (size_t i = 0; i < SERIES_MAX && sk_selection_step(&selection); i++) {
        sk_slice key = selection.found.key;
        if (selection.matches &&
            (knows_all || sk_rule_row_exists(keyspace, SK_RULE_ROW(INPUT, .id = rule->id, .name = key))) &&
            check_series(keyspace, rule, key, &selection.found.series, limit, out))
            return true;
    }
    return false;
}
