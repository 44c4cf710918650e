#include "cli/new_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

static char temporary[PATH_MAX]; // a signal handler must find it
static volatile sig_atomic_t is_named;

static void on_signal(int number)
{
    if (is_named) unlink(temporary);
    signal(number, SIG_DFL);
    raise(number);
}

static int open_folder(const char *path, int flags)
{
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    return open(dirname(copy), flags | O_CLOEXEC, 0600);
}

// Makes an empty file under the temporary name.
static int take_name(const char *path)
{
    static const int ending[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, SIGXFSZ};
    for (size_t i = 0; i < sizeof ending / sizeof *ending; i++) {
        if (signal(ending[i], on_signal) == SIG_IGN) signal(ending[i], SIG_IGN);
    }
    snprintf(temporary, sizeof temporary, "%s.XXXXXX", path);
    int descriptor = mkostemp(temporary, O_CLOEXEC);
    is_named = descriptor >= 0;
    return descriptor;
}

FILE *sk_new_file_open(const char *path)
{
    int descriptor = access("/proc/self/fd", X_OK) ? -1 : open_folder(path, O_TMPFILE | O_RDWR);
    if (descriptor < 0) descriptor = take_name(path);
    return descriptor < 0 ? NULL : fdopen(descriptor, "w+");
}

// linkat replaces nothing, so even a file without a name needs the temporary one for a moment.
static bool put_in_place(int descriptor, const char *path)
{
    if (!is_named) {
        char own[32];
        snprintf(own, sizeof own, "/proc/self/fd/%d", descriptor);
        int empty = take_name(path);
        if (empty < 0 || close(empty) || unlink(temporary) ||
            linkat(AT_FDCWD, own, AT_FDCWD, temporary, AT_SYMLINK_FOLLOW))
            return false;
    }
    if (rename(temporary, path)) return false;
    is_named = false;
    int folder = open_folder(path, O_RDONLY | O_DIRECTORY);
    if (folder < 0) return errno == EACCES; // a drop box
    bool synced = !fsync(folder) || errno == EINVAL;
    close(folder);
    return synced;
}

bool sk_new_file_close(FILE *file, const char *path, bool keep)
{
    bool good = !keep || (!fflush(file) && !fsync(fileno(file)) && put_in_place(fileno(file), path));
    int error = errno;
    (void)fclose(file);
    if (is_named) unlink(temporary);
    is_named = false;
    errno = error;
    return good;
}
