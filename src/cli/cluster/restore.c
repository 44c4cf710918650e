#include "cli/cluster/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/glob.h"
#include "base/words.h"
#include "client/passphrase.h"
#include "connectors/backup/endings.h"
#include "connectors/backup/settings.h"
#include "connectors/backup/stored.h"
#include "connectors/runner/definition.h"
#include "kit/process.h"

static const sk_ns progress_pause = 10 * SK_S;

typedef struct store_restore {
    sk_connector connector; // only reads the credentials, and keeps them out of messages
    sk_store store;
    char name[NAME_MAX + 1]; // of the backup; empty until it is known
    bool is_named;           // by the owner
    sk_stored_backup backup;
    sk_buffer endings; // as they are served
} store_restore;

bool sk_restore_needs_store(const sk_arguments *arguments)
{
    const char *place = arguments->list[0];
    struct stat facts;
    if (stat(place, &facts)) return strstr(place, "://");
    if (!S_ISREG(facts.st_mode)) return S_ISDIR(facts.st_mode);
    if (sk_cli_value(arguments, "--as")) return true;
    uint8_t start[SK_MANIFEST_START_SIZE];
    int file = open(place, O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    ssize_t size = pread(file, start, sizeof start, 0);
    close(file);
    return size > 0 && sk_manifest_head_size(sk_slice_make(start, (size_t)size));
}

static bool parse_place(store_restore *job, const char *place)
{
    char folder[PATH_MAX];
    struct stat facts;
    bool is_local = realpath(place, folder) && !stat(folder, &facts);
    if (!is_local) (void)snprintf(folder, sizeof folder, "%s", place);
    if (is_local ? S_ISREG(facts.st_mode)
                 : sk_glob_match(sk_slice_text("*://*/*.backup"), sk_slice_text(folder), false)) {
        char *name = strrchr(folder, '/') + 1;
        if (!is_local && !sk_text_is_name(sk_slice_text(name), ".-_"))
            return sk_connector_refuse(&job->connector,
                                       "the name of a backup in a URL has only letters, digits and . - _");
        (void)snprintf(job->name, sizeof job->name, "%.*s", NAME_MAX, name);
        job->is_named = true;
        *name = 0;
    }
    return sk_store_parse(&job->store, &job->connector, "the place", folder);
}

static int complain(store_restore *job, const char *why)
{
    sk_connector_refuse(&job->connector, "%s", why);
    (void)fprintf(stderr, "skein restore: %s\n", job->connector.said);
    return SK_EXIT_FAILED;
}

static bool choose_newest(store_restore *job)
{
    sk_buffer candidates = {0};
    bool found = sk_stored_backup_find(&job->store, job->name, &candidates);
    if (candidates.size)
        (void)fprintf(stderr, "The newest backups of each connector and cluster there:\n%.*s", (int)candidates.size,
                      (const char *)candidates.data);
    if (found) (void)fprintf(stderr, "Taking %s\n", job->name);
    sk_buffer_deinit(&candidates);
    return found;
}

// The restored site then saves beside the newer backups. Otherwise it stops where it finds any (connectors/backup/lineage.h).
static bool passes_newer_over(store_restore *job)
{
    char newest[SK_BACKUP_NAME_SIZE];
    sk_buffer candidates = {0};
    if (!job->is_named || !job->backup.head.size) return false;
    bool is_newest = sk_stored_backup_find(&job->store, newest, &candidates) && !strcmp(newest, job->name);
    sk_buffer_deinit(&candidates);
    *job->store.why = 0;
    return !is_newest;
}

static bool find_endings(store_restore *job, const sk_arguments *arguments)
{
    sk_archive archive = job->backup.archive;
    sk_backup_name name = {0};
    sk_found_endings found = {0};
    memcpy(archive.salt, job->backup.head.salt, sizeof archive.salt);
    (void)sk_backup_name_split(sk_slice_text(job->name), &name);
    bool is_wanted = job->backup.head.size && !sk_cli_value(arguments, "--revive-logins"); // single files have none
    bool good = !is_wanted || sk_endings_find(&archive, (uint64_t)name.time_s, NULL, &found);
    if (found.unread.size)
        (void)fprintf(stderr, "These lists of ended logins cannot be read, or have another passphrase:\n%.*s",
                      (int)found.unread.size, (const char *)found.unread.data);
    sk_buffer_append_byte(&job->endings, (found.has_own && !found.unread.size ? SK_SERVED_KNOWS_ENDINGS : 0) |
                                             (good && passes_newer_over(job) ? SK_SERVED_PASSES_OVER : 0));
    sk_buffer_append(&job->endings, &(uint64_t){found.time_s * 1000}, sizeof(uint64_t));
    sk_buffer_append_slice(&job->endings, sk_buffer_slice(&found.set));
    sk_buffer_deinit(&found.set);
    sk_buffer_deinit(&found.unread);
    return good;
}

// The key of a CA that has been replaced may be a thief's, and the devices no longer trust it.
static void renew_authority(store_restore *job, sk_slice passphrase)
{
    bool is_renewed;
    if (!sk_stored_backup_renew_authority(&job->backup, passphrase, &is_renewed))
        (void)fprintf(stderr,
                      "WARNING: the newest backup cannot tell which CA the site had last: %s\n"
                      "If you have replaced the CA since this backup, replace it again: skein ca replace --now\n",
                      job->store.why);
    if (is_renewed)
        (void)fputs("The CA has changed since this backup, so it comes from the newest one (--revive-logins keeps the "
                    "old one).\n",
                    stderr);
    *job->store.why = 0;
}

static int open_backup(store_restore *job, const sk_arguments *arguments)
{
    const char *path = sk_cli_value(arguments, "--passphrase-file"),
               *credentials = sk_cli_value(arguments, "--credentials");
    if (credentials) sk_connector_remember(&job->connector, "--credentials", credentials);
    if (!parse_place(job, arguments->list[0])) return sk_cli_usage(arguments->verb, "%s", job->connector.said);
    sk_buffer passphrase = {0};
    const char *why = path ? sk_passphrase_read(path, &passphrase) : NULL;
    if (why) sk_store_fail(&job->store, false, "%s: %s", path, why);
    bool good = !why && (*job->name || choose_newest(job)) &&
                sk_stored_backup_init(&job->backup, &job->store, job->name, sk_buffer_slice(&passphrase)) &&
                find_endings(job, arguments);
    if (good && !sk_cli_value(arguments, "--revive-logins")) renew_authority(job, sk_buffer_slice(&passphrase));
    sk_buffer_deinit(&passphrase);
    if (good && job->backup.head.is_partial)
        (void)fprintf(stderr, "WARNING: %s lacks a space or some history, which an older backup there may have\n",
                      job->name);
    return good ? 0 : complain(job, job->store.why);
}

static bool send_all(int socket, sk_slice bytes)
{
    for (ssize_t sent; bytes.size; bytes = sk_text_after(bytes, (size_t)sent)) {
        sent = write(socket, bytes.data, bytes.size);
        if (sent <= 0) return false;
    }
    return true;
}

// Until skeind ends, or the backup cannot be read.
static void serve(store_restore *job, int socket)
{
    sk_buffer bytes = {0};
    sk_ns told_at = sk_client_now();
    for (sk_backup_request request; recv(socket, &request, sizeof request, MSG_WAITALL) == sizeof request;) {
        sk_buffer_clear(&bytes);
        if (request.offset == SK_BACKUP_ENDINGS_OFFSET) {
            sk_buffer_set(&bytes, sk_buffer_slice(&job->endings));
        } else if (!job->backup.source.read(&job->backup.source, request.offset, (size_t)request.size, &bytes)) {
            complain(job, job->store.why);
            break;
        }
        uint64_t size = bytes.size;
        if (!send_all(socket, sk_slice_make(&size, sizeof size)) || !send_all(socket, sk_buffer_slice(&bytes))) break;
        if (sk_client_now() < told_at + progress_pause || !isatty(STDERR_FILENO)) continue;
        (void)fprintf(stderr, "%" PRIu64 " MB fetched\n", job->store.fetched / 1000000);
        told_at = sk_client_now();
    }
    sk_buffer_deinit(&bytes);
}

bool sk_restore_become(const char *name)
{
    const struct passwd *user = name ? getpwnam(name) : NULL;
    if (!user) return !name;
    uid_t uid = user->pw_uid;
    gid_t gid = user->pw_gid;
    return uid == geteuid() || (!initgroups(name, gid) && !setgid(gid) && !setuid(uid));
}

static int run_skeind(store_restore *job, const char **argv, const char *user)
{
    int sockets[2], status;
    size_t count = 0;
    while (argv[count]) count++;
    argv[count] = "--served";
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets)) return complain(job, strerror(errno));
    pid_t child = sk_fork_bound(SIGKILL);
    if (!child) {
        if (sk_restore_become(user) && dup2(sockets[1], STDIN_FILENO) >= 0) execv(argv[0], (char **)(uintptr_t)argv);
        _exit(complain(job, strerror(errno)));
    }
    close(sockets[1]);
    if (child > 0) serve(job, sockets[0]);
    close(sockets[0]);
    if (child < 0 || waitpid(child, &status, 0) != child) return complain(job, strerror(errno));
    return WIFEXITED(status) ? WEXITSTATUS(status) : complain(job, strsignal(WTERMSIG(status)));
}

int sk_restore_from_store(const sk_arguments *arguments, const char **argv)
{
    const char *user = sk_cli_value(arguments, "--as");
    if (user && !getpwnam(user)) return sk_cli_usage(arguments->verb, "there is no user %s", user);
    store_restore job = {0};
    sk_connector_init(&job.connector);
    job.connector.name = "restore";
    job.connector.is_new = true;
    (void)signal(SIGPIPE, SIG_IGN);
    int code = open_backup(&job, arguments);
    if (!code) code = run_skeind(&job, argv, user);
    sk_buffer_deinit(&job.endings);
    sk_stored_backup_deinit(&job.backup);
    sk_store_hang_up(&job.store);
    sk_connector_deinit(&job.connector);
    return code;
}
