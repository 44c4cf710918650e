// What agents (sim/clients/agents.h) do in a workload, and how that is judged.
#ifndef SIM_ROLES_ROLE_H
#define SIM_ROLES_ROLE_H

#include "resp/number.h"
#include "resp/resp.h"
#include "sim/world/world.h"

enum { SIM_AGENTS = 6, SIM_ARCHIVISTS = 2, SIM_PEOPLE = 2 };

typedef struct sim_role_call {
    void *state; // the role's, zeroed at first
    sim_world *world;
    sk_prng *prng;
    uint32_t agent;
    sk_node_id node;
    bool fresh;  // ask: it is the first request of a connection
    bool left;   // hear: the agent has hung up this connection
    bool *moves; // hear: set it to go to another node
} sim_role_call;

typedef struct sim_role {
    size_t state_size;
    void (*ask)(const sim_role_call *call, sk_buffer *out);              // may ask nothing
    bool (*hear)(const sim_role_call *call, const sk_resp_value *value); // true: the request is answered
    void (*node_stopped)(const sim_role_call *call);                     // or NULL
    const char *(*missing)(const sim_role_call *call);                   // once all is healed; NULL: nothing
    bool eager;                                                          // agents ask again without a pause
} sim_role;

extern const sim_role sim_role_queue, sim_role_pubsub, sim_role_feed, sim_role_users, sim_role_transfers,
    sim_role_rivals, sim_role_acks, sim_role_queries, sim_role_edges, sim_role_uplink;
extern const sim_role sim_role_once, sim_role_bounded, sim_role_readings, sim_role_leases;
extern const sim_role sim_role_series, sim_role_archive, sim_role_chatter;
extern const sim_role sim_role_rules;
extern const sim_role sim_role_site, sim_role_alarms, sim_role_receiver, sim_role_probes, sim_role_room;

static inline bool sim_is_error(const sk_resp_value *value, const char *code)
{
    return value->type == SK_RESP_FAILURE && value->text.size >= strlen(code) &&
           !memcmp(value->text.data, code, strlen(code));
}

// 0 unless the text is a number from 1 to `max`.
static inline uint32_t sim_number_of(sk_slice text, uint32_t max)
{
    int64_t number;
    return sk_number_parse(text, &number) && number > 0 && number <= max ? (uint32_t)number : 0;
}

#endif
