#include "cli/setup/job.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "client/text_file.h"
#include "kit/new_file.h"

enum { TEXT_SIZE_MAX = 4 << 20, PAUSE_MS = 200, EXIT_CANNOT_RUN = 127 };

__attribute__((format(printf, 3, 0))) static void print_line(const sk_setup_job *job, FILE *out, const char *format,
                                                             va_list values)
{
    if (job->has_failed) return;
    if (out == stderr) fputs("skein-setup: ", out);
    (void)vfprintf(out, format, values);
    fputs("\n", out);
    (void)fflush(out);
}

void sk_setup_say(const sk_setup_job *job, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    print_line(job, stdout, format, values);
    va_end(values);
}

void sk_setup_warn(const sk_setup_job *job, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    print_line(job, stderr, format, values);
    va_end(values);
}

void sk_setup_fail(sk_setup_job *job, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    print_line(job, stderr, format, values);
    va_end(values);
    job->has_failed = true;
}

void sk_setup_confirm(sk_setup_job *job)
{
    char answer[LINE_MAX];
    if (job->has_failed) return;
    fputs("Go on? [y/N] ", stderr);
    if (!fgets(answer, sizeof answer, stdin) || !sk_setup_matches(answer, "^ *[yY]"))
        sk_setup_fail(job, "nothing was changed");
}

sk_ns sk_setup_deadline(unsigned seconds)
{
    return sk_client_now() + seconds * SK_S;
}

bool sk_setup_pause(const sk_setup_job *job, sk_ns deadline)
{
    if (job->has_failed || sk_client_now() >= deadline) return false;
    sk_client_sleep(PAUSE_MS * SK_MS);
    return true;
}

// ---- Files ----

void sk_setup_act_as_node(const sk_setup_job *job, bool as_node)
{
    if (!job->switches_user) return;
    if (as_node ? !setegid(job->node_group) && !seteuid(job->node_user) : !seteuid(0) && !setegid(getgid())) return;
    perror("skein-setup: cannot act as the user " SK_SETUP_USER);
    _exit(SK_EXIT_FAILED);
}

const char *sk_setup_read(sk_setup_job *job, const char *path)
{
    sk_buffer text = {0};
    const char *why = sk_text_file_read(path, TEXT_SIZE_MAX, &text);
    if (why && errno && errno != ENOENT) sk_setup_fail(job, "%s: %s", path, why);
    const char *kept = sk_setup_keep(job->arena, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return kept;
}

static bool set_rights(int file, const char *path, mode_t mode)
{
    struct stat old;
    if (mode) return !fchmod(file, mode);
    return !stat(path, &old) && (geteuid() || !fchown(file, old.st_uid, old.st_gid)) &&
           !fchmod(file, old.st_mode & 0777);
}

void sk_setup_write(sk_setup_job *job, const char *path, const char *text, mode_t mode)
{
    char real[PATH_MAX];
    if (job->has_failed) return;
    if (realpath(path, real)) path = real;
    FILE *file = sk_new_file_open(path);
    bool is_whole = file && fputs(text, file) >= 0 && set_rights(fileno(file), path, mode);
    if (!file || !sk_new_file_close(file, path, is_whole) || !is_whole)
        sk_setup_fail(job, "cannot write %s: %s", path, strerror(errno));
}

const char *sk_setup_path(const sk_setup_job *job, const char *name)
{
    return sk_setup_format(job->arena, "%s/%s", job->dir, name);
}

bool sk_setup_has(const sk_setup_job *job, const char *name)
{
    char path[PATH_MAX]; // not in the arena, since a wait may ask for hours
    (void)snprintf(path, sizeof path, "%s/%s", job->dir, name);
    return !access(path, F_OK);
}

const char *sk_setup_read_data(sk_setup_job *job, const char *name)
{
    sk_setup_act_as_node(job, true);
    const char *text = sk_setup_read(job, sk_setup_path(job, name));
    sk_setup_act_as_node(job, false);
    return text;
}

void sk_setup_remove(sk_setup_job *job, const char *name)
{
    SK_ASSERT(!strchr(name, '/')); // so no link is followed
    const char *path = sk_setup_path(job, name);
    if (!job->has_failed && unlink(path) && errno != ENOENT)
        sk_setup_fail(job, "cannot remove %s: %s", path, strerror(errno));
}

const char *sk_setup_noted(sk_setup_job *job, const char *key)
{
    const char *value = sk_setup_line_get(job->arena, sk_setup_read_data(job, "setup"), key);
    return value ? value : "";
}

void sk_setup_note(sk_setup_job *job, const char *key, const char *value)
{
    const char *old = sk_setup_read_data(job, "setup");
    const char *notes = sk_setup_line_set(job->arena, old, key, value && *value ? value : NULL);
    if (*old && !strcmp(old, notes)) return;
    sk_setup_act_as_node(job, true);
    sk_setup_write(job, sk_setup_path(job, "setup"), notes, 0600);
    sk_setup_act_as_node(job, false);
}

// ---- Programs ----

sk_word_list sk_setup_words(const sk_setup_job *job, const char *const *words)
{
    sk_word_list list = {.arena = job->arena};
    while (*words) sk_words_add(&list, *words++);
    return list;
}

static _Noreturn void run_child(const sk_setup_job *job, int how, char *const *words, int output, int errors)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    bool is_ready = (!(how & SK_SETUP_TAKE_OUTPUT) || dup2(output, STDOUT_FILENO) >= 0) &&
                    (!(how & SK_SETUP_TAKE_ERRORS) || dup2(errors, STDERR_FILENO) >= 0);
    if (is_ready && (how & SK_SETUP_AS_NODE) && job->switches_user)
        is_ready = !initgroups(SK_SETUP_USER, job->node_group) && !setgid(job->node_group) && !setuid(job->node_user);
    if (is_ready) execvp(words[0], words);
    sk_setup_warn(job, "cannot run %s: %s", words[0], strerror(errno));
    _exit(EXIT_CANNOT_RUN);
}

static const char *read_and_close(const sk_setup_job *job, int file)
{
    sk_buffer text = {0};
    if (file < 0) return "";
    if (!lseek(file, 0, SEEK_SET)) (void)sk_text_file_read_from(file, TEXT_SIZE_MAX, &text);
    close(file);
    if (text.size && text.data[text.size - 1] == '\n') text.size--;
    const char *kept = sk_setup_keep(job->arena, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return kept;
}

// The output may hold a password, so it passes through memory and never through a card.
sk_setup_result sk_setup_run(sk_setup_job *job, int how, sk_word_list words)
{
    sk_setup_result result = {SK_EXIT_FAILED, "", ""};
    SK_ASSERT(words.list);
    if (job->has_failed) return result;
    int output = memfd_create("output", MFD_CLOEXEC), errors = memfd_create("errors", MFD_CLOEXEC), status;
    pid_t child = output < 0 || errors < 0 ? -1 : fork();
    if (!child) run_child(job, how, words.list, output, errors);
    if (child < 0 || waitpid(child, &status, 0) != child)
        sk_setup_fail(job, "cannot run %s: %s", words.list[0], strerror(errno));
    else result.code = WIFEXITED(status) ? WEXITSTATUS(status) : SK_EXIT_SIGNAL + WTERMSIG(status);
    result.output = read_and_close(job, output);
    result.errors = read_and_close(job, errors);
    return result;
}

bool sk_setup_units(sk_setup_job *job, const char *action)
{
    return !sk_setup_run(job, 0, sk_setup_words(job, SK_WORDS(job->units, "--units", action))).code;
}

void sk_setup_must(sk_setup_job *job, int how, sk_word_list words)
{
    int code = sk_setup_run(job, how, words).code;
    if (code && !job->has_failed) job->exit_code = code;
    job->has_failed |= code != 0;
}

void sk_setup_units_must(sk_setup_job *job, const char *action)
{
    sk_setup_must(job, 0, sk_setup_words(job, SK_WORDS(job->units, "--units", action)));
}
