// A leaderless space has no single log in which a DROP could take a place. So each node that learns of the DROP closes
// the space, waits until its cached catalogue says so on disk, and then reports in the system space what it holds. The
// report comes after every write that the node answered. If all nodes report no keys, dropping the space loses nothing.
// If the catalogue says that the space is kept, it opens again.
//
//   word/N   the key of node N's report in the system space; varints: heard, drop, keys, digest
#include "node/cluster/cluster.h"

#include <stdio.h>
#include "node/catalogue/catalogue_machine.h"
#include "node/commit/recovery.h"

static const sk_ns change_pause = 50 * SK_MS; // while replicas are still converging
static const sk_ns repeat_pause = 1 * SK_S;   // a report may get lost

enum { KEY_SIZE = 16 };

static sk_slice key_of(sk_node_id id, char text[KEY_SIZE])
{
    snprintf(text, KEY_SIZE, "word/%u", id);
    return sk_slice_text(text);
}

// A node's last applied report; zeros: none.
static sk_drop_report report_of(const sk_cluster *cluster, sk_node_id id)
{
    char key[KEY_SIZE];
    sk_slice bytes;
    sk_drop_report report = {0};
    if (!sk_catalogue_machine_find(cluster->spaces->list[SK_SPACE_SYSTEM]->machine, key_of(id, key), &bytes))
        return report;
    sk_reader reader = sk_reader_make(bytes);
    report.heard = sk_read_varint(&reader);
    report.drop = sk_read_varint(&reader);
    report.keys = sk_read_varint(&reader);
    report.digest = sk_read_varint(&reader);
    return sk_reader_done(&reader) ? report : (sk_drop_report){0};
}

static bool same(const sk_drop_report *a, const sk_drop_report *b)
{
    return a->heard == b->heard && a->drop == b->drop && a->keys == b->keys && a->digest == b->digest;
}

// False: no report is needed, or it cannot be made yet.
static bool report_to_give(const sk_cluster *cluster, sk_drop_report *out)
{
    const sk_catalogue *known = &cluster->spaces->cache.known;
    bool wanted = false;
    if (!sk_catalogue_cache_current(&cluster->spaces->cache)) return false;
    bool dropping = false;
    for (size_t i = 0; i < known->count; i++)
        dropping |= known->records[i].phase == SK_PHASE_DROPPING || known->records[i].phase == SK_PHASE_UNHEARD;
    if (!dropping) return false;
    // Keep the last DROP's part: a client may still wait for its outcome.
    *out = report_of(cluster, cluster->env->identity.node);
    out->heard = known->version;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        wanted |= record->phase == SK_PHASE_UNHEARD;
        const sk_space *space = record->phase == SK_PHASE_DROPPING ? sk_spaces_find(cluster->spaces, record->id) : NULL;
        if (!space || !space->closed_for || space->status.loading) continue;
        // A write that is still under way may yet be answered.
        if (space->kind->answers_late && !sk_pending_is_empty(&sk_engine_of(space)->pending)) continue;
        out->drop = space->closed_for;
        out->keys = space->kind->facts(space->machine).keys + sk_commit_unfinished(space);
        out->digest = space->machine->ops->digest(space->machine);
        wanted = true;
    }
    return wanted;
}

void sk_drop_reports_turn(sk_cluster *cluster)
{
    sk_drop_report report, said;
    cluster->report_again_at = SK_NEVER;
    if (!report_to_give(cluster, &report)) return;
    said = report_of(cluster, cluster->env->identity.node);
    if (same(&report, &said)) return;
    sk_ns pause = same(&report, &cluster->report) ? repeat_pause : change_pause;
    if (cluster->reported_at && cluster->env->now < cluster->reported_at + pause) {
        cluster->report_again_at = cluster->reported_at + pause;
        return;
    }
    cluster->report = report;
    cluster->reported_at = cluster->env->now;
    cluster->report_again_at = cluster->env->now + repeat_pause;
    char key[KEY_SIZE];
    sk_buffer value = {0};
    sk_write_varint(&value, report.heard);
    sk_write_varint(&value, report.drop);
    sk_write_varint(&value, report.keys);
    sk_write_varint(&value, report.digest);
    sk_slice argv[] = {sk_slice_text("SET"), key_of(cluster->env->identity.node, key), sk_buffer_slice(&value)};
    sk_engine_submit(sk_engine_of(cluster->spaces->list[SK_SPACE_SYSTEM]), NULL, 0, 2, false, 3, argv);
    sk_buffer_deinit(&value);
}

sk_drop_reports sk_drop_reports_of(const sk_cluster *cluster, uint64_t drop)
{
    sk_drop_reports reports = {.alike = true};
    uint64_t digest = 0;
    bool any = false;
    for (uint32_t i = 0; i < cluster->members->count; i++) {
        sk_node_id id = cluster->members->list[i].id;
        if (sk_members_is_witness(cluster->members, id)) continue;
        sk_drop_report report = report_of(cluster, id);
        if (report.drop != drop) {
            if (!reports.missing) reports.missing = id;
            continue;
        }
        if (report.keys > reports.keys) reports.keys = report.keys;
        reports.alike &= !any || report.digest == digest;
        digest = report.digest;
        any = true;
    }
    return reports;
}

size_t sk_drop_reports_unheard(const sk_cluster *cluster, uint64_t version, sk_node_id ids[SK_NODES_MAX])
{
    size_t count = 0;
    for (uint32_t i = 0; i < cluster->members->count; i++) {
        sk_node_id id = cluster->members->list[i].id;
        if (!sk_members_is_witness(cluster->members, id) && report_of(cluster, id).heard < version) ids[count++] = id;
    }
    return count;
}

const char *sk_drop_reports_explain(const sk_cluster *cluster, const sk_space_record *record, sk_buffer *out)
{
    sk_node_id ids[SK_NODES_MAX];
    size_t count = sk_drop_reports_unheard(cluster, record->version, ids);
    sk_buffer_append_text(out, "it was dropped");
    for (size_t i = 0; i < count; i++)
        sk_buffer_printf(out, "%s %u", i ? "," : count > 1 ? ", and nodes" : ", and node", ids[i]);
    if (count)
        sk_buffer_printf(out, ", which %s for its keys. " SK_DROP_WARNING,
                         count > 1 ? "are away, still answer" : "is away, still answers");
    sk_buffer_append_byte(out, 0);
    return (const char *)out->data;
}
