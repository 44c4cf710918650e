// skein connector add, set and remove. A connector's user is made before its definition and deleted after it, so no
// keeper ever lacks its login, and each command can be repeated after a failure.
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/labels.h"
#include "base/words.h"
#include "kit/request.h"
#include "kit/view.h"
#include "connectors/runner/actions.h"
#include "connectors/runner/definition.h"
#include "connectors/runner/kinds.h"
#include "connectors/runner/states.h"

enum { PASSWORD_BYTES = 16 };

static void set_text(sk_connector *connector, const char *name, const char *value)
{
    if (value) sk_connector_set(connector, sk_slice_text(name), sk_slice_text(value));
}

static sk_slice user_of(sk_connector *connector)
{
    char user[sizeof SK_CONNECTOR_USER + SK_CONNECTOR_NAME_MAX];
    (void)snprintf(user, sizeof user, SK_CONNECTOR_USER "%s", connector->name);
    return sk_slice_text(sk_connector_keep(connector, sk_slice_text(user)));
}

// ---- The definition ----

static const char *without_dashes(const char *flag)
{
    return flag + strspn(flag, "-");
}

// Takes the next name of --unset, with or without its dashes.
static bool next_unset(sk_slice *rest, sk_slice *name)
{
    if (!rest->size || !sk_text_next(rest, ',', name)) return false;
    (void)sk_text_take(name, "--");
    return true;
}

static sk_slice unset_of(const sk_arguments *arguments)
{
    return sk_slice_text(sk_cli_value(arguments, "--unset") ? sk_cli_value(arguments, "--unset") : "");
}

// What the command line says, or else in `set` what the definition has in that field.
static const char *value_of(const sk_connector *connector, const sk_arguments *arguments, const char *flag,
                            const char *field)
{
    for (size_t i = 0; i < arguments->verb->flag_count; i++) {
        if (arguments->values[i] && !strcmp(arguments->verb->flags[i].name, flag)) return arguments->values[i];
    }
    for (sk_slice rest = unset_of(arguments), name; next_unset(&rest, &name);) {
        if (sk_slice_equal(name, sk_slice_text(without_dashes(flag)))) return NULL;
    }
    return connector->former ? sk_connector_setting(connector->former, field) : NULL;
}

static bool read_arguments(sk_connector *connector, const sk_arguments *arguments, const sk_connector_kind *kind,
                           const char *operand)
{
    const char *on = value_of(connector, arguments, "--on", "on"),
               *node = value_of(connector, arguments, "--node", "node");
    char labels[SK_LABELS_SIZE];
    unsigned long number;
    connector->is_new = true;
    connector->name = arguments->list[1];
    if (sk_cli_value(arguments, "--files")) connector->local_files = sk_cli_value(arguments, "--files");
    connector->kind = kind;
    set_text(connector, "kind", kind->name);
    if (kind->operand) set_text(connector, kind->operand, operand);
    for (size_t i = 0; i < kind->flag_count; i++)
        set_text(connector, kind->flags[i].name,
                 value_of(connector, arguments, kind->flags[i].name, kind->flags[i].name));
    if (on && (!sk_labels_read(sk_slice_text(on), labels) || !*labels))
        return sk_connector_refuse(connector, "--on takes " SK_LABELS_HELP);
    if (on) set_text(connector, "on", labels);
    if (node && sk_cli_number(node, 1, UINT32_MAX, &number))
        return sk_connector_refuse(connector, "--node takes a node's number");
    if (node && kind->hold)
        return sk_connector_refuse(connector, "this kind needs its claim, so it cannot be pinned: use --on");
    if (node) sk_connector_pin(connector, (uint32_t)number);
    sk_connector_claim(connector, "connector:%s", connector->name);
    return sk_connector_check(connector);
}

static bool has_machine(sk_connector *connector, sk_server *admin)
{
    const char *labels = sk_connector_setting(connector, "on"), *node = sk_connector_setting(connector, "node");
    sk_cluster_view *cluster = sk_alloc_zeroed(sizeof *cluster);
    sk_server_send(admin, "NODE LIST");
    bool found = sk_view_read_list(sk_server_needed_reply(admin), cluster) != 0;
    for (const sk_node_view *one = cluster->nodes; one < cluster->nodes + cluster->count; one++)
        found |= (!labels || sk_labels_match(sk_slice_text(one->labels), sk_slice_text(labels))) &&
                 (!node || strtoul(node, NULL, 10) == one->id);
    sk_free(cluster);
    if (found) return true;
    if (node && !labels) return sk_connector_refuse(connector, "there is no node %s", node);
    return sk_connector_refuse(connector, "no node%s%s has the labels %s: see skein status", node ? " numbered " : "",
                               node ? node : "", labels);
}

static bool has_room(sk_connector *connector, const sk_resp_value *all, bool replaces)
{
    const char *claim = sk_connector_setting(connector, "claim");
    for (size_t i = 0; i < all->count; i++) {
        sk_slice name = sk_resp_field(&all->items[i], "name")->text;
        bool same = sk_slice_equal(name, sk_slice_text(connector->name));
        if (same && !replaces)
            return sk_connector_refuse(connector, "there is a connector %s: see --replace", connector->name);
        if (same && !sk_slice_equal(sk_resp_field(&all->items[i], "kind")->text, sk_slice_text(connector->kind->name)))
            return sk_connector_refuse(connector, "%s is of another kind: remove it first", connector->name);
        bool same_claim = sk_slice_equal(sk_resp_field(&all->items[i], "claim")->text, sk_slice_text(claim));
        if (same && !same_claim && connector->kind->retire && !connector->kind->may_change_claim)
            return sk_connector_refuse(connector, "%s would leave its queue behind: remove it first", connector->name);
        if (!same && same_claim)
            return sk_connector_refuse(connector, "the connector %.*s does that already", (int)name.size,
                                       (const char *)name.data);
    }
    size_t size = 0;
    for (size_t i = 0; i < connector->fields.count; i++)
        size += ((const sk_connector_field *)sk_ring_at(&connector->fields, i))->value.size;
    if (size > SK_CONNECTOR_SIZE_MAX) return sk_connector_refuse(connector, "its files have more than 1 MiB");
    return all->count < SK_CONNECTORS_MAX || sk_connector_find(all, connector->name) ||
           sk_connector_refuse(connector, "there are %d connectors: remove one first", SK_CONNECTORS_MAX);
}

static void draw_password(sk_connector *connector)
{
    uint8_t random[PASSWORD_BYTES];
    ssize_t size = getrandom(random, sizeof random, 0);
    SK_ASSERT(size == sizeof random);
    sk_buffer text = {0};
    sk_text_append_hex(&text, random, sizeof random);
    sk_connector_set(connector, sk_slice_text(SK_CONNECTOR_SECRET "password"), sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

// In a selector of their own, so that the kind's commands do not reach that key, nor these commands its keys.
static void complete(sk_connector *connector)
{
    sk_buffer text = {0};
    for (const char *at = sk_connector_setting(connector, "claim"); *at; at++)
        sk_buffer_printf(&text, "%s%c", strchr("*?[]\\", *at) ? "\\" : "", *at);
    sk_connector_allow(connector, "(+get +set +publish +subscribe +readmode ~%.*s &%.*s)", (int)text.size,
                       (const char *)text.data, (int)text.size, (const char *)text.data);
    sk_buffer_clear(&text);
    for (size_t i = 0; i + 1 < connector->rights.size; i++)
        sk_buffer_append_byte(&text, connector->rights.data[i] ? connector->rights.data[i] : ' ');
    sk_connector_set(connector, sk_slice_text("rights"), sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

// ---- Requests ----

static void push(sk_ring *words, sk_slice word)
{
    *(sk_slice *)sk_ring_push(words) = word;
}

static void call(sk_server *admin, sk_ring *words)
{
    sk_server_request(admin, words->count, sk_ring_at(words, 0)); // nothing was popped, so they are in a row
    sk_server_needed_reply(admin);
    sk_ring_deinit(words);
}

// `reset` is the rule that takes away what the user had before, or NULL.
static void set_user(sk_connector *connector, sk_server *admin, const char *reset)
{
    char password[2 * PASSWORD_BYTES + 2];
    (void)snprintf(password, sizeof password, ">%s", sk_connector_setting(connector, SK_CONNECTOR_SECRET "password"));
    sk_ring words;
    sk_ring_init(&words, sizeof(sk_slice));
    push(&words, sk_slice_text("ACL"));
    push(&words, sk_slice_text("SETUSER"));
    push(&words, user_of(connector));
    if (reset) push(&words, sk_slice_text(reset));
    push(&words, sk_slice_text("on"));
    push(&words, sk_slice_text(password));
    const char *rights = (const char *)connector->rights.data;
    for (size_t at = 0; at < connector->rights.size; at += strlen(rights + at) + 1)
        push(&words, sk_slice_text(rights + at));
    call(admin, &words);
}

static void set_definition(const sk_connector *connector, sk_server *admin)
{
    sk_ring words;
    sk_ring_init(&words, sizeof(sk_slice));
    push(&words, sk_slice_text("CONNECTOR"));
    push(&words, sk_slice_text("SET"));
    push(&words, sk_slice_text(connector->name));
    for (size_t i = 0; i < connector->fields.count; i++) {
        const sk_connector_field *field = sk_ring_at(&connector->fields, i);
        if (sk_text_is_among(sk_slice_text(field->name), "name revision")) continue; // the node adds these
        push(&words, sk_slice_text(field->name));
        push(&words, field->value);
    }
    call(admin, &words);
}

// The one that runs keeps its login until it is replaced. `reset` is NULL for a new connector.
static void store(sk_connector *connector, sk_server *admin, const char *reset)
{
    draw_password(connector);
    set_user(connector, admin, reset ? NULL : "reset");
    set_definition(connector, admin);
    if (reset) set_user(connector, admin, reset);
}

static void tell_dropped(sk_connector *connector, const sk_resp_value *replaced)
{
    for (size_t i = 0; i + 1 < replaced->count; i += 2) {
        const char *name = sk_connector_keep(connector, replaced->items[i].text);
        bool is_flag = name[0] == '-' || sk_text_is_among(replaced->items[i].text, "on node");
        if (is_flag && !sk_connector_setting(connector, name))
            sk_connector_log(connector, "dropped --%s %s", without_dashes(name),
                             sk_connector_keep(connector, replaced->items[i + 1].text));
    }
}

// False: see `said`, unless `admin` has failed.
static bool define(sk_connector *connector, sk_server *admin, bool replaces)
{
    if (sk_server_ask(admin, (const char *const[]){"CONNECTOR", "LIST", NULL})) return false;
    const sk_resp_value *all = admin->reply;
    bool exists = sk_connector_find(all, connector->name);
    sk_resp_value replaced =
        exists ? sk_resp_copy(&connector->texts, sk_connector_find(all, connector->name)) : (sk_resp_value){0};
    if (!has_room(connector, all, replaces) || !has_machine(connector, admin)) return false;
    if (connector->kind->prepare && !connector->kind->prepare(connector, admin)) return false;
    complete(connector);
    store(connector, admin, exists ? "reset" : NULL);
    if (!admin->code) tell_dropped(connector, &replaced);
    return !admin->code;
}

int sk_connector_add(const sk_arguments *arguments, const sk_connector_kind *kind)
{
    sk_connector connector;
    sk_connector_init(&connector);
    int code;
    if (read_arguments(&connector, arguments, kind, kind->operand ? arguments->list[3] : NULL)) {
        sk_server admin;
        sk_server_init_cluster(&admin, arguments, 0);
        if (!define(&connector, &admin, sk_cli_value(arguments, "--replace")))
            sk_server_fail(&admin, SK_EXIT_FAILED, sk_slice_text(connector.said));
        code = sk_server_finish(&admin);
    } else {
        code = sk_cli_usage(arguments->verb, "%s", connector.said);
    }
    if (!code) printf("%s is defined. To try it: skein connector test %s\n", connector.name, connector.name);
    sk_connector_deinit(&connector);
    return code;
}

// ---- set ----

static const sk_flag *flag_named(const sk_connector_kind *kind, sk_slice name)
{
    for (size_t i = 0; i < kind->flag_count; i++) {
        if (sk_slice_equal(name, sk_slice_text(without_dashes(kind->flags[i].name)))) return &kind->flags[i];
    }
    return NULL;
}

// Kinds count flags of one name in different units, so each is parsed again now that the kind is known. Returns an exit
// code.
static int parse_for_kind(sk_connector *connector, sk_arguments *arguments, size_t flag_count)
{
    const sk_connector_kind *kind = connector->former->kind;
    for (size_t i = 0; i < flag_count; i++) {
        const char *name = arguments->verb->flags[i].name;
        if (!arguments->values[i]) continue;
        sk_verb verb = *arguments->verb;
        verb.flags = flag_named(kind, sk_slice_text(without_dashes(name)));
        verb.flag_count = 1;
        if (!verb.flags) return sk_cli_usage(arguments->verb, "the kind %s has no %s", kind->name, name);
        sk_word_list words = {.arena = &connector->texts};
        sk_words_add_option(&words, name, arguments->values[i]);
        sk_arguments parsed;
        char *rest[3];
        if (sk_cli_sort(&verb, (int)words.count, words.list, &parsed, rest)) return SK_EXIT_USAGE;
        arguments->values[i] = sk_connector_keep(connector, sk_slice_text(parsed.values[0]));
        sk_buffer_printf(&connector->given_now, "%s\n", arguments->values[i]);
    }
    return 0;
}

static bool fetch_former(sk_connector *former, sk_server *admin, const char *name)
{
    if (sk_server_ask(admin, (const char *const[]){"BACKUP", "SYNC", "system", NULL}) ||
        sk_server_ask(admin, (const char *const[]){"BACKUP", "CONNECTOR", name, NULL}))
        return false;
    if (sk_connector_decode(former, admin->reply->text))
        former->kind = sk_connector_kind_named(sk_connector_setting(former, "kind"));
    if (!sk_connector_is_known(former)) sk_server_fail(admin, SK_EXIT_FAILED, sk_slice_text(former->said));
    return !admin->code;
}

static bool read_changes(sk_connector *connector, const sk_arguments *arguments)
{
    const sk_connector_kind *kind = connector->former->kind;
    const char *operand = arguments->count > 2 ? arguments->list[2] : NULL;
    if (operand && !kind->operand) return sk_connector_refuse(connector, "the kind %s takes only flags", kind->name);
    if (operand) sk_buffer_printf(&connector->given_now, "%s\n", operand);
    else if (kind->operand) operand = sk_connector_setting(connector->former, kind->operand);
    for (sk_slice rest = unset_of(arguments), name; next_unset(&rest, &name);) {
        if (!flag_named(kind, name) && !sk_text_is_among(name, "on node"))
            return sk_connector_refuse(connector, "the kind %s has no --%s", kind->name,
                                       sk_connector_keep(connector, name));
    }
    if (!connector->given_now.size && !unset_of(arguments).size && !sk_cli_value(arguments, "--on") &&
        !sk_cli_value(arguments, "--node"))
        return sk_connector_refuse(connector, "say what is to change: skein connector add NAME %s --help has the flags",
                                   kind->name);
    return read_arguments(connector, arguments, kind, operand);
}

int sk_connector_change(const sk_arguments *arguments, size_t kind_flag_count)
{
    if (arguments->count < 2 || arguments->count > 3)
        return sk_cli_usage(arguments->verb, "set takes a name, and the flags that are to change");
    sk_connector former, connector;
    sk_connector_init(&former);
    sk_connector_init(&connector);
    connector.former = &former;
    sk_server admin;
    sk_server_init_cluster(&admin, arguments, 0);
    int code = 0;
    sk_arguments changes = *arguments;
    if (fetch_former(&former, &admin, arguments->list[1]) &&
        !(code = parse_for_kind(&connector, &changes, kind_flag_count))) {
        if (!read_changes(&connector, &changes)) code = sk_cli_usage(arguments->verb, "%s", connector.said);
        else if (!define(&connector, &admin, true))
            sk_server_fail(&admin, SK_EXIT_FAILED, sk_slice_text(connector.said));
        else printf("%s is changed. To try it: skein connector test %s\n", connector.name, connector.name);
    }
    sk_connector_deinit(&connector);
    sk_connector_deinit(&former);
    return sk_server_finish(&admin) ? admin.code : code;
}

// ---- New passwords ----

bool sk_connector_renew_logins(sk_server *admin)
{
    if (sk_server_ask(admin, (const char *const[]){"CONNECTOR", "LIST", NULL})) return false;
    sk_arena arena = {0};
    sk_resp_value all = sk_resp_copy(&arena, admin->reply);
    for (size_t i = 0; i < all.count && !admin->code; i++) {
        sk_connector connector;
        sk_connector_init(&connector);
        if (fetch_former(&connector, admin, sk_connector_keep(&connector, sk_resp_field(&all.items[i], "name")->text)))
            store(&connector, admin, "resetpass");
        sk_connector_deinit(&connector);
    }
    sk_arena_deinit(&arena);
    return !admin->code;
}

// ---- remove ----

int sk_connector_remove(const sk_arguments *arguments)
{
    sk_server admin;
    sk_server_init_cluster(&admin, arguments, 0);
    if (!sk_connector_ask_definitions(&admin)) return sk_server_finish(&admin);
    sk_connector connector;
    sk_connector_init(&connector);
    connector.name = arguments->list[1];
    const sk_resp_value *found = sk_connector_find(admin.reply, connector.name);
    bool exists = found;
    for (size_t i = 0; found && i + 1 < found->count; i += 2)
        sk_connector_set(&connector, found->items[i].text, found->items[i + 1].text);
    connector.kind = sk_connector_kind_named(sk_connector_setting(&connector, "kind"));
    if (exists) {
        sk_server_send(&admin, "CONNECTOR REMOVE %s", sk_slice_text(connector.name));
        sk_server_needed_reply(&admin);
    }
    if (!admin.code && connector.kind && connector.kind->retire) connector.kind->retire(&connector, &admin);
    sk_server_send(&admin, "ACL DELUSER %s", user_of(&connector));
    if (!sk_server_needed_reply(&admin)->integer && !exists)
        sk_server_fail(&admin, SK_EXIT_FAILED, sk_slice_text("there is no such connector"));
    if (!admin.code) printf("%s is removed\n", connector.name);
    sk_connector_deinit(&connector);
    return sk_server_finish(&admin);
}
