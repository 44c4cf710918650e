// The connector of the kind `notify` (docs/manual/notifications.md). In the cluster it has a RECEIVER if it tells people
// the present state, and else an uplink of the stream of alarms.
#include <inttypes.h>
#include <stdio.h>

#include "base/glob.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "connectors/notify/send.h"
#include "connectors/notify/alertmanager.h"
#include "connectors/notify/locality.h"
#include "connectors/notify/news_sender.h"
#include "connectors/notify/queue_sender.h"
#include "kit/claimant.h"
#include "kit/duration.h"
#include "kit/request.h"
#include "connectors/notify/watch.h"
#include "kit/new_site.h"
#include "kit/optional.h"

#define PREFIX_SETTING "notify-prefix"
#define OLDER_SETTING  "notify-older"
#define NEWS_SETTING   "notify-news" // it has a RECEIVER

static const sk_ns gathering_max = 30 * SK_S;

static const char *joined(sk_connector *connector, const char *prefix, const char *before, const char *after)
{
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s%s%s%s", prefix, before, connector->name, after);
    const char *copy = sk_connector_keep(connector, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return copy;
}

static sk_notify_names names_of(sk_connector *connector)
{
    const char *prefix = sk_connector_setting(connector, PREFIX_SETTING);
    const char *older = sk_connector_setting(connector, OLDER_SETTING);
    const char *stream = sk_connector_setting(connector, "--stream");
    if (!prefix) prefix = "";
    return (sk_notify_names){.prefix = prefix,
                             .stream = stream ? stream : "alarms",
                             .queue = joined(connector, prefix, "notify:", ""),
                             .summary_key = joined(connector, prefix, "connector:", ":summary"),
                             .missed_key = joined(connector, prefix, "connector:", ":owed"),
                             .older = older ? older : "0-0"};
}

static bool check(sk_connector *connector)
{
    return sk_notify_read_settings(connector->state, connector);
}

// ---- What it needs in the cluster ----

// A gateway's own space works without a majority, and so must its sender.
static bool find_space(sk_connector *connector, sk_server *admin, const char *stream)
{
    sk_server_send(admin, "SPACE ROUTE %s", sk_slice_text(stream));
    const char *space = sk_connector_keep(connector, sk_resp_field(sk_server_needed_reply(admin), "space")->text);
    sk_server_send(admin, "SPACE INFO %s", sk_slice_text(space));
    const sk_resp_value *info = sk_server_needed_reply(admin), *options = sk_resp_field(info, "options");
    sk_connector_remember(connector, PREFIX_SETTING, sk_connector_keep(connector, sk_resp_field(info, "prefix")->text));
    unsigned long node;
    if (sk_slice_equal_nocase(sk_resp_field(options, "failover")->text, "manual") &&
        !sk_cli_number(sk_connector_keep(connector, sk_resp_field(options, "nodes")->text), 1, UINT32_MAX, &node))
        sk_connector_pin(connector, (uint32_t)node);
    return admin->code || sk_text_is_among(sk_resp_field(info, "protocol")->text, "raft primary") ||
           sk_connector_refuse(connector, "no rules run in the space %s, so it has no alarms", space);
}

static void allow_under(sk_connector *connector, const char *commands, const char *start, const char *end)
{
    sk_buffer pattern = {0};
    for (const char *at = start; *at; at++) sk_buffer_printf(&pattern, "%s%c", strchr("*?[]\\", *at) ? "\\" : "", *at);
    sk_connector_allow(connector, "(%s ~%s%s)", commands, sk_connector_keep(connector, sk_buffer_slice(&pattern)), end);
    sk_buffer_deinit(&pattern);
}

// What the connector that is replaced has had.
enum former_connector { FORMER_NONE, FORMER_WITH_UPLINK, FORMER_WITH_RECEIVER };

// One that keeps its uplink must keep what it knew of the stream's past.
static enum former_connector find_former(sk_connector *connector, sk_server *admin, const sk_notify_names *names)
{
    sk_server_send(admin, "CONNECTOR LIST");
    const sk_resp_value *former = sk_connector_find(sk_server_needed_reply(admin), connector->name);
    if (!former) return FORMER_NONE;
    sk_slice older = sk_resp_field(former, OLDER_SETTING)->text;
    sk_slice hook = sk_resp_field(former, SK_NOTIFY_HOOK_SETTING)->text;
    if (hook.size) sk_connector_remember(connector, SK_NOTIFY_HOOK_SETTING, sk_connector_keep(connector, hook));
    bool has_receiver = sk_resp_field(former, NEWS_SETTING)->text.size;
    if (older.size && !has_receiver)
        sk_connector_remember(connector, OLDER_SETTING, sk_connector_keep(connector, older));
    if (!sk_slice_equal(sk_resp_field(former, PREFIX_SETTING)->text, sk_slice_text(names->prefix)))
        sk_server_fail(admin, SK_EXIT_FAILED, sk_slice_text("it sends the alarms of another space: remove it first"));
    return has_receiver ? FORMER_WITH_RECEIVER : FORMER_WITH_UPLINK;
}

// A body may name the recipient, as for an SMS.
static bool has_same_hook(const sk_connector *connector, const sk_connector *replaced)
{
    const sk_notify_receiver *now = connector->state, *before = replaced->state;
    return before->protocol == now->protocol && !strcmp(before->url, now->url) && !strcmp(before->chat, now->chat) &&
           !strcmp(before->body ? before->body : "", now->body ? now->body : "");
}

static bool hears_nothing_new(const sk_connector *connector, const sk_connector *replaced)
{
    const sk_notify_receiver *now = connector->state, *before = replaced->state;
    return has_same_hook(connector, replaced) && now->severity >= before->severity &&
           now->reminders >= before->reminders && (!strcmp(now->rules, before->rules) || !strcmp(before->rules, "*"));
}

// Whether a web hook may know less than the one that it replaces, judged by `is_like`. In doubt it does: an alarm that is
// told twice does less harm than one that is missed.
static bool has_new_hook(sk_connector *connector, sk_server *admin,
                         bool (*is_like)(const sk_connector *connector, const sk_connector *replaced))
{
    const sk_notify_receiver *now = connector->state;
    if (now->protocol != SK_NOTIFY_HOOK) return false;
    const char *file = sk_connector_setting(connector, "--credentials");
    if (!sk_connector_setting(connector, "--to") && !strncmp(file, "local:", strlen("local:"))) return true;
    return !sk_connector_is_like_replaced(connector, admin, is_like);
}

// The worker that still runs does not know the new name, and so cannot take its news.
static void rename_hook(sk_connector *connector)
{
    char name[32];
    (void)snprintf(name, sizeof name, "hook-%" PRIu64, (uint64_t)sk_wall_ms());
    sk_connector_remember(connector, SK_NOTIFY_HOOK_SETTING, name);
}

static void drop_uplink(sk_server *admin, const sk_notify_names *names)
{
    sk_server_send(admin, "UPLINK DROP %s", sk_slice_text(names->queue));
    const sk_resp_value *reply = sk_server_reply(admin);
    if (reply->type == SK_RESP_INTEGER && reply->integer)
        printf("%lld events were not sent\n", (long long)reply->integer);
    sk_server_send(admin, "DEL %s %s", sk_slice_text(names->summary_key), sk_slice_text(names->missed_key));
    sk_server_reply(admin);
}

static void drop_receiver(sk_server *admin, const sk_notify_names *names)
{
    sk_server_send(admin, "RECEIVER DROP %s", sk_slice_text(names->queue));
    if (!sk_server_optional_reply(admin))
        fprintf(stderr, "Its old record stays until an administrator says: skein call RECEIVER DROP %s\n",
                names->queue);
}

static void make_uplink(sk_connector *connector, sk_server *admin, const sk_notify_names *names,
                        enum former_connector former)
{
    if (former != FORMER_WITH_UPLINK) {
        sk_server_send(admin, "XREVRANGE %s + - COUNT 1", sk_slice_text(names->stream));
        sk_slice last = sk_resp_item(sk_resp_item(sk_server_needed_reply(admin), 0), 0)->text;
        if (last.size) sk_connector_remember(connector, OLDER_SETTING, sk_connector_keep(connector, last));
    }
    sk_server_send(admin, "UPLINK CREATE %s STREAM %s", sk_slice_text(names->queue), sk_slice_text(names->stream));
    sk_server_needed_reply(admin);
    if (former == FORMER_WITH_RECEIVER) drop_receiver(admin, names);
    if (former == FORMER_WITH_UPLINK && has_new_hook(connector, admin, hears_nothing_new)) {
        sk_server_send(admin, "SET %s 0.1", sk_slice_text(names->missed_key)); // the next worker catches up (N4)
        sk_server_needed_reply(admin);
    }
    allow_under(connector, "+uplink|next +uplink|ack +uplink|info", names->queue, "");
    allow_under(connector, "+get +set", names->summary_key, "");
    allow_under(connector, "+get +set", names->missed_key, "");
}

static void make_receiver(sk_connector *connector, sk_server *admin, const sk_notify_names *names,
                          enum former_connector former)
{
    static const char *const passed_on[][2] = {{"--rules", "RULES"},
                                               {"--severity", "SEVERITY"},
                                               {"--reminders", "REMINDERS"},
                                               {"--burst", "BURST"},
                                               {"--daily", "DAILY"}};
    const sk_notify_receiver *receiver = connector->state;
    const char *hold = sk_connector_setting(connector, "--hold-down");
    uint64_t hold_ms;
    sk_word_list words = {.arena = &connector->texts};
    sk_words_add_each(&words, "RECEIVER SET");
    sk_words_add(&words, names->queue);
    sk_words_add_option(&words, "STREAM", names->stream);
    sk_words_add_option(&words, "PREFIX", names->prefix);
    if (former == FORMER_WITH_RECEIVER && !admin->code && sk_server_has_level(admin, SK_LEVEL_6) &&
        has_new_hook(connector, admin, has_same_hook))
        rename_hook(connector);
    for (size_t i = 0; i < sk_notify_recipient_count(receiver); i++)
        sk_words_add_option(&words, "TO", sk_notify_recipient_name(receiver, i));
    for (size_t i = 0; i < sizeof passed_on / sizeof *passed_on; i++)
        sk_words_add_option(&words, passed_on[i][1], sk_connector_setting(connector, passed_on[i][0]));
    sk_words_add(&words, "GATHER");
    sk_words_add_number(&words, (int64_t)(sk_earlier(receiver->period / 2, gathering_max) / SK_MS));
    if (hold && sk_duration_read(hold, 0, SK_DAY_MS, &hold_ms)) {
        sk_words_add(&words, "HOLD");
        sk_words_add_number(&words, (int64_t)hold_ms);
    }
    if (admin->code) return;
    if (sk_words_call(admin, &words) == SK_EXIT_NO_PERMISSION && !hold && !sk_connector_setting(connector, "--daily")) {
        // Release 0.4.0 did not need this right.
        sk_connector_log(connector, "it will send every event, without a daily budget: %s", admin->problem);
        admin->code = 0;
        make_uplink(connector, admin, names, former);
        return;
    }
    if (admin->code) return;
    if (former == FORMER_WITH_UPLINK) drop_uplink(admin, names);
    sk_connector_remember(connector, NEWS_SETTING, "yes");
    allow_under(connector, "+receiver|next +receiver|note +receiver|confirm +receiver|defer", names->queue, "");
    allow_under(connector, "+xread", names->stream, "");
}

// Whoever wants to be woken by a freezer also wants to hear of a dead node. A rule of that name is left alone.
static void watch_health(sk_server *admin)
{
    sk_server_send(admin, "RULE INFO health");
    if (sk_server_reply(admin)->type != SK_RESP_FAILURE || admin->code) return;
    if (!sk_server_ask(admin, sk_new_site_words(SK_NEW_SITE_HEALTH)))
        puts("The site's own health is an alarm too. To end that: skein rule remove health");
    else sk_server_open(admin); // the receiver is of use without it
}

// It is no error, since the rule may be added later. --severity is not judged, as an alarm's can exceed its rule's.
static void warn_if_deaf(sk_connector *connector, sk_server *admin, const char *prefix)
{
    const sk_notify_receiver *receiver = connector->state;
    if (admin->code || (!sk_connector_setting(connector, "--rules") && !receiver->reminders)) return;
    if (sk_server_ask(admin, (const char *const[]){"RULE", "LIST", *prefix ? prefix : NULL, NULL})) {
        (void)sk_server_open(admin); // the receiver is of use without this right
        return;
    }
    bool matches = false, reminds = false;
    sk_buffer name = {0};
    for (size_t i = 0; i < admin->reply->count; i++) {
        const sk_resp_value *rule = &admin->reply->items[i];
        sk_buffer_set(&name, sk_slice_text(prefix));
        sk_buffer_append_slice(&name, sk_resp_field(rule, "name")->text);
        if (!sk_glob_match(sk_slice_text(receiver->rules), sk_buffer_slice(&name), false)) continue;
        matches = true;
        reminds |= sk_resp_field(rule, "remind")->integer != 0;
    }
    sk_buffer_deinit(&name);
    if (!matches) sk_connector_log(connector, "no rule matches '%s' yet: see skein rule list", receiver->rules);
    else if (receiver->reminders && !reminds)
        sk_connector_log(connector, "it waits for reminders, which none of its rules sends: see their --remind");
}

// Adding a connector does not raise the level to 5, and the programs of an older release would refuse these settings.
static bool suits_level_4(sk_connector *connector)
{
    const sk_notify_receiver *receiver = connector->state;
    if (!sk_connector_setting(connector, "--daily") && !sk_connector_setting(connector, "--hold-down") &&
        !sk_connector_setting(connector, "--tz") && !sk_connector_setting(connector, "--dashboard") &&
        !receiver->own_name)
        return true;
    return sk_connector_refuse(connector,
                               "--tz, --dashboard, --daily, --hold-down and a name behind a mail server's URL "
                               "need cluster level 5: see skein call NODE LEVEL RAISE");
}

static bool prepare(sk_connector *connector, sk_server *admin)
{
    const sk_notify_receiver *receiver = connector->state;
    bool has_level_5 = !admin->code && sk_server_has_level(admin, SK_LEVEL_5);
    if (!admin->code && !has_level_5 && !suits_level_4(connector)) return false;
    if (!find_space(connector, admin, names_of(connector).stream)) return false;
    sk_notify_names names = names_of(connector);
    enum former_connector former = find_former(connector, admin, &names);
    if (receiver->is_for_people && has_level_5) make_receiver(connector, admin, &names, former);
    else make_uplink(connector, admin, &names, former);
    if (former == FORMER_NONE && !strcmp(names.stream, "alarms")) watch_health(admin);
    warn_if_deaf(connector, admin, names.prefix);
    allow_under(connector, "+rule|list", "health", "*");
    allow_under(connector, "+alarm|list", names.prefix, "*");
    return true;
}

static void retire(sk_connector *connector, sk_server *admin)
{
    sk_notify_names names = names_of(connector);
    if (sk_connector_setting(connector, NEWS_SETTING)) drop_receiver(admin, &names);
    else drop_uplink(admin, &names);
}

// ---- At work ----

static void run(sk_connector *connector)
{
    sk_notify_receiver *receiver = connector->state;
    sk_notify_names names = names_of(connector);
    sk_notify_worker worker;
    sk_notify_enter_zone(connector);
    sk_notify_worker_init(&worker, receiver, &names);
    if (receiver->protocol == SK_NOTIFY_ALERTMANAGER) sk_notify_run_alertmanager(&worker);
    else if (sk_connector_setting(connector, NEWS_SETTING)) sk_notify_run_news_sender(&worker);
    else sk_notify_run_queue_sender(&worker);
}

static void watch(sk_connector *connector)
{
    sk_notify_enter_zone(connector);
    sk_notify_watch(connector->state);
}

// Only a message that nobody has taken counts against the worker, whatever becomes of the heartbeat.
static bool probe(sk_connector *connector)
{
    sk_notify_receiver *receiver = connector->state;
    char words[SK_NOTIFY_WORDS_SIZE];
    sk_notify_enter_zone(connector);
    enum sk_notify_result result = sk_notify_send_trial(receiver);
    sk_connector_set_outcome(connector, result <= SK_NOTIFY_PARTLY ? SK_PROBE_PASSED : SK_PROBE_FAILED);
    if (result != SK_NOTIFY_TAKEN) return sk_connector_refuse(connector, "%s", receiver->words);
    if (!receiver->heartbeat) return sk_connector_answer(connector, "%s", receiver->words);
    sk_connector_answer(connector, "%s", receiver->words);
    (void)snprintf(words, sizeof words, "%.150s", connector->said);
    bool beats = sk_notify_beat(receiver);
    sk_connector_answer(connector, "%s; the heartbeat: %s", words, receiver->words);
    return beats;
}

static const sk_flag flags[] = {
    {"--to", NULL, "URL", "https://HOST/PATH, smtp+tls://HOST, smtps://HOST, smtp://HOST or alertmanager://HOST"},
    {"--credentials", NULL, "FILE", "lines such as user=, password=, token=, header=, cacert=; or to= and heartbeat="},
    {"--from", NULL, "ADDRESS", "mail: the sender"},
    {"--recipients", NULL, "LIST", "mail: addresses, with commas between them"},
    {"--recipe", NULL, "NAME", "web hook: ntfy, slack or telegram (default: the events as JSON)"},
    {"--chat", NULL, "ID", "web hook: Telegram's chat"},
    {"--body", NULL, "TEMPLATE", "web hook: or a body of your own, with fields such as {title} and {message}"},
    {"--type", NULL, "TYPE", "web hook: its media type, by which fields are escaped (default application/json)"},
    {"--severity", NULL, "LEAST", "only alarms that are at least info, warning or critical"},
    {"--reminders", NULL, "N", "only alarms that nobody has acknowledged before their Nth reminder"},
    {"--rules", NULL, "PATTERN", "only alarms of the rules whose names match"},
    {"--stream", NULL, "KEY", "the stream of events, whose key chooses the space (default alarms)"},
    {"--site", NULL, "NAME", "begins each title, to tell sites apart"},
    {"--tz", NULL, "ZONE", "of the times in its texts, such as Europe/Berlin (default: the machine's)"},
    {"--dashboard", NULL, "URL", "the address that its links lead to, or off (default: the site's own)"},
    {"--burst", NULL, "N",
     "messages in a row: people get no more, and a program's further events share one (default 10)"},
    {"--daily", NULL, "N", "people: the most messages in a day, which scales their whole budget (default 222)"},
    {"--hold-down", NULL, "TIME",
     "people: an alarm that has returned counts as firing until it stays away so long (default 1h)"},
    {"--heartbeat", NULL, "URL", "is called each period while an alarm would get through"},
    {"--period", NULL, "SECONDS", "also of Alertmanager's updates, and before a lost majority is told (default 60)"},
};

const sk_connector_kind sk_connector_kind_notify = {
    .name = "notify",
    .usage = "--to URL [flags]",
    .summary = "sends alarms by mail, to a web hook such as ntfy's, Slack's or Telegram's, or to Alertmanager",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .state_size = sizeof(sk_notify_receiver),
    .pace = &sk_claim_eager, // A message that comes twice does less harm than one that comes late.
    .check = check,
    .prepare = prepare,
    .retire = retire,
    .run = run,
    .probe = probe,
    .watch = watch,
};
