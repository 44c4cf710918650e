// BACKUP: hands a backup to a client, piece by piece (backup/export.h).
#include "server/command/family.h"

#include "acl/generation_list.h"
#include "base/alloc.h"
#include "base/words.h"
#include "crypto/box.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/client/wait.h"
#include "node/engine/byzantine.h"
#include "node/history/history.h"
#include "redis/commit/decisions.h"
#include "resp/number.h"
#include "site/registry/node/login_list.h"

static const sk_ns reader_patience = 60 * SK_S;

static sk_space *named_space(sk_node_call *call)
{
    const sk_spaces *spaces = &call->node->spaces;
    for (size_t i = 0; i < spaces->count; i++) {
        if (!spaces->list[i]->closing && sk_slice_equal(call->argv[2], sk_slice_text(spaces->list[i]->name)))
            return spaces->list[i];
    }
    sk_reply_error(&call->reply, "ERR no such space");
    return NULL;
}

static bool refuses_as_witness(sk_node_call *call)
{
    if (!call->node->env.identity.witness) return false;
    sk_reply_error(&call->reply, "ERR a witness has no data: ask another node");
    return true;
}

static bool lacks_copy(sk_node_call *call, const sk_space *space)
{
    if (!space->status.remote && !sk_facts_of_space(call->node, space->index, false).outsider) return false;
    sk_reply_errorf(&call->reply, "ERR this node has no copy of space '%s': ask a node that has one, or use --without",
                    space->name);
    return true;
}

// The key comes from the definition and not from the caller, who could otherwise name its own.
void sk_node_run_backup_authority(sk_node_call *call)
{
    sk_node_host *host = call->node->env.host;
    const sk_keyspace *system = sk_catalogue_machine_keyspace(call->node->spaces.list[SK_SPACE_SYSTEM]->machine);
    sk_slice all[SK_CONNECTORS_MAX], recipient = sk_slice_text("");
    for (size_t i = 0, count = sk_connectors_get(system, all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "name"), call->argv[2]))
            recipient = sk_connectors_field(all[i], SK_BACKUP_RECIPIENT);
    }
    uint8_t key[SK_BOX_KEY_SIZE];
    sk_buffer box = {0};
    bool can_seal = host->ops->seal_authority && sk_text_read_hex(recipient, key, sizeof key);
    sk_reply_map(&call->reply, 4);
    sk_pair_integer(&call->reply, "tls", sk_node_host_tls(host).on);
    sk_pair_integer(&call->reply, "version", can_seal ? host->ops->seal_authority(host, key, &box) : 0);
    sk_reply_text(&call->reply, "recipient");
    sk_reply_bulk(&call->reply, recipient);
    sk_reply_text(&call->reply, "box");
    sk_reply_bulk(&call->reply, sk_buffer_slice(&box));
    sk_buffer_deinit(&box);
}

// It also tells the node that the reader of a backup is still there, while a slow link holds that reader up.
void sk_node_run_backup_sync(sk_node_call *call)
{
    if (call->node->backup.client == call->client->id)
        call->node->backup.expires = call->node->env.now + reader_patience;
    if (refuses_as_witness(call)) return;
    sk_space *space = named_space(call);
    const sk_slice read = sk_slice_text("DBSIZE");
    if (!space || lacks_copy(call, space)) return;
    if (sk_byzantine_lacks_key(sk_engine_of(space))) // waiting does not help, so the reader asks another member
        sk_reply_errorf(&call->reply, "ERR this node lacks its signing key for space '%s': see --stale and --without",
                        space->name);
    else if (space->protocol->refuses.linearizable_reads)
        sk_reply_integer(&call->reply, (int64_t)space->kind->facts(space->machine).keys);
    else if (space->kind->transient) sk_reply_integer(&call->reply, 0); // its image is empty
    else sk_call_read(call, space, 1, &read);
}

// In a cluster that has never committed across spaces, a backup writes nothing.
void sk_node_run_backup_hold(sk_node_call *call)
{
    sk_space *system = call->node->spaces.list[SK_SPACE_SYSTEM];
    int64_t lease_ms;
    if (!sk_number_parse(call->argv[2], &lease_ms) || lease_ms < 0 || lease_ms > SK_STEP_LEASE_MS_MAX) {
        sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
    } else if (!sk_decisions_changes(sk_catalogue_machine_keyspace(system->machine))) {
        sk_reply_integer(&call->reply, 0);
    } else {
        sk_buffer step = {0};
        sk_commit_step_write(&step, &(sk_commit_step){.kind = SK_STEP_HOLD, .lease_ms = (uint64_t)lease_ms});
        call->deferred = true;
        sk_engine_submit_encoded(sk_engine_of(system), call->client, call->slot, 2, sk_buffer_slice(&step));
        sk_buffer_deinit(&step);
    }
}

static bool has_opened_all(const sk_spaces *spaces)
{
    const sk_catalogue *known = &spaces->cache.known;
    for (size_t i = 0; i < known->count; i++) {
        if (sk_space_record_is_open(&known->records[i]) && !sk_spaces_find(spaces, known->records[i].id)) return false;
    }
    return !sk_catalogue_cache_lost(&spaces->cache);
}

static bool is_loaded(const sk_space *space)
{
    if (sk_space_is_loading(space) || space->status.recovering) return false;
    if (space->status.leader) return true;
    if (sk_engine_of(space)->byzantine && !space->applied) return false; // it has never run here
    return space->applied >= space->recovered;
}

// A backup must not leave out a chosen space, or a part of one. The state of the others does not matter.
static bool lacks_data(sk_node_call *call, sk_backup_choice choice)
{
    const sk_spaces *spaces = &call->node->spaces;
    if (!has_opened_all(spaces)) {
        sk_reply_error(&call->reply, "LOADING this node has not loaded all data yet: ask another, or try again");
        return true;
    }
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (space->closing || !sk_backup_includes(choice, sk_slice_text(space->name))) continue;
        if (lacks_copy(call, space)) return true;
        if (is_loaded(space)) continue;
        sk_reply_errorf(&call->reply, "LOADING this node has not loaded space '%s' yet: ask another, or try again%s",
                        space->name,
                        space->status.leader ? ""
                                             : ". After a start that needs a majority. Without one, stop the node, "
                                               "copy its directory, and use skein recover");
        return true;
    }
    return false;
}

// BACKUP LOGINS stamp
void sk_node_run_backup_logins(sk_node_call *call)
{
    sk_node *node = call->node;
    int64_t stamp;
    if (refuses_as_witness(call) || lacks_data(call, (sk_backup_choice){.only = sk_slice_text("default")})) return;
    if (!sk_number_parse(call->argv[2], &stamp)) {
        sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
    } else if ((uint64_t)stamp == sk_logins_stamp(&node->devices, &node->users.table)) {
        sk_reply_null(&call->reply);
    } else {
        sk_buffer ids = {0};
        sk_login_list(&node->users.table, node->broker.keyspace, &ids);
        sk_reply_map(&call->reply, 7);
        sk_pair_integer(&call->reply, "stamp", sk_logins_stamp(&node->devices, &node->users.table));
        sk_pair_integer(&call->reply, "users", node->users.table.version);
        sk_pair_integer(&call->reply, "term", node->broker.home->applied_epoch);
        sk_pair_integer(&call->reply, "position", node->broker.home->applied);
        sk_pair_integer(&call->reply, "generation", sk_user_table_ended_generation(&node->users.table));
        sk_pair_integer(&call->reply, "damage", node->cluster.lineage.record.damage_boot);
        sk_pair_bytes(&call->reply, "ids", sk_buffer_slice(&ids));
        sk_buffer_deinit(&ids);
    }
}

static void reply_piece(sk_node *node, sk_reply *reply, const sk_buffer *piece, bool more)
{
    node->backup.expires = node->env.now + reader_patience;
    sk_reply_array(reply, node->backup.lacks_history ? 3 : 2);
    sk_reply_bulk(reply, sk_buffer_slice(piece));
    sk_reply_integer(reply, more);
    if (node->backup.lacks_history) sk_reply_integer(reply, 1);
}

// A node serves one backup at a time, and BEGIN ends the one before it. A reader that can wait asks here first.
void sk_node_run_backup_reserve(sk_node_call *call)
{
    sk_node *node = call->node;
    sk_export *backup = &node->backup;
    bool is_own = backup->client == call->client->id;
    bool is_taken = !is_own && node->env.now < backup->expires && sk_clients_find(call->client->all, backup->client);
    if (!is_taken) {
        if (!is_own) sk_export_end(backup);
        backup->client = call->client->id;
        backup->expires = node->env.now + reader_patience;
    }
    sk_reply_integer(&call->reply, !is_taken);
}

void sk_node_run_backup_begin(sk_node_call *call)
{
    sk_node *node = call->node;
    sk_backup_choice choice = {0};
    if (refuses_as_witness(call)) return;
    if (call->argc == 3) choice.only = call->argv[2];
    if (call->argc == 4) choice.without = call->argv[3];
    if (call->argc > 4 || (call->argc == 4 && !sk_slice_equal_nocase(call->argv[2], "without"))) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (node->backup.spaces && node->backup.overtaken == call->client->id) {
        sk_reply_error(&call->reply, "ERR another backup has begun since this one was reserved");
    } else if (!lacks_data(call, choice) && (call->argc != 3 || named_space(call))) {
        sk_buffer piece = {0};
        uint64_t reserver = node->backup.spaces ? node->backup.overtaken : node->backup.client;
        sk_export_begin(&node->backup, &node->spaces, choice, &piece);
        node->backup.client = call->client->id;
        node->backup.overtaken = reserver == call->client->id ? 0 : reserver;
        reply_piece(node, &call->reply, &piece, true);
        sk_buffer_deinit(&piece);
    }
}

static bool has_backup(const sk_node *node, const sk_client *client, sk_reply *reply)
{
    if (node->backup.spaces && node->backup.client == client->id) return true;
    sk_reply_error(reply, "ERR this connection has no backup: another has begun, or it was idle for a minute");
    return false;
}

void sk_node_run_backup_partial(sk_node_call *call)
{
    if (!has_backup(call->node, call->client, &call->reply)) return;
    call->node->backup.may_lack_history = true;
    sk_reply_simple(&call->reply, "OK");
}

void sk_node_run_backup_sources(sk_node_call *call)
{
    const sk_node *node = call->node;
    sk_tls_facts tls = sk_node_host_tls(node->env.host);
    bool is_damaged = false;
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_history *history = node->spaces.list[i]->closing ? NULL : sk_engine_of(node->spaces.list[i])->history;
        is_damaged |= history && sk_history_is_damaged(history);
    }
    sk_reply_map(&call->reply, 3);
    sk_pair_integer(&call->reply, "damaged", is_damaged);
    sk_pair_text(&call->reply, "authority", tls.on ? tls.authority : "");
    sk_reply_text(&call->reply, "peers");
    sk_reply_array(&call->reply, sk_members_linked(&node->members));
    for (size_t i = 0; i < node->members.peer_count; i++) {
        if (node->members.peers[i].linked) sk_reply_text(&call->reply, node->members.peers[i].client_address);
    }
}

// False: nothing was replied, since history is being read.
static bool reply_next(sk_node *node, const sk_client *client, sk_reply *reply)
{
    sk_export *backup = &node->backup;
    if (!has_backup(node, client, reply)) return true;
    sk_buffer piece = {0};
    int result = sk_export_next(backup, &piece);
    if (result == SK_EAGAIN) return false;
    if (result == SK_EIO) sk_reply_errorf(reply, "%.*s", (int)piece.size, (const char *)piece.data);
    else if (result < 0) sk_reply_error(reply, "TRYAGAIN a space was dropped during the backup");
    else reply_piece(node, reply, &piece, result);
    if (result <= 0) sk_export_end(backup);
    sk_buffer_deinit(&piece);
    return true;
}

typedef struct piece_wait {
    sk_wait wait;
    sk_node *node;
} piece_wait;

static enum sk_wait_result poll_piece(sk_wait *wait, sk_reply *reply, bool late)
{
    return reply_next(SK_CONTAINER(wait, piece_wait, wait)->node, wait->client, reply) ? SK_WAIT_DONE : SK_WAIT_ON;
}

static void close_piece(sk_wait *wait)
{
    sk_free(SK_CONTAINER(wait, piece_wait, wait));
}

void sk_node_run_backup_next(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_piece, .close = close_piece};
    if (reply_next(call->node, call->client, &call->reply)) return;
    piece_wait *waiting = sk_alloc_zeroed(sizeof *waiting);
    waiting->node = call->node;
    sk_wait_init(&waiting->wait, &ops, SK_WAIT_TURNS, SK_NEVER); // the disk's answer brings a turn
    sk_wait_begin(&waiting->wait, call->client, call->slot);
}
