#include "daemon/runner_login.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/text_file.h"
#include "host/clock.h"

enum { FILE_SIZE_MAX = 1024 };

static void join_local(const char *bind, uint16_t port, char out[SK_ADDRESS_TEXT_MAX])
{
    sk_address_join(!sk_address_is_any(bind) ? bind : strchr(bind, ':') ? "::1" : "127.0.0.1", port, out);
}

// In place: a file that a power cut has torn is only a reason for a new key.
static bool write_file(const char *path, sk_slice text)
{
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file < 0) return false;
    bool written = write(file, text.data, text.size) == (ssize_t)text.size;
    return !close(file) && written;
}

static void read_file(const char *dir, char path[PATH_MAX], sk_buffer *out)
{
    (void)snprintf(path, PATH_MAX, "%s/" SK_CONNECTOR_LOGIN_FILE, dir);
    (void)sk_text_file_read(path, FILE_SIZE_MAX, out);
}

static bool is_same_folder(const char *one, const char *other)
{
    struct stat first, second;
    return !stat(one, &first) && !stat(other, &second) && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

void sk_runner_login_link(const char *dir, sk_log_sink *sink)
{
    const char *list = getenv("STATE_DIRECTORY");
    char state[PATH_MAX], folder[PATH_MAX], file[2 * PATH_MAX], link[2 * PATH_MAX], found[2 * PATH_MAX] = "";
    if (!list || !realpath(dir, folder)) return;
    (void)snprintf(state, sizeof state, "%.*s", (int)strcspn(list, ":"), list);
    (void)snprintf(file, sizeof file, "%s/" SK_CONNECTOR_LOGIN_FILE, folder);
    (void)snprintf(link, sizeof link, "%s/" SK_CONNECTOR_LOGIN_FILE, state);
    bool is_link = readlink(link, found, sizeof found - 1) > 0;
    if (is_same_folder(folder, state)) {
        if (is_link) (void)unlink(link); // the data has moved back
    } else if (strcmp(found, file) != 0) {
        (void)unlink(link);
        if (symlink(file, link))
            sk_log(sink, SK_LOG_WARN, "msg=\"this machine cannot run connectors\" file=%s why=\"%s\"", link,
                   strerror(errno));
    }
}

void sk_runner_login_keep(sk_runner_login *login, const char *dir, const char *bind, uint16_t port, sk_log_sink *sink)
{
    char path[PATH_MAX];
    sk_buffer found = {0};
    read_file(dir, path, &found);
    sk_slice rest = sk_buffer_slice(&found), line;
    if (!sk_text_next_line(&rest, &line, &(size_t){0}) || !sk_text_read_hex(line, login->key, sizeof login->key))
        sk_random_bytes(login->key, sizeof login->key);
    sk_buffer_deinit(&found);
    sk_runner_login_write(login, dir, bind, port, sink);
}

void sk_runner_login_write(const sk_runner_login *login, const char *dir, const char *bind, uint16_t port,
                           sk_log_sink *sink)
{
    char path[PATH_MAX], address[SK_ADDRESS_TEXT_MAX];
    sk_buffer found = {0}, wanted = {0};
    read_file(dir, path, &found);
    join_local(bind, port, address);
    sk_text_append_hex(&wanted, login->key, sizeof login->key);
    sk_buffer_printf(&wanted, "\n%s\n", address);
    if (!sk_slice_equal(sk_buffer_slice(&found), sk_buffer_slice(&wanted)) &&
        !write_file(path, sk_buffer_slice(&wanted)))
        sk_log(sink, SK_LOG_WARN, "msg=\"this machine cannot run connectors\" file=%s why=\"%s\"", path,
               strerror(errno));
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&wanted);
}

void sk_runner_login_end(sk_runner_login *login, const char *dir, const char *bind, uint16_t port, sk_log_sink *sink)
{
    sk_random_bytes(login->key, sizeof login->key);
    sk_runner_login_write(login, dir, bind, port, sink);
}

void sk_runner_login_choose_mqtt(sk_runner_login *login, const sk_port_config *ports, const uint16_t *numbers,
                                 size_t count)
{
    _Static_assert((int)SK_MQTT_PORTS_MAX <= (int)SK_VITALS_PORTS_MAX, "all ports are told");
    memset(login->ports, 0, sizeof login->ports);
    for (size_t i = 0, told = 0; i < count; i++) {
        if (sk_address_is_any(ports[i].address.host)) login->ports[told++] = numbers[i];
    }
    *login->mqtt = 0;
    for (size_t i = 0; i < count && !*login->mqtt; i++) {
        const sk_port_config *port = &ports[i];
        if (port->websocket || port->proxy || *port->users || port->tls == SK_PORT_TLS_ALWAYS) continue;
        char address[SK_ADDRESS_TEXT_MAX];
        join_local(port->address.host, numbers[i], address);
        (void)snprintf(login->mqtt, sizeof login->mqtt, "%.63s", address);
    }
}
