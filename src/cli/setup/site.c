// What a set-up does once its node runs: it founds the site or takes its part in one, and changes the site's options.
#include <unistd.h>

#include "base/text.h"
#include "cli/setup/admin.h"
#include "cli/setup/settings.h"
#include "cli/setup/steps.h"
#include "connectors/address/interface.h"
#include "kit/ask.h"
#include "tls/pki.h"

// A port is a node's own setting, so machines that join learn of it from this key.
#define PLAIN_PORT_KEY "setup:plain-port"
#define VIRTUAL_IP     "lan" // the name of its connector

enum { KEY_QUIET_S = 20, KEY_SCRIPT_S = 40, KEY_TERMINAL_S = 86400, MOVE_S = 120, VIRTUAL_IP_S = 15 };

// ---- The site's options ----

// Returns "" if the site has no virtual IP address.
static const char *virtual_ip(sk_setup_job *job)
{
    json_t *shown = sk_setup_skein_json(job, SK_WORDS("connector", "show", VIRTUAL_IP), NULL);
    const char *address = json_string_value(json_object_get(json_object_get(shown, "settings"), "ADDRESS"));
    address = address ? sk_setup_keep(job->arena, sk_slice_text(address)) : "";
    json_decref(shown);
    return address;
}

static bool is_in_subnet(const char *text)
{
    sk_floating address = {0};
    return sk_floating_parse(&address, text) && !sk_floating_find_device(&address);
}

static bool virtual_ip_works(sk_setup_job *job)
{
    json_t *promises = sk_setup_skein_json(job, SK_WORDS("promise", "list"), NULL);
    bool works = false;
    for (size_t i = 0; i < json_array_size(promises); i++) {
        const json_t *one = json_array_get(promises, i);
        works |= !strcmp(sk_ask_text(one, "name"), "address/" VIRTUAL_IP) && !strcmp(sk_ask_text(one, "state"), "kept");
    }
    json_decref(promises);
    return works;
}

// The owner is about to be told this address, and will try it and look at the status.
static void await_virtual_ip(sk_setup_job *job)
{
    for (sk_ns deadline = sk_setup_deadline(VIRTUAL_IP_S); !virtual_ip_works(job) && sk_setup_pause(job, deadline);)
        continue;
}

// False: the site keeps its previous address.
static bool change_virtual_ip(sk_setup_job *job, const char *wanted)
{
    sk_setup_send(job, SK_WORDS("EXISTS", PLAIN_PORT_KEY)); // waits for a leader
    const char *old = virtual_ip(job);
    bool is_off = !strcmp(wanted, "off");
    if (!strcmp(old, wanted)) return true;
    if (!is_off && !is_in_subnet(wanted)) {
        sk_setup_warn(job, "this machine is in no subnet with %s", wanted);
        return false;
    }
    if (*old) sk_setup_skein_must(job, SK_WORDS("connector", "remove", VIRTUAL_IP));
    if (is_off || sk_setup_skein(job, SK_WORDS("connector", "add", VIRTUAL_IP, "address", wanted))) return true;
    if (*old) sk_setup_skein_must(job, SK_WORDS("connector", "add", VIRTUAL_IP, "address", old));
    return false;
}

static void change_site(sk_setup_job *job)
{
    const sk_setup_request *asked = &job->asked;
    if (asked->sync_every)
        sk_setup_send(job, SK_WORDS("SPACE", "ALTER", "default", "OPTION", "sync-every", asked->sync_every));
    if (asked->plain_port && !asked->join) sk_setup_send(job, SK_WORDS("SET", PLAIN_PORT_KEY, asked->plain_port));
    if (!asked->virtual_ip) return;
    if (!change_virtual_ip(job, asked->virtual_ip) && !job->has_failed) {
        sk_setup_warn(job, "the site runs, but not at %s. To give it another address: sudo skein-setup --virtual-ip IP",
                      asked->virtual_ip);
        job->exit_code = SK_EXIT_FAILED;
    }
}

// ---- What it prints ----

static void show_ports(const sk_setup_job *job, const char *site_address)
{
    const char *host = *site_address ? site_address : job->address, *mqtt = sk_setup_setting(job, "mqtt-port");
    const char *plain = sk_setup_plain_port(job->arena, sk_setup_setting(job, "mqtt-listeners"));
    if (!strcmp(sk_setup_setting(job, "http-port"), "auto") && !strcmp(job->port, "7379"))
        sk_setup_say(job, "Dashboard: https://%s/", sk_setup_address(job->arena, host, "7381"));
    if (strcmp(mqtt, "off") != 0) sk_setup_say(job, "MQTT: mqtts://%s", sk_setup_address(job->arena, host, mqtt));
    if (plain)
        sk_setup_say(job, "MQTT without TLS, where passwords can be overheard: mqtt://%s",
                     sk_setup_address(job->arena, host, plain));
}

static void advise_on_card(const sk_setup_job *job)
{
    sk_setup_say(
        job, "\nThe data is on an SD card or eMMC, which a sync for each reading wears out. This is recommended:\n\n"
             "    sudo skein-setup --sync-every 5s\n\n"
             "A power cut of all machines can then lose the last seconds of samples and of messages of QoS 0 and 1, "
             "commands too.\n");
}

static void show_next(const sk_setup_job *job)
{
    sk_setup_say(
        job,
        "\nThen, on any of the site's machines:\n\n"
        "    sudo skein device add freezer      # prints its login, and a line that publishes a reading\n"
        "    sudo skein rule add warm 'temperature{device=\"freezer\"} > -15' --valid -60,60 --severity critical\n"
        "    sudo skein connector add phones notify --recipe ntfy --to https://ntfy.sh/A-TOPIC-THAT-NOBODY-GUESSES\n"
        "    sudo skein status");
}

// ---- A new site ----

static void invite_others(sk_setup_job *job, int count)
{
    const char *token =
        sk_setup_skein_must(job, SK_WORDS("member", "token", "--count", sk_setup_format(job->arena, "%d", count)));
    sk_setup_say(job,
                 "\nOn each other machine, within an hour:\n\n    sudo skein-setup ITS-ADDRESS --join %s --token %s",
                 sk_setup_address(job->arena, job->address, job->port), token);
}

void sk_setup_found_site(sk_setup_job *job)
{
    sk_setup_add_admin(job);
    const char *why = sk_setup_issue_login(job);
    if (why) sk_setup_fail(job, "this machine has no saved login: %s", why);
    sk_setup_send(job, SK_WORDS("ACL", "SETUSER", "default", "off", "nopass"));
    sk_setup_note(job, "first-password", NULL);
    const char *password = sk_setup_skein_must(job, SK_WORDS("user", "password", "admin"));
    for (enum sk_new_site_part part = 0; part < SK_NEW_SITE_PARTS; part++) sk_setup_add_part(job, part);
    change_site(job);

    const char *address = virtual_ip(job);
    if (*address) await_virtual_ip(job);
    show_ports(job, address);
    sk_setup_say(job, SK_NEW_SITE_SUMMARY);
    if (!job->asked.sync_every && sk_setup_is_on_card(job)) advise_on_card(job);
    sk_setup_say(job, "\nThis login is for the dashboard and for other computers. Keep it; sudo skein user password "
                      "admin makes a new one.\n");
    sk_setup_say(job, "    export SKEIN_CACERT=" SK_SETUP_AUTHORITY " SKEIN_USER=admin SKEIN_PASS=%s", password);
    if (*job->asked.nodes > '1') invite_others(job, *job->asked.nodes - '1');
    show_next(job);
    sk_setup_note(job, "unfinished", NULL);
    sk_setup_units_must(job, "reload");
}

// ---- A site that exists already ----

static bool await_key(const sk_setup_job *job, unsigned seconds)
{
    for (sk_ns deadline = sk_setup_deadline(seconds); !sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY);) {
        if (!sk_setup_pause(job, deadline)) return false;
    }
    return true;
}

static bool open_site_plain_port(sk_setup_job *job)
{
    const sk_resp_value *reply = sk_setup_ask(job, SK_SETUP_PATIENCE_S, SK_WORDS("GET", PLAIN_PORT_KEY));
    const char *port = sk_setup_keep(job->arena, reply->text);
    if (reply->type == SK_RESP_FAILURE) {
        sk_setup_say(job, "The site did not say whether it has a plain port. Later, run: sudo skein-setup --finish");
        return false;
    }
    if (sk_setup_is_free_port(port)) sk_setup_open_plain_port(job, port);
    return true;
}

// False: something is missing, which a later run with --finish can get.
static bool take_login_and_port(sk_setup_job *job, bool wants_port)
{
    bool shares_key = strcmp(sk_setup_setting(job, "tls-share-key"), "no") != 0;
    if (shares_key && sk_setup_has_role(job, "self", "voter") && !await_key(job, KEY_QUIET_S)) {
        sk_setup_say(job, "The node is fetching the site's data. It goes on if you interrupt this; run sudo "
                          "skein-setup --finish later then.");
        (void)await_key(job, isatty(STDIN_FILENO) ? KEY_TERMINAL_S : KEY_SCRIPT_S);
    }
    const char *why = sk_setup_issue_login(job);
    job->has_login = !why || sk_setup_ask(job, 0, SK_WORDS("ACL", "USERS"))->type != SK_RESP_FAILURE;
    if (job->has_login) {
        sk_setup_say(job, "On this machine, sudo skein needs no password.");
        return !wants_port || open_site_plain_port(job);
    }
    if (sk_setup_has_role(job, "self", "witness")) {
        sk_setup_say(job, "A witness has no data and no authority's key, and so no saved login. Run skein on one of "
                          "the other machines.");
        return true;
    }
    sk_setup_say(job, "This machine has no saved login: %s.", why);
    return !job->asked.finish && (!shares_key || sk_setup_has_role(job, "self", "learner"));
}

static bool has_member_at(sk_setup_job *job, const char *host)
{
    const sk_resp_value *all = sk_setup_ask(job, 0, SK_WORDS("NODE", "LIST"));
    for (size_t i = 0; i < all->count; i++) {
        const sk_resp_value *row = &all->items[i];
        const char *address = sk_setup_keep(job->arena, sk_resp_field(row, "client_address")->text);
        if ((sk_resp_field(row, "self")->integer || sk_resp_field(row, "linked")->integer) &&
            !strcmp(sk_setup_host_of(job->arena, address), host))
            return true;
    }
    return false;
}

// The new addresses at which no node of the site answers, with a certificate for that address if it can have one. Each
// follows a blank.
static const char *not_moved(sk_setup_job *job)
{
    const char *missing = "", *all = sk_setup_format(job->arena, "%s,%s", job->address, job->asked.moved);
    for (sk_slice rest = sk_slice_text(all), one; rest.size && sk_text_next(&rest, ',', &one);) {
        const char *host = sk_setup_keep(job->arena, sk_text_trim(one));
        if (sk_setup_is_beyond_authority(job, host) ? !has_member_at(job, host)
                                                    : !sk_setup_is_admin_at(job, host, SK_SETUP_ADMIN))
            missing = sk_setup_format(job->arena, "%s %s", missing, host);
    }
    return missing;
}

static void await_move(sk_setup_job *job)
{
    sk_ns deadline = sk_setup_deadline(MOVE_S);
    const char *missing;
    do {
        sk_client_sleep(SK_S); // each attempt that comes too early is a failed handshake in the others' logs
        missing = not_moved(job);
    } while (*missing && sk_setup_pause(job, deadline));
    if (*missing) {
        sk_setup_warn(job, "no node answers at%s yet. This one keeps trying: see sudo skein status", missing);
        job->exit_code = SK_EXIT_FAILED;
        return;
    }
    sk_setup_note(job, "others", NULL);
    sk_setup_say(job, "All machines have taken their new addresses.");
}

// The site stores, raises alarms and serves its plain port all the same, so it is better up than down.
static void check_authority(sk_setup_job *job)
{
    if (!sk_setup_is_beyond_authority(job, job->address)) return;
    sk_setup_warn(job,
                  "the site runs, but NO DEVICE WITH TLS, NO BROWSER AND NO NEW MACHINE CAN CONNECT, since its CA is "
                  "limited to other names than %s. Make a CA for all that the site has now, such as "
                  "site.example,10.0.0.0/24:\n\n    sudo skein ca replace --now --names NAMES\n\n"
                  "Then give them the new " SK_SETUP_AUTHORITY ", and a new machine a new token.",
                  job->address);
    job->exit_code = SK_EXIT_FAILED;
}

// `task` is what has just been finished, or "".
static void show_site(sk_setup_job *job, const char *task)
{
    const sk_setup_request *asked = &job->asked;
    const char *address = virtual_ip(job);
    bool is_restored = !strcmp(task, "restore");
    bool may_be_elsewhere = *address && !asked->virtual_ip && (is_restored || asked->moved);
    if ((*task || asked->virtual_ip) && is_in_subnet(address)) await_virtual_ip(job);
    show_ports(job, may_be_elsewhere ? "" : address);
    if (may_be_elsewhere)
        sk_setup_say(job,
                     "The site has the virtual IP %s, which works only in that subnet. For another: sudo skein-setup "
                     "--virtual-ip IP",
                     address);
    if (asked->plain_port && !*task) sk_setup_say(job, "Give the same --plain-port on the site's other machines.");
    if (!strcmp(task, "join")) show_next(job);
    else if ((is_restored || !strcmp(task, "recover")) && !asked->rehearse) sk_setup_show_vacancies(job);
}

// A machine that joins may have other labels than the one that it replaces. Without a login it cannot look.
static bool may_have_stranded(sk_setup_job *job, const char *task)
{
    if (job->asked.rehearse || sk_setup_has_role(job, "self", "witness")) return false;
    if (!strcmp(task, "join")) return job->has_login && !job->has_failed;
    return *task || job->asked.labels;
}

void sk_setup_finish(sk_setup_job *job)
{
    const sk_setup_request *asked = &job->asked;
    const char *task = sk_setup_noted(job, "unfinished");
    bool has_inherited = sk_setup_inherit(job);
    sk_setup_note(job, "inherits", NULL);
    if (take_login_and_port(job, !asked->plain_port && !has_inherited && (*task || asked->finish))) {
        sk_setup_configure_plain_port(job);
        sk_setup_save_settings(job);
        bool is_restored = !strcmp(task, "restore");
        if (is_restored || !strcmp(task, "recover")) sk_setup_end_lost_agents(job, is_restored);
        if (!strcmp(task, "join") && !sk_setup_has_role(job, "self", "witness") && job->has_login)
            sk_setup_inherit_agent(job);
        sk_setup_note(job, "unfinished", NULL);
        sk_setup_units_must(job, "reload"); // at once, since a lost terminal ends this at its next line of output
        if (asked->moved) await_move(job);
        change_site(job);
        if (!sk_setup_has_role(job, "self", "witness")) show_site(job, task);
        if (*task || asked->moved) check_authority(job);
    } else if (!job->plan.steps[SK_SETUP_MAKE_NODE] || asked->virtual_ip || asked->sync_every) {
        job->exit_code = SK_EXIT_FAILED; // but a new node runs all the same
    }
    sk_setup_units_must(job, "reload");
    if (may_have_stranded(job, task)) sk_setup_show_stranded(job, task);
}
