// Walks over the registers when one may have expired or be a tombstone, and starts a *chore* for each: a job without
// requests. It writes the value again, less what has expired. If that is a tombstone and every acceptor signs it, all
// forget the register.
#include "protocol/paxos/replica.h"

enum { VISITS_A_TICK = 128, CHORES_MAX = 256 };

// The rest after a walk grows with its length, so that walking takes a small share of the processor.
static const sk_ns rest_per_register = 40 * SK_US;

sk_ns sk_paxos_sweep_deadline(const sk_paxos_replica *paxos)
{
    if (paxos->jobs.chores >= CHORES_MAX || paxos->reported.role != SK_ROLE_LEADER) return SK_NEVER;
    if (paxos->sweeping || paxos->sweep_at < paxos->sweep_rest_until) return paxos->sweep_rest_until;
    return paxos->sweep_at;
}

static void visit(sk_paxos_replica *paxos, sk_slice key, const sk_paxos_register *reg)
{
    sk_ns at = sk_paxos_chore_at(paxos, reg);
    if (at <= paxos->now && !sk_paxos_job_find(&paxos->jobs, key)) sk_paxos_job_open(&paxos->jobs, key, true);
    paxos->sweep_at = sk_paxos_earlier(paxos->sweep_at, at);
}

void sk_paxos_sweep_tick(sk_paxos_replica *paxos)
{
    if (sk_paxos_sweep_deadline(paxos) > paxos->now || !paxos->own) return;
    if (paxos->disk_behind) {
        paxos->sweep_rest_until = paxos->now + paxos->timing.heartbeat_idle;
        return;
    }
    if (!paxos->sweeping) {
        paxos->sweeping = true;
        paxos->sweep_at = SK_NEVER;
        paxos->swept = 0;
        sk_buffer_clear(&paxos->sweep_from);
    }
    // While somebody is away tombstones must stay. Its return starts another walk.
    const sk_paxos_config *config = &paxos->state.config;
    bool may_forget = !config->joint && sk_paxos_reachable(paxos) == sk_paxos_everybody(config);
    for (int i = 0; i < VISITS_A_TICK; i++, paxos->swept++) {
        sk_slice key;
        sk_paxos_register reg;
        if (!sk_paxos_next(paxos, &paxos->sweep_from, &key, &reg)) {
            paxos->sweeping = false;
            paxos->sweep_rest_until = paxos->now + paxos->timing.heartbeat_idle + paxos->swept * rest_per_register;
            return;
        }
        if (reg.value.bytes.size || may_forget) visit(paxos, key, &reg);
    }
}
