// The connector `backup`. The store itself says when the last one was made, so what counts is what could
// really be restored.
#include <stdlib.h>

#include "base/numbers.h"
#include "connectors/backup/endings.h"
#include "connectors/backup/now.h"
#include "connectors/backup/probe.h"
#include "connectors/backup/save.h"
#include "connectors/backup/settings.h"
#include "kit/duration.h"
#include "wire/connectors.h"

enum { KEEP_DEFAULT = 7, KEEP_MAX = 10000 };
enum { CLOCKS_APART_S = 300, PAUSE_S_MIN = 2, PAUSE_S_MAX = 600, SAVE_PAUSE_S_MIN = 10, LOOK_S = 3600 };

static const sk_ns clock_pause = 10 * SK_S;

typedef struct schedule {
    sk_store store;
    sk_saver saver;
    sk_endings endings;
    int64_t every_s;
    unsigned long keep;         // 0: all
    int64_t site_ahead_s;       // of sk_client_now, when the last round began
    uint64_t authority_version; // the last that has ended a rest
    bool is_pruned;             // since the last backup
    bool expects;
    bool save_failed; // in the last round
} schedule;

// ---- Settings ----

static bool check(sk_connector *connector)
{
    schedule *job = connector->state;
    const char *every = sk_connector_setting(connector, "--every"), *keep = sk_connector_setting(connector, "--keep");
    const char *without = sk_connector_setting(connector, "--without");
    uint64_t every_ms = SK_BACKUP_EVERY_S * UINT64_C(1000);
    job->keep = keep ? 0 : KEEP_DEFAULT;
    if (!sk_duration_read(every, 1000, 366 * SK_DAY_MS, &every_ms))
        return sk_connector_refuse(connector, "--every takes a time such as 30m, 6h or 1d, up to a year");
    job->every_s = (int64_t)(every_ms / 1000);
    job->saver.scrub.every_s = every_ms / 1000;
    if (keep && strcmp(keep, "all") != 0 && sk_cli_number(keep, 1, KEEP_MAX, &job->keep))
        return sk_connector_refuse(connector, "--keep takes a number from 1 to %d, or all", KEEP_MAX);
    sk_archive *archive = &job->saver.archive;
    archive->store = &job->store;
    (void)snprintf(archive->prefix, sizeof archive->prefix, "%.63s-%.8s-", connector->name, connector->cluster_id);
    job->saver.level5 = *archive;
    const char *to = sk_connector_setting(connector, "--to");
    if (!sk_store_parse(&job->store, connector, "--to", to ? to : "") || !sk_saver_check(&job->saver, connector))
        return false;
    if (without) job->saver.choice.without = sk_slice_text(without);
    sk_connector_allow(connector, "+backup");
    sk_connector_allow(connector, "+space|list");
    return true;
}

// A flag that was forgotten in `add --replace` must not delete backups.
static void inherit_keep(sk_connector *connector, sk_server *admin)
{
    if (connector->former || sk_connector_setting(connector, "--keep")) return;
    sk_server_send(admin, "CONNECTOR LIST");
    const sk_resp_value *replaced = sk_connector_find(sk_server_needed_reply(admin), connector->name);
    const char *keep = replaced ? sk_connector_keep(connector, sk_resp_field(replaced, "--keep")->text) : "";
    if (strcmp(keep, "all") != 0 && strtoul(keep, NULL, 10) <= KEEP_DEFAULT) return;
    sk_connector_remember(connector, "--keep", keep);
    sk_connector_log(connector, "--keep %s stays, since the default of %d would delete backups", keep, KEEP_DEFAULT);
}

static bool prepare(sk_connector *connector, sk_server *admin)
{
    schedule *job = connector->state;
    inherit_keep(connector, admin);
    return sk_saver_prepare(&job->saver, connector, admin);
}

static void close_schedule(sk_connector *connector)
{
    schedule *job = connector->state;
    sk_store_hang_up(&job->store);
    sk_saver_deinit(&job->saver);
    sk_endings_deinit(&job->endings);
}

// ---- One round ----

static void expect_next(sk_connector *connector, int64_t age_s)
{
    schedule *job = connector->state;
    int64_t left_s = (int64_t)sk_backup_lasts_s((uint64_t)job->every_s) - age_s;
    sk_connector_expect(connector, left_s > 0 ? (sk_ns)left_s * SK_S : 0);
    job->expects = true;
}

// Seconds since it was made. -1: it is dated in the future, so its age is not known.
static int64_t age_of(const sk_backup_name *name, int64_t now_s)
{
    enum { AGE_S_MAX = 50 * 366 * 86400 }; // its nanoseconds fit
    int64_t age_s = now_s - name->time_s;
    return age_s < -CLOCKS_APART_S ? -1 : age_s < 0 ? 0 : age_s < AGE_S_MAX ? age_s : AGE_S_MAX;
}

// The site's promise `backup` reads this word.
static void report(sk_connector *connector, const char *state)
{
    const sk_saver *saver = &((const schedule *)connector->state)->saver;
    sk_connector_works(connector, saver->is_whole && saver->lacks_authority ? SK_BACKUP_NO_CA : state);
}

// Makes a backup if one is due. Returns the seconds until the next is, or -1 after a failure.
static int64_t go_round(sk_connector *connector)
{
    schedule *job = connector->state;
    sk_saver *saver = &job->saver;
    sk_archive *archive = &saver->archive;
    job->store.persists = false;
    if (!sk_saver_look(saver)) {
        if (saver->lineage.is_behind) sk_connector_forget_success(connector);
        return -1;
    }
    bool has_endings = !saver->is_incremental || sk_endings_save(&job->endings, archive); // a failure stops no backup
    job->store.persists = true;
    sk_backup_name next = {sk_saver_next_number(saver), sk_backup_now_s(connector)};
    sk_ns began = sk_client_now();
    job->site_ahead_s = next.time_s - (int64_t)(began / SK_S);
    int64_t age_s =
        saver->is_whole && !saver->is_outdated ? age_of(&archive->backups[archive->count - 1], next.time_s) : -1;
    if (saver->newest.is_partial) { // the next is due as soon as it can be complete
        sk_connector_forget_success(connector);
        if (age_s >= 0 && age_s < job->every_s && !sk_saver_could_complete(saver)) return -1;
        age_s = -1;
    }
    if (age_s >= 0) sk_connector_succeeded(connector, (sk_ns)age_s * SK_S);
    else sk_connector_forget_success(connector);
    if (age_s >= 0 || !job->expects) expect_next(connector, age_s >= 0 ? age_s : job->every_s);
    if (age_s < 0 || age_s >= job->every_s) {
        // Waiting for a space costs only looks, and so does not earn the long pauses of a failed save.
        if (!sk_saver_may_lack(saver) && !sk_saver_could_complete(saver)) return -1;
        if (!sk_connector_is_failing(connector)) report(connector, "saving");
        job->is_pruned = false;
        job->save_failed = !sk_saver_save(saver, next);
        if (job->save_failed || !sk_saver_look(saver)) return -1;
        if (!saver->is_whole || sk_archive_newest_number(archive) < next.number) {
            sk_store_fail(&job->store, false, "the new backup is missing from the store's list");
            return -1;
        }
        if (saver->newest.is_partial) {
            sk_connector_forget_success(connector);
            if (job->keep && !sk_saver_prune(saver, job->keep)) return -1;
            job->save_failed = sk_saver_could_complete(saver);
            if (job->save_failed)
                sk_store_fail(&job->store, false, "the last backup is partial, and is to be repeated");
            return -1;
        }
        age_s = (int64_t)((sk_client_now() - began) / SK_S);
        if (!sk_connector_is_failing(connector)) report(connector, "saving");
        sk_connector_succeeded(connector, 0);
        expect_next(connector, 0);
    }
    job->is_pruned = job->is_pruned || !job->keep || sk_saver_prune(saver, job->keep);
    if (job->is_pruned && !has_endings && !sk_endings_save(&job->endings, archive)) return -1;
    return !job->is_pruned ? -1 : age_s >= 0 && age_s < job->every_s ? job->every_s - age_s : 1;
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

// After a power cut the site guesses the time. A backup may be overdue as soon as it learns the true one.
static bool has_time_leapt(schedule *job, sk_server *node)
{
    int64_t now_s = sk_backup_ask_time_s(node), ahead_s = now_s - (int64_t)(sk_client_now() / SK_S);
    if (!now_s || ahead_s <= job->site_ahead_s + CLOCKS_APART_S) return false;
    job->site_ahead_s = ahead_s;
    return true;
}

// Until a backup has the new one, a restore would bring back a CA that may have been stolen.
static bool has_authority_changed(schedule *job, sk_server *node)
{
    const char *const words[] = {"BACKUP", "AUTHORITY", job->store.connector->name, NULL};
    if (!job->saver.authority_version || sk_server_ask(node, words)) return false;
    uint64_t version = (uint64_t)sk_resp_field(node->reply, "version")->integer;
    if (!version || version == job->saver.authority_version || version == job->authority_version) return false;
    job->authority_version = version;
    return true;
}

// If an ended login cannot be noted, the next round begins at once, and reports that. One that has failed keeps its pause.
static void rest(sk_connector *connector, int64_t seconds)
{
    schedule *job = connector->state;
    sk_ns until = sk_client_now() + (sk_ns)seconds * SK_S;
    job->store.persists = false;
    sk_server node;
    sk_server_init_node(&node, NULL, &connector->node, clock_pause);
    bool watches = !job->saver.lineage.is_behind;
    while (watches && sk_client_now() < until) {
        watches = sk_endings_watch(&job->endings, sk_earlier(until, sk_client_now() + clock_pause));
        if (watches && sk_client_now() < until &&
            (sk_connector_has_failed_probe(connector) || has_time_leapt(job, &node) ||
             has_authority_changed(job, &node)))
            break;
    }
    sk_server_deinit(&node);
    if (job->saver.lineage.is_behind || (!watches && sk_connector_is_failing(connector)))
        sk_client_sleep(sk_minus(until, sk_client_now()));
}

// It looks every hour and after a failed test, to notice a store that has gone or been emptied before the next backup is due.
// A save costs the link and the flash much more than a look, so the pauses after one that has failed grow faster.
static void run(sk_connector *connector)
{
    schedule *job = connector->state;
    int64_t pause_s = PAUSE_S_MIN, save_pause_s = sk_connector_is_failing(connector) ? LOOK_S : SAVE_PAUSE_S_MIN;
    sk_connector_expect(connector, PAUSE_S_MAX * SK_S); // a share may hang
    for (;;) {
        job->save_failed = false;
        sk_connector_set_outcome(connector, SK_PROBE_SETTLED);
        int64_t wait_s = go_round(connector);
        sk_store_hang_up(&job->store);
        if (wait_s >= 0) {
            report(connector, "waiting");
            pause_s = PAUSE_S_MIN;
            save_pause_s = SAVE_PAUSE_S_MIN;
        } else {
            if (job->store.unreachable) sk_connector_cannot_reach(connector, "%s", job->store.why);
            else sk_connector_fails(connector, "%s", job->store.why);
            wait_s = job->save_failed ? save_pause_s : pause_s;
            if (job->save_failed) save_pause_s = least(4 * save_pause_s, LOOK_S);
            else pause_s = least(2 * pause_s, PAUSE_S_MAX);
        }
        rest(connector, least(least(wait_s, job->every_s), LOOK_S));
    }
}

// ---- The test ----

static bool probe(sk_connector *connector)
{
    schedule *job = connector->state;
    sk_saver *saver = &job->saver;
    if (!sk_store_probe(&job->store, saver->level5.prefix, job->keep) || !sk_saver_list(saver)) {
        sk_connector_set_outcome(connector, SK_PROBE_FAILED);
        return sk_connector_refuse(connector, "%s", job->store.why);
    }
    const sk_archive *archive = saver->archive.count ? &saver->archive : &saver->level5;
    size_t count = saver->archive.count + saver->level5.count;
    char newest[SK_BACKUP_NAME_SIZE] = "";
    if (count) sk_backup_name_write(newest, archive->prefix, archive->backups[archive->count - 1]);
    return sk_connector_answer(connector, "it took a small file and restored it, and has %zu backup%s%s%s", count,
                               count == 1 ? "" : "s", count ? "; the newest is " : "", newest);
}

static const sk_flag flags[] = {
    {"--to", NULL, "PLACE", "/FOLDER, sftp://HOST/FOLDER, or s3+tls://HOST/BUCKET[/FOLDER]"},
    {"--passphrase-file", NULL, "FILE", "encrypt them with its first line; keep a copy away from the site"},
    {"--credentials", NULL, "FILE",
     "lines for SFTP: user=, key= or password=, known-hosts=; for S3: access-key=, secret-key=, region=, cacert="},
    {"--every", NULL, "TIME", "such as 30m, 6h or 1d (default 1d)"},
    {"--keep", NULL, "N", "delete all but the newest N, or keep all (default 7)"},
    {"--without", NULL, "NAME,...", "leave out the keys of these spaces"},
};

const sk_connector_kind sk_connector_kind_backup = {
    .name = "backup",
    .usage = "--to PLACE --passphrase-file FILE [flags]",
    .summary = "saves encrypted backups on a schedule, and checks them",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .state_size = sizeof(schedule),
    .check = check,
    .prepare = prepare,
    .run = run,
    .probe = probe,
    .close = close_schedule,
};
