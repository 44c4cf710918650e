#include "host/audit_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILES_MAX = 4, RECORD_OVERHEAD_MAX = 128 };

typedef struct audit_listing {
    size_t count;
    char oldest[SK_AUDIT_PATH_MAX], newest[SK_AUDIT_PATH_MAX]; // paths
} audit_listing;

static int list(const sk_audit_files *files, audit_listing *out)
{
    *out = (audit_listing){0};
    DIR *folder = opendir(files->folder);
    if (!folder) return errno;
    for (const struct dirent *entry; (entry = readdir(folder));) {
        char path[SK_AUDIT_PATH_MAX];
        if (fnmatch(SK_AUDIT_FILES, entry->d_name, 0)) continue;
        snprintf(path, sizeof path, "%s/%.200s", files->folder, entry->d_name);
        if (!out->count++ || strcmp(path, out->oldest) < 0) strcpy(out->oldest, path);
        if (strcmp(path, out->newest) > 0) strcpy(out->newest, path);
    }
    closedir(folder);
    return 0;
}

void sk_audit_files_close(sk_audit_files *files)
{
    if (files->fd >= 0) close(files->fd);
    files->fd = -1;
}

int sk_audit_files_sync(sk_audit_files *files)
{
    return files->fd >= 0 && fdatasync(files->fd) ? errno : 0;
}

// Finds the last record, and drops an unfinished line behind it. Checking the others is left to `skein audit verify`.
static int resume_file(sk_audit_files *files, const char *path)
{
    FILE *file = fopen(path, "re");
    if (!file) return errno;
    char *line = NULL;
    size_t capacity = 0;
    files->size = 0;
    for (ssize_t size; (size = getline(&line, &capacity, file)) > 0 && line[size - 1] == '\n';) {
        files->size += (uint64_t)size;
        sk_audit_read_claim(sk_slice_make(line, (size_t)size), &files->chain);
    }
    int error = feof(file) ? 0 : EIO;
    free(line);
    fclose(file);
    if (error) return error;
    if (!files->size) return unlink(path) ? errno : 0; // a crash came before its head
    files->fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
    return files->fd < 0 || ftruncate(files->fd, (off_t)files->size) ? errno : 0;
}

static int resume(sk_audit_files *files)
{
    int error = mkdir(files->folder, 0700) && errno != EEXIST ? errno : 0;
    audit_listing found;
    while (!error && files->fd < 0 && !(error = list(files, &found)) && found.count)
        error = resume_file(files, found.newest);
    return error;
}

static int begin_file(sk_audit_files *files)
{
    audit_listing found;
    int error = sk_audit_files_sync(files);
    sk_audit_files_close(files);
    while (!error && !(error = list(files, &found)) && found.count >= FILES_MAX)
        error = unlink(found.oldest) ? errno : 0;
    if (error) return error;
    char path[SK_AUDIT_PATH_MAX];
    snprintf(path, sizeof path, "%s/%016" PRIu64 ".log", files->folder, files->chain.number + 1);
    files->size = 0;
    files->fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int folder = files->fd < 0 ? -1 : open(files->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return errno;
    error = fsync(folder) ? errno : 0;
    close(folder);
    return error;
}

static int write_record(sk_audit_files *files, sk_slice fields)
{
    sk_buffer text = {0};
    sk_audit_chain next = files->chain;
    if (!files->size) sk_audit_write_head(&next, &text);
    sk_audit_write_record(&next, fields, &text);
    ssize_t written = write(files->fd, text.data, text.size);
    int error = written < 0 ? errno : (size_t)written < text.size ? ENOSPC : 0;
    if (!error) {
        files->chain = next;
        files->size += text.size;
    }
    sk_buffer_deinit(&text);
    return error;
}

bool sk_audit_files_close_deleted(sk_audit_files *files)
{
    struct stat status;
    bool is_deleted = files->fd >= 0 && !fstat(files->fd, &status) && !status.st_nlink;
    if (is_deleted) sk_audit_files_close(files);
    return is_deleted;
}

int sk_audit_files_append(sk_audit_files *files, sk_slice fields)
{
    int error = files->fd < 0 ? resume(files) : 0;
    if (!error && (files->fd < 0 || files->size + fields.size + RECORD_OVERHEAD_MAX > files->size_max / FILES_MAX))
        error = begin_file(files);
    if (!error) error = write_record(files, fields);
    if (error) sk_audit_files_close(files);
    return error;
}
