// How far this site has what each uplink of another site has sent. A sender counts a confirmed sample as delivered for
// good, so only this site knows that a restore has taken samples back. That leaves a *shortfall* for each uplink:
//
//     whole --restore--> open --the next claim--> known --a claim after an UPLINK RESEND that covers it--> whole
//
// Nothing is sent again unasked. It would stand in front of fresh readings, and overwrite what was corrected here.
//
//     RECEIPT   the site and the uplink, each with its size; the claim's key -> `to` (0: whole), `late_ms`, `resend_ms`, `guessed`; `from`
//               without a name -> nothing                                       the space has been restored at some time
//
// The row also keeps the periods in which that site was not sure of its time, as the last claim has told them.
// A row without bytes has been given up with its claim, and no restore opens it.
#ifndef SK_SITE_SERIES_STATE_RECEIPTS_H
#define SK_SITE_SERIES_STATE_RECEIPTS_H

#include "redis/keyspace/data.h"
#include "site/series/format/progress.h"

#define SK_SHORTFALL_OPEN UINT64_MAX // as `to`: the uplink has not been heard since the restore

// The period's ends are whole seconds, and both are included. The names are borrowed from the table.
typedef struct sk_shortfall {
    sk_slice site, uplink, claim;
    uint64_t from, to;
    uint64_t late_ms;   // the time of the last late batch that this site is known to have
    uint64_t resend_ms; // the time of the last resend before the shortfall was known; that resend does not fill it
    sk_slice guessed;   // spelled as in deleted_periods.h
} sk_shortfall;

void sk_receipt_renew(sk_keyspace *keyspace, sk_slice claim, sk_slice site, const sk_uplink_progress *progress,
                      uint64_t now_ms);
void sk_receipts_note_restore(sk_keyspace *keyspace);
void sk_receipts_give_up(sk_keyspace *keyspace, sk_slice key, sk_slice labels); // Call this when a series leaves.

bool sk_shortfall_next(const sk_keyspace *keyspace, uint64_t *index,
                       sk_shortfall *out); // Start `index` at 0. False: there are no more.
bool sk_shortfall_of_site(const sk_tree *table, sk_slice site,
                          sk_shortfall *out); // the times cover all its uplinks' shortfalls
void sk_guesses_of_site(const sk_tree *table, sk_slice site, sk_deleted_periods *out); // Merges its uplinks' guesses.

#endif
