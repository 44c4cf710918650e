#include "connectors/backup/endings_file.h"

#define MAGIC "SKEINEL1"

enum { MAGIC_SIZE = 8, HEAD_SIZE = MAGIC_SIZE + SK_BACKUP_SALT_SIZE + 8 + 8 };

static sk_secret key_of(const sk_secret *key, const uint8_t *head)
{
    return sk_secret_derive(key, "endings", sk_slice_make(head, HEAD_SIZE));
}

void sk_endings_file_write(const sk_endings_file *file, const sk_secret *key, sk_buffer *out)
{
    sk_buffer_append_text(out, MAGIC);
    sk_buffer_append(out, file->salt, sizeof file->salt);
    sk_write_u64(out, file->time_s);
    sk_write_u64(out, file->nonce);
    sk_secret own = key_of(key, out->data + out->size - HEAD_SIZE);
    sk_buffer plain = {0};
    sk_write_varint(&plain, file->since_s);
    sk_write_varint(&plain, file->place.users_version);
    sk_write_varint(&plain, file->place.position);
    sk_write_varint(&plain, file->generation);
    sk_write_sized(&plain, sk_buffer_slice(&file->live));
    sk_write_sized(&plain, sk_buffer_slice(&file->ended));
    sk_write_varint(&plain, file->place.term);
    if (file->damage_boot) sk_write_varint(&plain, file->damage_boot);
    sk_secret_encrypt(&own, sk_buffer_slice(&plain), out);
    sk_buffer_deinit(&plain);
}

static bool read_body(sk_endings_file *file, sk_slice plain)
{
    sk_reader reader = sk_reader_make(plain);
    uint64_t since_s = sk_read_varint(&reader);
    uint64_t users_version = sk_read_varint(&reader), position = sk_read_varint(&reader);
    uint64_t generation = sk_read_varint(&reader);
    sk_slice live = sk_read_sized(&reader), ended = sk_read_sized(&reader);
    uint64_t term = sk_read_varint(&reader);
    if (reader.bad || live.size % SK_LOGIN_ID_SIZE || ended.size % SK_LOGIN_ID_SIZE) return false;
    file->since_s = since_s;
    file->place = (sk_endings_place){users_version, term, position};
    file->generation = generation;
    file->damage_boot = sk_read_varint(&reader);
    sk_buffer_set(&file->live, live);
    sk_buffer_set(&file->ended, ended);
    return true;
}

bool sk_endings_file_read(sk_endings_file *file, const sk_secret *key, sk_slice bytes)
{
    if (bytes.size < HEAD_SIZE || memcmp(bytes.data, MAGIC, MAGIC_SIZE) != 0) return false;
    memcpy(file->salt, bytes.data + MAGIC_SIZE, sizeof file->salt);
    file->time_s = sk_get_u64(bytes.data + HEAD_SIZE - 16);
    file->nonce = sk_get_u64(bytes.data + HEAD_SIZE - 8);
    sk_secret own = key_of(key, bytes.data);
    sk_buffer plain = {0};
    bool good = sk_secret_decrypt(&own, 0, sk_slice_make(bytes.data + HEAD_SIZE, bytes.size - HEAD_SIZE), &plain) &&
                read_body(file, sk_buffer_slice(&plain));
    sk_buffer_deinit(&plain);
    return good;
}

void sk_endings_file_deinit(sk_endings_file *file)
{
    sk_buffer_deinit(&file->live);
    sk_buffer_deinit(&file->ended);
    *file = (sk_endings_file){0};
}
