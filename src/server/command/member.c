// The NODE subcommands that change the members (docs/manual/machines.md). The reply comes when the system space has recorded
// the change. The spaces follow by themselves, and NODE LIST shows how far they are.
#include "server/command/family.h"

#include "base/level.h"
#include "node/client/credential.h"
#include "node/client/rights.h"
#include "node/cluster/voters.h"
#include "node/engine/byzantine.h"
#include "node/members/wall.h"
#include "protocol/quorum.h"
#include "resp/number.h"

enum { SECRET_SIZE_MIN = 32, SECRET_SIZE_MAX = 128, TTL_DEFAULT_S = 3600, TTL_MAX_S = 30 * 24 * 3600 };

static void submit(sk_node_call *call, const sk_member_change *change)
{
    const char *frozen = sk_cluster_members_frozen(&call->node->cluster);
    call->deferred = !frozen;
    if (frozen) sk_reply_error(&call->reply, frozen);
    else sk_cluster_change_members(&call->node->cluster, call->client, call->slot, *change);
}

// This and the next functions reply with an error when they return false.
static bool read_number(sk_node_call *call, size_t at, uint32_t max, uint32_t *out)
{
    int64_t number;
    if (at >= call->argc || !sk_number_parse(call->argv[at], &number) || number < 1 || number > max) {
        sk_reply_errorf(&call->reply, "ERR expected a number from 1 to %u after %.*s", max,
                        SK_CALL_TEXT(call->argv[at - 1]));
        return false;
    }
    *out = (uint32_t)number;
    return true;
}

static bool require(sk_node_call *call, bool condition, const char *error)
{
    if (!condition) sk_reply_error(&call->reply, error);
    return condition;
}

static bool read_secret(sk_node_call *call, sk_join_token *token)
{
    sk_slice secret = call->argv[2];
    bool fits = secret.size >= SECRET_SIZE_MIN && secret.size <= SECRET_SIZE_MAX;
    if (fits) sk_sha256(secret, token->hash);
    return require(call, fits, "ERR a token has 32 to 128 random characters");
}

static bool read_flag(sk_node_call *call, size_t at, const char *name, bool *out)
{
    *out = call->argc == at + 1 && sk_slice_equal_nocase(call->argv[at], name);
    return require(call, *out || call->argc == at, SK_ERR_SYNTAX);
}

// With the tie-break too: the change itself needs the voters that remain.
static bool majority_remains(sk_node_call *call, sk_node_id without)
{
    const sk_members *members = &call->node->members;
    size_t all = 0, sound = 0;
    sk_node_id weak = 0;
    const char *why = NULL;
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (member->id == without || !sk_member_is_voting(member)) continue;
        const char *weakness = sk_voter_weakness(&call->node->health, &call->node->spaces, member->id);
        all++;
        sound += !weakness;
        if (!weakness) continue;
        weak = member->id;
        why = weakness;
    }
    if (!why || sk_quorum_granted(sound, all)) return true;
    sk_reply_errorf(&call->reply,
                    "ERR without node %u only %zu of %zu voters are reachable and sound, which is no majority: node %u "
                    "%s; mend, replace or remove that one first",
                    without, sound, all, weak, why);
    return false;
}

static bool is_not_missed(sk_node_call *call, sk_node_id id)
{
    for (size_t i = 0; i < call->node->spaces.count; i++) {
        const sk_space *space = call->node->spaces.list[i];
        if (!sk_voter_is_missed(&call->node->health, space, id)) continue;
        sk_reply_errorf(&call->reply,
                        "ERR only node %u has the latest writes of space '%s': bring it back, and do not erase its "
                        "disk. If that is lost, see skein help recover",
                        id, space->name);
        return false;
    }
    return true;
}

static bool holds_no_copy(sk_node_call *call, sk_node_id id)
{
    for (size_t i = 0; i < call->node->spaces.count; i++) {
        const sk_space *space = call->node->spaces.list[i];
        const char *why = space->protocol->refuses.members_without_majority;
        if (why && !sk_members_count_voters(&call->node->members, 0, false).majority) {
            sk_reply_errorf(&call->reply,
                            "ERR space '%s' %s: bring the node back, "
                            "start an empty directory under its number, or drop the space",
                            space->name, why);
            return false;
        }
        const char *how = space->protocol->refuses.removal_of_copy;
        if (!how || space->protocol->peer_status(space->replica, id).remote) continue;
        sk_reply_errorf(&call->reply, "ERR that node holds a copy of space '%s': move it first, with SPACE ALTER %s %s",
                        space->name, space->name, how);
        return false;
    }
    return true;
}

static bool is_in_genesis(const sk_node *node, sk_node_id id)
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_byzantine *byzantine = sk_engine_of(node->spaces.list[i])->byzantine;
        if (byzantine && sk_trust_index(&byzantine->trust, id) < byzantine->trust.count) return true;
    }
    return false;
}

// ---- Tokens. From level 6 on, the stored hash includes the token's maker, so that a token ends with that login ----

// The default user is left out, since a new site switches it off.
static void bind_token(sk_join_token *token, const sk_user *maker)
{
    if (!maker || maker->id == SK_USER_DEFAULT) return;
    uint8_t bytes[SK_SHA256_SIZE + 2 * sizeof(uint64_t)];
    memcpy(bytes, token->hash, SK_SHA256_SIZE);
    sk_put_u64(sk_put_u64(bytes + SK_SHA256_SIZE, maker->id), maker->revoked_ms);
    sk_sha256(sk_slice_make(bytes, sizeof bytes), token->hash);
}

// Gives `join` the hash that is stored. NULL: the token is unknown or over, or its maker could no longer make one.
static const sk_join_token *find_token(sk_node *node, sk_member_change *join)
{
    const sk_catalogue *known = &node->spaces.cache.known;
    const sk_user_table *users = &node->spaces.users->table;
    const sk_slice words[] = {sk_slice_text("node"), sk_slice_text("token"), sk_slice_text("")};
    const sk_request making = {&sk_node_command_find_sub(node->commands, "node", words[1])->row, 3, words};
    const sk_join_token given = join->token, *found = sk_join_token_for(&known->members, &known->tokens, join);
    for (const sk_user *user = users->users; !found && user < users->users + users->count; user++) {
        if (!user->on || sk_acl_check(user, &(sk_key_scope){0}, &making).what) continue;
        join->token = given;
        bind_token(&join->token, user);
        found = sk_join_token_for(&known->members, &known->tokens, join);
    }
    return found;
}

// NODE TOKEN secret [TTL seconds] [USES count] [ID number] [REPLACES number] [LEARNER]
void sk_node_run_node_token(sk_node_call *call)
{
    sk_member_change change = {.verb = SK_CHANGE_TOKEN};
    sk_join_token *token = &change.token;
    uint32_t ttl_s = TTL_DEFAULT_S, uses = 1;
    bool ok = read_secret(call, token);
    for (size_t i = 3; ok && i < call->argc; i++) {
        sk_slice word = call->argv[i];
        if (sk_slice_equal_nocase(word, "ttl")) ok = read_number(call, ++i, TTL_MAX_S, &ttl_s);
        else if (sk_slice_equal_nocase(word, "uses")) ok = read_number(call, ++i, SK_NODES_MAX, &uses);
        else if (sk_slice_equal_nocase(word, "id")) ok = read_number(call, ++i, SK_NODE_ID_MAX, &token->node);
        else if (sk_slice_equal_nocase(word, "replaces")) ok = read_number(call, ++i, SK_NODE_ID_MAX, &token->replaces);
        else ok = token->learner = require(call, sk_slice_equal_nocase(word, "learner"), SK_ERR_SYNTAX);
    }
    token->release = token->replaces && !sk_member_is_reachable(call->node, token->replaces);
    ok = ok && require(call, uses == 1 || !(token->node || token->replaces), "ERR a token for one node has one use");
    ok = ok && require(call, !token->replaces || token->node != token->replaces || token->release,
                       "ERR that node is running: stop it first, or give its replacement a new number");
    ok = ok && (!token->replaces || is_not_missed(call, token->replaces));
    ok = ok && (!token->replaces || token->node == token->replaces || holds_no_copy(call, token->replaces));
    ok = ok && require(call, token->node == token->replaces || !is_in_genesis(call->node, token->replaces),
                       "ERR that node is in the genesis of a space: its replacement needs its number and signing key");
    token->uses = (uint8_t)uses;
    if (call->node->env.level >= SK_LEVEL_6) bind_token(token, sk_client_user(call->client));
    token->expires_ms = sk_wall_look(&call->node->members).now_ms + (uint64_t)ttl_s * 1000;
    if (ok) submit(call, &change);
}

// The table stores a hash of the nonce and the token. So neither reading the table nor holding another token lets
// anybody repeat a member's JOIN.
static uint64_t hash_nonce(const sk_join_token *token, sk_slice nonce)
{
    uint8_t both[2 * SK_SHA256_SIZE], hash[SK_SHA256_SIZE];
    memcpy(both, token->hash, SK_SHA256_SIZE);
    sk_sha256(nonce, both + SK_SHA256_SIZE);
    sk_sha256(sk_slice_make(both, sizeof both), hash);
    return sk_get_u64(hash) | 1;
}

static bool has_room(sk_node_call *call, uint64_t free_bytes)
{
    enum { MIB = 1024 * 1024 };
    uint64_t needed = sk_disks_needed_to_join(&call->node->engines);
    if (free_bytes >= needed) return true;
    sk_reply_errorf(&call->reply,
                    "OOM the disk is too small: it has %llu MiB free, and the site's history needs %llu MiB. Use a "
                    "larger disk, or lower history-max",
                    (unsigned long long)(free_bytes / MIB), (unsigned long long)(needed / MIB + 1));
    return false;
}

// NODE JOIN secret nonce address [WITNESS | DISK free-bytes]. It needs no login, so a wrong token must not get as far
// as the log.
void sk_node_run_node_join(sk_node_call *call)
{
    const sk_catalogue *known = &call->node->spaces.cache.known;
    sk_member_change change = {.verb = SK_CHANGE_JOIN, .now_ms = sk_wall_look(&call->node->members).now_ms};
    int64_t free_bytes = 0;
    bool has_disk = call->argc == 7 && sk_slice_equal_nocase(call->argv[5], "disk") &&
                    sk_number_parse(call->argv[6], &free_bytes) && free_bytes >= 0;
    if (!read_secret(call, &change.token) || (!has_disk && !read_flag(call, 5, "witness", &change.flag))) return;
    if (!require(call, call->argv[3].size <= SECRET_SIZE_MAX, "ERR the nonce is too long")) return;
    if (!require(call, sk_member_address_set(change.address, call->argv[4]), "ERR that is not an address")) return;
    change.number = hash_nonce(&change.token, call->argv[3]);
    const sk_join_token *token = find_token(call->node, &change);
    if (!require(call, token != NULL, SK_ERR_JOIN_TOKEN)) return;
    bool is_repeated = sk_member_joined_with(&known->members, change.number);
    if (has_disk && !is_repeated && !has_room(call, (uint64_t)free_bytes)) return;
    sk_node_id owner = sk_join_address_owner(sk_cluster_member_table(&call->node->cluster), token, &change);
    if (owner) sk_reply_errorf(&call->reply, SK_ERR_JOIN_ADDRESS " (node %u, at %s)", owner, change.address);
    else submit(call, &change);
}

// NODE AUTHORITY: nil without TLS, else the authority's fingerprint and whether this node issues certificates.
void sk_node_run_node_authority(sk_node_call *call)
{
    sk_tls_facts tls = sk_node_host_tls(call->node->env.host);
    if (!tls.on) {
        sk_reply_null(&call->reply);
        return;
    }
    sk_reply_array(&call->reply, 2);
    sk_reply_text(&call->reply, tls.authority);
    sk_reply_integer(&call->reply, tls.issues);
}

void sk_node_run_node_machine(sk_node_call *call)
{
    sk_reply_integer(&call->reply, (int64_t)sk_machine_tag(call->node->members.self));
}

// NODE CERTIFY secret nonce public-key hosts. The certificate is for the member that joined with this secret and nonce.
void sk_node_run_node_certify(sk_node_call *call)
{
    const sk_catalogue *known = &call->node->spaces.cache.known;
    sk_node_host *host = call->node->env.host;
    sk_member_change join = {.now_ms = sk_wall_look(&call->node->members).now_ms};
    if (!read_secret(call, &join.token)) return;
    if (!require(call, call->argv[3].size <= SECRET_SIZE_MAX, "ERR the nonce is too long")) return;
    join.number = hash_nonce(&join.token, call->argv[3]);
    sk_node_id id = sk_member_joined_with(&known->members, join.number);
    if (!require(call, find_token(call->node, &join) != NULL, SK_ERR_JOIN_TOKEN) ||
        !require(call, id, "TRYAGAIN this node has not seen that join yet") ||
        !require(call, sk_node_host_tls(host).issues, "ERR this node does not have the authority's key"))
        return;
    sk_buffer certificate = {0}, authorities = {0};
    bool issued = host->ops->certify(host, id, call->argv[4], call->argv[5], &certificate, &authorities);
    if (require(call, issued, "ERR no certificate was issued: this node's log says why")) {
        sk_reply_array(&call->reply, 2);
        sk_reply_bulk(&call->reply, sk_buffer_slice(&certificate));
        sk_reply_bulk(&call->reply, sk_buffer_slice(&authorities));
    }
    sk_buffer_deinit(&certificate);
    sk_buffer_deinit(&authorities);
}

// NODE REMOVE number [FORCE]
void sk_node_run_node_remove(sk_node_call *call)
{
    const sk_node *node = call->node;
    sk_member_change change = {.verb = SK_CHANGE_REMOVE};
    if (!read_number(call, 2, SK_NODE_ID_MAX, &change.node) || !read_flag(call, 3, "force", &change.flag)) return;
    if (!holds_no_copy(call, change.node) || !is_not_missed(call, change.node)) return;
    bool away = sk_member_table_find(&node->members.table, change.node) && !sk_member_is_reachable(node, change.node);
    if (require(call, change.flag || !away || !sk_cluster_has_mergeable(&node->cluster),
                "ERR that node is away, and may hold writes to crdt or causal spaces that no other node has: bring it "
                "back, or remove it by force") &&
        require(call, change.flag || !is_in_genesis(node, change.node),
                "ERR that node is in the genesis of a space, where it would count as faulty for ever: drop the "
                "space first, or remove the node by force") &&
        majority_remains(call, change.node))
        submit(call, &change);
}

void sk_node_run_node_promote(sk_node_call *call)
{
    sk_member_change change = {.verb = SK_CHANGE_PROMOTE};
    if (read_number(call, 2, SK_NODE_ID_MAX, &change.node)) submit(call, &change);
}

void sk_node_run_node_demote(sk_node_call *call)
{
    sk_member_change change = {.verb = SK_CHANGE_DEMOTE};
    if (read_number(call, 2, SK_NODE_ID_MAX, &change.node) && is_not_missed(call, change.node) &&
        majority_remains(call, change.node))
        submit(call, &change);
}
