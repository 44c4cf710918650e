#include "node/catalogue/catalogue_cache.h"

#include <string.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/crc.h"
#include "store/small_file.h"

static const char magic[8] = {'S', 'K', 'E', 'I', 'N', 'S', 'P', '\n'};
static const char name[] = "spaces";

enum { FILE_SIZE_MAX = 4 * 1024 * 1024 };

static const sk_ns retry_pause = 1 * SK_S;

// ---- Reading ----

static int decode(sk_catalogue_cache *cache, sk_slice file)
{
    if (file.size < 16 || memcmp(file.data, magic, sizeof magic) != 0) return SK_ECORRUPT;
    if (sk_get_u32(file.data + file.size - 4) != sk_crc32c(0, file.data, file.size - 4)) return SK_ECORRUPT;
    sk_reader reader = sk_reader_make(sk_slice_make(file.data + 8, file.size - 12));
    if (sk_read_u32(&reader) != SK_FORMAT_VERSION) return SK_EVERSION;
    uint32_t node = sk_read_u32(&reader);
    sk_slice cluster = sk_read_bytes(&reader, SK_CLUSTER_ID_SIZE);
    sk_slice catalogue = sk_read_sized(&reader);
    sk_buffer_append_slice(&cache->users, sk_read_bytes(&reader, sk_reader_left(&reader)));
    if (!sk_reader_done(&reader)) return SK_ECORRUPT;
    const sk_identity *identity = cache->identity;
    if (node != identity->node || memcmp(cluster.data, identity->cluster.bytes, cluster.size) != 0) return SK_EFOREIGN;
    return sk_catalogue_decode(&cache->known, catalogue);
}

int sk_catalogue_cache_load(sk_catalogue_cache *cache, sk_disk *disk, const sk_identity *identity)
{
    *cache = (sk_catalogue_cache){.file = {.disk = disk, .name = name}, .identity = identity};
    sk_catalogue_init(&cache->known);
    sk_catalogue_init(&cache->ordered);
    sk_buffer file = {0};
    int64_t result = sk_small_file_read(disk, name, FILE_SIZE_MAX, &file);
    int error = result < 0 ? (int)result : decode(cache, sk_buffer_slice(&file));
    sk_buffer_deinit(&file);
    cache->absent = error == SK_ENOENT;
    cache->damaged = error == SK_ECORRUPT || error == SK_EFOREIGN; // another node's file is useless
    if (!error) cache->durable = cache->known.version;
    else sk_catalogue_cache_set_users(cache, sk_slice_make("", 1));
    return cache->absent || cache->damaged ? 0 : error;
}

void sk_catalogue_cache_deinit(sk_catalogue_cache *cache)
{
    sk_catalogue_deinit(&cache->known);
    sk_catalogue_deinit(&cache->ordered);
    sk_buffer_deinit(&cache->file.bytes);
    sk_buffer_deinit(&cache->users);
}

bool sk_catalogue_cache_learn(sk_catalogue_cache *cache, const sk_catalogue *catalogue)
{
    if (catalogue->version <= cache->known.version) return false;
    sk_buffer bytes = {0};
    sk_catalogue_encode(catalogue, &bytes);
    int error = sk_catalogue_decode(&cache->known, sk_buffer_slice(&bytes));
    SK_ASSERT(!error);
    sk_buffer_deinit(&bytes);
    cache->heard = true;
    return true;
}

void sk_catalogue_cache_set_users(sk_catalogue_cache *cache, sk_slice users)
{
    sk_buffer_clear(&cache->users);
    sk_buffer_append_slice(&cache->users, users);
    cache->users_changes++;
}

bool sk_catalogue_cache_passes_over(const sk_catalogue_cache *cache, uint32_t space)
{
    for (size_t i = 0; i < cache->passed_over_count; i++) {
        if (cache->passed_over[i] == space) return true;
    }
    return false;
}

bool sk_catalogue_cache_pass_over(sk_catalogue_cache *cache, uint32_t space)
{
    if (sk_catalogue_cache_passes_over(cache, space) || cache->passed_over_count == SK_CATALOGUE_CACHE_PASSED_OVER_MAX)
        return false;
    cache->passed_over[cache->passed_over_count++] = space;
    return true;
}

// ---- Writing ----

static void on_written(sk_replacement *file, int error)
{
    sk_catalogue_cache *cache = SK_CONTAINER(file, sk_catalogue_cache, file);
    if (!error) {
        cache->is_gone = false;
        cache->durable = cache->writing;
        cache->users_durable = cache->users_writing;
    }
    cache->writing = 0;
    cache->error = error;
}

// Users alone are not written before there is a catalogue: the next start would trust the file.
static bool is_behind(const sk_catalogue_cache *cache)
{
    return !sk_catalogue_cache_current(cache) || cache->is_gone ||
           (!sk_catalogue_cache_has_users(cache) && cache->known.version && !sk_catalogue_cache_lost(cache));
}

void sk_catalogue_cache_write(sk_catalogue_cache *cache, sk_ns now)
{
    if (cache->writing || !is_behind(cache) || (cache->error && now < cache->retry_at)) return;
    cache->retry_at = now + retry_pause; // counts when this try fails
    sk_buffer *out = &cache->file.bytes;
    sk_buffer catalogue = {0};
    sk_catalogue_encode(&cache->known, &catalogue);
    sk_buffer_clear(out);
    sk_buffer_append(out, magic, sizeof magic);
    sk_write_u32(out, SK_FORMAT_VERSION);
    sk_write_u32(out, cache->identity->node);
    sk_buffer_append(out, cache->identity->cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_write_sized(out, sk_buffer_slice(&catalogue));
    sk_buffer_append_slice(out, sk_buffer_slice(&cache->users));
    sk_write_u32(out, sk_crc32c(0, out->data, out->size));
    sk_buffer_deinit(&catalogue);
    cache->writing = cache->known.version;
    cache->users_writing = cache->users_changes;
    cache->file.done = on_written;
    sk_replacement_begin(&cache->file);
}

sk_ns sk_catalogue_cache_deadline(const sk_catalogue_cache *cache)
{
    return cache->error && !cache->writing && is_behind(cache) ? cache->retry_at : SK_NEVER;
}
