#include "host/zone_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/time_zone.h"

enum { FILE_SIZE_MAX = 16 * 1024 }; // the largest have 4 KiB

void sk_zone_file_read(sk_slice name, sk_buffer *out)
{
    char path[128];
    if (!sk_tz_is_name(name)) return;
    (void)snprintf(path, sizeof path, "/usr/share/zoneinfo/%.*s", (int)name.size, (const char *)name.data);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return;
    ssize_t got = read(fd, sk_buffer_reserve(out, FILE_SIZE_MAX), FILE_SIZE_MAX);
    if (got > 0) out->size += (size_t)got;
    close(fd);
}
