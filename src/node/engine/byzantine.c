#include "node/engine/byzantine.h"

#include "base/alloc.h"
#include "node/members/wall.h"
#include "node/space/tentative.h"
#include "node/space/untrusted.h"

enum { BACKLOG_BATCHES_MAX = 16 };

void sk_byzantine_open(sk_engine *engine)
{
    engine->byzantine = sk_alloc_zeroed(sizeof *engine->byzantine);
    engine->byzantine->trust.problem = "this node has not learned the space's genesis yet";
    sk_calls_init(&engine->byzantine->calls);
}

void sk_byzantine_close(sk_engine *engine)
{
    sk_tentative_drop(&engine->space);
    sk_calls_deinit(&engine->byzantine->calls);
    sk_buffer_deinit(&engine->byzantine->state);
    sk_buffer_deinit(&engine->byzantine->batch.bytes);
    sk_free(engine->byzantine);
}

sk_genesis sk_byzantine_genesis(const sk_space_record *record)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    sk_space_options options = sk_space_options_decode(record->options, words);
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    return (sk_genesis){.name = sk_slice_text(record->name),
                        .prefix = record->prefix,
                        .memory_max = record->memory_max,
                        .members = sk_space_option(options, "members"),
                        .signatures = sk_space_option(options, "signatures"),
                        .mined = protocol && protocol->mining,
                        .power = sk_space_option(options, "power"),
                        .confirmations = sk_space_option(options, "confirmations"),
                        .block_ms = sk_space_option(options, "block-ms"),
                        .power_min = sk_space_option(options, "power-min")};
}

const char *sk_byzantine_read_genesis(const sk_env *env, const sk_space_record *record, sk_trust *out)
{
    sk_genesis genesis = sk_byzantine_genesis(record);
    return sk_genesis_open(&genesis, &env->config.signer, env->identity.node, out);
}

bool sk_byzantine_learn_genesis(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_trust *trust = &engine->byzantine->trust;
    const sk_space_record *record = sk_catalogue_by_id(&space->all->cache.known, space->id);
    // A false catalogue must not give a replica the genesis of another protocol.
    if (record && strcmp(record->protocol, space->protocol->name) != 0) return false;
    if (!trust->problem || !record || sk_byzantine_read_genesis(engine->env, record, trust)) return false;
    sk_trust_bind(trust, sk_slice_make(engine->env->identity.cluster.bytes, SK_CLUSTER_ID_SIZE), space->id);
    space->controls.memory_max = record->memory_max;
    space->kind->set_memory_max(space->machine, record->memory_max);
    return true;
}

// A node that is far behind with applying takes no part in ordering more batches, or a liar could fill its memory.
bool sk_byzantine_accepts(const sk_engine *engine, enum sk_frame_kind kind)
{
    if (kind == SK_FRAME_PROTOCOL) return engine->backlog.handed <= engine->space.applied + BACKLOG_BATCHES_MAX;
    return kind == SK_FRAME_SNAPSHOT_OFFER || kind == SK_FRAME_SNAPSHOT_ACCEPT || kind == SK_FRAME_SNAPSHOT_PIECE;
}

// ---- Applying ----

static void apply_request(sk_engine *engine, uint64_t origin, uint64_t index, sk_slice request)
{
    sk_space *space = &engine->space;
    sk_effect seed = {.apply = {.position = space->applied, .epoch = origin * SK_BUNDLE_COUNT_MAX + index}};
    sk_envelope envelope;
    sk_applied applied;
    if (sk_envelope_read(request, &envelope) < 0 || !origin || envelope.origin != origin) return;
    bool own = origin == engine->env->identity.node;
    uint64_t work = space->machine->work;
    sk_tracer *tracer = own ? engine->all->tracer : NULL;
    if (tracer) sk_tracer_commit(tracer, sk_write_id_of(engine, &envelope));
    bool has_result =
        sk_untrusted_execute(space, &engine->byzantine->calls, &engine->byzantine->trust, &seed, &envelope, &applied);
    if (tracer) sk_tracer_applied(tracer, sk_write_id_of(engine, &envelope));
    if (has_result && own) sk_pending_applied(&engine->pending, &applied, false);
    engine->all->ordered_work += space->machine->work - work;
}

void sk_byzantine_resume(sk_engine *engine)
{
    sk_batch_cursor *batch = &engine->byzantine->batch;
    sk_space_choose_notices(&engine->space);
    while ((engine->space.partly_applied = engine->backlog.partial = sk_batch_cursor_find(batch))) {
        if (!sk_engines_have_time(engine->all)) return;
        apply_request(engine, batch->origin, batch->index++, sk_read_sized(&batch->requests));
    }
    if (batch->checkpoint) engine->snapshot_wanted = engine->at_checkpoint = true;
    sk_buffer_reset(&batch->bytes, SK_SPACE_SCRATCH_KEPT);
}

void sk_byzantine_apply(sk_engine *engine, const sk_effect *effect)
{
    sk_byzantine *byzantine = engine->byzantine;
    sk_space *space = &engine->space;
    uint64_t work = space->machine->work;
    sk_batch_cursor *batch = &byzantine->batch;
    sk_buffer_clear(&batch->bytes);
    sk_buffer_append_slice(&batch->bytes, effect->apply.payload);
    uint64_t clock_ms;
    sk_buffer_clear(&byzantine->state);
    sk_buffer_append_slice(&byzantine->state, sk_batch_cursor_open(batch, &clock_ms));
    sk_tentative_drop(space);
    byzantine->proof = effect->apply.after;
    byzantine->advance_again = sk_earlier(byzantine->advance_again, engine->env->now + 5 * SK_MS);
    // The batch itself is an entry that only moves the clock.
    sk_space_apply(space, effect, &(sk_envelope){.clock_ms = clock_ms}, &(sk_applied){0});
    sk_space_clock_restored(&space->clock, space->applied, space->applied); // counts on from here
    sk_calls_expire(&byzantine->calls, space->clock.applied_ms);
    engine->all->ordered_work += space->machine->work - work;
    sk_byzantine_resume(engine);
}

// If the primary neglects this, keys still expire before the next request, reads included.
sk_ns sk_byzantine_expiry(const sk_engine *engine)
{
    const uint64_t day_ms = 24 * 3600 * 1000;
    const sk_space *space = &engine->space;
    uint64_t due_ms = space->machine->ops->next_deadline(space->machine);
    if (due_ms == UINT64_MAX || !sk_space_leads(space) || space->status.why) return SK_NEVER;
    uint64_t now_ms = sk_wall_own_ms(engine->members);
    sk_ns at = engine->env->now + (due_ms <= now_ms ? 0 : sk_earlier(due_ms - now_ms, day_ms) * SK_MS);
    return at > engine->byzantine->advance_again ? at : engine->byzantine->advance_again;
}

// ---- Snapshots ----

void sk_byzantine_write_seats(const sk_engine *engine, sk_buffer *out)
{
    sk_write_sized(out, sk_buffer_slice(&engine->byzantine->state));
    sk_calls_write(&engine->byzantine->calls, out);
}

void sk_byzantine_restored(sk_engine *engine)
{
    sk_byzantine *byzantine = engine->byzantine;
    sk_reader reader = sk_reader_make(sk_buffer_slice(&engine->seats));
    sk_buffer_clear(&byzantine->state);
    sk_buffer_append_slice(&byzantine->state, sk_read_sized(&reader));
    engine->space.partly_applied = engine->backlog.partial = false;
    sk_calls_read(&byzantine->calls, &reader);
    sk_buffer_reset(&engine->seats, 0);
    sk_buffer_append_slice(&engine->seats, sk_buffer_slice(&byzantine->state));
}

sk_digest sk_byzantine_end_digest(sk_digest chunks, const sk_snapshot_info *info)
{
    uint8_t header[8 + 2];
    sk_put_u16(sk_put_u64(header, info->epoch), info->protocol);
    sk_digest_extend(&chunks, sk_slice_make(header, sizeof header));
    return chunks;
}

bool sk_byzantine_is_outsider(const sk_engine *engine)
{
    const sk_trust *trust = engine->byzantine ? &engine->byzantine->trust : NULL;
    return trust && trust->count && sk_trust_index(trust, engine->env->identity.node) == trust->count;
}

// Such a node cannot accept the genesis. Its other faults were refused when the space was made. A restored replica
// gives another reason, since it would not run with the key either.
bool sk_byzantine_lacks_key(const sk_engine *engine)
{
    const sk_trust *trust = engine->byzantine ? &engine->byzantine->trust : NULL;
    return trust && trust->count && trust->problem && !sk_byzantine_is_outsider(engine) &&
           engine->space.protocol->status(engine->space.replica).why == trust->problem;
}
