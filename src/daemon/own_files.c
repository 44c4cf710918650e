#include "daemon/own_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "client/key_file.h"
#include "daemon/directory.h"
#include "daemon/identity_copy.h"
#include "daemon/start_room.h"
#include "host/clock.h"
#include "server/command/command.h"
#include "site/ledger/node/signed_heads.h"
#include "site/registry/node/kept.h"
#include "wire/connectors.h"

static const sk_ns retry_pause = 60 * SK_S; // a full disk is not tried at every turn

static bool is_gone(const sk_own_files *files, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", files->settings->dir, name);
    return access(path, F_OK) && errno == ENOENT;
}

static void put_lock(const sk_own_files *files)
{
    if (!sk_host_disk_lock_again(files->disk)) sk_start_room_reserve(files->settings->dir);
}

// The log has had its first batch before the node's first turn (store/wal.h).
static void put_began(const sk_own_files *files)
{
    sk_disk *disk = sk_host_disk_interface(files->disk);
    sk_disk_request request = {.op = SK_DISK_CREATE, .name = "began"};
    if (sk_disk_run(disk, &request) < 0) return;
    (void)sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_CLOSE, .file = request.file});
    (void)sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_SYNC_FOLDER});
}

static void put_identity_copy(const sk_own_files *files)
{
    sk_identity_copy_write(sk_host_disk_interface(files->disk), files->identity);
}

static void put_login(const sk_own_files *files)
{
    sk_runner_login_write(files->login, files->settings->dir, files->settings->bind, sk_host_client_port(files->host),
                          files->log);
}

static void put_pid(const sk_own_files *files)
{
    sk_directory_write_pid(files->settings->dir);
}

// ---- Files that only some nodes have. Each function appends the bytes, or nothing if this node has no such file ----

static void copy_setup(const sk_own_files *files, sk_buffer *out)
{
    sk_buffer_append_slice(out, sk_buffer_slice(&files->setup->text));
}

static void copy_signing_key(const sk_own_files *files, sk_buffer *out)
{
    const sk_signer *signer = &files->node->env.config.signer;
    if (signer->scheme && !*files->settings->signing_key) sk_key_file_encode(signer, out);
}

static void copy_ledgers(const sk_own_files *files, sk_buffer *out)
{
    const sk_signed_heads *heads = files->node->signed_heads;
    if (heads && !heads->unreadable && heads->records.size) sk_signed_heads_encode(heads, out);
}

static void copy_logins(const sk_own_files *files, sk_buffer *out)
{
    sk_kept_logins_write_anew(&files->node->devices, out);
}

// A power cut leaves the whole file, or none.
static void put_bytes(const sk_own_files *files, const char *name, sk_slice bytes)
{
    char part[NAME_MAX];
    (void)snprintf(part, sizeof part, "%s.new", name);
    int folder = open(files->settings->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return;
    int file = openat(folder, part, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file >= 0 && write(file, bytes.data, bytes.size) == (ssize_t)bytes.size && !fsync(file) &&
        !renameat(folder, part, folder, name))
        (void)fsync(folder);
    if (file >= 0) close(file);
    close(folder);
}

// ---- All files ----

static const struct own_file {
    const char *name;
    void (*put)(const sk_own_files *files);
    void (*copy)(const sk_own_files *files, sk_buffer *out); // in place of `put`
} own[] = {{"lock", .put = put_lock},
           {"began", .put = put_began},
           {"identity.copy", .put = put_identity_copy},
           {SK_CONNECTOR_LOGIN_FILE, .put = put_login},
           {"pid", .put = put_pid},
           {"setup", .copy = copy_setup},
           {"signing.key", .copy = copy_signing_key},
           {"ledgers", .copy = copy_ledgers},
           {"logins", .copy = copy_logins}};

// False: the file is still missing.
static bool keep(const sk_own_files *files, const struct own_file *file)
{
    if (!is_gone(files, file->name)) return true;
    if (file->put) {
        file->put(files);
    } else {
        sk_buffer bytes = {0};
        file->copy(files, &bytes);
        if (!bytes.size) return true;
        put_bytes(files, file->name, sk_buffer_slice(&bytes));
        explicit_bzero(bytes.data, bytes.size);
        sk_buffer_deinit(&bytes);
    }
    bool is_back = !is_gone(files, file->name);
    sk_log(files->log, SK_LOG_WARN, "msg=\"a file of this node was missing, and %s\" file=%s",
           is_back ? "has been written again" : "cannot be written", file->name);
    return is_back;
}

void sk_own_files_turn(sk_own_files *files)
{
    uint64_t stamp = sk_host_folders_stamp(files->host);
    if (files->retry_at ? sk_clock_boot() < files->retry_at : stamp == files->stamp) return;
    if (sk_host_disk_under_way(files->disk)) return; // a busy disk takes no synchronous request
    bool whole = sk_host_keep_tls_files(files->host);
    for (size_t i = 0; i < sizeof own / sizeof *own; i++) whole &= keep(files, &own[i]);
    sk_audit_log_look(files->audit);
    files->stamp = stamp;
    files->retry_at = whole ? 0 : sk_clock_boot() + retry_pause;
}
