// Replicas of a cache space with real machines, a catalogue that orders their views, and links that deliver at once.
#ifndef TEST_SUPPORT_CACHE_CLUSTER_H
#define TEST_SUPPORT_CACHE_CLUSTER_H

#include "base/alloc.h"
#include "base/assert.h"
#include "base/ring.h"
#include "base/text.h"
#include "protocol/cache/view.h"
#include "redis/cachespace/cachespace.h"

extern const sk_protocol sk_cache;

enum { CACHE_NODES = 3, CACHE_ANSWERS = 64 };

typedef struct cache_message {
    sk_node_id from, to;
    sk_buffer bytes;
} cache_message;

typedef struct cache_node {
    sk_machine *machine;
    sk_replica *replica;
    uint64_t wall_ahead_ms;
    bool confirming;
    bool cut_off; // from the catalogue
    bool deaf;    // messages to it are lost
} cache_node;

typedef struct cache_cluster {
    cache_node nodes[CACHE_NODES + 1];
    sk_ns now;
    uint64_t version, requests;
    sk_buffer view;
    sk_ring messages;
    sk_effects out;
    sk_buffer answers[CACHE_ANSWERS]; // by request, each ending in a zero byte
} cache_cluster;

static void cache_carry_out(cache_cluster *c, sk_node_id id, const sk_effect *effect)
{
    if (effect->kind == SK_EFFECT_SEND) {
        cache_message *message = sk_ring_push(&c->messages);
        *message = (cache_message){.from = id, .to = effect->send.to};
        sk_buffer_append_slice(&message->bytes, effect->send.message);
    } else if (effect->kind == SK_EFFECT_ANSWER) {
        sk_buffer *answer = &c->answers[effect->answer.request % CACHE_ANSWERS];
        SK_ASSERT(!answer->size);
        sk_buffer_append_slice(answer, effect->answer.reply);
        sk_buffer_append_byte(answer, 0);
    } else if (effect->kind == SK_EFFECT_CONFIRM) {
        c->nodes[id].confirming = true;
    } else {
        SK_ASSERT(effect->kind == SK_EFFECT_ALTER); // and so nothing goes to disk
        if (c->nodes[id].cut_off || effect->alter.version != c->version) return;
        c->version++;
        sk_buffer_clear(&c->view);
        sk_buffer_append_slice(&c->view, effect->alter.words[1]);
    }
}

static void cache_step(cache_cluster *c, sk_node_id id, sk_event event)
{
    event.now = c->now;
    event.wall_ms = c->now / SK_MS + c->nodes[id].wall_ahead_ms;
    sk_effects_reset(&c->out);
    sk_cache.step(c->nodes[id].replica, &event, &c->out);
    sk_cache.check(c->nodes[id].replica);
    for (size_t i = 0; i < c->out.count; i++) cache_carry_out(c, id, &c->out.list[i]);
}

static void cache_tell_options(cache_cluster *c, sk_node_id id)
{
    sk_slice words[] = {sk_slice_text("view"), sk_buffer_slice(&c->view)};
    cache_step(c, id, (sk_event){.kind = SK_EVENT_OPTIONS, .options = {words, 2, c->version}});
}

// One millisecond.
static void cache_turn(cache_cluster *c)
{
    uint64_t version = c->version;
    c->now += SK_MS;
    for (; c->messages.count; sk_ring_pop_front(&c->messages, 1)) {
        cache_message message = *(cache_message *)sk_ring_at(&c->messages, 0);
        sk_event event = {.kind = SK_EVENT_RECEIVE, .receive = {message.from, sk_buffer_slice(&message.bytes), 0}};
        if (message.to <= CACHE_NODES && !c->nodes[message.to].deaf) cache_step(c, message.to, event);
        sk_buffer_deinit(&message.bytes);
    }
    for (sk_node_id id = 1; id <= CACHE_NODES; id++) {
        cache_node *node = &c->nodes[id];
        if (node->confirming && !node->cut_off) {
            node->confirming = false;
            cache_tell_options(c, id);
            cache_step(c, id, (sk_event){.kind = SK_EVENT_CONFIRMED, .confirmed = true});
        }
        if (sk_cache.deadline(node->replica) <= c->now) cache_step(c, id, (sk_event){.kind = SK_EVENT_TICK});
    }
    for (sk_node_id id = 1; version != c->version && id <= CACHE_NODES; id++) {
        if (!c->nodes[id].cut_off) cache_tell_options(c, id);
    }
}

static void cache_pass(cache_cluster *c, unsigned ms)
{
    while (ms--) cache_turn(c);
}

static void cache_link(cache_cluster *c, sk_node_id one, sk_node_id other, bool up)
{
    cache_step(c, one, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = other, .up = up}});
    cache_step(c, other, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = one, .up = up}});
}

// The answer is there once its size is not 0.
static const sk_buffer *cache_submit(cache_cluster *c, sk_node_id id, const char *line)
{
    sk_slice argv[12], rest = sk_slice_text(line);
    size_t argc = 0;
    while (argc < 12 && sk_text_next_word(&rest, &argv[argc])) argc++;
    sk_buffer command = {0}, *answer = &c->answers[++c->requests % CACHE_ANSWERS];
    sk_buffer_clear(answer);
    sk_command_encode(&command, argc, argv);
    cache_step(c, id,
               (sk_event){.kind = SK_EVENT_SUBMIT,
                          .submit = {.request = c->requests,
                                     .command = sk_buffer_slice(&command),
                                     .seed = c->requests << 16,
                                     .resp = 2,
                                     .level = SK_LEVEL_3,
                                     .deadline = c->now + 5 * SK_S}});
    sk_buffer_deinit(&command);
    return answer;
}

static const char *cache_await(cache_cluster *c, const sk_buffer *answer)
{
    for (sk_ns until = c->now + 5 * SK_S; !answer->size; cache_turn(c)) SK_ASSERT(c->now < until);
    return (const char *)answer->data;
}

static const char *cache_call(cache_cluster *c, sk_node_id id, const char *line)
{
    return cache_await(c, cache_submit(c, id, line));
}

static cache_cluster *cache_open(void)
{
    static const sk_member members[] = {{.id = 1}, {.id = 2}, {.id = 3}};
    cache_cluster *c = sk_alloc_zeroed(sizeof *c);
    c->now = SK_S;
    c->version = 1;
    sk_ring_init(&c->messages, sizeof(cache_message));
    for (sk_node_id id = 1; id <= CACHE_NODES; id++) {
        cache_node *node = &c->nodes[id];
        node->machine = sk_cachespace_open();
        sk_cachespace_set_options(node->machine, SK_POLICY_NONE, false);
        node->replica = sk_cache.open(&(sk_setup){.self = id,
                                                  .members = members,
                                                  .member_count = CACHE_NODES,
                                                  .seed = id,
                                                  .lease.drift_ppm = 10000,
                                                  .limits.message_bytes_max = 4096,
                                                  .now = c->now,
                                                  .machine = node->machine});
        for (sk_node_id other = 1; other < id; other++) cache_link(c, id, other, true);
    }
    cache_pass(c, 10);
    return c;
}

static void cache_close(cache_cluster *c)
{
    for (sk_node_id id = 1; id <= CACHE_NODES; id++) {
        sk_cache.close(c->nodes[id].replica);
        c->nodes[id].machine->ops->close(c->nodes[id].machine);
    }
    for (size_t i = 0; i < c->messages.count; i++)
        sk_buffer_deinit(&((cache_message *)sk_ring_at(&c->messages, i))->bytes);
    for (size_t i = 0; i < CACHE_ANSWERS; i++) sk_buffer_deinit(&c->answers[i]);
    sk_ring_deinit(&c->messages);
    sk_effects_deinit(&c->out);
    sk_buffer_deinit(&c->view);
    sk_free(c);
}

#endif
