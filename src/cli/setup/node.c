// Makes, configures and starts this machine's node.
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

#include "base/text.h"
#include "cli/setup/settings.h"
#include "cli/setup/steps.h"
#include "tls/pki.h"

// ---- The data directory ----

static void join(sk_setup_job *job)
{
    sk_word_list words = sk_setup_words(job, SK_WORDS(job->skeind, "init", "--config", SK_SETUP_CONFIG, "--log-level",
                                                      "warn", "--join", job->asked.join));
    sk_word_list network = sk_setup_network_flags(job);
    sk_words_add_list(&words, network.list, network.count);
    if (job->asked.witness) sk_words_add_option(&words, "--witness", "yes");
    setenv("SKEIN_TOKEN", job->asked.token, 1);
    sk_setup_must(job, SK_SETUP_AS_NODE, words);
    unsetenv("SKEIN_TOKEN");
}

bool sk_setup_is_beyond_authority(const sk_setup_job *job, const char *host)
{
    sk_tls_problem problem;
    return sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY) && sk_pki_check_hosts(host, &problem) &&
           !sk_pki_permits(job->tls_dir, host, false, &problem);
}

// Not by `skein pki node`, which would move the node to an authority that devices may not have yet.
static void certify_again(sk_setup_job *job, const char *node)
{
    if (job->has_failed) return;
    sk_pki_subject subject = {.node = (uint32_t)strtoul(node, NULL, 10),
                              .hosts = sk_setup_is_beyond_authority(job, job->address) ? "" : job->address,
                              .days = SK_PKI_NODE_DAYS};
    sk_tls_problem problem;
    sk_setup_act_as_node(job, true);
    if (!sk_pki_issue(job->tls_dir, &subject, job->tls_dir, &problem)) sk_setup_fail(job, "%s", problem.text);
    sk_setup_act_as_node(job, false);
}

static void certify(sk_setup_job *job, const char *node)
{
    if (sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY)) {
        certify_again(job, node);
        return;
    }
    sk_word_list words = sk_setup_words(job, SK_WORDS(job->skein, "pki", "init", job->address, "--node", node));
    sk_words_add_option(&words, "--names", job->asked.names);
    sk_words_add_option(&words, "--dir", job->tls_dir);
    sk_setup_must(job, SK_SETUP_AS_NODE | SK_SETUP_TAKE_OUTPUT, words);
}

// Without this password, every user of this machine could administer a new site until the default user is off.
static void note_first_password(sk_setup_job *job)
{
    uint64_t random[2] = {0};
    if (getrandom(random, sizeof random, 0) != sizeof random) sk_setup_fail(job, "getrandom: %s", strerror(errno));
    sk_setup_note(job, "first-password",
                  sk_setup_format(job->arena, "%016" PRIx64 "%016" PRIx64, random[0], random[1]));
}

static void fill_directory(sk_setup_job *job)
{
    const sk_setup_request *asked = &job->asked;
    sk_setup_check_ports(job);
    if (job->aside || asked->backup) sk_setup_forget_cluster(job);
    sk_setup_remove(job, "setup");
    sk_setup_remove(job, "places");
    sk_setup_note(job, "made-by", sk_setup_made_by(asked, job->arena));
    sk_setup_note(job, "unfinished", asked->task ? asked->task : "found");
    if (asked->task) sk_setup_note(job, "inherits", asked->place ? asked->place : "self");
    else note_first_password(job);
    sk_setup_note(job, "unconfigured", asked->task);
    sk_setup_note(job, "succeeds", asked->place);
    if (asked->join) join(job);
    else certify(job, asked->backup ? sk_setup_restore(job) : "1");
}

// `into` is in lost/, or is the data directory itself. What was put aside before stays, as does lost+found.
static void move_all(sk_setup_job *job, const char *from, const char *into)
{
    if (job->has_failed) return;
    sk_setup_act_as_node(job, true);
    (void)mkdir(sk_setup_path(job, "lost"), 0700);
    DIR *listing = !mkdir(into, 0700) || errno == EEXIST ? opendir(from) : NULL;
    bool is_moved = listing;
    for (const struct dirent *entry; is_moved && (entry = readdir(listing));) {
        if (sk_setup_matches(entry->d_name, "^(\\.\\.?$|lost)")) continue;
        is_moved = !rename(sk_setup_format(job->arena, "%s/%s", from, entry->d_name),
                           sk_setup_format(job->arena, "%s/%s", into, entry->d_name));
    }
    if (!is_moved) sk_setup_fail(job, "cannot move the files of %s to %s: %s", from, into, strerror(errno));
    if (listing) closedir(listing);
    sk_setup_act_as_node(job, false);
}

// If no new node can be made, the old one is put back.
static void replace_node(sk_setup_job *job)
{
    const char *config = job->saved_config;
    sk_setup_units_must(job, "stop");
    if (job->has_failed) return;
    long long second = time(NULL);
    while (sk_setup_has(job, sk_setup_format(job->arena, "lost/node-%lld", second))) second++;
    job->aside = sk_setup_format(job->arena, "%s/lost/node-%lld", job->dir, second);
    move_all(job, job->dir, job->aside);
    bool is_aside = !job->has_failed;
    fill_directory(job);
    if (!job->has_failed || (is_aside && sk_setup_has(job, "identity"))) return;
    job->has_failed = false;
    if (is_aside) move_all(job, job->dir, sk_setup_format(job->arena, "%s.failed", job->aside));
    move_all(job, job->aside, job->dir);
    job->config = config;
    sk_setup_save_settings(job);
    (void)sk_setup_units(job, "start");
    job->has_failed = true;
}

void sk_setup_make_node(sk_setup_job *job)
{
    if (!job->plan.puts_aside) {
        fill_directory(job);
        return;
    }
    // Ctrl-C ends the program that joins or restores at once, but this one only when the old node is back.
    sigset_t held, before;
    sigemptyset(&held);
    for (const int *one = (const int[]){SIGINT, SIGTERM, SIGHUP, SIGPIPE, 0}; *one; one++) sigaddset(&held, *one);
    sigprocmask(SIG_BLOCK, &held, &before);
    replace_node(job);
    sigprocmask(SIG_SETMASK, &before, NULL);
}

// ---- The settings ----

void sk_setup_configure_node(sk_setup_job *job)
{
    // If the node ever starts with an empty directory, it must not found a cluster of its own.
    if (job->asked.join) sk_setup_configure(job, "join", job->asked.join);
    sk_setup_configure_address(job);
    sk_setup_note_address(job);
    const char *mqtt_port = sk_setup_new_mqtt_port(job);
    if (strcmp(mqtt_port, sk_setup_setting(job, "mqtt-port")) != 0) sk_setup_configure(job, "mqtt-port", mqtt_port);
    sk_setup_configure_options(job);
    if (!job->asked.task) sk_setup_configure_plain_port(job);
    sk_setup_save_settings(job);
    sk_setup_note(job, "unconfigured", NULL);
    if (job->aside) sk_setup_say(job, "The old data is in %s. Delete it when you no longer need it.", job->aside);
}

// A site that has moved is down, and can replace its authority only once its machines have found each other.
static void change_address(sk_setup_job *job)
{
    sk_tls_problem problem;
    if (sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY) &&
        !(sk_pki_check_hosts(job->address, &problem) &&
          (job->asked.moved || sk_pki_permits(job->tls_dir, job->address, false, &problem)))) {
        sk_setup_warn(job, "%s", problem.text);
        sk_setup_fail(job, "the site's authority cannot name %s", job->address);
    }
    sk_setup_configure_address(job);
    sk_setup_note_address(job);
}

static void note_others(sk_setup_job *job)
{
    const char *others = "", *port = sk_setup_setting(job, "peer-port");
    for (sk_slice rest = sk_slice_text(job->asked.moved), host; rest.size && sk_text_next(&rest, ',', &host);) {
        const char *address = sk_setup_address(job->arena, sk_setup_keep(job->arena, sk_text_trim(host)), port);
        others = sk_setup_format(job->arena, "%s%s%s", others, *others ? "," : "", address);
    }
    sk_setup_note(job, "others", others);
}

void sk_setup_change_node(sk_setup_job *job)
{
    const char *address_before = sk_setup_noted(job, "address");
    if (strcmp(job->address, sk_setup_host_of(job->arena, sk_setup_setting(job, "advertise"))) != 0)
        change_address(job);
    if (job->asked.moved) note_others(job);
    sk_setup_configure_options(job);
    if (!*sk_setup_noted(job, "inherits")) sk_setup_configure_plain_port(job);
    if (sk_setup_restart_if_changed(job)) return;
    sk_setup_note(job, "address", address_before);
    sk_setup_fail(job, "the node does not start so, and has its old settings again: see journalctl -u skein");
}

void sk_setup_start(sk_setup_job *job)
{
    const char *authority = sk_setup_read_data(job, "tls/" SK_TLS_AUTHORITIES);
    if (!*authority) sk_setup_fail(job, "this node has no %s/" SK_TLS_AUTHORITIES, job->tls_dir);
    sk_setup_write(job, SK_SETUP_AUTHORITY, authority, 0644);
    if (!sk_setup_units(job, "start"))
        sk_setup_fail(job, "the node does not start, and journalctl -u skein says why. Mend that, and run this again");
    if (!job->asked.finish)
        sk_setup_say(job, "Skein runs at %s. Clients and browsers need its authority, " SK_SETUP_AUTHORITY ".",
                     sk_setup_address(job->arena, job->address, job->port));
}
