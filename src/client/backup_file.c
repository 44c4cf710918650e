#include "client/backup_file.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/list.h"
#include "base/numbers.h"

enum { SEALED_SIZE = SK_SEALED_CHUNK_SIZE + SK_SEALED_TAG_SIZE, FIELD_SIZE_MAX = 16 * 1024 * 1024 };
static const uint64_t no_chunk = UINT64_MAX;

static bool receive(int socket, void *out, size_t size)
{
    for (size_t at = 0; at < size;) {
        ssize_t got = read(socket, (uint8_t *)out + at, size - at);
        if (got > 0) at += (size_t)got;
        else if (!got || errno != EINTR) return false;
    }
    return true;
}

static bool read_served(int socket, uint64_t offset, size_t size, sk_buffer *out)
{
    sk_backup_request request = {offset, size};
    uint64_t got = 0;
    if (send(socket, &request, sizeof request, MSG_NOSIGNAL) != sizeof request || !receive(socket, &got, sizeof got) ||
        got > size || (got && !receive(socket, sk_buffer_reserve(out, (size_t)got), (size_t)got)))
        return false;
    out->size += (size_t)got;
    return true;
}

static bool read_bytes(sk_backup_file *file, uint64_t offset, size_t size, sk_buffer *out)
{
    if (file->bytes || file->is_served) {
        bool good = file->bytes ? file->bytes->read(file->bytes, offset, size, out)
                                : read_served(file->descriptor, offset, size, out);
        if (!good) file->why = "it cannot be read";
        return good;
    }
    while (size) {
        ssize_t got = pread(file->descriptor, sk_buffer_reserve(out, size), size, (off_t)offset);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) file->why = strerror(errno);
        if (got <= 0) return !got;
        out->size += (size_t)got;
        offset += (size_t)got;
        size -= (size_t)got;
    }
    return true;
}

static bool open_chunk(sk_backup_file *file, uint64_t number)
{
    if (file->chunk == number) return true;
    file->chunk = no_chunk;
    sk_buffer_clear(&file->sealed);
    if (!read_bytes(file, SK_SEALED_HEAD_SIZE + number * SEALED_SIZE, SEALED_SIZE, &file->sealed)) return false;
    file->why = sk_unsealer_open(&file->sealer, number, sk_buffer_slice(&file->sealed));
    if (!file->why) file->chunk = number;
    return !file->why;
}

// Only a short chunk is the end, so a file that was cut between two chunks fails.
static bool read_plain_text(sk_backup_file *file, uint64_t offset, size_t size, sk_buffer *out)
{
    const sk_buffer *plain = &file->sealer.waiting;
    for (size_t part = 1; size && part; offset += part, size -= part) {
        if (!open_chunk(file, offset / SK_SEALED_CHUNK_SIZE)) return false;
        size_t from = (size_t)(offset % SK_SEALED_CHUNK_SIZE);
        part = (size_t)sk_min(size, sk_minus(plain->size, from));
        sk_buffer_append_slice(out, sk_buffer_part(plain, from, part));
    }
    return true;
}

static bool read_backup(sk_backup_source *source, uint64_t offset, size_t size, sk_buffer *out)
{
    sk_backup_file *file = SK_CONTAINER(source, sk_backup_file, source);
    return (file->encrypted ? read_plain_text : read_bytes)(file, file->begin + offset, size, out);
}

static const char *read_head(sk_backup_file *file)
{
    file->encrypted =
        read_bytes(file, 0, SK_SEALED_HEAD_SIZE, &file->sealed) && sk_sealed_is(sk_buffer_slice(&file->sealed));
    return file->why;
}

const char *sk_backup_file_init(sk_backup_file *file, int descriptor)
{
    *file = (sk_backup_file){.source.read = read_backup, .descriptor = descriptor, .chunk = no_chunk};
    return read_head(file);
}

const char *sk_backup_file_init_from(sk_backup_file *file, sk_backup_source *bytes)
{
    *file = (sk_backup_file){.source.read = read_backup, .bytes = bytes, .chunk = no_chunk};
    return read_head(file);
}

static bool take_field(sk_backup_file *file, sk_buffer *field)
{
    if (!read_backup(&file->source, 0, 4, field) || field->size != 4) return false;
    size_t size = 0;
    while (field->size) size = size << 8 | field->data[--field->size];
    bool good = size <= FIELD_SIZE_MAX && read_backup(&file->source, 4, size, field) && field->size == size;
    file->begin += 4 + size;
    return good;
}

static const char *take_authority(sk_backup_file *file)
{
    if (take_field(file, &file->authorities) && take_field(file, &file->authority_key)) return NULL;
    return file->why ? file->why : "it is not a backup";
}

const char *sk_backup_file_init_served(sk_backup_file *file, int socket)
{
    *file = (sk_backup_file){.source.read = read_backup, .descriptor = socket, .is_served = true};
    return take_authority(file);
}

const char *sk_backup_file_read_endings(sk_backup_file *file, sk_buffer *set, uint8_t *flags, uint64_t *time_ms)
{
    if (!read_served(file->descriptor, SK_BACKUP_ENDINGS_OFFSET, SIZE_MAX, set) || set->size < 1 + sizeof *time_ms)
        return "its ended logins cannot be read";
    *flags = set->data[0];
    memcpy(time_ms, set->data + 1, sizeof *time_ms);
    sk_buffer_consume(set, 1 + sizeof *time_ms);
    return NULL;
}

const char *sk_backup_file_unlock(sk_backup_file *file, sk_slice passphrase)
{
    const char *why = sk_unsealer_begin(&file->sealer, sk_buffer_slice(&file->sealed), passphrase);
    return why ? why : take_authority(file);
}

void sk_backup_file_deinit(sk_backup_file *file)
{
    if (file->authority_key.size) explicit_bzero(file->authority_key.data, file->authority_key.size);
    sk_buffer_deinit(&file->authority_key);
    sk_buffer_deinit(&file->authorities);
    sk_buffer_deinit(&file->sealed);
    sk_sealer_deinit(&file->sealer);
}
