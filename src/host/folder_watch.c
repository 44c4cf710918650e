#include "host/folder_watch.h"

#include <limits.h>
#include <stdalign.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/list.h"
#include "crypto/audit_chain.h"
#include "store/history_format.h"

// The second turn comes when the roll call (node/scrub/roll_call.h) would look again.
enum { SETTLE_MS = 500, SECOND_TURN_MS = 2100 };

static const sk_ns look_pause = 2 * SK_S;
static const char *const folders[] = {".", "wal", "snap", SK_HISTORY_FOLDER, SK_AUDIT_FOLDER};
enum { FOLDER_OF_LOG = 1, FOLDER_OF_SNAPSHOTS = 2 };
enum { INNER_FOLDERS = sizeof folders / sizeof *folders, FOLDERS = INNER_FOLDERS + 1 };

static const char *path_of(const sk_folder_watch *watch, size_t folder, char room[PATH_MAX])
{
    if (folder == INNER_FOLDERS) return watch->tls_dir;
    (void)snprintf(room, PATH_MAX, "%s/%s", watch->directory, folders[folder]);
    return room;
}

static void look(sk_folder_watch *watch)
{
    watch->stamp = sk_hash_mix(1, watch->deletions);
    for (size_t i = 0; i < FOLDERS; i++) {
        char room[PATH_MAX];
        struct stat status;
        if (stat(path_of(watch, i, room), &status) != 0) continue;
        watch->stamp = sk_hash_mix(watch->stamp, (uint64_t)status.st_ctim.tv_sec);
        watch->stamp = sk_hash_mix(watch->stamp, (uint64_t)status.st_ctim.tv_nsec);
    }
}

uint64_t sk_folder_watch_stamp(sk_folder_watch *watch, sk_ns now)
{
    if (now < watch->look_at || watch->is_settling || !watch->directory) return watch->stamp;
    watch->look_at = now + look_pause;
    look(watch);
    return watch->stamp;
}

uint64_t sk_folder_watch_size_of(const sk_folder_watch *watch, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    if (!watch->directory) return UINT64_MAX;
    (void)snprintf(path, sizeof path, "%s/%s", watch->directory, name);
    return stat(path, &status) ? UINT64_MAX : (uint64_t)status.st_size;
}

// Adding a watch again changes nothing, and a folder that is missing gets one when it has been made.
static void add_watches(const sk_folder_watch *watch)
{
    for (size_t i = 0; i < FOLDERS; i++) {
        char room[PATH_MAX];
        uint32_t events = IN_ONLYDIR | IN_DELETE | IN_MOVED_FROM | (i == 0 ? IN_CREATE : 0);
        if (i == FOLDER_OF_LOG || i == FOLDER_OF_SNAPSHOTS) events |= IN_CLOSE_WRITE;
        (void)inotify_add_watch(watch->fd, path_of(watch, i, room), events);
    }
}

static void on_timer(uv_timer_t *timer)
{
    sk_folder_watch *watch = SK_CONTAINER(timer, sk_folder_watch, timer);
    if (watch->is_settling) {
        watch->is_settling = false;
        watch->deletions++;
        look(watch);
    } else {
        uv_timer_stop(timer);
    }
    watch->wake(watch);
}

// Unfinished files do not count, or a repair that fails would wake the node for ever.
static bool is_deletion(const struct inotify_event *event)
{
    const char *ending = event->len ? strrchr(event->name, '.') : NULL;
    if (ending && (!strcmp(ending, ".part") || !strcmp(ending, ".new"))) return false;
    return event->mask & (IN_DELETE | IN_MOVED_FROM | IN_CLOSE_WRITE | IN_Q_OVERFLOW);
}

static void on_events(uv_poll_t *poll, int status, int events)
{
    sk_folder_watch *watch = SK_CONTAINER(poll, sk_folder_watch, poll);
    alignas(struct inotify_event) char bytes[4096];
    ssize_t size = read(watch->fd, bytes, sizeof bytes);
    for (ssize_t at = 0; at < size;) {
        const struct inotify_event *event = (const void *)(bytes + at);
        at += (ssize_t)(sizeof *event + event->len);
        if (event->mask & (IN_ISDIR | IN_Q_OVERFLOW)) add_watches(watch);
        if (watch->is_settling || !is_deletion(event)) continue;
        watch->is_settling = true;
        uv_timer_start(&watch->timer, on_timer, SETTLE_MS, SECOND_TURN_MS);
    }
}

void sk_folder_watch_open(sk_folder_watch *watch, uv_loop_t *loop)
{
    watch->fd = watch->directory ? inotify_init1(IN_NONBLOCK | IN_CLOEXEC) : -1;
    if (watch->fd < 0) return;
    if (uv_poll_init(loop, &watch->poll, watch->fd)) {
        close(watch->fd);
        watch->fd = -1;
        return;
    }
    uv_timer_init(loop, &watch->timer);
    add_watches(watch);
    uv_poll_start(&watch->poll, UV_READABLE, on_events);
}

void sk_folder_watch_close(sk_folder_watch *watch)
{
    if (watch->fd < 0) return;
    uv_close((uv_handle_t *)&watch->poll, NULL);
    uv_close((uv_handle_t *)&watch->timer, NULL);
    close(watch->fd);
}
