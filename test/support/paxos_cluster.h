// Paxos replicas with their real machines. The test delivers each message and syncs each disk by hand.
#ifndef SK_TEST_SUPPORT_PAXOS_CLUSTER_H
#define SK_TEST_SUPPORT_PAXOS_CLUSTER_H

#include "base/alloc.h"
#include "base/assert.h"
#include "protocol/paxos/replica.h"
#include "redis/registers/registers.h"

enum { PAXOS_NODES = 5, PAXOS_CALLS_MAX = 1024 };
#define PAXOS_ALL "12345"

typedef struct paxos_letter {
    sk_node_id from, to;
    uint64_t after; // it leaves when its sender has synced this record
    sk_slice bytes;
} paxos_letter;

typedef struct paxos_call {
    char reply[48];        // the last line of it; empty: none yet
    uint64_t began, ended; // in steps of the cluster
    bool refused, unknown;
} paxos_call;

typedef struct paxos_node {
    sk_replica *replica;
    sk_machine *machine;
    sk_ring log; // of sk_record
    uint64_t durable, boot;
    sk_mark mark;
    sk_ns ahead; // how far its monotonic clock has run ahead
    bool disk_stopped;
} paxos_node;

typedef struct paxos_cluster {
    const sk_protocol *protocol;
    sk_node_id count, founders;
    paxos_node nodes[PAXOS_NODES + 1];
    sk_member members[PAXOS_NODES];
    uint64_t version, steps;
    uint8_t level;
    sk_ns now;
    sk_ring mail;
    sk_arena arena; // all messages and records
    sk_effects out;
    paxos_call calls[PAXOS_CALLS_MAX];
    size_t call_count;
} paxos_cluster;

static inline sk_paxos_replica *paxos_at(const paxos_cluster *c, sk_node_id id)
{
    return (sk_paxos_replica *)c->nodes[id].replica;
}

static inline void paxos_answered(paxos_cluster *c, paxos_call *call, sk_slice reply)
{
    size_t end = reply.size - 2, from = end;
    while (from && reply.data[from - 1] != '\n') from--;
    SK_ASSERT(!call->ended && !call->unknown);
    memcpy(call->reply, reply.data + from, end - from < sizeof call->reply ? end - from : sizeof call->reply - 1);
    call->ended = ++c->steps;
}

static inline void paxos_carry_out(paxos_cluster *c, sk_node_id id)
{
    for (size_t i = 0; i < c->out.count; i++) {
        const sk_effect *e = &c->out.list[i];
        if (e->kind == SK_EFFECT_SEND) {
            *(paxos_letter *)sk_ring_push(&c->mail) =
                (paxos_letter){id, e->send.to, e->send.after, sk_arena_copy(&c->arena, e->send.message)};
        } else if (e->kind == SK_EFFECT_PERSIST) {
            sk_record *record = sk_ring_push(&c->nodes[id].log);
            *record = e->persist.record;
            record->payload = sk_arena_copy(&c->arena, record->payload);
        } else if (e->kind == SK_EFFECT_ANSWER) {
            paxos_answered(c, &c->calls[e->answer.request], e->answer.reply);
        } else if (e->kind == SK_EFFECT_REFUSE) {
            c->calls[e->refuse.request].unknown = e->refuse.why == SK_EUNKNOWN;
            c->calls[e->refuse.request].refused = e->refuse.why != SK_EUNKNOWN;
        }
    }
    sk_effects_reset(&c->out);
    c->protocol->check(c->nodes[id].replica);
}

// Ticks follow if the replica wants them.
static inline void paxos_step(paxos_cluster *c, sk_node_id id, sk_event event)
{
    paxos_node *node = &c->nodes[id];
    event.now = c->now + node->ahead;
    event.wall_ms = event.sure_ms = event.agreed_ms = 1700000000000 + c->now / SK_MS;
    for (int i = 0; event.kind != SK_EVENT_TICK || c->protocol->deadline(node->replica) <= event.now; i++) {
        SK_ASSERT(i < 100);
        c->protocol->step(node->replica, &event, &c->out);
        paxos_carry_out(c, id);
        event.kind = SK_EVENT_TICK;
    }
}

static inline void paxos_sync(paxos_cluster *c, sk_node_id id)
{
    paxos_node *node = &c->nodes[id];
    if (node->disk_stopped || node->durable == node->log.count) return;
    node->durable = node->log.count;
    for (size_t i = 0; i < c->mail.count; i++) {
        paxos_letter *letter = sk_ring_at(&c->mail, i);
        if (letter->from == id) letter->after = 0;
    }
    paxos_step(c, id, (sk_event){.kind = SK_EVENT_DURABLE, .durable.number = node->durable});
}

static inline paxos_letter paxos_take(paxos_cluster *c, size_t index)
{
    paxos_letter letter = *(paxos_letter *)sk_ring_at(&c->mail, index);
    for (; index + 1 < c->mail.count; index++)
        memcpy(sk_ring_at(&c->mail, index), sk_ring_at(&c->mail, index + 1), sizeof letter);
    sk_ring_pop_back(&c->mail, 1);
    return letter;
}

static inline void paxos_deliver(paxos_cluster *c, paxos_letter letter)
{
    paxos_step(c, letter.to,
               (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = letter.from, .message = letter.bytes}});
}

static inline void paxos_link(paxos_cluster *c, sk_node_id a, sk_node_id b, bool up)
{
    paxos_step(c, a, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = b, .up = up}});
}

static inline sk_membership paxos_membership(const paxos_cluster *c)
{
    return (sk_membership){.version = c->version, .list = c->members, .count = c->count};
}

static inline void paxos_introduce(paxos_cluster *c, sk_node_id to, sk_node_id peer)
{
    paxos_step(c, to, (sk_event){.kind = SK_EVENT_SEAT, .seat = {.peer = peer, .mark = c->nodes[peer].mark}});
    if (to == peer) return;
    paxos_link(c, to, peer, false);
    paxos_link(c, to, peer, true);
}

static inline void paxos_stop(paxos_cluster *c, sk_node_id id)
{
    paxos_node *node = &c->nodes[id];
    if (!node->replica) return;
    c->protocol->close(node->replica);
    node->machine->ops->close(node->machine);
    sk_ring_pop_back(&node->log, node->log.count - (size_t)node->durable);
    for (size_t i = c->mail.count; i-- > 0;) {
        const paxos_letter *letter = sk_ring_at(&c->mail, i);
        if (letter->from == id && (letter->after || letter->to == id)) paxos_take(c, i);
    }
}

// After a power cut. Messages that are on their way stay so.
static inline void paxos_restart(paxos_cluster *c, sk_node_id id, bool damaged)
{
    static const sk_member founders[] = {
        {.id = 1, .mark = 1}, {.id = 2, .mark = 2}, {.id = 3, .mark = 3}, {.id = 4, .mark = 4}, {.id = 5, .mark = 5}};
    paxos_node *node = &c->nodes[id];
    paxos_stop(c, id);
    node->machine = sk_registers_open();
    node->disk_stopped = false;
    node->replica = c->protocol->open(&(sk_setup){.self = id,
                                                  .mark = node->mark,
                                                  .members = founders,
                                                  .member_count = c->founders,
                                                  .wanted = paxos_membership(c),
                                                  .boot = ++node->boot,
                                                  .machine = node->machine,
                                                  .limits = {.message_bytes_max = 60, .pending_max = 64},
                                                  .timing = {100 * SK_MS, SK_S, 300 * SK_MS, 2 * SK_S}});
    for (size_t i = 0; i < node->log.count; i++) c->protocol->recover(node->replica, sk_ring_at(&node->log, i));
    c->protocol->start(node->replica, c->now + node->ahead, damaged, &c->out);
    paxos_carry_out(c, id);
    if (damaged) paxos_sync(c, id); // a real node would report the damage at every start
    for (sk_node_id peer = 1; peer <= c->count; peer++) {
        if (!c->nodes[peer].replica) continue;
        paxos_introduce(c, id, peer);
        paxos_introduce(c, peer, id);
    }
}

// The node starts on another directory, which has only its first `records`.
static inline void paxos_replace_disk(paxos_cluster *c, sk_node_id id, uint64_t records)
{
    c->nodes[id].durable = records;
    c->nodes[id].mark += 100;
    paxos_restart(c, id, false);
}

// Sets of nodes are written as their digits.
static inline bool paxos_in(const char *nodes, sk_node_id id)
{
    return strchr(nodes, '0' + (int)id) != NULL;
}

// These nodes sync, and get what is on its way between them. Other messages wait. False: there was nothing.
static inline bool paxos_hop(paxos_cluster *c, const char *nodes)
{
    bool any = false;
    for (sk_node_id id = 1; id <= c->count; id++) {
        if (paxos_in(nodes, id)) paxos_sync(c, id);
    }
    for (size_t i = 0, left = c->mail.count; left; left--) {
        const paxos_letter *letter = sk_ring_at(&c->mail, i);
        bool due = !letter->after && paxos_in(nodes, letter->from) && paxos_in(nodes, letter->to);
        if (due) paxos_deliver(c, paxos_take(c, i));
        else i++;
        any |= due;
    }
    return any;
}

// Time passes for all, but only these nodes run.
static inline void paxos_run(paxos_cluster *c, const char *nodes, sk_ns length)
{
    for (sk_ns end = c->now + length;; c->now += 50 * SK_MS) {
        for (sk_node_id id = 1; id <= c->count; id++) {
            if (paxos_in(nodes, id)) paxos_step(c, id, (sk_event){.kind = SK_EVENT_TICK});
        }
        for (int hops = 0; paxos_hop(c, nodes); hops++) SK_ASSERT(hops < 1000);
        if (c->now >= end) break;
    }
}

static inline void paxos_lose_mail(paxos_cluster *c)
{
    for (size_t i = c->mail.count; i-- > 0;) {
        const paxos_letter *letter = sk_ring_at(&c->mail, i);
        if (letter->from != letter->to) paxos_take(c, i);
    }
}

static inline paxos_call *paxos_submit(paxos_cluster *c, sk_node_id id, const char *line)
{
    sk_slice argv[8];
    size_t argc = 0;
    for (; *line; line += *line == ' ') {
        argv[argc] = sk_slice_make(line, strcspn(line, " "));
        line += argv[argc++].size;
    }
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    SK_ASSERT(c->call_count + 1 < PAXOS_CALLS_MAX);
    paxos_call *call = &c->calls[++c->call_count];
    call->began = ++c->steps;
    paxos_step(c, id,
               (sk_event){.kind = SK_EVENT_SUBMIT,
                          .submit = {.request = c->call_count,
                                     .command = sk_buffer_slice(&command),
                                     .resp = 2,
                                     .level = c->level,
                                     .deadline = c->now + c->nodes[id].ahead + 10 * SK_S}});
    sk_buffer_deinit(&command);
    return call;
}

// Asks the first of these nodes, and lets them run until it has answered; for two seconds at most.
static inline const char *paxos_ask(paxos_cluster *c, const char *nodes, const char *line)
{
    const paxos_call *call = paxos_submit(c, (sk_node_id)(nodes[0] - '0'), line);
    for (int i = 0; i <= 40 && !call->ended; i++) paxos_run(c, nodes, i ? 50 * SK_MS : 0);
    return call->reply;
}

// The others become learners.
static inline void paxos_want_voters(paxos_cluster *c, const char *voters)
{
    c->version++;
    for (sk_node_id id = 1; id <= c->count; id++)
        c->members[id - 1].role = paxos_in(voters, id) ? SK_MEMBER_VOTER : SK_MEMBER_LEARNER;
    for (sk_node_id id = 1; id <= c->count; id++)
        paxos_step(c, id, (sk_event){.kind = SK_EVENT_MEMBERS, .members = paxos_membership(c)});
}

static inline paxos_cluster *paxos_open(sk_node_id voters, sk_node_id learners)
{
    paxos_cluster *c = sk_alloc_zeroed(sizeof *c);
    c->protocol = sk_protocol_find("paxos");
    c->founders = voters;
    c->level = SK_LEVEL;
    c->count = voters + learners;
    sk_ring_init(&c->mail, sizeof(paxos_letter));
    for (sk_node_id id = 1; id <= c->count; id++) {
        c->members[id - 1] = (sk_member){.id = id, .role = id <= voters ? SK_MEMBER_VOTER : SK_MEMBER_LEARNER};
        c->nodes[id].mark = id;
        sk_ring_init(&c->nodes[id].log, sizeof(sk_record));
    }
    for (sk_node_id id = 1; id <= c->count; id++) paxos_restart(c, id, false);
    paxos_run(c, PAXOS_ALL, SK_S);
    return c;
}

static inline void paxos_close(paxos_cluster *c)
{
    for (sk_node_id id = 1; id <= c->count; id++) {
        paxos_stop(c, id);
        sk_ring_deinit(&c->nodes[id].log);
    }
    sk_ring_deinit(&c->mail);
    sk_arena_deinit(&c->arena);
    sk_effects_deinit(&c->out);
    sk_free(c);
}

#endif
