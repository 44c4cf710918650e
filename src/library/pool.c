#include "library/pool.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { GIVEN_MAX = 16, TIMEOUT_MS_DEFAULT = 10 * 1000, CONNECTIONS_DEFAULT = 8, CONNECTIONS_MAX = 1024, TEXTS = 5 };
// A later version of skein_options only grows.
#define OPTIONS_SIZE_FIRST (offsetof(skein_options, flags) + sizeof(uint64_t))
enum { OPTIONS_SIZE_MAX = 4096 };

// ---- Opening and closing ----

static sk_tls_config tls_config(const skein_options *options)
{
    return (sk_tls_config){
        .authorities = options->authorities, .certificate = options->certificate, .key = options->key};
}

// One allocation: the handle, the pointers to its slots, and its texts.
static skein *make(skein_options options)
{
    const char **texts[TEXTS] = {&options.user, &options.password, &options.authorities, &options.certificate,
                                 &options.key};
    size_t start = sizeof(skein) + (options.connections + 1) * sizeof(sk_pool_slot *), size = start;
    for (size_t i = 0; i < TEXTS; i++) size += *texts[i] ? strlen(*texts[i]) + 1 : 0;
    skein *db = calloc(1, size);
    if (!db) return NULL;
    char *room = (char *)db + start;
    for (size_t i = 0; i < TEXTS; i++) {
        if (!*texts[i]) continue;
        size_t text_size = strlen(*texts[i]) + 1;
        *texts[i] = memcpy(room, *texts[i], text_size);
        room += text_size;
    }
    db->options = options;
    sk_traits_init(&db->traits);
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&db->returned, &attributes);
    pthread_condattr_destroy(&attributes);
    pthread_mutex_init(&db->mutex, NULL);
    return db;
}

// NULL, or what is wrong.
static const char *read_options(const skein_options *given, skein_options *out)
{
    *out = (skein_options){0};
    if (given && (given->size < OPTIONS_SIZE_FIRST || given->size > OPTIONS_SIZE_MAX))
        return "set options.size to sizeof(skein_options)";
    if (given) memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    bool newer = out->flags & ~(uint64_t)SKEIN_FIXED_NODES;
    for (size_t i = sizeof *out; given && i < given->size; i++) newer |= ((const char *)given)[i] != 0;
    if (newer) return "an option is set that this version of libskein does not know";
    if (out->connections > CONNECTIONS_MAX) return "at most 1024 connections";
    if (out->user && !out->password) return "a user needs a password";
    if (!out->certificate != !out->key) return "a certificate and its key go together";
    if (!out->timeout_ms) out->timeout_ms = TIMEOUT_MS_DEFAULT;
    if (!out->connections) out->connections = CONNECTIONS_DEFAULT;
    return NULL;
}

static skein_result read_nodes(skein *db, const char *list)
{
    const char *scheme_end = strstr(list, "://");
    db->tls = db->options.authorities || db->options.certificate;
    if (!strncmp(list, "skeins://", strlen("skeins://"))) db->tls = true;
    else if (scheme_end && (db->tls || strncmp(list, "skein://", strlen("skein://")) != 0))
        return sk_library_fail(SKEIN_INVALID, "the scheme is skeins://, or skein:// without files for TLS");
    for (const char *at = scheme_end ? scheme_end + strlen("://") : list;; at++) {
        at += strspn(at, " ");
        size_t size = strcspn(at, ",");
        if (db->given == GIVEN_MAX) return sk_library_fail(SKEIN_INVALID, "at most %d addresses", GIVEN_MAX);
        sk_known_node *node = &db->nodes[db->given++];
        if (!sk_node_address_parse(at, size, &node->address)) // it is not quoted, since it may hold a password
            return sk_library_fail(SKEIN_INVALID, "address %zu is not like gw1, 10.0.0.1:7379 or [::1]:7379",
                                   db->given);
        node->id = db->last_id = db->failover.count = db->given;
        at += size;
        if (!*at) return SKEIN_OK;
    }
}

static skein_result check_files(const skein *db)
{
    sk_tls_blocking tls = {.host = db->nodes[0].address.host};
    sk_tls_config config = tls_config(&db->options);
    sk_tls_problem problem;
    bool good = sk_tls_blocking_open(&tls, &config, &problem);
    sk_tls_blocking_close(&tls);
    return good ? SKEIN_OK : sk_library_fail(SKEIN_INVALID, "%s", problem.text);
}

skein_result skein_open(const char *nodes, const skein_options *options, skein **out)
{
    if (out) *out = NULL;
    if (!nodes || !out) return sk_library_fail(SKEIN_INVALID, "an argument is NULL");
    skein_options read;
    const char *wrong = read_options(options, &read);
    if (wrong) return sk_library_fail(SKEIN_INVALID, "%s", wrong);
    skein *db = make(read);
    if (!db) return sk_library_fail(SKEIN_NOT_APPLIED, "out of memory");
    skein_result result = read_nodes(db, nodes);
    if (!result && db->tls) result = check_files(db);
    if (result) skein_close(db);
    else *out = db;
    return result;
}

skein_result skein_pin(skein *db, skein **out)
{
    if (out) *out = NULL;
    if (!db || !out) return sk_library_fail(SKEIN_INVALID, "an argument is NULL");
    skein_options options = db->options;
    options.connections = 1;
    options.flags |= SKEIN_FIXED_NODES;
    skein *own = make(options);
    if (!own) return sk_library_fail(SKEIN_NOT_APPLIED, "out of memory");
    own->tls = db->tls;
    pthread_mutex_lock(&db->mutex);
    own->failover = db->failover;
    memcpy(own->nodes, db->nodes, sizeof own->nodes);
    pthread_mutex_unlock(&db->mutex);
    skein_result result = skein_call(own, NULL, "PING", NULL);
    own->pinned = true;
    if (own->slots[0] && own->slots[0]->channel.socket >= 0) { // also if this user may not PING
        *out = own;
        return SKEIN_OK;
    }
    skein_close(own);
    return result ? result : sk_library_fail(SKEIN_NOT_APPLIED, "the node is about to stop");
}

void skein_close(skein *db)
{
    if (!db) return;
    for (size_t i = 0; i <= db->options.connections; i++) {
        if (!db->slots[i]) continue;
        sk_channel_close(&db->slots[i]->channel);
        skein_reply_free(db->slots[i]->token);
        free(db->slots[i]);
    }
    pthread_cond_destroy(&db->returned);
    pthread_mutex_destroy(&db->mutex);
    if (db->options.password) explicit_bzero((char *)db->options.password, strlen(db->options.password));
    free(db);
}

// ---- Slots ----

static sk_pool_slot *make_slot(void)
{
    sk_pool_slot *slot = calloc(1, sizeof *slot);
    if (!slot) sk_library_fail(SKEIN_NOT_APPLIED, "out of memory");
    if (!slot || !sk_library_unique(slot->name)) {
        free(slot);
        return NULL;
    }
    struct timespec wall;
    clock_gettime(CLOCK_REALTIME, &wall);
    sk_sender_set_time(&slot->sender, (int64_t)wall.tv_sec * 1000, sk_library_now());
    memcpy(&slot->sender.random, slot->name, sizeof slot->sender.random);
    slot->channel.socket = -1;
    return slot;
}

static bool wait_for_slot(skein *db, sk_ns deadline)
{
    sk_ns now = sk_library_now();
    if (now >= deadline) return false;
    struct timespec at;
    clock_gettime(CLOCK_MONOTONIC, &at);
    sk_ns later = (sk_ns)at.tv_nsec + deadline - now;
    at = (struct timespec){.tv_sec = at.tv_sec + (time_t)(later / SK_S), .tv_nsec = (long)(later % SK_S)};
    pthread_cond_timedwait(&db->returned, &db->mutex, &at);
    return true;
}

typedef struct slot_waiter {
    struct slot_waiter *next;
    bool session;
    sk_pool_slot *slot; // that has been passed to it
} slot_waiter;

static sk_pool_slot *queue_for_slot(skein *db, bool session, sk_ns deadline)
{
    slot_waiter self = {.session = session}, **at = &db->queue;
    while (*at) at = &(*at)->next;
    *at = &self;
    while (!self.slot && wait_for_slot(db, deadline)) continue;
    for (at = &db->queue; *at != &self;) at = &(*at)->next;
    *at = self.next;
    if (!self.slot) sk_library_fail(SKEIN_NOT_APPLIED, "no connection became free in time");
    return self.slot;
}

sk_pool_slot *sk_pool_take(skein *db, bool session, sk_ns deadline)
{
    size_t at = session ? db->options.connections : 0, end = db->options.connections + session;
    pthread_mutex_lock(&db->mutex);
    while (at < end && db->slots[at] && db->slots[at]->lent) at++;
    if (at < end && !db->slots[at]) db->slots[at] = make_slot();
    sk_pool_slot *slot = at < end ? db->slots[at] : queue_for_slot(db, session, deadline);
    if (slot) slot->lent = true;
    pthread_mutex_unlock(&db->mutex);
    return slot;
}

void sk_pool_give(skein *db, sk_pool_slot *slot)
{
    pthread_mutex_lock(&db->mutex);
    bool session = slot == db->slots[db->options.connections];
    slot_waiter *heir = db->queue;
    while (heir && (heir->slot || heir->session != session)) heir = heir->next;
    slot->lent = heir != NULL;
    if (heir) {
        heir->slot = slot;
        pthread_cond_broadcast(&db->returned);
    }
    pthread_mutex_unlock(&db->mutex);
}

bool sk_pool_begin_lock_wait(skein *db)
{
    pthread_mutex_lock(&db->mutex);
    bool may = db->lock_waits < db->options.connections / 2;
    db->lock_waits += may;
    pthread_mutex_unlock(&db->mutex);
    return may;
}

void sk_pool_end_lock_wait(skein *db)
{
    pthread_mutex_lock(&db->mutex);
    db->lock_waits--;
    pthread_mutex_unlock(&db->mutex);
}

// ---- Nodes ----

sk_ns sk_pool_choose(skein *db, sk_pool_slot *slot, sk_ns now, sk_known_node *out)
{
    pthread_mutex_lock(&db->mutex);
    sk_ns at = sk_failover_choose(&db->failover, now);
    const sk_known_node *node = &db->nodes[db->failover.current];
    bool stays = slot->channel.socket >= 0 && slot->state.node == node->id;
    *out = *node;
    pthread_mutex_unlock(&db->mutex);
    if (!stays) sk_channel_close(&slot->channel);
    return at;
}

void sk_pool_report(skein *db, uint64_t node, enum sk_service_given given, sk_ns now)
{
    pthread_mutex_lock(&db->mutex);
    for (size_t i = 0; i < db->failover.count; i++) {
        if (db->nodes[i].id == node) sk_failover_report(&db->failover, i, given, now);
    }
    pthread_mutex_unlock(&db->mutex);
}

void sk_pool_avoid(skein *db, uint64_t node, sk_ns until)
{
    pthread_mutex_lock(&db->mutex);
    for (size_t i = 0; i < db->failover.count; i++) {
        if (db->nodes[i].id == node) sk_failover_avoid(&db->failover, i, until);
    }
    pthread_mutex_unlock(&db->mutex);
}

static bool address_of(const skein_reply *member, bool loopback, sk_node_address *out)
{
    const skein_reply *text = sk_library_field(member, "client_address");
    if (!sk_node_address_parse(text->text, text->size, out)) return false;
    if (!strcmp(sk_library_field(member, "role")->text, "witness")) return false;
    if (!strcmp(out->host, "0.0.0.0") || !strcmp(out->host, "::")) return false;
    // On this machine such an address would be somebody else's.
    return loopback || (strncmp(out->host, "127.", strlen("127.")) != 0 && strcmp(out->host, "::1") != 0 &&
                        strcmp(out->host, "localhost") != 0);
}

// Adds the members, and forgets learnt nodes that no longer are. The one that tells it stays.
static void learn(skein *db, const skein_reply *members, const sk_pool_slot *slot)
{
    sk_failover *failover = &db->failover;
    bool listed[SK_FAILOVER_NODES_MAX] = {0};
    pthread_mutex_lock(&db->mutex);
    for (size_t i = 0; i < members->count; i++) {
        sk_node_address address;
        if (!address_of(&members->items[i], slot->channel.loopback, &address)) continue;
        size_t at = 0;
        while (at < failover->count && memcmp(&db->nodes[at].address, &address, sizeof address) != 0) at++;
        if (at == SK_FAILOVER_NODES_MAX) continue;
        listed[at] = true;
        if (at < failover->count) continue;
        db->nodes[at] = (sk_known_node){.address = address, .id = ++db->last_id};
        failover->breakers[failover->count++] = (sk_breaker){0};
    }
    size_t kept = db->given, current = failover->current < kept ? failover->current : 0;
    for (size_t at = kept; at < failover->count; at++) {
        if (!listed[at] && db->nodes[at].id != slot->state.node) continue;
        if (at == failover->current) current = kept;
        db->nodes[kept] = db->nodes[at];
        failover->breakers[kept++] = failover->breakers[at];
    }
    failover->count = kept;
    failover->current = current;
    pthread_mutex_unlock(&db->mutex);
}

// ---- A new connection ----

static bool is_error(const skein_reply *reply, const char *start)
{
    return reply && reply->type == SKEIN_ERROR && !strncmp(reply->text, start, strlen(start));
}

static skein_reply *log_in(const skein *db, sk_channel *channel)
{
    const skein_options *options = &db->options;
    if (!options->password) return sk_channel_ask(channel, SK_WORDS("HELLO", "3"));
    // Without TLS, another machine gets the password only after it has shown that it serves us so.
    skein_reply *probe = db->tls || channel->loopback ? NULL : sk_channel_ask(channel, SK_WORDS("PING"));
    if (is_error(probe, "DENIED") || is_error(probe, "ERR " SK_PHRASE_TOO_MANY_CLIENTS)) return probe;
    skein_reply_free(probe);
    const char *user = options->user ? options->user : "default";
    return sk_channel_ask(channel, SK_WORDS("HELLO", "3", "AUTH", user, options->password));
}

skein_reply *sk_pool_connect(skein *db, sk_pool_slot *slot, const sk_known_node *node)
{
    sk_channel *channel = &slot->channel;
    sk_tls_config config = tls_config(&db->options);
    slot->state = (sk_channel_state){.node = node->id};
    if (!sk_channel_open(channel, &node->address, db->tls ? &config : NULL)) return NULL;
    skein_reply *reply = log_in(db, channel);
    if (is_error(reply, "")) {
        sk_channel_close(channel);
        if (!is_error(reply, "ERR " SK_PHRASE_TOO_MANY_CLIENTS)) return reply;
        sk_library_fail(SKEIN_NOT_APPLIED, "%s", reply->text); // another node may have room
    }
    skein_reply_free(reply);
    // The rest only helps, so a user may lack the rights for it.
    skein_reply_free(sk_channel_ask(
        channel, SK_WORDS("CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type", "external-ip")));
    reply = sk_channel_ask(channel, SK_WORDS("TIME"));
    int64_t seconds, microseconds;
    if (reply && reply->count == 2 && sk_decimal_read(reply->items[0].text, reply->items[0].size, &seconds) &&
        sk_decimal_read(reply->items[1].text, reply->items[1].size, &microseconds) && (uint64_t)seconds <= UINT32_MAX)
        sk_sender_set_time(&slot->sender, seconds * 1000 + microseconds / 1000, sk_library_now());
    skein_reply_free(reply);
    reply = db->options.flags & SKEIN_FIXED_NODES ? NULL : sk_channel_ask(channel, SK_WORDS("NODE", "LIST"));
    if (reply && reply->count) learn(db, reply, slot);
    skein_reply_free(reply);
    return NULL;
}
