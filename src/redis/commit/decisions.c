#include "redis/commit/decisions.h"

static const char changes[] = "decisions", held_until[] = "decisions-held";

static sk_slice coordinator_of(const sk_commit_id *id)
{
    return sk_slice_make(id->bytes, SK_COORDINATOR_SIZE);
}

static bool is_aborted(const sk_keyspace *keyspace, const sk_commit_id *id)
{
    sk_value newest;
    return sk_tree_get(&keyspace->metadata.tables[SK_TABLE_ABORTED], coordinator_of(id), &newest) &&
           sk_slice_compare(sk_commit_id_slice(id), newest.bytes) <= 0;
}

static bool is_held(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, held_until).meta > keyspace->clock_ms;
}

static const char *on_decide(sk_keyspace *keyspace, const sk_commit_step *step)
{
    if (sk_decisions_has(keyspace, &step->id)) return SK_REPLY_COMMITTED;
    if (is_aborted(keyspace, &step->id)) return SK_REPLY_ABORTED;
    if (is_held(keyspace)) return SK_REPLY_LOCKED;
    sk_metadata_put(&keyspace->metadata, SK_TABLE_DECIDED, sk_commit_id_slice(&step->id), step->data, 0);
    sk_metadata_next(&keyspace->metadata, changes, 0);
    return SK_REPLY_COMMITTED;
}

static const char *on_resolve(sk_keyspace *keyspace, const sk_commit_id *id)
{
    if (sk_decisions_has(keyspace, id)) return SK_REPLY_COMMITTED;
    if (!is_aborted(keyspace, id))
        sk_metadata_put(&keyspace->metadata, SK_TABLE_ABORTED, coordinator_of(id), sk_commit_id_slice(id), 0);
    return SK_REPLY_ABORTED;
}

static const char *on_forget(sk_keyspace *keyspace, const sk_commit_id *id)
{
    if (is_held(keyspace)) return SK_REPLY_LOCKED;
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_DECIDED, sk_commit_id_slice(id));
    sk_metadata_next(&keyspace->metadata, changes, 0);
    return SK_REPLY_DONE;
}

static void on_hold(sk_keyspace *keyspace, uint64_t lease_ms, sk_buffer *out)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(held_until), (sk_slice){0},
                    keyspace->clock_ms + lease_ms);
    sk_reply_integer(&(sk_reply){.out = out}, (int64_t)sk_decisions_changes(keyspace));
}

bool sk_decisions_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice bytes, sk_buffer *out)
{
    sk_commit_step step;
    if (!sk_commit_step_read(bytes, &step) || step.kind < SK_STEP_DECIDE) return false;
    keyspace->machine.ops->advance(&keyspace->machine, context->clock_ms);
    if (step.kind == SK_STEP_DECIDE) sk_buffer_append_text(out, on_decide(keyspace, &step));
    else if (step.kind == SK_STEP_RESOLVE) sk_buffer_append_text(out, on_resolve(keyspace, &step.id));
    else if (step.kind == SK_STEP_FORGET) sk_buffer_append_text(out, on_forget(keyspace, &step.id));
    else on_hold(keyspace, step.lease_ms, out);
    return true;
}

uint64_t sk_decisions_changes(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, changes).meta;
}

bool sk_decisions_has(const sk_keyspace *keyspace, const sk_commit_id *id)
{
    return sk_tree_get(&keyspace->metadata.tables[SK_TABLE_DECIDED], sk_commit_id_slice(id), &(sk_value){0});
}

bool sk_decisions_at(const sk_keyspace *keyspace, uint64_t index, sk_commit_id *id, sk_slice *participants)
{
    sk_slice name;
    sk_value value;
    if (!sk_tree_at(&keyspace->metadata.tables[SK_TABLE_DECIDED], index, &name, &value)) return false;
    if (name.size != sizeof id->bytes) return false;
    memcpy(id->bytes, name.data, name.size);
    *participants = value.bytes;
    return true;
}
