// What an uplink that was made WITH DESCRIPTIONS remembers of its confirmed batches, since a restore of the receiver may
// take them back: how far back their samples went, and the renames and deletions that they told.
//
//     'l', epoch      -> the late batches (site/series/format/progress.h)
//     'c', epoch, key -> when the last was confirmed; the deleted periods, with their size; the last former keys, likewise
//     'n', epoch, key -> the time of its carrier
//
// A *carrier* is a sample that has been sent as it is, and waits only to bring its series' description. The receiver may
// have corrected it, so a sender passes over it.
#ifndef SK_SITE_UPLINKS_STATE_CONFIRMED_H
#define SK_SITE_UPLINKS_STATE_CONFIRMED_H

#include "site/series/format/progress.h"
#include "site/series/state/events.h"
#include "site/uplinks/state/spans.h"
#include "site/uplinks/state/table.h"

void sk_uplink_late_batches(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_late_batches *out);
// The receiver has confirmed a batch whose samples begin at `from`.
void sk_uplink_pass_batch(sk_keyspace *keyspace, const sk_uplink *uplink, uint64_t from, uint64_t now_ms);
// It has confirmed a sample of this series, and so knows its former keys. It also knows its deletions, if the series
// `is_unchanged` since that batch was read. `again` covers the series' late samples that still wait.
void sk_uplink_pass_news(const struct sk_command_call *call, const sk_uplink *uplink, sk_slice key, bool is_unchanged,
                         sk_time_span again);
// Lets the series' renames and deletions be told again, if the last was confirmed at `since_ms` or later. Appends the keys
// that now have something to tell, each with its size.
void sk_uplink_recall_news(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, uint64_t since_ms,
                           sk_buffer *keys);

void sk_uplink_keep_carrier(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, uint64_t time);
bool sk_uplink_carrier(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key,
                       uint64_t *time); // false: none
// A sample is no carrier once it waits for another reason: as one of this span, or since the event has changed it.
void sk_uplink_forget_carrier(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, sk_time_span span);
void sk_uplink_check_carrier(sk_keyspace *keyspace, const sk_uplink *uplink, const sk_series_event *event);

void sk_uplink_forget_confirmed(sk_keyspace *keyspace, const sk_uplink *uplink); // and all else that it has to tell

#endif
