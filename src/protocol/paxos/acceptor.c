// The acceptor. A repeated request gets the same answer and changes nothing.
#include "protocol/paxos/replica.h"

#include "base/assert.h"

static void tell_value(const sk_paxos_replica *paxos, const sk_paxos_item *request, const sk_paxos_register *reg,
                       sk_paxos_item *reply)
{
    reply->verb = SK_PAXOS_HOLDS;
    reply->ballot = reg->accepted;
    reply->voted = reg->voted || !reg->accepted.epoch;
    reply->timer = reg->value.timer.id;
    reply->age_ms = sk_paxos_age_ms(paxos, reg);
    reply->has_value = sk_ballot_less(&request->known, &reg->accepted);
    reply->value = reg->value;
}

static void on_prepare(sk_paxos_replica *paxos, const sk_paxos_item *request, sk_paxos_register *reg,
                       sk_paxos_item *reply)
{
    int order = sk_ballot_compare(&request->ballot, &reg->promised);
    if (order < 0) return;
    if (order > 0 && !reg->number) sk_paxos_save_first_promise(paxos, request->key, reg, &request->ballot);
    else if (order > 0) sk_paxos_save_promise(paxos, request->key, reg, &request->ballot);
    tell_value(paxos, request, reg, reply);
}

// False: the accept has a patch to a value that we do not hold. Equal ballots mean equal values (I2).
static bool take_value(sk_paxos_replica *paxos, const sk_paxos_item *request, sk_paxos_register *reg)
{
    sk_paxos_item whole = *request;
    if (request->patch.size && !request->value.bytes.size) { // the proposer's own acceptor is given both
        if (!sk_ballot_equal(&request->known, &reg->accepted)) return false;
        if (!sk_patch_apply(reg->value.bytes, request->patch, &paxos->patched)) return false;
        whole.value.bytes = sk_buffer_slice(&paxos->patched);
    }
    sk_paxos_save_value(paxos, reg, &whole);
    return true;
}

static void on_accept(sk_paxos_replica *paxos, const sk_paxos_item *request, sk_paxos_register *reg,
                      sk_paxos_item *reply)
{
    bool repeated = reg->voted && sk_ballot_equal(&request->ballot, &reg->accepted);
    if (!repeated && sk_ballot_less(&request->ballot, &reg->promised)) return; // P03
    if (!repeated && !take_value(paxos, request, reg)) {
        reply->verb = SK_PAXOS_LACKS;
        reply->ballot = request->ballot;
        return;
    }
    sk_paxos_job *job = sk_paxos_job_find(&paxos->jobs, request->key);
    if (job && job->phase == SK_PAXOS_WAITING) sk_paxos_job_make_ready(&paxos->jobs, job); // it is our turn
    reply->verb = SK_PAXOS_ACCEPTED;
    reply->ballot = (sk_ballot){0};
    // An open batch still needs the tombstone's authors, to learn whether it took effect.
    reply->signs = !reg->value.bytes.size && !(job && job->batch);
}

static bool is_copying(const sk_paxos_replica *paxos)
{
    for (size_t i = 1; i < paxos->peer_count; i++) {
        if (paxos->peers[i]->pull.running) return true;
    }
    return false;
}

// The floor takes over the register's promise, which may be newer than the tombstone (P01).
static void on_forget(sk_paxos_replica *paxos, const sk_paxos_item *request, const sk_paxos_register *reg)
{
    if (!sk_ballot_equal(&request->ballot, &reg->accepted) || reg->value.bytes.size) return;
    if (is_copying(paxos)) return; // a page on its way may still hold the deleted value
    sk_ballot floor = {.epoch = reg->promised.epoch, .round = reg->promised.round + 1};
    if (sk_ballot_less(&paxos->floor, &floor)) paxos->floor = floor;
    sk_paxos_save_forget(paxos, request->key, reg);
}

void sk_paxos_serve(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_item *request)
{
    SK_ASSERT(paxos->own);
    if (request->verb != SK_PAXOS_READ && request->ballot.epoch != paxos->state.config.epoch) return;
    sk_paxos_register reg = sk_paxos_load(paxos, request->key);
    sk_paxos_item reply = {
        .verb = SK_PAXOS_REFUSED, .key = request->key, .nonce = request->nonce, .ballot = reg.promised};
    bool first_promise = request->verb == SK_PAXOS_PREPARE && !reg.number;
    switch (request->verb) {
    case SK_PAXOS_READ: tell_value(paxos, request, &reg, &reply); break;
    case SK_PAXOS_PREPARE: on_prepare(paxos, request, &reg, &reply); break;
    case SK_PAXOS_ACCEPT: on_accept(paxos, request, &reg, &reply); break;
    case SK_PAXOS_FORGET: on_forget(paxos, request, &reg); return;
    default: return;
    }
    bool says_nothing = reply.verb == SK_PAXOS_REFUSED || reply.verb == SK_PAXOS_LACKS;
    sk_paxos_queue_reply(paxos, peer, &reply, says_nothing || first_promise ? 0 : reg.number);
}

// Sends our newest accept again, whole, even if its job has ended: else the peer could take no later patch either. Only
// a vote for the ballot that the nonce was sent with may carry that nonce.
//
// A peer that lacks one value refuses all the patches that are on their way, perhaps thousands. So refusals of outdated
// ones get one value in a round trip. `stamp`: when we sent the last request that the peer had seen.
void sk_paxos_on_lacks(sk_paxos_replica *paxos, sk_paxos_peer *peer, uint64_t stamp, const sk_paxos_item *reply)
{
    sk_paxos_register reg = sk_paxos_load(paxos, reply->key);
    if (sk_ballot_less(&reg.accepted, &reply->ballot) || reg.accepted.epoch != paxos->state.config.epoch) return;
    bool outdated = sk_ballot_less(&reply->ballot, &reg.accepted);
    if (outdated && stamp <= peer->resent) return;
    if (outdated) peer->resent = paxos->now / SK_US;
    sk_paxos_send_request(paxos, peer->id,
                          &(sk_paxos_item){.verb = SK_PAXOS_ACCEPT,
                                           .key = reply->key,
                                           .nonce = outdated ? 0 : reply->nonce,
                                           .ballot = reg.accepted,
                                           .has_value = true,
                                           .value = reg.value});
}

// A peer that missed our prepare, and whose floor is above it, would refuse all our accepts of this key while the
// others take them. Promising that floor here makes our next write prepare again.
void sk_paxos_adopt_floor(sk_paxos_replica *paxos, const sk_paxos_item *refusal)
{
    if (refusal->ballot.node || refusal->ballot.epoch != paxos->state.config.epoch) return;
    sk_paxos_register reg = sk_paxos_load(paxos, refusal->key);
    if (sk_paxos_is_ours(paxos, &reg.promised) && reg.promised.step && sk_ballot_less(&reg.promised, &refusal->ballot))
        sk_paxos_save_promise(paxos, refusal->key, &reg, &refusal->ballot);
}
