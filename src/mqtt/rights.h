// Which MQTT topics somebody may read and write, by a list of rules with blanks between them:
//
//   topic=FILTER   topic-read=FILTER   topic-write=FILTER   topic-deny=FILTER   alltopics   notopics
//
// The last rule that matches the topic and speaks of that access decides. In a filter %u stands for the user's name and
// %c for the client's id: as plain text within one level, and a rule with an empty one matches nothing. %_ is a blank and
// %% a percent sign. A topic that begins with `$` is matched only by filters that do.
//
// Entries are applied by these answers (site/broker/state/readers.h), so they must never change.
#ifndef SK_MQTT_RIGHTS_H
#define SK_MQTT_RIGHTS_H

#include "base/bytes.h"

enum sk_topic_access { SK_TOPIC_READ = 1, SK_TOPIC_WRITE = 2 };

// Zeroed: nothing is allowed.
typedef struct sk_mqtt_rights {
    sk_slice rules;
    bool otherwise; // the answer where no rule decides
    sk_slice name, client_id;
} sk_mqtt_rights;

// Whether every topic of the valid `filter` is allowed; a topic is a filter too. It says no where only several rules
// together cover the filter.
bool sk_mqtt_rights_allow(const sk_mqtt_rights *rights, enum sk_topic_access access, sk_slice filter);
// False: there is certainly no topic of this filter with this access.
bool sk_mqtt_rights_allow_some(const sk_mqtt_rights *rights, enum sk_topic_access access, sk_slice filter);
// Whether a topic-deny= covers all that the filter matches.
bool sk_mqtt_rights_deny_filter(const sk_mqtt_rights *rights, sk_slice filter);

bool sk_mqtt_rights_is_rule(sk_slice word);
// Appends a rule to a list; another word empties it. Returns NULL, or what is wrong with the rule.
const char *sk_mqtt_rights_add(sk_buffer *rules, sk_slice word);

#endif
