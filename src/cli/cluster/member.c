// skein member: a front end to the NODE commands that list and change the members.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "cli/cluster/stranded.h"
#include "cli/user/user.h"
#include "base/log.h"
#include "kit/ask.h"
#include "kit/output.h"
#include "kit/server.h"
#include "net/address.h"

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    SK_FLAG_JSON,
    {"--learner", NULL, NULL, "add, token: the new node gets the data, but no vote"},
    {"--node", NULL, "N", "add, token: its number (default: the lowest that was never used)"},
    {"--count", NULL, "N", "add, token: how many nodes may join with the token (default 1)"},
    {"--ttl", NULL, "SECONDS", "add, token, replace: how long the token is valid (default 3600)"},
    {"--new-number", NULL, NULL, "replace: join under a new number, then remove the old node; it may be running"},
    {"--force", NULL, NULL, "remove: give up writes to crdt and causal spaces that only this node has"},
    {"--no-wait", NULL, NULL, "remove, leave, promote, demote: return once the change is recorded"},
};

enum { CALL_TIMEOUT_S = 10, WAIT_S = 60, POLL_MS = 50, SECRET_SIZE = 16, WORDS_MAX = 16, MEMBERS_MAX = 32 };

typedef struct member_session {
    const sk_arguments *arguments;
    sk_server node;
    sk_arena replies;
    sk_buffer stranded; // printed last, so that it is not overlooked
} member_session;

typedef struct member_row {
    unsigned long id;
    bool linked, self;
    char role[16], state[16];
    char peers[SK_ADDRESS_TEXT_MAX], seen[SK_ADDRESS_TEXT_MAX], clients[SK_ADDRESS_TEXT_MAX];
} member_row;

typedef struct member_rows {
    member_row list[MEMBERS_MAX];
    size_t count;
} member_rows;

// Returns an exit code, and has printed the error unless `quiet`.
static int call(member_session *session, const char *const *words, bool quiet)
{
    int code = sk_server_ask(&session->node, words);
    return quiet ? code : sk_server_complain(&session->node);
}

static const sk_resp_value *ask_and_keep(void *context, const char *const *words)
{
    member_session *session = context;
    sk_resp_value *reply = sk_arena_take(&session->replies, sizeof *reply);
    *reply = (sk_resp_value){.type = SK_RESP_FAILURE};
    if (!call(session, words, true)) *reply = sk_resp_copy(&session->replies, session->node.reply);
    return reply;
}

static bool find_stranded(member_session *session, unsigned long leaver)
{
    sk_stranded_search search = {.ask = ask_and_keep, .context = session, .leaver = leaver};
    return sk_stranded_describe(&search, &session->stranded);
}

// A primary space never serves from an empty copy by itself, since the old disk may still come back.
static void warn_of_only_copies(member_session *session, unsigned long node)
{
    char number[24], name[SK_ADDRESS_TEXT_MAX];
    snprintf(number, sizeof number, "%lu", node);
    const sk_resp_value *spaces = ask_and_keep(session, (const char *[]){"SPACE", "LIST", NULL});
    for (size_t i = 0; i < spaces->count; i++) {
        sk_log_escape(name, sizeof name, sk_resp_field(&spaces->items[i], "name")->text);
        const sk_resp_value *info = ask_and_keep(session, (const char *[]){"SPACE", "INFO", name, NULL});
        if (!sk_slice_equal(sk_resp_field(sk_resp_field(info, "options"), "in-sync")->text, sk_slice_text(number)))
            continue;
        fprintf(stderr,
                "skein member: node %s has THE ONLY CURRENT COPY of the space %s, with its readings and rules.\n"
                "    The space stays stopped until you give that copy up. When the new machine has joined:\n"
                "        sudo skein space alter %s option force-primary N\n"
                "    N is a node with an older copy, or %s to begin empty. Then add its rules and uplinks again.\n",
                number, name, name, number);
    }
}

// ---- The list ----

static int fetch_rows(member_session *session, member_rows *out, bool quiet)
{
    int code = call(session, (const char *[]){"NODE", "LIST", NULL}, quiet);
    for (out->count = 0; !code && out->count < session->node.reply->count && out->count < MEMBERS_MAX; out->count++) {
        const sk_resp_value *item = &session->node.reply->items[out->count];
        member_row *row = &out->list[out->count];
        row->id = (unsigned long)sk_resp_field(item, "id")->integer;
        row->linked = sk_resp_field(item, "linked")->integer != 0;
        row->self = sk_resp_field(item, "self")->integer != 0;
        sk_log_escape(row->role, sizeof row->role, sk_resp_field(item, "role")->text);
        sk_log_escape(row->state, sizeof row->state, sk_resp_field(item, "state")->text);
        sk_log_escape(row->peers, sizeof row->peers, sk_resp_field(item, "peer_address")->text);
        sk_log_escape(row->seen, sizeof row->seen, sk_resp_field(item, "seen_at")->text);
        sk_log_escape(row->clients, sizeof row->clients, sk_resp_field(item, "client_address")->text);
    }
    return code;
}

// 0: the node that was asked.
static const member_row *find_row(const member_rows *rows, unsigned long id)
{
    for (size_t i = 0; i < rows->count; i++) {
        if (id ? rows->list[i].id == id : rows->list[i].self) return &rows->list[i];
    }
    return NULL;
}

static int run_list(member_session *session)
{
    member_rows rows;
    int code = fetch_rows(session, &rows, false);
    if (!code && sk_output_wants_json(session->arguments)) {
        json_t *members = sk_ask_json(session->node.reply);
        sk_output_json(members);
        json_decref(members);
        return 0;
    }
    if (!code) puts("node  role     state    link       clients                peers");
    for (const member_row *row = rows.list; row < rows.list + rows.count; row++) {
        printf("%-5lu %-8s %-8s %-10s %-22s %s", row->id, row->role, row->state,
               row->self     ? "this node"
               : row->linked ? "up"
                             : "down",
               row->clients, row->peers);
        if (*row->seen && strcmp(row->seen, row->peers) != 0) printf(" (seen at %s)", row->seen);
        putchar('\n');
    }
    return code;
}

// ---- The agent of a machine that goes. The password that skein-setup --agent has made lies on its card ----

enum { AGENT_USER_SIZE = 32 };

static bool find_agent(member_session *session, unsigned long node, char user[AGENT_USER_SIZE])
{
    snprintf(user, AGENT_USER_SIZE, SK_AGENT_USER "%lu", node);
    return !call(session, (const char *[]){"ACL", "GETUSER", user, NULL}, true) && session->node.reply->count;
}

static void remove_agent(member_session *session, unsigned long node)
{
    char user[AGENT_USER_SIZE];
    if (!find_agent(session, node, user)) return;
    if (call(session, (const char *[]){"ACL", "DELUSER", user, NULL}, true))
        fprintf(stderr, "skein member: its agent can still log in: run skein user remove %s\n", user);
    else fputs("skein member: its agent's login has ended. skein-setup --agent gives a machine a new one\n", stderr);
}

static bool goes_on_running(member_session *session, unsigned long node)
{
    member_rows rows;
    if (!sk_cli_value(session->arguments, "--new-number") || fetch_rows(session, &rows, true)) return false;
    const member_row *row = find_row(&rows, node);
    return row && (row->self || row->linked);
}

// The user stays, so that the new machine's set-up can take its rights over (cli/setup/agent.c). A machine that still
// runs keeps its services until then, since its replacement may never come.
static void hold_agent_for_replacement(member_session *session, unsigned long node)
{
    char user[AGENT_USER_SIZE];
    if (!find_agent(session, node, user)) return;
    bool is_wanted = sk_agent_login_of(session->node.reply) != SK_AGENT_OFF;
    if (is_wanted && goes_on_running(session, node)) {
        fprintf(stderr,
                "skein member: its agent goes on until skein-setup starts one on the new machine. If that starts "
                "none, run skein user remove %s afterwards\n",
                user);
    } else if (is_wanted && !call(session, (const char *[]){"ACL", "SETUSER", user, SK_AGENT_LOCK, NULL}, true)) {
        fputs("skein member: its agent's login has ended. skein-setup starts an agent on the new machine\n", stderr);
    } else {
        remove_agent(session, node);
        return;
    }
    fputs("skein member: put the programs of its services into the new machine's /etc/skein/programs\n", stderr);
}

// ---- Tokens ----

static void explain_lacking_key(void)
{
    fputs(
        "skein member: this node cannot issue certificates: give --join one that has tls/ca.key, as voters with data\n"
        "do. If none has, see \"A lost ca.key\" in docs/manual/certificates.md.\n",
        stderr);
}

// Puts the address of a member that issues certificates into `out`, if one says so.
static bool find_issuer(const member_session *session, const member_rows *rows, char out[SK_ADDRESS_TEXT_MAX])
{
    bool found = false;
    for (const member_row *row = rows->list; !found && row < rows->list + rows->count; row++) {
        sk_endpoint address;
        if (row->self || !row->linked || sk_endpoint_parse(row->clients, 0, &address)) continue;
        address.credentials = session->arguments->credentials;
        sk_server other;
        sk_server_init_node(&other, NULL, &address, CALL_TIMEOUT_S * SK_S);
        found = !sk_address_is_any(address.host) &&
                !sk_server_ask(&other, (const char *[]){"NODE", "AUTHORITY", NULL}) &&
                sk_resp_item(other.reply, 1)->integer;
        if (found) snprintf(out, SK_ADDRESS_TEXT_MAX, "%s", row->clients);
        sk_server_deinit(&other);
    }
    return found;
}

// A learner gets no login with which its set-up could ask for this. Yet it may come to hold the site's address.
static void spell_plain_port(member_session *session, char *out, size_t size)
{
    if (call(session, (const char *[]){"GET", "setup:plain-port", NULL}, true)) return;
    sk_slice port = session->node.reply->text;
    if (port.size) snprintf(out, size, "--plain-port %.*s ", (int)port.size, (const char *)port.data);
}

// The address that we used is of no help to another machine if it is loopback. The node may know a better one.
static void print_join(member_session *session, const char *token, const char *replaces, bool admits)
{
    member_rows rows;
    sk_address own;
    unsigned long port = 0, replaced;
    char address[SK_ADDRESS_TEXT_MAX];
    (void)sk_cli_number(session->node.endpoint.port, 1, 65535, &port);
    sk_address_join(session->node.endpoint.host, (uint16_t)port, address);
    char plain_port[32] = "";
    if (sk_cli_value(session->arguments, "--learner")) spell_plain_port(session, plain_port, sizeof plain_port);
    const member_row *self = fetch_rows(session, &rows, true) ? NULL : find_row(&rows, 0);
    if (self && sk_address_is_loopback(session->node.endpoint.host) && sk_address_parse(self->clients, &own))
        sk_address_join(sk_address_is_any(own.host) ? "THIS-HOST" : own.host, own.port, address);
    if (!admits && !find_issuer(session, &rows, address)) {
        explain_lacking_key();
        snprintf(address, sizeof address, "NODE-WITH-CA-KEY:%lu", port);
    }
    const member_row *old = replaces && !sk_cli_number(replaces, 1, 255, &replaced) ? find_row(&rows, replaced) : NULL;
    const char *witness = old && !strcmp(old->role, "witness") ? "--witness " : "";
    printf("On the new machine, with an empty directory and its own network settings:\n\n"
           "    skeind %s--join %s --token %s\n",
           witness, address, token);
    char place[32] = "";
    if (old && sk_cli_value(session->arguments, "--new-number")) snprintf(place, sizeof place, "--place %lu ", old->id);
    if (strchr(token, '.'))
        printf("\nOr, with the Debian package:\n\n    sudo skein-setup ITS-ADDRESS %s%s%s--join %s --token %s\n",
               witness, place, plain_port, address, token);
}

// `replaces` may be NULL.
static int run_token(member_session *session, const char *replaces, bool bare)
{
    const sk_arguments *arguments = session->arguments;
    uint8_t random[SECRET_SIZE];
    char secret[2 * SECRET_SIZE + 1];
    if (getrandom(random, sizeof random, 0) != sizeof random) {
        perror("skein member: getrandom");
        return SK_EXIT_SOFTWARE;
    }
    for (size_t i = 0; i < sizeof random; i++) snprintf(secret + 2 * i, 3, "%02x", random[i]);
    const char *id = sk_cli_value(arguments, "--node");
    if (!id && !sk_cli_value(arguments, "--new-number")) id = replaces;
    const char *options[][2] = {{"ID", id},
                                {"REPLACES", replaces},
                                {"TTL", sk_cli_value(arguments, "--ttl")},
                                {"USES", sk_cli_value(arguments, "--count")}};
    const char *words[WORDS_MAX] = {"NODE", "TOKEN", secret}, **next = words + 3;
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        if (!options[i][1]) continue;
        *next++ = options[i][0];
        *next++ = options[i][1];
    }
    if (sk_cli_value(arguments, "--learner")) *next = "LEARNER";
    int code = call(session, words, false);
    if (!code) code = call(session, (const char *[]){"NODE", "AUTHORITY", NULL}, false);
    if (code) return code;
    char token[sizeof secret + SK_TLS_FINGERPRINT_MAX];
    const sk_resp_value *tls = session->node.reply->count == 2 ? session->node.reply->items : NULL;
    if (tls) snprintf(token, sizeof token, "%s.%.*s", secret, (int)tls[0].text.size, (const char *)tls[0].text.data);
    bool admits = !tls || tls[1].integer;
    if (bare && !admits) explain_lacking_key();
    if (bare) puts(tls ? token : secret);
    else print_join(session, tls ? token : secret, replaces, admits);
    if (!replaces) return SK_EXIT_OK;
    unsigned long old = strtoul(replaces, NULL, 10);
    hold_agent_for_replacement(session, old);
    warn_of_only_copies(session, old);
    if (find_stranded(session, old))
        sk_buffer_append_text(&session->stranded, "A new machine that joins with skein-setup gets the old one's labels "
                                                  "and connectors, so you may also wait for it.\n");
    return SK_EXIT_OK;
}

// ---- Changes ----

// Waits until the member has the role, or is gone if `role` is NULL. A node stops when it has been removed.
static int await(member_session *session, unsigned long id, const char *role, bool self)
{
    bool was_leaving = false;
    for (sk_ns end = sk_client_now() + WAIT_S * SK_S; sk_client_now() < end; poll(NULL, 0, POLL_MS)) {
        member_rows rows;
        int code = fetch_rows(session, &rows, self && !role);
        const member_row *row = find_row(&rows, id);
        if (code && !(self && !role && code == SK_EXIT_UNAVAILABLE)) return code;
        bool is_leaving = row && !strcmp(row->state, "leaving");
        if (row && !role && was_leaving && !is_leaving) {
            fprintf(stderr, "skein member: the removal has been taken back, by a promotion or because no other node "
                            "with data is in reach\n");
            return SK_EXIT_TRY_LATER;
        }
        was_leaving |= is_leaving;
        if (row && (!role || strcmp(row->role, role) != 0 || strcmp(row->state, "active") != 0)) continue;
        if (row) printf("node %lu is a %s\n", id, role);
        else if (code) printf("node %lu has stopped; skein member list on another node shows whether it is gone\n", id);
        else printf("node %lu has been removed\n", id);
        return role && !row ? SK_EXIT_FAILED : SK_EXIT_OK;
    }
    fprintf(stderr,
            "skein member: the change is recorded but not finished, and goes on by itself: see skein member list\n");
    return SK_EXIT_TRY_LATER;
}

// Only the node that is asked can tell whether it has the key.
static void warn_of_authority(member_session *session, const member_rows *rows, const member_row *leaver)
{
    if (call(session, (const char *[]){"NODE", "AUTHORITY", NULL}, true) || session->node.reply->count != 2) return;
    bool has_key = session->node.reply->items[1].integer != 0;
    char other[SK_ADDRESS_TEXT_MAX];
    if (has_key != leaver->self) return;
    bool shared = has_key && find_issuer(session, rows, other);
    fprintf(stderr, "skein member: node %lu %s tls/ca.key, which admits new nodes: %s\n", leaver->id,
            has_key ? "has" : "may have",
            shared ? "another member has it too, so erase that disk" : "copy it before you erase that disk");
}

// `id` 0: the node that is asked.
static int run_change(member_session *session, const char *verb, unsigned long id, const char *role)
{
    member_rows rows;
    int code = fetch_rows(session, &rows, false);
    if (code) return code;
    const member_row *row = find_row(&rows, id);
    if (row) id = row->id;
    if (row && !role) warn_of_authority(session, &rows, row);
    if (row && !role) (void)find_stranded(session, id); // now, since the node that is asked may be the one that stops
    char number[24];
    snprintf(number, sizeof number, "%lu", id);
    bool force = !role && sk_cli_value(session->arguments, "--force");
    code = call(session, (const char *[]){"NODE", verb, number, force ? "FORCE" : NULL, NULL}, false);
    if (code && !session->node.in_doubt) session->stranded.size = 0;
    if (!code && !role) remove_agent(session, id);
    return code || sk_cli_value(session->arguments, "--no-wait") ? code : await(session, id, role, row && row->self);
}

static int dispatch(member_session *session)
{
    const sk_arguments *arguments = session->arguments;
    const char *name = arguments->count ? arguments->list[0] : "list";
    unsigned long id;
    if (arguments->count <= 1) {
        if (!strcmp(name, "list")) return run_list(session);
        if (!strcmp(name, "add")) return run_token(session, NULL, false);
        if (!strcmp(name, "token")) return run_token(session, NULL, true);
        if (!strcmp(name, "leave") && arguments->node_count > 1)
            return sk_cli_usage(arguments->verb, "leave removes the node that is asked, so it takes one address");
        if (!strcmp(name, "leave")) return run_change(session, "REMOVE", 0, NULL);
    } else if (arguments->count == 2 && !sk_cli_number(arguments->list[1], 1, 255, &id)) {
        if (!strcmp(name, "replace")) return run_token(session, arguments->list[1], false);
        if (!strcmp(name, "remove")) return run_change(session, "REMOVE", id, NULL);
        if (!strcmp(name, "promote")) return run_change(session, "PROMOTE", id, "voter");
        if (!strcmp(name, "demote")) return run_change(session, "DEMOTE", id, "learner");
    }
    return sk_cli_usage(arguments->verb, "expected %s", arguments->verb->usage);
}

static int run(const sk_arguments *arguments)
{
    member_session session = {.arguments = arguments};
    sk_server_init_cluster(&session.node, arguments, CALL_TIMEOUT_S * SK_S);
    int code = dispatch(&session);
    (void)fflush(stdout);
    if (session.stranded.size)
        fprintf(stderr, "skein member: %.*s", (int)session.stranded.size, (const char *)session.stranded.data);
    sk_buffer_deinit(&session.stranded);
    sk_arena_deinit(&session.replies);
    sk_server_deinit(&session.node);
    return code;
}

const sk_verb sk_verb_member = {
    .name = "member",
    .usage = "list | add | token | replace N | remove N | leave | promote N | demote N",
    .summary = "lists, adds, replaces and removes the nodes of a running cluster",
    .help = "  list                 the members, their roles and addresses\n"
            "  add                  prints the command that makes a new machine join\n"
            "  token                the same, but prints only the token\n"
            "  replace N            prints the command for a machine that takes the place of dead node N\n"
            "  remove N             removes node N for good; if it runs, it hands over first and then stops\n"
            "  leave                removes the node that is asked\n"
            "  promote N, demote N  makes it a voter, or a learner, which has the data and no vote\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
