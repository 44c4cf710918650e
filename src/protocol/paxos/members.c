// Changes of members. A node that has lost its disk comes back by one.
//
//     epoch e: old voters --> e + 1: joint; everybody copies --> e + 2: new voters, once most of them are filled
//
// The old voters of each epoch choose the next one by single-decree Paxos. Its only message is STATE: a replica takes
// over any higher promise, vote or epoch that it sees there, and tells all peers when its own state has changed.
#include "protocol/paxos/replica.h"

#include "base/alloc.h"
#include "base/assert.h"

enum { BACKOFF_ROUNDS_MAX = 8 };

static void tell_all(sk_paxos_replica *paxos)
{
    for (size_t i = 0; i < paxos->peer_count; i++) paxos->peers[i]->tell = true;
    paxos->members_at = 0;
}

static void save(sk_paxos_replica *paxos, enum sk_paxos_change change)
{
    paxos->state.mark = paxos->mark;
    paxos->own = sk_paxos_config_find(&paxos->state.config, paxos->self, paxos->state.incarnation);
    sk_paxos_save_state(paxos, change);
    tell_all(paxos);
}

// ---- Who we are ----

// The registers stay until we are admitted again: if most disks are damaged, they may be all that is left.
static void renew(sk_paxos_replica *paxos)
{
    paxos->state.incarnation = sk_prng_between(&paxos->prng, SK_PAXOS_FOUNDER + 1, INT64_MAX);
    for (size_t i = 0; i < paxos->peer_count; i++) paxos->peers[i]->pull.number = 0;
    save(paxos, SK_PAXOS_RENEWED);
}

static void found(sk_paxos_replica *paxos, const sk_paxos_config *config)
{
    paxos->state = (sk_paxos_state){.incarnation = SK_PAXOS_FOUNDER, .config = *config};
    save(paxos, SK_PAXOS_RENEWED);
}

// A cluster of one node has nobody to copy from, and serves what it has. That is how a backup is restored, too.
static void found_alone(sk_paxos_replica *paxos, uint64_t epoch_seen)
{
    sk_paxos_config config = {.version = paxos->wanted_version, .member_count = 1};
    config.epoch = (epoch_seen > paxos->state.config.epoch ? epoch_seen : paxos->state.config.epoch) + 1;
    config.old_voters = config.voters = sk_paxos_config_add(&config, paxos->self, SK_PAXOS_FOUNDER);
    found(paxos, &config);
}

static const sk_member *find_member(const sk_member *list, size_t count, sk_node_id id)
{
    for (size_t i = 0; i < count; i++) {
        if (list[i].id == id && list[i].role != SK_MEMBER_WITNESS) return &list[i];
    }
    return NULL;
}

void sk_paxos_members_init(sk_paxos_replica *paxos, const sk_setup *setup)
{
    sk_paxos_config *founders = &paxos->founders;
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        const sk_member *member = find_member(setup->members, setup->member_count, id);
        if (member) founders->voters |= sk_paxos_config_add(founders, id, SK_PAXOS_FOUNDER);
        if (member && id == paxos->self) paxos->founder_mark = member->mark;
    }
    founders->epoch = 1;
    founders->old_voters = founders->voters;
    founders->member_count = founders->count;
    sk_membership first = {.list = setup->members, .count = setup->member_count};
    sk_paxos_on_members(paxos, setup->wanted.count ? &setup->wanted : &first);
    sk_paxos_peer_get(paxos, paxos->self)->linked = true;
}

void sk_paxos_members_start(sk_paxos_replica *paxos, bool damaged, uint64_t epoch_seen)
{
    const sk_paxos_state *state = &paxos->state;
    bool whole = !damaged && !paxos->incomplete;
    bool alone = paxos->wanted_count == 1 &&
                 sk_paxos_config_node(&state->config, paxos->self) == sk_paxos_everybody(&state->config);
    bool may_be_founder = whole && !paxos->number && sk_paxos_config_node(&paxos->founders, paxos->self);
    if (whole && state->incarnation && state->mark == paxos->mark) {
        paxos->own = sk_paxos_config_find(&state->config, paxos->self, state->incarnation);
        tell_all(paxos);
    } else if (alone) {
        found_alone(paxos, epoch_seen);
    } else if (may_be_founder && paxos->founder_mark == paxos->mark) {
        found(paxos, &paxos->founders);
    } else if (!may_be_founder || paxos->founder_mark) {
        bool listed = sk_paxos_config_find(&state->config, paxos->self, state->incarnation);
        // A copy of a copy that was never admitted still holds the registers of the first directory.
        paxos->state.original = !whole ? 0 : listed ? state->incarnation : state->original;
        renew(paxos); // P11
    } // else our seat had no holder when the space was created, and its first holder is the founder
}

void sk_paxos_on_seat(sk_paxos_replica *paxos, const sk_event *event)
{
    SK_ASSERT(event->seat.peer <= SK_NODE_ID_MAX);
    if (event->seat.peer >= paxos->seat_count)
        paxos->seats = sk_realloc(paxos->seats, (event->seat.peer + 1) * sizeof *paxos->seats);
    while (paxos->seat_count <= event->seat.peer) paxos->seats[paxos->seat_count++] = 0;
    paxos->seats[event->seat.peer] = event->seat.mark;
    paxos->members_at = 0;
    if (paxos->state.incarnation || event->seat.peer != paxos->self) return;
    if (event->seat.mark == paxos->mark && !event->seat.times) found(paxos, &paxos->founders);
    else renew(paxos);
}

void sk_paxos_on_members(sk_paxos_replica *paxos, const sk_membership *members)
{
    SK_ASSERT(members->count <= SK_MEMBERS_MAX);
    if (members->version < paxos->wanted_version) return;
    paxos->wanted_version = members->version;
    paxos->wanted_count = members->count;
    for (size_t i = 0; i < members->count; i++) paxos->wanted[i] = members->list[i];
    paxos->members_at = 0;
}

// ---- Learning ----

static void peer_changed(sk_paxos_replica *paxos, sk_paxos_peer *peer)
{
    bool present = sk_paxos_peer_bit(paxos, peer);
    sk_paxos_copy_restart(paxos, peer);
    sk_paxos_proposer_peers_changed(paxos, present);
    if (present) paxos->sweep_at = 0;
}

void sk_paxos_on_link(sk_paxos_replica *paxos, const sk_event *event)
{
    sk_paxos_peer *peer = sk_paxos_peer_get(paxos, event->link.peer);
    if (peer->linked == event->link.up) return;
    peer->linked = peer->ask = event->link.up;
    peer->state = (sk_paxos_state){0};
    peer->lag = peer->awaited_since = 0;
    peer_changed(paxos, peer);
    paxos->members_at = 0;
}

// The incarnation under which a copied directory is listed if it keeps its registers.
static uint64_t as_heir(uint64_t incarnation)
{
    return incarnation ^ 1;
}

// An acceptor that is not listed misses deletions. So it comes back only as a new incarnation, and empty.
static void install(sk_paxos_replica *paxos, sk_paxos_config config)
{
    SK_ASSERT(config.epoch > paxos->state.config.epoch);
    sk_paxos_flush(paxos); // what is queued belongs to the old epoch
    uint64_t incarnation = paxos->state.incarnation, original = paxos->state.original;
    bool inherits = original && sk_paxos_config_find(&config, paxos->self, as_heir(incarnation));
    if (inherits) incarnation = as_heir(incarnation);
    bool listed = sk_paxos_config_find(&config, paxos->self, incarnation);
    paxos->state = (sk_paxos_state){.incarnation = incarnation, .original = listed ? 0 : original, .config = config};
    if (paxos->own && !listed) renew(paxos);
    else save(paxos, listed && !paxos->own && !inherits ? SK_PAXOS_ADMITTED : SK_PAXOS_CHANGED);
    paxos->filled = false;
    paxos->propose_at = 0;
    for (size_t i = 1; i < paxos->peer_count; i++) sk_paxos_copy_restart(paxos, paxos->peers[i]);
    sk_paxos_proposer_new_epoch(paxos);
}

static void promise(sk_paxos_replica *paxos, const sk_ballot *ballot)
{
    paxos->state.promised = *ballot;
    sk_ns pause = paxos->timing.election_min * (1 + sk_paxos_earlier(ballot->round / 2, BACKOFF_ROUNDS_MAX));
    paxos->propose_at = paxos->now + sk_prng_between(&paxos->prng, pause, 2 * pause);
}

static void vote(sk_paxos_replica *paxos, const sk_paxos_state *theirs)
{
    sk_paxos_state *ours = &paxos->state;
    bool accepts =
        sk_ballot_less(&ours->accepted, &theirs->accepted) && !sk_ballot_less(&theirs->accepted, &ours->promised);
    bool promises = sk_ballot_less(&ours->promised, &theirs->promised);
    if (accepts) {
        ours->accepted = theirs->accepted;
        ours->proposal = theirs->proposal;
    }
    if (promises) promise(paxos, &theirs->promised);
    if (accepts || promises) save(paxos, SK_PAXOS_CHANGED);
}

void sk_paxos_on_state(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_message *message)
{
    sk_reader reader = sk_reader_make(message->body);
    sk_paxos_state state;
    sk_paxos_state_read(&reader, &state);
    if (!sk_reader_done(&reader) || !state.incarnation || sk_ballot_less(&state.promised, &state.accepted)) return;
    if (state.config.epoch > paxos->state.config.epoch) install(paxos, state.config);
    bool changed = state.config.epoch != peer->state.config.epoch || state.incarnation != peer->state.incarnation;
    peer->state = state;
    peer->filled = message->stamp & SK_PAXOS_FILLED;
    peer->tell |= (message->stamp & SK_PAXOS_ASKS) || changed;
    if (changed) peer_changed(paxos, peer);
    if (state.config.epoch && state.config.epoch == paxos->state.config.epoch) vote(paxos, &state);
    paxos->members_at = 0;
}

// ---- What the next configuration should be ----

// It is in our epoch, and its directory holds the node's seat.
static bool is_seated(const sk_paxos_replica *paxos, const sk_paxos_peer *peer)
{
    sk_mark holder = peer->id < paxos->seat_count ? paxos->seats[peer->id] : 0;
    return peer->state.config.epoch == paxos->state.config.epoch && peer->state.mark == holder;
}

// 0: the node has not shown up yet.
static uint64_t wanted_incarnation(const sk_paxos_replica *paxos, sk_node_id id)
{
    const sk_paxos_config *config = &paxos->state.config;
    const sk_paxos_peer *peer = sk_paxos_peer_find(paxos, id);
    if (peer && is_seated(paxos, peer)) return peer->state.incarnation;
    for (size_t i = 0; i < config->count; i++) {
        if (config->ids[i] == id) return config->incarnations[i];
    }
    return 0;
}

static bool wants_other_members(const sk_paxos_replica *paxos, sk_paxos_config *next)
{
    const sk_paxos_config *config = &paxos->state.config;
    if (paxos->wanted_version < config->version) return false;
    *next = (sk_paxos_config){.epoch = config->epoch + 1, .version = paxos->wanted_version, .joint = true};
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        const sk_member *member = find_member(paxos->wanted, paxos->wanted_count, id);
        uint64_t incarnation = member ? wanted_incarnation(paxos, id) : 0;
        sk_paxos_set bit = incarnation ? sk_paxos_config_add(next, id, incarnation) : 0;
        if (bit && member->role == SK_MEMBER_VOTER) next->voters |= bit;
    }
    next->member_count = next->count;
    for (size_t i = 0; i < config->count; i++) {
        if (config->old_voters & sk_paxos_bit(i))
            next->old_voters |= sk_paxos_config_add(next, config->ids[i], config->incarnations[i]);
    }
    return next->voters && !sk_paxos_same_members(config, next);
}

static bool wants_change(const sk_paxos_replica *paxos, sk_paxos_config *next)
{
    const sk_paxos_config *config = &paxos->state.config;
    if (wants_other_members(paxos, next)) return true;
    sk_paxos_set filled = 0;
    for (size_t i = 0; i < paxos->peer_count; i++) {
        if (paxos->peers[i]->filled) filled |= sk_paxos_peer_bit(paxos, paxos->peers[i]);
    }
    *next = *config;
    next->epoch++;
    next->joint = false;
    next->old_voters = next->voters;
    next->count = next->member_count;
    return config->joint && sk_paxos_is_majority(filled, config->voters); // P07
}

// ---- Choosing it ----

// Have enough old voters accepted, or promised, this ballot? Of exactly two, each has all that was ever chosen. So one
// is enough if the other's successor agrees.
static bool is_agreed(const sk_paxos_replica *paxos, const sk_ballot *ballot, bool accepted)
{
    const sk_paxos_config *config = &paxos->state.config;
    sk_paxos_set agreed = 0, succeeded = 0;
    for (size_t i = 0; i < paxos->peer_count; i++) {
        const sk_paxos_peer *peer = paxos->peers[i];
        if (!sk_ballot_equal(ballot, accepted ? &peer->state.accepted : &peer->state.promised)) continue;
        agreed |= sk_paxos_peer_bit(paxos, peer);
        if (is_seated(paxos, peer)) succeeded |= sk_paxos_config_node(config, peer->id);
    }
    if (sk_paxos_set_size(config->old_voters) == 2 && (agreed & config->old_voters)) agreed |= succeeded;
    return sk_paxos_is_majority(agreed, config->old_voters);
}

// `wish` may be NULL.
static void propose_config(sk_paxos_replica *paxos, const sk_paxos_config *wish)
{
    sk_paxos_state *ours = &paxos->state;
    const sk_paxos_state *highest = ours;
    for (size_t i = 1; i < paxos->peer_count; i++) {
        const sk_paxos_state *theirs = &paxos->peers[i]->state;
        if (theirs->config.epoch == ours->config.epoch && sk_ballot_less(&highest->accepted, &theirs->accepted))
            highest = theirs;
    }
    const sk_paxos_config *proposal = highest->accepted.epoch ? &highest->proposal : wish;
    SK_ASSERT(proposal);
    if (proposal != &ours->proposal) ours->proposal = *proposal;
    ours->accepted = ours->promised;
    save(paxos, SK_PAXOS_CHANGED);
}

// If all voters have other directories, nobody is left to admit them. Once the system space has seated every one, the
// copies among them go on with what they have, provided that they are a quorum; they then admit the others as usual.
// They skip an epoch, which the originals may have chosen.
static void inherit(sk_paxos_replica *paxos)
{
    sk_paxos_config next = paxos->state.config;
    sk_paxos_set heirs = 0;
    for (size_t i = 0; i < next.count; i++) {
        if (!((next.voters | next.old_voters) & sk_paxos_bit(i))) continue;
        const sk_paxos_peer *peer = sk_paxos_peer_find(paxos, next.ids[i]);
        if (!peer || !is_seated(paxos, peer) || peer->state.incarnation == next.incarnations[i]) return;
        if (peer->state.original != next.incarnations[i]) continue;
        next.incarnations[i] = as_heir(peer->state.incarnation);
        heirs |= sk_paxos_bit(i);
    }
    if (!sk_paxos_is_quorum(&next, heirs)) return;
    next.epoch += 2;
    install(paxos, next);
}

// True: a change is wanted or under way.
static bool drive(sk_paxos_replica *paxos)
{
    sk_paxos_state *ours = &paxos->state;
    if (ours->accepted.epoch && is_agreed(paxos, &ours->accepted, true)) install(paxos, ours->proposal);
    if (ours->original) inherit(paxos);
    if (!(paxos->own & ours->config.old_voters)) return !paxos->own;
    sk_paxos_config wish;
    bool wishes = wants_change(paxos, &wish);
    if (!wishes && !ours->accepted.epoch) return false;
    if (sk_paxos_is_ours(paxos, &ours->promised) && sk_ballot_less(&ours->accepted, &ours->promised)) {
        if (is_agreed(paxos, &ours->promised, false)) propose_config(paxos, wishes ? &wish : NULL);
    } else if (paxos->now >= paxos->propose_at && !sk_paxos_is_ours(paxos, &ours->promised)) {
        promise(paxos, &(sk_ballot){ours->config.epoch, ours->promised.round + 1, paxos->self, paxos->boot, 0});
        save(paxos, SK_PAXOS_CHANGED);
    }
    return true;
}

// We are filled when the old voters that we have not copied from are too few to have chosen anything.
static void note_filled(sk_paxos_replica *paxos)
{
    const sk_paxos_config *config = &paxos->state.config;
    if (paxos->filled || !config->joint || !paxos->own) return;
    paxos->filled = !sk_paxos_is_majority(~sk_paxos_copied(paxos, 1), config->old_voters);
    if (paxos->filled) tell_all(paxos);
}

static void send_state(sk_paxos_replica *paxos, sk_paxos_peer *peer)
{
    sk_buffer_clear(&paxos->scratch);
    sk_paxos_state_write(&paxos->scratch, &paxos->state);
    uint64_t flags = (peer->ask ? SK_PAXOS_ASKS : 0u) | (paxos->filled ? SK_PAXOS_FILLED : 0u);
    sk_paxos_send(paxos, peer->id, SK_PAXOS_STATE, flags, sk_buffer_slice(&paxos->scratch));
    peer->tell = peer->ask = false;
}

// Messages may be lost, so a peer is asked again until it is in our epoch and nothing is changing.
void sk_paxos_members_tick(sk_paxos_replica *paxos)
{
    if (paxos->members_at > paxos->now) return;
    bool changing = drive(paxos) || paxos->state.config.joint, due = paxos->now >= paxos->ask_at;
    note_filled(paxos);
    if (due) paxos->ask_at = paxos->now + paxos->timing.election_min;
    paxos->members_at = changing ? paxos->ask_at : SK_NEVER;
    for (size_t i = 0; i < paxos->peer_count; i++) {
        sk_paxos_peer *peer = paxos->peers[i];
        if (!peer->linked) continue;
        bool member = i && find_member(paxos->wanted, paxos->wanted_count, peer->id);
        if (member && (changing || !sk_paxos_peer_bit(paxos, peer))) {
            peer->ask |= due && !paxos->disk_behind;
            paxos->members_at = paxos->ask_at;
        }
        if (peer->tell || peer->ask) send_state(paxos, peer);
    }
}
