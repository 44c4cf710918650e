#include "acl/topics.h"

sk_mqtt_rights sk_topics_rights(const sk_topic_caller *caller)
{
    const sk_user *user = caller->user;
    if (!user) return (sk_mqtt_rights){0};
    return (sk_mqtt_rights){sk_buffer_slice(&user->topics), user->unrestricted, caller->name, caller->client_id};
}

bool sk_topics_allow(const sk_topic_caller *caller, enum sk_topic_access access, sk_slice topic)
{
    sk_mqtt_rights rights = sk_topics_rights(caller);
    return sk_mqtt_rights_allow(&rights, access, topic);
}

bool sk_topics_deny_filter(const sk_topic_caller *caller, sk_slice filter)
{
    sk_mqtt_rights rights = sk_topics_rights(caller);
    return !caller->user || sk_mqtt_rights_deny_filter(&rights, filter);
}

bool sk_topics_allow_some(const sk_topic_caller *caller, enum sk_topic_access access, sk_slice filter)
{
    sk_mqtt_rights rights = sk_topics_rights(caller);
    return sk_mqtt_rights_allow_some(&rights, access, filter);
}

bool sk_topics_is_rule(sk_slice word)
{
    return sk_mqtt_rights_is_rule(word) || sk_slice_equal_nocase(word, "resettopics");
}

const char *sk_topics_apply(sk_user *user, sk_slice word)
{
    const char *wrong = sk_mqtt_rights_add(&user->topics, word);
    return !wrong && user->topics.size > SK_USER_TOPICS_MAX ? "A user has at most 32 KiB of topic rules" : wrong;
}

bool sk_topics_whole(const sk_user *user)
{
    return sk_topics_all(user) || sk_slice_equal_nocase(sk_buffer_slice(&user->topics), "alltopics");
}
