#include "server/command/runner.h"

#include "base/alloc.h"
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/client/wait.h"
#include "node/observe/json.h"
#include "resp/number.h"
#include "server/command/address_choice.h"
#include "server/command/family.h"
#include "server/report/promise_connectors.h"
#include "site/broker/state/queue.h"
#include "site/series/format/duration.h"

// CONNECTOR SYNC key version test passed answer [name kind state holds alert waiting success words] ...
enum { AT_KEY = 2, AT_VERSION, AT_PROBE, AT_PASSED, AT_ANSWER, AT_STATES };
enum { NAME, KIND, STATE, HOLDS, ALERT, WAITING, SUCCESS, WORDS, STATE_SIZE };
enum { TEXT_MAX = 512 };

static const sk_ns sync_pause = SK_S, absent_after = 10 * SK_S, probe_patience = 100 * SK_S;

typedef struct runner_wait {
    sk_wait wait;
    sk_node *node;
    int64_t version; // that the runner has; -1: none
} runner_wait;

static const sk_keyspace *system_keys(const sk_node *node)
{
    return sk_catalogue_machine_keyspace(node->spaces.list[SK_SPACE_SYSTEM]->machine);
}

// As far as this node has applied them, so that it needs no majority. A witness serves no devices, and runs none.
static size_t get_definitions(const sk_node *node, sk_slice out[SK_CONNECTORS_MAX])
{
    return node->env.identity.witness ? 0 : sk_connectors_get(system_keys(node), out);
}

static void forget_senders(sk_runner_link *link)
{
    sk_free(link->sending_until);
    link->sending_until = NULL;
}

static sk_runner_link *look(sk_node *node)
{
    sk_runner_link *link = &node->runner;
    const sk_space *system = node->spaces.list[SK_SPACE_SYSTEM];
    if (system->applied == link->applied) return link;
    sk_slice all[SK_CONNECTORS_MAX];
    if (link->version != sk_connectors_version(system_keys(node))) {
        forget_senders(link);
        bool had_replayed = link->applied && link->applied >= system->recovered;
        link->has_ordered |= had_replayed && system->status.leader == node->env.identity.node;
    }
    link->applied = system->applied;
    link->version = sk_connectors_version(system_keys(node));
    link->count = get_definitions(node, all);
    return link;
}

void sk_runner_admit(sk_node *node, const sk_runner_login *login)
{
    node->runner.login = login;
}

void sk_runner_link_deinit(sk_runner_link *link)
{
    sk_buffer_deinit(&link->states);
    sk_buffer_deinit(&link->probe.answer);
    forget_senders(link);
}

bool sk_runner_take_hosts(sk_node *node, sk_buffer *hosts)
{
    sk_runner_link *link = look(node);
    if (link->certified == link->version) return false;
    link->certified = link->version;
    sk_buffer_clear(hosts);
    sk_slice all[SK_CONNECTORS_MAX];
    for (size_t i = 0, count = get_definitions(node, all); i < count; i++) {
        sk_slice host = sk_connectors_field(all[i], "certify");
        if (host.size) sk_buffer_printf(hosts, "%.*s%c", SK_CALL_TEXT(host), 0);
    }
    return true;
}

// ---- How the connectors are ----

static bool is_heard(const sk_node *node)
{
    return node->runner.heard_at && node->env.now < node->runner.heard_at + absent_after;
}

bool sk_runner_is_absent(sk_node *node)
{
    return look(node)->count && !is_heard(node) && node->env.now >= node->env.started + absent_after;
}

bool sk_runner_alerts(const sk_node *node)
{
    return is_heard(node) && node->runner.alerts;
}

void sk_runner_tell(sk_node *node, sk_vitals *own)
{
    sk_site_vitals *site = &own->site;
    const sk_runner_link *link = look(node);
    uint64_t known = is_heard(node) && link->states_version == link->version ? UINT64_MAX : 0;
    site->version = link->count ? link->version : 0;
    site->holding = link->holding & known;
    site->working = link->working & known;
    site->failing = link->failing & known;
    site->fresh = link->fresh & known;
    site->no_ca = link->no_ca & site->fresh;
    site->found = known ? link->found : 0;
    own->address = (sk_address_vitals){.ready = link->ready & known};
    if (own->address.ready) memcpy(own->address.ports, link->login->ports, sizeof own->address.ports);
    site->sending = 0;
    for (size_t i = 0; is_heard(node) && link->sending_until && i < link->count; i++)
        site->sending |= (uint64_t)(node->env.now < link->sending_until[i]) << i;
}

static size_t index_of(const sk_slice *definitions, size_t count, sk_slice name)
{
    size_t i = 0;
    while (i < count && !sk_slice_equal(sk_connectors_field(definitions[i], "name"), name)) i++;
    return i;
}

uint64_t sk_runner_note_sender(sk_node *node, sk_slice name, sk_ns until)
{
    sk_runner_link *link = look(node);
    sk_slice all[SK_CONNECTORS_MAX];
    size_t count = get_definitions(node, all), index = index_of(all, count, name);
    if (index == count) return 0;
    if (!link->sending_until) link->sending_until = sk_alloc_zeroed(count * sizeof *link->sending_until);
    link->sending_until[index] = until;
    return UINT64_C(1) << index;
}

void sk_runner_write_report(sk_node *node, sk_buffer *json)
{
    sk_slice all[SK_CONNECTORS_MAX];
    size_t count = get_definitions(node, all);
    if (!look(node)->version && !node->runner.states.size) return;
    sk_json_open(json, "connectors", '{');
    sk_json_number(json, "version", look(node)->version);
    sk_json_open(json, "defined", '[');
    for (size_t i = 0; i < count; i++) {
        sk_json_open(json, NULL, '{');
        sk_json_bytes(json, "name", sk_connectors_field(all[i], "name"));
        sk_json_bytes(json, "kind", sk_connectors_field(all[i], "kind"));
        sk_json_close(json, '}');
    }
    sk_json_close(json, ']');
    sk_json_name(json, "here");
    bool told = is_heard(node) && node->runner.states.size;
    sk_buffer_append_slice(json, told ? sk_buffer_slice(&node->runner.states) : sk_slice_text("[]"));
    sk_json_close(json, '}');
}

static int64_t number_of(sk_slice text)
{
    int64_t number;
    return sk_number_parse(text, &number) && number >= 0 ? number : -1;
}

static sk_slice cut(sk_slice text)
{
    return text.size > TEXT_MAX ? sk_slice_make(text.data, TEXT_MAX) : text;
}

// A bridge cannot tell: it gets no message while the other broker is away.
static uint64_t backlog_of(const sk_node *node, sk_slice name)
{
    const sk_space *home = node->spaces.list[SK_SPACE_DEFAULT];
    const sk_keyspace *keyspace = home && !home->status.remote ? sk_keyspace_of(home->machine) : NULL;
    sk_slice all[SK_CONNECTORS_MAX], id = {0};
    for (size_t i = 0, count = get_definitions(node, all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "name"), name)) id = sk_connectors_field(all[i], "session");
    }
    sk_mqtt_session session;
    return keyspace && id.size && sk_mqtt_session_get(keyspace, id, &session)
               ? sk_mqtt_backlog(keyspace, session.number)
               : 0;
}

static bool is_backup_fresh(sk_slice definition, int64_t age_ms)
{
    uint64_t every_ms;
    if (!sk_duration_parse(sk_connectors_field(definition, "--every"), &every_ms))
        every_ms = SK_BACKUP_EVERY_S * UINT64_C(1000);
    return age_ms >= 0 && (uint64_t)age_ms / 1000 < sk_backup_lasts_s(every_ms / 1000);
}

static bool lacks_authority(const sk_node *node, sk_slice definition, sk_slice state)
{
    if (sk_connectors_field(definition, SK_BACKUP_RECIPIENT).size) return sk_text_is_among(state, SK_BACKUP_NO_CA);
    return sk_node_host_tls(node->env.host).on;
}

static void keep_sets(sk_node *node, const sk_slice *words, size_t count)
{
    sk_runner_link *link = &node->runner;
    sk_slice all[SK_CONNECTORS_MAX];
    size_t defined = get_definitions(node, all);
    link->states_version = link->version;
    link->holding = link->working = link->failing = link->fresh = link->no_ca = link->ready = 0;
    link->found = 0;
    for (const sk_slice *one = words; one < words + count * STATE_SIZE; one += STATE_SIZE) {
        size_t index = index_of(all, defined, one[NAME]);
        if (index == defined) continue;
        uint64_t bit = UINT64_C(1) << index;
        if (number_of(one[HOLDS]) > 0) link->holding |= bit;
        if (!sk_text_is_among(one[STATE], "starting failing overdue")) link->working |= link->holding & bit;
        if (number_of(one[ALERT]) > 0) link->failing |= bit;
        if (sk_text_is_among(one[KIND], "backup") && is_backup_fresh(all[index], number_of(one[SUCCESS])))
            link->fresh |= bit;
        if (link->fresh & bit && lacks_authority(node, all[index], one[STATE])) link->no_ca |= bit;
        if (sk_text_is_among(one[KIND], "backup") && sk_text_begins(one[WORDS], sk_slice_text(SK_BACKUP_SUCCEEDED)))
            link->found |= SK_FOUND_SUCCESSOR;
        if (sk_text_is_among(one[KIND], "address") && link->holding & bit &&
            sk_text_begins(one[WORDS], sk_slice_text(SK_ADDRESS_TAKEN)))
            link->found |= SK_FOUND_RIVAL;
        if (sk_text_is_among(one[KIND], "address") && sk_text_is_among(one[STATE], "standby starting holding") &&
            !one[WORDS].size)
            link->ready |= bit;
    }
}

static void keep_states(sk_node *node, const sk_slice *words, size_t count)
{
    sk_runner_link *link = &node->runner;
    sk_buffer *json = &link->states;
    sk_buffer_clear(json);
    link->alerts = false;
    sk_buffer_append_byte(json, '[');
    for (const sk_slice *one = words; one < words + count * STATE_SIZE; one += STATE_SIZE) {
        link->alerts |= number_of(one[ALERT]) > 0;
        sk_json_open(json, NULL, '{');
        sk_json_bytes(json, "name", cut(one[NAME]));
        sk_json_bytes(json, "kind", cut(one[KIND]));
        sk_json_bytes(json, "state", cut(one[STATE]));
        sk_json_flag(json, "holds", number_of(one[HOLDS]) > 0);
        sk_json_flag(json, "alert", number_of(one[ALERT]) > 0);
        uint64_t waiting = number_of(one[WAITING]) > 0 ? (uint64_t)number_of(one[WAITING]) : 0;
        sk_json_number(json, "waiting", waiting + backlog_of(node, one[NAME]));
        if (number_of(one[SUCCESS]) >= 0) sk_json_number(json, "success_age_ms", (uint64_t)number_of(one[SUCCESS]));
        sk_json_bytes(json, "words", cut(one[WORDS]));
        sk_json_close(json, '}');
    }
    sk_json_close(json, ']');
}

// ---- SYNC ----

// A virtual IP that some machine holds, else this machine's address.
static sk_slice dashboard_host(const sk_node *node)
{
    sk_slice all[SK_CONNECTORS_MAX];
    uint64_t working = sk_connectors_working(node);
    for (size_t i = 0, count = get_definitions(node, all); i < count; i++) {
        sk_slice address = sk_connectors_field(all[i], "certify");
        if (address.size && (working >> i & 1)) return address;
    }
    const char *own = node->env.config.client_address, *colon = strrchr(own, ':');
    sk_slice host = sk_slice_make(own, colon ? (size_t)(colon - own) : 0);
    if (sk_text_take(&host, "[")) host.size -= host.size > 0;
    return host;
}

// For the links in notifications. It is empty if no phone could open it.
static void reply_dashboard(const sk_node *node, sk_reply *reply)
{
    sk_slice host = dashboard_host(node);
    sk_buffer url = {0};
    if (node->env.config.http_port && sk_text_is_name(host, ".:-_") && !sk_text_begins(host, sk_slice_text("127.")) &&
        !sk_text_is_among(host, "0.0.0.0 :: ::1 localhost"))
        sk_buffer_printf(&url, memchr(host.data, ':', host.size) ? "%s://[%.*s]:%u" : "%s://%.*s:%u",
                         sk_node_host_tls(node->env.host).on ? "https" : "http", (int)host.size,
                         (const char *)host.data, (unsigned)node->env.config.http_port);
    sk_pair_bytes(reply, "dashboard", sk_buffer_slice(&url));
    sk_buffer_deinit(&url);
}

static void close_sync(sk_wait *wait)
{
    sk_free(SK_CONTAINER(wait, runner_wait, wait));
}

static enum sk_wait_result poll_sync(sk_wait *wait, sk_reply *reply, bool late)
{
    const runner_wait *waiting = SK_CONTAINER(wait, runner_wait, wait);
    sk_node *node = waiting->node;
    sk_runner_link *link = look(node);
    bool changed = waiting->version != (int64_t)link->version, probes = *link->probe.name && !link->probe.sent;
    bool is_removed = node->members.removed; // it stops now, and the runner would go on alone
    if (!changed && !probes && !late && !is_removed) return SK_WAIT_ON;
    link->heard_at = node->env.now;
    link->probe.sent = true;
    sk_buffer cluster = {0};
    sk_text_append_hex(&cluster, node->env.identity.cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_reply_map(reply, changed ? 14 : 12);
    sk_reply_text(reply, "cluster");
    sk_reply_bulk(reply, sk_buffer_slice(&cluster));
    sk_buffer_deinit(&cluster);
    sk_pair_integer(reply, "node", node->env.identity.node);
    sk_pair_text(reply, "labels", node->env.config.labels);
    sk_pair_text(reply, "mqtt", link->login->mqtt);
    reply_dashboard(node, reply);
    sk_pair_integer(reply, "version", link->version);
    sk_pair_integer(reply, "test", link->probe.id);
    sk_pair_text(reply, "tested", probes ? link->probe.name : "");
    sk_pair_integer(reply, "retired", is_removed || sk_members_is_retired(&node->members));
    sk_pair_integer(reply, "leave", sk_addresses_to_leave(node, link->login->ports));
    sk_pair_integer(reply, "replaced", sk_connectors_found_successor(node));
    sk_pair_integer(reply, "rival", sk_connectors_found_rival(node));
    if (!changed) return SK_WAIT_DONE;
    sk_slice all[SK_CONNECTORS_MAX];
    size_t count = get_definitions(node, all);
    sk_pair_integer(reply, "latest", link->has_ordered);
    sk_reply_text(reply, "definitions");
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_bulk(reply, all[i]);
    return SK_WAIT_DONE;
}

static bool is_key(const sk_runner_login *login, sk_slice text)
{
    sk_password_hash given, own;
    _Static_assert(sizeof own.bytes == SK_CONNECTOR_KEY_SIZE, "it is compared as a hash is");
    if (!login || !sk_text_read_hex(text, given.bytes, sizeof given.bytes)) return false;
    memcpy(own.bytes, login->key, sizeof own.bytes);
    return sk_password_hash_equal(&given, &own);
}

static void begin_wait(sk_node_call *call, const sk_wait_ops *ops, int64_t version, sk_ns deadline)
{
    runner_wait *waiting = sk_alloc_zeroed(sizeof *waiting);
    waiting->node = call->node;
    waiting->version = version;
    sk_wait_init(&waiting->wait, ops, SK_WAIT_TURNS, deadline);
    sk_wait_begin(&waiting->wait, call->client, call->slot);
}

void sk_node_run_connector_sync(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_sync, .close = close_sync};
    sk_runner_link *link = look(call->node);
    const sk_slice *argv = call->argv;
    size_t count = (call->argc - AT_STATES) / STATE_SIZE;
    if (!is_key(link->login, argv[AT_KEY])) {
        sk_reply_error(&call->reply, "WRONGPASS this is not the key in this node's " SK_CONNECTOR_LOGIN_FILE);
        return;
    }
    if (count > SK_CONNECTORS_MAX || call->argc != AT_STATES + count * STATE_SIZE) {
        sk_call_wrong_arity(call);
        return;
    }
    link->client = call->client->id;
    link->heard_at = call->node->env.now;
    keep_states(call->node, argv + AT_STATES, count);
    keep_sets(call->node, argv + AT_STATES, count);
    if (!count && !link->count) sk_buffer_deinit(&link->states);
    if (*link->probe.name && number_of(argv[AT_PROBE]) == (int64_t)link->probe.id) {
        link->probe.answered = true;
        link->probe.passed = number_of(argv[AT_PASSED]) > 0;
        sk_buffer_clear(&link->probe.answer);
        sk_buffer_append_slice(&link->probe.answer, cut(argv[AT_ANSWER]));
    }
    begin_wait(call, &ops, number_of(argv[AT_VERSION]), count || link->count ? link->heard_at + sync_pause : SK_NEVER);
}

// ---- TEST ----

static void close_probe(sk_wait *wait)
{
    *SK_CONTAINER(wait, runner_wait, wait)->node->runner.probe.name = 0;
    close_sync(wait);
}

static enum sk_wait_result poll_probe(sk_wait *wait, sk_reply *reply, bool late)
{
    const sk_node *node = SK_CONTAINER(wait, runner_wait, wait)->node;
    const sk_runner_link *link = &node->runner;
    if (link->probe.answered) {
        sk_reply_map(reply, 2);
        sk_pair_integer(reply, "passed", link->probe.passed);
        sk_reply_text(reply, "answer");
        sk_reply_bulk(reply, sk_buffer_slice(&link->probe.answer));
    } else if (late || !is_heard(node)) {
        sk_reply_error(reply, "ERR this machine's skein-connectors has not answered");
    } else {
        return SK_WAIT_ON;
    }
    return SK_WAIT_DONE;
}

void sk_node_run_connector_probe(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_probe, .close = close_probe};
    sk_runner_link *link = &call->node->runner;
    if (!sk_call_names_connector(call)) return;
    if (!is_heard(call->node) || !link->states.size) {
        sk_reply_error(&call->reply, "ERR this machine runs no connectors: see systemctl status skein-connectors");
    } else if (*link->probe.name) {
        sk_reply_error(&call->reply, "TRYAGAIN another test is under way on this machine");
    } else {
        sk_call_set_text(link->probe.name, sizeof link->probe.name, call->argv[2]);
        link->probe.id++;
        link->probe.sent = link->probe.answered = false;
        begin_wait(call, &ops, 0, call->node->env.now + probe_patience);
    }
}
