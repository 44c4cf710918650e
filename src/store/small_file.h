// Reads a small file whole, at the start. store/replace.h writes such files.
#ifndef SK_STORE_SMALL_FILE_H
#define SK_STORE_SMALL_FILE_H

#include "store/disk.h"

// `into` must be empty. The size, or an error: SK_ECORRUPT for a file that is empty or larger than `size_max`.
int64_t sk_small_file_read(sk_disk *disk, const char *name, uint64_t size_max, sk_buffer *into);

#endif
