// Reads every file before it writes anything. Each write can be repeated, so a second run completes a first.
#include "cli/mosquitto/import.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "cli/migrate/server.h"
#include "cli/mosquitto/bridges.h"
#include "cli/new_file.h"
#include "client/text_file.h"

enum { TEXT_MAX = 64 * 1024 * 1024, READ_SIZE = 1024 * 1024, BATCH = 256, BATCH_BYTES = 1024 * 1024 };

typedef struct account {
    sk_place place;
    sk_slice name;
    sk_buffer rules; // for ACL SETUSER, with blanks between them
} account;

typedef struct takeover {
    const char *path;
    sk_ring kept; // of sk_buffer: files and their names
    sk_remarks remarks;
    bool has_config; // else only a database
    sk_mosquitto_config config;
    sk_ring accounts, items;
    const char *database, *bridge_file;
    sk_server skein;
    size_t users, retained, sessions, queued, present, bridges;
} takeover;

// ---- Files ----

static sk_slice keep(takeover *job, sk_buffer bytes)
{
    *(sk_buffer *)sk_ring_push(&job->kept) = bytes;
    return sk_buffer_slice(&bytes);
}

static const char *join(takeover *job, sk_slice folder, sk_slice name)
{
    sk_buffer path = {0};
    sk_buffer_append_slice(&path, folder);
    if (folder.size > 0 && folder.data[folder.size - 1] != '/') sk_buffer_append_byte(&path, '/');
    sk_buffer_append_slice(&path, name);
    sk_buffer_append_byte(&path, 0);
    return (const char *)keep(job, path).data;
}

// Files that come from another machine or a container are not where they are said to be: look beside mosquitto.conf.
static const char *locate(takeover *job, sk_slice folder, sk_slice name)
{
    while (name.size > 1 && name.data[name.size - 1] == '/') name.size--;
    const char *said = join(job, folder, name), *slash = strrchr(job->path, '/');
    sk_slice home = sk_slice_make(job->path, slash ? (size_t)(slash - job->path) + 1 : 0);
    if (access(said, F_OK) == 0 || errno != ENOENT) return said;
    for (const char *tail = said; tail; tail = strchr(tail, '/')) {
        tail += *tail == '/';
        const char *beside = join(job, home, sk_slice_text(tail));
        if (access(beside, F_OK) == 0) return beside;
    }
    return said;
}

static void unreadable(takeover *job, const char *path, const char *why)
{
    sk_remark(&job->remarks, SK_REMARK_FATAL, (sk_place){.file = path}, (sk_slice){0}, why);
}

static sk_slice read_text(takeover *job, const char *path)
{
    sk_buffer text = {0};
    const char *why = sk_text_file_read(path, TEXT_MAX, &text);
    if (why) unreadable(job, path, why);
    return keep(job, text);
}

// Stops early at bytes that are no database. NULL, or why it cannot be read.
static const char *read_bytes(const char *path, sk_buffer *out)
{
    FILE *file = fopen(path, "rbe");
    if (!file) return strerror(errno);
    while (!feof(file) && !ferror(file) && (out->size == 0 || sk_mosquitto_is_database(sk_buffer_slice(out))))
        out->size += fread(sk_buffer_reserve(out, READ_SIZE), 1, READ_SIZE, file);
    const char *why = ferror(file) ? strerror(errno) : NULL;
    (void)fclose(file);
    return why;
}

static int is_config(const struct dirent *entry)
{
    size_t size = strlen(entry->d_name);
    return size > 5 && strcmp(entry->d_name + size - 5, ".conf") == 0;
}

// Mosquitto's order: 0.conf, A.conf, a.conf, B.conf.
static int compare_names(const struct dirent **a, const struct dirent **b)
{
    const unsigned char *left = (const unsigned char *)(*a)->d_name, *right = (const unsigned char *)(*b)->d_name;
    for (; *left && *left == *right; right++) left++;
    return toupper(*left) != toupper(*right) ? toupper(*left) - toupper(*right) : *left - *right;
}

static void read_folder(takeover *job, const char *folder)
{
    struct dirent **names = NULL;
    int count = scandir(folder, &names, is_config, compare_names);
    if (count < 0) unreadable(job, folder, strerror(errno));
    for (int i = 0; i < count; i++) {
        sk_place place = {.file = join(job, sk_slice_text(folder), sk_slice_text(names[i]->d_name))};
        sk_slice text = read_text(job, place.file);
        printf("read %s\n", place.file);
        job->config.current = 0; // each file begins without a listener
        while (sk_mosquitto_config_read(&job->config, &text, &place, &job->remarks).size > 0)
            sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, place, sk_slice_text("include_dir"),
                      "only the main file has it");
        free(names[i]);
    }
    free((void *)names);
}

static void read_config(takeover *job)
{
    sk_place place = {.file = job->path};
    sk_slice text = read_text(job, job->path), folder;
    while ((folder = sk_mosquitto_config_read(&job->config, &text, &place, &job->remarks)).size > 0) {
        size_t current = job->config.current;
        read_folder(job, locate(job, (sk_slice){0}, folder));
        job->config.current = current;
    }
    sk_mosquitto_config_finish(&job->config, &job->remarks);
    job->has_config = true;
}

// ---- Users ----

static void read_users(takeover *job, const sk_mosquitto_access *access, bool with_passwords, sk_mosquitto_users *users)
{
    sk_mosquitto_users_init(users);
    users->has_acl = access->plugin; // an empty one
    if (with_passwords && access->password_file.size > 0) {
        const char *path = locate(job, (sk_slice){0}, access->password_file);
        sk_mosquitto_passwords_read(users, read_text(job, path), path, &job->remarks);
        if (!job->remarks.fatal) printf("read %s\n", path);
    }
    if (access->acl_file.size > 0) {
        const char *path = locate(job, (sk_slice){0}, access->acl_file);
        sk_mosquitto_acl_read(users, read_text(job, path), path, &job->remarks);
        if (!job->remarks.fatal && (with_passwords || !sk_slice_equal(access->acl_file, job->config.access.acl_file)))
            printf("read %s\n", path);
    }
}

static sk_buffer *add_account(takeover *job, sk_place place, sk_slice name)
{
    account *added = sk_ring_push(&job->accounts);
    *added = (account){.place = place, .name = name};
    sk_buffer_append_text(&added->rules, "reset on");
    return &added->rules;
}

static void plan_users(takeover *job)
{
    sk_mosquitto_users users;
    bool certificates = false;
    for (size_t i = 0; i < job->config.listeners.count; i++) {
        const sk_mosquitto_listener *listener = sk_ring_at(&job->config.listeners, i);
        if (!*listener->guest) continue;
        certificates |= listener->identity;
        read_users(job, &listener->access, false, &users);
        sk_buffer *rules = add_account(job, listener->place, sk_slice_text(listener->guest));
        sk_mosquitto_rules(&users, listener->identity ? NULL : &users.anonymous, rules);
        sk_mosquitto_users_deinit(&users);
    }
    read_users(job, &job->config.access, true, &users);
    for (size_t i = 0; i < users.list.count; i++) {
        const sk_mosquitto_user *user = sk_ring_at(&users.list, i);
        if (sk_text_begins(user->name, sk_slice_text("mqtt-guest-"))) {
            sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name, "such names are for guests");
        } else if (!user->hash.data && !certificates) {
            sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name, "this user has no password");
        } else if (user->hash.size > 0 && memchr(user->hash.data, ' ', user->hash.size)) {
            sk_remark(&job->remarks, SK_REMARK_FATAL, user->place, user->name, "its hash has a blank");
        } else {
            sk_buffer *rules = add_account(job, user->place, user->name);
            if (user->hash.size > 0) sk_buffer_append_text(rules, " #");
            sk_buffer_append_slice(rules, user->hash);
            sk_mosquitto_rules(&users, user, rules);
        }
    }
    sk_mosquitto_users_deinit(&users);
}

// Whether the reply of ACL GETUSER shows a user that may run commands. An import must not take over an administrator.
static bool is_programs_user(const sk_resp_value *user)
{
    for (size_t i = 0; i + 1 < user->count; i += 2) {
        const sk_resp_value *value = &user->items[i + 1];
        if (sk_slice_equal_nocase(user->items[i].text, "commands") && !sk_slice_equal_nocase(value->text, "-@all"))
            return true;
        if (sk_slice_equal_nocase(user->items[i].text, "selectors") && value->count > 0) return true;
    }
    return false;
}

// NULL, or why it is not taken.
static const char *write_user(takeover *job, const account *user)
{
    sk_server_send(&job->skein, "ACL GETUSER %s", user->name);
    if (is_programs_user(sk_server_needed_reply(&job->skein)))
        return "Skein has a user of this name, who stays as it is";
    if (job->skein.code) return NULL;
    sk_slice *argv = sk_alloc((user->rules.size / 2 + 5) * sizeof *argv), rest = sk_buffer_slice(&user->rules);
    size_t argc = 0;
    argv[argc++] = sk_slice_text("ACL");
    argv[argc++] = sk_slice_text("SETUSER");
    argv[argc++] = user->name;
    while (sk_text_next_word(&rest, &argv[argc])) argc++;
    sk_remote_request(&job->skein.remote, argc, argv);
    sk_free(argv);
    return sk_server_reply(&job->skein)->type == SK_RESP_FAILURE ? job->skein.problem : NULL;
}

static void write_users(takeover *job)
{
    for (size_t i = 0; i < job->accounts.count && !job->skein.code; i++) {
        const account *user = sk_ring_at(&job->accounts, i);
        const char *why;
        int attempts = 0;
        do why = write_user(job, user);
        while (sk_server_retry(&job->skein, &attempts));
        if (job->skein.code) return;
        if (why) sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name, why);
        else job->users++;
    }
}

// ---- Messages and sessions ----

static void count_item(takeover *job, const sk_mosquitto_item *item)
{
    job->sessions += item->is_session;
    job->retained += !item->is_session;
    job->queued += item->queued;
}

// Writes some from `first` on. Returns the first that has no answer.
static size_t write_batch(takeover *job, size_t first)
{
    size_t end = first;
    for (size_t bytes = 0; end < job->items.count && end - first < BATCH && bytes < BATCH_BYTES; end++) {
        const sk_mosquitto_item *item = sk_ring_at(&job->items, end);
        sk_slice packets = sk_buffer_slice(&item->packets);
        if (item->is_session)
            sk_server_send(&job->skein, "MQTT RESTORE %s SESSION %s %u", packets, item->name, (uint64_t)item->expiry_s);
        else sk_server_send(&job->skein, "MQTT RESTORE %s", packets);
        bytes += packets.size;
    }
    for (; first < end; first++) {
        const sk_mosquitto_item *item = sk_ring_at(&job->items, first);
        const sk_resp_value *reply = sk_server_reply(&job->skein);
        if (job->skein.code) break;
        if (reply->type == SK_RESP_FAILURE)
            sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, (sk_place){.file = job->database}, item->name,
                      job->skein.problem);
        else if (reply->integer == 0) job->present++;
        else count_item(job, item);
    }
    return first;
}

static void write_items(takeover *job)
{
    for (size_t next = 0; next < job->items.count && !job->skein.code;) {
        int attempts = 0;
        do next = write_batch(job, next);
        while (sk_server_retry(&job->skein, &attempts));
    }
}

// ---- The command ----

static void read_all(takeover *job)
{
    sk_buffer bytes = {0};
    const char *why = read_bytes(job->path, &bytes);
    job->database = job->path;
    if (!why && !sk_mosquitto_is_database(sk_buffer_slice(&bytes))) {
        sk_buffer_deinit(&bytes);
        read_config(job);
        if (!job->remarks.fatal) plan_users(job);
        if (job->remarks.fatal || !job->config.persistence) return;
        job->database = locate(job, job->config.location, job->config.database);
        if (access(job->database, F_OK) != 0 && errno == ENOENT) {
            sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, (sk_place){.file = job->database}, (sk_slice){0},
                      "there is no such file. Mosquitto writes it when it stops");
            return;
        }
        why = read_bytes(job->database, &bytes);
        if (!why) printf("read %s\n", job->database);
    }
    sk_slice all = keep(job, bytes);
    if (why) unreadable(job, job->database, why);
    else if (all.size > 0)
        sk_mosquitto_database_read(&job->items, all, sk_migrate_wall_ms() / 1000, job->database, &job->remarks);
}

// Mosquitto's default client id has the machine's name. With it the bridge finds its sessions on both sides.
static void write_bridges(takeover *job, bool dry)
{
    char host[SK_HOST_SIZE_MAX] = "";
    if (gethostname(host, sizeof host - 1)) *host = 0;
    sk_buffer text = {0};
    for (size_t i = 0; i < job->config.bridges.count; i++) {
        const sk_bridge *one = sk_ring_at(&job->config.bridges, i);
        if (one->left_out) continue;
        if (job->bridges++ > 0) sk_buffer_append_byte(&text, '\n');
        sk_buffer_append_slice(&text, sk_buffer_slice(&one->lines));
        if (one->logins[SK_BRIDGE_REMOTE].id.size == 0)
            sk_buffer_printf(&text, "remote_clientid %s.%.*s\n", host, (int)one->name.size,
                             (const char *)one->name.data);
    }
    FILE *file = text.size > 0 && !dry ? sk_new_file_open(job->bridge_file) : NULL;
    bool written = file && fwrite(text.data, 1, text.size, file) == text.size;
    if (file) written = sk_new_file_close(file, job->bridge_file, written) && written;
    if (text.size > 0 && !dry && !written) unreadable(job, job->bridge_file, strerror(errno));
    sk_buffer_deinit(&text);
}

static int report(const takeover *job, bool dry)
{
    const sk_buffer *remarks = &job->remarks.text;
    FILE *to = job->remarks.fatal ? stderr : stdout;
    (void)fflush(stdout);
    if (remarks->size > 0) (void)fwrite(remarks->data, 1, remarks->size, to);
    if (job->remarks.fatal) {
        (void)fputs("skein import: nothing was written\n", stderr);
        return SK_EXIT_FAILED;
    }
    printf("%s %zu users, %zu retained messages, %zu sessions with %zu queued messages\n",
           dry ? "would import" : "imported", job->users, job->retained, job->sessions, job->queued);
    if (job->present > 0) printf("%zu retained messages and sessions were here already, and stay\n", job->present);
    if (job->skein.code) {
        (void)fprintf(stderr, "skein import: %s; run it again to complete it\n", job->skein.problem);
        return job->skein.code;
    }
    sk_buffer setting = {0};
    if (job->has_config) sk_mosquitto_config_print(&job->config, &setting);
    if (setting.size > 0)
        printf("Put this into each node's skein.conf, and restart the nodes one by one:\n\nmqtt-listeners = %.*s\n",
               (int)setting.size, (const char *)setting.data);
    sk_buffer_deinit(&setting);
    if (job->bridges > 0)
        printf(
            "\n%s %zu bridges to %s. Copy it to /etc/skein/bridges.conf on each node, and start skein-bridge there.\n",
            dry ? "Would write" : "Wrote", job->bridges, job->bridge_file);
    return job->remarks.losses > 0 ? SK_EXIT_FAILED : SK_EXIT_OK;
}

int sk_mosquitto_import(const sk_arguments *arguments, const char *path, bool dry)
{
    takeover job = {.path = path};
    sk_server_init(&job.skein);
    int code = sk_cli_endpoint(arguments, &job.skein.endpoint);
    if (code) return code;
    sk_ring_init(&job.kept, sizeof(sk_buffer));
    sk_ring_init(&job.accounts, sizeof(account));
    sk_ring_init(&job.items, sizeof(sk_mosquitto_item));
    sk_mosquitto_config_init(&job.config);
    read_all(&job);
    job.bridge_file = sk_cli_value(arguments, "--bridges") ? sk_cli_value(arguments, "--bridges") : "bridges.conf";
    if (!job.remarks.fatal) write_bridges(&job, dry);
    if (dry) {
        job.users = job.accounts.count;
        for (size_t i = 0; i < job.items.count; i++) count_item(&job, sk_ring_at(&job.items, i));
    } else if (!job.remarks.fatal && !sk_server_open(&job.skein)) {
        write_users(&job);
        write_items(&job);
    }
    code = report(&job, dry);
    for (size_t i = 0; i < job.kept.count; i++) sk_buffer_deinit(sk_ring_at(&job.kept, i));
    for (size_t i = 0; i < job.accounts.count; i++) sk_buffer_deinit(&((account *)sk_ring_at(&job.accounts, i))->rules);
    sk_ring_deinit(&job.kept);
    sk_ring_deinit(&job.accounts);
    sk_mosquitto_items_deinit(&job.items);
    sk_mosquitto_config_deinit(&job.config);
    sk_buffer_deinit(&job.remarks.text);
    sk_server_deinit(&job.skein);
    return code;
}
