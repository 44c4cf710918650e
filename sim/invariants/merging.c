#include "sim/invariants/merging.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/alloc.h"
#include "node/members/wall.h"
#include "server/command/command.h"
#include "sim/invariants/changes.h"
#include "sim/invariants/loss.h"
#include "sim/invariants/synced.h"
#include "sim/world/computer.h"

typedef struct look {
    const sk_machine *machine;
    uint64_t life;
    uint64_t chunks;          // of others' states, merged in this life
    bool busy;                // half way through a peer's state
    bool whole;               // all that it has seen is in its records
    uint64_t number, durable; // of these: the last, the last on disk
} look;

struct sim_merging {
    sim_world *world;
    sk_vector wide[SK_NODES_MAX + 1];
    uint64_t chunks[SK_NODES_MAX + 1], boots[SK_NODES_MAX + 1], lives[SK_NODES_MAX + 1]; // as of the last look
    uint32_t last[SK_NODES_MAX + 1];                                                     // view
    sk_vector held[SK_NODES_MAX + 1];
    sim_synced synced[SK_NODES_MAX + 1];
    sk_vector passed[SK_NODES_MAX + 1]; // as a member: the changes it got from others, and its own closed lives
    sim_view *views;
    uint32_t count, capacity;
};

sim_merging *sim_merging_open(sim_world *world)
{
    sim_merging *merging = sk_alloc_zeroed(sizeof *merging);
    merging->world = world;
    for (int i = 0; i <= SK_NODES_MAX; i++) sim_synced_init(&merging->synced[i]);
    return merging;
}

void sim_merging_close(sim_merging *merging)
{
    if (!merging) return;
    for (int i = 0; i <= SK_NODES_MAX; i++) {
        sk_vector_deinit(&merging->wide[i]);
        sk_vector_deinit(&merging->held[i]);
        sim_synced_deinit(&merging->synced[i]);
    }
    for (uint32_t i = 0; i < merging->count; i++) {
        sk_vector_deinit(&merging->views[i].seen);
        sk_vector_deinit(&merging->views[i].wide);
    }
    for (size_t id = 0; id <= SK_NODES_MAX; id++) sk_vector_deinit(&merging->passed[id]);
    sk_free(merging->views);
    sk_free(merging);
}

// The space that holds the workload's data. False: the node does not have it.
static bool facts_of(const sim_computer *computer, sk_space_progress *out)
{
    size_t count = computer->node ? sk_node_space_count(computer->node) : 0;
    for (size_t i = 0; i < count; i++) {
        if (sk_node_space_progress(computer->node, i).protocol != computer->world->swarm.protocol) continue;
        *out = sk_node_space_progress(computer->node, i);
        return true;
    }
    return false;
}

static bool look_into(const sim_computer *computer, uint32_t space, look *out)
{
    const sk_protocol *protocol;
    const sk_replica *replica = computer->node ? sk_node_replica(computer->node, space, &protocol) : NULL;
    if (!replica) return false;
    sk_status status = protocol->status(replica);
    sk_replica_detail detail = protocol->detail(replica);
    *out = (look){.machine = detail.machine,
                  .life = status.epoch,
                  .chunks = detail.partial_merges,
                  .busy = detail.catching_up,
                  .whole = detail.recorded,
                  .number = status.last,
                  .durable = detail.durable};
    return true;
}

static bool look_at(const sim_computer *computer, look *out)
{
    sk_space_progress facts;
    return facts_of(computer, &facts) && look_into(computer, facts.id, out);
}

static const sk_vector *seen_of(const look *look)
{
    return look->machine->mergeable->seen(look->machine);
}

// A new process must not reuse a life number that a peer or client has seen, or its writes would be taken for the old
// life's.
static void begin_life(sim_merging *merging, const sim_computer *computer, const look *now)
{
    sk_actor self = sk_actor_make(computer->id, now->life);
    uint64_t made = sk_vector_get(seen_of(now), self);
    sim_synced_restart(&merging->synced[computer->id]);
    if (computer->restored) return; // see sim_merging_is_bygone
    bool heard = sim_loss_answered_in(merging->world, merging->world->history, self);
    for (sk_node_id id = 1; id <= merging->world->computer_count; id++) {
        uint64_t known = sk_vector_get(&merging->wide[id], self);
        // After data loss it may pick a retired life; it then starts another.
        heard |= id != computer->id && known > made && known != SK_RETIRED;
    }
    if (heard)
        sim_world_fail(merging->world, SIM_VERDICT_WRONG,
                       "node %" PRIu32 " begins life %" PRIu64 " for the second time", computer->id, now->life);
}

static void note_passed(sim_merging *merging, sk_node_id id, const sk_vector *seen)
{
    if (!merging->world->swarm.voters_min || sk_member_table_is_removed(&merging->world->members, id)) return;
    for (size_t i = 0; i < seen->count; i++) {
        sk_dot dot = seen->list[i];
        if ((sk_actor_node(dot.actor) == id) == (dot.counter == SK_RETIRED))
            sk_vector_raise(&merging->passed[id], dot.actor, dot.counter);
    }
}

void sim_merging_look(sim_merging *merging, const sim_computer *computer)
{
    look now;
    sk_node_id id = computer->id;
    if (!look_at(computer, &now)) return;
    sk_vector_join(&merging->wide[id], seen_of(&now));
    note_passed(merging, id, seen_of(&now));
    bool fresh = merging->boots[id] != computer->boots;
    bool merged = now.chunks != (fresh ? 0 : merging->chunks[id]);
    if (!fresh && computer->restored && merging->lives[id] != now.life)
        sim_loss_doubt_life(merging->world, sk_actor_make(id, merging->lives[id]));
    if (fresh) begin_life(merging, computer, &now);
    if (fresh) sk_vector_meet(&merging->passed[id], seen_of(&now)); // it may have lost what was not synced
    if (now.whole) sim_synced_look(&merging->synced[id], now.number, now.durable, seen_of(&now));
    merging->lives[id] = now.life;
    merging->boots[id] = computer->boots;
    merging->chunks[id] = now.chunks;
    if (!merged) return;
    // The chunk's sender may have passed on anything that any node has.
    for (sk_node_id other = 1; other <= merging->world->computer_count; other++) {
        look theirs;
        if (look_at(&merging->world->computers[other], &theirs))
            sk_vector_join(&merging->wide[other], seen_of(&theirs));
        if (other != id) sk_vector_join(&merging->wide[id], &merging->wide[other]);
    }
}

static bool equal(const sk_vector *a, const sk_vector *b)
{
    return a->count == b->count && (!a->count || !memcmp(a->list, b->list, a->count * sizeof *a->list));
}

// Beside a doubtful clock, a node that has started guesses the time. It leaves its own clock out of that guess if it
// is too far ahead of its log (node/members/wall.h). Returns the earliest time that it may go by.
static uint64_t least_guess_ms(const sim_computer *computer, uint64_t own_ms)
{
    const sk_members *members = &computer->node->members;
    uint64_t logged_ms = (uint64_t)(members->wall.logged_ms + (int64_t)(members->env->now / SK_MS));
    if (!members->wall.is_logged || members->wall.is_back || own_ms <= logged_ms + SK_WALL_LEAP_MAX_MS) return own_ms;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        bool is_doubtful = (peer->wall.trust & (SK_TRUST_DOUBTFUL | SK_TRUST_FALLEN)) ||
                           (int64_t)own_ms + peer->wall.ahead_ms >= (int64_t)SK_WALL_END_MS;
        if (peer->linked && peer->wall.known && is_doubtful) return logged_ms;
    }
    return own_ms;
}

uint32_t sim_merging_view(sim_merging *merging, const sim_computer *computer)
{
    sk_space_progress facts;
    look now;
    if (!facts_of(computer, &facts) || !look_at(computer, &now)) return 0;
    sim_merging_look(merging, computer);
    sk_actor self = sk_actor_make(computer->id, facts.protocol->status(facts.replica).epoch);
    uint64_t true_ms = sim_world_wall_ms(merging->world), own_ms = sim_computer_wall_ms(computer);
    uint64_t wall_min_ms = own_ms < true_ms ? own_ms : true_ms, guess_ms = least_guess_ms(computer, own_ms);
    uint64_t wall_max_ms = (own_ms > true_ms ? own_ms : true_ms) + (uint64_t)computer->wall_strobe_ms;
    uint32_t last = merging->last[computer->id];
    if (last) {
        const sim_view *before = &merging->views[last - 1];
        if (before->self == self && before->wall_min_ms == wall_min_ms && before->wall_max_ms == wall_max_ms &&
            before->guess_ms == guess_ms && equal(&before->seen, seen_of(&now)) &&
            equal(&before->wide, &merging->wide[computer->id]))
            return last;
    }
    if (merging->count == merging->capacity) {
        merging->capacity = merging->capacity ? merging->capacity * 2 : 256;
        merging->views = sk_realloc(merging->views, merging->capacity * sizeof *merging->views);
    }
    sim_view *made = &merging->views[merging->count++];
    *made = (sim_view){.self = self, .wall_min_ms = wall_min_ms, .wall_max_ms = wall_max_ms, .guess_ms = guess_ms};
    sk_vector_copy(&made->seen, seen_of(&now));
    sk_vector_copy(&made->wide, &merging->wide[computer->id]);
    return merging->last[computer->id] = merging->count;
}

const sim_view *sim_merging_view_at(const sim_merging *merging, uint32_t view)
{
    return &merging->views[view - 1];
}

bool sim_merging_founded(const sim_merging *merging, char *why, size_t size)
{
    const sim_world *world = merging->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sk_space_progress facts;
        if (facts_of(&world->computers[id], &facts) && facts.protocol->status(facts.replica).role == SK_ROLE_LEADER)
            continue;
        snprintf(why, size, "node %" PRIu32 " has no space of protocol %s yet", id, world->swarm.protocol->name);
        return false;
    }
    return true;
}

static bool same(const look *one, const look *first, sk_node_id id, sk_node_id first_id, char *why, size_t size)
{
    const char *wrong = NULL;
    if (one->busy) wrong = "is half way through a peer's state";
    else if (sk_vector_compare(seen_of(one), seen_of(first)) != SK_ORDER_EQUAL) wrong = "has not seen the same";
    else if (one->machine->ops->digest(one->machine) != first->machine->ops->digest(first->machine))
        wrong = "has seen the same and shows something else";
    if (wrong) snprintf(why, size, "node %" PRIu32 " %s as node %" PRIu32, id, wrong, first_id);
    return !wrong;
}

// The lives of removed nodes must end up retired, and all metadata that waited for them collectable.
static bool has_retired_removed(const sim_world *world, const look *one, sk_node_id id, char *why, size_t size)
{
    const sk_vector *seen = seen_of(one), *base = one->machine->mergeable->base(one->machine);
    for (size_t i = 0; i < seen->count; i++) {
        sk_node_id node = sk_actor_node(seen->list[i].actor);
        if (!sk_member_table_is_removed(&world->members, node) ||
            sk_vector_get(base, seen->list[i].actor) == SK_RETIRED)
            continue;
        snprintf(why, size, "node %" PRIu32 " has not retired removed node %" PRIu32, id, node);
        return false;
    }
    return true;
}

static bool space_converged(const sim_world *world, uint32_t space, char *why, size_t size)
{
    look first = {0};
    sk_node_id first_id = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        look now;
        if (computer->gone || computer->identity.witness) continue;
        if (!sim_computer_running(computer) || !look_into(computer, space, &now)) {
            snprintf(why, size, "node %" PRIu32 " does not serve space %" PRIu32, id, space);
            return false;
        }
        if (!first_id) {
            first = now;
            first_id = id;
        }
        if (!same(&now, &first, id, first_id, why, size) || !has_retired_removed(world, &now, id, why, size))
            return false;
    }
    return true;
}

bool sim_merging_converged(const sim_world *world, char *why, size_t size)
{
    const sim_computer *some = NULL;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (computer->node && !sim_changes_are_over(computer, why, size)) return false;
        if (computer->node) some = computer;
    }
    size_t count = some ? sk_node_space_count(some->node) : 0;
    for (size_t i = 0; i < count; i++) {
        sk_space_facts facts = sk_node_space_facts(some->node, i, false);
        if (facts.protocol->mergeable && !space_converged(world, facts.id, why, size)) return false;
    }
    return count > 0;
}

bool sim_merging_alone(const sim_merging *merging, const sim_computer *computer)
{
    sk_space_progress facts;
    if (merging->world->computer_count < 2 || !facts_of(computer, &facts)) return false;
    const sk_protocol *protocol;
    const sk_replica *replica = sk_node_replica(computer->node, facts.id, &protocol);
    for (sk_node_id id = 1; id <= merging->world->computer_count; id++) {
        if (id != computer->id && protocol->peer_status(replica, id).linked) return false;
    }
    return true;
}

static sk_space_facts workload_space(const sim_computer *computer)
{
    for (size_t i = 0; computer->node && i < sk_node_space_count(computer->node); i++) {
        sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
        if (sk_slice_equal(facts.prefix, sk_slice_text(SIM_MERGING_PREFIX))) return facts;
    }
    return (sk_space_facts){0};
}

bool sim_merging_is_loading(const sim_computer *computer)
{
    enum { LARGE_STATE_BYTES = 256 * 1024 };
    const sim_world *world = computer->world;
    if (!workload_space(computer).status.loading) return false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (workload_space(&world->computers[id]).bytes > LARGE_STATE_BYTES) return true;
    }
    return false;
}

bool sim_merging_is_seated(const sim_computer *computer)
{
    if (!computer->node->users.known) return false; // a new directory serves nothing before that
    return workload_space(computer).status.seated;
}

void sim_merging_shown(const sim_computer *computer, sk_vector *out)
{
    look now;
    if (look_at(computer, &now)) now.machine->mergeable->shown(now.machine, out);
}

sk_actor sim_merging_actor(const sim_computer *computer)
{
    look now;
    return look_at(computer, &now) ? sk_actor_make(computer->id, now.life) : 0;
}

bool sim_merging_is_bygone(const sim_merging *merging, const sim_computer *computer)
{
    look now;
    if (!computer->restored || !look_at(computer, &now)) return false;
    sk_actor self = sk_actor_make(computer->id, now.life);
    uint64_t made = sk_vector_get(seen_of(&now), self);
    for (sk_node_id id = 1; id <= merging->world->computer_count; id++) {
        if (id != computer->id && sk_vector_get(&merging->wide[id], self) > made) return true;
    }
    return false;
}

void sim_merging_note_held(sim_merging *merging, sk_node_id id)
{
    look now;
    if (look_at(&merging->world->computers[id], &now)) sk_vector_copy(&merging->held[id], seen_of(&now));
}

bool sim_merging_covers(const sim_merging *merging, const sim_computer *other, sk_node_id id)
{
    look now;
    if (!sim_computer_running(other) || sim_disk_under_way(other->drive) || !look_at(other, &now) || now.busy)
        return false;
    return sk_vector_covers(seen_of(&now), &merging->held[id]) &&
           sk_vector_covers(&merging->synced[other->id].vector, &merging->held[id]);
}

// A receiver that was itself removed by force does not count.
static bool was_passed_on(const sim_merging *merging, sk_dot dot)
{
    const sim_world *world = merging->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        bool lost = world->computers[id].forced && sk_member_table_is_removed(&world->members, id);
        if ((!lost || id == sk_actor_node(dot.actor)) && sk_vector_has(&merging->passed[id], dot)) return true;
    }
    return false;
}

bool sim_merging_keeps(const sim_merging *merging, sk_node_id id, sk_dot dot)
{
    const sk_member_table *table = &merging->world->members;
    const sk_member_record *member = sk_member_table_find(table, id);
    if (sk_member_table_is_removed(table, id) || (member && member->state == SK_STATE_LEAVING)) return false;
    // The mark that retires a removed node's life also covers writes that never left that node.
    if (sk_member_table_is_removed(table, sk_actor_node(dot.actor)) && !was_passed_on(merging, dot)) return false;
    return sim_merging_is_synced(merging, id, dot);
}

bool sim_merging_is_elsewhere(const sim_merging *merging, sk_node_id id, sk_dot dot)
{
    for (sk_node_id other = 1; other <= merging->world->computer_count; other++) {
        const sim_computer *computer = &merging->world->computers[other];
        look now;
        if (other == id || !sim_computer_running(computer) || sim_disk_under_way(computer->drive)) continue;
        if (look_at(computer, &now) && sk_vector_has(seen_of(&now), dot) && sim_merging_keeps(merging, other, dot))
            return true;
    }
    return false;
}

bool sim_merging_is_synced(const sim_merging *merging, sk_node_id id, sk_dot dot)
{
    return sk_vector_has(&merging->synced[id].vector, dot);
}

void sim_merging_lost(sim_merging *merging, sk_node_id id)
{
    sim_synced_lose(&merging->synced[id]);
}
