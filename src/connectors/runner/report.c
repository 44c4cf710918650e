// What a connector says: to the user who adds or tests it, to the runner, and to the log.
#include <stdarg.h>
#include <stdio.h>

#include "base/text.h"
#include "connectors/runner/connector.h"
#include "kit/terminal.h"

// Secrets go before the text is cut, or the start of one would stay.
enum { PRINTED_SIZE = 8 * 1024 };

static size_t secret_size_at(const sk_connector *connector, sk_slice text)
{
    size_t size = 0;
    for (size_t i = 0; i < connector->secrets.count; i++) {
        sk_slice secret = *(const sk_slice *)sk_ring_at(&connector->secrets, i);
        if (secret.size > size && sk_text_begins(text, secret)) size = secret.size;
    }
    return size;
}

// If `text` begins with the path of a copy: the path that the user gave, and the size of the other.
static const char *file_at(const sk_connector *connector, sk_slice text, size_t *size)
{
    const char *given = NULL;
    *size = 0;
    for (size_t i = 0; i < connector->files.count; i++) {
        const sk_connector_copy *file = sk_ring_at(&connector->files, i);
        if (strlen(file->copy) <= *size || !sk_text_begins(text, sk_slice_text(file->copy))) continue;
        given = file->given;
        *size = strlen(file->copy);
    }
    return given;
}

// One line without secrets, in which files have the names that the user knows.
static void print(const sk_connector *connector, char out[SK_CONNECTOR_WORDS_SIZE], const char *format,
                  va_list arguments) __attribute__((format(printf, 3, 0)));
static void print(const sk_connector *connector, char out[SK_CONNECTOR_WORDS_SIZE], const char *format,
                  va_list arguments)
{
    char printed[PRINTED_SIZE];
    (void)vsnprintf(printed, sizeof printed, format, arguments);
    sk_buffer line = {0};
    size_t size;
    for (sk_slice rest = sk_slice_text(printed); rest.size && line.size < SK_CONNECTOR_WORDS_SIZE;
         rest = sk_text_after(rest, size ? size : 1)) {
        const char *path = file_at(connector, rest, &size);
        if (path) sk_buffer_append_text(&line, path);
        else if ((size = secret_size_at(connector, rest))) sk_buffer_append_text(&line, "***");
        else sk_buffer_append_byte(&line, strchr("\r\n\t", rest.data[0]) ? ' ' : rest.data[0]);
    }
    sk_terminal_copy(out, SK_CONNECTOR_WORDS_SIZE, sk_text_trim(sk_buffer_slice(&line)));
    sk_buffer_deinit(&line);
}

#define PRINT(connector, out, format)             \
    do {                                          \
        va_list arguments;                        \
        va_start(arguments, format);              \
        print(connector, out, format, arguments); \
        va_end(arguments);                        \
    } while (0)

bool sk_connector_refuse(sk_connector *connector, const char *format, ...)
{
    PRINT(connector, connector->said, format);
    return false;
}

bool sk_connector_answer(sk_connector *connector, const char *format, ...)
{
    PRINT(connector, connector->said, format);
    return true;
}

void sk_connector_log(sk_connector *connector, const char *format, ...)
{
    char text[SK_CONNECTOR_WORDS_SIZE];
    if (!connector) return;
    PRINT(connector, text, format);
    (void)fprintf(stderr, "skein connector %s: %s\n", connector->name, text);
}

// ---- Status ----

static sk_connector_status *status_of(const sk_connector *connector)
{
    return connector ? connector->status : NULL;
}

void sk_connector_works(sk_connector *connector, const char *state)
{
    sk_connector_status *status = status_of(connector);
    if (!status) return;
    status->work_fails = false;
    (void)snprintf(status->work_state, sizeof status->work_state, "%s", state);
    if (status->failing_since && status->watch_fails) return;
    status->watch_fails = false;
    if (status->failing_since) sk_connector_log(connector, "it works again");
    status->failing_since = status->unreachable_at = 0;
    *status->words = 0;
    (void)snprintf(status->state, sizeof status->state, "%s", state);
}

void sk_connector_succeeded(sk_connector *connector, sk_ns ago)
{
    if (status_of(connector)) connector->status->success_at = ((int64_t)sk_client_now() - (int64_t)ago) | 1;
}

void sk_connector_forget_success(sk_connector *connector)
{
    if (status_of(connector)) connector->status->success_at = 0;
}

void sk_connector_waiting(sk_connector *connector, uint64_t count)
{
    if (status_of(connector)) connector->status->waiting = count;
}

void sk_connector_serves_some(sk_connector *connector)
{
    if (status_of(connector)) connector->status->serves_some = true;
}

bool sk_connector_is_failing(const sk_connector *connector)
{
    return status_of(connector) && connector->status->failing_since && connector->status->work_fails;
}

bool sk_connector_is_well(const sk_connector *connector)
{
    const sk_connector_status *status = status_of(connector);
    return status && status->holds && (status->serves_some || !sk_connector_is_failing(connector)) &&
           strcmp(status->state, "starting") != 0 && (!status->due_at || sk_client_now() <= status->due_at);
}

void sk_connector_expect(sk_connector *connector, sk_ns within)
{
    if (status_of(connector)) connector->status->due_at = sk_client_now() + within;
}

void sk_connector_set_outcome(sk_connector *connector, enum sk_probe_outcome outcome)
{
    if (status_of(connector)) connector->status->outcome = outcome;
}

bool sk_connector_has_failed_probe(const sk_connector *connector)
{
    return status_of(connector) && connector->status->outcome == SK_PROBE_FAILED;
}

// Words that differ only in their numbers, such as a time that has passed, are logged once.
static bool is_news(const char *before, const char *after)
{
    for (;; before++, after++) {
        before += strspn(before, "0123456789");
        after += strspn(after, "0123456789");
        if (*before != *after || !*before) return *before != *after;
    }
}

static void fail(sk_connector *connector, const char words[SK_CONNECTOR_WORDS_SIZE], bool unreachable)
{
    sk_connector_status *status = connector->status;
    if (is_news(status->words, words)) (void)fprintf(stderr, "skein connector %s: %s\n", connector->name, words);
    (void)snprintf(status->words, sizeof status->words, "%s", words);
    (void)snprintf(status->state, sizeof status->state, "failing");
    if (!status->failing_since) status->failing_since = sk_client_now();
    status->unreachable_at = unreachable ? sk_client_now() : 0;
}

void sk_connector_fails(sk_connector *connector, const char *format, ...)
{
    char words[SK_CONNECTOR_WORDS_SIZE];
    if (!status_of(connector)) return;
    PRINT(connector, words, format);
    connector->status->work_fails = true;
    connector->status->serves_some = false;
    fail(connector, words, false);
}

void sk_connector_cannot_reach(sk_connector *connector, const char *format, ...)
{
    char words[SK_CONNECTOR_WORDS_SIZE];
    if (!status_of(connector)) return;
    PRINT(connector, words, format);
    connector->status->work_fails = true;
    connector->status->serves_some = false;
    fail(connector, words, true);
}

void sk_connector_watch_fails(sk_connector *connector, const char *format, ...)
{
    char words[SK_CONNECTOR_WORDS_SIZE];
    if (!status_of(connector)) return;
    PRINT(connector, words, format);
    connector->status->watch_fails = true;
    fail(connector, words, true);
}

void sk_connector_watch_works(sk_connector *connector)
{
    sk_connector_status *status = status_of(connector);
    char state[SK_CONNECTOR_STATE_SIZE];
    if (!status || !status->watch_fails) return;
    status->watch_fails = false;
    (void)snprintf(state, sizeof state, "%.*s", SK_CONNECTOR_STATE_SIZE - 1, status->work_state);
    if (status->holds && !status->work_fails) sk_connector_works(connector, state);
}
