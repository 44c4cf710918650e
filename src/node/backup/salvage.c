#include "node/backup/salvage.h"

#include "node/catalogue/backups.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/engine/byzantine.h"
#include "node/engine/step.h"
#include "node/history/history.h"
#include "redis/keyspace/gap.h"

enum { READ_BYTES = 1 << 20 };

static void apply(sk_space *space, const sk_record *record)
{
    sk_effect effect = {.kind = SK_EFFECT_APPLY, .apply = {.position = record->position, .epoch = record->epoch}};
    if (record->kind == SK_RECORD_ENTRY) effect.apply.payload = record->payload;
    sk_envelope envelope;
    bool readable = effect.apply.payload.size && !sk_envelope_read(effect.apply.payload, &envelope);
    sk_space_apply(space, &effect, readable ? &envelope : NULL, &(sk_applied){0});
}

static void on_read(sk_wal_read *read)
{
    sk_space *space = read->owner;
    for (size_t i = 0; i < read->count; i++) apply(space, &read->list[i]);
    while (space->machine->ops->collect(space->machine, READ_BYTES)) continue;
}

// The log may lack users that this node has learned from a peer, or has lost to damage.
static void keep_users(sk_space *system)
{
    const sk_users *users = system->all->users;
    sk_slice logged = {0};
    sk_catalogue_machine_find(system->machine, sk_slice_text(SK_USERS_KEY), &logged);
    if (!users->table.version || users->table.version < sk_user_table_version(logged)) return;
    sk_slice argv[] = {sk_slice_text("SET"), sk_slice_text(SK_USERS_KEY), sk_buffer_slice(&users->bytes)};
    sk_buffer command = {0};
    sk_command_encode(&command, 3, argv);
    sk_command_context context = {.clock_ms = system->clock.applied_ms, .resp = 2};
    system->machine->ops->apply(system->machine, &context, sk_buffer_slice(&command), &system->reply);
    sk_buffer_deinit(&command);
}

// Only the replica can read this log, and it hands out what has a commit certificate.
static void apply_certified(sk_engine *engine, sk_buffer *warnings)
{
    while (engine->backlog.waiting.count || engine->backlog.partial) {
        engine->at_checkpoint = false;
        engine->all->ordered_work = 0;
        if (engine->backlog.partial) sk_byzantine_resume(engine);
        sk_engine_catch_up(engine);
    }
    const sk_space *space = &engine->space;
    sk_buffer_printf(warnings, "WARNING: %s cannot run without its other members, and will only be readable\n",
                     space->name);
    if (space->applied < space->recovered)
        sk_buffer_printf(warnings, "WARNING: its last %llu batches are left out: %s\n",
                         (unsigned long long)(space->recovered - space->applied),
                         space->status.leader ? "this node has no proof of their commit" : space->status.why);
}

static void warn_of_copy(const sk_space *space, sk_buffer *warnings)
{
    sk_peer_status own = space->protocol->peer_status(space->replica, space->env->identity.node);
    sk_buffer_printf(warnings, "WARNING: %s will need OPTION force-primary, and %s\n", space->name,
                     own.remote   ? "this node holds NO copy of it"
                     : own.absent ? "this copy was NOT in sync"
                                  : "may lack writes made while this node was away");
}

static void warn_of_history(const sk_space *space, sk_serial_disk *disk, sk_buffer *warnings)
{
    sk_history *history = sk_engine_of(space)->history;
    if (!history) return;
    while (sk_history_check_step(&history->check)) sk_serial_disk_drain(disk);
    if (sk_history_is_damaged(history))
        sk_buffer_printf(warnings,
                         "WARNING: some history of %s cannot be read here. skein series damage names the periods\n",
                         space->name);
    if (history->files.flash.failures.count)
        sk_buffer_printf(warnings, "WARNING: writes in the log of %s have met that, and were applied without it\n",
                         space->name);
}

// No election will record it. It takes no position, since owners choose the node to recover by positions.
static void record_gap(sk_space *space, sk_buffer *warnings)
{
    sk_gap_apply(space->machine, (int64_t)space->clock.applied_ms + space->clock.offset.ms);
    sk_buffer_printf(warnings, "WARNING: this node has crashed, and may lack the last readings of %s (sync-every)\n",
                     space->name);
}

// The backups may be the only copy of a space of which nothing is left here.
static void disown_backups(sk_space *system)
{
    sk_buffer command = {0};
    sk_backups_write_disown(&command, system->env->identity.boot);
    sk_command_context context = {.clock_ms = system->clock.applied_ms, .resp = 2, .level = SK_LEVEL_6};
    system->machine->ops->apply(system->machine, &context, sk_buffer_slice(&command), &system->reply);
    sk_buffer_deinit(&command);
}

void sk_salvage(sk_engines *engines, sk_serial_disk *disk, sk_buffer *warnings)
{
    bool has_lost_space = false;
    sk_serial_disk_drain(disk);
    for (size_t i = 0; i < engines->spaces->count; i++) {
        sk_space *space = engines->spaces->list[i];
        sk_wal_read read = {
            .space = space->id, .to = space->recovered, .bytes_max = READ_BYTES, .done = on_read, .owner = space};
        if (sk_engine_of(space)->byzantine) apply_certified(sk_engine_of(space), warnings);
        while (sk_protocol_trusts_leader(space->protocol) && space->applied < read.to && !read.error) {
            read.from = space->applied + 1;
            sk_wal_read_start(engines->wal, &read);
            sk_serial_disk_drain(disk);
        }
        if (space->protocol->failover_may_lose) warn_of_copy(space, warnings);
        if (space->status.unsure) record_gap(space, warnings);
        warn_of_history(space, disk, warnings);
        bool is_damaged = read.error || engines->found.damaged || space->status.recovering;
        bool has_log = sk_protocol_trusts_leader(space->protocol) && !space->status.remote;
        has_lost_space |= (is_damaged || engines->loss) && has_log && !space->applied;
        if (is_damaged)
            sk_buffer_printf(warnings, "WARNING: this directory is damaged, and may have lost data of %s\n",
                             space->name);
    }
    // Even if nothing is left of it, the catalogue needs a snapshot to live in.
    sk_space *system = engines->spaces->list[SK_SPACE_SYSTEM];
    if (!system->applied) apply(system, &(sk_record){.position = 1, .epoch = 1});
    keep_users(system);
    if (has_lost_space && engines->env->identity.level >= SK_LEVEL_6) disown_backups(system);
}
