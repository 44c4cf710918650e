// Replaces a small file while the node runs: NAME.part, sync, rename, sync of the folder. A crash or an error leaves
// the old file or the new one.
#ifndef SK_STORE_REPLACE_H
#define SK_STORE_REPLACE_H

#include "store/disk.h"

typedef struct sk_replacement sk_replacement;

struct sk_replacement {
    // Set by the owner.
    sk_disk *disk;
    const char *name;
    sk_buffer bytes; // the new contents; the owner frees them
    // For contents that name their own file: may change `bytes`, but not their size. May be NULL.
    void (*created)(sk_replacement *replacement, sk_disk_file which);
    void (*done)(sk_replacement *replacement, int error);

    sk_disk_request request;
    int step, error;
};

void sk_replacement_begin(sk_replacement *replacement); // not again before `done`

#endif
