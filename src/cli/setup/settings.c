#include "cli/setup/settings.h"

#include "base/labels.h"
#include "base/text.h"

// A node that is being set up may lack TLS yet.
static sk_word_list check_words(const sk_setup_job *job)
{
    return sk_setup_words(job,
                          SK_WORDS(job->skeind, "--check-config", "--config", SK_SETUP_CONFIG, "--allow-open", "yes"));
}

void sk_setup_load_settings(sk_setup_job *job)
{
    sk_setup_result checked = sk_setup_run(job, SK_SETUP_TAKE_OUTPUT, check_words(job));
    if (checked.code && !job->has_failed) job->exit_code = checked.code;
    job->has_failed |= checked.code != 0;
    job->in_effect = checked.output;
    job->config = job->saved_config = sk_setup_read(job, SK_SETUP_CONFIG);
    job->dir = sk_setup_setting(job, "dir");
    job->port = sk_setup_setting(job, "port");
    job->tls_dir = sk_setup_path(job, "tls");
}

// Each line of `in_effect` ends with a comment, which says where the value comes from.
const char *sk_setup_setting(const sk_setup_job *job, const char *key)
{
    const char *value = sk_setup_line_get(job->arena, job->in_effect, key), *end = value ? strrchr(value, '#') : NULL;
    if (!end) return "";
    while (end > value && end[-1] == ' ') end--;
    return sk_setup_keep(job->arena, sk_slice_make(value, (size_t)(end - value)));
}

void sk_setup_configure(sk_setup_job *job, const char *key, const char *value)
{
    job->config = sk_setup_line_set(job->arena, job->config, key, sk_setup_quoted(job->arena, value));
    job->in_effect =
        sk_setup_line_set(job->arena, job->in_effect, key, sk_setup_format(job->arena, "%s # setup", value));
}

void sk_setup_save_settings(sk_setup_job *job)
{
    if (strcmp(job->config, job->saved_config) != 0) sk_setup_write(job, SK_SETUP_CONFIG, job->config, 0);
    if (!job->has_failed) job->saved_config = job->config;
}

bool sk_setup_restart_if_changed(sk_setup_job *job)
{
    const char *before = job->saved_config;
    if (!strcmp(job->config, before)) return true;
    sk_setup_save_settings(job);
    sk_word_list check = sk_setup_words(job, SK_WORDS(job->skeind, "--check-config", "--config", SK_SETUP_CONFIG));
    bool is_valid = !sk_setup_run(job, SK_SETUP_TAKE_OUTPUT, check).code;
    if (is_valid && sk_setup_units(job, "restart")) return true;
    job->config = before;
    sk_setup_save_settings(job);
    if (is_valid) (void)sk_setup_units(job, "restart");
    return false;
}

void sk_setup_forget_cluster(sk_setup_job *job)
{
    for (const char *const *key = SK_WORDS("peers", "cluster-id", "node", "token"); *key; key++)
        job->config = sk_setup_line_set(job->arena, job->config, *key, NULL);
    sk_setup_save_settings(job);
    sk_setup_remove(job, "places");
}

// ---- The address ----

sk_word_list sk_setup_network_flags(const sk_setup_job *job)
{
    const char *any = strchr(job->address, ':') ? "::" : "0.0.0.0";
    const char *clients = sk_setup_address(job->arena, job->address, job->port);
    const char *peers = sk_setup_address(job->arena, job->address, sk_setup_setting(job, "peer-port"));
    return sk_setup_words(
        job, SK_WORDS("--bind", any, "--peer-bind", any, "--advertise", clients, "--peer-advertise", peers));
}

const char *sk_setup_move_listeners(const sk_setup_job *job, const char *listeners, const char *advertised)
{
    sk_arena *arena = job->arena;
    const char *old = sk_setup_host_of(arena, advertised);
    if (!*old) return listeners;
    return sk_setup_replace(arena, listeners, sk_setup_format(arena, "//%s", sk_setup_address(arena, old, "")),
                            sk_setup_format(arena, "//%s", sk_setup_address(arena, job->address, "")));
}

static const char *listeners_of(const sk_setup_job *job)
{
    return sk_setup_setting(job, "mqtt-listeners");
}

static void configure_listeners(sk_setup_job *job, const char *listeners)
{
    if (strcmp(listeners, listeners_of(job)) != 0) sk_setup_configure(job, "mqtt-listeners", listeners);
}

void sk_setup_configure_address(sk_setup_job *job)
{
    configure_listeners(job, sk_setup_move_listeners(job, listeners_of(job), sk_setup_setting(job, "advertise")));
    sk_word_list flags = sk_setup_network_flags(job);
    for (size_t i = 0; i < flags.count; i += 2)
        sk_setup_configure(job, flags.list[i] + strlen("--"), flags.list[i + 1]);
}

// ---- Labels and ports ----

// A node on another port than the usual one may share its machine with a second.
const char *sk_setup_new_mqtt_port(const sk_setup_job *job)
{
    const char *port = sk_setup_setting(job, "mqtt-port");
    return !job->asked.witness && !strcmp(port, "off") && !strcmp(job->port, "7379") ? "8883" : port;
}

static const char *unless_off(const char *value)
{
    return value && !strcmp(value, "off") ? "" : value;
}

void sk_setup_check_options(sk_setup_job *job)
{
    if (!job->asked.labels && !job->asked.listeners) return;
    sk_word_list words = check_words(job);
    sk_words_add_option(&words, "--labels", unless_off(job->asked.labels));
    sk_words_add_option(&words, "--mqtt-listeners", unless_off(job->asked.listeners));
    if (job->asked.listeners) sk_words_add_option(&words, "--tls-dir", job->tls_dir);
    if (sk_setup_run(job, SK_SETUP_TAKE_OUTPUT, words).code) sk_setup_fail(job, "nothing was changed");
}

static void configure_labels(sk_setup_job *job, const char *wanted)
{
    char before[SK_LABELS_SIZE], after[SK_LABELS_SIZE];
    const char *dropped = "";
    bool are_valid = sk_labels_read(sk_slice_text(sk_setup_setting(job, "labels")), before) &&
                     sk_labels_read(sk_slice_text(wanted), after);
    for (sk_slice rest = sk_slice_text(are_valid ? before : ""), one; rest.size && sk_text_next(&rest, ',', &one);) {
        if (!sk_labels_match(sk_slice_text(after), one))
            dropped =
                sk_setup_format(job->arena, "%s%s%s", dropped, *dropped ? "," : "", sk_setup_keep(job->arena, one));
    }
    if (*dropped)
        sk_setup_say(job, "--labels replaces the whole list, so this machine loses: %s. Its list was: %s", dropped,
                     before);
    sk_setup_configure(job, "labels", wanted);
}

void sk_setup_configure_options(sk_setup_job *job)
{
    if (job->asked.labels) configure_labels(job, unless_off(job->asked.labels));
    if (!job->asked.listeners) return;
    const char *kept = sk_setup_plain_port(job->arena, listeners_of(job));
    sk_setup_configure(job, "mqtt-listeners", unless_off(job->asked.listeners));
    if (kept) sk_setup_open_plain_port(job, kept);
}

void sk_setup_open_plain_port(sk_setup_job *job, const char *port)
{
    if (strcmp(sk_setup_setting(job, "mqtt-port"), port) != 0)
        configure_listeners(job, sk_setup_with_plain_port(job->arena, listeners_of(job), port));
}

void sk_setup_configure_plain_port(sk_setup_job *job)
{
    const char *port = job->asked.plain_port, *old = sk_setup_plain_port(job->arena, listeners_of(job));
    if (!port) return;
    if (old && strcmp(old, port) != 0)
        configure_listeners(job, sk_setup_without_plain_port(job->arena, listeners_of(job)));
    if (strcmp(port, "off") != 0) sk_setup_open_plain_port(job, port);
}
