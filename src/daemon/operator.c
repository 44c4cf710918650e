#include "daemon/operator.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/text_file.h"
#include "daemon/config_line.h"
#include "daemon/node_config.h"
#include "daemon/signing_key.h"
#include "host/memory.h"

enum { FILE_SIZE_MAX = 1024 * 1024, CLIENTS_MEMORY_MIN = 1024 * 1024 };

_Static_assert((int)SK_SETTING_VALUE_MAX <= (int)SK_OPERATOR_TEXT_MAX, "every value can be shown");

static const char *const changeable[] = {
    // commit() passes these on.
    "log-level", "commit-delay", "space-memory-max", "clients-memory-max", "client-output-max", "client-pending-max",
    "forward-pending-max", "forward-bytes-max", "password-rounds", "peer-compression", "compression-threshold",
    // The node applies these itself.
    "acllog-max-len", "slowlog-log-slower-than", "slowlog-max-len", "latency-monitor-threshold",
    "notify-keyspace-events"};

static sk_daemon_operator *own(sk_operator *base)
{
    return SK_CONTAINER(base, sk_daemon_operator, base);
}

static bool fail(sk_operator *base, const char *why)
{
    snprintf(base->problem, sizeof base->problem, "%s", why);
    return false;
}

// ---- Settings ----

static const char *get(sk_operator *base, size_t index, char *value)
{
    size_t count;
    const sk_setting *rows = sk_settings_rows(&count);
    if (index >= count) return NULL;
    sk_settings_get(&own(base)->options->settings, &rows[index], value);
    return rows[index].name;
}

static void begin(sk_operator *base)
{
    own(base)->draft = own(base)->options->settings;
}

static bool set(sk_operator *base, const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof changeable / sizeof *changeable; i++) {
        if (strcmp(name, changeable[i]) != 0) continue;
        const sk_setting *row = sk_settings_find(name);
        own(base)->draft.origins[row - sk_settings_rows(&(size_t){0})] = SK_ORIGIN_COMMAND;
        return !sk_settings_set(&own(base)->draft, row, value, base->problem, sizeof base->problem);
    }
    return fail(base, "this node reads it once, at start");
}

static bool commit(sk_operator *base)
{
    sk_daemon_operator *self = own(base);
    sk_settings_fit_memory(&self->draft, sk_host_memory_total());
    if (self->draft.clients_memory_max < CLIENTS_MEMORY_MIN &&
        self->draft.clients_memory_max < self->options->settings.clients_memory_max)
        return fail(base, "clients-memory-max: less than 1mb would shut out the client that could undo it");
    if (sk_settings_check(&self->draft, base->problem, sizeof base->problem)) return false;
    self->options->settings = self->draft;
    self->log->level = self->draft.log_level;
    sk_node_config fresh;
    sk_settings_node_config(&self->draft, &fresh);
    sk_node_reconfigure(*self->node, &fresh);
    return true;
}

// ---- Files ----

static bool read_file(sk_operator *base, const char *path, sk_buffer *out)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const char *wrong = fd < 0 ? strerror(errno) : sk_text_file_read_from(fd, FILE_SIZE_MAX, out);
    if (wrong) snprintf(base->problem, sizeof base->problem, "%.400s: %s", path, wrong);
    if (fd >= 0) close(fd);
    return !wrong;
}

// A crash leaves the old file or the new one. Returns 0 or an errno.
static int replace_file(const char *given, sk_slice text)
{
    char path[PATH_MAX], part[PATH_MAX + 8];
    if (!realpath(given, path)) snprintf(path, sizeof path, "%s", given); // a link stays a link
    snprintf(part, sizeof part, "%s.XXXXXX", path);
    int fd = mkostemp(part, O_CLOEXEC);
    if (fd < 0) return errno;
    struct stat old;
    if (!stat(path, &old)) (void)fchmod(fd, old.st_mode & 0777);
    errno = ENOSPC; // for a short write
    int error = write(fd, text.data, text.size) != (ssize_t)text.size || fsync(fd) || rename(part, path) ? errno : 0;
    close(fd);
    if (error) {
        (void)unlink(part);
        return error;
    }
    fd = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    error = fd < 0 || fsync(fd) ? errno : 0;
    if (fd >= 0) close(fd);
    return error;
}

static void on_work(uv_work_t *work)
{
    sk_daemon_operator *self = SK_CONTAINER(work, sk_daemon_operator, work);
    self->error = replace_file(self->path, sk_buffer_slice(&self->text));
}

static void on_saved(uv_work_t *work, int status)
{
    sk_daemon_operator *self = SK_CONTAINER(work, sk_daemon_operator, work);
    sk_buffer_deinit(&self->text);
    self->base.save_error = self->error ? uv_strerror(-self->error) : NULL;
    self->base.saving = false;
    sk_host_input(self->host);
}

static bool save(sk_operator *base, const char *path, sk_slice text)
{
    sk_daemon_operator *self = own(base);
    if (base->saving) return fail(base, "another file is being written: try again");
    base->saving = true;
    self->path = path;
    sk_buffer_append_slice(&self->text, text);
    (void)uv_queue_work(sk_host_loop(self->host), &self->work, on_work, on_saved);
    return true;
}

static bool read_users(sk_operator *base, sk_buffer *out)
{
    return read_file(base, own(base)->options->settings.aclfile, out);
}

static bool save_users(sk_operator *base, sk_slice text)
{
    return save(base, own(base)->options->settings.aclfile, text);
}

// Replaces the setting's line, or adds one at the end.
static void rewrite_line(sk_buffer *text, const char *name, const char *value)
{
    sk_buffer old = *text;
    sk_config_line parts = {0};
    bool found = false;
    *text = (sk_buffer){0};
    for (sk_slice rest = sk_buffer_slice(&old), line; sk_text_next(&rest, '\n', &line);) {
        if (!sk_config_line_read(&parts, sk_text_trim(line)) && !strcmp(parts.key, name)) {
            line = parts.comment;
            sk_buffer_printf(text, "%s = %s%s", name, value, line.size ? " " : "");
            found = true;
        }
        sk_buffer_append_slice(text, line);
        sk_buffer_append_byte(text, '\n');
    }
    if (!found) sk_buffer_printf(text, "%s = %s\n", name, value);
    sk_buffer_deinit(&parts.value);
    sk_buffer_deinit(&old);
}

static bool save_settings(sk_operator *base)
{
    const sk_options *options = own(base)->options;
    if (!options->config) return fail(base, "The server is running without a config file");
    sk_buffer text = {0};
    bool good = read_file(base, options->config, &text);
    char value[SK_OPERATOR_TEXT_MAX];
    const char *name;
    for (size_t i = 0; good && (name = get(base, i, value)); i++) {
        if (options->settings.origins[i] == SK_ORIGIN_COMMAND) rewrite_line(&text, name, value);
    }
    good = good && save(base, options->config, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return good;
}

static bool own_key(sk_operator *base, sk_signer *out)
{
    const char *problem = sk_signing_key_own(&own(base)->options->settings, out);
    return !problem || fail(base, problem);
}

sk_operator *sk_daemon_operator_init(sk_daemon_operator *self, sk_options *options, sk_host *host, sk_node **node,
                                     sk_log_sink *log)
{
    static const sk_operator_ops ops = {.get = get,
                                        .begin = begin,
                                        .set = set,
                                        .commit = commit,
                                        .read_users = read_users,
                                        .save_users = save_users,
                                        .save_settings = save_settings,
                                        .own_key = own_key};
    self->base = (sk_operator){.ops = &ops,
                               .has_acl_file = *options->settings.aclfile != '\0',
                               .reset_default_user = options->settings.reset_default_user,
                               .requirepass = options->settings.requirepass};
    self->options = options;
    self->host = host;
    self->node = node;
    self->log = log;
    return &self->base;
}
