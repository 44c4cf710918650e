// --restore and --recover. skeind does the work on the directory, and daemon/recover.h says what --for-setup changes.
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/words.h"
#include "cli/setup/admin.h"
#include "cli/setup/settings.h"
#include "cli/setup/steps.h"
#include "kit/ask.h"
#include "tls/pki.h"

enum { CLUSTER_ID_SIZE = 16, IDENTITY_START_SIZE = 256, AUTHORITIES_MAX = 8 };

// Prints what skeind has to tell the owner, and returns the facts that come before it.
static const char *pass_on(const sk_setup_job *job, const char *output)
{
    const char *end = strstr(output, "\n\n");
    if (!end) return output;
    sk_setup_say(job, "%s", end + 2);
    return sk_setup_keep(job->arena, sk_slice_make(output, (size_t)(end - output)));
}

// ---- Restoring ----

// Every format of the identity file has the cluster's id near its start.
static bool was_node_of(const sk_setup_job *job, const char *cluster)
{
    uint8_t id[CLUSTER_ID_SIZE], start[IDENTITY_START_SIZE];
    int file = open(sk_setup_format(job->arena, "%s/identity", job->aside), O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    ssize_t size = read(file, start, sizeof start);
    close(file);
    return size > 0 && sk_text_read_hex(sk_slice_text(cluster), id, sizeof id) &&
           memmem(start, (size_t)size, id, sizeof id);
}

// Whether the folder `one` has gone further than `other` in replacing the CA: it has a later one, or has retired more.
static bool has_later_authority(const char *one, const char *other)
{
    sk_certificate its[AUTHORITIES_MAX], others[AUTHORITIES_MAX];
    size_t count = AUTHORITIES_MAX, other_count = AUTHORITIES_MAX;
    sk_tls_problem problem;
    if (!sk_pki_describe(one, SK_TLS_AUTHORITIES, its, &count, &problem) || !count) return false;
    if (!sk_pki_describe(other, SK_TLS_AUTHORITIES, others, &other_count, &problem) || !other_count) return true;
    if (!strcmp(its->fingerprint, others->fingerprint)) return count < other_count;
    return its->not_before >= others->not_before;
}

// The key of a CA that has been replaced may be a thief's. But an old image of a card has an older CA than the backup.
static void keep_authority(sk_setup_job *job, const char *cluster)
{
    const char *old = sk_setup_format(job->arena, "%s/tls", job->aside);
    sk_pki_bundle bundle = {0};
    sk_tls_problem problem;
    sk_setup_act_as_node(job, true);
    bool has_one = sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY);
    bool is_wanted = !has_one || (!job->asked.revive_logins && has_later_authority(old, job->tls_dir));
    if (is_wanted && sk_pki_has(old, SK_TLS_AUTHORITY_KEY) && was_node_of(job, cluster)) {
        if (!sk_pki_export_authority(old, &bundle, &problem) ||
            !sk_pki_import_authority(job->tls_dir, sk_buffer_slice(&bundle.authorities), sk_buffer_slice(&bundle.key),
                                     &problem))
            sk_setup_fail(job, "%s", problem.text);
        sk_setup_say(job, "%s, so the site keeps the one that this machine had.",
                     has_one ? "The CA has been replaced since the backup" : "The backup has no CA");
    } else if (is_wanted && has_one) {
        sk_setup_say(job, "This machine had a later CA than the backup, whose CA counts now. If you have replaced that "
                          "one, replace it again: sudo skein ca replace --now");
    }
    sk_setup_act_as_node(job, false);
    sk_pki_bundle_deinit(&bundle);
}

// The backup cannot know whether the replacement was finished, and devices may have only the new CA by now.
static void tell_of_replacement(sk_setup_job *job)
{
    sk_certificate trusted[AUTHORITIES_MAX];
    size_t count = AUTHORITIES_MAX;
    sk_tls_problem problem;
    if (sk_pki_describe(job->tls_dir, SK_TLS_AUTHORITIES, trusted, &count, &problem) && count > 1)
        sk_setup_say(job, "THE CA WAS BEING REPLACED during the backup, so the site shows and trusts the old one. If "
                          "you have ended that one since, end it again: sudo skein ca replace --now");
}

static sk_word_list restore_words(const sk_setup_job *job)
{
    const sk_setup_request *asked = &job->asked;
    sk_word_list words =
        sk_setup_words(job, SK_WORDS(job->skein, "restore", asked->backup, "--dir", job->dir, "--for-setup"));
    if (!geteuid()) sk_words_add_option(&words, "--as", SK_SETUP_USER);
    sk_words_add_option(&words, "--passphrase-file", asked->passphrase_file);
    sk_words_add_option(&words, "--credentials", asked->credentials);
    if (asked->succeed) sk_words_add(&words, "--succeed");
    if (asked->rehearse) sk_words_add(&words, "--rehearse");
    if (asked->revive_logins) sk_words_add(&words, "--revive-logins");
    if (job->plan.repeats_restore) sk_words_add(&words, "--force");
    if (!asked->yes && isatty(STDIN_FILENO)) sk_words_add(&words, "--if-gone");
    return words;
}

const char *sk_setup_restore(sk_setup_job *job)
{
    if (job->plan.repeats_restore)
        sk_setup_say(job, "The files of the attempt before go to %s/lost, where you can delete them.", job->dir);
    sk_setup_result result = sk_setup_run(job, SK_SETUP_TAKE_OUTPUT, restore_words(job));
    const char *facts = result.code ? "" : pass_on(job, result.output);
    const char *node = sk_setup_line_get(job->arena, facts, "node");
    const char *cluster = sk_setup_line_get(job->arena, facts, "old-cluster");
    if (!node || !cluster) {
        sk_setup_fail(job, "cannot restore %s. Mend that, and run this again", job->asked.backup);
        return "";
    }
    if (sk_setup_line_get(job->arena, facts, "keeps-authority"))
        sk_setup_say(
            job,
            "The site keeps the CA that was in %s. If that is another than the backup's, run this again with --anew.",
            job->tls_dir);
    if (job->aside) keep_authority(job, cluster);
    tell_of_replacement(job);
    if (!sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY))
        sk_setup_say(job, "THE BACKUP HAS NO CA, so the site gets a new authority. Every device with TLS needs the "
                          "new " SK_SETUP_AUTHORITY ".");
    return node;
}

// ---- Recovering ----

// What the status says of a node's default space. All is 0 for a witness, and for a node that does not answer.
typedef struct survivor {
    long long id, term, last, committed;
    bool is_damaged, knows_committed; // after a start, only a leader can tell it what is committed
} survivor;

static survivor survivor_of(const json_t *node)
{
    survivor one = {0};
    const json_t *spaces = json_object_get(node, "spaces");
    if (!strcmp(sk_ask_text(node, "role"), "witness")) return one;
    for (size_t i = 0; i < json_array_size(spaces); i++) {
        const json_t *space = json_array_get(spaces, i);
        one.is_damaged |= json_is_true(json_object_get(space, "recovering"));
        if (strcmp(sk_ask_text(space, "name"), "default") != 0) continue;
        one.id = sk_ask_number(node, "id");
        one.term = sk_ask_number(space, "epoch");
        one.last = sk_ask_number(space, "last");
        one.committed = sk_ask_number(space, "committed");
        one.knows_committed = one.committed > sk_ask_number(space, "snapshot_position");
    }
    return one;
}

// A longer log alone proves nothing: a leader that was cut off ends with writes that nobody has acknowledged.
static bool must_yield(const sk_setup_job *job, survivor own, survivor other)
{
    if (other.is_damaged || other.last <= own.last || other.term < own.term) return false;
    return own.is_damaged || (!job->asked.force && (other.committed > own.last || !other.knows_committed));
}

static void compare_survivors(sk_setup_job *job, const json_t *nodes)
{
    survivor own = {0}, best = {0};
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (json_is_true(json_object_get(node, "self"))) own = survivor_of(node);
    }
    if (own.is_damaged) sk_setup_say(job, "THIS MACHINE HAS LOST RECORDS, and a recovery does not bring them back.");
    for (size_t i = 0; own.id && i < json_array_size(nodes); i++) {
        survivor other = survivor_of(json_array_get(nodes, i));
        bool is_sounder = own.is_damaged && !other.is_damaged && other.last;
        if (!is_sounder && other.last <= own.last) continue;
        sk_setup_say(job, "NODE %lld MAY HAVE MORE DATA: its log is %s and ends at position %lld, this one at %lld.",
                     other.id, other.is_damaged ? "damaged" : "sound", other.last, own.last);
        if (must_yield(job, own, other) && other.last > best.last) best = other;
    }
    if (best.id)
        sk_setup_fail(job,
                      "nothing was changed: recover on node %lld, but if the network was split, first see 'A lost "
                      "majority' in docs/manual/recovery.md. To give up that node's data, switch it off%s",
                      best.id, own.is_damaged ? "" : " or add --force");
}

// A recovery beside a living majority makes two sites of one. False: the site takes writes.
static bool check_majority_is_lost(sk_setup_job *job)
{
    int code;
    json_t *status = sk_setup_skein_json(job, SK_WORDS("status", "--check"), &code);
    const json_t *nodes = json_object_get(status, "nodes");
    size_t count = json_array_size(nodes), answering = 0;
    for (size_t i = 0; i < count; i++)
        answering += json_is_true(json_object_get(json_array_get(nodes, i), "reachable"));
    bool takes_writes = count && (code == SK_EXIT_OK || code == SK_EXIT_FAILED);
    if (!takes_writes) compare_survivors(job, nodes);
    json_decref(status);
    if (takes_writes) return false;
    if (job->asked.force) return true;
    if (!answering)
        sk_setup_fail(job, "sudo skein status fails here, so the other machines may be well. Try it on them. If they "
                           "are dead for good, add --force");
    if (2 * answering > count)
        sk_setup_fail(job, "most machines answer, and sudo skein status says what they lack. If it advises a recovery, "
                           "switch the others off or add --force");
    return true;
}

void sk_setup_recover(sk_setup_job *job)
{
    if (!check_majority_is_lost(job)) {
        if (strcmp(sk_setup_noted(job, "unfinished"), "recover") != 0)
            sk_setup_fail(
                job, "the site takes writes, so it needs no recovery. For a dead machine: sudo skein member replace N");
        return;
    }
    if (*sk_setup_noted(job, "address") && !sk_setup_has_address(job, job->address))
        sk_setup_fail(
            job,
            "this machine has lost its address %s. If the others have too, see --moved. Else begin with its new one",
            job->address);
    sk_setup_say(job, "The site will go on with this machine's data. Writes that only the others had are lost, and "
                      "none of them can come back as it is.");
    sk_setup_say(job, "IF THIS MACHINE HAS BEEN OFF, all changes of that time are undone. A newer backup is then the "
                      "better choice: --restore with --anew.");
    sk_setup_say(job, "From here, a broken cable looks the same. SWITCH THE OTHERS OFF FIRST: if they still run, there "
                      "will be two sites.");
    sk_setup_say(job, "If several machines live, do this only on the one that sudo skein status shows furthest ahead.");
    if (!job->asked.yes && !isatty(STDIN_FILENO)) sk_setup_fail(job, "nothing was changed: add --yes");
    if (!job->asked.yes) sk_setup_confirm(job);
    sk_setup_resume_recovery(job);
}

void sk_setup_resume_recovery(sk_setup_job *job)
{
    // A lost terminal must not leave the site without a running node.
    sighandler_t on_hangup = signal(SIGHUP, SIG_IGN), on_interrupt = signal(SIGINT, SIG_IGN);
    sk_setup_units_must(job, "stop");
    sk_word_list words = sk_setup_words(job, SK_WORDS(job->skein, "recover", "--config", SK_SETUP_CONFIG, "--log-level",
                                                      "error", "--force", "--for-setup"));
    if (job->asked.revive_logins) sk_words_add(&words, "--revive-logins");
    if (job->switches_user) sk_words_add_option(&words, "--as", SK_SETUP_USER);
    sk_setup_result result = {.output = ""};
    if (sk_setup_has(job, "restoring") || !sk_setup_has(job, "recovered"))
        result = sk_setup_run(job, SK_SETUP_TAKE_OUTPUT, words);
    if (result.code) {
        (void)sk_setup_units(job, "start");
        sk_setup_fail(job, "the site is not recovered");
    }
    sk_setup_forget_cluster(job);
    sk_setup_note(job, "unfinished", "recover");
    sk_setup_note(job, "inherits", "self");
    sk_setup_remove(job, "recovered");
    (void)signal(SIGHUP, on_hangup);
    (void)signal(SIGINT, on_interrupt);
    pass_on(job, result.output);
    sk_setup_say(job, "The old files are in %s/lost. Delete them when you trust the site again.", job->dir);
}
