// Applies one committed entry. Everything here must come out the same on every replica.
#include "node/space/space.h"

#include "base/assert.h"
#include "base/hash.h"
#include "node/catalogue/internal_reply.h"
#include "node/space/lease_orders.h"
#include "node/space/other_times.h"
#include "node/space/timekeeper.h"
#include "redis/keyspace/gap.h"
#include "redis/keyspace/site_time.h"
#include "redis/keyspace/trash.h"
#include "redis/notice.h"
#include "redis/request.h"

// Versions before SK_ENVELOPE_TYPES logged these commands and then refused them. If they ran at a replay, later writes
// to their keys, which were acknowledged, would fail.
static bool was_refused(sk_slice command)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_command *row = read.request.command;
    bool refused = row && (!strcmp(row->family, "hash") || !strcmp(row->family, "set"));
    for (size_t i = 3; row && !strcmp(row->name, "set") && i < read.request.argc; i++) {
        refused |= sk_slice_equal_nocase(read.argv[i], "ifne");
        i += sk_slice_equal_nocase(read.argv[i], "ifeq"); // skip its value
    }
    sk_request_read_end(&read);
    return refused;
}

// Members of a byzantine space do not trust each other with much work.
static bool may_be_long(const sk_space *space, const sk_envelope *envelope)
{
    return envelope->level >= SK_LEVEL_3 && sk_protocol_trusts_leader(space->protocol);
}

// The same before and after the space's clock has seen the entry.
static sk_command_context context_of(const sk_space *space, const sk_effect *effect, const sk_envelope *envelope)
{
    sk_command_context context;
    sk_space_context(space, envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2, &context);
    context.level = (uint8_t)envelope->level;
    context.may_be_long = may_be_long(space, envelope);
    context.clock_ms = envelope->clock_ms > space->clock.applied_ms ? envelope->clock_ms : space->clock.applied_ms;
    if (envelope->flags & SK_ENVELOPE_OFFSET) context.wall_offset_ms = envelope->wall_offset_ms;
    context.lead_ms = envelope->lead_ms;
    context.seed = sk_hash_mix(effect->apply.position, effect->apply.epoch);
    // Old logs contain reads. Nobody waits for them, and the dedup table would not keep a larger reply anyway.
    context.reply_max = SK_DEDUP_REPLY_MAX;
    context.grown_max = (envelope->flags & SK_ENVELOPE_GROWN) && !context.may_be_long ? SK_GROWN_MAX : 0;
    return context;
}

bool sk_space_is_long(const sk_space *space, const sk_envelope *envelope)
{
    if (!envelope || !may_be_long(space, envelope) || (envelope->flags & SK_ENVELOPE_CONTROL)) return false;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    return keyspace && sk_keyspace_is_long_entry(keyspace, envelope->command);
}

bool sk_space_rehearse(sk_space *space, const sk_effect *effect, const sk_envelope *envelope)
{
    SK_ASSERT(effect->apply.position == space->applied + 1);
    if (!space->rehearsal) {
        sk_command_context context = context_of(space, effect, envelope);
        bool heard = *space->all->listeners > 0 || space->all->overheard;
        space->rehearsal = sk_rehearsal_begin(space->machine, &context, envelope->command, heard);
        space->rehearsed = effect->apply.position;
    }
    SK_ASSERT(space->rehearsed == effect->apply.position);
    return sk_rehearsal_slice(space->rehearsal, space->env->config.turn_work_max);
}

void sk_space_end_rehearsal(sk_space *space)
{
    if (!space->rehearsal || space->rehearsed > space->applied) return;
    sk_rehearsal_end(space->rehearsal);
    space->rehearsal = NULL;
}

// Puts the machine's reply in space->reply, or an internal reply if the entry is turned away.
static void run_command(sk_space *space, const sk_effect *effect, const sk_envelope *envelope)
{
    uint64_t elsewhere = sk_space_turns_away(space, envelope->routing, envelope->command);
    if (elsewhere) {
        space->turned_away++;
        sk_internal_reply_write(&space->reply, &(sk_internal_reply){.kind = SK_INTERNAL_AGAIN, .version = elsewhere});
        return;
    }
    if (space->controls.users_version && space->controls.users_epoch != effect->apply.epoch) { // rights.h
        sk_buffer_append_text(&space->reply, "-" SK_ERR_USERS_UNKNOWN "\r\n");
        return;
    }
    sk_command_context context = context_of(space, effect, envelope);
    sk_slice command = envelope->command;
    // An empty command fails too, and does the same expiry work.
    if (!(envelope->flags & SK_ENVELOPE_TYPES) && space->id != SK_SPACE_SYSTEM && was_refused(command))
        command.size = 0;
    uint64_t stored = space->machine->stored;
    if (space->rehearsal && space->rehearsed == effect->apply.position)
        sk_rehearsal_take(space->rehearsal, &context, &space->reply);
    else space->machine->ops->apply(space->machine, &context, command, &space->reply);
    if (space->machine->stored != stored) {
        space->stored = effect->apply.position;
        space->stored_epoch = effect->apply.epoch;
    }
    if (!space->reply.size) sk_buffer_append_slice(&space->reply, sk_dedup_not_kept());
}

static void obey(sk_space *space, const sk_envelope *envelope)
{
    if (envelope->level >= SK_LEVEL_6) sk_timekeeper_apply(space, envelope->command); // before anything falls due
    space->machine->ops->advance(space->machine, space->clock.applied_ms);
    sk_keyspace *keyspace = sk_keyspace_of(space->machine) ? SK_CONTAINER(space->machine, sk_keyspace, machine) : NULL;
    sk_keyspace_limits former = keyspace ? keyspace->limits : (sk_keyspace_limits){0};
    if (envelope->level >= SK_LEVEL_6) sk_lease_order_apply(space, envelope->command);
    sk_controls_apply(&space->controls, space->kind, space->machine, envelope->command);
    if (keyspace && envelope->level >= SK_LEVEL_5) sk_trash_note_bounds(keyspace, &former);
    sk_buffer_append_text(&space->reply, "+OK\r\n");
    if (sk_slice_equal(envelope->command, sk_controls_checkpoint())) {
        space->checkpoint = space->applied;
        space->checkpoint_epoch = space->applied_epoch;
        space->checkpoint_digest = sk_space_digest(space);
    } else {
        space->all->layout_changed = true;
    }
}

bool sk_space_execute(sk_space *space, const sk_effect *effect, sk_applied *out)
{
    const sk_envelope *envelope = out->envelope;
    bool has_origin = envelope->flags & SK_ENVELOPE_ORIGIN;
    out->gap = false;
    out->reply = (sk_slice){0};
    if (has_origin) {
        if (space->protocol->failover_may_lose) sk_dedup_skip_lost(&space->dedup, envelope);
        enum sk_dedup_verdict verdict = sk_dedup_judge(&space->dedup, envelope, &out->reply);
        if (verdict == SK_DEDUP_GAP && sk_gaps_of(space->machine).count) { // its origin may have outlived lost readings
            sk_dedup_skip_lost(&space->dedup, envelope);
            verdict = sk_dedup_judge(&space->dedup, envelope, &out->reply);
        }
        switch (verdict) {
        case SK_DEDUP_EXECUTE: break;
        case SK_DEDUP_REPEAT: space->repeats++; return true;
        case SK_DEDUP_GAP:
            space->gaps++;
            out->gap = true;
            return true;
        default: return false;
        }
    }
    sk_buffer_reset(&space->reply, SK_SPACE_SCRATCH_KEPT);
    if (envelope->flags & SK_ENVELOPE_CONTROL) {
        obey(space, envelope);
    } else if (envelope->command.size) {
        run_command(space, effect, envelope);
    } else {
        space->machine->ops->advance(space->machine, space->clock.applied_ms);
    }
    if (!has_origin) return false;
    out->reply = sk_buffer_slice(&space->reply);
    sk_dedup_executed(&space->dedup, envelope, out->reply);
    return true;
}

// An entry that is replayed after a restart wakes blocked clients, but is not news to subscribers.
void sk_space_choose_notices(sk_space *space)
{
    bool wanted = *space->all->listeners > 0 || space->all->overheard;
    bool replayed = space->applied <= space->recovered && space->applied_epoch <= space->recovered_epoch;
    space->machine->notices = wanted && !replayed ? &space->notices : NULL;
    if (wanted && replayed && !space->notices.size)
        sk_notice_add(&space->notices, &(sk_notice){.kind = SK_NOTICE_ALL_KEYS});
}

_Static_assert(SK_GAP_SKIP == 2 * SK_RISK_MAX, "a gap skips what was at risk, and as much again");

static void apply_gap(sk_space *space)
{
    int64_t after_ms = (int64_t)space->clock.applied_ms + space->clock.offset.ms;
    sk_space_choose_notices(space);
    space->gap_at = space->env->now;
    sk_gap_apply(space->machine, after_ms);
    if (space->applied <= space->recovered && space->applied_epoch <= space->recovered_epoch) return; // a replay
    sk_log(space->env->sink, SK_LOG_WARN,
           "msg=\"possible gap: readings that no disk had yet may be lost\" space=%s after_ms=%lld", space->name,
           (long long)after_ms);
}

bool sk_space_apply(sk_space *space, const sk_effect *effect, const sk_envelope *envelope, sk_applied *out)
{
    // A leaderless replica may skip positions: after recovery one effect stands for its whole log.
    SK_ASSERT(effect->apply.position == space->applied + 1 ||
              (space->protocol->leaderless && effect->apply.position > space->applied));
    space->applied = effect->apply.position;
    space->applied_epoch = effect->apply.epoch;
    space->applies++;
    if (space->id == SK_SPACE_SYSTEM) space->all->status_changed = true;
    if (!effect->apply.payload.size) return false;
    if (space->protocol->commits_from_memory && sk_is_gap_entry(effect->apply.payload)) {
        apply_gap(space);
        return false;
    }
    out->envelope = envelope;
    if (!envelope) {
        sk_log(space->env->sink, SK_LOG_ERROR, "msg=\"unreadable entry skipped\" space=%s position=%llu", space->name,
               (unsigned long long)space->applied);
        return false;
    }
    sk_space_choose_notices(space);
    sk_time_period leap = {0};
    sk_time_fall fall = {0};
    if (sk_timekeeper_may_leap(space, envelope)) {
        leap = sk_timekeeper_leap_of(space, envelope);
        fall = sk_other_times_fall_of(space, envelope);
    }
    sk_space_clock_apply(&space->clock, space->applied, space->applied_epoch, out->envelope);
    if (!leap.to_ms && !fall.wrong_ms && !envelope->lead_ms) return sk_space_execute(space, effect, out);
    // The entry's own readings have the new time already. But nothing may change between a rehearsal and its entry.
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    bool is_first = leap.to_ms && !sk_space_is_long(space, envelope) && !(envelope->flags & SK_ENVELOPE_CONTROL);
    if (is_first) sk_time_note_leap(keyspace, leap);
    bool has_reply = sk_space_execute(space, effect, out);
    if (leap.to_ms && !is_first) sk_time_note_leap(keyspace, leap);
    if (fall.wrong_ms) sk_time_note_fall(keyspace, fall.stored_ms, fall.wrong_ms, fall.true_ms);
    if (envelope->lead_ms) sk_timekeeper_note_lead(space, envelope->lead_ms);
    return has_reply;
}
