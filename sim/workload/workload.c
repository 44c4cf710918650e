#include "sim/workload/workload.h"

#include <string.h>
#include "base/assert.h"

static const sim_workload table[] = {
    {"register", "SET and GET", sim_workload_register},
    {"cas", "compare-and-set, SET and GET", sim_workload_cas},
    {"counter", "INCR and GET", sim_workload_counter},
    {"append", "APPEND to lists, GET", sim_workload_append},
    {"set", "APPEND of elements that may be asked for twice, GET", sim_workload_set},
    {"expiry", "SET with PX, GET", sim_workload_expiry},
    {"space", "SPACE CREATE and DROP over the others' keys", sim_workload_space},
    {"merge-register", "SET, DEL and GET in a mergeable space", sim_workload_merge_register},
    {"merge-counter", "INCRBY, DECRBY, DEL and GET in a mergeable space", sim_workload_merge_counter},
    {"merge-set", "SADD, SREM, DEL and SMEMBERS in a mergeable space", sim_workload_merge_set},
    {"merge-map", "HSET, HINCRBY, HDEL, DEL and HGETALL in a mergeable space", sim_workload_merge_map},
    {"merge-expiry", "SET with PX, PEXPIRE, GET, SADD and SMEMBERS in a mergeable space", sim_workload_merge_expiry},
    {"merge-session", "SET and GET in a mergeable space, in sessions that move", sim_workload_merge_session},
    {"merge-rule", "SET, DEL and GET in a mergeable space with a rule (OPTION conflict custom)",
     sim_workload_merge_register},
    {"operator", "SPACE CREATE and DROP of every protocol, and SET, DEL and GET of keys with their prefixes",
     sim_workload_operator},
    {"mailbox", "SETNX, GETDEL and GET", sim_workload_mailbox},
    {"queue", "blocking pops by clients that come and go", sim_workload_register},
    {"pubsub", "the order in which subscribers hear messages", sim_workload_register},
    {"merge-pubsub", "the same in a mergeable space", sim_workload_merge_register},
    {"feed", "readers of the change feed that move between nodes", sim_workload_register},
    {"users", "rights that are taken away while their users are at work", sim_workload_register},
    {"script", "EVAL of scripts that increment and append, INCR, APPEND and GET", sim_workload_script},
    {"collections", "random commands on hashes, lists, sets, sorted sets, streams and more", sim_workload_collections},
    {"transaction", "list-append transactions by MULTI and by scripts", sim_workload_transaction},
    {"bank", "transfers by WATCH and by scripts", sim_workload_bank},
    {"types", "collections, transaction, bank, script and space together", sim_workload_types},
    {"transfers", "a bank with transactions across three spaces", sim_workload_register},
    {"rivals", "a lock whose holder is dead, while others ask for it or renew theirs", sim_workload_register},
    {"acks", "WAIT after writes that a failover may lose", sim_workload_append},
    {"edges", "fenced flushes and blocked pops that meet transactions across spaces", sim_workload_register},
    {"mqtt", "devices that publish, subscribe and move between nodes", sim_workload_register},
    {"merge-mqtt", "the same with topics of a mergeable space", sim_workload_merge_register},
    [SIM_WORKLOADS_UPLINK] =
        {"uplink", "uplinks of a stream and of series, to a receiver that hangs, refuses and loses confirmations",
         sim_workload_register},
    [SIM_WORKLOADS_OWN] =
        {"own", "APPEND and GET in a node's own space, which must work without the others; for --protocol primary",
         sim_workload_append},
    [SIM_WORKLOADS_SERIES] = {"series", "samples in order, late and again; ranges and downsampling",
                              sim_workload_register},
    {"merge-series", "the same in a mergeable space, without downsampling", sim_workload_merge_register},
    {"queries", "NODE QUERY accounts for every target", sim_workload_register},
    [SIM_WORKLOADS_ALARMS] = {"alarms", "rules on a stream and on a series, whose every effect must happen once",
                              sim_workload_register},
    {"once", "calls that are repeated through ONCE, and late copies of them", sim_workload_register},
    {"bounded", "READMODE bounded misses no write older than its bound", sim_workload_register},
    [SIM_WORKLOADS_SITE] = {"site", "a whole site, where every acknowledged reading must be wherever it was bound for",
                            sim_workload_register},
    [SIM_WORKLOADS_READINGS] = {"readings", "samples, messages and keys with the option sync-every, through power cuts",
                                sim_workload_register},
    [SIM_WORKLOADS_SITE_READINGS] = {"site-readings", "a whole site with that option", sim_workload_register},
    [SIM_WORKLOADS_SITE_ROOM] = {"site-room", "a heated room, whose heater is as it is wanted or has an alarm",
                                 sim_workload_register},
    {"leases", "holders of a service's lock that renew it, give it back or fall silent", sim_workload_register},
};

_Static_assert(sizeof table / sizeof *table <= SIM_WORKLOADS_MAX, "the swarm has a weight for each");

const sim_workload *sim_workload_at(uint32_t index)
{
    return index < sizeof table / sizeof *table ? &table[index] : NULL;
}

uint32_t sim_workload_find(const char *name)
{
    for (uint32_t i = 0; sim_workload_at(i); i++) {
        if (!strcmp(table[i].name, name)) return i;
    }
    return SIM_WORKLOADS_MAX;
}

bool sim_workload_merges(uint32_t index)
{
    return !strncmp(table[index].name, "merge-", 6) || index == SIM_WORKLOADS_OPERATOR;
}

sim_operation sim_workload_next(sim_keys *keys, sk_prng *prng, const sim_swarm *swarm)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < SIM_WORKLOADS_MAX; i++) total += swarm->weights[i];
    SK_ASSERT(total > 0);
    uint64_t lot = sk_prng_below(prng, total);
    uint32_t index = 0;
    while (lot >= swarm->weights[index]) lot -= swarm->weights[index++];
    sim_workload_draw draw = {.keys = keys, .prng = prng, .swarm = swarm};
    bool hot = swarm->fault[SIM_FAULT_CLIENT_HOT_KEY] && sk_prng_chance(prng, 9, 10);
    draw.slot = hot ? 0 : (uint32_t)sk_prng_below(prng, swarm->keys);
    draw.read = sk_prng_chance(prng, swarm->reads, 100);
    return table[index].draw(&draw);
}
