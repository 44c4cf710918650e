#include "site/broker/state/revoke.h"

#include "base/level.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/former_rights.h"
#include "site/broker/state/link_maker.h"
#include "site/broker/state/readers.h"
#include "site/series/format/account.h"

enum { USER_ANONYMOUS = 1 };                // as in acl/user.h. It is gone while a login is needed, and may come back
enum { SESSION_COST = 16, CHECK_COST = 4 }; // they decide outcomes

// Its number is the first version that the sweep is for, and its bytes the id at which it goes on.
#define SWEEP (&(sk_mqtt_key){.row = SK_MQTT_ROW_AGENDA, .count = 2, .numbers = {0, SK_MQTT_TASK_RIGHTS}})

// ---- The copy ----

// Returns whether there was such a user.
static bool put_user(sk_mqtt_change *change, uint64_t id, sk_slice bytes, uint64_t version)
{
    sk_value old, named;
    bool had = sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(RIGHTS, id), &old);
    if (had) {
        sk_buffer_set(&change->key, sk_mqtt_user_read(old.bytes).name);
        uint8_t room[SK_ACCOUNT_SIZE_MAX];
        if (bytes.size && !sk_slice_equal(old.bytes, bytes)) sk_former_rights_of_user(change, old.bytes);
        if (!bytes.size)
            sk_former_rights_forget(change, sk_account_make(room, SK_ACCOUNT_LOGIN, sk_buffer_slice(&change->key)));
        const sk_mqtt_key *name = SK_MQTT_NAME1(RIGHTS, SK_MQTT_USER_NAMES, sk_buffer_slice(&change->key));
        if (sk_mqtt_get(change->keyspace, name, &named) && named.meta == id) sk_mqtt_remove(change, name);
        sk_mqtt_remove(change, SK_MQTT_KEY1(RIGHTS, id));
    }
    if (!bytes.size) return had;
    sk_mqtt_put(change, SK_MQTT_KEY1(RIGHTS, id), bytes, version);
    if (id != USER_ANONYMOUS)
        sk_mqtt_put(change, SK_MQTT_NAME1(RIGHTS, SK_MQTT_USER_NAMES, sk_mqtt_user_read(bytes).name), (sk_slice){0},
                    id);
    return had;
}

void sk_mqtt_rights_take(sk_mqtt_change *change, const sk_mqtt_record *step)
{
    uint64_t version = step->version, base = step->base;
    if (change->totals.level < SK_LEVEL_4 || !version || version < base ||
        base != sk_mqtt_rights_version(change->keyspace))
        return;
    sk_reader reader = sk_reader_make(step->bytes);
    change->all_may_read = false;
    sk_mqtt_put_number(change, SK_MQTT_KEY1(RIGHTS, 0), sk_read_varint(&reader), version);
    bool concerns_sessions = version != base + 1; // a user may have come and gone between the two
    while (!reader.bad && sk_reader_left(&reader)) {
        uint64_t id = sk_read_varint(&reader);
        sk_slice bytes = sk_read_sized(&reader);
        if (reader.bad || !id) continue;
        if (id < SK_MQTT_USER_NAMES) concerns_sessions |= put_user(change, id, bytes, version);
        else sk_link_maker_judge(change, id - SK_MQTT_USER_NAMES, sk_link_maker_read(bytes));
    }
    if (base && !concerns_sessions) return;
    sk_value earlier;
    sk_mqtt_put(change, SWEEP, (sk_slice){0}, sk_mqtt_get(change->keyspace, SWEEP, &earlier) ? earlier.meta : version);
}

// ---- Sessions ----

static void review_queues(sk_mqtt_change *change, uint64_t session, int64_t *budget)
{
    sk_buffer queues = {0}; // planning changes the table
    for (sk_mqtt_scan scan = sk_mqtt_filters_of(change->keyspace, session); sk_mqtt_scan_next(&scan);
         *budget -= CHECK_COST) {
        if (!scan.value.meta || !sk_mqtt_count(change->keyspace, SK_MQTT_KEY1(LISTED, scan.value.meta))) continue;
        bool shared = scan.name.size > 7 && !memcmp(scan.name.data, "$share/", 7);
        sk_write_u8(&queues, shared ? SK_MQTT_TASK_DEAL : SK_MQTT_TASK_TRIM);
        sk_write_varint(&queues, scan.value.meta);
    }
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&queues)); sk_reader_left(&reader);) {
        enum sk_mqtt_task task = (enum sk_mqtt_task)sk_read_u8(&reader);
        sk_mqtt_plan_now(change, task, sk_read_varint(&reader));
    }
    sk_buffer_deinit(&queues);
}

static void review(sk_mqtt_change *change, sk_slice id, const sk_mqtt_session *session, uint64_t since, int64_t *budget)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_value user;
    if (!sk_mqtt_user_is_gone(keyspace, session->user)) {
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY1(RIGHTS, session->user), &user) && user.meta >= since)
            review_queues(change, session->number, budget);
    } else if (session->user == USER_ANONYMOUS) {
        return; // what was queued before logins were needed waits for the client to log in
    } else if (sk_mqtt_extension_in(NULL)->has_login(keyspace, id, &(sk_slice){0})) {
        review_queues(change, session->number, budget);
    } else {
        *budget -= CHECK_COST * (int64_t)sk_mqtt_count(keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session->number));
        sk_mqtt_session_discard(change, id);
    }
}

bool sk_mqtt_rights_sweep(sk_mqtt_change *change, int64_t *budget)
{
    sk_value task;
    if (!sk_mqtt_get(change->keyspace, SWEEP, &task)) return true;
    sk_buffer id = {0};
    sk_buffer_append_slice(&id, task.bytes);
    bool more = true;
    for (sk_mqtt_scan next; *budget > 0; *budget -= SESSION_COST) {
        more = sk_mqtt_first(&next, change->keyspace, SK_MQTT_NAME(SESSION, sk_buffer_slice(&id)), 0);
        if (!more) break;
        sk_buffer_set(&id, next.name);
        sk_mqtt_session session;
        if (sk_mqtt_session_read(next.value.bytes, &session))
            review(change, sk_buffer_slice(&id), &session, task.meta, budget);
        sk_buffer_append_byte(&id, 0);
    }
    if (more) sk_mqtt_put(change, SWEEP, sk_buffer_slice(&id), task.meta);
    sk_buffer_deinit(&id);
    return !more;
}

// ---- Queues ----

// The last of the messages behind `from` that the session may not read; `from` if it may read the first.
static uint64_t last_unreadable(const sk_keyspace *keyspace, uint64_t queue, sk_slice id, uint64_t from,
                                int64_t *budget)
{
    sk_value message;
    sk_mqtt_scan listed = sk_mqtt_rows(keyspace, SK_MQTT_KEY2(LISTED, queue, from + 1), 1);
    while (sk_mqtt_scan_next(&listed) && sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, listed.number), &message) &&
           !sk_mqtt_client_may_read(keyspace, id, message.bytes)) {
        from = listed.number;
        if ((*budget -= CHECK_COST) <= 0) break;
    }
    return from;
}

// One that is connected passes them as they come.
bool sk_mqtt_pass_unreadable(sk_mqtt_change *change, uint64_t queue, int64_t *budget)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_scan holder = {0};
    if (!sk_mqtt_rights_version(keyspace)) return true;
    for (size_t asked = 0; asked < SK_MQTT_HOLDERS_ASKED &&
                           sk_mqtt_first(&holder, keyspace, SK_MQTT_KEY2(HOLDER, queue, holder.number + 1), 1);
         asked++) {
        sk_mqtt_session session;
        sk_value progress;
        sk_slice id = holder.value.bytes;
        if (!id.size || !sk_mqtt_session_get(keyspace, id, &session) || session.attachment ||
            session.user == USER_ANONYMOUS || !sk_mqtt_get(keyspace, SK_MQTT_KEY1(PROGRESS, holder.number), &progress))
            continue;
        uint64_t from = progress.meta > holder.value.meta ? progress.meta : holder.value.meta;
        uint64_t passed = last_unreadable(keyspace, queue, id, from, budget);
        if (passed == from) continue;
        sk_buffer_set(&change->value, id);
        sk_mqtt_put(change, SK_MQTT_KEY2(HOLDER, queue, holder.number), sk_buffer_slice(&change->value), passed);
        if (*budget <= 0) return false;
    }
    return true;
}
