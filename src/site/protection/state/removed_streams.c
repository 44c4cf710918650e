#include "site/protection/state/removed_streams.h"

#include "base/numbers.h"
#include "redis/keyspace/collection.h"
#include "redis/keyspace/trash.h"
#include "site/protection/state/owned.h"
#include "site/rules/state/track.h"
#include "site/uplinks/state/table.h"
#include "wire/codec.h"

enum { PIECE_BYTES = 64 * 1024 }; // decides outcomes

typedef struct kept_stream {
    uint64_t deletion;
    sk_slice key;
    bool was_adopted;
    sk_stream_head head;
    uint64_t pieces, bytes;
    sk_slice uplinks; // each uplink's name and last confirmed ID
} kept_stream;

static sk_slice piece_name(sk_buffer *out, sk_slice key, uint64_t number)
{
    sk_buffer_clear(out);
    sk_write_sized(out, key);
    sk_buffer_append_slice(out, sk_time_key((uint8_t[SK_TIME_KEY_SIZE]){0}, number));
    return sk_buffer_slice(out);
}

static void write_id(sk_buffer *out, sk_stream_id id)
{
    sk_write_varint(out, id.ms);
    sk_write_varint(out, id.sequence);
}

static sk_stream_id read_id(sk_reader *in)
{
    uint64_t ms = sk_read_varint(in);
    return (sk_stream_id){ms, sk_read_varint(in)};
}

// ---- Keeping ----

static void put_piece(sk_keyspace *keyspace, kept_stream *kept, sk_buffer *rows)
{
    sk_buffer name = {0};
    sk_trash_put(keyspace, &(sk_trash_item){kept->deletion, SK_ITEM_PIECE, piece_name(&name, kept->key, kept->pieces++),
                                            .bytes = sk_buffer_slice(rows)});
    keyspace->machine.work += rows->size / SK_WORK_BYTES;
    sk_buffer_clear(rows);
    sk_buffer_deinit(&name);
}

// Pieces make room in the order of their numbers, so a pending entry goes before its consumer, and that before its group.
static void keep_rows(sk_keyspace *keyspace, kept_stream *kept, const sk_branch *stream)
{
    static const uint8_t trees[] = {SK_STREAM_ENTRIES, SK_STREAM_PENDING, SK_STREAM_CONSUMERS, SK_STREAM_GROUPS};
    sk_buffer rows = {0};
    for (size_t i = 0; i < sizeof trees; i++) {
        sk_tree_cursor cursor;
        sk_slice name;
        sk_tree_seek_at(&cursor, &stream->tree[trees[i]], 0);
        for (sk_value row; sk_tree_next(&cursor, &name, &row);) {
            sk_write_u8(&rows, trees[i]);
            sk_write_sized(&rows, name);
            sk_write_sized(&rows, row.bytes);
            if (rows.size >= PIECE_BYTES) put_piece(keyspace, kept, &rows);
        }
    }
    if (rows.size) put_piece(keyspace, kept, &rows);
    sk_buffer_deinit(&rows);
}

void sk_stream_keep(sk_keyspace *keyspace, sk_slice key, const sk_branch *stream)
{
    kept_stream kept = {sk_deletion_join(keyspace, SK_BY_REMOVAL, SK_ITEM_STREAM, key), key,
                        .head = sk_stream_get_head(stream)};
    keep_rows(keyspace, &kept, stream);
    sk_buffer note = {0};
    sk_write_u8(&note, sk_site_stream_is_adopted(keyspace, key));
    write_id(&note, kept.head.last);
    write_id(&note, kept.head.deleted_max);
    sk_write_varint(&note, kept.head.added);
    sk_write_varint(&note, kept.pieces);
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!sk_uplink_reads(&uplink, key)) continue;
        sk_write_sized(&note, sk_uplink_name(&uplink));
        write_id(&note, uplink.last);
    }
    sk_trash_put(keyspace, &(sk_trash_item){kept.deletion, SK_ITEM_STREAM, key, .bytes = sk_buffer_slice(&note)});
    sk_buffer_deinit(&note);
}

// ---- Bringing back ----

static kept_stream read_kept(const sk_keyspace *keyspace, uint64_t deletion, sk_slice key, sk_slice note)
{
    sk_reader in = sk_reader_make(note);
    kept_stream kept = {deletion, key, .was_adopted = sk_read_u8(&in)};
    kept.head.last = read_id(&in);
    kept.head.deleted_max = read_id(&in);
    kept.head.added = sk_read_varint(&in);
    kept.pieces = sk_read_varint(&in);
    kept.uplinks = sk_read_bytes(&in, sk_reader_left(&in));
    sk_buffer name = {0};
    sk_trash_item piece;
    for (uint64_t i = kept.pieces; i > 0; i--) {
        if (!sk_trash_get(keyspace, deletion, SK_ITEM_PIECE, piece_name(&name, key, i - 1), &piece)) break;
        kept.bytes += piece.bytes.size;
    }
    sk_buffer_deinit(&name);
    return kept;
}

static const char *find_obstacle(const sk_keyspace *keyspace, const kept_stream *kept)
{
    sk_value present;
    if (sk_keyspace_is_locked(keyspace, kept->key)) return "a transaction has locked it: try again";
    if (!sk_trash_can_return(keyspace, (sk_trash_cost){.memory = kept->bytes}))
        return "the space has no room for it: raise its memory-max";
    if (!sk_keyspace_look(keyspace, kept->key, &present)) return NULL;
    if ((present.tag & SK_TYPE_MASK) != SK_TYPE_STREAM) return "its key has another type now: rename or delete that";
    bool overlaps = sk_stream_entries(sk_value_branch(&present), SK_STREAM_ID_MIN, kept->head.last).count;
    return overlaps ? "its key has older entries now: rename or delete that stream" : NULL;
}

static void put_rows(sk_branch *stream, sk_slice rows, bool with_groups)
{
    for (sk_reader in = sk_reader_make(rows); sk_reader_left(&in) && !in.bad;) {
        sk_value row = {.tag = sk_read_u8(&in)};
        sk_slice name = sk_read_sized(&in);
        row.bytes = sk_read_sized(&in);
        if (in.bad || row.tag >= SK_STREAM_OWNED || !sk_stream_valid(row.tag, name, &row)) continue;
        if (row.tag != SK_STREAM_ENTRIES && !with_groups) continue;
        sk_collection_put(stream, row.tag, name, row);
        sk_stream_index(stream, name, &row);
    }
}

static sk_stream_id later(sk_stream_id one, sk_stream_id other)
{
    return sk_stream_id_less(one, other) ? other : one;
}

// Groups that were made meanwhile take the place of the old ones, and go on behind the old entries.
static void merge(sk_keyspace *keyspace, const kept_stream *kept)
{
    sk_buffer name = {0};
    sk_branch *stream = sk_collection_begin(keyspace, kept->key, SK_TYPE_STREAM);
    uint64_t groups = stream->tree[SK_STREAM_GROUPS].count, number = kept->pieces;
    for (uint64_t i = 0; i < groups; i++) {
        sk_stream_group group = sk_stream_group_at(stream, i);
        sk_buffer_set(&name, group.name);
        sk_stream_put_group(
            stream, &(sk_stream_group){sk_buffer_slice(&name), later(group.last, kept->head.last), SK_STREAM_UNKNOWN});
    }
    sk_trash_item piece;
    for (; number &&
           sk_trash_get(keyspace, kept->deletion, SK_ITEM_PIECE, piece_name(&name, kept->key, number - 1), &piece);
         number--)
        put_rows(stream, piece.bytes, !groups);
    sk_stream_head head = sk_stream_get_head(stream);
    sk_stream_put_head(stream, &(sk_stream_head){later(head.last, kept->head.last),
                                                 later(head.deleted_max, kept->head.deleted_max),
                                                 head.added + kept->head.added});
    sk_collection_end(keyspace);
    for (; number < kept->pieces; number++)
        sk_trash_remove(keyspace, kept->deletion, SK_ITEM_PIECE, piece_name(&name, kept->key, number), false);
    keyspace->machine.work += kept->bytes / SK_WORK_BYTES;
    sk_buffer_deinit(&name);
}

static void move_rules(sk_keyspace *keyspace, const kept_stream *kept)
{
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (!rule.of_stream || !sk_slice_equal(kept->key, rule.texts[SK_RULE_SOURCE])) continue;
        sk_rule_cursor cursor = sk_rule_cursor_get(keyspace, rule.id);
        sk_rule_cursor_put(&(sk_rule_editor){.keyspace = keyspace}, rule.id,
                           (sk_rule_cursor){later(cursor.last, kept->head.last), cursor.read + kept->head.added});
    }
}

// An uplink that has confirmed nothing since resumes where it was, so its unsent entries no longer count as lost.
static void move_uplinks(sk_keyspace *keyspace, const kept_stream *kept)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!sk_uplink_reads(&uplink, kept->key) || !sk_stream_id_less(uplink.last, kept->head.last)) continue;
        uplink.last = kept->head.last;
        for (sk_reader in = sk_reader_make(kept->uplinks); sk_reader_left(&in) && !in.bad;) {
            bool is_own = sk_slice_equal(sk_read_sized(&in), sk_uplink_name(&uplink));
            sk_stream_id last = read_id(&in);
            if (is_own) uplink.last = last;
        }
        const sk_branch *stream = sk_uplink_stream_of(keyspace, &uplink);
        uint64_t old = sk_stream_entries(stream, SK_STREAM_ID_MIN, kept->head.last).count;
        uplink.lost =
            sk_minus(uplink.lost, sk_minus(old, sk_stream_entries(stream, SK_STREAM_ID_MIN, uplink.last).count));
        uplink.serial++;
        sk_uplink_put(keyspace, &uplink);
    }
}

size_t sk_streams_bring_back(sk_command_call *call, uint64_t deletion)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_buffer key = {0}, note = {0};
    size_t skipped = 0;
    for (sk_trash_item item; sk_trash_at(keyspace, deletion, SK_ITEM_STREAM, skipped, &item);) {
        sk_buffer_set(&key, item.name);
        sk_buffer_set(&note, item.bytes);
        kept_stream kept = read_kept(keyspace, deletion, sk_buffer_slice(&key), sk_buffer_slice(&note));
        const char *obstacle = find_obstacle(keyspace, &kept);
        if (obstacle) {
            sk_reply_array(&call->reply, 2);
            sk_reply_bulk(&call->reply, kept.key);
            sk_reply_text(&call->reply, obstacle);
            skipped++;
            continue;
        }
        merge(keyspace, &kept);
        move_rules(keyspace, &kept);
        move_uplinks(keyspace, &kept);
        if (kept.was_adopted && sk_keyspace_is_protected(keyspace)) sk_site_stream_adopt(keyspace, kept.key);
        sk_trash_remove(keyspace, deletion, SK_ITEM_STREAM, kept.key, false);
    }
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&note);
    return skipped;
}
