#include "connectors/backup/manifest.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"
#include "base/text.h"
#include "crypto/sha256.h"

static const char magic[] = "SKEINMF1", magic_2[] = "SKEINMF2"; // the second has the fields of level 6
enum { MAGIC_SIZE = sizeof magic - 1, HEAD_SIZE_MAX = 16 << 20, BODY_SIZE_MAX = 1 << 30, PACK_FIELDS_SIZE = 24 };
enum { IS_PARTIAL = 1, HAS_WITHOUT_ID = 2 }; // the flags of the second
enum { ROUNDS = 600 * 1000 };                // part of the format

// ---- Keys ----

sk_backup_keys sk_backup_keys_derive(sk_slice passphrase, const uint8_t salt[SK_BACKUP_SALT_SIZE])
{
    sk_secret root = sk_secret_stretch(passphrase, sk_slice_make(salt, SK_BACKUP_SALT_SIZE), ROUNDS);
    return (sk_backup_keys){sk_secret_derive(&root, "data", (sk_slice){0}),
                            sk_secret_derive(&root, "authority", (sk_slice){0})};
}

uint64_t sk_backup_key_id(const sk_secret *key)
{
    sk_secret id = sk_secret_derive(key, "id", (sk_slice){0});
    return sk_get_u64(id.bytes);
}

// ---- Packs ----

void sk_backup_pack_name(char out[SK_BACKUP_NAME_SIZE], const char *prefix, const sk_backup_pack *pack)
{
    (void)snprintf(out, SK_BACKUP_NAME_SIZE, "%.81s%06" PRIu32 "-%016" PRIx64 "-%" PRIx32 "-%" PRIx32 ".pack", prefix,
                   pack->number, pack->id, pack->data_size, pack->chunk_count);
}

size_t sk_backup_pack_size(const sk_backup_pack *pack)
{
    return pack->data_size + (size_t)pack->chunk_count * SK_BACKUP_ROW_SIZE;
}

sk_secret sk_backup_pack_key(const sk_secret *key, const sk_backup_pack *pack)
{
    char name[SK_BACKUP_NAME_SIZE];
    sk_backup_pack_name(name, "", pack);
    return sk_secret_derive(key, "pack", sk_slice_text(name));
}

static bool is_pack_valid(const sk_backup_pack *pack)
{
    return pack->data_size <= SK_BACKUP_PACK_DATA_MAX && pack->chunk_count &&
           pack->chunk_count <= SK_BACKUP_PACK_CHUNKS_MAX;
}

static uint64_t take_number(char **text, int base)
{
    uint64_t number = strtoull(*text, text, base);
    if (**text) ++*text;
    return number;
}

// Only what would be written in just this way, since whatever is taken for a pack may be deleted.
static bool read_name(sk_slice line, const char *prefix, sk_backup_pack *out)
{
    char text[SK_BACKUP_NAME_SIZE] = "", *at = text + strlen(prefix);
    if (line.size >= sizeof text || !line.size || !sk_text_begins(line, sk_slice_text(prefix))) return false;
    memcpy(text, line.data, line.size);
    *out = (sk_backup_pack){.number = (uint32_t)take_number(&at, 10)};
    out->id = take_number(&at, 16);
    out->data_size = (uint32_t)take_number(&at, 16);
    out->chunk_count = (uint32_t)take_number(&at, 16);
    sk_backup_pack_name(text, prefix, out);
    return is_pack_valid(out) && sk_slice_equal(line, sk_slice_text(text));
}

static int compare_packs(const void *left, const void *right)
{
    const sk_backup_pack *a = left, *b = right;
    if (a->number != b->number) return a->number < b->number ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

sk_backup_packs sk_backup_packs_read(sk_slice lines, const char *prefix)
{
    enum { NAME_SIZE_MIN = 32 };
    sk_backup_packs packs = {.list = sk_alloc((lines.size / NAME_SIZE_MIN + 1) * sizeof *packs.list)};
    for (sk_slice line; sk_text_next_line(&lines, &line, &(size_t){0});) {
        if (read_name(line, prefix, &packs.list[packs.count])) packs.count++;
    }
    qsort(packs.list, packs.count, sizeof *packs.list, compare_packs);
    return packs;
}

sk_backup_pack *sk_backup_packs_find(sk_backup_packs sorted, const sk_backup_pack *pack)
{
    return sorted.count ? bsearch(pack, sorted.list, sorted.count, sizeof *pack, compare_packs) : NULL;
}

// ---- Manifests ----

void sk_backup_section_write(sk_buffer *out, sk_backup_section section)
{
    sk_write_u8(out, (uint8_t)section.kind);
    sk_write_varint(out, section.size);
}

sk_backup_section sk_backup_section_read(sk_reader *in)
{
    enum sk_backup_kind kind = sk_read_u8(in);
    return (sk_backup_section){kind, sk_read_varint(in)};
}

void sk_backup_extent_write(sk_buffer *out, sk_backup_extent extent)
{
    sk_write_varint(out, extent.pack);
    sk_write_varint(out, extent.offset);
    sk_write_varint(out, extent.size);
}

sk_backup_extent sk_backup_extent_read(sk_reader *in)
{
    uint32_t fields[3];
    for (size_t i = 0; i < 3; i++) fields[i] = (uint32_t)sk_min(sk_read_varint(in), UINT32_MAX);
    return (sk_backup_extent){fields[0], fields[1], fields[2]};
}

// It depends on the head, so the body opens only behind its own.
static sk_secret body_key(const sk_secret *key, const uint8_t hash[SK_SHA256_SIZE])
{
    return sk_secret_derive(key, "manifest", sk_slice_make(hash, SK_SHA256_SIZE));
}

void sk_manifest_write(const sk_manifest_head *head, const sk_manifest_body *body, const sk_secret *key, sk_buffer *out)
{
    sk_buffer plain = {0};
    sk_write_sized(&plain, body->authority);
    sk_write_sized(&plain, body->sections);
    sk_write_sized(&plain, body->extents);

    bool is_second = head->is_partial || *head->ancestors || head->position;
    sk_buffer_set(out, sk_slice_text(is_second ? magic_2 : magic));
    sk_write_u32(out, 0);
    sk_write_u32(out, (uint32_t)plain.size);
    sk_buffer_append(out, head->salt, sizeof head->salt);
    sk_write_u64(out, head->id);
    sk_write_u64(out, head->key_id);
    sk_write_u64(out, head->authority_version);
    sk_write_sized(out, sk_slice_text(head->prefix));
    if (is_second) {
        sk_write_u8(out, (uint8_t)((head->is_partial ? IS_PARTIAL : 0) | (head->without_id ? HAS_WITHOUT_ID : 0)));
        sk_write_sized(out, sk_slice_text(head->ancestors));
        sk_write_varint(out, head->position);
        if (head->without_id) sk_write_u64(out, head->without_id);
    }
    for (size_t i = 0; i < head->packs.count; i++) {
        const sk_backup_pack *pack = &head->packs.list[i];
        sk_write_u64(out, pack->id);
        sk_write_u32(out, pack->number);
        sk_write_u32(out, pack->data_size);
        sk_write_u32(out, pack->chunk_count);
        sk_write_u32(out, pack->used);
    }
    uint8_t hash[SK_SHA256_SIZE];
    sk_put_u32(out->data + MAGIC_SIZE, (uint32_t)(out->size + sizeof hash));
    sk_sha256(sk_buffer_slice(out), hash);
    sk_buffer_append(out, hash, sizeof hash);
    SK_ASSERT(out->size <= HEAD_SIZE_MAX && plain.size <= BODY_SIZE_MAX); // no store lists that many packs

    sk_secret own = body_key(key, hash);
    sk_secret_encrypt(&own, sk_buffer_slice(&plain), out);
    sk_buffer_deinit(&plain);
}

size_t sk_manifest_head_size(sk_slice start)
{
    if (start.size < SK_MANIFEST_START_SIZE) return 0;
    if (memcmp(start.data, magic, MAGIC_SIZE) != 0 && memcmp(start.data, magic_2, MAGIC_SIZE) != 0) return 0;
    size_t size = sk_get_u32(start.data + MAGIC_SIZE);
    return size > SK_MANIFEST_START_SIZE && size <= HEAD_SIZE_MAX ? size : SK_MANIFEST_START_SIZE;
}

static bool read_packs(sk_reader *in, sk_backup_packs *out)
{
    bool good = true;
    out->count = sk_reader_left(in) / PACK_FIELDS_SIZE;
    out->list = sk_alloc((out->count + 1) * sizeof *out->list);
    for (sk_backup_pack *pack = out->list; pack < out->list + out->count; pack++) {
        pack->id = sk_read_u64(in);
        pack->number = sk_read_u32(in);
        pack->data_size = sk_read_u32(in);
        pack->chunk_count = sk_read_u32(in);
        pack->used = sk_read_u32(in);
        good &= is_pack_valid(pack);
    }
    return good && sk_reader_done(in);
}

bool sk_manifest_head_read(sk_slice bytes, sk_manifest_head *out)
{
    sk_manifest_head head = {.size = sk_manifest_head_size(bytes)};
    *out = (sk_manifest_head){0};
    if (head.size < SK_MANIFEST_START_SIZE + sizeof head.hash || head.size > bytes.size) return false;
    sk_slice hashed = sk_slice_make(bytes.data, head.size - sizeof head.hash);
    sk_sha256(hashed, head.hash);
    if (memcmp(head.hash, bytes.data + hashed.size, sizeof head.hash) != 0) return false;

    sk_reader in = sk_reader_make(sk_text_after(hashed, SK_MANIFEST_START_SIZE));
    head.body_size = sk_read_u32(&in);
    sk_slice salt = sk_read_bytes(&in, sizeof head.salt);
    head.id = sk_read_u64(&in);
    head.key_id = sk_read_u64(&in);
    head.authority_version = sk_read_u64(&in);
    sk_slice prefix = sk_read_sized(&in);
    if (!memcmp(bytes.data, magic_2, MAGIC_SIZE)) {
        uint8_t flags = sk_read_u8(&in);
        head.is_partial = flags & IS_PARTIAL;
        sk_slice ancestors = sk_read_sized(&in);
        if (ancestors.size >= sizeof head.ancestors) return false;
        if (ancestors.size) memcpy(head.ancestors, ancestors.data, ancestors.size);
        head.position = sk_read_varint(&in);
        if (flags & HAS_WITHOUT_ID) head.without_id = sk_read_u64(&in);
    }
    if (in.bad || head.body_size > BODY_SIZE_MAX || prefix.size >= sizeof head.prefix || !sk_text_is_name(prefix, "-_"))
        return false;
    memcpy(head.salt, salt.data, sizeof head.salt);
    memcpy(head.prefix, prefix.data, prefix.size);
    bool good = read_packs(&in, &head.packs);
    if (good) *out = head;
    else sk_free(head.packs.list);
    return good;
}

bool sk_manifest_decrypt(const sk_manifest_head *head, const sk_secret *key, sk_slice body, sk_buffer *out)
{
    sk_secret own = body_key(key, head->hash);
    return body.size == sk_secret_encrypted_size(head->body_size) && sk_secret_decrypt(&own, 0, body, out);
}

bool sk_manifest_body_read(const sk_manifest_head *head, sk_slice plain, sk_manifest_body *out)
{
    sk_reader in = sk_reader_make(plain);
    out->authority = sk_read_sized(&in);
    out->sections = sk_read_sized(&in);
    out->extents = sk_read_sized(&in);
    if (!sk_reader_done(&in)) return false;
    uint64_t size = 0;
    for (in = sk_reader_make(out->extents); sk_reader_left(&in);) {
        sk_backup_extent extent = sk_backup_extent_read(&in);
        if (in.bad || !extent.size || extent.pack >= head->packs.count ||
            (uint64_t)extent.offset + extent.size > head->packs.list[extent.pack].data_size)
            return false;
        size += extent.size;
    }
    for (in = sk_reader_make(out->sections); sk_reader_left(&in);) {
        sk_backup_section section = sk_backup_section_read(&in);
        if (in.bad || section.size > size || (section.kind != SK_BACKUP_IMAGE && section.size > INT32_MAX))
            return false;
        size -= section.size;
    }
    return !size;
}
