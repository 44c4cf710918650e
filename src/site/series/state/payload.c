#include "site/series/state/payload.h"

#include "rdb/read.h"
#include "rdb/write.h"
#include "redis/part.h"
#include "site/series/state/absences.h"
#include "site/series/state/record.h"
#include "wire/codec.h"

enum { FOOTER_VERSION = 9, CHUNK_WORK = 8 };

bool sk_request_uses_series(const sk_request *request)
{
    const sk_command *row = request->command;
    size_t at = !strcmp(row->name, "iftoken") ? SK_FENCED_AT : 0;
    if (at) row = sk_command_find_fenced(request->argc, request->argv);
    if (!row || sk_command_part(row) == SK_PART_series) return row != NULL;
    return !strcmp(row->name, "restore") && sk_is_series_payload(request->argv[at + 3]);
}

bool sk_series_del_gives_up(size_t argc, const sk_slice *argv)
{
    return (argc == 5 || argc == 6) && sk_slice_equal_nocase(argv[4], argc == 5 ? "raw" : "buckets");
}

bool sk_series_del_keeps(size_t argc, const sk_slice *argv)
{
    return argc == 5 && sk_slice_equal_nocase(argv[4], "trash");
}

static void dump_entry(sk_slice key, const sk_value *value, sk_buffer *out)
{
    sk_write_sized(out, key);
    sk_write_sized(out, value->bytes);
}

// Without the time of the last write and the nesting, which mean nothing to another space's clock and links.
static void dump_head(sk_slice key, sk_slice stored, sk_buffer *out)
{
    sk_series series;
    sk_sample tail[SK_TAIL_MAX];
    uint8_t head[SK_SERIES_HEAD_SIZE_MAX];
    if (sk_series_head_read(stored, &series) && (series.written_ms || series.nesting || series.had_other_nesting)) {
        series.written_ms = series.nesting = series.had_other_nesting = 0;
        stored = sk_slice_make(head, sk_series_head_put(head, &series, tail, sk_series_tail(&series, tail)));
    }
    dump_entry(key, &(sk_value){.bytes = stored}, out);
}

static void dump_run(const sk_branch *series, sk_stub stub, sk_buffer *out)
{
    sk_slice key;
    sk_value value;
    for (sk_slice run = sk_stub_run(series, &stub); sk_run_next(&run, &key, &value);) dump_entry(key, &value, out);
}

uint32_t sk_series_dump(const sk_keyspace *keyspace, sk_slice key, const sk_branch *series, sk_buffer *out)
{
    sk_buffer_clear(out);
    sk_write_u8(out, SK_PAYLOAD_SERIES);
    sk_write_u8(out, series->form == SK_SERIES_DUE);
    for (uint32_t tree = 0; tree < SK_SERIES_TREES; tree++) {
        sk_tree_cursor cursor;
        sk_slice name;
        sk_write_varint(out, tree == SK_SERIES_CHUNKS ? sk_collection_count(series) : series->tree[tree].count);
        sk_tree_seek_at(&cursor, &series->tree[tree], 0);
        for (sk_value value; sk_tree_next(&cursor, &name, &value); sk_keyspace_pace(keyspace, 1)) {
            if (sk_is_stub(&value)) dump_run(series, sk_stub_of(name, &value), out);
            else if (tree == SK_SERIES_PARTS && name.data[0] == SK_PART_HEAD) dump_head(name, value.bytes, out);
            else dump_entry(name, &value, out);
        }
    }
    sk_slice gaps = sk_absence_unread_row(keyspace, key);
    if (gaps.size) sk_write_sized(out, gaps);
    sk_rdb_write_footer(out, FOOTER_VERSION);
    return FOOTER_VERSION;
}

bool sk_series_dump_without_gaps(sk_slice dump, sk_buffer *out)
{
    sk_rdb_reader reader = {0};
    sk_reader *in = &reader.in;
    if (sk_rdb_open_payload(&reader, dump) != SK_RDB_OK) return false;
    (void)sk_read_u16(in); // the type, and whether it is due
    for (uint32_t tree = 0; tree < SK_SERIES_TREES; tree++) {
        for (uint64_t left = sk_read_varint(in); left && !in->bad; left--) {
            (void)sk_read_sized(in);
            (void)sk_read_sized(in);
        }
    }
    if (in->bad || !sk_reader_left(in)) return false;
    sk_buffer_append(out, dump.data, (size_t)(in->at - dump.data));
    sk_rdb_write_footer(out, FOOTER_VERSION);
    return true;
}

sk_branch *sk_series_undump(sk_keyspace *keyspace, sk_slice body, sk_slice *gaps)
{
    sk_reader in = sk_reader_make(body);
    sk_branch *series = sk_branch_open(SK_SERIES_TREES, keyspace->garbage);
    series->form = sk_read_u8(&in) ? SK_SERIES_DUE : 0;
    for (uint32_t tree = 0; tree < SK_SERIES_TREES; tree++) {
        for (uint64_t left = sk_read_varint(&in); left && !in.bad; left--) {
            sk_slice key = sk_read_sized(&in);
            sk_value value = {.bytes = sk_read_sized(&in)};
            if (!sk_series_valid(tree, key, &value) || !sk_collection_put(series, tree, key, value)) in.bad = true;
            keyspace->machine.work += CHUNK_WORK;
            sk_keyspace_pace(keyspace, CHUNK_WORK);
        }
    }
    bool has_gaps = sk_reader_left(&in);
    *gaps = has_gaps ? sk_read_sized(&in) : (sk_slice){0};
    if (has_gaps && !sk_absence_is_unread_row(*gaps)) in.bad = true;
    if (sk_reader_done(&in) && sk_series_is_whole(series)) return series;
    sk_branch_release(series);
    return NULL;
}
