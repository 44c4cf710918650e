// Batches of TS.INGEST (site/series/format/batch.h), by which another Skein learns what a series' numbers mean. It numbers a
// state's words for itself, so a sample that is a word travels in such a batch too.
#ifndef SK_CONNECTORS_UPLINK_INGEST_H
#define SK_CONNECTORS_UPLINK_INGEST_H

#include "connectors/uplink/batch.h"
#include "site/series/format/progress.h"

// How much a batch says. A receiver that refuses one form gets the next.
enum sk_ingest_form {
    SK_INGEST_COPY,      // all fields, and a series that exists follows the labels and the key; it needs level 6
    SK_INGEST_DESCRIBED, // the basic fields, and only a new series gets labels
    SK_INGEST_NONE,      // the receiver is not a Skein, or the login lacks the command
};

bool sk_ingest_is_word(
    const sk_uplink_record *record); // other than `off` and `on`, which have the same numbers everywhere
// These replace `out`. The first has no sample. Either creates the series if it is absent, and then it counts for
// the share that `login` has at the receiver. That may be NULL, and so may `sender`, which tells the receiver
// which uplink sends the copy (site/series/state/senders.h).
void sk_ingest_write_series(sk_buffer *out, const sk_uplink_record *record, const char *login, enum sk_ingest_form form,
                            bool with_place, const sk_uplink_progress *sender);
void sk_ingest_write_word(sk_buffer *out, const sk_uplink_record *record, const char *login, enum sk_ingest_form form);
// Appends the batch for both keys of a TS.INGEST by which the receiver renames a copy.
void sk_ingest_append_rename(sk_buffer *out, const char *login);

// A site *claims* its name by an empty series, whose mark of a copy is the site's random token. The receiver refuses that
// batch with SK_ERROR_OTHER_SITE if the series has another token. Repeated, it shows that the site is still there,
// and how far its uplink has come (site/series/state/receipts.h).
void sk_ingest_append_claim_key(sk_buffer *key, const char *site);
void sk_ingest_write_claim(sk_buffer *out, const char *site, const char *token, const char *login,
                           const sk_uplink_progress *progress);

// Appends a sized key and a sized batch for each device in a list of UPLINK NEXT ABSENCES. The batch adds them to the
// copy of the device's presence (site/series/state/presence.h), which ends its values at the receiver.
void sk_ingest_append_absences(sk_buffer *out, const sk_resp_value *devices, const char *site, const char *login);
// Likewise for the keys and times of series whose sensors send no number. `prefix` is that of their space.
void sk_ingest_append_unread(sk_buffer *out, const sk_resp_value *series, sk_slice prefix);

#endif
