#include "node/engine/preview.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/engine/log_room.h"
#include "node/history/history.h"
#include "redis/keyspace/image.h"

struct sk_preview {
    sk_engine *engine;
    sk_snapshot_info info;
    sk_snapshot_parser *parser;  // NULL: parsing has ended
    sk_machine_restore *restore; // names the runs, and is thrown away; NULL: there are no stubs
    uint64_t offset, chunks;
    bool has_shed;
};

static int on_chunk(void *context, sk_slice bytes)
{
    sk_preview *preview = context;
    sk_machine *machine = preview->engine->space.machine;
    if (++preview->chunks == 2 && sk_keyspace_image_has_stubs(bytes))
        preview->restore = machine->ops->restore_open(machine);
    if (!preview->restore) return 0;
    preview->engine->history->noting_needs = true;
    int error = machine->ops->restore_add(preview->restore, bytes);
    preview->engine->history->noting_needs = false;
    return error;
}

sk_preview *sk_preview_open(sk_engine *engine, const sk_snapshot_info *info)
{
    sk_history *history = engine->history;
    if (!history || !history->fits) return NULL;
    uint64_t room = sk_free_disk_bytes(engine->all);
    if (room >= info->size || room + history->files.bytes < info->size) return NULL;
    sk_preview *preview = sk_alloc_zeroed(sizeof *preview);
    *preview = (sk_preview){.engine = engine, .info = *info};
    preview->parser = sk_snapshot_parser_open(&engine->env->identity, info, on_chunk, preview);
    sk_history_clear_names(&history->files);
    return preview;
}

static void end_restore(sk_preview *preview)
{
    if (preview->restore) preview->engine->space.machine->ops->restore_abort(preview->restore);
    preview->restore = NULL;
}

void sk_preview_close(sk_preview *preview)
{
    if (!preview) return;
    if (preview->parser) sk_snapshot_parser_abort(preview->parser);
    end_restore(preview);
    sk_exchange_end(&preview->engine->history->exchange); // forgets the runs that were found missing
    sk_free(preview);
}

uint64_t sk_preview_offset(const sk_preview *preview)
{
    return preview->offset;
}

int sk_preview_add(sk_preview *preview, sk_slice bytes)
{
    if (!preview->parser || bytes.size > preview->info.size - preview->offset) return SK_ECORRUPT;
    preview->offset += bytes.size;
    int error = sk_snapshot_parser_add(preview->parser, bytes);
    if (error || preview->offset < preview->info.size) return error;
    error = sk_snapshot_parser_finish(preview->parser);
    preview->parser = NULL;
    end_restore(preview);
    return error;
}

int sk_preview_make_room(sk_preview *preview)
{
    SK_ASSERT(!preview->parser);
    sk_history *history = preview->engine->history;
    const sk_history_files *files = &history->files;
    if (files->unlinking || history->compactor.active || sk_pager_holds_back(&history->pager)) return SK_EAGAIN;
    if (preview->has_shed) return files->changed && files->count ? SK_EAGAIN : 0;
    uint64_t room = sk_free_disk_bytes(preview->engine->all);
    if (room >= preview->info.size) return 0;
    if (sk_compactor_room_after_shedding(files, room) < preview->info.size) return SK_ENOSPC;
    preview->has_shed = sk_history_make_way(history, preview->info.position);
    return preview->has_shed ? SK_EAGAIN : SK_ENOSPC;
}
