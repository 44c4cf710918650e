// The bytes as a store's list of names, as a manifest's head with its size and hash made good, and as a manifest's body.
#include "base/alloc.h"
#include "base/assert.h"
#include "connectors/backup/manifest.h"
#include "crypto/sha256.h"
#include "test/support/fuzz.h"

static void try_names(sk_slice bytes)
{
    sk_backup_packs packs = sk_backup_packs_read(bytes, "a-");
    for (size_t i = 0; i < packs.count; i++) SK_ASSERT(sk_backup_packs_find(packs, &packs.list[i]));
    sk_free(packs.list);
    SK_ASSERT(sk_backup_name_split(bytes, &(sk_backup_name){0}) <= bytes.size);
    sk_backup_origin origin;
    if (sk_backup_origin_read(bytes, &origin)) SK_ASSERT(origin.epoch <= SK_BACKUP_EPOCH_MAX);
}

static void try_head(const char *magic, sk_slice bytes)
{
    uint8_t hash[SK_SHA256_SIZE];
    sk_buffer file = {0};
    sk_buffer_append_text(&file, magic);
    sk_write_u32(&file, (uint32_t)(SK_MANIFEST_START_SIZE + bytes.size + sizeof hash));
    sk_buffer_append_slice(&file, bytes);
    sk_sha256(sk_buffer_slice(&file), hash);
    sk_buffer_append(&file, hash, sizeof hash);
    sk_manifest_head head;
    if (sk_manifest_head_read(sk_buffer_slice(&file), &head)) SK_ASSERT(*head.prefix && !strchr(head.prefix, '/'));
    sk_free(head.packs.list);
    sk_buffer_deinit(&file);
}

static void try_body(sk_slice bytes)
{
    sk_backup_pack pack = {.data_size = 100};
    sk_manifest_body body;
    if (!sk_manifest_body_read(&(sk_manifest_head){.packs = {&pack, 1}}, bytes, &body)) return;
    for (sk_reader in = sk_reader_make(body.extents); sk_reader_left(&in);) {
        sk_backup_extent extent = sk_backup_extent_read(&in);
        SK_ASSERT(!extent.pack && extent.offset < pack.data_size && extent.size <= pack.data_size - extent.offset);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice bytes = sk_slice_make(data, size);
    try_names(bytes);
    try_head("SKEINMF1", bytes);
    try_head("SKEINMF2", bytes);
    try_body(bytes);
    (void)sk_backup_unwrap(&bytes, &(uint32_t){0});
    return 0;
}
