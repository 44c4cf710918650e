#include "node/catalogue/member_change.h"

#include "base/assert.h"
#include "resp/resp.h"

// A request works on a copy, which replaces the state only if the request succeeds.
typedef struct member_draft {
    sk_member_table table; // with the next version
    sk_join_tokens tokens;
    bool changed;
} member_draft;

static const char no_such_member[] = "ERR there is no such member: skein member list shows them";
static const char number_taken[] = "ERR that number is or was a member's, and numbers are not used again";
static const char malformed[] = "ERR malformed request to the catalogue";

// ---- Bytes ----

static void read_into(sk_reader *reader, uint8_t *out, size_t size)
{
    sk_slice bytes = sk_read_bytes(reader, size);
    if (!reader->bad) memcpy(out, bytes.data, size);
}

static void write_token(const sk_join_token *token, sk_buffer *out)
{
    sk_buffer_append(out, token->hash, sizeof token->hash);
    sk_write_varint(out, token->expires_ms);
    sk_write_u8(out, token->uses);
    sk_write_u8(out, token->learner);
    sk_write_u8(out, token->release);
    sk_write_u8(out, (uint8_t)token->node);
    sk_write_u8(out, (uint8_t)token->replaces);
}

static void read_token(sk_join_token *token, sk_reader *reader)
{
    read_into(reader, token->hash, sizeof token->hash);
    token->expires_ms = sk_read_varint(reader);
    token->uses = sk_read_u8(reader);
    token->learner = sk_read_u8(reader) != 0;
    token->release = sk_read_u8(reader) != 0;
    token->node = sk_read_u8(reader);
    token->replaces = sk_read_u8(reader);
}

void sk_join_tokens_write(const sk_join_tokens *tokens, sk_buffer *out)
{
    sk_write_u8(out, (uint8_t)tokens->count);
    for (size_t i = 0; i < tokens->count; i++) write_token(&tokens->list[i], out);
}

bool sk_join_tokens_read(sk_join_tokens *tokens, sk_reader *reader)
{
    tokens->count = sk_read_u8(reader);
    if (tokens->count > SK_JOIN_TOKENS_MAX) return false;
    for (size_t i = 0; i < tokens->count; i++) read_token(&tokens->list[i], reader);
    return !reader->bad;
}

void sk_member_change_write(const sk_member_change *change, const sk_member_table *known, sk_buffer *out)
{
    sk_write_u8(out, (uint8_t)change->verb);
    sk_write_u8(out, (uint8_t)change->node);
    sk_write_u32(out, change->since);
    sk_write_u8(out, change->flag);
    sk_write_varint(out, change->number);
    sk_write_sized(out, sk_slice_text(change->address));
    write_token(&change->token, out);
    sk_write_varint(out, change->now_ms);
    sk_write_u64(out, change->founding);
    sk_buffer_append(out, change->cluster.bytes, SK_CLUSTER_ID_SIZE);
    if (!known->version) sk_member_table_write(known, out);
}

static bool read_change(sk_member_change *change, sk_reader *reader)
{
    *change = (sk_member_change){.verb = (enum sk_member_verb)sk_read_u8(reader)};
    change->node = sk_read_u8(reader);
    change->since = sk_read_u32(reader);
    change->flag = sk_read_u8(reader) != 0;
    change->number = sk_read_varint(reader);
    if (!sk_member_address_set(change->address, sk_read_sized(reader))) return false;
    read_token(&change->token, reader);
    change->now_ms = sk_read_varint(reader);
    change->founding = sk_read_u64(reader);
    read_into(reader, change->cluster.bytes, SK_CLUSTER_ID_SIZE);
    return !reader->bad && change->verb >= SK_CHANGE_TOKEN && change->verb <= SK_CHANGE_WITNESS;
}

// ---- Members ----

static sk_member_record *find(member_draft *draft, sk_node_id id)
{
    const sk_member_record *member = sk_member_table_find(&draft->table, id);
    return member ? &draft->table.list[member - draft->table.list] : NULL;
}

static void set_role(member_draft *draft, sk_member_record *member, enum sk_member_role role,
                     enum sk_member_state state)
{
    member->role = role;
    member->state = state;
    member->released = false;
    member->since = draft->table.roles_version = draft->table.version;
    draft->changed = true;
}

static void set_address(member_draft *draft, char field[SK_ADDRESS_SIZE_MAX], const char *address)
{
    draft->changed |= strcmp(field, address) != 0;
    (void)sk_member_address_set(field, sk_slice_text(address));
}

static uint32_t voters_with_data(const sk_member_table *table)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->count; i++)
        count += table->list[i].role == SK_MEMBER_VOTER && sk_member_is_voting(&table->list[i]);
    return count;
}

static void begin_leaving(member_draft *draft, sk_member_record *member, bool released)
{
    if (member->state != SK_STATE_LEAVING) set_role(draft, member, member->role, SK_STATE_LEAVING);
    released |= member->role == SK_MEMBER_WITNESS;
    draft->changed |= released && !member->released;
    member->released |= released;
    member->replaces = 0;
}

static const char *on_role(member_draft *draft, sk_member_record *member, enum sk_member_role role)
{
    if (member->role == SK_MEMBER_WITNESS) return "ERR a witness keeps its role: remove it, and add another node";
    if (member->role != role) member->replaces = 0;
    if (member->role != role || member->state == SK_STATE_LEAVING) set_role(draft, member, role, SK_STATE_JOINING);
    return NULL;
}

static void on_ready(member_draft *draft, sk_member_record *member, bool old_is_reachable)
{
    sk_member_record *old = find(draft, member->replaces);
    member->state = SK_STATE_ACTIVE;
    member->replaces = 0;
    draft->changed = true;
    if (old && (!sk_member_is_voting(old) || old->role != SK_MEMBER_VOTER || voters_with_data(&draft->table) > 1))
        begin_leaving(draft, old, member->released && !old_is_reachable);
    member->released = false;
}

static void on_gone(member_draft *draft, sk_member_record *member)
{
    sk_member_table *table = &draft->table;
    table->removed[member->id / 8] |= (uint8_t)(1u << member->id % 8);
    table->count--;
    memmove(member, member + 1, (size_t)(table->list + table->count - member) * sizeof *member);
    table->roles_version = table->version;
    draft->changed = true;
}

static void on_step(member_draft *draft, sk_member_record *member, const sk_member_change *change)
{
    switch (member->state) {
    case SK_STATE_ACTIVE:
        if (change->verb == SK_CHANGE_WITNESS) set_role(draft, member, SK_MEMBER_WITNESS, SK_STATE_ACTIVE);
        if (change->verb == SK_CHANGE_REST && member->role == SK_MEMBER_VOTER &&
            voters_with_data(&draft->table) > change->number)
            set_role(draft, member, member->role, SK_STATE_RESTING);
        break;
    case SK_STATE_RESTING:
        if (change->verb == SK_CHANGE_WAKE) set_role(draft, member, member->role, SK_STATE_JOINING);
        break;
    case SK_STATE_JOINING:
        if (change->verb == SK_CHANGE_READY) on_ready(draft, member, change->flag);
        break;
    case SK_STATE_LEAVING:
        if (change->verb == SK_CHANGE_DRAINED) begin_leaving(draft, member, true);
        if (change->verb == SK_CHANGE_GONE) on_gone(draft, member);
        break;
    }
}

// ---- Joining ----

static bool is_taken(const sk_member_table *table, sk_node_id id)
{
    return sk_member_table_find(table, id) || sk_member_table_is_removed(table, id);
}

// The lowest number that neither a member nor a token has had; 0: none is left.
static sk_node_id free_number(const member_draft *draft)
{
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        bool taken = is_taken(&draft->table, id);
        for (size_t i = 0; i < draft->tokens.count; i++) taken |= draft->tokens.list[i].node == id;
        if (!taken) return id;
    }
    return 0;
}

static const sk_join_token *find_token(const sk_join_tokens *tokens, const sk_join_token *like)
{
    for (size_t i = 0; i < tokens->count; i++) {
        if (!memcmp(tokens->list[i].hash, like->hash, sizeof like->hash)) return &tokens->list[i];
    }
    return NULL;
}

sk_node_id sk_member_joined_with(const sk_member_table *table, uint64_t nonce)
{
    for (uint32_t i = 0; nonce && i < table->count; i++) {
        if (table->list[i].nonce == nonce) return table->list[i].id;
    }
    return 0;
}

const sk_join_token *sk_join_token_for(const sk_member_table *table, const sk_join_tokens *tokens,
                                       const sk_member_change *join)
{
    const sk_join_token *token = find_token(tokens, &join->token);
    if (!token || !join->number || token->expires_ms <= join->now_ms) return NULL;
    return token->uses || sk_member_joined_with(table, join->number) ? token : NULL;
}

sk_node_id sk_join_address_owner(const sk_member_table *table, const sk_join_token *token, const sk_member_change *join)
{
    if (!*join->address || !strcmp(join->address, SK_ADDRESS_NONE) || sk_member_joined_with(table, join->number))
        return 0;
    for (const sk_member_record *member = table->list; member < table->list + table->count; member++) {
        if (member->id == token->replaces || member->state == SK_STATE_LEAVING) continue;
        if (!strcmp(member->address, join->address)) return member->id;
    }
    return 0;
}

bool sk_member_change_clashes(const sk_member_table *table, const sk_join_tokens *tokens, sk_slice request)
{
    sk_reader reader = sk_reader_make(request);
    sk_member_change change;
    if (!read_change(&change, &reader) || change.verb != SK_CHANGE_JOIN) return false;
    const sk_join_token *token = sk_join_token_for(table, tokens, &change);
    return token && sk_join_address_owner(table, token, &change);
}

static const char *on_token(member_draft *draft, const sk_member_change *change)
{
    const sk_join_token *token = &change->token;
    sk_join_tokens *tokens = &draft->tokens;
    if (find_token(tokens, token)) return NULL; // a retry
    if (token->replaces && !find(draft, token->replaces)) return no_such_member;
    if (token->node && token->node != token->replaces && is_taken(&draft->table, token->node)) return number_taken;
    size_t kept = 0;
    for (size_t i = 0; i < tokens->count; i++) {
        bool makes_room = tokens->count == SK_JOIN_TOKENS_MAX && kept == i && !tokens->list[i].uses;
        if (tokens->list[i].expires_ms > change->now_ms && !makes_room) tokens->list[kept++] = tokens->list[i];
    }
    if (kept == SK_JOIN_TOKENS_MAX) return "ERR there are 32 unused tokens: use one, or wait until one expires";
    tokens->list[kept] = *token;
    tokens->count = kept + 1;
    draft->changed = true;
    return NULL;
}

static sk_member_record *insert(sk_member_table *table, sk_node_id id)
{
    SK_ASSERT(table->count < SK_NODES_MAX);
    uint32_t at = table->count++;
    for (; at && table->list[at - 1].id > id; at--) table->list[at] = table->list[at - 1];
    table->list[at] = (sk_member_record){.id = id};
    return &table->list[at];
}

static const char *on_join(member_draft *draft, const sk_member_change *change)
{
    const sk_join_token *token = sk_join_token_for(&draft->table, &draft->tokens, change);
    if (!token) return SK_ERR_JOIN_TOKEN;
    if (sk_member_joined_with(&draft->table, change->number)) return NULL;
    enum sk_member_role role = token->learner ? SK_MEMBER_LEARNER : change->flag ? SK_MEMBER_WITNESS : SK_MEMBER_VOTER;
    sk_member_record *member = find(draft, token->replaces);
    if (member) role = member->role;
    if (change->flag != (role == SK_MEMBER_WITNESS))
        return change->flag ? "ERR this token is not for a witness" : "ERR this token is for a witness: add --witness";
    if (!member || token->node != member->id) {
        sk_node_id id = token->node ? token->node : free_number(draft);
        if (!id) return "ERR all 255 numbers have been used: replace a member and keep its number";
        if (is_taken(&draft->table, id)) return number_taken;
        if (draft->table.count == SK_NODES_MAX) return "ERR a cluster has at most 16 members: remove one first";
        member = insert(&draft->table, id);
        member->replaces = token->replaces;
        set_role(draft, member, role, SK_STATE_JOINING);
        member->released = token->release;
    }
    member->nonce = change->number;
    set_address(draft, member->address, change->address);
    set_address(draft, member->seen, "");
    draft->tokens.list[token - draft->tokens.list].uses--;
    draft->changed = true;
    return NULL;
}

static void reply_joined(const sk_member_table *table, const sk_member_change *change, sk_reply *reply)
{
    sk_buffer bytes = {0};
    sk_member_table_write(table, &bytes);
    sk_reply_array(reply, 3);
    sk_reply_integer(reply, sk_member_joined_with(table, change->number));
    sk_reply_bulk(reply, sk_slice_make(change->cluster.bytes, SK_CLUSTER_ID_SIZE));
    sk_reply_bulk(reply, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

// ---- Applying ----

// Returns an error, or NULL.
static const char *run(member_draft *draft, const sk_member_change *change)
{
    if (change->verb == SK_CHANGE_TOKEN) return on_token(draft, change);
    if (change->verb == SK_CHANGE_JOIN) return on_join(draft, change);
    if (change->verb == SK_CHANGE_REMOVE && sk_member_table_is_removed(&draft->table, change->node)) return NULL;
    sk_member_record *member = find(draft, change->node);
    if (!member) return no_such_member;
    switch (change->verb) {
    case SK_CHANGE_PROMOTE: return on_role(draft, member, SK_MEMBER_VOTER);
    case SK_CHANGE_DEMOTE: return on_role(draft, member, SK_MEMBER_LEARNER);
    case SK_CHANGE_REMOVE: begin_leaving(draft, member, change->flag); break;
    case SK_CHANGE_SEEN: set_address(draft, member->seen, change->address); break;
    case SK_CHANGE_ADDRESS:
        set_address(draft, member->address, change->address);
        if (draft->changed) set_address(draft, member->seen, "");
        break;
    default:
        if (member->since == change->since) on_step(draft, member, change);
    }
    return NULL;
}

// Resting members count, so that there is room for them when they wake.
static const char *check_voters(const sk_member_table *table)
{
    uint32_t voters = sk_member_table_wanted_voters(table);
    for (uint32_t i = 0; i < table->count; i++) voters += table->list[i].state == SK_STATE_RESTING;
    if (voters > SK_VOTERS_MAX) return "ERR a cluster has at most 9 voters: demote or remove one first";
    return voters_with_data(table) ? NULL : "ERR that is the last active voter with data: add or promote another first";
}

void sk_member_change_apply(sk_member_table *table, sk_join_tokens *tokens, sk_slice request, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = 2};
    sk_reader reader = sk_reader_make(request);
    member_draft draft = {.table = *table, .tokens = *tokens};
    sk_member_change change;
    bool valid = read_change(&change, &reader) &&
                 (table->version || (sk_member_table_read(&draft.table, &reader) && !draft.table.version));
    draft.table.version++;
    if (change.founding) draft.table.founding = change.founding;
    const char *error = valid ? run(&draft, &change) : malformed;
    if (!error) error = check_voters(&draft.table);
    if (!error && draft.changed) {
        *table = draft.table;
        *tokens = draft.tokens;
    }
    if (error) sk_reply_error(&reply, error);
    else if (change.verb == SK_CHANGE_JOIN) reply_joined(table, &change, &reply);
    else sk_reply_simple(&reply, "OK");
}
