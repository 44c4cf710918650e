// What the key space tells its uplinks, so that no unsent record goes without being counted (U1 in table.h).
#include "base/alloc.h"
#include "redis/keyspace/collection.h"
#include "redis/keyspace/gap.h"
#include "redis/part.h"
#include "site/uplinks/state/aside.h"
#include "site/uplinks/state/claim.h"
#include "site/uplinks/state/deletions.h"
#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/resend.h"
#include "site/uplinks/state/side_rows.h"
#include "site/uplinks/state/series.h"
#include "site/uplinks/state/shortcut.h"
#include "site/uplinks/state/source.h"
#include "site/uplinks/state/tombstones.h"

extern const sk_uplink_source_ops sk_uplink_stream, sk_uplink_series;

const sk_uplink_source_ops *sk_uplink_source_of(const sk_uplink *uplink)
{
    return uplink->kind == SK_UPLINK_STREAM ? &sk_uplink_stream : &sk_uplink_series;
}

static void series_event(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->kind == SK_SERIES_UNREADABLE) return;
    if (event->kind == SK_SERIES_DROPPING) {
        sk_uplinks_settle(keyspace);
        sk_aside_series_goes(keyspace, event->key);
        sk_tombstones_put(keyspace, event->key, event->series);
        sk_side_rows_leave(keyspace, event->key);
    }
    sk_uplinks_series_event(keyspace, event);
    if (event->kind == SK_SERIES_APPEARED) sk_tombstones_inherit(keyspace, event->key, event->series);
}

static void reselect(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_uplinks_settle(keyspace);
    sk_uplinks_reselect(keyspace, key, series, wall_ms);
}

static void redescribe(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_uplinks_settle(keyspace);
    sk_uplinks_redescribed(keyspace, key, series, wall_ms);
}

// It travels as a field of the description.
static void deleted(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                    uint64_t wall_ms)
{
    redescribe(keyspace, key, series, wall_ms);
    sk_uplinks_keep_deletion(keyspace, key, series, period);
}

static void renamed(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series)
{
    sk_side_rows_arrive(keyspace, to, series);
    sk_tombstones_follow_rename(keyspace, from, to, series);
    sk_uplinks_renamed(keyspace, from, to, series);
}

static bool forwards(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (uplink.kind == SK_UPLINK_SERIES && sk_uplink_selects(keyspace, &uplink, key, series)) return true;
    }
    return false;
}

static void stream_changes(sk_keyspace *keyspace, sk_slice key, const sk_branch *gone, bool stays)
{
    if (gone)
        sk_uplinks_entries_leave(keyspace, key, gone, sk_stream_entries(gone, SK_STREAM_ID_MIN, SK_STREAM_ID_MAX));
    if (gone) sk_uplinks_stream_rewinds(keyspace, key, SK_STREAM_ID_MIN);
    if (stays) sk_uplinks_stream_changed(keyspace, key);
}

// Clearing the table drops the rows of series in one step.
static void flush(sk_keyspace *keyspace)
{
    sk_uplink *all = sk_alloc(SK_UPLINKS_MAX * sizeof *all), *end = all;
    for (; end < all + SK_UPLINKS_MAX && sk_uplink_at(keyspace, (size_t)(end - all), end); end++)
        sk_uplink_lose(end, sk_uplink_source_of(end)->backlog(keyspace, end).depth);
    sk_tombstones_flush(keyspace);
    for (sk_uplink *uplink = all; uplink < end; uplink++) {
        uplink->last = SK_STREAM_ID_MIN;
        uplink->depth = 0;
        uplink->epoch++;
        uplink->serial++;
        sk_uplink_put(keyspace, uplink);
    }
    sk_free(all);
}

static bool has_prefix(const sk_keyspace *keyspace, sk_slice prefix)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (sk_uplink_has_prefix(&uplink, prefix)) return true;
    }
    return false;
}

// CREATE, DROP, RESEND, RETRY and FORGET look at every series, and may read a file for each that has some.
static bool is_long(const sk_keyspace *keyspace, const sk_request *request)
{
    return keyspace->index.postings.count > SK_COLLECTION_STEPS_MAX / 4 || keyspace->history.paged;
}

// If it is lost, the batch is sent again.
static uint32_t weigh(const sk_keyspace *keyspace, const sk_request *request)
{
    return !strcmp(request->command->name, "uplink|ack");
}

// A cursor from before the gap may name records that are lost, and must not confirm those that take their place.
static void gap(sk_keyspace *keyspace)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        uplink.serial += SK_GAP_SKIP;
        sk_uplink_put(keyspace, &uplink);
    }
}

// Samples may have waited for the time to be confirmed.
static void outage_ends(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) sk_uplink_announce(keyspace, &uplink);
}

// Without ACK a connector would send its first record again and again, and no later alarm.
static const char *const deleting[] = {"uplink|ack", "uplink|drop", NULL};

const sk_part sk_part_uplinks = {.hooks[SK_PART_series] = &(const sk_series_hooks){.hear = series_event,
                                                                                   .settle = sk_uplinks_settle,
                                                                                   .reselect = reselect,
                                                                                   .redescribe = redescribe,
                                                                                   .deleted = deleted,
                                                                                   .rename = renamed,
                                                                                   .forwards = forwards},
                                 .deleting = deleting,
                                 .needs = "one order of all keys",
                                 .blocks_with = "block",
                                 .events = (const sk_event_alias[]){{"uplink|ack", "uplink-ack", NULL}, {0}},
                                 .is_long = is_long,
                                 .makes_room = sk_claim_may_be_set,
                                 .has_prefix = has_prefix,
                                 .flush = flush,
                                 .weigh = weigh,
                                 .gap = gap,
                                 .outage = outage_ends,
                                 .stream_changes = stream_changes,
                                 .entries_leave = sk_uplinks_entries_leave,
                                 .stream_rewinds = sk_uplinks_stream_rewinds};
