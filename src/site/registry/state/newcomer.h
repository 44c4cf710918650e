// May a newcomer take an id that no device has? With the id it gets the series that have it as their label `device`, so
// it can feed them and end their alarms. The owner's DEVICE ADD is never asked. The answers decide outcomes.
#ifndef SK_SITE_REGISTRY_STATE_NEWCOMER_H
#define SK_SITE_REGISTRY_STATE_NEWCOMER_H

#include "site/registry/state/store.h"

typedef struct sk_newcomer {
    sk_slice id, account;
    bool is_expected; // it may have series whose maker is not known, or is a caller
    bool (*may_write)(const sk_keyspace *keyspace, const void *rights, sk_slice topic);
    const void *rights;
} sk_newcomer;

// For announcements and invitations alike: the id has no series, or they are the newcomer's.
bool sk_newcomer_may_take(const sk_keyspace *keyspace, const sk_newcomer *newcomer);

// NULL, or why the invitation does not admit a device with this id. Besides series, an id brings the topics that the
// rules of the invitation's USER spell with %u or %c. From level 6 on.
const char *sk_newcomer_refusal(const sk_keyspace *keyspace, sk_slice id, const sk_invitation *invitation);

#endif
