// Opening and closing engines.
#include "node/engine/engine.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/engine/byzantine.h"
#include "node/engine/confirm.h"
#include "node/engine/durability.h"
#include "node/engine/log.h"
#include "node/engine/relog.h"
#include "node/engine/step.h"
#include "node/engine/transfer.h"
#include "node/history/history.h"
#include "node/members/wall.h"

void sk_engines_init(sk_engines *engines, sk_members *members, sk_spaces *spaces, sk_parking *parking)
{
    *engines = (sk_engines){.env = members->env, .members = members, .spaces = spaces, .parking = parking};
    sk_list_init(&engines->spare_read_groups);
    sk_engines_log_init(engines);
}

void sk_engines_close_all(sk_engines *engines)
{
    sk_wal_close(engines->wal); // first, because it runs its disk requests synchronously
    engines->wal = NULL;
    while (engines->spaces->count) sk_engine_close(sk_engine_of(engines->spaces->list[0]));
}

void sk_engines_deinit(sk_engines *engines)
{
    sk_engines_close_all(engines);
    sk_effects_deinit(&engines->effects);
    sk_buffer_deinit(&engines->rider.state);
    sk_reads_spare_free(&engines->spare_read_groups);
}

sk_space *sk_engine_open(sk_engines *engines, uint32_t id, const char *name, const sk_protocol *protocol,
                         sk_slice options)
{
    sk_engine *engine = sk_alloc(sizeof *engine);
    *engine = (sk_engine){.env = engines->env, .members = engines->members, .all = engines, .snapshot.space = id};
    sk_space_init(&engine->space, engines->members, id, protocol, options);
    sk_space_rename(&engine->space, name);
    engine->history = sk_history_open(&engine->space);
    sk_pending_init(&engine->pending, &engine->space, engines->parking, &engines->spare_read_groups);
    sk_engine_durability_init(engine);
    sk_engine_step_init(engine);
    sk_transfers_init(&engine->transfers);
    if (protocol->byzantine) sk_byzantine_open(engine);
    sk_spaces_add(engines->spaces, &engine->space);
    return &engine->space;
}

// A node that joined does not know the founders, and learns them from the log.
static size_t first_members(const sk_engine *engine, sk_member out[SK_VOTERS_MAX])
{
    const sk_catalogue *known = &engine->all->spaces->cache.known;
    const sk_space_record *record = sk_catalogue_by_id(known, engine->space.id);
    const sk_identity *identity = &engine->env->identity;
    if (record && record->first_complete) {
        memcpy(out, record->first, sizeof record->first);
        return record->first_count;
    }
    if (identity->joined_size) return 0;
    for (uint32_t i = 0; i < identity->founder_count; i++) {
        sk_node_id id = identity->founders[i].id;
        out[i] = (sk_member){.id = id, .mark = sk_catalogue_first_mark(known, engine->space.id, id)};
    }
    return identity->founder_count;
}

sk_membership sk_wanted_members(const sk_members *members, sk_member list[SK_NODES_MAX])
{
    const sk_member_table *table = &members->table;
    for (uint32_t i = 0; i < table->count; i++)
        list[i] = (sk_member){.id = table->list[i].id, .role = sk_member_wanted_role(&table->list[i])};
    return (sk_membership){
        .version = table->roles_version, .list = list, .count = table->count, .removed = table->removed};
}

bool sk_engine_vote_waits(sk_members *members, const sk_member_record *member)
{
    if (member->state != SK_STATE_JOINING || member->role != SK_MEMBER_VOTER) return false;
    for (const sk_member_record *one = members->list; one < members->list + members->count; one++) {
        if (sk_member_is_voting(one) != (one == members->self)) return false;
    }
    return sk_members_peer(members, member->id)->caught_up != member->since;
}

static sk_membership membership(const sk_engine *engine, sk_member list[SK_NODES_MAX])
{
    sk_membership wanted = sk_wanted_members(engine->members, list);
    wanted.unsaved = engine->all->roles_saved < wanted.version;
    for (size_t i = 0; i < wanted.count; i++) {
        list[i].waits = sk_engine_vote_waits(engine->members, &engine->members->list[i]);
        engine->all->votes_wait |= list[i].waits;
    }
    return wanted;
}

void sk_engine_tell_members(sk_engine *engine)
{
    sk_member list[SK_NODES_MAX];
    if (engine->space.closing) return;
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_MEMBERS, .members = membership(engine, list)});
    sk_engine_tell_seats(engine);
}

void sk_engine_members_saved(sk_engine *engine)
{
    if (engine->space.protocol->mergeable) sk_engine_tell_members(engine);
}

static sk_space_options known_options(const sk_engine *engine, sk_slice words[SK_SPACE_OPTION_WORDS_MAX])
{
    const sk_space_record *record = sk_catalogue_by_id(&engine->all->spaces->cache.known, engine->space.id);
    sk_space_options options = sk_space_options_decode(record ? record->options : (sk_slice){0}, words);
    options.version = record ? record->version : 0;
    return options;
}

void sk_engine_tell_options(sk_engine *engine)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    if (engine->space.closing || !engine->space.protocol->options) return;
    bool begins = engine->byzantine && sk_byzantine_learn_genesis(engine);
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_OPTIONS, .options = known_options(engine, words)});
    for (size_t i = 0; begins && i < engine->members->peer_count; i++) {
        if (engine->members->peers[i].linked) sk_engine_link_up(engine, &engine->members->peers[i]);
    }
}

void sk_engine_open_replica(sk_engine *engine, bool first_choice)
{
    sk_space *space = &engine->space;
    sk_member members[SK_VOTERS_MAX], wanted[SK_NODES_MAX];
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    const sk_seat *seat = sk_catalogue_seat(&engine->all->spaces->cache.known, engine->env->identity.node);
    sk_setup setup = {.self = engine->env->identity.node,
                      .mark = engine->env->identity.mark,
                      .times = seat && seat->mark == engine->env->identity.mark ? seat->times : 0,
                      .labels = engine->env->config.labels,
                      .members = members,
                      .member_count = first_members(engine, members),
                      .wanted = membership(engine, wanted),
                      .witness = engine->env->identity.witness && space->id != SK_SPACE_SYSTEM,
                      .standby = engine->env->identity.witness,
                      .tie_break = engine->env->config.tie_break,
                      .boot = engine->env->identity.boot,
                      .seed = sk_prng_next(&engine->env->prng),
                      .limits = engine->env->config.limits,
                      .timing = engine->env->config.timing,
                      .lease = {.length = space->id == SK_SPACE_DEFAULT ? engine->env->config.lease.length : 0,
                                .drift_ppm = engine->env->config.lease.drift_ppm},
                      .options = known_options(engine, words),
                      .first_choice = first_choice,
                      .recovery = {.snapshot_position = engine->snapshot.position,
                                   .snapshot_epoch = engine->snapshot.epoch,
                                   .snapshot_seats = sk_buffer_slice(&engine->seats)},
                      .now = engine->env->now,
                      .wall_ms = sk_wall_look(engine->members).now_ms,
                      .machine = space->protocol->leaderless ? space->machine : NULL};
    engine->commit_delay = sk_space_options_delay(setup.options);
    engine->sync_every_ms = sk_space_options_sync_ms(setup.options);
    if (engine->byzantine) {
        sk_byzantine_learn_genesis(engine);
        setup.trust = &engine->byzantine->trust;
    }
    space->replica = space->protocol->open(&setup);
}

void sk_engine_recover(sk_engine *engine, const sk_record *record)
{
    sk_space *space = &engine->space;
    space->protocol->recover(space->replica, record);
    if (sk_protocol_trusts_leader(space->protocol)) sk_space_clock_logged(&space->clock, space->applied, record);
    if (record->number > engine->durable_number) engine->durable_number = record->number;
}

void sk_engine_abort(sk_engine *engine)
{
    engine->space.closing = true;
    sk_pending_leave(&engine->pending);
    sk_transfers_abort(engine);
    if (engine->history) sk_history_drop(engine->history);
    if (engine->job.writer) sk_snapshot_writer_abort(engine->job.writer);
}

bool sk_engine_is_quiet(const sk_engine *engine)
{
    if (sk_confirm_is_asking(engine) || (engine->history && engine->history->files.requests)) return false;
    return !engine->job.writer && !engine->relog && sk_transfers_quiet(engine) && !sk_engine_is_fetching(engine);
}

void sk_engine_close(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_spaces_remove(engine->all->spaces, space);
    sk_transfers_deinit(engine);
    if (engine->job.writer) sk_snapshot_writer_drop(engine->job.writer);
    if (engine->job.image) space->machine->ops->image_close(engine->job.image);
    if (engine->exported) space->machine->ops->image_close(engine->exported);
    if (engine->history) sk_weighing_reset(&engine->history->weighing);
    if (space->replica) space->protocol->close(space->replica);
    if (engine->byzantine) sk_byzantine_close(engine);
    sk_engine_step_deinit(engine);
    sk_relog_free(engine);
    sk_ring_deinit(&engine->marks);
    sk_list_remove(&engine->marked);
    sk_buffer_deinit(&engine->envelope);
    sk_buffer_deinit(&engine->confirmation.reply);
    sk_buffer_deinit(&engine->seats);
    sk_pending_deinit(&engine->pending);
    sk_space_deinit(space);
    sk_history_close(engine->history);
    sk_free(engine);
}

void sk_engine_check(const sk_engine *engine)
{
    const sk_space *space = &engine->space;
    space->protocol->check(space->replica);
    sk_proposals_check(&engine->pending.proposals);
    sk_status status = space->protocol->status(space->replica);
    SK_ASSERT(space->applied <= status.committed || status.committed == 0);
}
