#include "node/relay/relay.h"

#include "base/alloc.h"
#include "node/relay/circuits.h"

enum { STRIKES_FREE = 1, DOUBLINGS_MAX = 5, SILENT_TICKS = 5 };

static const sk_ns direct_patience = 3 * SK_S; // for a direct link, before a path is taken
static const sk_ns detour_pause = 250 * SK_MS; // for the news of a broken path; doubles while circuits fail
static const sk_ns silence_max = 5 * SK_S;     // as the host's TCP connections have
static const sk_ns hello_patience = 15 * SK_S; // of a circuit
static const sk_ns steady_after = 30 * SK_S;   // a direct link, or a shorter path
static const sk_ns shun_min = 10 * SK_S;       // doubles with each further strike
static const sk_ns pulse_pause = 1500 * SK_MS; // at the next tick of the detector
static const sk_ns tell_pause = 50 * SK_MS, tell_again_after = 10 * SK_S;

// What this node does about one peer.
typedef struct peer_route {
    sk_node_id id;
    uint64_t boot;
    sk_ns up_at;
    sk_id_list path;    // of the latest circuit
    sk_ns wanted_since; // a path has been better than its link since then; 0: none is
    uint32_t failures;  // circuits since its last link
    uint32_t strikes;   // direct links in a row that did not last
    sk_ns shunned_until;
    bool untold; // it lacks our topology
} peer_route;

typedef struct sk_relay_state {
    sk_topology topology;
    sk_circuits circuits;
    peer_route routes[SK_NODES_MAX]; // by slot
    uint32_t members_version;
    bool stale;            // the routes must be looked at
    bool news;             // some peer is untold
    sk_ns told_at, all_at; // when any peer was last told, and when all were
    sk_ns pulsed_at, look_at;
} sk_relay_state;

static peer_route *route_of(sk_relay_state *state, const sk_peer *peer)
{
    peer_route *found = &state->routes[peer->slot];
    if (found->id != peer->id) *found = (peer_route){.id = peer->id, .boot = peer->boot};
    return found;
}

static sk_ns doubled(sk_ns time, uint32_t times)
{
    return time << (times < DOUBLINGS_MAX ? times : DOUBLINGS_MAX);
}

static void wake(sk_relay *relay)
{
    relay->state = sk_alloc_zeroed(sizeof *relay->state);
    relay->state->stale = true;
    sk_topology_init(&relay->state->topology, relay->health->env->identity.node);
    sk_circuits_init(&relay->state->circuits, relay->health->members);
}

void sk_relay_init(sk_relay *relay, sk_health *health)
{
    *relay = (sk_relay){.health = health};
    if (health->env->config.relay) wake(relay);
}

void sk_relay_deinit(sk_relay *relay)
{
    if (!relay->state) return;
    sk_circuits_deinit(&relay->state->circuits);
    sk_free(relay->state);
    relay->state = NULL;
}

// ---- The topology ----

// The detector may probe a peer only every so many ticks, so a link that carries circuits has a pulse of its own.
static bool is_silent(const sk_relay *relay, const sk_peer *peer)
{
    sk_ns ticks = SILENT_TICKS * relay->health->detector.period, up_at = route_of(relay->state, peer)->up_at;
    sk_ns quiet = relay->health->env->now - (peer->heard_at > up_at ? peer->heard_at : up_at);
    if (quiet < silence_max || quiet < ticks) return false;
    return sk_link_carries_circuits(peer) || !sk_health_link(relay->health, peer->id).heard;
}

static void send_pulse(sk_relay *relay)
{
    sk_members *members = relay->health->members;
    relay->state->pulsed_at = relay->health->ticked_at;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (sk_link_carries_circuits(peer))
            sk_peer_queue(members, peer->id, SK_FRAME_TOPOLOGY, 0, sk_slice_text(""), true);
    }
}

static void tell_all(sk_relay *relay)
{
    sk_members *members = relay->health->members;
    for (size_t i = 0; i < members->peer_count; i++) route_of(relay->state, &members->peers[i])->untold = true;
    relay->state->news = relay->state->stale = true;
    relay->state->all_at = members->env->now;
}

static void describe_self(sk_relay *relay)
{
    sk_relay_state *state = relay->state;
    sk_members *members = relay->health->members;
    sk_id_list direct = {0};
    for (uint32_t i = 0; i < members->count; i++) {
        const sk_peer *peer = sk_members_peer(members, members->list[i].id);
        if (peer && peer->linked && !peer->relayed && !is_silent(relay, peer))
            direct.ids[direct.count++] = (uint8_t)peer->id;
    }
    bool changed = sk_topology_set_own(&state->topology, members->env->config.relay, &direct);
    changed |= sk_topology_keep(&state->topology, &members->table);
    // A peer has skipped the rows of members that it did not know yet.
    changed |= state->members_version != members->table.version;
    state->members_version = members->table.version;
    if (changed || members->env->now >= state->all_at + tell_again_after) tell_all(relay);
}

static void tell(sk_relay *relay)
{
    sk_relay_state *state = relay->state;
    sk_members *members = relay->health->members;
    sk_buffer rows = {0};
    sk_topology_write(&state->topology, &rows);
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        peer_route *way = route_of(state, peer);
        if (way->untold && sk_link_carries_circuits(peer))
            sk_peer_queue(members, peer->id, SK_FRAME_TOPOLOGY, 0, sk_buffer_slice(&rows), true);
        way->untold = false;
    }
    sk_buffer_deinit(&rows);
    state->news = false;
    state->told_at = members->env->now;
}

// ---- Inputs ----

void sk_relay_receive(sk_relay *relay, const sk_peer *peer, const sk_frame *frame)
{
    const sk_members *members = relay->health->members;
    if (!sk_link_carries_circuits(peer)) return;
    bool rows = frame->kind == SK_FRAME_TOPOLOGY;
    if (!relay->state && rows && sk_topology_names_relay(&members->table, frame->payload)) wake(relay);
    if (!relay->state) return;
    if (!rows) sk_circuits_receive(&relay->state->circuits, peer->id, frame->payload);
    else if (sk_topology_merge(&relay->state->topology, &members->table, frame->payload)) tell_all(relay);
}

static void on_direct_lost(sk_relay *relay, peer_route *way)
{
    sk_ns now = relay->health->env->now;
    sk_circuits_lose(&relay->state->circuits, way->id);
    if (now < way->shunned_until) return; // one bad moment is one strike
    way->strikes = way->up_at && now < way->up_at + steady_after ? way->strikes + 1 : 0;
    if (way->strikes > STRIKES_FREE) way->shunned_until = now + doubled(shun_min, way->strikes - STRIKES_FREE - 1);
}

void sk_relay_link_changed(sk_relay *relay, const sk_peer *peer)
{
    sk_relay_state *state = relay->state;
    if (!state) return;
    peer_route *way = route_of(state, peer);
    state->stale = true;
    if (!peer->linked) {
        if (!peer->relayed) on_direct_lost(relay, way);
        else way->wanted_since = 0;
        return;
    }
    if (peer->boot != way->boot)
        *way = (peer_route){.id = peer->id, .boot = peer->boot}; // a restart is not the link's fault
    way->up_at = relay->health->env->now;
    way->wanted_since = way->failures = 0;
    way->untold = state->news = true;
    sk_circuit *circuit = sk_circuits_to(&state->circuits, peer->id);
    if (peer->relayed) way->path = circuit ? circuit->path : (sk_id_list){0};
    else if (circuit) sk_circuit_close(&state->circuits, circuit);
}

static sk_circuit *known_circuit(const sk_relay *relay, sk_node_id peer)
{
    sk_circuit *circuit = relay->state ? sk_circuits_to(&relay->state->circuits, peer) : NULL;
    return circuit && circuit->known ? circuit : NULL;
}

size_t sk_relay_write(sk_relay *relay, sk_node_id peer, sk_slice bytes)
{
    sk_circuit *circuit = known_circuit(relay, peer);
    return circuit ? sk_circuit_write(&relay->state->circuits, circuit, bytes) : bytes.size;
}

void sk_relay_end(sk_relay *relay, sk_node_id peer)
{
    sk_circuit *circuit = known_circuit(relay, peer);
    if (!circuit) return;
    sk_circuit_close(&relay->state->circuits, circuit);
    relay->state->stale = true;
}

bool sk_relay_shuns(const sk_relay *relay, sk_node_id id)
{
    const sk_peer *peer = relay->state ? sk_members_peer(relay->health->members, id) : NULL;
    if (!peer) return false;
    sk_ns now = relay->health->env->now;
    if (now >= route_of(relay->state, peer)->shunned_until) return false;
    if (peer->linked) return peer->relayed;
    // There must be time to take the path. If that does not work, a bad link is better than none.
    return now < peer->down_at + 2 * direct_patience && sk_topology_path(&relay->state->topology, id).count > 2;
}

// ---- Routes ----

// Returns true once `wanted` has held for `wait`.
static bool has_waited(sk_relay *relay, peer_route *way, bool wanted, sk_ns wait)
{
    sk_ns now = relay->health->env->now;
    if (!wanted) way->wanted_since = 0;
    else if (!way->wanted_since) way->wanted_since = now;
    if (!wanted) return false;
    if (now < way->wanted_since + wait) {
        relay->state->look_at = sk_earlier(relay->state->look_at, way->wanted_since + wait);
        return false;
    }
    way->wanted_since = 0;
    return true;
}

static bool is_intact(const sk_topology *topology, const sk_id_list *path)
{
    for (size_t i = 1; i < path->count; i++) {
        if (!sk_topology_linked(topology, path->ids[i - 1], path->ids[i])) return false;
    }
    return true;
}

static bool is_spent(sk_relay *relay, const sk_peer *peer, const sk_circuit *circuit, const sk_id_list *best)
{
    bool has_choice = circuit->place == 0 && best->count > 2;
    if (has_choice && !is_intact(&relay->state->topology, &circuit->path)) return true;
    if (!peer->linked) return relay->health->env->now >= circuit->since + hello_patience;
    bool longer = has_choice && best->count < circuit->path.count;
    return is_silent(relay, peer) || has_waited(relay, route_of(relay->state, peer), longer, steady_after);
}

static void look_at_peer(sk_relay *relay, const sk_peer *peer)
{
    sk_relay_state *state = relay->state;
    sk_env *env = relay->health->env;
    peer_route *way = route_of(state, peer);
    sk_circuit *circuit = sk_circuits_to(&state->circuits, peer->id);
    bool fine = peer->linked && !circuit && (peer->relayed || !is_silent(relay, peer));
    sk_id_list best = fine ? (sk_id_list){0} : sk_topology_path(&state->topology, peer->id);
    if (circuit) {
        if (is_spent(relay, peer, circuit, &best)) sk_circuit_close(&state->circuits, circuit);
    } else if (peer->linked) {
        if (has_waited(relay, way, best.count > 2, direct_patience))
            env->host->ops->peer_cut(env->host, peer->id, "it is silent, though other members hear it");
    } else {
        bool hopeless = peer->relayed || env->now < way->shunned_until;
        sk_ns wait = hopeless || way->failures ? doubled(detour_pause, way->failures) : direct_patience;
        if (!has_waited(relay, way, best.count > 2 && env->identity.node < peer->id, wait)) return;
        way->failures++;
        sk_circuit_open(&state->circuits, &best);
    }
}

static void look(sk_relay *relay)
{
    sk_relay_state *state = relay->state;
    sk_members *members = relay->health->members;
    describe_self(relay);
    state->stale = false;
    state->look_at = SK_NEVER;
    for (size_t i = 0; i < members->peer_count; i++) look_at_peer(relay, &members->peers[i]);
}

// Health changes with every tick of its detector, so only short waits need a timer here.
void sk_relay_turn(sk_relay *relay)
{
    sk_relay_state *state = relay->state;
    if (!state) return;
    sk_ns now = relay->health->env->now;
    if (state->stale || relay->health->changed || now >= state->look_at) look(relay);
    if (state->news && now >= state->told_at + tell_pause) tell(relay);
    if (relay->health->ticked_at >= state->pulsed_at + pulse_pause) send_pulse(relay);
    sk_circuits_turn(&state->circuits);
    if (!state->news && !sk_topology_has_relay(&state->topology) && sk_list_empty(&state->circuits.list))
        sk_relay_deinit(relay);
}

sk_ns sk_relay_deadline(const sk_relay *relay)
{
    const sk_relay_state *state = relay->state;
    if (!state) return SK_NEVER;
    return sk_earlier(state->look_at, state->news ? state->told_at + tell_pause : SK_NEVER);
}

// ---- For people ----

static sk_id_list via(const sk_relay *relay, sk_node_id id)
{
    const sk_peer *peer = sk_members_peer(relay->health->members, id);
    sk_id_list relays = {0};
    if (!peer || !peer->linked || !peer->relayed) return relays;
    const sk_id_list *path = &route_of(relay->state, peer)->path;
    for (size_t i = 1; i + 1 < path->count; i++)
        relays.ids[relays.count++] = path->ids[path->ids[0] == id ? path->count - 1 - i : i];
    return relays;
}

static sk_id_list listed_by(const sk_topology *topology, const sk_member_table *members, sk_node_id id)
{
    sk_id_list others = {0};
    for (const sk_member_record *other = members->list; other < members->list + members->count; other++) {
        if (sk_topology_lists(sk_topology_find(topology, other->id), id) && sk_topology_path(topology, other->id).count)
            others.ids[others.count++] = (uint8_t)other->id;
    }
    return others;
}

sk_relay_facts sk_relay_facts_of(const sk_relay *relay, sk_node_id member)
{
    if (!relay->state) return (sk_relay_facts){0};
    const sk_topology *topology = &relay->state->topology;
    const sk_topology_row *row = sk_topology_find(topology, member);
    sk_relay_facts facts = {.via = via(relay, member)};
    if (!row) facts.direct = listed_by(topology, &relay->health->members->table, member); // an older program
    if (!row || !sk_topology_path(topology, member).count) return facts;
    facts.relays = row->relays;
    facts.hub = sk_topology_is_hub(topology, member);
    facts.direct = row->direct;
    return facts;
}
