#include "site/broker/state/readers.h"

#include "base/words.h"
#include "site/broker/state/extension.h"

void sk_mqtt_user_write(sk_buffer *out, const sk_mqtt_user *user)
{
    sk_write_u8(out, user->unrestricted);
    sk_write_sized(out, user->name);
    sk_write_sized(out, user->rules);
}

sk_mqtt_user sk_mqtt_user_read(sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_mqtt_user user = {.unrestricted = sk_read_u8(&reader) != 0};
    user.name = sk_read_sized(&reader);
    user.rules = sk_read_sized(&reader);
    return reader.bad ? (sk_mqtt_user){0} : user;
}

uint64_t sk_mqtt_rights_version(const sk_keyspace *keyspace)
{
    sk_value head;
    return sk_mqtt_get(keyspace, SK_MQTT_KEY1(RIGHTS, 0), &head) ? head.meta : 0;
}

static bool find_user(const sk_keyspace *keyspace, uint64_t id, sk_mqtt_user *out)
{
    sk_value row;
    bool found = id && sk_mqtt_get(keyspace, SK_MQTT_KEY1(RIGHTS, id), &row);
    *out = found ? sk_mqtt_user_read(row.bytes) : (sk_mqtt_user){0};
    return found;
}

bool sk_mqtt_user_is_gone(const sk_keyspace *keyspace, uint32_t user)
{
    sk_value row;
    return user && sk_mqtt_get(keyspace, SK_MQTT_KEY1(RIGHTS, 0), &row) && user < sk_mqtt_value_number(&row) &&
           !sk_mqtt_get(keyspace, SK_MQTT_KEY1(RIGHTS, user), &row);
}

sk_slice sk_mqtt_user_name(const sk_keyspace *keyspace, uint32_t user)
{
    sk_mqtt_user found;
    find_user(keyspace, user, &found);
    return found.name;
}

sk_mqtt_user sk_mqtt_user_named(const sk_keyspace *keyspace, sk_slice name)
{
    sk_value named;
    sk_mqtt_user user = {0};
    if (name.size && sk_mqtt_get(keyspace, SK_MQTT_NAME1(RIGHTS, SK_MQTT_USER_NAMES, name), &named))
        find_user(keyspace, named.meta, &user);
    return user;
}

static bool login_may(const sk_keyspace *keyspace, sk_slice id, sk_slice lender, enum sk_topic_access access,
                      sk_slice topic)
{
    if (sk_mqtt_extension_in(NULL)->owns(keyspace, id, access == SK_TOPIC_WRITE, topic)) return true;
    sk_mqtt_user user = sk_mqtt_user_named(keyspace, lender);
    return sk_mqtt_rights_allow(&(sk_mqtt_rights){user.rules, user.unrestricted, id, id}, access, topic);
}

// The caller has checked that the space has a copy of the topic rules.
static bool may(const sk_keyspace *keyspace, sk_slice id, const sk_mqtt_session *session, enum sk_topic_access access,
                sk_slice topic)
{
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(keyspace);
    sk_slice lender;
    if (extension && extension->has_login(keyspace, id, &lender)) return login_may(keyspace, id, lender, access, topic);
    sk_mqtt_user user;
    if (!find_user(keyspace, session->user, &user)) return !sk_mqtt_user_is_gone(keyspace, session->user);
    // A row of level 3 lacks the name. And a bridge's state goes by rights to keys, which its node has checked.
    if (!session->has_name || (access == SK_TOPIC_WRITE && sk_text_begins(topic, sk_slice_text("$SYS/")))) return true;
    return sk_mqtt_rights_allow(&(sk_mqtt_rights){user.rules, user.unrestricted, session->name, id}, access, topic);
}

bool sk_mqtt_session_may(const sk_keyspace *keyspace, sk_slice id, const sk_mqtt_session *session,
                         enum sk_topic_access access, sk_slice topic)
{
    return !sk_mqtt_rights_version(keyspace) || may(keyspace, id, session, access, topic);
}

sk_slice sk_mqtt_sender_as(const sk_keyspace *keyspace, const sk_mqtt_message *message, enum sk_account_kind kind,
                           uint8_t room[SK_ACCOUNT_SIZE_MAX])
{
    if (message->account.size) return message->account;
    return sk_account_make(room, kind, sk_mqtt_user_name(keyspace, message->user));
}

bool sk_mqtt_sender_is_gone(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    if (message->user) return sk_mqtt_user_is_gone(keyspace, message->user);
    if (!sk_mqtt_rights_version(keyspace) || !message->account.size) return false;
    sk_slice name = sk_account_name(message->account);
    if (sk_account_is(message->account, SK_ACCOUNT_DEVICE))
        return !sk_mqtt_extension_in(NULL)->has_login(keyspace, name, &(sk_slice){0});
    return sk_account_is(message->account, SK_ACCOUNT_LOGIN) &&
           !sk_mqtt_get(keyspace, SK_MQTT_NAME1(RIGHTS, SK_MQTT_USER_NAMES, name), &(sk_value){0});
}

bool sk_mqtt_sender_may(const sk_keyspace *keyspace, const sk_mqtt_message *message, enum sk_topic_access access,
                        sk_slice topic)
{
    sk_slice account = message->account, id = {0}, lender;
    if (!sk_mqtt_rights_version(keyspace)) return true;
    if (sk_account_is(account, SK_ACCOUNT_DEVICE))
        return sk_mqtt_extension_in(NULL)->has_login(keyspace, sk_account_name(account), &lender) &&
               login_may(keyspace, sk_account_name(account), lender, access, topic);
    // A message has only a hash of its client's id. A rule with %c can matter only if the topic has that id.
    for (sk_slice rest = topic, level; sk_text_next(&rest, '/', &level);) {
        if (sk_mqtt_publisher(level) == message->publisher) id = level;
    }
    sk_slice name = sk_account_is(account, SK_ACCOUNT_LOGIN) ? sk_account_name(account) : (sk_slice){0};
    sk_value named;
    sk_mqtt_user user;
    if (message->user) {
        if (!find_user(keyspace, message->user, &user)) return !sk_mqtt_user_is_gone(keyspace, message->user);
        if (!account.size) name = user.name;
    } else {
        if (!name.size) name = sk_slice_text("default");
        if (!sk_mqtt_get(keyspace, SK_MQTT_NAME1(RIGHTS, SK_MQTT_USER_NAMES, name), &named) ||
            !find_user(keyspace, named.meta, &user))
            return account.size > 0;
    }
    return sk_mqtt_rights_allow(&(sk_mqtt_rights){user.rules, user.unrestricted, name, id}, access, topic);
}

// The caller has checked that the space has a copy of the topic rules.
static bool may_read(const sk_keyspace *keyspace, sk_slice id, sk_slice bytes)
{
    sk_mqtt_session session;
    sk_mqtt_message message;
    return !id.size || !sk_mqtt_session_get(keyspace, id, &session) || !sk_mqtt_message_read(bytes, &message) ||
           may(keyspace, id, &session, SK_TOPIC_READ, message.topic);
}

bool sk_mqtt_client_may_read(const sk_keyspace *keyspace, sk_slice id, sk_slice message)
{
    return !sk_mqtt_rights_version(keyspace) || may_read(keyspace, id, message);
}

bool sk_mqtt_queue_has_reader(const sk_keyspace *keyspace, uint64_t queue, sk_slice message)
{
    if (!sk_mqtt_rights_version(keyspace)) return true;
    sk_mqtt_scan holder = sk_mqtt_rows(keyspace, SK_MQTT_KEY1(HOLDER, queue), 1);
    for (size_t asked = 0; sk_mqtt_scan_next(&holder); asked++) {
        if (asked == SK_MQTT_HOLDERS_ASKED || may_read(keyspace, holder.value.bytes, message)) return true;
    }
    return false;
}

bool sk_mqtt_member_for(const sk_keyspace *keyspace, uint64_t group, uint64_t *turn, sk_slice message, sk_value *out)
{
    uint64_t count = sk_mqtt_count(keyspace, SK_MQTT_KEY1(MEMBER, group));
    for (uint64_t tried = 0; tried < count; tried++, ++*turn) {
        if (sk_mqtt_at(keyspace, SK_MQTT_KEY1(MEMBER, group), *turn % count, out) &&
            sk_mqtt_client_may_read(keyspace, out->bytes, message))
            return true;
    }
    return false;
}
