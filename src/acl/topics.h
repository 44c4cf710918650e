// Which MQTT topics a user may read and write: by its rules (mqtt/rights.h), and where none decides, only if it may do
// everything else.
#ifndef SK_ACL_TOPICS_H
#define SK_ACL_TOPICS_H

#include "acl/user.h"
#include "mqtt/rights.h"

typedef struct sk_topic_caller {
    const sk_user *user; // NULL: nothing is allowed
    sk_slice name;       // for %u: the user's, or that of a device which has this user's rights
    sk_slice client_id;
} sk_topic_caller;

// True if no check is needed.
static inline bool sk_topics_all(const sk_user *user)
{
    return user && user->unrestricted && user->topics.size == 0;
}

sk_mqtt_rights sk_topics_rights(const sk_topic_caller *caller);
bool sk_topics_allow(const sk_topic_caller *caller, enum sk_topic_access access, sk_slice topic);

// False: there may be a topic of this filter to which the user lacks this access.
static inline bool sk_topics_allow_all(const sk_topic_caller *caller, enum sk_topic_access access, sk_slice filter)
{
    return sk_topics_allow(caller, access, filter);
}

// Whether a denial covers all that the valid `filter` matches, so that SUBSCRIBE is refused. Else it is granted, and
// each delivery is checked.
bool sk_topics_deny_filter(const sk_topic_caller *caller, sk_slice filter);

// False: there is certainly no topic of this filter to which the user has this access.
bool sk_topics_allow_some(const sk_topic_caller *caller, enum sk_topic_access access, sk_slice filter);

// For rules.c. Besides the above there is `resettopics`, which empties the list.
bool sk_topics_is_rule(sk_slice rule);
const char *sk_topics_apply(sk_user *user, sk_slice rule); // NULL, or what is wrong with the rule
bool sk_topics_whole(const sk_user *user);                 // sk_topics_all, or its only rule is alltopics

#endif
