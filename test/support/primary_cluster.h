// Three replicas of a primary space, with their disks and a catalogue, driven by hand. Time passes only in `pass`.
#ifndef TEST_SUPPORT_PRIMARY_CLUSTER_H
#define TEST_SUPPORT_PRIMARY_CLUSTER_H

#include <stdlib.h>
#include "base/alloc.h"
#include "node/catalogue/catalogue.h"
#include "protocol/primary/primary.h"
#include "redis/command.h"

enum { NODES = 3 };
#define TIMEOUT (400 * SK_MS)

typedef struct test_node {
    sk_replica *replica; // NULL: down
    sk_ring disk;        // of sk_record
    size_t synced;
    bool disk_hangs;
    bool deaf; // it hears nothing from the system space
    bool mute; // and the system space nothing from it
    uint64_t boot, mark, snapshot_ahead;
    uint64_t answered, queries, offers, offered_at_least;
} test_node;

typedef struct test_message {
    sk_node_id from, to;
    sk_slice bytes;
} test_message;

typedef struct test_cluster {
    test_node nodes[NODES + 1];
    bool cut[NODES + 1][NODES + 1]; // messages vanish, and the link seems up
    sk_catalogue catalogue;
    sk_ring messages;
    sk_arena arena;
    sk_effects effects;
    sk_ns now;
    uint64_t requests;
} test_cluster;

static inline sk_status status(test_cluster *c, sk_node_id id)
{
    return sk_primary.status(c->nodes[id].replica);
}

static inline bool leads(test_cluster *c, sk_node_id id)
{
    return status(c, id).role == SK_ROLE_LEADER;
}

static inline void change_catalogue(test_cluster *c, sk_buffer *request)
{
    sk_slice argv[3];
    sk_buffer reply = {0};
    sk_catalogue_apply(&c->catalogue, (size_t)sk_command_decode(sk_buffer_slice(request), argv, 3), argv, &reply);
    sk_buffer_deinit(&reply);
    sk_buffer_deinit(request);
}

static inline void swap_options(test_cluster *c, sk_space_options options)
{
    sk_buffer request = {0};
    sk_catalogue_write_swap(&request, SK_SPACE_FIRST_ID, options);
    change_catalogue(c, &request);
}

// `text` has names and values with spaces between.
static inline void alter(test_cluster *c, const char *text)
{
    sk_slice words[16];
    size_t count = 0;
    for (size_t size; (size = strcspn(text, " ")); text += size + (text[size] == ' '))
        words[count++] = sk_slice_make(text, size);
    swap_options(c, (sk_space_options){words, count, c->catalogue.records->version});
}

static inline void carry_out(test_cluster *c, sk_node_id id)
{
    test_node *node = &c->nodes[id];
    for (size_t i = 0; i < c->effects.count; i++) {
        sk_effect *effect = &c->effects.list[i];
        SK_ASSERT(effect->kind != SK_EFFECT_FETCH);
        if (effect->kind == SK_EFFECT_SEND && !c->cut[id][effect->send.to])
            *(test_message *)sk_ring_push(&c->messages) =
                (test_message){id, effect->send.to, sk_arena_copy(&c->arena, effect->send.message)};
        if (effect->kind == SK_EFFECT_PERSIST) {
            effect->persist.record.payload = sk_arena_copy(&c->arena, effect->persist.record.payload);
            *(sk_record *)sk_ring_push(&node->disk) = effect->persist.record;
        }
        if (effect->kind == SK_EFFECT_ALTER && !node->mute) swap_options(c, effect->alter);
        if (effect->kind == SK_EFFECT_SNAPSHOT_OFFERED) node->offered_at_least = effect->snapshot_offered.at_least;
        node->offers += effect->kind == SK_EFFECT_SNAPSHOT_OFFERED;
        node->queries += effect->kind == SK_EFFECT_QUERY;
        node->answered += effect->kind == SK_EFFECT_APPLY && effect->apply.request;
    }
    sk_effects_reset(&c->effects);
    sk_primary.check(node->replica);
}

static inline void step(test_cluster *c, sk_node_id id, sk_event event)
{
    if (!c->nodes[id].replica) return;
    event.now = c->now;
    event.snapshot_ahead = c->nodes[id].snapshot_ahead;
    sk_primary.step(c->nodes[id].replica, &event, &c->effects);
    carry_out(c, id);
}

static inline void turn(test_cluster *c, sk_node_id id)
{
    test_node *node = &c->nodes[id];
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    sk_space_options options = sk_space_options_decode(c->catalogue.records->options, words);
    options.version = c->catalogue.records->version;
    if (!node->deaf) step(c, id, (sk_event){.kind = SK_EVENT_OPTIONS, .options = options});
    if (!node->disk_hangs && node->synced < node->disk.count) {
        node->synced = node->disk.count;
        step(c, id, (sk_event){.kind = SK_EVENT_DURABLE, .durable.number = node->synced});
    }
    step(c, id, (sk_event){.kind = SK_EVENT_TICK});
}

static inline void pass(test_cluster *c, sk_ns time)
{
    for (sk_ns end = c->now + time; c->now < end; c->now += 2 * SK_MS) {
        for (sk_node_id id = 1; id <= NODES; id++) turn(c, id);
        for (; c->messages.count; sk_ring_pop_front(&c->messages, 1)) {
            test_message message = *(test_message *)sk_ring_at(&c->messages, 0);
            step(c, message.to,
                 (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = message.from, .message = message.bytes}});
        }
    }
}

static inline void set_links(test_cluster *c, sk_node_id id, bool up)
{
    for (sk_node_id other = 1; other <= NODES; other++) {
        if (other == id || !c->nodes[other].replica) continue;
        step(c, id, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = other, .up = up}});
        step(c, other, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = id, .up = up}});
    }
}

static inline void boot(test_cluster *c, sk_node_id id, bool damaged)
{
    static const sk_member members[] = {{.id = 1}, {.id = 2}, {.id = 3}};
    test_node *node = &c->nodes[id];
    node->replica = sk_primary.open(&(sk_setup){.self = id,
                                                .mark = id + node->mark,
                                                .boot = ++node->boot,
                                                .now = c->now,
                                                .wanted = {.list = members, .count = NODES},
                                                .limits = {.window_bytes_max = 1 << 20,
                                                           .message_bytes_max = 4096,
                                                           .inflight_bytes_max = 8192,
                                                           .inflight_count_max = 4,
                                                           .pending_max = 100,
                                                           .log_entries_max = 1000,
                                                           .log_bytes_max = 1 << 20},
                                                .timing = {.heartbeat_active = 50 * SK_MS,
                                                           .heartbeat_idle = 100 * SK_MS,
                                                           .election_min = TIMEOUT / 2,
                                                           .election_max = TIMEOUT}});
    for (size_t i = 0; i < node->disk.count; i++) sk_primary.recover(node->replica, sk_ring_at(&node->disk, i));
    sk_primary.start(node->replica, c->now, damaged, &c->effects);
    carry_out(c, id);
    set_links(c, id, true);
}

// The disk loses what was not synced, and `more` records besides.
static inline void crash(test_cluster *c, sk_node_id id, size_t more)
{
    test_node *node = &c->nodes[id];
    sk_primary.close(node->replica);
    node->replica = NULL;
    node->synced -= more;
    sk_ring_pop_back(&node->disk, node->disk.count - node->synced);
    set_links(c, id, false);
}

static inline void cut(test_cluster *c, sk_node_id a, sk_node_id b, bool on)
{
    c->cut[a][b] = c->cut[b][a] = on;
}

static inline void isolate(test_cluster *c, sk_node_id id, bool on)
{
    for (sk_node_id other = 1; other <= NODES; other++) cut(c, id, other, on);
    c->nodes[id].deaf = c->nodes[id].mute = on;
}

// Returns how many writes the node acknowledged within a tenth of the timeout.
static inline uint64_t submit(test_cluster *c, sk_node_id id, int count)
{
    uint64_t before = c->nodes[id].answered;
    while (count--)
        step(c, id,
             (sk_event){.kind = SK_EVENT_SUBMIT,
                        .submit = {.request = ++c->requests, .command = sk_slice_text("write")}});
    pass(c, TIMEOUT / 10);
    return c->nodes[id].answered - before;
}

static inline bool can_read(test_cluster *c, sk_node_id id)
{
    uint64_t before = c->nodes[id].queries;
    step(c, id, (sk_event){.kind = SK_EVENT_READ, .read.request = ++c->requests});
    pass(c, TIMEOUT / 10);
    return c->nodes[id].queries > before;
}

static inline test_cluster *open_cluster(const char *options)
{
    test_cluster *c = sk_alloc_zeroed(sizeof *c);
    sk_buffer request = {0};
    c->now = SK_S;
    sk_ring_init(&c->messages, sizeof(test_message));
    sk_catalogue_init(&c->catalogue);
    sk_catalogue_write_create(
        &request, &(sk_space_record){.name = "data", .phase = SK_PHASE_ACTIVE, .prefix = sk_slice_text("d")});
    change_catalogue(c, &request);
    alter(c, options);
    for (sk_node_id id = 1; id <= NODES; id++) {
        sk_ring_init(&c->nodes[id].disk, sizeof(sk_record));
        boot(c, id, false);
    }
    pass(c, TIMEOUT);
    SK_ASSERT(leads(c, 1));
    return c;
}

static inline void close_cluster(test_cluster *c)
{
    for (sk_node_id id = 1; id <= NODES; id++) {
        if (c->nodes[id].replica) sk_primary.close(c->nodes[id].replica);
        sk_ring_deinit(&c->nodes[id].disk);
    }
    sk_catalogue_deinit(&c->catalogue);
    sk_ring_deinit(&c->messages);
    sk_arena_deinit(&c->arena);
    sk_effects_deinit(&c->effects);
    sk_free(c);
}

#endif
