// For how long the site has listened for something that is missing. It reads only replicated state.
//
//     last sign of life                                                       now
//       |------run------|..dark..|---run---|..dark..|--run--|..dark..|---run---|
//
// Darkness counts from the last entry, so an idle site's run may have no recorded length. Waits must end all the same.
// So each run between two outages counts as at least a minute, and 64 of them outlast every wait.
#ifndef SK_SITE_RULES_STATE_LISTENING_H
#define SK_SITE_RULES_STATE_LISTENING_H

#include "redis/keyspace/site_time.h"
#include "site/rules/state/track.h"

// ---- The row HEARD ----

void sk_hearing_resumes(sk_rule_editor *editor, uint64_t clock_ms); // an outage has ended
// The site's record leaves out a brief restart, so the row keeps the wall times of the last returns.
void sk_hearing_note_return(sk_rule_editor *editor, uint64_t wall_ms);
uint64_t sk_hearing_earlier_return_ms(const sk_keyspace *keyspace); // the last but one; 0: there is none

// ---- Runs ----

typedef struct sk_listening_question {
    sk_time_period period;
    const sk_keyspace *registry; // of the links
    const sk_slice *links;       // the site did not listen while one of these devices was away
    size_t link_count;
    uint64_t brief_max_ms;  // the longest run that is brief
    uint64_t uptime_ms_max; // unless it is 0, the period is followed back only through so much uptime
} sk_listening_question;

typedef struct sk_listening {
    uint64_t back_ms;    // the space's last return; 0: there is none
    uint64_t total_ms;   // in the whole period
    uint64_t between_ms; // in the runs that lie between two outages of the period
    uint64_t brief_ms;   // the length of the brief runs with which the period ends, whoever was away
    uint64_t down_ms;    // the length of its outages
    uint64_t first_ms;   // from its beginning to its first outage, or to its end
} sk_listening;

sk_listening sk_listening_of(const sk_keyspace *keyspace, const sk_listening_question *question);
// Whether the space has just returned, and the record does not say from what. If a node has stayed on, that comes later.
bool sk_listening_awaits_record(const sk_keyspace *keyspace, uint64_t now_ms);

#endif
