#include "daemon/reload.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "daemon/listeners.h"
#include "host/mqtt_ports.h"

static bool is_of_listeners(const sk_setting *row)
{
    return row->offset == offsetof(sk_settings, mqtt_port) || row->offset == offsetof(sk_settings, mqtt_listeners);
}

static const char *field_of(const sk_settings *settings, const sk_setting *row)
{
    return (const char *)settings + row->offset;
}

static uint32_t hash_of(const sk_settings *settings, const sk_setting *row)
{
    return (uint32_t)sk_hash64(0, field_of(settings, row), row->size);
}

static int open_ports(sk_reload *reload, const sk_settings *settings, char *problem, size_t problem_size)
{
    sk_listeners *listeners = sk_alloc(sizeof *listeners);
    uint16_t numbers[SK_MQTT_PORTS_MAX];
    int error = sk_listeners_read(settings, listeners, problem, problem_size);
    for (size_t i = 0; !error && i < listeners->count; i++)
        listeners->ports[i].hosts = reload->options->settings.http_hosts; // `settings` may be a draft
    if (!error)
        error = sk_mqtt_ports_set(reload->host, listeners->ports, listeners->count, numbers, problem, problem_size);
    for (size_t i = 0; !error && i < listeners->count; i++) {
        char address[SK_ADDRESS_TEXT_MAX];
        sk_address_join(listeners->ports[i].address.host, numbers[i], address);
        sk_log(reload->log, SK_LOG_INFO, "msg=\"MQTT\" %s=%s", sk_listener_scheme(&listeners->ports[i]), address);
    }
    if (!error) reload->port_count = listeners->count;
    if (!error) sk_runner_login_choose_mqtt(&reload->runner, listeners->ports, numbers, listeners->count);
    sk_free(listeners);
    return error;
}

// In one line, since the log holds back lines that repeat.
static void report(const sk_reload *reload, const char *what, sk_buffer *names)
{
    if (names->size)
        sk_log(reload->log, SK_LOG_WARN, "msg=\"%s\" settings=%.*s", what, (int)names->size - 1,
               (const char *)names->data);
    sk_buffer_deinit(names);
}

// Puts the file's listeners into `draft`. False: they are as they were.
static bool compare(const sk_reload *reload, const sk_settings *file, sk_settings *draft)
{
    size_t count;
    const sk_setting *rows = sk_settings_rows(&count);
    bool changed = false;
    sk_buffer waiting = {0}, ignored = {0};
    for (size_t i = 0; i < count; i++) {
        const sk_setting *row = &rows[i];
        uint32_t hash = hash_of(file, row);
        if (hash == hash_of(draft, row) || (hash == reload->in_file[i] && !is_of_listeners(row))) continue;
        bool overruled = draft->origins[i] == SK_ORIGIN_FLAG || draft->origins[i] == SK_ORIGIN_ENVIRONMENT;
        if (is_of_listeners(row) && !overruled) {
            memcpy((char *)draft + row->offset, field_of(file, row), row->size);
            draft->origins[i] = file->origins[i];
            draft->lines[i] = file->lines[i];
            changed = true;
        } else if (hash != reload->in_file[i]) {
            sk_buffer_printf(overruled ? &ignored : &waiting, "%s,", row->name);
        }
    }
    report(reload, "changed settings take a restart", &waiting);
    report(reload, "changed settings have no effect: a flag or a variable overrules the file", &ignored);
    return changed;
}

static void on_reload(void *context)
{
    sk_reload *reload = context;
    if (reload->setup) sk_setup_reload(reload->setup, reload->host);
    if (!reload->options->config) return;
    sk_settings *file = sk_alloc(sizeof *file), *draft = sk_alloc(sizeof *draft);
    *draft = reload->options->settings;
    char problem[SK_PROBLEM_MAX], shown[SK_PROBLEM_MAX];
    bool failed = sk_options_read_file(reload->options->config, file, problem, sizeof problem);
    if (!failed && compare(reload, file, draft)) {
        failed = open_ports(reload, draft, problem, sizeof problem);
        if (!failed) reload->options->settings = *draft;
        if (!failed) sk_log(reload->log, SK_LOG_INFO, "msg=\"listeners reloaded\" count=%zu", reload->port_count);
    }
    if (failed)
        sk_log(reload->log, SK_LOG_ERROR, "msg=\"listeners not reloaded: the old ones stay in use\" why=\"%s\"",
               sk_log_escape(shown, sizeof shown, sk_slice_text(problem)));
    sk_free(file);
    sk_free(draft);
}

int sk_reload_open(sk_reload *reload, sk_options *options, sk_host *host, sk_log_sink *log, char *problem,
                   size_t problem_size)
{
    *reload = (sk_reload){.options = options, .host = host, .log = log};
    size_t count;
    const sk_setting *rows = sk_settings_rows(&count);
    sk_settings *file = sk_alloc(sizeof *file);
    // Of a file that cannot be read twice, such as a pipe, a reload will say so.
    (void)sk_options_read_file(options->config, file, problem, problem_size);
    for (size_t i = 0; i < count; i++) reload->in_file[i] = hash_of(file, &rows[i]);
    sk_free(file);
    sk_host_set_reload(host, on_reload, reload);
    return open_ports(reload, &options->settings, problem, problem_size);
}
