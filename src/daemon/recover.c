#include "daemon/recover.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/backup_file.h"
#include "daemon/signing_key.h"
#include "client/passphrase.h"
#include "client/remote.h"
#include "client/text_file.h"
#include "daemon/connector_logins.h"
#include "daemon/directory.h"
#include "daemon/ended_logins.h"
#include "daemon/found.h"
#include "daemon/identity_copy.h"
#include "daemon/node_config.h"
#include "daemon/security_config.h"
#include "host/audit_log.h"
#include "host/clock.h"
#include "host/disk.h"
#include "node/backup/restore.h"
#include "node/backup/salvage.h"
#include "server/command/command.h"
#include "site/registry/node/login_list.h"
#include "site/rules/state/inherited.h"
#include "site/series/state/absences.h"
#include "site/series/state/receipts.h"
#include "server/node.h"
#include "server/restored_orders.h"
#include "store/history_format.h"
#include "tls/pki.h"

#define MARKER      "restoring"
#define MARKER_DONE "recovered"

// What belongs to one cluster. Certificates and the audit log stay.
static const char *const cluster_files[] = {"identity", "identity.copy", "boot", "stopped",        "began",
                                            "spaces",   "wal",           "snap", SK_HISTORY_FOLDER};
enum { CLUSTER_FILE_COUNT = sizeof cluster_files / sizeof *cluster_files, DATE_SIZE = 32 };

typedef struct recovery {
    const sk_options *options;
    sk_log_sink *log;
    sk_host_disk *locked; // NULL: the directory is not open
    int directory;
    sk_serial_disk disk;
    sk_restore restore;
    sk_backup_file file; // open once the restore has it
    char old_files[48];  // where they go, in the directory
    char own_backup[64]; // a recovery's, in the directory; empty for a restore
    bool keeps_authority;
    uint64_t untold_alarms;      // that hold in a backup from below level 6
    sk_buffer text;              // for standard output
    sk_buffer backup_connectors; // of a recovery
    sk_buffer branches;          // the names of the sites that send here
    sk_buffer users;             // lines that name those who can log in
    sk_buffer dropped;           // a line for each MQTT command that is dropped
    sk_ended_logins endings;
} recovery;

#define FAIL(status, format, ...) (fprintf(stderr, "skeind: " format "\n", __VA_ARGS__), (status))

static void amend_space(sk_restore *restore, sk_machine *machine)
{
    recovery *job = SK_CONTAINER(restore, recovery, restore);
    if (restore->disk && sk_keyspace_of(machine)) {
        sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
        sk_login_list_end_devices(keyspace, sk_buffer_slice(&job->endings.set), &job->endings.report);
        sk_absence_append_sites(keyspace, &job->branches);
        if (restore->level >= SK_LEVEL_6) sk_receipts_note_restore(keyspace);
        if (restore->level >= SK_LEVEL_6) sk_alarms_inherit(keyspace);
        else job->untold_alarms += sk_alarms_holding(keyspace);
    }
    sk_restore_hold_orders(restore, machine);
}

// A fresh card's clock may be far behind, so certificates end no earlier than the list of ended logins says.
static bool amend_users(sk_restore *restore, sk_user_table *users, sk_machine *system)
{
    recovery *job = SK_CONTAINER(restore, recovery, restore);
    uint64_t now_ms = sk_clock_wall_us() / 1000;
    if (now_ms < job->endings.time_ms) now_ms = job->endings.time_ms;
    if (restore->level < SK_LEVEL_6) now_ms = 0;
    job->endings.users_version = users->version;
    if (!restore->disk) return false; // only a check
    bool has_list = job->endings.time_ms;
    if (has_list && now_ms) sk_login_list_end_absent_users(users, now_ms);
    if (has_list) sk_login_list_end_users(users, sk_buffer_slice(&job->endings.set), now_ms, &job->endings.report);
    sk_ended_logins_name_users(users, &job->users);
    // A backup from below level 6 opens as it is, unless a list shows that its site has come further.
    bool has_connectors = (restore->level >= SK_LEVEL_6 || has_list) && sk_connector_logins_renew(users, system);
    return has_connectors || (has_list && (now_ms || job->endings.report.size > 0));
}

static void begin(recovery *job, const sk_options *options, sk_log_sink *log)
{
    *job = (recovery){.options = options, .log = log, .restore = {.only = options->space, .mark = sk_random_u64() | 1}};
    job->restore.is_brief = options->for_setup && options->verb == SK_VERB_RESTORE;
    job->restore.amend = amend_space;
    job->restore.amend_users = amend_users;
    job->restore.orders.are_fresh = options->verb == SK_VERB_RECOVER;
    job->restore.orders.dropped = &job->dropped;
    job->restore.is_rehearsal = options->rehearse;
    job->restore.succeeds = options->verb == SK_VERB_RECOVER || options->succeed;
    sk_random_bytes(job->restore.cluster.bytes, SK_CLUSTER_ID_SIZE);
    snprintf(job->old_files, sizeof job->old_files, "lost/cluster-%" PRIu64, sk_clock_wall_us() / 1000);
}

static void print_facts(const recovery *job)
{
    char cluster[SK_CLUSTER_TEXT_MAX];
    sk_found_format(&job->restore.old_cluster, cluster);
    printf("node = %u\nold-cluster = %s\n%s\n", job->restore.node, cluster,
           job->keeps_authority ? "keeps-authority = yes\n" : "");
}

static int end(recovery *job, int status)
{
    if (job->options->for_setup) print_facts(job);
    if (job->text.size) fwrite(job->text.data, 1, job->text.size, stdout);
    sk_buffer_deinit(&job->text);
    sk_buffer_deinit(&job->backup_connectors);
    sk_buffer_deinit(&job->branches);
    sk_buffer_deinit(&job->users);
    sk_buffer_deinit(&job->dropped);
    sk_buffer_deinit(&job->endings.set);
    sk_buffer_deinit(&job->endings.report);
    if (job->restore.file) close(job->file.descriptor);
    sk_backup_file_deinit(&job->file);
    if (!job->locked) return status;
    close(job->directory);
    sk_host_disk_close(job->locked);
    return status;
}

// ---- The directory ----

bool sk_restore_is_unfinished(sk_disk *disk)
{
    sk_disk_request request = {.op = SK_DISK_OPEN, .name = MARKER};
    if (sk_disk_run(disk, &request) < 0) return false;
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(disk, &request);
    return true;
}

static int open_directory(recovery *job)
{
    const char *dir = job->options->settings.dir;
    char problem[SK_PROBLEM_MAX];
    struct stat facts;
    int status = sk_directory_prepare(dir, problem, sizeof problem);
    if (status) return FAIL(status, "%s", problem);
    if (stat(dir, &facts) || facts.st_uid != geteuid())
        return FAIL(SK_EXIT_PERMISSION, "run this as the owner of %s (sudo -u skein ...), who must read the new files",
                    dir);
    int error = sk_host_disk_open(&job->locked, NULL, dir, problem, sizeof problem);
    if (error) return FAIL(error == SK_ELOCKED ? SK_EXIT_BUSY : SK_EXIT_DISK, "%s", problem);
    sk_serial_disk_init(&job->disk, sk_host_disk_interface(job->locked));
    job->directory = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return job->directory < 0 ? FAIL(SK_EXIT_DISK, "%s: %s", dir, strerror(errno)) : 0;
}

static bool holds_cluster(const recovery *job)
{
    for (size_t i = 0; i < CLUSTER_FILE_COUNT; i++) {
        if (!faccessat(job->directory, cluster_files[i], F_OK, 0)) return true;
    }
    return false;
}

// The new cluster goes on with the files of history, and will delete some. They never change, so second names keep the
// old cluster whole without taking room. A file system that has no hard links does without.
static void link_history(recovery *job, const char *copy)
{
    int from = openat(job->directory, SK_HISTORY_FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *listing = from < 0 ? NULL : fdopendir(from);
    if (!listing && from >= 0) close(from);
    if (!listing) return;
    (void)mkdirat(job->directory, copy, 0700);
    for (const struct dirent *entry; (entry = readdir(listing));) {
        char name[PATH_MAX];
        snprintf(name, sizeof name, "%s/%s", copy, entry->d_name);
        if (entry->d_name[0] != '.' && linkat(from, entry->d_name, job->directory, name, 0) != 0 && errno != EEXIST)
            break;
    }
    closedir(listing);
}

// The marker appears whole, and only when the backup that it names is durable. False: see errno.
static bool write_marker(const recovery *job)
{
    size_t size = strlen(job->own_backup);
    int file = openat(job->directory, MARKER ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0) return false;
    errno = ENOSPC; // a short write sets none
    bool is_written = write(file, job->own_backup, size) == (ssize_t)size && (!size || !syncfs(file));
    return !close(file) && is_written && !renameat(job->directory, MARKER ".new", job->directory, MARKER) &&
           !fsync(job->directory);
}

// False: it is a restore's, or that of a release which wrote no name.
static bool read_marker(recovery *job)
{
    char path[PATH_MAX];
    sk_buffer name = {0};
    snprintf(path, sizeof path, "%s/" MARKER, job->options->settings.dir);
    bool has_name = !sk_text_file_read(path, PATH_MAX, &name) && name.size && name.size < sizeof job->own_backup;
    if (has_name) memcpy(job->own_backup, name.data, name.size + 1);
    sk_buffer_deinit(&name);
    return has_name;
}

static int remove_marker(const recovery *job)
{
    if (job->options->for_setup && *job->own_backup)
        return renameat(job->directory, MARKER, job->directory, MARKER_DONE);
    (void)unlinkat(job->directory, MARKER_DONE, 0);
    return unlinkat(job->directory, MARKER, 0);
}

// False: see errno.
static bool clear_directory(recovery *job)
{
    bool keeps_history = job->restore.has_stubs;
    if (keeps_history) (void)mkdirat(job->directory, SK_HISTORY_FOLDER, 0700); // it may be lost altogether
    if (!write_marker(job)) return false;
    if (!holds_cluster(job)) return true;
    (void)mkdirat(job->directory, "lost", 0700);
    if (mkdirat(job->directory, job->old_files, 0700)) return false;
    for (size_t i = 0; i < CLUSTER_FILE_COUNT; i++) {
        char name[sizeof job->old_files + 16];
        snprintf(name, sizeof name, "%s/%s", job->old_files, cluster_files[i]);
        if (keeps_history && !strcmp(cluster_files[i], SK_HISTORY_FOLDER)) link_history(job, name);
        else if (renameat(job->directory, cluster_files[i], job->directory, name) && errno != ENOENT) return false;
    }
    return !syncfs(job->directory);
}

// ---- Restoring ----

static int decrypt_backup(recovery *job, const char *path)
{
    const char *file = job->options->passphrase_file;
    if (!file) return FAIL(SK_EXIT_FAILED, "%s is encrypted: give --passphrase-file", path);
    sk_buffer passphrase = {0};
    const char *why = sk_passphrase_read(file, &passphrase), *culprit = why ? file : path;
    if (!why) why = sk_backup_file_unlock(&job->file, sk_buffer_slice(&passphrase));
    sk_buffer_deinit(&passphrase);
    return why ? FAIL(SK_EXIT_FAILED, "%s: %s", culprit, why) : 0;
}

static int open_served(recovery *job, const char *name)
{
    const char *why = sk_backup_file_init_served(&job->file, STDIN_FILENO);
    uint8_t flags = 0;
    if (!why) why = sk_backup_file_read_endings(&job->file, &job->endings.set, &flags, &job->endings.time_ms);
    job->endings.are_known = flags & SK_SERVED_KNOWS_ENDINGS;
    job->restore.passes_over = flags & SK_SERVED_PASSES_OVER;
    job->restore.file = &job->file.source;
    return why ? FAIL(SK_EXIT_FAILED, "%s: %s", name, why) : 0;
}

static int open_backup(recovery *job, const char *path)
{
    struct stat facts;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0) return FAIL(SK_EXIT_FAILED, "%s: %s", path, strerror(errno));
    const char *why = sk_backup_file_init(&job->file, descriptor);
    job->restore.file = &job->file.source;
    if (fstat(descriptor, &facts) || !S_ISREG(facts.st_mode) || !facts.st_size)
        return FAIL(SK_EXIT_FAILED, "%s is empty, or not a regular file", path);
    if (why) return FAIL(SK_EXIT_FAILED, "%s: %s", path, why);
    return job->file.encrypted ? decrypt_backup(job, path) : 0;
}

static void format_date(uint64_t time_ms, char out[DATE_SIZE])
{
    struct tm parts;
    if (!gmtime_r(&(time_t){(time_t)(time_ms / 1000)}, &parts) || !strftime(out, DATE_SIZE, "%F %T UTC", &parts))
        (void)snprintf(out, DATE_SIZE, "?");
}

// Reads all of it before the directory is touched.
static int check_backup(recovery *job, const char *path)
{
    sk_restore *restore = &job->restore;
    int status = job->options->served && !*job->own_backup ? open_served(job, path) : open_backup(job, path);
    if (status) return status;
    sk_buffer table = {0};
    restore->report = &table;
    int error = sk_restore_run(restore);
    restore->report = NULL;
    char cluster[SK_CLUSTER_TEXT_MAX], when[DATE_SIZE];
    sk_found_format(&restore->old_cluster, cluster);
    format_date(restore->taken_ms, when);
    if (!error) {
        if (restore->is_brief) sk_buffer_printf(&job->text, "The backup is from %s.\n", when);
        else sk_buffer_printf(&job->text, "Node %u of cluster %s, at %s:\n", restore->node, cluster, when);
        sk_buffer_append_slice(&job->text, sk_buffer_slice(&table));
        if (job->file.authority_key.size && !restore->is_brief)
            sk_buffer_append_text(&job->text, "  and the certificate authority\n");
    }
    sk_buffer_deinit(&table);
    if (job->file.why) return FAIL(SK_EXIT_FAILED, "%s: %s", path, job->file.why);
    if (error == SK_ENOENT) return FAIL(SK_EXIT_FAILED, "%s does not hold the space %s", path, restore->only);
    return error ? FAIL(SK_EXIT_FAILED, "%s is not a whole Skein backup: %s", path, sk_error_text(error)) : 0;
}

static void record_event(recovery *job, const char *event)
{
    char old[SK_CLUSTER_TEXT_MAX], now[SK_CLUSTER_TEXT_MAX], what[160];
    sk_found_format(&job->restore.old_cluster, old);
    sk_found_format(&job->restore.cluster, now);
    snprintf(what, sizeof what, "old_cluster=%s cluster=%s node=%u", old, now, job->restore.node);
    sk_log(job->log, SK_LOG_WARN, "msg=\"%s: this directory is now a new cluster\" %s", event, what);
    const sk_settings *settings = &job->options->settings;
    if (!settings->audit_size_max) return;
    // The node's own limit is not known here, and a smaller one would rotate its records away.
    sk_audit_log *audit = sk_audit_log_open(settings->dir, job->restore.node, UINT64_MAX, job->log);
    sk_audit_sink *sink = sk_audit_log_sink(audit);
    sink->write(sink, &(sk_audit_event){.event = event, .what = what, .outcome = "ok"});
    sk_audit_log_close(audit, 60 * SK_S);
}

// An authority that is there and works is as new as the backup's, or newer. The node adds its addresses by itself.
static int restore_authority(recovery *job)
{
    if (!job->file.authority_key.size) return 0;
    char dir[SK_TLS_PATH_MAX];
    sk_tls_problem problem;
    (void)sk_settings_tls_dir(&job->options->settings, dir);
    int rank = sk_pki_key_rank(dir, &problem);
    bool kept = rank >= 0 && rank != SK_PKI_NO_KEY;
    sk_buffer hosts = {0};
    sk_pki_list_hosts(dir, &hosts);
    sk_buffer_append_byte(&hosts, 0);
    sk_pki_subject node = {.node = job->restore.node, .hosts = (const char *)hosts.data, .days = SK_PKI_NODE_DAYS};
    bool ok = (kept || sk_pki_import_authority(dir, sk_buffer_slice(&job->file.authorities),
                                               sk_buffer_slice(&job->file.authority_key), &problem)) &&
              sk_pki_issue(dir, &node, dir, &problem);
    sk_buffer_deinit(&hosts);
    if (!ok) return FAIL(SK_EXIT_FAILED, "the data is restored, but not the authority: %s", problem.text);
    job->keeps_authority = kept;
    if (job->restore.is_brief) return 0;
    sk_buffer_printf(&job->text, "%s %s, and has a new certificate for this node.\n", dir,
                     kept ? "keeps its own authority" : "has the backup's authority");
    return 0;
}

// The node needs a certificate for its number, and the authority's key to admit the others.
static void advise_on_certificates(recovery *job)
{
    char dir[SK_TLS_PATH_MAX];
    uint32_t node = job->restore.node;
    (void)sk_settings_tls_dir(&job->options->settings, dir);
    if (!sk_pki_has(dir, SK_TLS_AUTHORITIES)) {
        sk_buffer_printf(&job->text,
                         "For TLS, unless tls-dir has its certificate, first run:\n"
                         "    skein pki init ADDRESS --node %u --dir %s\n",
                         node, dir);
        return;
    }
    if (!sk_pki_has(dir, SK_TLS_AUTHORITY_KEY))
        sk_buffer_printf(
            &job->text,
            "To admit other machines it needs your copy of ca.key in %s. If that is lost, first run this,\n"
            "and give clients the new ca.crt:\n    skein pki rotate --dir %s\n",
            dir, dir);
    sk_certificate own;
    sk_tls_problem problem;
    if (!sk_pki_describe(dir, SK_TLS_NODE_CERT, &own, &(size_t){1}, &problem) || own.node != node)
        sk_buffer_printf(&job->text,
                         "Before it starts, it needs a certificate for its number:\n"
                         "    skein pki node %u ADDRESS --dir %s --out %s\n",
                         node, dir, dir);
}

// A machine retires only on a peer's hello, which needs a peer port and the same CA. A site of one has no such port.
// A second restore with --succeed is no remedy: it would take this site's first backup, and so succeed this site.
static void advise_on_old_machines(recovery *job)
{
    const sk_options *options = job->options;
    if (job->restore.has_succeeded && job->restore.old_members.count > 1)
        sk_buffer_printf(&job->text,
                         "Old machines that reach this site retire, and keep their files with any newer data.\n"
                         "Once you replace the CA they cannot: then keep each off until it has a fresh card.\n%s",
                         job->restore.is_same_machine ? "Do not count on an alarm about newer data on them.\n" : "");
    else if (options->succeed && !job->restore.has_succeeded)
        sk_buffer_append_text(&job->text,
                              "This backup is from before level 6, so its machines cannot retire: keep them off.\n");
    else if (options->succeed || (options->for_setup && options->verb == SK_VERB_RESTORE && !options->rehearse))
        sk_buffer_append_text(&job->text,
                              "Any other machine of the old site will NOT retire, and would go on as a second site.\n"
                              "Keep it off until it has a fresh card, even if you only want to add it.\n");
}

// A person may still want some of them, so the restore does not finish without this file. False: see errno.
static bool save_dropped(const recovery *job, const char *name)
{
    if (!job->dropped.size) return true;
    int descriptor = openat(job->directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (descriptor < 0) return false;
    errno = ENOSPC; // a short write sets none
    bool is_written =
        write(descriptor, job->dropped.data, job->dropped.size) == (ssize_t)job->dropped.size && !fsync(descriptor);
    return !close(descriptor) && is_written;
}

static void tell_of_dropped(recovery *job, const char *name)
{
    enum { LINES_SHOWN = 10, WIDTH = 110 };
    if (!job->dropped.size) return;
    size_t count = 0;
    sk_buffer_append_text(&job->text, "These MQTT commands were retained or queued. They may be out of date, and are "
                                      "DROPPED:\n");
    for (sk_slice rest = sk_buffer_slice(&job->dropped), line; sk_text_next(&rest, '\n', &line) && line.size;) {
        if (++count > LINES_SHOWN) continue;
        sk_buffer_printf(&job->text, "    %.*s%s\n", line.size > WIDTH ? WIDTH : (int)line.size,
                         (const char *)line.data, line.size > WIDTH ? "..." : "");
    }
    sk_buffer_printf(&job->text,
                     "All of them (%zu) are in %s/%s.\n"
                     "To send one again, pipe its line into 'skein call'.\n",
                     count, job->options->settings.dir, name);
}

static int found_cluster(recovery *job, const char *path, const char *event)
{
    const char *dir = job->options->settings.dir;
    job->restore.disk = &job->disk;
    char dropped[48];
    snprintf(dropped, sizeof dropped, "dropped-commands-%" PRIu64 ".txt", sk_clock_wall_us() / 1000);
    int error = 0;
    if (!clear_directory(job) || (error = sk_restore_run(&job->restore)) || !save_dropped(job, dropped) ||
        remove_marker(job) || fsync(job->directory)) {
        if (job->file.why)
            return FAIL(SK_EXIT_FAILED, "%s: %s. When that is mended, repeat the restore", path, job->file.why);
        return FAIL(SK_EXIT_DISK, "cannot write to %s: %s. When that is mended: skein restore %s --dir %s", dir,
                    error ? sk_error_text(error) : strerror(errno), path, dir);
    }
    record_event(job, event);
    if (!job->options->for_setup)
        sk_buffer_printf(
            &job->text,
            "%s is now node %u of a NEW cluster of one. Nodes of the old cluster cannot link to it.\n"
            "Next: start it, without the settings peers and cluster-id. Then add the other machines, with empty\n"
            "directories: skein member add. Keep clients away from old nodes, which may still serve old data.\n",
            dir, job->restore.node);
    advise_on_old_machines(job);
    if (job->untold_alarms)
        sk_buffer_printf(&job->text,
                         "Alarms that were open then (%" PRIu64
                         ") are NOT TOLD AGAIN, even if their trouble has ended and\n"
                         "returned since. Check what 'skein alarm list' names.\n",
                         job->untold_alarms);
    tell_of_dropped(job, dropped);
    sk_restore_tell_orders(&job->restore, &job->text);
    int status = restore_authority(job);
    if (!job->restore.is_brief) advise_on_certificates(job);
    return status;
}

static bool takes_connections(const char *address)
{
    sk_endpoint endpoint;
    sk_remote remote;
    if (!*address || sk_endpoint_parse(address, 0, &endpoint)) return false;
    sk_remote_init(&remote);
    bool takes = !sk_remote_open(&remote, &endpoint, sk_client_now() + 2 * SK_S);
    sk_remote_deinit(&remote);
    return takes;
}

// Only a member could ask a peer port whose it is, so any answer counts.
static int check_site_is_gone(const sk_member_table *members)
{
    for (const sk_member_record *one = members->list; one < members->list + members->count; one++) {
        const char *address = *one->address ? one->address : one->seen;
        if (takes_connections(address))
            return FAIL(SK_EXIT_FAILED,
                        "node %u of the backup's site still answers at %s. Two sites would share the virtual IP, and "
                        "both would send alarms. Switch the old machines off, or add --rehearse for a copy beside them",
                        one->id, address);
    }
    return 0;
}

// It is written only at a change, so nothing tells a list that is complete from one on a disk that was put away.
static void tell_date_of_list(recovery *job)
{
    char when[DATE_SIZE];
    format_date(job->endings.time_ms, when);
    sk_buffer_printf(&job->text,
                     "The list of ended logins beside the backup is from %s.\n"
                     "If you have shut anybody out after that, do so again: skein device revoke, skein user remove.\n",
                     when);
}

static void tell_of_logins(recovery *job)
{
    if (job->endings.report.size)
        sk_buffer_append_text(
            &job->text, "These logins have ended since the backup, and stay ended (--revive-logins keeps them):\n");
    sk_buffer_append_slice(&job->text, sk_buffer_slice(&job->endings.report));
    if (job->endings.are_known) {
        tell_date_of_list(job);
        return;
    }
    sk_buffer_printf(&job->text,
                     "No whole list of ended logins was found beside the backup, or none was wanted.\n"
                     "%s certificates, old passwords, and removed devices and users are VALID AGAIN.\n"
                     "Repeat those changes first: skein device revoke, skein user remove.\n",
                     job->endings.report.size ? "Any other revoked" : "Revoked");
}

static void tell_of_branches(recovery *job, const char *heading)
{
    if (job->branches.size)
        sk_buffer_printf(
            &job->text,
            "%s:%.*s\nOnce such a site has connected, skein status has the command that brings them again.\n", heading,
            (int)job->branches.size, (const char *)job->branches.data);
    // Only a claim shows that a site sends here.
    sk_buffer_append_text(&job->text,
                          "Any site that sends readings here must send the missing ones again. If skein status "
                          "does not name it, remove and add its connector.\n");
}

// No backup knows what came after it.
static void tell_what_is_undone(recovery *job)
{
    sk_buffer_append_text(
        &job->text,
        job->options->rehearse
            ? "This is a rehearsal, so it has no connectors: no virtual IP, messages, uplinks, Modbus or backups.\n"
            : "What changed after the backup's time is undone. Newer devices, logins, rules and readings are "
              "missing.\n");
    if (!job->options->rehearse) tell_of_branches(job, "These sites count their newer readings as sent");
    tell_of_logins(job);
    sk_buffer_append_text(&job->text,
                          "If skein site apply or an import reads logins from a file, first take out any that were\n"
                          "set and ended after the backup.\n");
    sk_buffer_append_slice(&job->text, sk_buffer_slice(&job->users));
}

int sk_run_restore_backup(const sk_options *options, sk_log_sink *log)
{
    if (options->succeed && options->rehearse) return FAIL(SK_EXIT_USAGE, "%s", "give either --succeed or --rehearse");
    recovery job;
    begin(&job, options, log);
    int status = check_backup(&job, options->backup);
    if (!status && job.restore.has_stubs && !job.restore.is_brief)
        sk_buffer_append_text(&job.text, "  but not the files of their history\n");
    if (status || options->check) return end(&job, status);
    if (options->if_gone && !options->rehearse) status = check_site_is_gone(&job.restore.old_members);
    if (!status) status = open_directory(&job);
    if (!status && job.restore.has_stubs && faccessat(job.directory, SK_HISTORY_FOLDER, F_OK, 0))
        status = FAIL(SK_EXIT_FAILED,
                      "skein recover made %s, which needs that node's folder " SK_HISTORY_FOLDER
                      ": copy it into %s, and give --force",
                      options->backup, options->settings.dir);
    if (!status && holds_cluster(&job) && !options->force && !sk_restore_is_unfinished(&job.disk.disk))
        status =
            FAIL(SK_EXIT_FAILED, "%s holds a node already; --force moves its files to lost/", options->settings.dir);
    if (!status) status = found_cluster(&job, options->backup, "restore");
    if (!status) tell_what_is_undone(&job);
    return end(&job, status);
}

// ---- Recovering ----

static uint64_t wall_us(sk_node_host *host)
{
    return sk_clock_wall_us();
}

static int write_backup(sk_node *node, const char *path)
{
    FILE *file = fopen(path, "wxe");
    if (!file) return FAIL(SK_EXIT_DISK, "%s: %s", path, strerror(errno));
    sk_buffer piece = {0};
    sk_export_begin(&node->backup, &node->spaces, (sk_backup_choice){0}, &piece);
    sk_export_keep_stubs(&node->backup);
    for (bool more = true; more; sk_buffer_clear(&piece)) {
        more = sk_export_next(&node->backup, &piece) > 0;
        more &= fwrite(piece.data, 1, piece.size, file) == piece.size;
    }
    sk_buffer_deinit(&piece);
    bool good = !ferror(file) && !fflush(file) && !fsync(fileno(file));
    return !fclose(file) && good ? 0 : FAIL(SK_EXIT_DISK, "%s: %s", path, strerror(errno));
}

// The node never takes a turn, so its host is only a clock.
static int back_up_directory(recovery *job, const char *path)
{
    static const sk_node_host_ops ops = {.wall_us = wall_us};
    const sk_settings *settings = &job->options->settings;
    sk_disk *disk = &job->disk.disk;
    sk_identity identity;
    sk_identity_copy_repair(disk, job->log);
    int error = sk_identity_load(disk, &identity);
    if (error)
        return FAIL(SK_EXIT_CONFIG, "the identity file in %s cannot be used: %s", settings->dir, sk_error_text(error));
    if (identity.witness) return FAIL(SK_EXIT_FAILED, "%s is a witness, and has no data", settings->dir);
    sk_identity_load_stop(disk, &identity);
    sk_node_config config;
    sk_settings_node_config(settings, &config);
    config.seed = sk_random_u64();
    const char *why = sk_signing_key_load(settings, &config.signer);
    if (why) return FAIL(SK_EXIT_FAILED, "signing-key %s: %s", settings->signing_key, why);
    sk_node_host host = {&ops};
    sk_node *node;
    char problem[SK_PROBLEM_MAX];
    if (sk_node_open(&node, &config, &identity, &host, disk, job->log, sk_clock_boot(), problem, sizeof problem))
        return FAIL(SK_EXIT_DISK, "%s", problem);
    job->restore.successions_known = node->cluster.lineage.record.successor.successions;
    sk_salvage(&node->engines, &job->disk, &job->text);
    int status = write_backup(node, path);
    sk_node_close(node);
    return status;
}

static int recover_cluster(recovery *job, const char *path)
{
    if (job->options->served) sk_ended_logins_ask(&job->endings, STDIN_FILENO, &job->restore);
    int status = found_cluster(job, path, "recover");
    if (status || job->options->rehearse) return status;
    tell_of_branches(job, "If this machine has been off, it lacks the readings that these sites sent meanwhile");
    if (job->endings.report.size)
        sk_buffer_append_text(&job->text, "These logins have ended while this machine was away, and stay ended:\n");
    sk_buffer_append_slice(&job->text, sk_buffer_slice(&job->endings.report));
    if (job->endings.are_known) tell_date_of_list(job);
    else
        sk_buffer_append_text(
            &job->text, "No list of ended logins was read beside the backups. If this machine has been off, users\n"
                        "and devices that were removed meanwhile are valid again: see skein user list.\n");
    sk_buffer_append_slice(&job->text, sk_buffer_slice(&job->users));
    return 0;
}

int sk_run_recover(const sk_options *options, sk_log_sink *log)
{
    const char *dir = options->settings.dir;
    if (access(dir, F_OK)) return FAIL(SK_EXIT_CONFIG, "there is no directory %s", dir);
    recovery job;
    begin(&job, options, log);
    snprintf(job.own_backup, sizeof job.own_backup, "%s.backup", job.old_files);
    job.restore.is_same_machine = true;
    job.restore.backup_connectors = &job.backup_connectors;
    int status = open_directory(&job);
    bool resumes = !status && sk_restore_is_unfinished(&job.disk.disk);
    if (resumes && !read_marker(&job))
        status = FAIL(SK_EXIT_CONFIG, "this was interrupted before: run skein restore with the backup in %s/lost", dir);
    else if (resumes && !options->force)
        status = FAIL(SK_EXIT_CONFIG, "the recovery of %s was interrupted before: --force finishes it", dir);
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, job.own_backup);
    if (!status && !resumes) status = back_up_directory(&job, path);
    if (!status) status = check_backup(&job, path);
    if (!status && options->force) return end(&job, recover_cluster(&job, path));
    if (!resumes) (void)unlink(path); // else it is the only whole copy
    if (!status)
        sk_buffer_append_text(
            &job.text,
            "Nothing was recovered yet. Run this on every surviving node, and choose the one with the highest\n"
            "terms, then positions. With --force, that ONE node becomes a new cluster.\n"
            "WRITES THAT ONLY OTHER NODES HAD ARE THEN LOST, even acknowledged ones.\n");
    return end(&job, status);
}
