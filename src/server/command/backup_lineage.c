// BACKUP ADOPT, LINEAGE and CONNECTOR: what the system space has of one connector and its backups. The two that read
// answer from this node's copy, which BACKUP SYNC brings up to date.
#include "server/command/family.h"

#include "base/words.h"
#include "node/catalogue/backups.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "resp/number.h"

static const sk_keyspace *system_keys(const sk_node *node)
{
    return sk_catalogue_machine_keyspace(node->spaces.list[SK_SPACE_SYSTEM]->machine);
}

static sk_slice cluster_of(const sk_node *node)
{
    return sk_slice_make(node->env.identity.cluster.bytes, SK_CLUSTER_ID_SIZE);
}

// Replies with an error and returns an empty slice if there is no such connector.
static sk_slice named_definition(sk_node_call *call)
{
    sk_slice all[SK_CONNECTORS_MAX];
    for (size_t i = 0, count = sk_connectors_get(system_keys(call->node), all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "name"), call->argv[2])) return all[i];
    }
    sk_reply_error(&call->reply, "ERR there is no such connector");
    return (sk_slice){0};
}

// It is a word of BACKUP, since the right to that reads these secrets anyway, and the right to CONNECTOR does not.
void sk_node_run_backup_connector(sk_node_call *call)
{
    sk_slice definition = named_definition(call);
    if (definition.size) sk_reply_bulk(&call->reply, definition);
}

void sk_node_run_backup_adopt(sk_node_call *call)
{
    int64_t number;
    const sk_slice entry[] = {call->argv[0], call->argv[1], call->argv[2], call->argv[3], cluster_of(call->node)};
    if (!sk_number_parse(call->argv[3], &number) || number < 1 || number > INT32_MAX)
        sk_reply_error(&call->reply, "ERR a backup's number is from 1 to 2147483647, without zeros in front");
    else if (named_definition(call).size) sk_call_submit_to_system(call, sizeof entry / sizeof *entry, entry);
}

static void reply_lineage(const sk_node *node, sk_reply *reply)
{
    const sk_ancestry *ancestry = &sk_lineage_past(&node->cluster.lineage)->ancestry;
    sk_buffer ids = {0};
    sk_text_append_hex(&ids, node->env.identity.cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_reply_text(reply, "cluster");
    sk_reply_bulk(reply, sk_buffer_slice(&ids));
    sk_buffer_clear(&ids);
    for (uint32_t i = 0; i < ancestry->count; i++) {
        if (i) sk_buffer_append_byte(&ids, ',');
        sk_text_append_hex(&ids, ancestry->list[i].cluster.bytes, SK_CLUSTER_ID_SIZE);
    }
    sk_pair_integer(reply, "epoch", (uint64_t)ancestry->successions + 1);
    sk_reply_text(reply, "ancestors");
    sk_reply_bulk(reply, sk_buffer_slice(&ids));
    enum sk_standing standing = node->members.standing;
    sk_pair_integer(reply, "contested", standing == SK_STANDING_CONTESTED || standing == SK_STANDING_RETIRED);
    sk_buffer_deinit(&ids);
}

static void reply_parent(const sk_node *node, sk_slice connector, sk_reply *reply)
{
    sk_slice parent;
    sk_buffer id = {0};
    uint64_t number = sk_backups_record(system_keys(node), connector, &parent);
    if (!sk_slice_equal(parent, cluster_of(node))) sk_text_append_hex(&id, parent.data, parent.size);
    sk_pair_bytes(reply, "parent", sk_buffer_slice(&id));
    sk_pair_integer(reply, "inherited", id.size ? number : 0);
    sk_buffer_deinit(&id);
}

void sk_node_run_backup_lineage(sk_node_call *call)
{
    const sk_node *node = call->node;
    if (!sk_call_names_connector(call)) return;
    if (node->cluster.lineage.record.loss_boot) {
        sk_reply_error(&call->reply, "TRYAGAIN this node has lost data, and has not yet recorded that");
        return;
    }
    sk_reply_map(&call->reply, 8);
    sk_pair_integer(&call->reply, "position", node->spaces.list[SK_SPACE_SYSTEM]->applied);
    sk_pair_integer(&call->reply, "adopted", sk_backups_adopted(system_keys(node), call->argv[2], cluster_of(node)));
    reply_lineage(node, &call->reply);
    reply_parent(node, call->argv[2], &call->reply);
}
