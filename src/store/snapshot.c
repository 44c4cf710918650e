// Finding and reading snapshots at start.
#include "store/snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/error.h"
#include "store/damage_marker.h"
#include "store/snapshot_format.h"

enum { READ_PIECE = 256 << 10 };

static int run(sk_disk *disk, sk_disk_request request)
{
    int64_t result = sk_disk_run(disk, &request);
    return result < 0 ? (int)result : 0;
}

static int parse_pieces(sk_disk *disk, int file, uint64_t size, sk_snapshot_parser *parser)
{
    uint8_t *bytes = sk_alloc(READ_PIECE);
    int error = 0;
    for (uint64_t at = 0; !error && at < size;) {
        sk_disk_request request = {
            .op = SK_DISK_READ, .file = file, .offset = at, .into = bytes, .into_size = READ_PIECE};
        int64_t got = sk_disk_run(disk, &request);
        if (got > 0) error = sk_snapshot_parser_add(parser, sk_slice_make(bytes, (size_t)got));
        else error = got < 0 ? (int)got : SK_ECORRUPT;
        at += got > 0 ? (uint64_t)got : 0;
    }
    sk_free(bytes);
    return error;
}

// Reads the file of that name through a parser. `out`, if not NULL, gets what its header says, and its size.
static int parse_file(sk_disk *disk, const sk_identity *identity, const sk_snapshot_info *info,
                      int (*chunk)(void *context, sk_slice bytes), void *context, sk_snapshot_info *out)
{
    sk_disk_request request = {.op = SK_DISK_OPEN};
    sk_snapshot_name(request.name, "snap", info->space, info->position, "snap");
    int error = (int)sk_disk_run(disk, &request);
    if (error) return error;
    sk_snapshot_parser *parser = sk_snapshot_parser_open(identity, info, chunk, context);
    error = parse_pieces(disk, request.file, request.size, parser);
    sk_snapshot_info said = sk_snapshot_parser_info(parser);
    if (error) sk_snapshot_parser_abort(parser);
    else error = sk_snapshot_parser_finish(parser);
    if (!error && out) *out = said;
    (void)run(disk, (sk_disk_request){.op = SK_DISK_CLOSE, .file = request.file});
    return error;
}

int sk_snapshot_read(sk_disk *disk, const sk_identity *identity, const sk_snapshot_info *info,
                     int (*chunk)(void *context, sk_slice bytes), void *context)
{
    return parse_file(disk, identity, info, chunk, context, NULL);
}

int sk_snapshot_set_aside(sk_disk *disk, const sk_snapshot_info *info, sk_log_sink *sink)
{
    int error = sk_damage_mark_snapshot(disk, info->space);
    if (error) return error;
    sk_log(sink, SK_LOG_ERROR, "msg=\"damaged snapshot set aside under lost/\" space=%" PRIu32 " position=%" PRIu64,
           info->space, info->position);
    error = run(disk, (sk_disk_request){.op = SK_DISK_MAKE_FOLDER, .name = "lost"});
    if (error) return error;
    sk_disk_request request = {.op = SK_DISK_RENAME};
    sk_snapshot_name(request.name, "snap", info->space, info->position, "snap");
    sk_snapshot_name(request.name_new, "lost", info->space, info->position, "snap");
    error = run(disk, request);
    if (!error) error = run(disk, (sk_disk_request){.op = SK_DISK_SYNC_FOLDER});
    if (!error) error = run(disk, (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "lost"});
    if (!error) error = run(disk, (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "snap"});
    return error;
}

// The greatest position of the space below `below` (0: none), and unfinished files removed on the way.
static uint64_t next_older(sk_disk *disk, const sk_buffer *listing, uint32_t space, uint64_t below, bool *found)
{
    uint64_t best = 0;
    *found = false;
    for (size_t at = 0; at < listing->size;) {
        const char *name = (const char *)listing->data + at, *ending;
        at += strlen(name) + 1;
        uint32_t id;
        uint64_t position;
        if (!sk_snapshot_name_parse(name, &id, &position, &ending) || id != space) continue;
        if (strcmp(ending, "part") == 0 || strcmp(ending, "recv") == 0) {
            sk_disk_request request = {.op = SK_DISK_UNLINK};
            sk_snapshot_name(request.name, "snap", space, position, ending);
            (void)sk_disk_run(disk, &request);
        }
        if (strcmp(ending, "snap") != 0 || position >= below || (*found && position < best)) continue;
        best = position;
        *found = true;
    }
    return best;
}

// After a process crash the rename may not be durable yet, so sync it before relying on it (R21).
static int make_durable(sk_disk *disk, const sk_snapshot_info *info)
{
    sk_disk_request request = {.op = SK_DISK_OPEN};
    sk_snapshot_name(request.name, "snap", info->space, info->position, "snap");
    int error = (int)sk_disk_run(disk, &request);
    if (error) return error;
    error = run(disk, (sk_disk_request){.op = SK_DISK_SYNC, .file = request.file});
    (void)run(disk, (sk_disk_request){.op = SK_DISK_CLOSE, .file = request.file});
    return error ? error : run(disk, (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "snap"});
}

int sk_snapshot_find(sk_disk *disk, const sk_identity *identity, uint32_t space, sk_log_sink *sink,
                     sk_snapshot_info *out)
{
    sk_buffer listing = {0};
    int error = run(disk, (sk_disk_request){.op = SK_DISK_LIST, .name = "snap", .listing = &listing});
    bool damaged = false, found = false;
    uint64_t below = UINT64_MAX;
    while (!error) {
        sk_snapshot_info info = {.space = space};
        info.position = below = next_older(disk, &listing, space, below, &found);
        if (!found) break;
        error = parse_file(disk, identity, &info, NULL, NULL, out);
        if (error == SK_EIO) error = parse_file(disk, identity, &info, NULL, NULL, out);
        if (error != SK_ECORRUPT && error != SK_EIO) break; // valid, or foreign, or of a newer version
        damaged = true;
        error = sk_snapshot_set_aside(disk, &info, sink);
    }
    sk_buffer_deinit(&listing);
    if (error) return error; // SK_ENOENT: not even the folder
    if (!found) return damaged ? SK_ECORRUPT : SK_ENOENT;
    return make_durable(disk, out);
}

int sk_snapshot_glance(sk_disk *disk, const sk_identity *identity, uint32_t space, sk_snapshot_info *out)
{
    sk_buffer listing = {0};
    int error = run(disk, (sk_disk_request){.op = SK_DISK_LIST, .name = "snap", .listing = &listing});
    bool found = !error, said = false;
    for (uint64_t below = UINT64_MAX; !error && found && !said;) {
        below = next_older(disk, &listing, space, below, &found);
        sk_disk_request request = {.op = SK_DISK_OPEN};
        sk_snapshot_name(request.name, "snap", space, below, "snap");
        if (!found || sk_disk_run(disk, &request) < 0) continue;
        uint8_t header[SK_SNAPSHOT_HEADER_SIZE];
        sk_disk_request read = {.op = SK_DISK_READ, .file = request.file, .into = header, .into_size = sizeof header};
        uint32_t crc;
        bool whole =
            sk_disk_run(disk, &read) == sizeof header && sk_snapshot_header_get(header, identity, out, &crc) == 0;
        said = whole && out->space == space && out->position == below;
        (void)run(disk, (sk_disk_request){.op = SK_DISK_CLOSE, .file = request.file});
    }
    sk_buffer_deinit(&listing);
    return error ? error : said ? 0 : SK_ENOENT;
}

void sk_snapshot_delete_older(sk_disk *disk, const sk_snapshot_info *newest)
{
    sk_buffer listing = {0};
    bool found = !run(disk, (sk_disk_request){.op = SK_DISK_LIST, .name = "snap", .listing = &listing});
    for (uint64_t below = newest->position; found;) {
        below = next_older(disk, &listing, newest->space, below, &found);
        sk_disk_request request = {.op = SK_DISK_UNLINK};
        sk_snapshot_name(request.name, "snap", newest->space, below, "snap");
        if (found) (void)run(disk, request);
    }
    sk_buffer_deinit(&listing);
}
