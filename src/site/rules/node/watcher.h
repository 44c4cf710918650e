// Looks, for the space that this node leads, at what no entry announces: PromQL queries (query.h), the nodes' health, and
// series or devices that have become unknown (look_for_unknown.h). Each such rule has its turn, one at a time, and what has changed
// becomes orders (site/rules/state/findings.h).
//
// A reading or a deadline wakes only its own inputs. All rules survey their inputs anew when the *circumstances* change:
// which series exist or are retired, the devices, the users, the spaces' options, or the time of day.
//
// A new leader surveys at once, and after an order that is lost the present is found again.
#ifndef SK_SITE_RULES_NODE_WATCHER_H
#define SK_SITE_RULES_NODE_WATCHER_H

#include "site/rules/node/budget.h"
#include "site/rules/node/query.h"

// Adds all that is wrong with the cluster's nodes. False: it is too early to say.
typedef struct sk_health_finder sk_health_finder;
struct sk_health_finder {
    bool (*find)(sk_health_finder *finder, const sk_keyspace *keyspace, sk_findings *findings);
};

typedef struct sk_watched_rule sk_watched_rule;

// Set `budget`, and zero the rest. It must not be moved.
typedef struct sk_rule_watcher {
    sk_rule_budget *budget; // of all watchers of the node

    uint64_t serial;    // the table's, when the rules were listed
    sk_ordered rules;   // by id
    sk_ordered agenda;  // 1 for health, which waits for a busy moment, and else 0; when it is due; id
    sk_ns due, wakes;   // the earliest of them, and of those for which the node wakes
    sk_ordered readers; // see inputs.h

    uint64_t applied, of_state; // the space's position, and the hash of the circumstances that follow from it
    uint64_t replays_to;        // what was committed when the state was last of no use
    uint64_t circumstances, outage_ms;
    uint64_t stamp, of_marks; // the table's, and the hash of its rows that concern all rules
    unsigned level;
    uint64_t raised_ms;    // by the space's clock, when it saw the level rise to 6; 0: it has not
    sk_ns plain_due;       // when rules on series and devices take up what has been written; at most each five seconds
    bool are_all_woken;    // no survey has begun since the circumstances changed
    bool has_away_devices; // of which any reading may be a sign of life

    // The journal's latest news, as a ring, for the rules that are packed.
    sk_buffer news;
    uint64_t news_count, packed_count;

    sk_watched_rule *turn; // whose it is, or NULL
    bool is_telling;       // its look has ended, and its findings are being ordered
    sk_ns began, resumes;
    sk_look look;
    sk_findings findings;
} sk_rule_watcher;

void sk_rule_watcher_listen(sk_rule_watcher *watcher,
                            const sk_space *space); // in each turn of the node, before its work
// Does a slice of what is due. True: `argument` is to be ordered for `user`, and answered before the next call.
bool sk_rule_watcher_work(sk_rule_watcher *watcher, sk_space *space, sk_health_finder *health, sk_buffer *argument,
                          uint32_t *user);
// Whether the state has findings of this watcher for that rule on HEALTH, and not only those of an earlier leader.
bool sk_rule_watcher_has_told_health(const sk_rule_watcher *watcher, uint64_t rule);
void sk_rule_watcher_follow_step(sk_rule_watcher *watcher, uint64_t rule,
                                 sk_ns now);                     // which may have changed its tracks
void sk_rule_watcher_retry(sk_rule_watcher *watcher, sk_ns now); // that order has failed
sk_ns sk_rule_watcher_deadline(const sk_rule_watcher *watcher, const sk_space *space);
void sk_rule_watcher_stop(sk_rule_watcher *watcher); // frees all; it is ready again

#endif
