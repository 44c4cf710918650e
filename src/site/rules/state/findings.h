// What the leader has found for a rule, as the argument of an order (site/rules/step/orders.h). It has only what differs
// from the rule's rows, so a quiet rule gives no order. Giving one twice does no harm.
//
//     sized name, varint id, sized error; then for each finding: u8 kind, u8 change, sized name, sized bytes, u64 value,
//     and from level 6 on a varint time if the change says so
#ifndef SK_SITE_RULES_STATE_FINDINGS_H
#define SK_SITE_RULES_STATE_FINDINGS_H

#include "base/name_set.h"
#include "site/rules/state/truth.h"

enum { SK_FINDINGS_MAX = 10000, SK_FINDINGS_OF_ORDER = 256, SK_FINDING_NAME_MAX = 512, SK_FINDING_LABELS_MAX = 1024 };
#define SK_FINDINGS_ERROR "ERR its query fails: " // begins the errors that a later evaluation takes back

// Each kind has rows of its own.
enum sk_finding_kind {
    SK_FOUND_CONDITION, // of a query or of health
    SK_FOUND_UNKNOWN, // `bytes` are a sentence. `value` is the time of the last valid reading, or 0 if the alarm must wait
    SK_FOUND_UNSEEN,   // the subject's condition held when it was last known, at the time `value`. With `bytes`,
                       // some input behind it is live
    SK_FOUND_STALE,    // it rests on an old reading (stale.h), or with `bytes` on a late one. With a `value` too,
                       // it has run out (G3 of node/gaps.h). This and the next are for truth.h
    SK_FOUND_JUDGED,   // it has no name, and says that the findings before it are all
    SK_FOUND_REPLAYED, // `bytes` are an input's place (late_runs.h)
    SK_FOUND_INPUT,    // the name is the key of a series that a query reads (step/barred.h)
    SK_FOUND_OUTDATED, // see outdated.h
    SK_FOUND_REMARK,   // the name is a sentence (remarks.h)
    SK_FOUND_SENSOR,   // the name describes an input of a cut-out (node/departures.h) or a pair (node/partners.h)
    SK_FOUND_LEFT,     // the name is a device (left.h). The leader only ends these
    SK_FOUND_RESTING,  // the subject has rested since the time `value` (G4 of node/gaps.h). It ends with its condition
    SK_FINDING_KINDS
};

typedef struct sk_finding {
    bool holds;
    sk_slice name;
    sk_slice bytes; // of a query's condition: labels, as series store them; else a text
    double value;
    enum sk_finding_kind kind;
    bool is_dropped;           // it does not hold because the rule no longer watches it
    bool is_edited;            // and an edit of labels is why (node/departures.h)
    bool is_late;              // only late readings have given it. Without `holds` it is a note (step/past.h)
    enum sk_truth_cause cause; // a series that has joined or left the query may be all that has happened
    uint64_t time;             // of the reading that has begun, renewed or ended a condition; 0: the present
} sk_finding;

void sk_finding_name_of(sk_slice set, sk_buffer *out); // replaces `out` by the subject for this label set
enum sk_rule_row_kind sk_finding_row(enum sk_finding_kind kind);

// Collects what holds at one moment. Zeroed, it is ready.
typedef struct sk_findings {
    uint64_t rule;    // its id
    uint64_t next_ms; // by the space's clock: an alarm that has an event before then gets its present value
    sk_name_set holding[SK_FINDING_KINDS];
    sk_name_set known; // those with an UNKNOWN row whose value is known again
    size_t begun[SK_FINDING_KINDS];
    sk_buffer changes;
    size_t written; // bytes of them that orders have taken
    bool has_told;
} sk_findings;

// False: there are too many of its kind. Of findings with the same name, one that holds wins.
bool sk_findings_add(sk_findings *findings, const sk_keyspace *keyspace, const sk_finding *finding);
// Leaves the row of that name as it is. False: there is none.
bool sk_findings_keep(sk_findings *findings, const sk_keyspace *keyspace, enum sk_finding_kind kind, sk_slice name);

// For a caller that knows by itself what has changed. The same name may begin and end several times.
void sk_findings_change(sk_findings *findings, const sk_finding *finding);
// Brings the value of one that holds up to date, if an event will soon show it.
void sk_findings_refresh(sk_findings *findings, const sk_keyspace *keyspace, const sk_finding *finding);
bool sk_findings_have_room(const sk_keyspace *keyspace, sk_slice name, uint64_t taken);

// These follow the last finding of their kinds, and end what was not found.
void sk_findings_end(sk_findings *findings, const sk_keyspace *keyspace, enum sk_finding_kind kind);
void sk_findings_end_unknown(sk_findings *findings, const sk_keyspace *keyspace);
// Writes the next order. False: there is nothing more to tell. `error` may be empty.
bool sk_findings_write(sk_findings *findings, const sk_keyspace *keyspace, sk_slice rule, sk_slice error,
                       sk_buffer *out);
void sk_findings_clear(sk_findings *findings); // keeps `rule` and `next_ms`

// These take from the front of an argument. False: it is used up, or malformed.
bool sk_findings_read_head(sk_slice *argument, sk_slice *rule, uint64_t *id, sk_slice *error);
bool sk_findings_read_next(sk_slice *argument, sk_finding *out);
bool sk_findings_have_failed(const sk_keyspace *keyspace, sk_slice rule); // by the rule's last error

#endif
