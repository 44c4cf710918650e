#include "site/broker/state/session.h"

#include "base/level.h"
#include "base/numbers.h"
#include "mqtt/packet.h"
#include "mqtt/topic.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/readers.h"

enum { USERS_QUEUES_MAX = 32 }; // of one filter, since each costs a check for every message; it decides outcomes

bool sk_mqtt_session_load(const sk_keyspace *keyspace, sk_slice id, sk_mqtt_loaded *out)
{
    sk_value value;
    out->session = (sk_mqtt_session){0};
    if (!sk_mqtt_get(keyspace, SK_MQTT_NAME(SESSION, id), &value)) return false;
    sk_buffer_set(&out->bytes, id);
    sk_buffer_append_slice(&out->bytes, value.bytes);
    out->id = sk_buffer_part(&out->bytes, 0, id.size);
    return sk_mqtt_session_read(sk_buffer_part(&out->bytes, id.size, value.bytes.size), &out->session);
}

static void store(sk_mqtt_change *change, sk_slice id, const sk_mqtt_session *session)
{
    sk_buffer_clear(&change->value);
    sk_mqtt_session_write(&change->value, session);
    sk_mqtt_put(change, SK_MQTT_NAME(SESSION, id), sk_buffer_slice(&change->value), 0);
}

void sk_mqtt_session_follow_outage(sk_mqtt_change *change, sk_slice id, enum sk_mqtt_task task, const sk_outage *outage)
{
    sk_mqtt_loaded loaded = {0};
    sk_mqtt_session *session = &loaded.session;
    if (sk_mqtt_session_load(change->keyspace, id, &loaded)) {
        uint64_t *deadline_ms = task == SK_MQTT_TASK_WILL ? &session->will_ms : &session->ends_ms,
                 old_ms = *deadline_ms;
        uint64_t length_s = task == SK_MQTT_TASK_WILL ? session->will_delay_s : session->expiry_s;
        *deadline_ms = sk_outage_late_deadline(outage, sk_minus(old_ms, length_s * 1000), old_ms);
        sk_mqtt_plan(change, task, id, old_ms, *deadline_ms);
        store(change, id, session);
    }
    sk_buffer_deinit(&loaded.bytes);
}

// ---- Subscriptions ----

// Goes through a session's subscriptions while the table changes.
typedef struct subscription {
    sk_buffer text;
    uint64_t queue;
    sk_mqtt_options options;
} subscription;

// Those whose text begins with `prefix`. It frees `at` at the end.
static bool next_subscription(const sk_keyspace *keyspace, uint64_t session, const char *prefix, subscription *at)
{
    if (at->text.size) sk_buffer_append_byte(&at->text, 0);
    else sk_buffer_append_text(&at->text, prefix);
    sk_mqtt_scan scan;
    size_t size = strlen(prefix);
    if (!sk_mqtt_first(&scan, keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session, sk_buffer_slice(&at->text)), 1) ||
        scan.name.size <= size || memcmp(scan.name.data, prefix, size) != 0) {
        sk_buffer_deinit(&at->text);
        return false;
    }
    sk_buffer_set(&at->text, scan.name);
    at->queue = scan.value.meta;
    at->options = sk_mqtt_value_number(&scan.value);
    return true;
}

static bool route_of(sk_slice text, sk_mqtt_route_name *out)
{
    if (!sk_mqtt_subscription_split(text, &out->name, &out->filter)) return false;
    out->kind = out->name.size ? SK_MQTT_ROUTE_GROUP : SK_MQTT_ROUTE_QUEUE;
    return true;
}

// A filter's queue drops its oldest messages whoever they are for. So a user that may read only some topics of the
// filter gets a queue of its own, named by `room`, where no other tenant's messages displace its own.
static void name_queue(sk_mqtt_change *change, const sk_mqtt_loaded *loaded, sk_mqtt_route_name *route, uint8_t *room)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (sk_mqtt_session_may(keyspace, loaded->id, &loaded->session, SK_TOPIC_READ, route->filter)) return;
    sk_mqtt_route_name own = *route;
    own.name = sk_slice_make(room, (size_t)(sk_put_varint(room, loaded->session.user) - room));
    bool exists = sk_mqtt_get(keyspace, SK_MQTT_NAME(ROUTE, sk_mqtt_route_spell(&change->key, &own)), &(sk_value){0});
    uint64_t first = sk_mqtt_rank(keyspace, SK_MQTT_NAME(ROUTE, sk_mqtt_route_spell(&change->key, route)));
    change->key.data[change->key.size - 1]++; // the next kind
    uint64_t count = sk_mqtt_rank(keyspace, SK_MQTT_NAME(ROUTE, sk_buffer_slice(&change->key))) - first;
    if (exists || count < USERS_QUEUES_MAX) *route = own;
}

// The name that it was given then lies behind the subscription's options.
static void recall_name(const sk_value *subscribed, sk_mqtt_route_name *route, uint8_t *room)
{
    sk_reader in = sk_reader_make(subscribed->bytes);
    sk_read_varint(&in);
    if (route->kind == SK_MQTT_ROUTE_QUEUE && sk_reader_left(&in))
        route->name = sk_slice_make(room, (size_t)(sk_put_varint(room, sk_read_varint(&in)) - room));
}

static void join_group(sk_mqtt_change *change, uint64_t group, uint64_t session, sk_slice id, sk_mqtt_options options)
{
    sk_mqtt_put(change, SK_MQTT_KEY2(MEMBER, group, session), id, options);
    sk_mqtt_plan_now(change, SK_MQTT_TASK_DEAL, group);
}

// The session's progress, with a copy of its bytes in `bytes`.
static sk_mqtt_progress load_progress(const sk_keyspace *keyspace, uint64_t session, sk_buffer *bytes)
{
    sk_value value;
    sk_mqtt_progress progress;
    if (sk_mqtt_get(keyspace, SK_MQTT_KEY1(PROGRESS, session), &value)) sk_buffer_append_slice(bytes, value.bytes);
    return sk_mqtt_progress_read(sk_buffer_slice(bytes), &progress) ? progress : (sk_mqtt_progress){0};
}

// Deliveries that have begun must be completed [MQTT-3.10.4-3], so they move to the session's own queue.
static void keep_open(sk_mqtt_change *change, uint64_t session, uint64_t queue, sk_mqtt_options options)
{
    sk_buffer bytes = {0};
    sk_mqtt_progress progress = load_progress(change->keyspace, session, &bytes);
    for (sk_mqtt_open open; sk_mqtt_open_next(&progress, &open);) {
        if (sk_mqtt_get(change->keyspace, SK_MQTT_KEY2(LISTED, queue, open.sequence), &(sk_value){0}))
            sk_mqtt_list(change, session, open.sequence, options);
    }
    sk_buffer_deinit(&bytes);
}

static void leave_queue(sk_mqtt_change *change, uint64_t session, uint64_t queue, const sk_mqtt_route_name *route)
{
    sk_mqtt_remove(change, SK_MQTT_KEY2(HOLDER, queue, session));
    sk_mqtt_remove(change, SK_MQTT_KEY2(MEMBER, queue, session));
    sk_mqtt_scan other;
    bool last = !sk_mqtt_first(&other, change->keyspace, SK_MQTT_KEY1(HOLDER, queue), 1);
    if (last) {
        sk_mqtt_route_remove(change, route);
        sk_mqtt_remove(change, SK_MQTT_KEY1(TURN, queue));
    }
    if (last || route->kind == SK_MQTT_ROUTE_QUEUE) sk_mqtt_plan_now(change, SK_MQTT_TASK_TRIM, queue);
}

void sk_mqtt_session_unsubscribe(sk_mqtt_change *change, const sk_mqtt_loaded *loaded, sk_slice text)
{
    uint64_t session = loaded->session.number;
    sk_mqtt_route_name route;
    sk_value old;
    if (!route_of(text, &route) || !sk_mqtt_get(change->keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session, text), &old))
        return;
    uint8_t name[SK_VARINT_SIZE_MAX];
    recall_name(&old, &route, name);
    if (old.meta && route.kind == SK_MQTT_ROUTE_QUEUE) keep_open(change, session, old.meta, sk_mqtt_value_number(&old));
    if (old.meta) leave_queue(change, session, old.meta, &route);
    sk_mqtt_remove(change, SK_MQTT_NAME1(SUBSCRIPTION, session, text));
}

void sk_mqtt_session_subscribe(sk_mqtt_change *change, const sk_mqtt_loaded *loaded, sk_slice text,
                               sk_mqtt_options options)
{
    uint64_t session = loaded->session.number, queue = 0;
    sk_mqtt_route_name route;
    if (!route_of(text, &route)) return;
    bool shared = route.kind == SK_MQTT_ROUTE_GROUP;
    uint8_t name[SK_VARINT_SIZE_MAX];
    if (shared || (options & SK_MQTT_OPTION_QOS)) {
        sk_value old;
        if (sk_mqtt_get(change->keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session, text), &old) && old.meta)
            recall_name(&old, &route, name);
        else if (!shared) name_queue(change, loaded, &route, name);
        queue = sk_mqtt_route_add(change, &route);
        // A group's queue has only what nobody was given, whenever that came.
        if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY2(HOLDER, queue, session), &(sk_value){0}))
            sk_mqtt_put(change, SK_MQTT_KEY2(HOLDER, queue, session),
                        loaded->session.has_name ? loaded->id : (sk_slice){0},
                        shared ? UINT64_MAX - 1 : change->totals.sequence);
    } else {
        sk_mqtt_session_unsubscribe(change, loaded, text);
    }
    if (shared && loaded->session.attachment) join_group(change, queue, session, loaded->id, options);
    sk_buffer_clear(&change->value);
    sk_write_varint(&change->value, options);
    if (!shared) sk_buffer_append_slice(&change->value, route.name);
    sk_mqtt_put(change, SK_MQTT_NAME1(SUBSCRIPTION, session, text), sk_buffer_slice(&change->value), queue);
}

// ---- Progress ----

static void plan_trim(sk_mqtt_change *change, uint64_t queue, uint64_t floor)
{
    sk_mqtt_scan first;
    if (sk_mqtt_first(&first, change->keyspace, SK_MQTT_KEY1(LISTED, queue), 1) && first.number <= floor)
        sk_mqtt_plan_now(change, SK_MQTT_TASK_TRIM, queue);
}

static void plan_trims(sk_mqtt_change *change, uint64_t session, uint64_t floor)
{
    plan_trim(change, session, floor);
    for (subscription at = {0}; next_subscription(change->keyspace, session, "", &at);) {
        bool shared = at.text.size > 7 && !memcmp(at.text.data, "$share/", 7);
        if (at.queue && !shared) plan_trim(change, at.queue, floor);
        change->keyspace->machine.work++;
    }
}

void sk_mqtt_session_progress(sk_mqtt_change *change, uint64_t session, sk_slice bytes, bool trim)
{
    sk_mqtt_progress progress;
    if (!sk_mqtt_progress_read(bytes, &progress) || progress.sent > change->totals.sequence) return;
    sk_mqtt_put(change, SK_MQTT_KEY1(PROGRESS, session), bytes, progress.floor);
    if (trim) plan_trims(change, session, progress.floor);
}

// ---- Ending ----

// What a member has not acknowledged goes back to its group. At QoS 2 only if the delivery has not begun
// [MQTT-4.8.2-5].
static void give_back(sk_mqtt_change *change, uint64_t session)
{
    sk_buffer bytes = {0};
    sk_mqtt_progress progress = load_progress(change->keyspace, session, &bytes);
    sk_mqtt_open open = {0};
    sk_mqtt_scan row, holder;
    for (uint64_t at = progress.floor;
         sk_mqtt_first(&row, change->keyspace, SK_MQTT_KEY2(LISTED, session, at + 1), 1);) {
        uint64_t group = row.value.meta;
        at = row.number;
        while (open.sequence < at && sk_mqtt_open_next(&progress, &open)) continue;
        bool returns = at > progress.sent || (open.sequence == at && open.await == SK_MQTT_AWAIT_PUBACK);
        if (!group || !returns || !sk_mqtt_first(&holder, change->keyspace, SK_MQTT_KEY1(HOLDER, group), 1)) continue;
        sk_mqtt_list(change, group, at, 0);
        sk_mqtt_unlist(change, session, at);
        sk_mqtt_plan_now(change, SK_MQTT_TASK_DEAL, group);
    }
    sk_buffer_deinit(&bytes);
}

void sk_mqtt_session_withhold_will(sk_mqtt_change *change, sk_mqtt_session *session)
{
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(change->keyspace);
    sk_mqtt_message will;
    if (extension && change->totals.level >= SK_LEVEL_6 && sk_mqtt_message_read(session->will, &will))
        extension->will_withheld(change, &will);
    session->will = (sk_slice){0};
}

static void publish_will(sk_mqtt_change *change, sk_mqtt_loaded *loaded)
{
    sk_mqtt_session *session = &loaded->session;
    sk_mqtt_plan(change, SK_MQTT_TASK_WILL, loaded->id, session->will_ms, 0);
    sk_mqtt_message will;
    if (sk_mqtt_message_read(session->will, &will) &&
        sk_mqtt_session_may(change->keyspace, loaded->id, session, SK_TOPIC_WRITE, will.topic)) {
        if (will.expires_ms) will.expires_ms += change->keyspace->clock_ms;
        sk_mqtt_retained_fit_will(change, &will);
        sk_buffer bytes = {0};
        sk_mqtt_message_write(&bytes, &will);
        sk_mqtt_publish_logged(change, sk_buffer_slice(&bytes), false);
        sk_buffer_deinit(&bytes);
    } else {
        sk_mqtt_session_withhold_will(change, session);
    }
    session->will = (sk_slice){0};
    session->will_ms = 0;
}

void sk_mqtt_session_will_due(sk_mqtt_change *change, sk_mqtt_loaded *loaded)
{
    publish_will(change, loaded);
    store(change, loaded->id, &loaded->session);
}

void sk_mqtt_session_remove(sk_mqtt_change *change, sk_mqtt_loaded *loaded)
{
    uint64_t number = loaded->session.number;
    sk_mqtt_route_name route;
    for (subscription at = {0}; next_subscription(change->keyspace, number, "", &at);) {
        sk_slice text = sk_buffer_slice(&at.text);
        sk_value row;
        uint8_t name[SK_VARINT_SIZE_MAX];
        if (at.queue && route_of(text, &route) &&
            sk_mqtt_get(change->keyspace, SK_MQTT_NAME1(SUBSCRIPTION, number, text), &row)) {
            recall_name(&row, &route, name);
            leave_queue(change, number, at.queue, &route);
        }
        sk_mqtt_remove(change, SK_MQTT_NAME1(SUBSCRIPTION, number, text));
    }
    for (sk_mqtt_scan id; sk_mqtt_first(&id, change->keyspace, SK_MQTT_KEY1(UNRELEASED, number), 1);)
        sk_mqtt_remove(change, SK_MQTT_KEY2(UNRELEASED, number, id.number));
    for (sk_mqtt_scan row; sk_mqtt_first(&row, change->keyspace, SK_MQTT_KEY1(WITHDRAWN, number), 1);)
        sk_mqtt_remove(change, SK_MQTT_KEY2(WITHDRAWN, number, row.number));
    sk_mqtt_remove(change, SK_MQTT_KEY1(PROGRESS, number));
    plan_trim(change, number, UINT64_MAX);
    sk_mqtt_plan(change, SK_MQTT_TASK_SESSION, loaded->id, loaded->session.ends_ms, 0);
    sk_mqtt_remove(change, SK_MQTT_NAME(SESSION, loaded->id));
    publish_will(change, loaded);
}

void sk_mqtt_session_end(sk_mqtt_change *change, sk_mqtt_loaded *loaded, enum sk_mqtt_ending ending)
{
    sk_mqtt_session *session = &loaded->session;
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_ENDED, .generation = session->generation, .name = loaded->id));
    sk_mqtt_remove(change, SK_MQTT_NAME1(OWNED, session->attachment, loaded->id));
    for (subscription at = {0}; next_subscription(change->keyspace, session->number, "$share/", &at);)
        sk_mqtt_remove(change, SK_MQTT_KEY2(MEMBER, at.queue, session->number));
    give_back(change, session->number);
    session->attachment = session->token = 0;
    if (ending == SK_MQTT_ENDING_UNHEARD) session->maybe_sent = change->totals.sequence;
    if (ending == SK_MQTT_ENDING_CLEAN) session->will = (sk_slice){0};
    if (!session->expiry_s) {
        sk_mqtt_session_remove(change, loaded);
        return;
    }
    // Its node may have logged a progress, and died before the one that would have trimmed.
    sk_value progress;
    if (ending == SK_MQTT_ENDING_UNHEARD && change->totals.level >= SK_LEVEL_6 &&
        sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(PROGRESS, session->number), &progress))
        plan_trims(change, session->number, progress.meta);
    uint64_t now_ms = change->keyspace->clock_ms;
    if (!session->will_delay_s) publish_will(change, loaded);
    if (session->will.size) session->will_ms = now_ms + (uint64_t)session->will_delay_s * 1000;
    if (session->expiry_s != SK_MQTT_NEVER) session->ends_ms = now_ms + (uint64_t)session->expiry_s * 1000;
    sk_mqtt_plan(change, SK_MQTT_TASK_WILL, loaded->id, 0, session->will_ms);
    sk_mqtt_plan(change, SK_MQTT_TASK_SESSION, loaded->id, 0, session->ends_ms);
    store(change, loaded->id, session);
}

void sk_mqtt_session_discard(sk_mqtt_change *change, sk_slice id)
{
    sk_mqtt_loaded loaded = {0};
    if (sk_mqtt_session_load(change->keyspace, id, &loaded) && loaded.session.attachment) {
        sk_mqtt_session_withhold_will(change, &loaded.session);
        sk_mqtt_session_end(change, &loaded, SK_MQTT_ENDING_CLEAN);
    }
    if (sk_mqtt_session_load(change->keyspace, id, &loaded)) {
        sk_mqtt_session_withhold_will(change, &loaded.session);
        sk_mqtt_session_remove(change, &loaded);
    }
    sk_buffer_deinit(&loaded.bytes);
}

// ---- Connecting ----

static void begin_progress(sk_mqtt_change *change, const sk_mqtt_session *session)
{
    uint8_t bytes[2 * SK_VARINT_SIZE_MAX], *end = sk_put_varint(sk_put_varint(bytes, session->number), session->number);
    sk_mqtt_session_progress(change, session->number, sk_slice_make(bytes, (size_t)(end - bytes)), false);
}

void sk_mqtt_session_add(sk_mqtt_change *change, sk_mqtt_loaded *loaded)
{
    sk_mqtt_session *session = &loaded->session;
    session->number = session->generation = ++change->totals.sequence;
    if (session->expiry_s != SK_MQTT_NEVER)
        session->ends_ms = change->keyspace->clock_ms + (uint64_t)session->expiry_s * 1000;
    sk_mqtt_plan(change, SK_MQTT_TASK_SESSION, loaded->id, 0, session->ends_ms);
    store(change, loaded->id, session);
    begin_progress(change, session);
}

// For a session that was made at level 3, or imported.
static void name_holders(sk_mqtt_change *change, sk_slice id, uint64_t session)
{
    sk_value holder;
    for (subscription at = {0}; next_subscription(change->keyspace, session, "", &at);) {
        if (sk_mqtt_get(change->keyspace, SK_MQTT_KEY2(HOLDER, at.queue, session), &holder))
            sk_mqtt_put(change, SK_MQTT_KEY2(HOLDER, at.queue, session), id, holder.meta);
    }
}

// `old` is away, or zeroed.
static void install(sk_mqtt_change *change, sk_slice id, sk_mqtt_session *session, const sk_mqtt_session *old)
{
    session->generation = ++change->totals.sequence;
    session->resumed = old->number != 0;
    session->number = session->resumed ? old->number : session->generation;
    session->maybe_sent = old->maybe_sent;
    session->ends_ms = session->will_ms = 0;
    sk_mqtt_plan(change, SK_MQTT_TASK_WILL, id, old->will_ms, 0);
    sk_mqtt_plan(change, SK_MQTT_TASK_SESSION, id, old->ends_ms, 0);
    store(change, id, session);
    sk_mqtt_put(change, SK_MQTT_NAME1(OWNED, session->attachment, id), (sk_slice){0}, 0);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_CONNECTED, .attachment = session->attachment, .token = session->token,
                                        .name = id, .bytes = session->address));
    for (subscription at = {0}; next_subscription(change->keyspace, session->number, "$share/", &at);)
        join_group(change, at.queue, session->number, id, at.options);
    if (!session->resumed) begin_progress(change, session);
    else if (session->has_name && !old->has_name) name_holders(change, id, session->number);
}

static bool is_anothers(const sk_mqtt_session *old, const sk_mqtt_session *asked, uint64_t flags)
{
    if (!old->user || (asked->has_name && (flags & SK_MQTT_CONNECT_INHERIT))) return false;
    return old->user != asked->user || (old->has_name && asked->has_name && !sk_slice_equal(old->name, asked->name));
}

static void spare_will(sk_mqtt_change *change, sk_mqtt_session *session)
{
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(change->keyspace);
    sk_mqtt_message will;
    if (extension && change->totals.level >= SK_LEVEL_6 && sk_mqtt_message_read(session->will, &will))
        extension->will_spared(change->keyspace, will.topic);
    session->will = (sk_slice){0};
}

static void take_over(sk_mqtt_change *change, const sk_mqtt_record *step, sk_mqtt_session *asked, sk_mqtt_loaded *old)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (old->session.attachment) {
        bool attached = sk_mqtt_get(keyspace, SK_MQTT_KEY1(ATTACHMENT, old->session.attachment), &(sk_value){0});
        if (attached)
            sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_ASKED, .generation = step->generation, .name = step->name,
                                                .bytes = asked->address));
        if (attached && !(step->flags & SK_MQTT_CONNECT_FORCE)) return;
        // Its node has failed or does not answer, and the client is back in time. Its will would blame the client.
        if (attached && change->totals.level >= SK_LEVEL_5 && !is_anothers(&old->session, asked, step->flags))
            spare_will(change, &old->session);
        sk_mqtt_session_end(change, old, SK_MQTT_ENDING_UNHEARD);
        sk_mqtt_session_load(keyspace, step->name, old);
    }
    // The agenda may be behind.
    if (old->session.will_ms && old->session.will_ms <= keyspace->clock_ms) publish_will(change, old);
    bool expired = old->session.ends_ms && old->session.ends_ms <= keyspace->clock_ms;
    if (old->session.number &&
        (expired || (step->flags & SK_MQTT_CONNECT_CLEAN) || is_anothers(&old->session, asked, step->flags))) {
        sk_mqtt_session_remove(change, old);
        old->session = (sk_mqtt_session){0};
    }
    install(change, step->name, asked, &old->session);
}

void sk_mqtt_session_connect(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step)
{
    sk_mqtt_session asked;
    if (!sk_mqtt_session_read(step->bytes, &asked) || !step->name.size) return;
    asked.attachment = attachment;
    sk_mqtt_loaded old = {0};
    bool has_row = sk_mqtt_session_load(change->keyspace, step->name, &old);
    // If the session that it names has ended since, an abandoned CONNECT would bring it back, with a will.
    if (old.session.generation == step->generation || (!has_row && change->totals.level < SK_LEVEL_6))
        take_over(change, step, &asked, &old);
    sk_buffer_deinit(&old.bytes);
}
