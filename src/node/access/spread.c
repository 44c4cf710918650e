#include "node/access/spread.h"

#include "node/catalogue/catalogue_machine.h"

// A table of up to this size overtakes the log entries and requests that depend on it.
enum { URGENT_SIZE_MAX = 16 * 1024 };

static sk_space *system_of(const sk_access *access)
{
    return access->spaces->list[SK_SPACE_SYSTEM];
}

static sk_slice applied_table(const sk_access *access)
{
    sk_slice bytes = {0};
    sk_catalogue_machine_find(system_of(access)->machine, sk_slice_text(SK_USERS_KEY), &bytes);
    return bytes;
}

// It leads, and has applied all that earlier leaders committed.
static bool is_in_charge(const sk_space *system)
{
    return sk_space_leads(system) && system->applied_epoch == system->status.epoch;
}

static void keep(sk_access *access)
{
    access->heard = true;
    sk_catalogue_cache_set_users(&access->spaces->cache, sk_buffer_slice(&access->users->bytes));
}

void sk_spread_start(sk_access *access)
{
    sk_slice kept = sk_buffer_slice(&access->spaces->cache.users);
    access->heard = !kept.size || sk_users_learn(access->users, kept);
    access->durable = access->users->table.version;
}

void sk_spread_propose(sk_access *access, sk_future *future, sk_slice before, sk_slice after)
{
    sk_slice argv[] = {sk_slice_text("SET"), sk_slice_text(SK_USERS_KEY), after,
                       sk_slice_text(before.size ? "IFEQ" : "NX"), before};
    sk_buffer command = {0};
    sk_command_encode(&command, before.size ? 5 : 4, argv);
    sk_engine_submit_future(sk_engine_of(system_of(access)), future, 2, sk_buffer_slice(&command));
    sk_buffer_deinit(&command);
}

// ---- From the system space ----

static bool can_ask(const sk_access *access)
{
    const sk_status *status = &system_of(access)->status;
    return !access->heard && !access->asking && !access->env->stopping &&
           sk_peer_linked(access->members, status->leader);
}

// True: this node has just caught up.
static bool catch_up(sk_access *access)
{
    if (!sk_list_empty(&access->passed)) {
        sk_list_remove(&access->barrier.link);
        access->asking = false;
        if (!access->barrier.reply.size) return true;
    }
    if (can_ask(access)) {
        access->asking = true;
        sk_reads_add(&sk_engine_of(system_of(access))->pending.reads,
                     &(sk_task){.future = &access->barrier, .command = sk_slice_text("")});
    }
    return !access->heard && is_in_charge(system_of(access));
}

static void learn_applied(sk_access *access)
{
    sk_slice bytes = applied_table(access);
    if (sk_users_learn(access->users, bytes) || (!access->heard && !bytes.size)) keep(access);
}

// A cluster that was recovered from one node or from a backup may have an older table than its spaces have gone by.
// They would refuse every request, so the table gets their version. Anywhere else the condition fails.
static void repair(sk_access *access)
{
    sk_user_table table = access->users->table;
    for (size_t i = 0; i < access->spaces->count; i++) {
        uint32_t named = access->spaces->list[i]->controls.users_version;
        uint32_t copied = access->copier->version(access->spaces->list[i]);
        if (copied > named) named = copied;
        if (named > table.version) table.version = named;
    }
    access->repair_at = access->env->now + SK_S;
    if (table.version <= sk_user_table_version(applied_table(access))) return;
    sk_buffer bytes = {0};
    sk_user_table_write(&table, &bytes);
    sk_spread_propose(access, NULL, applied_table(access), sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

// ---- Peers ----

static void tell(sk_access *access, sk_peer *peer)
{
    uint32_t version = access->users->table.version;
    if (!peer->linked || (peer->users.has >= version && peer->users.told_durable == access->durable)) return;
    sk_buffer *frame = &access->env->scratch;
    sk_buffer_clear(frame);
    sk_write_u32(frame, version);
    sk_write_u32(frame, access->durable);
    if (peer->users.has < version) {
        sk_buffer_append_slice(frame, sk_buffer_slice(&access->users->bytes));
        peer->users.has = version;
    }
    peer->users.told_durable = access->durable;
    sk_peer_queue(access->members, peer->id, SK_FRAME_USERS, SK_SPACE_SYSTEM, sk_buffer_slice(frame),
                  frame->size <= URGENT_SIZE_MAX);
}

void sk_spread_receive(sk_access *access, sk_peer *peer, sk_slice frame)
{
    sk_reader reader = sk_reader_make(frame);
    uint32_t version = sk_read_u32(&reader);
    uint32_t durable = sk_read_u32(&reader);
    if (reader.bad) return;
    if (version > peer->users.has) peer->users.has = version;
    if (durable > peer->users.durable) peer->users.durable = durable;
    if (sk_users_learn(access->users, sk_read_bytes(&reader, sk_reader_left(&reader)))) keep(access);
}

// ---- A turn ----

void sk_spread_turn(sk_access *access)
{
    const sk_space *system = system_of(access);
    if (catch_up(access) || (access->heard && access->applied != system->applied)) learn_applied(access);
    access->applied = system->applied;
    if (access->env->now >= access->repair_at && is_in_charge(system) && !access->env->stopping) repair(access);
    if (!access->users->table.version) return;
    if (sk_catalogue_cache_has_users(&access->spaces->cache)) access->durable = access->users->table.version;
    for (size_t i = 0; i < access->members->peer_count; i++) tell(access, &access->members->peers[i]);
}

bool sk_spread_is_due(const sk_access *access)
{
    return access->applied != system_of(access)->applied || !sk_list_empty(&access->passed) || can_ask(access);
}
