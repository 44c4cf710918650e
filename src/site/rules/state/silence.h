// The table of *silences*. Each has a rule or is for all rules of its space, has a pattern (coverage.h), and holds once or
// at weekly local times. A *quiet time* is a silence for what is routine, and a *shelf* is one for a repair.
//
// Nothing happens when a silence begins or ends. An alarm asks whenever it is about to notify somebody, so a schedule
// costs no write while no alarm is open. Below level 6 the table has only the quiet times of single rules.
#ifndef SK_SITE_RULES_STATE_SILENCE_H
#define SK_SITE_RULES_STATE_SILENCE_H

#include "redis/keyspace/site_time.h"
#include "redis/request.h"
#include "resp/pairs.h"
#include "site/rules/state/table.h"

enum { SK_ALL_RULES = 0 };             // in place of a rule's id
enum { SK_SILENCE_PATTERNS_MAX = 64 }; // of each kind that has patterns, for one rule or for all
enum { SK_SILENCE_PATTERN_MAX = 512, SK_SILENCE_ZONE_MAX = 128 }; // bytes

// The numbers are stored. A shelf for one exact name is looked up and not compared, so there may be thousands.
enum sk_silence_kind { SK_SILENCE_QUIET, SK_SILENCE_SHELF, SK_SILENCE_NAMED_SHELF, SK_SILENCE_KINDS };

// It borrows from the table. The first three fields are its key. One that is over stays until a later command sees it.
typedef struct sk_silence {
    uint64_t rule;
    enum sk_silence_kind kind;
    sk_slice pattern;
    sk_slice weekly, zone;     // see weekly.h and base/time_zone.h; empty: it lasts until `until_ms`
    uint64_t set_ms, until_ms; // by the space's clock; the first is 0 below level 6
    sk_slice user, comment;
} sk_silence;

typedef struct sk_silence_moment {
    uint64_t clock_ms;
    uint64_t wall_ms; // 0 while the time of day is in doubt, and then no weekly silence holds
} sk_silence_moment;

bool sk_silence_get(const sk_keyspace *keyspace, uint64_t rule, enum sk_silence_kind kind, sk_slice pattern,
                    sk_silence *out);
bool sk_silence_at(const sk_keyspace *keyspace, uint64_t rule, enum sk_silence_kind kind, uint64_t index,
                   sk_silence *out);
void sk_silence_put(sk_rule_editor *editor, const sk_silence *silence);
bool sk_silence_remove(sk_rule_editor *editor, uint64_t rule, enum sk_silence_kind kind,
                       sk_slice pattern); // false: it had none

static inline bool sk_silence_is_over(const sk_silence *silence, uint64_t clock_ms)
{
    return !silence->weekly.size && silence->until_ms <= clock_ms;
}

uint64_t sk_silence_end(const sk_silence *silence,
                        sk_silence_moment moment); // by the space's clock; 0: it does not hold

enum { SK_SILENCE_PAIRS = 6 };
void sk_silence_reply_pairs(sk_reply *reply, const sk_silence *silence, int64_t wall_offset_ms);

// What level 6 has added to ALARM SHELVE and QUIET: the rule *, and a last word COUNT. False for any other request.
bool sk_silence_request_is_for_all(const sk_request *request);
bool sk_silence_request_counts(const sk_request *request);

// These carry all silences of a rule to another id.
void sk_silences_write(sk_buffer *out, const sk_keyspace *keyspace, uint64_t rule);
void sk_silences_restore(sk_rule_editor *editor, uint64_t rule, sk_slice bytes);

void sk_silences_review(sk_rule_editor *editor, uint64_t rule); // its alarms are to ask again
// People mean real time, so the time for which the site was dark counts.
void sk_silences_follow_outage(sk_keyspace *keyspace, const sk_outage *outage);

#endif
