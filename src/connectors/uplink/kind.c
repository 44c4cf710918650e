// The connector of the kind `uplink`: makes the uplink, and sends it.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/level.h"
#include "base/words.h"
#include "connectors/uplink/options.h"
#include "connectors/uplink/sender.h"
#include "kit/errors.h"
#include "site/series/format/selector.h"

#define NAME_SETTING  "uplink-name"  // with its space's prefix
#define MADE_SETTING  "uplink-made"  // by the connector, and so it goes with it
#define PLACE_SETTING "uplink-place" // kind and place are sent; a connector of an earlier release keeps its labels
#define TOKEN_SETTING "uplink-site"  // the site's token (ingest.h)
#define TOKEN_KEY     "connector:uplink:site"

enum { NAME_SIZE = 512, WORDS_MAX = 48, SPACE_NAME_SIZE = 128 };
enum { COPY_DAYS = 30, COPY_DAYS_MAX = 36500 };

static const char *setting(const sk_connector *connector, const char *name)
{
    return sk_connector_setting(connector, name);
}

static bool is_number(const sk_connector *connector, const char *flag, unsigned long max)
{
    return !setting(connector, flag) || !sk_cli_number(setting(connector, flag), 1, max, &(unsigned long){0});
}

// Whether the URL's query has a secret. InfluxDB 1 takes its password there, and other receivers take a token.
static bool has_secret(const char *url)
{
    sk_slice rest = sk_slice_text(url + strcspn(url, "?")), pair, name;
    for (sk_text_take(&rest, "?"); sk_text_next(&rest, '&', &pair);) {
        if (sk_text_next(&pair, '=', &name) && sk_text_is_among(name, "p password token access_token api_key apikey"))
            return true;
    }
    return false;
}

// NULL: they fit together.
static const char *fault_of_flags(const sk_connector *connector)
{
    bool series = setting(connector, "--series"), stream = setting(connector, "--stream");
    bool existing = setting(connector, "--uplink"), copies = setting(connector, "--copy-to");
    if (series + stream + existing != 1) return "say what to send, with one of --series, --stream and --uplink";
    if (copies == !!setting(connector, "--to")) return "say where to send, with --to or --copy-to";
    if (!copies && has_secret(setting(connector, "--to")))
        return "--to is shown in listings, so a password or token belongs in the file of --credentials";
    if (copies && (!series || !*setting(connector, "--copy-to")))
        return "--copy-to takes a prefix, and is for --series";
    if (copies && (setting(connector, "--credentials") || setting(connector, "--compression")))
        return "--credentials and --compression are for --to";
    if (!is_number(connector, "--copy-days", COPY_DAYS_MAX) || (setting(connector, "--copy-days") && !copies))
        return "--copy-days takes a number of days, and is for --copy-to";
    if (setting(connector, "--trim") && !stream) return "--trim is for --stream";
    if (setting(connector, "--site") && (stream || copies)) return "--site is for series that are sent with --to";
    if (setting(connector, "--keys") && !series) return "--keys is for --series";
    if (existing &&
        (setting(connector, "--maxage") || setting(connector, "--space") || setting(connector, "--gateway")))
        return "--uplink names one that exists, with its own space and options";
    if (setting(connector, "--space") && (setting(connector, "--gateway") || stream))
        return "--space is for --series without --gateway; a stream's key chooses its space";
    if (!is_number(connector, "--gateway", UINT32_MAX)) return "--gateway takes a node's number";
    if (!is_number(connector, "--maxage", UINT32_MAX)) return "--maxage takes seconds";
    return is_number(connector, "--timeout", SK_SENDER_TIMEOUT_S_MAX) ? NULL : "--timeout is from 1 to 3600 seconds";
}

static bool check(sk_connector *connector)
{
    sk_receiver *receiver = connector->state;
    const char *fault = fault_of_flags(connector), *url = setting(connector, "--to");
    const char *timeout = setting(connector, "--timeout");
    if (fault) return sk_connector_refuse(connector, "%s", fault);
    if (!url) {
        receiver->numbers_only = true;
        const char *days = setting(connector, "--copy-days");
        receiver->retention_ms = (uint64_t)(days ? strtoul(days, NULL, 10) : COPY_DAYS) * 86400 * 1000;
        sk_buffer_printf(&receiver->payload, "redis://localhost?prefix=%s", setting(connector, "--copy-to"));
        url = sk_receiver_keep(receiver, sk_buffer_slice(&receiver->payload));
    }
    receiver->name = setting(connector, NAME_SETTING);
    receiver->site = setting(connector, "--site");
    receiver->site_token = receiver->site ? setting(connector, TOKEN_SETTING) : NULL;
    receiver->sends_place = !receiver->numbers_only && (receiver->site || setting(connector, PLACE_SETTING));
    receiver->timeout = (timeout ? strtoul(timeout, NULL, 10) : SK_SENDER_TIMEOUT_S) * SK_S;
    if (!sk_receiver_parse(receiver, connector, url, setting(connector, "--credentials"),
                           setting(connector, "--compression")) ||
        !sk_receiver_check(receiver))
        return sk_connector_refuse(connector, "%s", sk_receiver_why(receiver));
    if (receiver->kind->series_only && setting(connector, "--stream"))
        return sk_connector_refuse(connector, "%s:// takes series, not a stream", receiver->kind->scheme);
    return true;
}

// ---- What it needs in the cluster ----

static void copy_text(char *out, size_t size, sk_slice text)
{
    (void)snprintf(out, size, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
}

static void find_space_of(sk_server *admin, const char *key, char space[SPACE_NAME_SIZE])
{
    sk_server_send(admin, "SPACE ROUTE %s", sk_slice_text(key));
    copy_text(space, SPACE_NAME_SIZE, sk_resp_field(sk_server_needed_reply(admin), "space")->text);
}

static void make_own_space(sk_server *admin, const char *node, char space[SPACE_NAME_SIZE])
{
    char prefix[SPACE_NAME_SIZE + 1];
    (void)snprintf(space, SPACE_NAME_SIZE, "gw%s", node);
    (void)snprintf(prefix, sizeof prefix, "%s/", space);
    sk_server_send(admin, "SPACE INFO %s", sk_slice_text(space));
    if (sk_server_reply(admin)->type != SK_RESP_FAILURE) return;
    sk_server_send(admin, "SPACE CREATE %s PREFIX %s PROTOCOL primary OPTION nodes %s failover manual",
                   sk_slice_text(space), sk_slice_text(prefix), sk_slice_text(node));
    sk_server_needed_reply(admin);
}

// A space that no node has to reach, for the copies; unless the prefix has a space already.
static bool make_merged_space(sk_connector *connector, sk_server *admin, const char *prefix, const char *source)
{
    char space[SPACE_NAME_SIZE];
    find_space_of(admin, prefix, space);
    if (!strcmp(space, "default")) {
        copy_text(space, sizeof space, sk_slice_make(prefix, strcspn(prefix, "/:")));
        sk_server_send(admin, "SPACE CREATE %s PREFIX %s PROTOCOL crdt", sk_slice_text(space), sk_slice_text(prefix));
        sk_server_needed_reply(admin);
    }
    if (!admin->code && !strcmp(space, source))
        return sk_connector_refuse(connector, "--copy-to leads into the space that it copies");
    sk_connector_allow(connector, "+ping");
    sk_buffer pattern = {0};
    for (const char *at = prefix; *at; at++) sk_buffer_printf(&pattern, "%s%c", strchr("*?[]\\", *at) ? "\\" : "", *at);
    sk_connector_allow(connector, "(+ts.add ~%.*s*)", (int)pattern.size, (const char *)pattern.data);
    sk_buffer_deinit(&pattern);
    return true;
}

// A gateway's own space works without a majority, and so must the connector that sends it. False: see `said`.
static bool look_at_space(sk_connector *connector, sk_server *admin, const char *space, char prefix[NAME_SIZE])
{
    sk_server_send(admin, "SPACE INFO %s", sk_slice_text(space));
    const sk_resp_value *info = sk_server_needed_reply(admin), *options = sk_resp_field(info, "options");
    bool has_order = sk_resp_field(info, "linearizable")->integer || sk_resp_field(options, "failover")->text.size;
    copy_text(prefix, NAME_SIZE / 2, sk_resp_field(info, "prefix")->text);
    if (!admin->code && !has_order)
        return sk_connector_refuse(connector,
                                   "the space %s has no order of its writes, and so no uplink: write to a "
                                   "gateway's own space, and fill this one from it with --gateway and --copy-to",
                                   space);
    char nodes[24];
    unsigned long node = 0;
    copy_text(nodes, sizeof nodes, sk_resp_field(options, "nodes")->text);
    if (sk_slice_equal_nocase(sk_resp_field(options, "failover")->text, "manual") &&
        !sk_cli_number(nodes, 1, UINT32_MAX, &node))
        sk_connector_pin(connector, (uint32_t)node);
    const char *gateway = setting(connector, "--gateway");
    if (!admin->code && gateway && node != strtoul(gateway, NULL, 10))
        return sk_connector_refuse(connector, "the space %s is not the own space of node %s", space, gateway);
    return true;
}

static bool is_same(const char *value, sk_slice stored)
{
    return sk_slice_equal(sk_slice_text(value ? value : ""), stored);
}

// An uplink that --replace left behind would wait for ever, and two senders of one would each get a part of its records.
static bool is_free(sk_connector *connector, sk_server *admin, const char *name)
{
    static const char *const sources[] = {"--series", "--keys", "--stream"};
    sk_server_send(admin, "CONNECTOR LIST");
    const sk_resp_value *all = sk_server_needed_reply(admin), *old = sk_connector_find(all, connector->name);
    for (size_t i = 0; i < all->count; i++) {
        sk_slice other = sk_resp_field(&all->items[i], "name")->text;
        if (&all->items[i] != old && is_same(name, sk_resp_field(&all->items[i], NAME_SETTING)->text))
            return sk_connector_refuse(connector, "the connector %.*s sends that uplink; each receiver needs its own",
                                       (int)other.size, (const char *)other.data);
    }
    if (!old || !sk_resp_field(old, MADE_SETTING)->text.size) return true;
    bool same = is_same(name, sk_resp_field(old, NAME_SETTING)->text);
    for (size_t i = 0; i < sizeof sources / sizeof *sources && !setting(connector, "--uplink"); i++)
        same &= is_same(setting(connector, sources[i]), sk_resp_field(old, sources[i])->text);
    return same || sk_connector_refuse(connector,
                                       "--replace keeps the queue, so it cannot change what is sent. Add another "
                                       "connector, or remove %s first, which gives up what is waiting",
                                       connector->name);
}

// In a filter an equals sign comes before any brace.
static bool is_selector(const char *series)
{
    return strcmp(series, "all") != 0 && series[strcspn(series, "{=")] != '=';
}

static void warn_if_empty(sk_server *admin, const char *name)
{
    sk_server_send(admin, "UPLINK INFO %s", sk_slice_text(name));
    const sk_resp_value *info = sk_server_reply(admin);
    if (info->count && !sk_resp_field(info, "depth")->integer && !sk_resp_field(info, "sent")->integer)
        (void)fputs("skein connector: so far --series selects no readings\n", stderr);
}

// Trimming cannot wait for them, since a group that nobody reads any more would fill the space.
static void warn_of_groups(sk_server *admin, const char *stream)
{
    sk_server_send(admin, "XINFO GROUPS %s", sk_slice_text(stream));
    if (sk_server_reply(admin)->count)
        (void)fputs("skein connector: --trim also removes entries that the stream's consumer groups have not read\n",
                    stderr);
}

static void make_uplink(sk_connector *connector, sk_server *admin, const char *name)
{
    const char *stream = setting(connector, "--stream"), *keys = setting(connector, "--keys");
    const char *age = setting(connector, "--maxage");
    sk_slice words[WORDS_MAX + 10] = {sk_slice_text("UPLINK"), sk_slice_text("CREATE"), sk_slice_text(name),
                                      sk_slice_text(stream ? "STREAM" : "SERIES")};
    size_t count = 4;
    char age_ms[32];
    sk_buffer selector = {0};
    if (stream) {
        words[count++] = sk_slice_text(stream);
    } else if (is_selector(setting(connector, "--series"))) {
        sk_selector_quote_all(&selector, sk_slice_text(setting(connector, "--series")));
        words[count++] = sk_slice_text("MATCH");
        words[count++] = sk_buffer_slice(&selector);
    } else if (strcmp(setting(connector, "--series"), "all") != 0) {
        words[count++] = sk_slice_text("FILTER");
        for (sk_slice rest = sk_slice_text(setting(connector, "--series"));
             count < WORDS_MAX && sk_text_next_word(&rest, &words[count]);)
            count++;
    }
    if (setting(connector, "--trim")) words[count++] = sk_slice_text("TRIM");
    if (keys) words[count++] = sk_slice_text("KEYS");
    if (keys) words[count++] = sk_slice_text(keys);
    if (age) (void)snprintf(age_ms, sizeof age_ms, "%lu000", strtoul(age, NULL, 10));
    if (age) words[count++] = sk_slice_text("MAXAGE");
    if (age) words[count++] = sk_slice_text(age_ms);
    const sk_receiver *receiver = connector->state;
    if (receiver->kind->takes_meaning && (receiver->site || setting(connector, PLACE_SETTING))) {
        words[count++] = sk_slice_text("WITH");
        words[count++] = sk_slice_text("DESCRIPTIONS");
    }
    int attempts = 0;
    do { // a new space needs a moment
        sk_server_request(admin, count, words);
        sk_server_needed_reply(admin);
    } while (sk_server_retry(admin, &attempts));
    sk_buffer_deinit(&selector);
    if (!admin->code && !stream && strcmp(setting(connector, "--series"), "all") != 0) warn_if_empty(admin, name);
    if (!admin->code && setting(connector, "--trim")) warn_of_groups(admin, stream);
    sk_connector_remember(connector, MADE_SETTING, "yes");
}

static bool fits_uplink(sk_connector *connector, sk_server *admin, const char *name)
{
    const sk_receiver *receiver = connector->state;
    sk_server_send(admin, "UPLINK INFO %s", sk_slice_text(name));
    sk_slice type = sk_resp_field(sk_server_needed_reply(admin), "type")->text;
    return !receiver->kind->series_only || !sk_slice_equal_nocase(type, "stream") ||
           sk_connector_refuse(connector, "%s:// takes series, and %s is an uplink of a stream", receiver->kind->scheme,
                               name);
}

// Below level 6 a machine of an earlier release may take the connector over, and would send other labels.
static bool choose_labels(sk_connector *connector, sk_server *admin)
{
    if (!setting(connector, "--to") || setting(connector, "--stream")) return true;
    sk_server_send(admin, "NODE LEVEL");
    if (sk_resp_field(sk_server_reply(admin), "level")->integer < SK_LEVEL_6)
        return !setting(connector, "--site") || admin->code ||
               sk_connector_refuse(connector, "--site needs cluster level 6: see NODE LEVEL RAISE");
    sk_server_send(admin, "CONNECTOR LIST");
    const sk_resp_value *old = sk_connector_find(sk_server_needed_reply(admin), connector->name);
    if (old ? sk_resp_field(old, PLACE_SETTING)->text.size > 0 : !setting(connector, "--uplink"))
        sk_connector_remember(connector, PLACE_SETTING, "yes");
    if (!admin->code && !old && setting(connector, "--series") && !setting(connector, "--site"))
        (void)fputs(
            "skein connector: if other sites send to this receiver too, add --site NAME, or equal series become one\n",
            stderr);
    return true;
}

// The token lies in a key, so it outlasts a connector and comes back from a backup, but is in no site file. The cluster's
// id would not do: a restore changes it, and sites with equal addresses have the same.
static bool find_token(sk_connector *connector, sk_server *admin)
{
    const sk_receiver *receiver = connector->state;
    if (!receiver->site || !receiver->kind->takes_meaning || admin->code) return true;
    uint64_t random;
    char drawn[17];
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        return sk_connector_refuse(connector, "this machine gives no random numbers");
    (void)snprintf(drawn, sizeof drawn, "%016" PRIx64, random);
    sk_server_send(admin, "GET %s", sk_slice_text(TOKEN_KEY)); // A full space refuses even a SET that changes nothing.
    sk_slice stored = sk_server_needed_reply(admin)->text;
    if (!stored.size) {
        sk_server_send(admin, "SET %s %s NX GET", sk_slice_text(TOKEN_KEY), sk_slice_text(drawn));
        stored = sk_server_needed_reply(admin)->text;
    }
    sk_connector_remember(connector, TOKEN_SETTING,
                          sk_connector_keep(connector, stored.size ? stored : sk_slice_text(drawn)));
    return true;
}

static bool prepare(sk_connector *connector, sk_server *admin)
{
    const char *existing = setting(connector, "--uplink"), *stream = setting(connector, "--stream");
    const char *gateway = setting(connector, "--gateway"), *copies = setting(connector, "--copy-to");
    char space[SPACE_NAME_SIZE] = "default", name[NAME_SIZE];
    if (setting(connector, "--space")) copy_text(space, sizeof space, sk_slice_text(setting(connector, "--space")));
    if (gateway) make_own_space(admin, gateway, space);
    if (existing || stream) find_space_of(admin, existing ? existing : stream, space);
    if (!look_at_space(connector, admin, space, name)) return false;
    if (!admin->code && !*name && strcmp(space, "default") != 0)
        return sk_connector_refuse(connector, "the space %s has no prefix, by which an uplink is found", space);
    size_t size = existing ? 0 : strlen(name);
    (void)snprintf(name + size, sizeof name - size, "%s", existing ? existing : connector->name);
    if (!is_free(connector, admin, name) || !choose_labels(connector, admin) || !find_token(connector, admin))
        return false;
    if (copies && !make_merged_space(connector, admin, copies, space)) return false;
    if (!existing) make_uplink(connector, admin, name);
    else if (!fits_uplink(connector, admin, name)) return false;
    sk_connector_remember(connector, NAME_SETTING, name);
    sk_connector_allow(connector, "(+uplink|info +uplink|next +uplink|ack ~%s)", name);
    return true;
}

static void retire(sk_connector *connector, sk_server *admin)
{
    const char *name = setting(connector, NAME_SETTING);
    if (!name || !setting(connector, MADE_SETTING)) return;
    sk_server_send(admin, "UPLINK DROP %s", sk_slice_text(name));
    const sk_resp_value *reply = sk_server_reply(admin);
    if (reply->type == SK_RESP_INTEGER && reply->integer)
        printf("%lld records of the uplink %s were not sent\n", (long long)reply->integer, name);
    if (reply->type == SK_RESP_FAILURE && !sk_error_is(reply->text, SK_ERROR_NO_UPLINK))
        printf("its uplink cannot be reached, and stays: end it later with skein call UPLINK DROP %s\n", name);
}

// ---- At work ----

static bool load(sk_connector *connector)
{
    sk_receiver *receiver = connector->state;
    if (setting(connector, "--copy-to")) receiver->endpoint = connector->node;
    if (!receiver->name) receiver->name = connector->name;
    return sk_receiver_load(receiver);
}

static void run(sk_connector *connector)
{
    sk_server node;
    sk_server_init_node(&node, &sk_verb_uplink, &connector->node, SK_SENDER_NODE_PATIENCE);
    if (load(connector)) sk_sender_run(connector->state, &node, connector, false);
    else sk_connector_cannot_reach(connector, "%s", sk_receiver_why(connector->state));
    sk_server_deinit(&node);
}

static bool probe(sk_connector *connector)
{
    sk_receiver *receiver = connector->state;
    if (load(connector) && receiver->kind->probe(receiver) == SK_DELIVERY_CONFIRMED)
        return sk_connector_answer(connector, "%s", sk_receiver_why(receiver));
    return sk_connector_refuse(connector, "%s", sk_receiver_why(receiver));
}

static void close_uplink(sk_connector *connector)
{
    sk_receiver_close(connector->state);
}

static const sk_flag flags[] = {
    {"--series", NULL, "FILTER", "send the series of a selector, or with labels such as 'kind=meter'; or all"},
    {"--keys", NULL, "PATTERN", "of those, only the series whose keys match"},
    {"--space", NULL, "NAME", "the space of the series (default: the default space)"},
    {"--gateway", NULL, "NODE", "or that node's own space, gwNODE, which is made if it is not there"},
    {"--stream", NULL, "KEY", "send this stream"},
    {"--trim", NULL, NULL, "and remove the entries that were sent"},
    {"--maxage", NULL, "SECONDS", "pass over older records"},
    {"--uplink", NULL, "NAME", "or send an uplink that UPLINK CREATE has made"},
    {"--copy-to", NULL, "PREFIX", "in place of --to: into this cluster, where a crdt space is made for the prefix"},
    {"--copy-days", NULL, "DAYS", "and keep the copies, which are in every node's memory, for so long (default 30)"},
    SK_SENDER_FLAGS,
};

const sk_connector_kind sk_connector_kind_uplink = {
    .name = "uplink",
    .usage = "--series FILTER | --stream KEY | --uplink NAME --to URL [flags]",
    .summary = "sends series or a stream to Kafka, NATS, MQTT, Prometheus, InfluxDB or Redis",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .state_size = sizeof(sk_receiver),
    .check = check,
    .prepare = prepare,
    .retire = retire,
    .run = run,
    .probe = probe,
    .close = close_uplink,
};
