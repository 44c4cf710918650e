// These files are small and written the same careful way: a .part file, sync, rename, folder sync.
#include "store/identity.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/assert.h"
#include "base/crc.h"
#include "base/error.h"
#include "wire/codec.h"

// identity:  magic 8, version u32, level u32 and witness u8 (these two since version 4),
//            node u32, cluster 16, mark u64, the file's number u64 and birth u64 (these three since version 2),
//            founder count u32, {id u32, address sized}*, member table (sized; only if it joined), CRC-32C u32 of all before
// boot:      magic 8, version u32, boot u64, the file's number and birth (since version 2), CRC-32C u32 of all before
// stopped:   magic 8, version u32, batch number u64, CRC-32C u32 of all before
static const char identity_magic[8] = {'S', 'K', 'E', 'I', 'N', 'I', 'D', '\n'};
static const char boot_magic[8] = {'S', 'K', 'E', 'I', 'N', 'B', 'T', '\n'};
static const char stop_magic[8] = {'S', 'K', 'E', 'I', 'N', 'S', 'T', '\n'};

enum { FILE_SIZE_MAX = 4096, BOOT_VERSION = 2, STOP_VERSION = 1 };

// Reads a whole small file: its size, SK_ENOENT, SK_EIO; SK_ECORRUPT when it is far too long. `which` may be NULL.
static int64_t read_file(sk_disk *disk, const char *name, uint8_t *into, sk_disk_file *which)
{
    sk_disk_request request = {.op = SK_DISK_OPEN};
    (void)snprintf(request.name, sizeof request.name, "%s", name);
    int64_t result = sk_disk_run(disk, &request);
    if (result < 0) return result;
    if (which) *which = request.which;
    int64_t size = SK_ECORRUPT;
    if (request.size <= FILE_SIZE_MAX) {
        request.op = SK_DISK_READ;
        request.offset = 0;
        request.into = into;
        request.into_size = FILE_SIZE_MAX;
        size = sk_disk_run(disk, &request);
    }
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(disk, &request);
    return size;
}

// What goes into a file; each says which file it is.
typedef void (*encoder)(sk_buffer *out, const void *what, sk_disk_file which);

static int write_synced(sk_disk *disk, const char *name, encoder encode, const void *what)
{
    sk_buffer bytes = {0};
    encode(&bytes, what, (sk_disk_file){0});
    sk_disk_request request = {.op = SK_DISK_CREATE, .size = bytes.size};
    (void)snprintf(request.name, sizeof request.name, "%s", name);
    int64_t result = sk_disk_run(disk, &request);
    if (result < 0) {
        sk_buffer_deinit(&bytes);
        return (int)result;
    }
    sk_buffer_clear(&bytes);
    encode(&bytes, what, request.which);
    SK_ASSERT(bytes.size == request.size);
    request.op = SK_DISK_WRITE;
    request.offset = 0;
    request.bytes = sk_buffer_slice(&bytes);
    request.sync = true;
    result = sk_disk_run(disk, &request);
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(disk, &request);
    sk_buffer_deinit(&bytes);
    return result < 0 ? (int)result : 0;
}

static int replace_file(sk_disk *disk, const char *name, encoder encode, const void *what)
{
    char part[SK_DISK_NAME_MAX];
    (void)snprintf(part, sizeof part, "%s.part", name);
    int error = write_synced(disk, part, encode, what);
    if (error) return error;
    sk_disk_request request = {.op = SK_DISK_RENAME};
    memcpy(request.name, part, sizeof part);
    (void)snprintf(request.name_new, sizeof request.name_new, "%s", name);
    int64_t result = sk_disk_run(disk, &request);
    if (result < 0) return (int)result;
    request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER};
    return (int)sk_disk_run(disk, &request);
}

static void seal(sk_buffer *out)
{
    sk_write_u32(out, sk_crc32c(0, out->data, out->size));
}

// Magic, CRC, then version: 0 and a reader behind the version, SK_ECORRUPT or SK_EVERSION.
static int open_sealed(sk_slice file, const char magic[8], uint32_t newest, sk_reader *reader, uint32_t *version)
{
    if (file.size < 16 || memcmp(file.data, magic, 8) != 0) return SK_ECORRUPT;
    if (sk_get_u32(file.data + file.size - 4) != sk_crc32c(0, file.data, file.size - 4)) return SK_ECORRUPT;
    *reader = sk_reader_make(sk_slice_make(file.data + 8, file.size - 12));
    *version = sk_read_u32(reader);
    return *version >= 1 && *version <= newest ? 0 : SK_EVERSION;
}

static void write_which(sk_buffer *out, sk_disk_file which)
{
    sk_write_u64(out, which.number);
    sk_write_u64(out, which.born);
}

// Some file systems number their files anew at each mount. A time of birth tells a copy by itself, if the clock was set.
static bool names_another_file(sk_reader *reader, sk_disk_file which)
{
    const uint64_t year_2020 = 1577836800 * (uint64_t)1000000000;
    uint64_t number = sk_read_u64(reader), born = sk_read_u64(reader);
    return born != which.born || (born < year_2020 && number != which.number);
}

void sk_identity_encode(sk_buffer *out, const sk_identity *identity, sk_disk_file which)
{
    sk_buffer_append(out, identity_magic, sizeof identity_magic);
    if (identity->level) {
        sk_write_u32(out, SK_IDENTITY_VERSION_LEVEL);
        sk_write_u32(out, identity->level);
        sk_write_u8(out, identity->witness);
    } else {
        sk_write_u32(out, identity->witness ? SK_IDENTITY_VERSION_WITNESS : SK_IDENTITY_VERSION);
    }
    sk_write_u32(out, identity->node);
    sk_buffer_append(out, identity->cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_write_u64(out, identity->mark);
    write_which(out, which);
    sk_write_u32(out, identity->founder_count);
    for (uint32_t i = 0; i < identity->founder_count; i++) {
        const sk_founder *founder = &identity->founders[i];
        sk_write_u32(out, founder->id);
        sk_write_sized(out, sk_slice_make(founder->address, strnlen(founder->address, SK_ADDRESS_SIZE_MAX - 1)));
    }
    if (identity->joined_size) sk_write_sized(out, sk_slice_make(identity->joined, identity->joined_size));
    seal(out);
}

static void encode_identity(sk_buffer *out, const void *what, sk_disk_file which)
{
    sk_identity_encode(out, what, which);
}

static int identity_decode(sk_slice file, sk_disk_file which, sk_identity *out)
{
    sk_reader reader;
    uint32_t version;
    int error = open_sealed(file, identity_magic, SK_IDENTITY_VERSION_LEVEL, &reader, &version);
    if (error) return error;
    memset(out, 0, sizeof *out);
    out->witness = version == SK_IDENTITY_VERSION_WITNESS;
    if (version == SK_IDENTITY_VERSION_LEVEL) {
        out->level = sk_read_u32(&reader);
        out->witness = sk_read_u8(&reader) != 0;
        if (out->level > SK_LEVEL) return SK_EVERSION;
    }
    out->node = sk_read_u32(&reader);
    sk_slice cluster = sk_read_bytes(&reader, SK_CLUSTER_ID_SIZE);
    if (cluster.size == SK_CLUSTER_ID_SIZE) memcpy(out->cluster.bytes, cluster.data, SK_CLUSTER_ID_SIZE);
    if (version >= 2) {
        out->mark = sk_read_u64(&reader);
        if (names_another_file(&reader, which)) out->mark = 0;
    }
    out->founder_count = sk_read_u32(&reader);
    if (out->founder_count > SK_FOUNDERS_MAX) return SK_ECORRUPT;
    for (uint32_t i = 0; i < out->founder_count; i++) {
        out->founders[i].id = sk_read_u32(&reader);
        sk_slice address = sk_read_sized(&reader);
        if (address.size >= SK_ADDRESS_SIZE_MAX) return SK_ECORRUPT;
        if (address.size > 0) memcpy(out->founders[i].address, address.data, address.size);
    }
    if (sk_reader_left(&reader)) {
        sk_slice table = sk_read_sized(&reader);
        if (!table.size || table.size > sizeof out->joined) return SK_ECORRUPT;
        memcpy(out->joined, table.data, table.size);
        out->joined_size = (uint32_t)table.size;
    }
    return sk_reader_done(&reader) ? 0 : SK_ECORRUPT;
}

static void encode_boot(sk_buffer *out, const void *what, sk_disk_file which)
{
    sk_buffer_append(out, boot_magic, sizeof boot_magic);
    sk_write_u32(out, BOOT_VERSION);
    sk_write_u64(out, *(const uint64_t *)what);
    write_which(out, which);
    seal(out);
}

void sk_identity_encode_boot(sk_buffer *out, const sk_identity *identity, sk_disk_file which)
{
    encode_boot(out, &identity->boot, which);
}

typedef struct boot_file {
    uint64_t boot;
    bool copied;
} boot_file;

// `out` is left as it is after an error.
static int boot_read(sk_disk *disk, boot_file *out)
{
    uint8_t bytes[FILE_SIZE_MAX];
    sk_disk_file which;
    int64_t size = read_file(disk, "boot", bytes, &which);
    if (size < 0) return (int)size;
    sk_reader reader;
    uint32_t version;
    int error = open_sealed(sk_slice_make(bytes, (size_t)size), boot_magic, BOOT_VERSION, &reader, &version);
    if (error) return error;
    boot_file file = {.boot = sk_read_u64(&reader)};
    file.copied = version >= 2 && names_another_file(&reader, which);
    if (!sk_reader_done(&reader)) return SK_ECORRUPT;
    *out = file;
    return 0;
}

// A missing or damaged one counts as boot 0: the log knows the last number as well.
static int boot_read_if_whole(sk_disk *disk, boot_file *out)
{
    *out = (boot_file){0};
    int error = boot_read(disk, out);
    return error == SK_ENOENT || error == SK_ECORRUPT ? 0 : error;
}

int sk_identity_load(sk_disk *disk, sk_identity *out)
{
    uint8_t bytes[FILE_SIZE_MAX];
    sk_disk_file which;
    int64_t size = read_file(disk, "identity", bytes, &which);
    if (size < 0) return (int)size;
    boot_file last;
    int error = identity_decode(sk_slice_make(bytes, (size_t)size), which, out);
    if (!error) error = boot_read_if_whole(disk, &last);
    if (error) return error;
    // Without its boot number it could not tell its peers that this start is a later one, so it becomes a new
    // directory.
    // Fewer than three nodes cannot pass a seat on: they rely on the number in the log.
    if (last.copied || (!last.boot && out->founder_count > 2)) out->mark = 0;
    return 0;
}

int sk_identity_found(sk_disk *disk, const sk_identity *identity)
{
    SK_ASSERT(identity->node != 0);
    SK_ASSERT(identity->founder_count <= SK_FOUNDERS_MAX);
    uint8_t bytes[FILE_SIZE_MAX];
    int64_t size = read_file(disk, "identity", bytes, NULL);
    if (size >= 0 || size == SK_ECORRUPT) return SK_EEXIST;
    if (size != SK_ENOENT) return (int)size;
    return replace_file(disk, "identity", encode_identity, identity);
}

int sk_identity_read(sk_disk *disk, const char *name, sk_identity *out)
{
    uint8_t bytes[FILE_SIZE_MAX];
    int64_t size = read_file(disk, name, bytes, NULL);
    int error = size < 0 ? (int)size : identity_decode(sk_slice_make(bytes, (size_t)size), (sk_disk_file){0}, out);
    out->mark = 0;
    return error;
}

int sk_identity_write(sk_disk *disk, const char *name, const sk_identity *identity)
{
    sk_identity unmarked = *identity;
    unmarked.mark = 0;
    return replace_file(disk, name, encode_identity, &unmarked);
}

int sk_identity_mark(sk_disk *disk, sk_identity *identity, uint64_t random)
{
    if (identity->mark) return 0;
    identity->mark = random ? random : 1;
    int error = replace_file(disk, "identity", encode_identity, identity);
    if (error) identity->mark = 0;
    return error;
}

int sk_identity_boot(sk_disk *disk, sk_identity *identity, uint64_t seen_max, uint64_t random)
{
    boot_file last;
    int error = boot_read_if_whole(disk, &last);
    if (error) return error;
    uint64_t step = (random & (((uint64_t)1 << SK_BOOT_RANDOM_BITS) - 1)) << SK_BOOT_COUNT_BITS;
    uint64_t boot = (last.boot > seen_max ? last.boot : seen_max) + 1 + step;
    SK_ASSERT(boot <= SK_BOOT_MAX);
    error = replace_file(disk, "boot", encode_boot, &boot);
    if (error) return error;
    identity->boot = boot;
    return 0;
}

static void encode_stop(sk_buffer *out, const void *what, sk_disk_file which)
{
    (void)which;
    sk_buffer_append(out, stop_magic, sizeof stop_magic);
    sk_write_u32(out, STOP_VERSION);
    sk_write_u64(out, *(const uint64_t *)what);
    seal(out);
}

int sk_identity_end_run(sk_disk *disk, uint64_t last_batch)
{
    boot_file last;
    int error = boot_read(disk, &last);
    if (error || last.copied) return error; // the next start must see that it is a copy
    error = replace_file(disk, "boot", encode_boot, &last.boot);
    return error ? error : replace_file(disk, "stopped", encode_stop, &last_batch);
}

void sk_identity_load_stop(sk_disk *disk, sk_identity *identity)
{
    uint8_t bytes[FILE_SIZE_MAX];
    sk_reader reader;
    uint32_t version;
    int64_t size = read_file(disk, "stopped", bytes, NULL);
    if (size < 0 || open_sealed(sk_slice_make(bytes, (size_t)size), stop_magic, STOP_VERSION, &reader, &version))
        return;
    uint64_t batch = sk_read_u64(&reader);
    if (sk_reader_done(&reader)) identity->stopped_at = batch;
}

int sk_identity_forget_stop(sk_disk *disk, sk_identity *identity)
{
    if (!identity->stopped_at) return 0;
    identity->stopped_at = 0;
    sk_disk_request request = {.op = SK_DISK_UNLINK, .name = "stopped"};
    int error = (int)sk_disk_run(disk, &request);
    request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER};
    return error ? error : (int)sk_disk_run(disk, &request);
}
