#include "node/backup/export.h"

#include <inttypes.h>
#include "base/assert.h"
#include "base/numbers.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/engine/risk.h"
#include "node/engine/snapshot_job.h"
#include "node/members/wall.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/image.h"

enum { PIECE_BYTES = 128 * 1024 };

// After damage the file `spaces` may know more than what is left of the system space.
static const sk_catalogue *newest_catalogue(const sk_spaces *spaces)
{
    const sk_catalogue *applied = sk_catalogue_machine_get(spaces->list[SK_SPACE_SYSTEM]->machine, NULL);
    return spaces->cache.known.version > applied->version ? &spaces->cache.known : applied;
}

static void write_cluster(const sk_spaces *spaces, sk_buffer *out)
{
    const sk_space *system = spaces->list[SK_SPACE_SYSTEM];
    const sk_catalogue *newest = newest_catalogue(spaces);
    sk_buffer catalogue = {0};
    sk_catalogue_encode(newest, &catalogue);
    sk_buffer_append(out, system->env->identity.cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_write_u32(out, system->env->identity.node);
    sk_write_u64(out, sk_wall_look(system->members).now_ms);
    sk_write_sized(out, sk_buffer_slice(&catalogue));
    sk_member_table members = system->members->table;
    uint64_t founding = system->protocol->status(system->replica).founding;
    if (founding && newest->level >= SK_LEVEL_6) members.founding = founding; // a successor names its parent by it
    sk_member_table_write(&members, out);
    sk_buffer_append_slice(out, sk_buffer_slice(&spaces->cache.users));
    sk_buffer_deinit(&catalogue);
}

void sk_export_begin(sk_export *backup, sk_spaces *spaces, sk_backup_choice choice, sk_buffer *out)
{
    sk_export_end(backup);
    backup->spaces = spaces;
    sk_buffer record = {0};
    write_cluster(spaces, &record);
    sk_backup_append(out, &backup->chain, SK_BACKUP_CLUSTER, sk_buffer_slice(&record));
    for (size_t i = 0; i < spaces->count; i++) {
        sk_space *space = spaces->list[i];
        // A dropped space closes only when the disk has the new catalogue.
        if (space->closing || sk_catalogue_has_dropped(newest_catalogue(spaces), space->id)) continue;
        if (!sk_backup_includes(choice, sk_slice_text(space->name))) continue;
        sk_engine *engine = sk_engine_of(space);
        engine->exported = space->machine->ops->image_open(space->machine);
        engine->exported_risk = space->status.leader && sk_risk_hurry(engine, space->applied) ? space->applied : 0;
        if (engine->history) sk_keyspace_image_read_ahead(engine->exported);
        sk_buffer_clear(&record);
        sk_write_varint(&record, space->id);
        sk_write_varint(&record, space->applied);
        sk_write_varint(&record, space->applied_epoch);
        sk_snapshot_head_write_portable(space, &record);
        sk_write_sized(&backup->heads, sk_buffer_slice(&record));
    }
    sk_buffer_deinit(&record);
}

void sk_export_keep_stubs(sk_export *backup)
{
    for (size_t i = 0; i < backup->spaces->count; i++) {
        sk_engine *engine = sk_engine_of(backup->spaces->list[i]);
        if (engine->exported && engine->history) sk_keyspace_image_keep_stubs(engine->exported);
    }
}

static void close_image(sk_space *space)
{
    sk_engine *engine = sk_engine_of(space);
    if (!engine->exported) return;
    space->machine->ops->image_close(engine->exported);
    engine->exported = NULL;
    sk_space_touch(space); // it has memory to give back
}

static void next_space(sk_export *backup, sk_buffer *out)
{
    sk_reader heads = sk_reader_make(sk_buffer_slice(&backup->heads));
    sk_slice record = sk_read_sized(&heads);
    sk_reader fields = sk_reader_make(record);
    backup->space = (uint32_t)sk_read_varint(&fields);
    backup->in_space = true;
    sk_backup_append(out, &backup->chain, SK_BACKUP_SPACE, record);
    sk_buffer_consume(&backup->heads, backup->heads.size - sk_reader_left(&heads));
}

static void describe_damage(const sk_space *space, const sk_flash_failures *failures, sk_buffer *out)
{
    enum { KEY_SHOWN = 200 };
    sk_slice key = sk_keyspace_image_damaged_key(sk_engine_of(space)->exported);
    sk_buffer_clear(out);
    sk_buffer_printf(out, "DAMAGED the samples from %" PRIu64 " to %" PRIu64 " of '", failures->first, failures->last);
    sk_buffer_append_slice(out, sk_buffer_slice(&space->prefix));
    for (size_t i = 0; i < sk_min(key.size, KEY_SHOWN); i++)
        sk_buffer_append_byte(out, key.data[i] < ' ' || key.data[i] == 0x7f ? '?' : key.data[i]);
    sk_buffer_printf(out,
                     "' in space '%s' cannot be read from this node's history: ask another node, or try again. If "
                     "there is none, --partial saves the rest, and TS.DEL removes that period",
                     space->name);
}

static int next_piece(sk_export *backup, sk_buffer *out)
{
    sk_space *space = sk_spaces_find(backup->spaces, backup->space);
    if (!space || !sk_engine_of(space)->exported) return SK_ENOENT;
    // Without a leader that could take for ever, and a backup is wanted most then.
    if (space->status.leader && sk_is_at_risk(space, sk_engine_of(space)->exported_risk)) return SK_EAGAIN;
    sk_buffer piece = {0};
    const sk_flash *flash = sk_engine_of(space)->history ? sk_keyspace_of(space->machine)->flash : NULL;
    uint64_t failures = sk_flash_failure_count(flash);
    backup->in_space = space->machine->ops->image_next(sk_engine_of(space)->exported, &piece, PIECE_BYTES);
    bool is_damaged = failures != sk_flash_failure_count(flash);
    backup->lacks_history |= is_damaged;
    int result = is_damaged && !backup->may_lack_history ? SK_EIO : flash && !piece.size ? SK_EAGAIN : 1;
    if (result == SK_EIO) describe_damage(space, &flash->failures, out);
    if (result == 1) sk_backup_append(out, &backup->chain, SK_BACKUP_IMAGE, sk_buffer_slice(&piece));
    sk_buffer_deinit(&piece);
    if (!backup->in_space) close_image(space);
    return result;
}

int sk_export_next(sk_export *backup, sk_buffer *out)
{
    SK_ASSERT(backup->spaces);
    if (backup->in_space) return next_piece(backup, out);
    if (backup->heads.size) next_space(backup, out);
    else sk_backup_append(out, &backup->chain, SK_BACKUP_END, (sk_slice){0});
    return backup->in_space;
}

void sk_export_end(sk_export *backup)
{
    for (size_t i = 0; backup->spaces && i < backup->spaces->count; i++) close_image(backup->spaces->list[i]);
    sk_buffer_deinit(&backup->heads);
    *backup = (sk_export){0};
}
