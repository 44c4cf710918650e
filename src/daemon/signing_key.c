#include "daemon/signing_key.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "client/key_file.h"

static void path_of(const sk_settings *settings, const char *ending, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/signing.key%s", settings->dir, ending);
}

const char *sk_signing_key_load(const sk_settings *settings, sk_signer *out)
{
    if (*settings->signing_key) return sk_key_file_load(settings->signing_key, out);
    char path[PATH_MAX];
    path_of(settings, "", path);
    if (sk_key_file_load(path, out)) *out = (sk_signer){0};
    return NULL;
}

// A power cut leaves the whole key, or none.
static const char *create(const sk_settings *settings, const char *path, sk_signer *out)
{
    char partial[PATH_MAX];
    path_of(settings, ".new", partial);
    (void)unlink(partial);
    const char *problem = sk_key_file_create(partial, out);
    return problem ? problem : rename(partial, path) ? strerror(errno) : NULL;
}

const char *sk_signing_key_own(const sk_settings *settings, sk_signer *out)
{
    if (*settings->signing_key) return "it has the setting signing-key, so only its owner signs: see skein help trust";
    char path[PATH_MAX];
    path_of(settings, "", path);
    const char *problem =
        access(path, F_OK) && errno == ENOENT ? create(settings, path, out) : sk_key_file_load(path, out);
    if (problem) return problem;
    int folder = open(settings->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || fsync(folder)) problem = strerror(errno);
    if (folder >= 0) close(folder);
    return problem;
}
