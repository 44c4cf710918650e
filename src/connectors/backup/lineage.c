#include "connectors/backup/lineage.h"

#include "base/alloc.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/text.h"
#include "kit/optional.h"
#include "wire/connectors.h"

// ---- The store ----

static void add_tip(sk_ring *all, sk_slice line)
{
    sk_backup_tip next = {0};
    next.prefix_size = sk_backup_name_split(line, &next.parts);
    if (!sk_backup_origin_read(sk_slice_make(line.data, next.prefix_size), &(sk_backup_origin){0})) return;
    memcpy(next.name, line.data, line.size);
    next.oldest = next.parts;
    for (size_t i = 0; i < all->count; i++) {
        sk_backup_tip *one = sk_ring_at(all, i);
        if (one->prefix_size != next.prefix_size || memcmp(one->name, next.name, next.prefix_size) != 0) continue;
        sk_backup_name oldest = one->oldest.number < next.oldest.number ? one->oldest : next.oldest;
        if (next.parts.number > one->parts.number) *one = next;
        one->oldest = oldest;
        return;
    }
    *(sk_backup_tip *)sk_ring_push(all) = next;
}

void sk_backup_tips_read(sk_slice lines, sk_ring *out)
{
    sk_ring_init(out, sizeof(sk_backup_tip));
    for (sk_slice line; sk_text_next_line(&lines, &line, &(size_t){0});) add_tip(out, line);
}

sk_backup_origin sk_backup_tip_origin(const sk_backup_tip *tip)
{
    sk_backup_origin origin = {0};
    bool is_ours = sk_backup_origin_read(sk_slice_make(tip->name, tip->prefix_size), &origin);
    SK_ASSERT(is_ours);
    return origin;
}

// A file of another cluster that cannot be read proves nothing: it may be a stranger's.
static bool is_newer(const sk_backup_lineage *lineage, sk_store *store, const sk_backup_tip *tip)
{
    const sk_connector *connector = store->connector;
    sk_slice own = sk_slice_make(connector->cluster_id, strnlen(connector->cluster_id, SK_BACKUP_CLUSTER_DIGITS));
    sk_backup_origin origin = sk_backup_tip_origin(tip);
    if (!origin.epoch || !sk_slice_equal(origin.connector, sk_slice_text(connector->name))) return false;
    if (sk_slice_equal(origin.cluster, own)) return tip->parts.number > lineage->adopted;
    if (lineage->is_contested) return false;
    if (sk_slice_equal(origin.cluster, sk_slice_text(lineage->parent))) return tip->parts.number > lineage->inherited;
    if (origin.epoch <= lineage->epoch) return false;
    sk_manifest_head head;
    (void)sk_archive_read_head(store, tip->name, &head);
    sk_free(head.packs.list);
    return sk_text_is_among(own, head.ancestors);
}

// `tip` must be newer than the site. A plain restore begins at epoch 1, so its parent's epoch may be higher too.
static bool is_of_successor(const sk_backup_lineage *lineage, const sk_backup_tip *tip)
{
    sk_backup_origin origin = sk_backup_tip_origin(tip);
    return lineage->epoch && origin.epoch > lineage->epoch &&
           !sk_slice_equal(origin.cluster, sk_slice_text(lineage->parent));
}

// A successor's backup is preferred.
static const sk_backup_tip *find_newer(const sk_backup_lineage *lineage, sk_store *store, const sk_ring *tips)
{
    const sk_backup_tip *found = NULL;
    for (size_t i = 0; i < tips->count; i++) {
        const sk_backup_tip *tip = sk_ring_at(tips, i);
        if ((!found || is_of_successor(lineage, tip)) && is_newer(lineage, store, tip)) found = tip;
    }
    return found;
}

// ---- The node ----

static bool hang_up(sk_server *node, sk_store *store)
{
    bool good = !node->code || sk_store_fail(store, true, "%s", node->problem);
    sk_server_deinit(node);
    return good;
}

static void read_lineage(sk_backup_lineage *lineage, const sk_resp_value *reply)
{
    lineage->epoch = (uint32_t)sk_min((uint64_t)sk_resp_field(reply, "epoch")->integer, SK_BACKUP_EPOCH_MAX);
    lineage->adopted = (uint64_t)sk_resp_field(reply, "adopted")->integer;
    lineage->position = (uint64_t)sk_resp_field(reply, "position")->integer;
    lineage->is_contested = sk_resp_field(reply, "contested")->integer;
    lineage->inherited = (uint64_t)sk_resp_field(reply, "inherited")->integer;
    sk_slice rest = sk_resp_field(reply, "ancestors")->text, id = sk_resp_field(reply, "parent")->text;
    if (id.size >= SK_BACKUP_CLUSTER_DIGITS) memcpy(lineage->parent, id.data, SK_BACKUP_CLUSTER_DIGITS);
    for (size_t at = 0;
         at < sizeof lineage->ancestors && sk_text_next(&rest, ',', &id) && id.size >= SK_BACKUP_CLUSTER_DIGITS;
         at += SK_BACKUP_CLUSTER_DIGITS + 1) {
        if (at) lineage->ancestors[at - 1] = ' ';
        memcpy(lineage->ancestors + at, id.data, SK_BACKUP_CLUSTER_DIGITS);
    }
}

static bool ask_node(sk_backup_lineage *lineage, sk_store *store, bool catches_up)
{
    sk_server node;
    sk_server_init_node(&node, NULL, &store->connector->node, 0);
    *lineage = (sk_backup_lineage){0};
    if (catches_up) (void)sk_server_ask(&node, (const char *const[]){"BACKUP", "SYNC", "system", NULL});
    if (!node.code && sk_server_has_level(&node, SK_LEVEL_6) &&
        !sk_server_ask(&node, (const char *const[]){"BACKUP", "LINEAGE", store->connector->name, NULL}))
        read_lineage(lineage, node.reply);
    // A pinned connector starts with what its runner remembers, which may be from before a recovery or a restore.
    if (lineage->epoch &&
        !sk_text_begins(sk_resp_field(node.reply, "cluster")->text, sk_slice_text(store->connector->cluster_id)))
        sk_server_fail(&node, SK_EXIT_TRY_LATER, sk_slice_text("its node belongs to another cluster now"));
    return hang_up(&node, store);
}

// A node that merely lags looks behind too. Catching up needs a majority, so that is tried only then.
bool sk_backup_lineage_judge(sk_backup_lineage *lineage, sk_store *store, sk_slice lines)
{
    sk_ring tips;
    sk_backup_tips_read(lines, &tips);
    bool good = ask_node(lineage, store, false);
    const sk_backup_tip *newer = good ? find_newer(lineage, store, &tips) : NULL;
    if (newer) good = ask_node(lineage, store, true);
    if (newer && good) newer = find_newer(lineage, store, &tips);
    lineage->is_behind = newer;
    if (newer && good)
        good = sk_store_fail(
            store, false,
            "%sthe backups are newer than this site, so it neither saves nor deletes there. Restore %s, or "
            "go on with this older data: skein connector set %s --to ANOTHER-PLACE",
            is_of_successor(lineage, newer) ? SK_BACKUP_SUCCEEDED : "", newer->name, store->connector->name);
    sk_ring_deinit(&tips);
    return good;
}

bool sk_backup_lineage_adopt(sk_backup_lineage *lineage, sk_store *store, uint64_t number)
{
    SK_ASSERT(!lineage->is_behind); // L2
    if (!lineage->epoch || number <= lineage->adopted) return true;
    sk_server node;
    sk_server_init_node(&node, NULL, &store->connector->node, 0);
    (void)sk_server_open(&node);
    sk_server_send(&node, "BACKUP ADOPT %s %u", sk_slice_text(store->connector->name), number);
    sk_server_needed_reply(&node);
    return hang_up(&node, store) && ask_node(lineage, store, false); // for the position behind that entry
}
