// Paths into a JSON payload, as a link's options spell them: the names of members and the indexes of elements, with dots
// between them. A name that has a dot itself is found too. In a *pattern*, * stands for any one part, and +room likewise,
// but makes that part the value of the label `room`. What a pattern matches includes all that lies below it.
#ifndef SK_SITE_BROKER_STATE_FIELD_PATH_H
#define SK_SITE_BROKER_STATE_FIELD_PATH_H

#include "base/bytes.h"

enum { SK_FIELD_DEPTH_MAX = 8 }; // decides outcomes

sk_slice sk_field_find(sk_slice json, sk_slice path); // values as in base/json_read.h

enum sk_field_match {
    SK_FIELD_MISSES,
    SK_FIELD_ABOVE, // something below this field may match
    SK_FIELD_MATCHES,
};

// What becomes of each part of a path that matches.
typedef struct sk_field_roles {
    bool is_named[SK_FIELD_DEPTH_MAX];   // it goes into the series' name
    sk_slice labels[SK_FIELD_DEPTH_MAX]; // the label whose value it is; empty: none
} sk_field_roles;

// Plain parts before the first wildcard stay out of the name, except for the pattern's last. If `is_renamed`, all do.
enum sk_field_match sk_field_match(sk_slice pattern, bool is_renamed, const sk_slice *parts, size_t count,
                                   sk_field_roles *roles);
// If the pattern spells out one field below this path, appends the parts that lead to it. Returns their new count, or 0.
size_t sk_field_complete(sk_slice pattern, sk_slice parts[SK_FIELD_DEPTH_MAX], size_t count);
// Takes the pattern up to and with its next +label. False: there is no more.
bool sk_field_next_label(sk_slice *pattern, sk_slice *label);

#endif
