#include "kit/genesis.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/words.h"
#include "trust/trust.h"

enum { FIRST_KEYWORD = 3, MINERS_MIN = 2 }; // keywords begin after SPACE CREATE NAME

typedef struct genesis_members {
    size_t count;
    bool has_own;                  // the node that the server talks to is a member
    int64_t ids[SK_ADDRESSES_MAX]; // ascending
    sk_endpoint endpoints[SK_ADDRESSES_MAX];
} genesis_members;

// Where the value of a keyword or an option is. 0: nowhere.
static size_t value_at(const sk_word_list *request, const char *name)
{
    for (size_t at = FIRST_KEYWORD; at + 1 < request->count; at += strcasecmp(request->list[at], "option") ? 2 : 1) {
        if (!strcasecmp(request->list[at], name)) return at + 1;
    }
    return 0;
}

static sk_slice value_of(const sk_word_list *request, const char *name)
{
    size_t at = value_at(request, name);
    return sk_slice_text(at ? request->list[at] : "");
}

// Reads a flag of the protocol's row. A login that may not ask gets false, and its request goes out as it was typed.
static bool protocol_has(sk_server *server, const sk_word_list *request, const char *flag)
{
    if (sk_server_ask(server, (const char *const[]){"SPACE", "PROTOCOLS", NULL})) return false;
    const char *name = request->list[value_at(request, "protocol")];
    for (size_t i = 0; i < server->reply->count; i++) {
        const sk_resp_value *row = &server->reply->items[i];
        if (sk_slice_equal_nocase(sk_resp_field(row, "name")->text, name)) return sk_resp_field(row, flag)->integer;
    }
    return false;
}

bool sk_genesis_is_missing(sk_server *server, const sk_word_list *request)
{
    sk_slice members = value_of(request, "members");
    return value_at(request, "protocol") && !strcasecmp(request->list[1], "create") &&
           !value_at(request, "signatures") && !memchr(members.data, ':', members.size) &&
           protocol_has(server, request, "byzantine");
}

static bool is_listed(sk_slice numbers, int64_t id)
{
    char text[SK_NUMBER_TEXT_SIZE];
    (void)snprintf(text, sizeof text, "%" PRId64, id);
    for (sk_slice one; sk_text_next(&numbers, ',', &one);) {
        if (sk_slice_equal(one, sk_slice_text(text))) return true;
    }
    return false;
}

static void fail_at(sk_server *server, int code, int64_t id, const char *why)
{
    char text[SK_SERVER_PROBLEM_MAX];
    (void)snprintf(text, sizeof text, "every member must sign, and node %" PRId64 " has not: %.900s", id, why);
    sk_server_fail(server, code, sk_slice_text(text));
}

static void add_member(sk_server *server, const sk_resp_value *node, sk_arena *arena, genesis_members *members)
{
    int64_t id = sk_resp_field(node, "id")->integer;
    sk_endpoint endpoint = server->endpoint;
    sk_word_list address = {.arena = arena};
    sk_words_add_slice(&address, sk_resp_field(node, "client_address")->text);
    if (!sk_resp_field(node, "self")->integer && sk_endpoint_parse(address.list[0], 0, &endpoint)) {
        fail_at(server, SK_EXIT_UNAVAILABLE, id, "it is out of reach");
        return;
    }
    endpoint.credentials = server->endpoint.credentials;
    members->has_own |= sk_resp_field(node, "self")->integer != 0;
    size_t at = members->count++;
    for (; at && members->ids[at - 1] > id; at--) {
        members->ids[at] = members->ids[at - 1];
        members->endpoints[at] = members->endpoints[at - 1];
    }
    members->ids[at] = id;
    members->endpoints[at] = endpoint;
}

static void choose_members(sk_server *server, const sk_word_list *request, genesis_members *out)
{
    bool mines = protocol_has(server, request, "mining");
    if (sk_server_ask(server, (const char *const[]){"NODE", "LIST", NULL})) return;
    sk_slice wanted = value_of(request, "members");
    sk_resp_value nodes = sk_resp_copy(request->arena, server->reply);
    for (size_t i = 0; i < nodes.count && i < SK_ADDRESSES_MAX; i++) {
        const sk_resp_value *node = &nodes.items[i];
        bool is_wanted = !wanted.size || is_listed(wanted, sk_resp_field(node, "id")->integer);
        if (is_wanted && sk_slice_equal_nocase(sk_resp_field(node, "role")->text, "voter"))
            add_member(server, node, request->arena, out);
    }
    size_t named = 0;
    for (sk_slice one; wanted.size && sk_text_next(&wanted, ',', &one);) named++;
    size_t least = mines ? MINERS_MIN : SK_TRUST_MEMBERS_MIN,
           most = mines ? SK_GENESIS_MEMBERS_MAX : SK_TRUST_MEMBERS_MAX;
    char why[SK_SERVER_PROBLEM_MAX] = "";
    if (server->code) return;
    if (named && named != out->count)
        (void)snprintf(why, sizeof why,
                       "members are the numbers of voters, each once, such as 1,2,3,4: see skein status");
    else if (out->count < least || out->count > most)
        (void)snprintf(why, sizeof why, "this protocol needs %zu to %zu voters as its members, not %zu%s", least, most,
                       out->count, out->count > most ? ": choose some with `option members 1,2,3,4`" : "");
    if (*why) sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text(why));
}

// Returns the members' replies with commas between them, in the question's arena.
static char *ask_each(sk_server *server, const genesis_members *members, const sk_word_list *question)
{
    sk_buffer all = {0};
    for (size_t i = 0; i < members->count && !server->code; i++) {
        sk_server node;
        sk_server_init_node(&node, server->verb, &members->endpoints[i], server->patience);
        if (i) sk_buffer_append_byte(&all, ',');
        if (sk_words_call(&node, question)) fail_at(server, node.code, members->ids[i], node.problem);
        else sk_buffer_append_slice(&all, node.reply->text);
        sk_server_deinit(&node);
    }
    sk_word_list copy = {.arena = question->arena};
    sk_words_add_slice(&copy, sk_buffer_slice(&all));
    sk_buffer_deinit(&all);
    return copy.list[0];
}

int sk_genesis_gather(sk_server *server, sk_word_list *request)
{
    genesis_members members = {0};
    choose_members(server, request, &members);
    sk_word_list key = {.arena = request->arena}, sign = key;
    sk_words_add_each(&key, "SPACE KEY");
    char *keys = ask_each(server, &members, &key);
    size_t at = value_at(request, "members");
    sk_words_add(request, "OPTION");
    if (at) request->list[at] = keys;
    else sk_words_add_option(request, "members", keys);
    sk_words_add_each(&sign, "SPACE SIGN");
    sk_words_add_list(&sign, request->list + 2, request->count - (at ? 3 : 2)); // without an OPTION that has none yet
    sk_words_add_option(request, "signatures", ask_each(server, &members, &sign));
    if (!server->code && !members.has_own) { // only a member can check a genesis
        sk_remote_close(&server->remote);
        server->node_count = server->node_index = 0;
        server->endpoint = members.endpoints[0];
    }
    return server->code;
}

// ---- Members by their numbers ----

static void add_numbers(sk_buffer *out, sk_slice keys)
{
    for (sk_slice member, number; sk_text_next(&keys, ',', &member) && sk_text_next(&member, ':', &number);) {
        if (out->size) sk_buffer_append_byte(out, ',');
        sk_buffer_append_slice(out, number);
    }
}

bool sk_genesis_has_members(sk_slice keys, sk_slice numbers)
{
    size_t named = 0, found = 0;
    for (sk_slice rest = numbers, one; sk_text_next(&rest, ',', &one);) named++;
    for (sk_slice member; sk_text_next(&keys, ',', &member); found++) {
        if (!is_listed(numbers, (int64_t)sk_migrate_take_number(&member))) return false;
    }
    return found == named;
}

// Some member has answered, and none of those has an owner's key. SPACE KEY would tell too, but it makes a key.
static bool sign_for_administrators(const sk_server *server, const genesis_members *members)
{
    size_t answers = 0, owners = 0;
    for (size_t i = 0; i < members->count; i++) {
        sk_server node;
        sk_server_init_node(&node, server->verb, &members->endpoints[i], SK_SERVER_GREETING);
        if (!sk_server_ask(&node, (const char *const[]){"CONFIG", "GET", "signing-key", NULL}) && node.reply->count) {
            answers++;
            owners += sk_resp_field(node.reply, "signing-key")->text.size > 0;
        }
        sk_server_deinit(&node);
    }
    return answers && !owners;
}

void sk_genesis_withdraw(sk_server *server, sk_word_list *request)
{
    size_t keys_at = value_at(request, "members"), signatures_at = value_at(request, "signatures");
    if (server->code || !keys_at || !signatures_at) return;
    sk_buffer numbers = {0};
    add_numbers(&numbers, value_of(request, "members"));
    sk_word_list plain = {.arena = request->arena};
    sk_words_add_list(&plain, request->list, FIRST_KEYWORD);
    for (size_t at = FIRST_KEYWORD; at < request->count; at++) {
        if (at == keys_at) sk_words_add_slice(&plain, sk_buffer_slice(&numbers));
        else if (at != signatures_at - 1 && at != signatures_at) sk_words_add(&plain, request->list[at]);
    }
    sk_buffer_deinit(&numbers);
    genesis_members members = {0};
    choose_members(server, &plain, &members);
    server->code = 0; // a member may be away, and the others tell as much
    if (sign_for_administrators(server, &members)) *request = plain;
}
