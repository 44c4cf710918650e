#include "cli/ledger/tiles.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { HEIGHT = 8, WIDTH = 1 << HEIGHT, LEVELS = SK_MERKLE_LEVELS / HEIGHT, ENTRIES = -1, PAGE = 64 };

typedef struct tiling {
    sk_signers *signers;
    const char *directory;
    const sk_merkle_head *old;
    sk_merkle_edge edge;
    sk_buffer bundle, tiles[LEVELS]; // those that are not full yet
    sk_buffer path;
} tiling;

// tile/<level>/x001/x234/067[.p/<width>]
static void write_path(tiling *job, int level, uint64_t index, uint64_t width)
{
    sk_buffer *path = &job->path;
    sk_buffer_clear(path);
    if (level == ENTRIES) sk_buffer_printf(path, "%s/tile/entries/", job->directory);
    else sk_buffer_printf(path, "%s/tile/%d/", job->directory, level);
    uint64_t unit = 1;
    while (index / unit >= 1000) unit *= 1000;
    for (; unit > 1; unit /= 1000) sk_buffer_printf(path, "x%03u/", (unsigned)(index / unit % 1000));
    sk_buffer_printf(path, "%03u", (unsigned)(index % 1000));
    if (width < WIDTH) sk_buffer_printf(path, ".p/%" PRIu64, width);
    sk_buffer_append_byte(path, 0);
}

static void make_folders(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        (void)mkdir(path, 0777); // opening the file will tell
        *slash = '/';
    }
}

// The tile that ends with the latest hash of its level. No checkpoint needs it yet, or it is there already, so it need
// not be replaced in one step.
static int write_tile(tiling *job, int level, sk_buffer *bytes)
{
    int shift = level == ENTRIES ? 0 : level * HEIGHT;
    uint64_t last = (job->edge.size >> shift) - 1;
    write_path(job, level, last / WIDTH, last % WIDTH + 1);
    char *path = (char *)job->path.data;
    sk_slice contents = sk_buffer_slice(bytes);
    sk_buffer_clear(bytes);
    if ((last + 1) << shift <= job->old->size && !access(path, F_OK)) return 0;
    make_folders(path);
    FILE *file = fopen(path, "we");
    bool good = file && fwrite(contents.data, 1, contents.size, file) == contents.size;
    if (file && fclose(file)) good = false;
    return good ? 0 : sk_ledger_fail(SK_EXIT_CANNOT_CREATE, "%s: %s", path, strerror(errno));
}

static bool has_root(const tiling *job, const sk_merkle_head *head)
{
    sk_merkle_hash root = sk_merkle_edge_root(&job->edge);
    return sk_merkle_equal(&root, &head->root);
}

static int add_entry(tiling *job, sk_slice entry)
{
    sk_buffer_append_byte(&job->bundle, (uint8_t)(entry.size >> 8));
    sk_buffer_append_byte(&job->bundle, (uint8_t)entry.size);
    sk_buffer_append_slice(&job->bundle, entry);
    sk_merkle_edge_add(&job->edge, sk_merkle_leaf(entry));
    if (job->edge.size == job->old->size && !has_root(job, job->old))
        return sk_ledger_fail(SK_EXIT_FAILED, "the first %" PRIu64 " entries are not those that were exported before",
                              job->old->size);
    int code = job->edge.size % WIDTH ? 0 : write_tile(job, ENTRIES, &job->bundle);
    for (int level = 0; !code && level < LEVELS; level++) {
        sk_buffer *tile = &job->tiles[level];
        sk_buffer_append(tile, &job->edge.last[(size_t)level * HEIGHT], SK_SHA256_SIZE);
        if (tile->size < (size_t)WIDTH * SK_SHA256_SIZE) break;
        code = write_tile(job, level, tile);
    }
    return code;
}

static int add_page(tiling *job)
{
    sk_server *source = job->signers->source;
    uint64_t from = job->edge.size, left = job->signers->checkpoint.head.size - from, count = left < PAGE ? left : PAGE;
    sk_server_send(source, "LEDGER.RANGE %s %u %u", job->signers->key, from, from + count - 1);
    const sk_resp_value *page = sk_server_needed_reply(source);
    bool good = page->count == count;
    for (size_t i = 0; i < page->count; i++) good &= page->items[i].text.size <= UINT16_MAX;
    if (!good) sk_server_fail(source, SK_EXIT_FAILED, sk_slice_text("it does not give the entries that it has signed"));
    int code = sk_signers_source_failed(job->signers);
    for (size_t i = 0; !code && i < page->count; i++) code = add_entry(job, page->items[i].text);
    return code;
}

static int finish(tiling *job)
{
    if (!has_root(job, &job->signers->checkpoint.head))
        return sk_ledger_fail(SK_EXIT_FAILED, "the entries do not lead to the signed root");
    int code = job->bundle.size ? write_tile(job, ENTRIES, &job->bundle) : 0;
    for (int level = 0; !code && level < LEVELS; level++) {
        if (job->tiles[level].size) code = write_tile(job, level, &job->tiles[level]);
    }
    if (code) return code;
    int folder = open(job->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || syncfs(folder))
        code = sk_ledger_fail(SK_EXIT_CANNOT_CREATE, "%s: %s", job->directory, strerror(errno));
    if (folder >= 0) close(folder);
    return code;
}

int sk_tiles_write(sk_signers *signers, const char *directory, const sk_merkle_head *old)
{
    tiling job = {.signers = signers, .directory = directory, .old = old};
    int code = 0;
    while (!code && job.edge.size < signers->checkpoint.head.size) code = add_page(&job);
    if (!code) code = finish(&job);
    sk_buffer_deinit(&job.bundle);
    sk_buffer_deinit(&job.path);
    for (int level = 0; level < LEVELS; level++) sk_buffer_deinit(&job.tiles[level]);
    return code;
}
