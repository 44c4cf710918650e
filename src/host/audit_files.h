// The files of the audit log. Every call may block, so only the writer thread of audit_log.h makes them.
#ifndef SK_HOST_AUDIT_FILES_H
#define SK_HOST_AUDIT_FILES_H

#include "crypto/audit_chain.h"

enum { SK_AUDIT_PATH_MAX = 512 };

typedef struct sk_audit_files {
    char folder[SK_AUDIT_PATH_MAX / 2];
    uint64_t size_max; // of all files together
    int fd;            // of the newest; -1: not open
    uint64_t size;
    sk_audit_chain chain;
} sk_audit_files;

// These return 0 or an errno. After a failure, the next call goes on from the last whole line on the disk.
int sk_audit_files_append(sk_audit_files *files, sk_slice fields);
int sk_audit_files_sync(sk_audit_files *files);
void sk_audit_files_close(sk_audit_files *files);
bool sk_audit_files_close_deleted(sk_audit_files *files); // true: somebody had deleted the open file

#endif
