#include "node/lineage/format.h"

enum { TWO_VARINTS = 2 * SK_VARINT_SIZE_MAX };

_Static_assert(11 + SK_RUNS_MAX * TWO_VARINTS + SK_NODES_MAX * (9 + TWO_VARINTS) + SK_REPLACED_MAX * 9 +
                       SK_ANCESTORS_MAX * (26 + SK_FORK_SPACES_MAX * (4 + TWO_VARINTS)) <=
                   SK_HELLO_LINEAGE_MAX,
               "it fits into a hello");

void sk_lineage_record_write(const sk_lineage_record *record, sk_buffer *out)
{
    sk_write_u64(out, record->mark);
    sk_write_u8(out, record->is_copy);
    sk_write_u8(out, record->is_replaced);
    sk_runs_write(&record->runs, out);
    sk_sightings_write(&record->sightings, out);
    sk_successor_write(&record->successor, out);
    sk_write_varint(out, record->unordered.term);
    sk_write_varint(out, record->unordered.position);
    if (record->loss_boot || record->damage_boot) sk_write_varint(out, record->loss_boot);
    if (record->damage_boot) sk_write_varint(out, record->damage_boot);
}

void sk_lineage_record_read(sk_slice bytes, sk_lineage_record *out)
{
    sk_reader reader = sk_reader_make(bytes);
    *out = (sk_lineage_record){.mark = sk_read_u64(&reader)};
    out->is_copy = sk_read_u8(&reader) != 0;
    out->is_replaced = sk_read_u8(&reader) != 0;
    if (!sk_runs_read(&out->runs, &reader) || !sk_sightings_read(&out->sightings, &reader) ||
        !sk_successor_read(&out->successor, &reader)) {
        *out = (sk_lineage_record){0};
        return;
    }
    out->unordered.term = sk_read_varint(&reader);
    out->unordered.position = sk_read_varint(&reader);
    out->loss_boot = sk_read_varint(&reader);
    out->damage_boot = sk_read_varint(&reader);
}

void sk_lineage_hello_write(const sk_lineage_hello *hello, sk_buffer *out)
{
    sk_write_u8(out, hello->acts);
    sk_write_u8(out, hello->knows_successor);
    sk_runs_write(&hello->runs, out);
    sk_sightings_write(&hello->sightings, out);
    sk_replaced_write(&hello->replaced, out);
    sk_ancestry_write(&hello->ancestry, out);
    if (hello->is_ahead) sk_write_u8(out, true);
}

void sk_lineage_hello_read(sk_slice bytes, sk_lineage_hello *out)
{
    sk_reader reader = sk_reader_make(bytes);
    *out = (sk_lineage_hello){.acts = sk_read_u8(&reader) != 0};
    out->knows_successor = sk_read_u8(&reader) != 0;
    if (!sk_runs_read(&out->runs, &reader) || !sk_sightings_read(&out->sightings, &reader) ||
        !sk_replaced_read(&out->replaced, &reader) || !sk_ancestry_read(&out->ancestry, &reader))
        *out = (sk_lineage_hello){0};
    else out->is_ahead = sk_read_u8(&reader) != 0;
}
