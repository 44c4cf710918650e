#include "site/series/state/policy_changes.h"

#include "redis/keyspace/collection.h"
#include "redis/keyspace/trash.h"
#include "resp/pairs.h"
#include "site/series/state/index.h"
#include "site/series/state/policy_loss.h"
#include "site/series/state/stored_selector.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

// ---- The policy itself ----

static sk_slice row_of(const sk_keyspace *keyspace, sk_slice name)
{
    sk_value row;
    return sk_series_row_get(keyspace, SK_SERIES_ROW_POLICY, name, &row) ? row.bytes : (sk_slice){0};
}

void sk_policy_change(sk_keyspace *keyspace, const sk_series_policy *policy, bool prunes, uint64_t wall_ms)
{
    sk_slice name = sk_series_policy_name(policy);
    sk_buffer detail = {0};
    sk_write_sized(&detail, row_of(keyspace, name));
    sk_downsample_set(keyspace, policy, prunes, wall_ms);
    sk_write_sized(&detail, row_of(keyspace, name));
    if (keyspace->index.postings.count || sk_trash_copies(keyspace)->count)
        (void)sk_deletion_begin(keyspace, SK_BY_POLICY, name, sk_buffer_slice(&detail));
    sk_buffer_deinit(&detail);
}

bool sk_policy_change_undo(sk_keyspace *keyspace, uint64_t id)
{
    sk_deletion deletion;
    if (!sk_deletion_get(keyspace, id, &deletion)) return false;
    sk_reader in = sk_reader_make(deletion.detail);
    sk_slice former = sk_read_sized(&in), given = sk_read_sized(&in), present = row_of(keyspace, deletion.subject);
    if (!sk_slice_equal(present, given)) return !present.size || sk_slice_equal(present, former);
    sk_downsample_drop(keyspace, deletion.subject);
    if (former.size) sk_series_row_put(keyspace, SK_SERIES_ROW_POLICY, deletion.subject, former, deletion.copies);
    return true;
}

void sk_policy_follow_labels(sk_keyspace *keyspace, sk_slice key, sk_slice labels, sk_slice former, uint64_t wall_ms)
{
    sk_series_policy policy;
    sk_deletion open;
    if (!sk_series_policy_of(keyspace, key, labels, &policy)) return;
    sk_slice name = sk_series_policy_name(&policy), match = sk_series_policy_match(name);
    if (!match.size || sk_stored_selector_matches(match, (sk_device_labels){0}, key, former, &keyspace->machine.work))
        return;
    if (!sk_deletion_find_open(keyspace, SK_BY_POLICY, name, &open) || open.began_ms != keyspace->clock_ms) {
        sk_buffer unchanged = {0};
        sk_write_sized(&unchanged, row_of(keyspace, name));
        sk_write_sized(&unchanged, row_of(keyspace, name));
        (void)sk_deletion_begin(keyspace, SK_BY_POLICY, name, sk_buffer_slice(&unchanged));
        sk_buffer_deinit(&unchanged);
    }
    sk_downsample_review(keyspace, key, wall_ms);
}

// ---- Previews ----

// The policy is given to a fork, so that it competes with the others as it would.
void sk_policy_change_preview(sk_command_call *call, const sk_series_policy *policy, bool prunes, uint64_t wall_ms)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    sk_series_search search;
    sk_filter filter;
    uint64_t found = 0, losing = 0, samples = 0, buckets = 0;
    if (!sk_collection_allows(call, sk_series_total(&store))) return;
    sk_keyspace *fork = sk_keyspace_fork(call->keyspace, NULL);
    sk_series_policy_put(fork, policy);
    (void)sk_series_policy_selector(sk_series_policy_name(policy), &(sk_slice){0}, &filter);
    for (sk_series_search_begin(&search, &store, &filter, NULL); sk_series_search_next(&search);) {
        sk_keyspace_pace(call->keyspace, 64);
        sk_series_policy given;
        bool is_pruned = prunes;
        if (!search.matches || !sk_downsample_reaches(fork, sk_series_policy_name(policy), &search, &given, &is_pruned))
            continue;
        sk_policy_loss loss = sk_policy_loss_count(&store, search.key, &search.series, &given, is_pruned, wall_ms);
        samples += loss.samples;
        buckets += loss.buckets;
        found++;
        losing += loss.samples || loss.buckets;
    }
    fork->machine.ops->close(&fork->machine);
    sk_reply_map(&call->reply, 4);
    sk_pair_integer(&call->reply, "found", found);
    sk_pair_integer(&call->reply, "series", losing);
    sk_pair_integer(&call->reply, "samples", samples);
    sk_pair_integer(&call->reply, "buckets", buckets);
}
