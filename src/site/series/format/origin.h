// Whether a series is this site's own, or a *copy* that the uplink of another, named site has sent.
//
// Sites give their devices equal names. So a copy's label `device` names no device of this site: the copy has not that
// one's place, is not lost, shelved or retired with it, and does not switch it.
//
// TS.INGEST marks a copy by a stored label, from level 6 on. Queries, alarms and uplinks leave that label out.
#ifndef SK_SITE_SERIES_FORMAT_ORIGIN_H
#define SK_SITE_SERIES_FORMAT_ORIGIN_H

#include "site/series/format/labels.h"

#define SK_COPY_LABEL      "__copy__"
#define SK_COPY_MARK       "yes"            // begins its value, except in a claim (connectors/uplink/ingest.h)
#define SK_LEFT_LABEL      "__copy_left__"  // on a copy that could not follow its original to a new key; also left out
#define SK_PRESENCE_METRIC "skein_presence" // A copy uses its own site's presence (site/series/state/presence.h).

static inline bool sk_label_marks_copy(sk_slice name)
{
    return sk_slice_equal(name, sk_slice_text(SK_COPY_LABEL)) || sk_slice_equal(name, sk_slice_text(SK_LEFT_LABEL));
}

static inline bool sk_labels_are_of_copy(sk_slice labels)
{
    return sk_labels_get(labels, sk_slice_text(SK_COPY_LABEL), &(sk_slice){0});
}

// Counts the labels, except those that mark a copy.
static inline size_t sk_labels_count_shown(sk_slice labels)
{
    size_t count = 0;
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) count += !sk_label_marks_copy(name);
    return count;
}

// Which device of this site the series belongs to. Empty: none.
static inline sk_slice sk_labels_own_device(sk_slice labels)
{
    sk_slice id;
    return sk_labels_get(labels, sk_slice_text("device"), &id) && !sk_labels_are_of_copy(labels) ? id : (sk_slice){0};
}

#endif
