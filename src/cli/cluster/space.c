// skein space: a front end to the SPACE command. Subcommands that change something are passed through.
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "cli/cluster/advise.h"
#include "cli/cluster/bounds.h"
#include "kit/consent.h"
#include "kit/genesis.h"
#include "kit/server.h"
#include "kit/view.h"

static const sk_flag flags[] = {
    SK_FLAGS_SERVER, {"--json", NULL, NULL, "what the node said, as JSON"}, SK_FLAG_DRY_RUN, SK_FLAG_YES,
    SK_FLAGS_ADVISE,
};

enum { CALL_TIMEOUT_S = 10, WORDS_MAX = 256 };

// ---- Values as JSON ----

static json_t *text_json(sk_slice text)
{
    json_t *value = json_stringn((const char *)text.data, text.size);
    return value ? value : json_string("(not UTF-8)");
}

static bool is_pairs(const sk_resp_value *value)
{
    if (value->type != SK_RESP_ARRAY || value->count < 2 || value->count % 2) return false;
    for (size_t i = 0; i < value->count; i += 2) {
        if (value->items[i].type != SK_RESP_BULK) return false;
    }
    return true;
}

// Flat arrays that begin with a name are objects, as long as they hold a `name` or a `space`; options stay lists.
static json_t *value_json(const sk_resp_value *value)
{
    if (value->type == SK_RESP_INTEGER) return json_integer((json_int_t)value->integer);
    if (value->type != SK_RESP_ARRAY) return text_json(value->text);
    bool named = is_pairs(value) && (sk_slice_equal(value->items[0].text, sk_slice_text("name")) ||
                                     sk_slice_equal(value->items[0].text, sk_slice_text("space")));
    json_t *all = named ? json_object() : json_array();
    for (size_t i = 0; i < value->count; i++) {
        if (!named) {
            json_array_append_new(all, value_json(&value->items[i]));
            continue;
        }
        char name[64];
        snprintf(name, sizeof name, "%.*s", (int)value->items[i].text.size, (const char *)value->items[i].text.data);
        json_object_set_new(all, name, value_json(&value->items[++i]));
    }
    return all;
}

static int print_json(const sk_resp_value *reply)
{
    json_t *root = value_json(reply);
    int error = json_dumpf(root, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER | JSON_ENCODE_ANY);
    fputc('\n', stdout);
    json_decref(root);
    return error ? SK_EXIT_FAILED : SK_EXIT_OK;
}

// ---- Text output ----

static void print_text(const sk_resp_value *value, int width)
{
    int shown = 0;
    if (value->type == SK_RESP_INTEGER) {
        shown = printf("%" PRId64, value->integer);
    } else {
        for (size_t i = 0; i < value->text.size; i++) {
            uint8_t c = value->text.data[i];
            shown += printf(c >= ' ' && c <= '~' ? "%c" : "\\x%02x", c);
        }
    }
    printf("%*s", width > shown ? width - shown : 1, "");
}

static void print_list(const sk_resp_value *reply)
{
    puts("number  space            prefix           protocol  reads         keys      on this node");
    for (size_t i = 0; i < reply->count; i++) {
        const sk_resp_value *row = &reply->items[i];
        print_text(sk_resp_field(row, "number"), 8);
        print_text(sk_resp_field(row, "name"), 17);
        print_text(sk_resp_field(row, "prefix"), 17);
        print_text(sk_resp_field(row, "protocol"), 10);
        print_text(sk_resp_field(row, "reads"), 14);
        print_text(sk_resp_field(row, "keys"), 10);
        bool writable = sk_resp_field(row, "writable")->integer != 0;
        bool readable = sk_resp_field(row, "readable")->integer != 0;
        fputs(writable ? "read-write" : readable ? "read-only: " : "unavailable: ", stdout);
        if (!writable) print_text(sk_resp_field(row, "why"), 1);
        putchar('\n');
    }
}

static void print_protocols(const sk_resp_value *reply)
{
    for (size_t i = 0; i < reply->count; i++) {
        print_text(sk_resp_field(&reply->items[i], "name"), 10);
        print_text(sk_resp_field(&reply->items[i], "promise"), 1);
        putchar('\n');
    }
}

static void print_pairs(const sk_resp_value *reply)
{
    for (size_t i = 0; i + 1 < reply->count; i += 2) {
        const sk_resp_value *value = &reply->items[i + 1];
        if (value->type == SK_RESP_BULK && !value->text.size) continue;
        print_text(&reply->items[i], 18);
        for (size_t k = 0; value->type == SK_RESP_ARRAY && k < value->count; k++) {
            const sk_resp_value *item = &value->items[k];
            if (item->type != SK_RESP_ARRAY) print_text(item, 1);
            else fputs("\n  ", stdout); // a map gets a line of its own
            for (size_t field = 0; item->type == SK_RESP_ARRAY && field < item->count; field++)
                print_text(&item->items[field], 1);
        }
        if (value->type != SK_RESP_ARRAY) print_text(value, 1);
        putchar('\n');
    }
}

static int show(const sk_arguments *arguments, const sk_resp_value *reply)
{
    if (sk_cli_value(arguments, "--json")) return print_json(reply);
    if (reply->type != SK_RESP_ARRAY) printf("%.*s\n", (int)reply->text.size, (const char *)reply->text.data);
    else if (strcmp(arguments->list[0], "list") == 0) print_list(reply);
    else if (strcmp(arguments->list[0], "protocols") == 0) print_protocols(reply);
    else print_pairs(reply);
    return SK_EXIT_OK;
}

// The node's reply to a second FORCE is a plain OK. A caller who may not list the spaces can still drop one.
static void warn_of_unheard(sk_server *server, const char *name)
{
    if (sk_server_ask(server, (const char *const[]){"SPACE", "LIST", NULL})) return;
    for (const sk_resp_value *row = server->reply->items; row < server->reply->items + server->reply->count; row++) {
        if (!sk_slice_equal(sk_resp_field(row, "name")->text, sk_slice_text(name))) continue;
        sk_slice why = sk_resp_field(row, "why")->text;
        if (sk_slice_equal(sk_resp_field(row, "phase")->text, sk_slice_text("unheard")))
            fprintf(stderr, "skein space: %s: %.*s\n", name, (int)why.size, (const char *)why.data);
    }
}

static int run(const sk_arguments *arguments)
{
    if (!arguments->count)
        return sk_cli_usage(arguments->verb,
                            "say add, list, show, remove, alter, route, protocols, advise or separate");
    if (arguments->count >= WORDS_MAX) return sk_cli_usage(arguments->verb, "too many words");
    if (!strcmp(arguments->list[0], "advise")) return sk_advise(arguments);
    const char *stray = sk_advise_flag_given(arguments);
    if (stray) return sk_cli_usage(arguments->verb, "%s is only for advise", stray);
    bool alters = sk_slice_equal_nocase(sk_slice_text(arguments->list[0]), "alter");
    if (!alters && sk_is_dry_run(arguments)) return sk_cli_usage(arguments->verb, "--dry-run is only for alter");
    sk_arena arena = {0};
    sk_word_list request = {.arena = &arena};
    sk_words_add(&request, "SPACE");
    sk_words_add_list(&request, arguments->list, (size_t)arguments->count);
    sk_server server;
    sk_server_init_cluster(&server, arguments, CALL_TIMEOUT_S * SK_S);
    if (arguments->count > 1 && sk_slice_equal_nocase(sk_slice_text(arguments->list[0]), "drop"))
        warn_of_unheard(&server, arguments->list[1]);
    int code = SK_EXIT_OK;
    if (!alters || sk_consent_to_bounds(&server, arguments, &code)) {
        bool gathers = sk_genesis_is_missing(&server, &request);
        code = gathers ? sk_genesis_gather(&server, &request) : 0;
        if (!code) code = sk_words_call(&server, &request);
        if (!code && gathers)
            fputs("skein space: keep a copy of signing.key from each member's data directory. No backup has it, and a "
                  "replaced machine needs it\n",
                  stderr);
        if (!code) code = show(arguments, server.reply);
        if (!code) sk_warn_of_bounds(&server, arguments);
    }
    sk_server_finish(&server);
    sk_arena_deinit(&arena);
    return code;
}

const sk_verb sk_verb_space = {
    .name = "space",
    .usage = "list | show NAME | route KEY | protocols | advise | add NAME prefix P protocol X ... | alter NAME ... "
             "| remove NAME [force] | separate",
    .summary = "adds, lists, alters and removes key spaces",
    .help = "  list                 all spaces, and whether each can be written and read at this node, now\n"
            "  show NAME            its guarantees, size and progress, and why it is unavailable if it is\n"
            "  route KEY            which space a key belongs to, and why\n"
            "  chain NAME           tip, forks and pool of a chain space\n"
            "  trust NAME           what skein trust call needs to check a pbft space's replies\n"
            "  protocols            what each protocol promises\n"
            "  separate             makes database 1 an empty one, where it is a name of the default space\n"
            "  advise               compares the protocols for your load, on this cluster's links and disks\n"
            "  add NAME prefix P protocol raft [number N] [durability always] [reads linearizable|session|local]\n"
            "                       [option memory-max 64mb] [option memory-policy allkeys-lru]\n"
            "  add NAME prefix P protocol paxos [option memory-max 64mb]\n"
            "  add NAME prefix P protocol cache [option replicas 2 memory-max 64mb]\n"
            "  add NAME prefix P protocol pbft|chain [option members 1,2,3,4]    (several owners: skein help trust)\n"
            "  add NAME prefix P protocol primary option nodes 1,2 [replication sync|semi-sync|async]\n"
            "                       [min-copies N] [max-lag N] [failover automatic|manual] [primary NODE]\n"
            "  add NAME prefix P protocol crdt|causal [durability always|volatile|group ms N] [reads "
            "session|local]\n"
            "                       [option register lww|mv] [option counter pn|g] [option memory-max 64mb] [option "
            "mqtt yes]\n"
            "                       [option conflict last-writer|merge|custom] [option rule 'return function(s) ... "
            "end']\n"
            "  alter NAME reads session | option memory-max 128mb | option rule \"$(cat rule.lua)\"\n"
            "  remove NAME [force]  removes an empty space; force removes its keys too\n"
            "\n"
            "If in doubt, use raft: it takes all commands. docs/programming/spaces.md compares the protocols.\n"
            "A primary space on two nodes stops when either dies, unless min-copies is 1.\n"
            "conflict chooses what a read shows after concurrent writes. last-writer: the latest value;\n"
            "merge: the lines of all values; custom: the result of a Lua 5.4 rule.\n"
            "SIBLINGS key shows all values (docs/programming/crdt-and-causal.md).\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
