#include "cli/cluster/recover.h"

#include <pwd.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/cluster/restore.h"
#include "client/socket_message.h"
#include "connectors/backup/endings.h"
#include "connectors/backup/save.h"
#include "connectors/backup/settings.h"
#include "connectors/runner/definition.h"
#include "kit/process.h"
#include "wire/codec.h"

#define CONNECTORS_USER "skein-connectors"

enum { LIFE_S = 120 }; // A child that has become another user does not end with its parent, and a store may hang.

typedef struct endings_search {
    uint32_t epoch;
    sk_endings_place data;
    sk_found_endings all; // `has_own`: some connector's lists are whole
} endings_search;

// The connector's own list says from when on those of others count, such as a connector that was added later.
static bool read_lists(const sk_archive *archive, const sk_endings_place *data, sk_found_endings *all)
{
    sk_found_endings own = {0}, found = {0};
    bool good = sk_endings_find(archive, UINT64_MAX, data, &own) &&
                (!own.has_own || sk_endings_find(archive, own.time_s - 1, data, &found));
    all->has_own |= good && own.has_own && !found.unread.size;
    if (all->time_s < found.time_s) all->time_s = found.time_s;
    sk_buffer_append_slice(&all->set, sk_buffer_slice(&found.set));
    sk_buffer *buffers[] = {&own.set, &own.unread, &found.set, &found.unread};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
    return good;
}

static void search_store(endings_search *search, sk_connector *connector)
{
    sk_store store = {0};
    sk_saver saver = {.archive.store = &store};
    const char *to = sk_connector_setting(connector, "--to"), *why = NULL;
    if (!sk_store_parse(&store, connector, "--to", to ? to : "") || !sk_saver_check(&saver, connector)) {
        why = connector->said;
    } else if (saver.is_incremental) {
        sk_saver_name_archive(&saver, search->epoch);
        sk_saver_derive_key(&saver);
        if (!read_lists(&saver.archive, &search->data, &search->all)) why = store.why;
    }
    if (why) (void)fprintf(stderr, "skein recover: the backups of %s cannot be read: %s\n", connector->name, why);
    sk_store_hang_up(&store);
    sk_saver_deinit(&saver);
}

static void answer(int socket)
{
    sk_buffer question = {0}, out = {0};
    if (!sk_socket_message_receive(socket, &question)) return;
    (void)alarm(LIFE_S);
    sk_reader rest = sk_reader_make(sk_buffer_slice(&question));
    sk_slice cluster = sk_read_sized(&rest);
    endings_search search = {.epoch = sk_read_u32(&rest)};
    search.data.users_version = sk_read_u64(&rest);
    search.data.term = sk_read_u64(&rest);
    search.data.position = sk_read_u64(&rest);
    while (sk_reader_left(&rest) && !rest.bad) {
        sk_connector connector;
        sk_connector_init(&connector);
        connector.cluster_id = sk_connector_keep(&connector, cluster);
        if (sk_connector_decode(&connector, sk_read_sized(&rest))) search_store(&search, &connector);
        sk_connector_deinit(&connector);
    }
    sk_login_set_sort(&search.all.set);
    sk_write_u8(&out, search.all.has_own);
    sk_write_u64(&out, search.all.time_s * 1000);
    sk_write_sized(&out, sk_buffer_slice(&search.all.set));
    (void)sk_socket_message_send(socket, sk_buffer_slice(&out));
    sk_buffer_deinit(&search.all.set);
    sk_buffer_deinit(&question);
    sk_buffer_deinit(&out);
}

bool sk_recover_serve_endings(const char *user)
{
    int sockets[2];
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, sockets)) return false;
    pid_t child = sk_fork_bound(SIGKILL);
    close(sockets[!child]);
    if (!child) {
        if (sk_restore_become(user && getpwnam(CONNECTORS_USER) ? CONNECTORS_USER : user)) answer(sockets[0]);
        _exit(0);
    }
    return child > 0 && dup2(sockets[1], STDIN_FILENO) >= 0 && !close(sockets[1]);
}
