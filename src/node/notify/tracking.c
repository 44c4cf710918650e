#include "node/notify/tracking.h"

#include "base/alloc.h"
#include "node/client/rights.h"
#include "node/client/wait.h"

// Of one client. Beyond the first its oldest keys are invalidated, beyond the second all of them.
enum { KEY_BYTES_MAX = 8 * 1024 * 1024, NEWS_SIZE_MAX = 1024 * 1024 };
enum { SCRATCH_KEPT = 16 * 1024, KEYS = 0, PRESENT = 1 }; // the last two stand for a topic's space

void sk_trackers_init(sk_trackers *trackers, sk_clients *clients, sk_spaces *spaces)
{
    *trackers = (sk_trackers){.clients = clients, .spaces = spaces};
    sk_list_init(&trackers->list);
    sk_list_init(&trackers->broadcast);
    sk_list_init(&trackers->due);
}

void sk_trackers_deinit(sk_trackers *trackers)
{
    sk_buffer_deinit(&trackers->name);
    sk_buffer_deinit(&trackers->push);
}

sk_tracker *sk_tracker_of(const sk_client *client)
{
    sk_gate *gate = client->gates[SK_GATE_TRACKING];
    return gate ? SK_CONTAINER(gate, sk_tracker, gate) : NULL;
}

static sk_topic topic_of(sk_slice key)
{
    return (sk_topic){.kind = SK_TOPIC_TRACKED, .space = KEYS, .name = key};
}

static uint64_t next_slot(const sk_client *client)
{
    return client->slot_first + client->slots.count;
}

// ---- Invalidations ----

static void count_memory(sk_tracker *one)
{
    one->gate.memory = sizeof *one + one->key_bytes + one->prefixes.capacity + one->news.capacity;
}

static void forget_keys(sk_tracker *one)
{
    sk_interests_drop(&one->all->clients->interests, &one->keys);
    one->key_bytes = 0;
}

// `key` is NULL for all keys. One change leaves several notices, which make one invalidation.
static void add_news(sk_tracker *one, uint64_t after, const sk_slice *key)
{
    if (key && one->news.size + key->size > NEWS_SIZE_MAX) {
        key = NULL;
        after = next_slot(one->client) + 1 == after ? after : next_slot(one->client);
        sk_buffer_clear(&one->news);
    }
    if (!key) forget_keys(one);
    size_t from = one->news.size;
    sk_write_varint(&one->news, after);
    sk_write_u8(&one->news, key != NULL);
    if (key) sk_write_sized(&one->news, *key);
    if (from && sk_slice_equal(sk_buffer_part(&one->news, one->last_news, from - one->last_news),
                               sk_buffer_part(&one->news, from, one->news.size - from)))
        one->news.size = from;
    else one->last_news = from;
    count_memory(one);
    if (sk_list_empty(&one->due)) sk_list_push_back(&one->all->due, &one->due);
}

// A blocked command has read nothing yet, and may take for ever.
static uint64_t open_until(const sk_client *client)
{
    return client->wait && client->wait->when == SK_WAIT_TOLD ? client->slot_first : next_slot(client);
}

static void invalidate(sk_tracker *one, sk_interest *interest, uint64_t after)
{
    sk_slice key = sk_slice_make(interest->name, interest->size);
    sk_list_remove(&interest->own); // so that it survives forget_keys
    one->key_bytes -= sizeof *interest + key.size;
    add_news(one, after, &key);
    sk_interests_drop_one(&one->all->clients->interests, interest);
}

static bool follows(const sk_tracker *one, sk_slice key)
{
    for (sk_reader prefixes = sk_reader_make(sk_buffer_slice(&one->prefixes)); sk_reader_left(&prefixes);) {
        if (sk_text_begins(key, sk_read_sized(&prefixes))) return true;
    }
    return false;
}

static bool may_read(const sk_client *client, sk_slice key)
{
    const sk_user *user = sk_client_user(client);
    if (user && user->unrestricted) return true;
    sk_slice argv[] = {sk_slice_text("get"), key};
    sk_key_scope scope = sk_client_scope(client);
    return !sk_acl_check(user, &scope, &(sk_request){sk_command_find(argv[0]), 2, argv}).what;
}

static void invalidate_name(sk_trackers *trackers, sk_slice key)
{
    sk_topic topic = topic_of(key);
    for (sk_interest *found; (found = sk_interests_next(&trackers->clients->interests, &topic, NULL));)
        invalidate(sk_tracker_of(found->client), found, open_until(found->client));
    for (sk_list *at = trackers->broadcast.next; at != &trackers->broadcast; at = at->next) {
        sk_tracker *one = SK_CONTAINER(at, sk_tracker, broadcast);
        if (follows(one, key) && may_read(one->client, key)) add_news(one, open_until(one->client), &key);
    }
}

static void invalidate_all(sk_trackers *trackers)
{
    for (sk_list *at = trackers->list.next; at != &trackers->list; at = at->next) {
        sk_tracker *one = SK_CONTAINER(at, sk_tracker, link);
        add_news(one, open_until(one->client), NULL);
    }
}

void sk_trackers_notice(sk_trackers *trackers, const sk_space *space, const sk_notice *change)
{
    if (!trackers->count || space->id == SK_SPACE_SYSTEM) return;
    if (change->kind == SK_NOTICE_ALL_KEYS) {
        invalidate_all(trackers);
        return;
    }
    invalidate_name(trackers, change->name);
    if (!space->prefix.size) return;
    sk_buffer_append_slice(&trackers->name, sk_buffer_slice(&space->prefix));
    sk_buffer_append_slice(&trackers->name, change->name);
    invalidate_name(trackers, sk_buffer_slice(&trackers->name));
    sk_buffer_reset(&trackers->name, SCRATCH_KEPT);
}

// ---- Requests ----

// Does this node see every change of the key, and is none of them ever taken back?
static bool sees_changes(const sk_tracker *one, sk_slice key)
{
    const sk_spaces *spaces = one->all->spaces;
    uint32_t id = one->client->bound;
    if (id == SK_SPACE_UNMADE) return true;
    if (!id) {
        const sk_space_record *owner = sk_catalogue_owner(&spaces->cache.known, key);
        id = owner ? owner->id : SK_SPACE_DEFAULT;
    }
    const sk_space *space = sk_spaces_find(spaces, id);
    return space && sk_keyspace_of(space->machine) && !space->status.remote && !space->status.may_lose;
}

static void track(sk_tracker *one, sk_slice key)
{
    uint64_t behind_reply = next_slot(one->client) + 1;
    sk_topic topic = topic_of(key);
    if (!sees_changes(one, key)) add_news(one, behind_reply, &key);
    else if (!one->mode.broadcast && sk_interests_add(&one->all->clients->interests, one->client, &one->keys, &topic))
        one->key_bytes += sizeof(sk_interest) + key.size;
    while (one->key_bytes > KEY_BYTES_MAX)
        invalidate(one, SK_CONTAINER(one->keys.next, sk_interest, own), behind_reply);
    count_memory(one);
}

// The reply to a write may come from the leader before this node has applied it. Its client must not read its cache
// in between.
static void expect_change(sk_tracker *one, sk_slice key)
{
    sk_topic topic = topic_of(key);
    sk_interest *found = NULL;
    while ((found = sk_interests_next(&one->all->clients->interests, &topic, found)) && found->client != one->client) {
    }
    if (found) invalidate(one, found, next_slot(one->client) + 1);
}

static bool wants_reads(sk_tracker *one, const sk_command *command)
{
    bool asked = next_slot(one->client) == one->caching_slot;
    if (!one->client->gates[SK_GATE_TRANSACTION]) one->queueing = false;
    if (!strcmp(command->name, "multi") && !one->queueing) {
        one->queueing = true;
        one->caching_queued = asked;
    } else if (!strcmp(command->name, "exec")) {
        one->queueing = false;
        one->after_exec = next_slot(one->client) + 1;
    }
    asked |= one->queueing && one->caching_queued;
    return one->mode.opt_in ? asked : !(one->mode.opt_out && asked);
}

static bool keeps(sk_gate *gate, sk_client *client, const sk_request *request, sk_reply *reply)
{
    sk_tracker *one = SK_CONTAINER(gate, sk_tracker, gate);
    const sk_command *command = request->command;
    if (!command) return false;
    bool wanted = wants_reads(one, command);
    if (command->flags & (SK_COMMAND_NODE | SK_COMMAND_BLOCKING)) return false;
    bool reads = (command->flags & SK_COMMAND_READ) || !strcmp(command->family, "scripting");
    for (sk_key key = {0}; sk_request_next_key(request, &key);) {
        if (reads && wanted) track(one, request->argv[key.at]);
        if (!reads && (key.use & SK_KEY_HOW) != SK_KEY_LOOK) expect_change(one, request->argv[key.at]);
    }
    return false;
}

static void close_gate(sk_gate *gate)
{
    sk_tracker *one = SK_CONTAINER(gate, sk_tracker, gate);
    forget_keys(one);
    sk_interests_drop(&one->all->clients->interests, &one->presence);
    sk_list_remove(&one->link);
    sk_list_remove(&one->broadcast);
    sk_list_remove(&one->due);
    sk_buffer_deinit(&one->prefixes);
    sk_buffer_deinit(&one->news);
    one->all->count--;
    sk_free(one);
}

// The number of spaces that were ever dropped, and whether 1 is a name of the default space.
static uint64_t layout_of(const sk_catalogue *known)
{
    return known->count ? 2 * (uint64_t)(known->next_id - 1 - known->count) + !sk_catalogue_is_separate(known) : 0;
}

sk_tracker *sk_tracker_begin(sk_trackers *trackers, sk_client *client, sk_tracking_mode mode)
{
    static const sk_gate_ops ops = {.keeps = keeps, .close = close_gate};
    sk_tracker *one = sk_tracker_of(client);
    if (!one) {
        one = sk_alloc(sizeof *one);
        *one = (sk_tracker){.gate.ops = &ops, .all = trackers, .client = client};
        sk_list_init(&one->broadcast);
        sk_list_init(&one->due);
        sk_list_init(&one->presence);
        sk_list_init(&one->keys);
        sk_list_push_back(&trackers->list, &one->link);
        if (mode.broadcast) sk_list_push_back(&trackers->broadcast, &one->broadcast);
        if (!trackers->count++) trackers->layout = layout_of(&trackers->spaces->cache.known);
        // Spaces leave notices only while there is some interest.
        sk_topic topic = {SK_TOPIC_TRACKED, PRESENT, sk_slice_make(&client->id, sizeof client->id)};
        sk_interests_add(&trackers->clients->interests, client, &one->presence, &topic);
        sk_client_set_gate(client, SK_GATE_TRACKING, &one->gate);
    }
    one->mode = mode;
    one->redirect_broken = false;
    return one;
}

void sk_tracker_add_prefix(sk_tracker *tracker, sk_slice prefix)
{
    sk_write_sized(&tracker->prefixes, prefix);
    tracker->prefix_count++;
    count_memory(tracker);
}

// ---- Sending ----

static bool may_send(const sk_tracker *one, sk_reader news)
{
    const sk_client *client = one->client;
    if (!sk_reader_left(&news) || (one->queueing && client->gates[SK_GATE_TRANSACTION])) return false;
    return client->slot_first >= one->after_exec && client->slot_first >= sk_read_varint(&news);
}

static void send_push(sk_trackers *trackers, sk_client *to)
{
    sk_client_push(to, sk_buffer_slice(&trackers->push));
    sk_buffer_reset(&trackers->push, SCRATCH_KEPT);
}

// NULL: nobody can be told.
static sk_client *receiver_of(sk_tracker *one)
{
    sk_client *to = one->mode.redirect ? sk_clients_find(one->all->clients, one->mode.redirect) : one->client;
    if (to) return to->resp > 2 || (one->mode.redirect && to->gates[SK_GATE_SUBSCRIBER]) ? to : NULL;
    one->redirect_broken = true;
    if (one->client->resp < 3) return NULL;
    sk_reply push = {.out = &one->all->push, .resp = 3};
    sk_reply_push(&push, 2);
    sk_reply_text(&push, "tracking-redir-broken");
    sk_reply_integer(&push, (int64_t)one->mode.redirect);
    send_push(one->all, one->client);
    return NULL;
}

static void send_invalidation(sk_trackers *trackers, sk_client *to, const sk_slice *key)
{
    sk_reply push = {.out = &trackers->push, .resp = to->resp};
    sk_reply_push(&push, to->resp > 2 ? 2 : 3);
    if (to->resp < 3) sk_reply_text(&push, "message");
    sk_reply_text(&push, to->resp > 2 ? "invalidate" : "__redis__:invalidate");
    if (key) {
        sk_reply_array(&push, 1);
        sk_reply_bulk(&push, *key);
    } else {
        sk_reply_null(&push);
    }
    send_push(trackers, to);
}

static void send_news(sk_tracker *one)
{
    sk_reader news = sk_reader_make(sk_buffer_slice(&one->news));
    if (!may_send(one, news)) return;
    sk_client *to = receiver_of(one);
    do {
        sk_read_varint(&news);
        bool has_key = sk_read_u8(&news);
        sk_slice key = has_key ? sk_read_sized(&news) : (sk_slice){0};
        if (to) send_invalidation(one->all, to, has_key ? &key : NULL);
    } while (may_send(one, news));
    size_t sent = one->news.size - sk_reader_left(&news);
    if (sent < one->news.size) {
        one->last_news -= sent;
        sk_buffer_consume(&one->news, sent);
        return;
    }
    sk_buffer_reset(&one->news, SCRATCH_KEPT);
    sk_list_remove(&one->due);
    count_memory(one);
}

void sk_trackers_turn(sk_trackers *trackers)
{
    if (!trackers->count) return;
    uint64_t layout = layout_of(&trackers->spaces->cache.known);
    bool cut_off = !sk_members_reach_majority(trackers->spaces->list[SK_SPACE_DEFAULT]->members);
    if (layout != trackers->layout || (cut_off && !trackers->cut_off)) invalidate_all(trackers);
    trackers->layout = layout;
    trackers->cut_off = cut_off;
    for (sk_list *at = trackers->due.next; at != &trackers->due;) {
        sk_tracker *one = SK_CONTAINER(at, sk_tracker, due);
        at = at->next;
        send_news(one);
    }
}

sk_ns sk_trackers_deadline(const sk_trackers *trackers)
{
    for (const sk_list *at = trackers->due.next; at != &trackers->due; at = at->next) {
        const sk_tracker *one = SK_CONTAINER(at, sk_tracker, due);
        if (may_send(one, sk_reader_make(sk_buffer_slice(&one->news)))) return 0;
    }
    return SK_NEVER;
}
