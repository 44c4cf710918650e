#include "redis/series/batch.h"

enum { FLAG_LABELS_IN_KEY = 1 };

void sk_batch_begin(sk_buffer *out, const sk_batch_head *head)
{
    sk_write_u8(out, head->labels_in_key ? FLAG_LABELS_IN_KEY : 0);
    sk_write_varint(out, head->retention_ms);
    sk_write_sized(out, head->labels);
}

void sk_batch_add(sk_buffer *out, uint64_t before, sk_sample sample)
{
    sk_write_varint(out, sk_zigzag(sample.time - before));
    sk_write_u64(out, sk_bits_of(sample.value));
}

bool sk_batch_open(sk_batch *batch, sk_slice bytes)
{
    *batch = (sk_batch){.rest = sk_reader_make(bytes)};
    uint8_t flags = sk_read_u8(&batch->rest);
    batch->head.labels_in_key = flags & FLAG_LABELS_IN_KEY;
    batch->head.retention_ms = sk_read_varint(&batch->rest);
    batch->head.labels = sk_read_sized(&batch->rest);
    sk_reader all = batch->rest;
    for (uint64_t time = 0; sk_reader_left(&all); all.at += 8, batch->count++) {
        time += sk_unzigzag(sk_read_varint(&all));
        if (time > SK_TIME_MAX || sk_reader_left(&all) < 8) return false;
    }
    return sk_reader_done(&all) && flags <= FLAG_LABELS_IN_KEY && batch->head.retention_ms <= SK_TIME_MAX;
}

bool sk_batch_next(sk_batch *batch, sk_sample *out)
{
    if (!sk_reader_left(&batch->rest)) return false;
    out->time = batch->time += sk_unzigzag(sk_read_varint(&batch->rest));
    out->value = sk_double_of(sk_read_u64(&batch->rest));
    if (out->time > SK_TIME_MAX) batch->rest.bad = true;
    return !batch->rest.bad;
}

size_t sk_batches_samples(size_t argc, const sk_slice *argv)
{
    enum { SAMPLE_SIZE_MAX = SK_VARINT_SIZE_MAX + 8 };
    size_t count = 0;
    for (size_t i = 2; i < argc && count <= SK_INGEST_SAMPLES; i += 2) {
        sk_batch batch = {.count = argv[i].size / SAMPLE_SIZE_MAX};
        if (batch.count <= SK_INGEST_SAMPLES) sk_batch_open(&batch, argv[i]);
        count += batch.count ? batch.count : 1;
    }
    return count;
}
