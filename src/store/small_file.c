#include "store/small_file.h"

#include <stdio.h>
#include "base/error.h"

int64_t sk_small_file_read(sk_disk *disk, const char *name, uint64_t size_max, sk_buffer *into)
{
    sk_disk_request request = {.op = SK_DISK_OPEN};
    (void)snprintf(request.name, sizeof request.name, "%s", name);
    int64_t result = sk_disk_run(disk, &request);
    if (result < 0) return result;
    result = SK_ECORRUPT;
    if (request.size && request.size <= size_max) {
        request.op = SK_DISK_READ;
        request.offset = 0;
        request.into_size = (size_t)request.size;
        request.into = sk_buffer_reserve(into, request.into_size);
        result = sk_disk_run(disk, &request);
        if (result > 0) into->size = (size_t)result;
    }
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(disk, &request);
    return result;
}
