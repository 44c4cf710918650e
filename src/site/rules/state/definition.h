// A rule as RULE CREATE defines it.
#ifndef SK_SITE_RULES_STATE_DEFINITION_H
#define SK_SITE_RULES_STATE_DEFINITION_H

#include <math.h>
#include "base/level.h"
#include "redis/request.h"
#include "site/rules/state/options.h"
#include "site/rules/state/table.h"
#include "site/series/state/aggregate.h"
#include "site/series/format/labels.h"

enum { SK_RULES_MAX = 1024, SK_RULES_LEVEL_4_MAX = 64, SK_STREAM_RULES_MAX = 64 }; // of a space
enum { SK_RULE_NAME_MAX = 64, SK_RULE_TEXTS_MAX = 4096, SK_RULE_UNKNOWN_MS = 60 * 1000 };
enum { SK_RULE_QUERY_EVERY_MS = 10000, SK_RULE_SPAN_STEPS = 10 }; // without EVERY

// The numbers of these are stored.
enum sk_rule_threshold {
    SK_RULE_NO_THRESHOLD,
    SK_RULE_ABOVE,
    SK_RULE_BELOW,
    SK_RULE_OUTSIDE,
    SK_RULE_STILL,
    SK_RULE_EQUAL
};
enum sk_rule_subjects { SK_RULE_SERIES, SK_RULE_DEVICES, SK_RULE_EXTERNAL, SK_RULE_QUERY, SK_RULE_HEALTH };
enum sk_severity { SK_SEVERITY_NONE, SK_SEVERITY_INFO, SK_SEVERITY_WARNING, SK_SEVERITY_CRITICAL, SK_SEVERITIES };
// Whether it makes alarms of what it does not know (unknown.h). A rule from before level 5 is UNSAID, and makes none.
enum sk_rule_unknown { SK_UNKNOWN_UNSAID, SK_UNKNOWN_OFF, SK_UNKNOWN_ON };
enum sk_rule_text {
    SK_RULE_SOURCE, // a stream's key, a kind of devices, or conditions encoded as a command's arguments
    SK_RULE_TO,
    SK_RULE_CALL,
    SK_RULE_TOPIC,
    SK_RULE_DEVICE,
    SK_RULE_PATCH_FIRING,
    SK_RULE_PATCH_RESOLVED,
    SK_RULE_TEXTS,
};

// A copy that outlasts writes to the table. Its slices point into itself, so it must not be moved.
typedef struct sk_rule {
    sk_slice name;
    uint64_t id;   // of its progress; another one when its source is deleted
    uint32_t user; // whose rights it has; 0: the site's
    bool paused, of_stream;
    uint64_t window_ms, every_ms, late_ms, idle_ms; // a window of 0: each sample
    uint64_t length_max;                            // of SK_RULE_TO; 0: none
    enum sk_aggregator aggregator;
    enum sk_rule_threshold threshold;
    double limit, clear;
    sk_slice texts[SK_RULE_TEXTS]; // empty: not given
    sk_slice keys;                 // a pattern; from level 4 on, as is the next
    bool keeps_claims;             // see labels.h
    bool has_device_labels;        // from level 5 on; see site/rules/step/reach.h

    // From level 4 on.
    enum sk_rule_subjects watches; // unless it is `of_stream`
    enum sk_severity severity;     // with one it has alarms (alarm.h)
    bool of_change;                // a window's value is by how much the series has changed in it
    double low, low_clear;         // of SK_RULE_OUTSIDE, whose upper side is `limit` and `clear`
    uint64_t for_ms, remind_ms;
    sk_slice say;
    sk_slice when; // see when.h. For SK_RULE_QUERY, `every_ms` is the time between evaluations

    // From level 5 on.
    enum sk_rule_unknown unknown;
    uint64_t unknown_ms; // how long something must be unknown before its alarm
    bool has_range;      // samples outside it are a sensor's error codes
    double valid_low, valid_high;
    sk_slice word; // a part of `when`. A sample counts as 1 if it is this word of its state, and else as 0

    // From level 6 on.
    sk_rule_extras extras;
    uint8_t clears_query; // how many values the CLEAR of a query has: `clear`, and for a band `low_clear`

    bool replaces; // RULE CREATE has said REPLACE; not stored
    uint8_t bytes[SK_RULE_NAME_MAX + SK_RULE_TEXTS_MAX];
} sk_rule;

static inline bool sk_rule_is_of_series(const sk_rule *rule)
{
    return !rule->of_stream && rule->watches == SK_RULE_SERIES;
}

static inline bool sk_rule_is_found_by_leader(const sk_rule *rule) // see findings.h
{
    return rule->watches == SK_RULE_QUERY || rule->watches == SK_RULE_HEALTH || rule->unknown == SK_UNKNOWN_ON;
}

static inline bool sk_rule_can_be_unknown(const sk_rule *rule)
{
    return rule->severity && rule->watches != SK_RULE_EXTERNAL && rule->watches != SK_RULE_HEALTH;
}

static inline bool sk_rule_has_switch_options(const sk_rule *rule)
{
    const sk_rule_extras *extras = &rule->extras;
    return extras->safe.size || extras->keeps || extras->refresh_ms || extras->least_ms[0] || extras->least_ms[1] ||
           extras->only_switches || extras->until_ack;
}

static inline bool sk_rule_tells_unknown(const sk_rule *rule)
{
    return rule->unknown == SK_UNKNOWN_ON;
}

// Only a rule that acts on a device needs the rows by which truth.h tells the present from the past.
static inline bool sk_rule_keeps_truth(const sk_rule *rule, unsigned level)
{
    return level >= SK_LEVEL_6 && rule->texts[SK_RULE_DEVICE].size;
}

static inline bool sk_rule_is_valid(const sk_rule *rule, double value)
{
    return rule->has_range ? value >= rule->valid_low && value <= rule->valid_high : !isnan(value);
}

// How far the window of CHANGE or STILL slides at a time.
static inline uint64_t sk_rule_span_step(uint64_t span_ms)
{
    return (span_ms + SK_RULE_SPAN_STEPS - 1) / SK_RULE_SPAN_STEPS;
}

const char *sk_rule_severity_name(enum sk_severity severity);
bool sk_rule_has_alarm_options(const sk_rule *rule); // any of those that level 4 has added for alarms

// NULL, or the error, which may lie in the rule. The rule borrows from the request.
const char *sk_rule_parse(sk_rule *rule, const sk_request *create);
const char *sk_rule_parse_as_query(sk_rule *rule, const sk_request *create); // even if its WHEN is plain
const char *sk_rule_parse_unknown(sk_rule *rule, sk_slice text);             // a time, or OFF
const char *sk_rule_check_unknown(const sk_rule *rule);
bool sk_rule_has_level_5_options(const sk_rule *rule);
bool sk_rule_has_level_6_options(const sk_rule *rule);
bool sk_rule_needs_level_4(const sk_request *create);
bool sk_rule_needs_level_5(const sk_request *create);
bool sk_rule_needs_level_6(const sk_request *create);
bool sk_rule_same_definition(const sk_rule *one, const sk_rule *other);
// `conditions` is room for the filter to borrow from.
void sk_rule_filter(const sk_rule *rule, sk_slice conditions[SK_MATCHERS_MAX], sk_filter *out);
bool sk_rule_matches(const sk_rule *rule, sk_slice labels);

bool sk_rule_decode(sk_slice name, sk_slice bytes, sk_rule *out); // of its row, which leaves out its true id
bool sk_rule_get(const sk_keyspace *keyspace, sk_slice name, sk_rule *out);
bool sk_rule_at(const sk_keyspace *keyspace, size_t index, sk_rule *out); // by name; false: there are no more
bool sk_rule_next_of_stream(const sk_keyspace *keyspace, size_t *index, sk_rule *out); // moves `index` behind it
void sk_rule_put(sk_rule_editor *editor, const sk_rule *rule);

#endif
