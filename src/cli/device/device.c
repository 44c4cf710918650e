// skein device: a front end to the DEVICE command (docs/manual/devices.md, docs/manual/fleet.md).
#include <stdio.h>
#include "cli/device/losses.h"
#include "cli/device/print.h"
#include "cli/device/profiles.h"
#include "cli/device/removal.h"
#include "cli/device/words.h"
#include "kit/consent.h"
#include "kit/device_names.h"
#include "kit/duration.h"
#include "kit/request.h"

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--json", NULL, NULL, "print one line of JSON for each device or rollout"},
    {"--profile", NULL, "NAME", "add, set: the topics and readings of tasmota, shelly, shelly-gen1, esphome or a file"},
    {"--csv", NULL, NULL, "list, export, import: print a spreadsheet"},
    {"--update", NULL, NULL, "import: also make the file's edits to devices that are registered"},
    {"--unchecked", NULL, NULL, "desire: store the patch even if the device's set-points cannot take it"},
    {"--for", NULL, "TIME", "switch: overrides its rules for so long (default: until their result changes)"},
    {"--resume", NULL, NULL, "switch: in place of a word; clears a latch, and hands it back to its rules"},
    {"--dir", NULL, "DIR", "certificate: the authority's directory (default: the node's)"},
    {"--out", NULL, "DIR", "certificate: where it goes, with its key and ca.crt (default: the device's id)"},
    {"--days", NULL, "DAYS", "certificate: how long it is valid (default 1825)"},
    {"--renew", NULL, NULL, "certificate: the present one stays valid until the device has used the new one"},
    {"--series", NULL, NULL, "remove: also the series whose label `device` names it"},
    SK_FLAG_DRY_RUN,
    SK_FLAG_YES,
};

enum { CALL_TIMEOUT_S = 30 };

static int run_plain(sk_device_session *session)
{
    const char *word = session->arguments->list[0];
    bool removes = sk_device_is_one_of(word, "remove del");
    sk_device_add_word(session, removes ? "del" : word);
    sk_device_add_arguments(session, 1, session->arguments->count);
    int code = sk_device_call(session);
    if (code) return code;
    const sk_resp_value *reply = session->server.reply;
    bool missing = removes ? !reply->integer : !strcmp(word, "get") && !reply->count;
    if (missing) fputs("skein device: no such device\n", stderr);
    else if (!strcmp(word, "invitations"))
        for (size_t i = 0; i < reply->count; i++) sk_device_print_json(sk_device_json(&reply->items[i]), "");
    else if (reply->type == SK_RESP_ARRAY) sk_device_print_json(sk_device_json(reply), "");
    else if (sk_device_is_one_of(word, "desire report")) printf("%lld\n", (long long)reply->integer);
    else if (!strcmp(word, "remove") && sk_device_has_flag(session, "--json"))
        sk_device_print_json(json_pack("{ss}", "removed", session->arguments->list[1]), "");
    return missing ? SK_EXIT_FAILED : 0;
}

static int run_set(sk_device_session *session)
{
    return sk_device_has_flag(session, "--profile") ? sk_device_set_profile(session) : run_plain(session);
}

static int run_desire(sk_device_session *session)
{
    char **list = session->arguments->list;
    int code = session->arguments->count > 2 ? sk_device_check_patch(session, list[1], list[2]) : 0;
    return code ? code : run_plain(session);
}

static int run_remove(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (arguments->count != 2) return run_plain(session); // which is refused
    json_t *ids = json_pack("[o]", sk_device_text(sk_slice_text(arguments->list[1])));
    int code;
    if (sk_device_removal_begin(session, ids, &code) && !(code = run_plain(session)))
        code = sk_device_removal_end(session, ids);
    json_decref(ids);
    return code;
}

static const struct action {
    const char *words;
    int (*run)(sk_device_session *session);
} actions[] = {
    {"add secret invite", sk_device_run_with_secret},
    {"list find export", sk_device_run_list},
    {"show", sk_device_run_show},
    {"remove del", run_remove},
    {"set", run_set},
    {"switch", sk_device_run_switch},
    {"get report stats invitations adopt adoptions", run_plain},
    {"desire", run_desire},
    {"replace", sk_device_run_replace},
    {"clear", sk_device_run_clear},
    {"orders", sk_device_run_orders},
    {"release discard", sk_device_run_release},
    {"import", sk_device_run_import},
    {"discover", sk_device_run_discover},
    {"reading", sk_device_run_reading},
    {"costs", sk_device_run_costs},
    {"all", sk_device_run_all},
    {"rollout", sk_device_run_rollout},
    {"certificate", sk_device_run_certificate},
    {"revoke", sk_device_run_revoke},
};

// The node counts these words' values in seconds. It would refuse a unit there, so converting one changes no valid line.
static int convert_times(const sk_arguments *arguments, sk_word_list *numbers)
{
    char **list = arguments->list;
    for (int i = 2; i < arguments->count; i++) {
        sk_slice before = sk_slice_text(list[i - 1]);
        bool is_time = (i == 2 && !strcmp(list[0], "invite")) || sk_slice_equal_nocase(before, "every") ||
                       sk_slice_equal_nocase(before, "seen") || sk_slice_equal_nocase(before, "timeout") ||
                       sk_slice_equal_nocase(before, "trial");
        uint64_t ms;
        if (!is_time || !sk_duration_read(list[i], 0, UINT64_MAX, &ms)) continue;
        if (ms % 1000) return sk_cli_usage(arguments->verb, "a device's times count in whole seconds");
        sk_words_add_number(numbers, (int64_t)(ms / 1000));
        list[i] = sk_words_last(numbers);
    }
    return 0;
}

// An id that is another device's name would hide that one. A script may have done this before, so it is only warned.
static int refuse_clash(sk_device_session *session, sk_arena *arena)
{
    const sk_arguments *arguments = session->arguments;
    const char *name = NULL;
    for (int i = 2; i + 1 < arguments->count; i += 2) {
        if (sk_slice_equal_nocase(sk_slice_text(arguments->list[i]), "name")) name = arguments->list[i + 1];
    }
    const char *clash = sk_device_clash(&session->server, arena, arguments->list[1], name);
    if (!clash) return sk_server_complain(&session->server);
    bool refuses = sk_consent_is_needed(arguments);
    fprintf(stderr, "skein device: %s%s, and a command would take that word as an id%s\n",
            refuses ? "" : "warning: ", clash, refuses ? ". Choose another, or say --yes" : "");
    return refuses ? SK_EXIT_FAILED : 0;
}

static int resolve_name(sk_device_session *session, sk_arena *arena)
{
    const sk_arguments *arguments = session->arguments;
    char **list = arguments->list;
    sk_word_list ids = {.arena = arena};
    bool is_doubtful = sk_device_ids_add(&session->server, sk_slice_text(list[1]), &ids);
    if (!sk_device_ids_choose(&session->server, sk_slice_text(list[1]), &ids))
        return sk_server_complain(&session->server);
    list[1] = ids.list[0];
    bool only_reads = sk_device_is_one_of(list[0], "show get orders") || sk_is_dry_run(arguments);
    return is_doubtful && !only_reads && !sk_consent_ask(arguments) ? SK_EXIT_FAILED : 0;
}

// The device whose labels the command may change, or * for any. NULL: it changes none.
static const char *edited_device(const sk_device_session *session, const char *word)
{
    const sk_arguments *arguments = session->arguments;
    if (sk_device_is_one_of(word, "set certificate")) return arguments->list[1];
    bool edits_many = !strcmp(word, "import") && sk_device_has_flag(session, "--update");
    for (int i = 1; !strcmp(word, "all") && i < arguments->count; i += sk_device_condition_size(arguments, i))
        edits_many |= !strcmp(arguments->list[i], "set");
    return edits_many ? "*" : NULL;
}

// Words that can register a device take no name, since there any word is an id.
static int run_action(sk_device_session *session, const struct action *action, sk_arena *arena)
{
    const char *word = session->arguments->count > 1 ? session->arguments->list[0] : "";
    int code = 0;
    if (sk_device_is_one_of(word, "show get set remove del switch clear desire report orders reading secret revoke"))
        code = resolve_name(session, arena);
    if (!code && sk_device_is_one_of(word, "add set certificate")) code = refuse_clash(session, arena);
    if (code) return code;
    const char *edited = edited_device(session, word);
    return edited ? sk_device_edit_and_warn(session, edited, action->run) : action->run(session);
}

static int run(const sk_arguments *arguments)
{
    if (arguments->count && !strcmp(arguments->list[0], "profile")) return sk_device_print_profile(arguments);
    const struct action *action = actions, *end = actions + sizeof actions / sizeof *actions;
    while (action < end && !sk_device_is_one_of(arguments->count ? arguments->list[0] : "", action->words)) action++;
    if (action == end)
        return sk_cli_usage(
            arguments->verb,
            "expected add, list, show, remove, set, desire, all, rollout, import, export, "
            "switch, clear, replace, profile, orders, release, discard, secret, certificate, revoke, invite or adopt");
    if (sk_is_dry_run(arguments) && !sk_device_is_one_of(arguments->list[0], "remove del all"))
        return sk_cli_usage(arguments->verb, "--dry-run is only for removals");
    if (sk_cli_value(arguments, "--profile") && !sk_device_is_one_of(arguments->list[0], "add set"))
        return sk_cli_usage(arguments->verb, "--profile is only for add and set");
    sk_device_session session = {.arguments = arguments, .words = json_array()};
    sk_server_init_cluster(&session.server, arguments, CALL_TIMEOUT_S * SK_S);
    sk_arena arena = {0};
    int code = convert_times(arguments, &(sk_word_list){.arena = &arena});
    if (!code)
        code = sk_server_open(&session.server) ? sk_server_complain(&session.server)
                                               : run_action(&session, action, &arena);
    sk_arena_deinit(&arena);
    sk_server_deinit(&session.server);
    json_decref(session.words);
    return code;
}

const sk_verb sk_verb_device = {
    .name = "device",
    .usage =
        "add ID ... | list ... | show ID | remove ID | set ID ... | secret ID | replace OLD NEW | "
        "switch ID [SWITCH] WORD | clear ID | profile [NAME] | desire ID PATCH | orders [ID] | release | discard | "
        "all ... | rollout ... | certificate ID | revoke ID | invite ... | discover | reading ... | adopt ... | "
        "export | import FILE",
    .summary = "registers, finds and steers devices",
    .help =
        "  add ID [OPTION VALUE ...]   registers a device, and prints its secret: the MQTT password for user ID.\n"
        "                              On a terminal and with --json, also all else that its firmware needs\n"
        "  list [CONDITION ...]        the devices that meet all conditions\n"
        "  show ID                     its description, presence, twin and last connections\n"
        "  remove ID                   removes it; `skein undo` brings it back for a day\n"
        "  set ID OPTION VALUE ...     changes it; `disabled yes` disconnects it and keeps it out\n"
        "  switch ID [SWITCH] WORD     sends it a command such as on or off, and waits until it has followed\n"
        "  clear ID                    says that its leak, smoke or gas is over; --yes if it still reports one\n"
        "  replace OLD NEW             gives new hardware the old device's id, and so its history, rules and pins\n"
        "  profile [NAME]              lists the built-in profiles, or prints one to begin your own from\n"
        "  desire|report ID PATCH      applies a JSON merge patch to its twin, and prints the version\n"
        "  orders [ID]                 what has become of desired set-points, and what waits since a restore\n"
        "  release, discard            gives or drops the orders that wait since a restore\n"
        "  stats                       how many are online, sleeping, offline and lost\n"
        "  costs [count N]             the devices and logins that take most, and which are over their share\n"
        "\n"
        "  all CONDITION ... set OPTION VALUE ... | desire PATCH | remove\n"
        "                              does that to every device that the search finds\n"
        "  rollout add NAME PATCH [parallel 10] [timeout 600] [trial SECONDS] [failures 3] CONDITION ...\n"
        "                              desires that of them, so many at a time, until too many have failed\n"
        "  rollout list, rollout show|pause|resume|remove NAME\n"
        "  export [CONDITION ...]      a line of JSON or, with --csv, a row for each device, with its secret's hash\n"
        "  import FILE                 adds all devices of such a file or none, and prints ID SECRET for each\n"
        "                              without a login. It names the edits to registered devices; --update makes them\n"
        "\n"
        "  secret ID                   prints a new secret; the old one ends at once\n"
        "  certificate ID [OPTION VALUE ...]\n"
        "                              issues its certificate, and registers it if it is new; the old one ends at "
        "once\n"
        "  revoke ID                   ends its certificate\n"
        "  invite COUNT SECONDS [OPTION VALUE ...]\n"
        "                              prints a token with which devices register themselves\n"
        "  discover                    registers the devices that announce themselves, and stores their readings\n"
        "  reading ID READING on|off   whether one of the readings that `show` lists is stored\n"
        "  adopt homeassistant|homie [prefix TOPIC] [off]\n"
        "                              the same as discover, below another prefix; or ends it\n"
        "  invitations, adoptions      lists invitations, and the prefixes of discovery\n"
        "\n"
        "A device's name does in place of its ID, if no other has that name.\n"
        "Options: kind, name, manufacturer, model, firmware, place, longitude, latitude, capabilities A,B,\n"
        "label NAME=VALUE, every SECONDS, via ID, user NAME, sha256 HASH, certificate yes, expires TIME, disabled "
        "yes.\n"
        "Conditions: id, name, manufacturer, model or firmware PATTERN, kind K, capability C, label NAME[=VALUE],\n"
        "place P, via ID, presence P, seen SECONDS, expiring DAYS, synced yes|no, reported JSON, each also after "
        "`not`;\n"
        "near LONGITUDE LATITUDE METRES, count N.\n"
        "See docs/manual/devices.md and docs/manual/fleet.md.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
