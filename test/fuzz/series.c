// What series read from outside: chunks, pages, batches, labels in keys, filters, values and DUMP's payload. The same bytes are
// also taken as samples, which must come back from their chunk bit for bit.
#include "base/assert.h"
#include "rdb/write.h"
#include "redis/keyspace/data.h"
#include "site/series/format/batch.h"
#include "site/series/format/calibration_text.h"
#include "site/series/format/description.h"
#include "site/series/format/labels.h"
#include "site/series/state/payload.h"
#include "site/series/format/text.h"
#include "test/support/fuzz.h"
#include "site/series/state/resolutions.h"

static size_t round_trip(const sk_sample *samples, size_t count, uint8_t chunk[SK_CHUNK_SIZE_MAX])
{
    sk_sample again[SK_CHUNK_SAMPLES_MAX];
    size_t size = sk_chunk_encode(samples, count, true, chunk);
    SK_ASSERT(sk_chunk_decode(sk_slice_make(chunk, size), again) == count);
    for (size_t i = 0; i < count; i++)
        SK_ASSERT(again[i].time == samples[i].time && sk_bits_of(again[i].value) == sk_bits_of(samples[i].value));
    return size;
}

// A page that decodes encodes to one with as many buckets, which can all be merged.
static void as_page(sk_slice input)
{
    static sk_bucket_page page;
    sk_buffer again = {0};
    sk_rollup all = {0};
    if (!sk_bucket_page_decode(input, 0, 0, &page)) return;
    for (size_t i = 0; i < page.count; i++) sk_rollup_merge(&all, &page.buckets[i]);
    sk_bucket_page_encode(page.buckets, page.count, page.bucket_ms, &again);
    SK_ASSERT(sk_bucket_page_decode(sk_buffer_slice(&again), 0, 0, &page) &&
              page.count == sk_bucket_page_peek(input).count);
    sk_buffer_deinit(&again);
}

static void as_chunk(sk_slice input)
{
    sk_sample samples[SK_CHUNK_SAMPLES_MAX];
    uint8_t chunk[SK_CHUNK_SIZE_MAX];
    size_t count = sk_chunk_decode(input, samples);
    if (!count) return;
    sk_chunk_head head = sk_chunk_peek(input);
    SK_ASSERT(head.count == count && head.first == samples[0].time && head.last == samples[count - 1].time);
    round_trip(samples, count, chunk);
}

// The chunk is then damaged, which reaches deeper into the decoder than random bytes do.
static void as_samples(sk_slice input)
{
    sk_sample samples[SK_CHUNK_SAMPLES_MAX];
    uint8_t chunk[SK_CHUNK_SIZE_MAX];
    size_t count = 0;
    sk_reader in = sk_reader_make(input);
    for (uint64_t time = 0; count < SK_CHUNK_SAMPLES_MAX && sk_reader_left(&in); count++) {
        uint8_t kind = sk_read_u8(&in);
        time += 1 + (kind & 1 ? sk_read_u64(&in) >> 10 : kind >> 4);
        samples[count] = (sk_sample){time, kind & 2 ? sk_double_of(sk_read_u64(&in)) : sk_read_u16(&in) / 100.0};
    }
    if (!count) return;
    size_t size = round_trip(samples, count, chunk);
    chunk[(input.size * 31 + input.data[0]) % size] ^= input.data[input.size - 1];
    as_chunk(sk_slice_make(chunk, size));
}

static void as_text(sk_slice input)
{
    char text[SK_SAMPLE_TEXT_MAX];
    double value, again;
    sk_buffer labels = {0};
    sk_filter filter;
    if (!sk_sample_parse(input, &value)) value = input.size < 8 ? 0 : sk_settled(sk_double_of(sk_get_u64(input.data)));
    size_t size = sk_sample_format(text, value);
    SK_ASSERT(sk_sample_parse(sk_slice_make(text, size), &again) && sk_bits_of(again) == sk_bits_of(value));
    if (sk_labels_of_key(input, &labels)) sk_labels_check(sk_buffer_slice(&labels));
    if (!sk_filter_parse(&filter, 1, &input)) sk_filter_matches(&filter, sk_buffer_slice(&labels));
    sk_buffer_deinit(&labels);
    for (enum sk_description_field field = SK_FIELD_FALLS; field <= SK_FIELD_EXCHANGES; field++)
        (void)sk_description_check(field, input);
}

static void as_description(sk_slice input)
{
    (void)sk_calibration_is_range(input);
    SK_ASSERT(!sk_calibration_is_scale(input) || sk_calibration_is_offset(input));
    if (!sk_description_is_valid(input)) return;
    sk_description description = sk_description_of(input);
    sk_buffer stored = {0};
    sk_description_write(&stored, &description);
    SK_ASSERT(stored.size <= input.size && sk_description_hold_ms(&description) >= 0);
    (void)sk_description_take_word(&stored, sk_description_get(&description, SK_FIELD_TITLE), &(double){0});
    SK_ASSERT(sk_description_is_valid(sk_buffer_slice(&stored)));
    sk_buffer_deinit(&stored);
}

static void as_payload(sk_slice input)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_branch *series = sk_series_undump((sk_keyspace *)(void *)machine, input, &(sk_slice){0});
    if (series) sk_branch_release(series);
    machine->ops->close(machine);
    sk_buffer dump = {0}, older = {0};
    sk_write_u8(&dump, SK_PAYLOAD_SERIES);
    sk_buffer_append_slice(&dump, input);
    sk_rdb_write_footer(&dump, 9);
    if (sk_series_dump_without_gaps(sk_buffer_slice(&dump), &older)) SK_ASSERT(older.size < dump.size);
    sk_buffer_deinit(&dump);
    sk_buffer_deinit(&older);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice input = sk_slice_make(data, size);
    as_chunk(input);
    as_page(input);
    sk_resolutions_read(input, &(sk_resolutions){0});
    as_description(input);
    as_samples(input);
    as_text(input);
    as_payload(input);
    sk_batch_open(&(sk_batch){0}, input);
    return 0;
}
