#include "store/damage_marker.h"

#include "base/error.h"
#include "wire/codec.h"

enum { CONTENT_SIZE = 8 };

static int run(sk_disk *disk, enum sk_disk_op op, const char *name, int file, sk_slice bytes)
{
    sk_disk_request request = {.op = op, .file = file, .bytes = bytes};
    memcpy(request.name, name, strlen(name) + 1);
    int64_t result = sk_disk_run(disk, &request);
    return result < 0 ? (int)result : 0;
}

int64_t sk_damage_only_space(sk_disk *disk)
{
    uint8_t bytes[CONTENT_SIZE + 1];
    sk_disk_request read = {.op = SK_DISK_READ_FILE, .name = "wal/damaged", .into = bytes, .into_size = sizeof bytes};
    int64_t size = sk_disk_run(disk, &read);
    if (size < 0) return size;
    if (size != CONTENT_SIZE || sk_get_u32(bytes) != (uint32_t)~sk_get_u32(bytes + 4)) return SK_ECORRUPT;
    return sk_get_u32(bytes);
}

int sk_damage_mark_snapshot(sk_disk *disk, uint32_t space)
{
    const sk_slice none = {0};
    int error = run(disk, SK_DISK_MAKE_FOLDER, "wal", 0, none);
    if (!error) error = run(disk, SK_DISK_SYNC_FOLDER, "", 0, none);
    if (error) return error;
    int64_t known = sk_damage_only_space(disk);
    sk_disk_request request = {.op = SK_DISK_CREATE, .name = "wal/damaged"};
    error = (int)sk_disk_run(disk, &request);
    if (error) return error;
    uint8_t bytes[CONTENT_SIZE];
    (void)sk_put_u32(sk_put_u32(bytes, space), ~space);
    // A full disk may refuse this, and the marker then stands for any damage.
    if (known == SK_ENOENT || known == space)
        (void)run(disk, SK_DISK_WRITE, "", request.file, sk_slice_make(bytes, sizeof bytes));
    error = run(disk, SK_DISK_SYNC, "", request.file, none);
    (void)run(disk, SK_DISK_CLOSE, "", request.file, none);
    return error ? error : run(disk, SK_DISK_SYNC_FOLDER, "wal", 0, none);
}
