#include "site/series/state/record.h"

#include "base/assert.h"
#include "base/hash.h"
#include "data/tree_spread.h"
#include "site/series/format/account.h"
#include "site/series/format/batch.h"
#include "site/series/format/description.h"
#include "site/series/format/labels.h"
#include "wire/codec.h"
#include "redis/keyspace/collection.h"
#include "site/series/state/resolutions.h"

enum {
    FLAG_NESTING = 128,
    HAD_OTHER_NESTING = SK_BATCH_NESTING_MAX + 1, // in the nesting's byte
    FLAG_ENDS = 64,
    FLAG_TIER = 32,
    FLAG_SPARES = 16,
    FLAG_UNCOMPRESSED = 8,
    FLAG_DUPLICATES = 7
};

// ---- The head ----

size_t sk_series_head_put(uint8_t out[SK_SERIES_HEAD_SIZE_MAX], const sk_series *series, const sk_sample *tail,
                          size_t count)
{
    const sk_series_settings *settings = &series->settings;
    const uint64_t numbers[] = {
        settings->retention_ms, settings->chunk_size, settings->ignore_ms, sk_bits_of(settings->ignore_difference),
        series->horizon,        series->stored,       series->sealed_end};
    uint8_t *at = out + 1 + SK_SAMPLE_SIZE;
    out[0] = (uint8_t)(settings->duplicates | (settings->uncompressed ? FLAG_UNCOMPRESSED : 0));
    if (settings->is_tier) out[0] |= FLAG_TIER; // only from level 4 on
    sk_sample_put(out + 1, series->newest);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        if (numbers[i]) at = sk_put_varint(at, numbers[i]);
        else *at++ = 0;
    }
    if (series->spared_ms) { // only from level 4 on
        out[0] |= FLAG_SPARES;
        at = sk_put_varint(sk_put_varint(at, series->spared_ms), series->spared_until);
    }
    if (series->written_ms) { // only from level 5 on
        out[0] |= FLAG_ENDS;
        at = sk_put_varint(at, series->written_ms);
    }
    if (series->nesting || series->had_other_nesting) { // only from level 6 on
        out[0] |= FLAG_NESTING;
        *at++ = series->nesting | (series->had_other_nesting ? HAD_OTHER_NESTING : 0);
    }
    sk_samples_put(at, tail, count);
    return (size_t)(at - out) + count * SK_SAMPLE_SIZE;
}

// Most of a head's numbers are 0, and each write reads it twice.
static inline uint64_t read_number(sk_reader *in)
{
    return sk_reader_left(in) && !in->bad && *in->at < 0x80 ? *in->at++ : sk_read_varint(in);
}

bool sk_series_head_read(sk_slice head, sk_series *out)
{
    if (head.size < 1 + SK_SAMPLE_SIZE) return false;
    sk_series_settings *settings = &out->settings;
    sk_reader in = sk_reader_make(sk_slice_make(head.data + 1 + SK_SAMPLE_SIZE, head.size - 1 - SK_SAMPLE_SIZE));
    settings->duplicates = head.data[0] & FLAG_DUPLICATES;
    settings->uncompressed = head.data[0] & FLAG_UNCOMPRESSED;
    settings->is_tier = head.data[0] & FLAG_TIER;
    out->newest = sk_sample_get(head.data + 1);
    settings->retention_ms = read_number(&in);
    settings->chunk_size = read_number(&in);
    settings->ignore_ms = read_number(&in);
    settings->ignore_difference = sk_double_of(read_number(&in));
    out->horizon = read_number(&in);
    out->stored = read_number(&in);
    out->sealed_end = read_number(&in);
    out->spared_ms = head.data[0] & FLAG_SPARES ? read_number(&in) : 0;
    out->spared_until = head.data[0] & FLAG_SPARES ? read_number(&in) : 0;
    out->written_ms = head.data[0] & FLAG_ENDS ? read_number(&in) : 0;
    uint8_t nesting = head.data[0] & FLAG_NESTING ? sk_read_u8(&in) : 0;
    out->nesting = nesting & SK_BATCH_NESTING_MAX;
    out->had_other_nesting = nesting & HAD_OTHER_NESTING;
    out->tail = sk_slice_make(in.at, sk_reader_left(&in));
    out->filled = out->stored && out->newest.time >= out->horizon;
    if ((head.data[0] & FLAG_SPARES) && !out->spared_ms) return false;
    if ((head.data[0] & FLAG_ENDS) && (!out->written_ms || out->written_ms > SK_TIME_MAX / 2)) return false;
    if ((head.data[0] & FLAG_NESTING) && !nesting) return false;
    return !in.bad && settings->duplicates < SK_DUPLICATES_KINDS;
}

size_t sk_series_tail(const sk_series *series, sk_sample *out)
{
    size_t count = series->tail.size / SK_SAMPLE_SIZE;
    sk_samples_get(series->tail.data, out, count);
    return count;
}

// ---- Chunks ----

size_t sk_series_load(const sk_series *series, uint64_t time, bool back, sk_sample *block, uint64_t *work)
{
    if (back && series->tail.size && sk_sample_get(series->tail.data).time <= time)
        return sk_series_tail(series, block);
    size_t count = back || time < series->sealed_end ? sk_chunks_load(series->branch, time, back, block) : 0;
    return count || back || series->newest.time < time ? count : sk_series_tail(series, block);
}

uint64_t sk_series_skip_chunks(const sk_series *series, uint64_t *from, uint64_t to)
{
    return series->load == sk_series_load ? sk_chunks_skip(series->branch, from, to) : 0;
}

// ---- Parts ----

sk_slice sk_series_part(const sk_branch *branch, enum sk_series_part part)
{
    sk_value value;
    uint8_t key = (uint8_t)part;
    return sk_tree_get(&branch->tree[SK_SERIES_PARTS], sk_slice_make(&key, 1), &value) ? value.bytes : (sk_slice){0};
}

void sk_series_put_part(sk_branch *branch, enum sk_series_part part, sk_slice bytes)
{
    uint8_t key = (uint8_t)part;
    if (bytes.size) sk_collection_put(branch, SK_SERIES_PARTS, sk_slice_make(&key, 1), (sk_value){.bytes = bytes});
    else sk_collection_remove(branch, SK_SERIES_PARTS, sk_slice_make(&key, 1));
}

// Returns the head.
static sk_slice view_parts(const sk_branch *branch, sk_series *out)
{
    sk_slice parts[SK_PARTS];
    for (size_t i = 0; i < SK_PARTS; i++) parts[i] = (sk_slice){0};
    sk_tree_spread(&branch->tree[SK_SERIES_PARTS], parts, SK_PARTS);
    out->labels = parts[SK_PART_LABELS];
    out->description = parts[SK_PART_DESCRIPTION];
    out->rules = parts[SK_PART_RULES];
    out->resolutions = parts[SK_PART_RESOLUTIONS];
    out->source = parts[SK_PART_SOURCE];
    return parts[SK_PART_HEAD];
}

void sk_series_view(const sk_branch *branch, sk_series *out)
{
    *out = (sk_series){.load = sk_series_load, .branch = branch};
    sk_series_head_read(view_parts(branch, out), out);
}

uint64_t sk_series_newest_time(const sk_branch *series)
{
    sk_slice key;
    sk_value head;
    bool has_head = sk_tree_at(&series->tree[SK_SERIES_PARTS], 0, &key, &head);
    SK_ASSERT(has_head && head.bytes.size > SK_SAMPLE_SIZE);
    return sk_sample_get(head.bytes.data + 1).time;
}

// What was not read again is what a fresh view has.
static void verify_view(const sk_series *series)
{
#ifdef SK_VERIFY
    sk_series fresh;
    uint8_t one[SK_SERIES_HEAD_SIZE_MAX], other[SK_SERIES_HEAD_SIZE_MAX];
    sk_series_view(series->branch, &fresh);
    size_t size = sk_series_head_put(one, series, NULL, 0);
    SK_ASSERT(size == sk_series_head_put(other, &fresh, NULL, 0) && !memcmp(one, other, size));
    SK_ASSERT(series->filled == fresh.filled && series->spared_until == fresh.spared_until);
    SK_ASSERT(series->tail.data == fresh.tail.data && series->tail.size == fresh.tail.size);
#endif
}

void sk_series_store_head(sk_branch *branch, sk_series *series, const sk_sample *tail, size_t count)
{
    uint8_t bytes[SK_SERIES_HEAD_SIZE_MAX];
    sk_slice key = sk_slice_make(&(uint8_t){SK_PART_HEAD}, 1);
    sk_slice head = sk_slice_make(bytes, sk_series_head_put(bytes, series, tail, count));
    sk_tree *parts = &branch->tree[SK_SERIES_PARTS];
    sk_tree_place place;
    sk_value old;
    bool found = sk_tree_look_at(parts, 0, &place, &old);
    SK_ASSERT(found && series->branch == branch);
    uint64_t of_key = sk_hash64(0, key.data, key.size); // as in sk_element_hash
    branch->content += sk_hash64(of_key, head.data, head.size) - sk_hash64(of_key, old.bytes.data, old.bytes.size);
    sk_tree_put_growing(parts, &place, key, old.bytes, head);
    head = view_parts(branch, series);
    series->tail = sk_slice_make(head.data + head.size - count * SK_SAMPLE_SIZE, count * SK_SAMPLE_SIZE);
    series->filled = series->stored && series->newest.time >= series->horizon;
    if (!series->spared_ms) series->spared_until = 0;
    verify_view(series);
}

bool sk_downsampling_next(sk_slice *rules, sk_downsampling *out)
{
    if (!rules->size) return false;
    sk_reader in = sk_reader_make(*rules);
    *out = (sk_downsampling){.destination = sk_read_sized(&in)};
    uint8_t aggregator = sk_read_u8(&in);
    sk_aggregate *part = &out->part;
    uint64_t *const numbers[] = {&out->duration, &out->alignment, &out->stale.from,  &out->stale.end, &out->reached,
                                 &part->count,   &part->nans,     &part->first.time, &part->last.time};
    double *const sums[] = {&part->first.value, &part->last.value, &part->sum,     &part->min,
                            &part->max,         &part->shifted,    &part->squares, &part->area};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) *numbers[i] = sk_read_varint(&in);
    for (size_t i = 0; part->count && i < sizeof sums / sizeof sums[0]; i++) *sums[i] = sk_double_of(sk_read_u64(&in));
    if (in.bad || aggregator >= SK_AGGREGATORS || !out->duration || out->duration > SK_TIME_MAX) return false;
    out->aggregator = aggregator;
    *rules = sk_slice_make(in.at, sk_reader_left(&in));
    return true;
}

void sk_downsampling_write(sk_buffer *rules, const sk_downsampling *rule)
{
    const sk_aggregate *part = &rule->part;
    const uint64_t numbers[] = {rule->duration, rule->alignment, rule->stale.from, rule->stale.end, rule->reached,
                                part->count,    part->nans,      part->first.time, part->last.time};
    const double sums[] = {part->first.value, part->last.value, part->sum,     part->min,
                           part->max,         part->shifted,    part->squares, part->area};
    sk_write_sized(rules, rule->destination);
    sk_write_u8(rules, (uint8_t)rule->aggregator);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) sk_write_varint(rules, numbers[i]);
    for (size_t i = 0; part->count && i < sizeof sums / sizeof sums[0]; i++)
        sk_write_u64(rules, sk_bits_of(sk_settled(sums[i])));
}

bool sk_downsampling_find(const sk_series *source, sk_slice destination, sk_downsampling *out)
{
    for (sk_slice rules = source->rules; sk_downsampling_next(&rules, out);) {
        if (sk_slice_equal(out->destination, destination)) return true;
    }
    return false;
}

// ---- Checks ----

static bool valid_head(sk_slice head)
{
    sk_series series;
    sk_sample tail[SK_TAIL_MAX];
    if (!sk_series_head_read(head, &series) || series.tail.size % SK_SAMPLE_SIZE) return false;
    if (series.tail.size >= sizeof tail || series.newest.time > SK_TIME_MAX) return false;
    uint64_t least = series.sealed_end;
    for (size_t i = 0, count = sk_series_tail(&series, tail); i < count; i++) {
        if (tail[i].time < least || tail[i].time > series.newest.time) return false;
        least = tail[i].time + 1;
    }
    if (series.tail.size && least != series.newest.time + 1) return false;
    return (series.settings.retention_ms | series.settings.chunk_size | series.settings.ignore_ms | series.horizon) <=
           SK_TIME_MAX;
}

static bool valid_rules(sk_slice rules)
{
    sk_downsampling rule;
    for (size_t count = 0; count < SK_DOWNSAMPLINGS_MAX && sk_downsampling_next(&rules, &rule);) count++;
    return !rules.size;
}

static bool valid_page(uint64_t key, sk_slice bytes)
{
    sk_bucket_page page;
    return sk_lane_key(sk_lane_of(key), sk_lane_time(key)) == key &&
           sk_bucket_page_decode(bytes, sk_lane_time(key), 0, &page);
}

bool sk_series_valid(uint32_t tree, sk_slice key, const sk_value *value)
{
    sk_sample block[SK_CHUNK_SAMPLES_MAX];
    if (value->meta || value->tag || !value->bytes.size || key.size != (tree == SK_SERIES_CHUNKS ? 8 : 1)) return false;
    if (tree == SK_SERIES_CHUNKS && sk_lane_of(sk_time_of_key(key.data)))
        return valid_page(sk_time_of_key(key.data), value->bytes);
    if (tree == SK_SERIES_CHUNKS)
        return sk_chunk_decode(value->bytes, block) && block[0].time == sk_time_of_key(key.data);
    switch (key.data[0]) {
    case SK_PART_HEAD: return valid_head(value->bytes);
    case SK_PART_LABELS: return !sk_labels_check(value->bytes);
    case SK_PART_RESOLUTIONS: return sk_resolutions_read(value->bytes, &(sk_resolutions){0});
    case SK_PART_SPLIT: return true; // a malformed one is ignored
    case SK_PART_MAKER: return sk_account_is_valid_maker(value->bytes);
    case SK_PART_RULES: return valid_rules(value->bytes);
    case SK_PART_DESCRIPTION: return sk_description_is_valid(value->bytes);
    default: return key.data[0] == SK_PART_SOURCE;
    }
}

static bool pages_have_resolutions(const sk_series *series)
{
    const sk_tree *tree = &series->branch->tree[SK_SERIES_CHUNKS];
    sk_resolutions all;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_resolutions_read(series->resolutions, &all);
    sk_tree_seek_at(&cursor, tree, sk_chunks_entries(tree));
    for (sk_value value; sk_tree_next(&cursor, &key, &value);) {
        const sk_resolution *one = all.list;
        while (one < all.list + all.count && one->lane != sk_lane_of(sk_time_of_key(key.data))) one++;
        if (one == all.list + all.count) return false;
        if (!sk_is_stub(&value) && sk_bucket_page_peek(value.bytes).bucket_ms != one->bucket_ms) return false;
    }
    return true;
}

bool sk_series_is_whole(const sk_branch *branch)
{
    sk_series series;
    sk_tree_cursor cursor;
    sk_series_view(branch, &series);
    uint64_t end = 0, count = series.tail.size / SK_SAMPLE_SIZE;
    sk_tree_seek_at(&cursor, &branch->tree[SK_SERIES_CHUNKS], 0);
    sk_slice key;
    for (sk_value chunk; sk_chunks_next(&cursor, &key, &chunk);) {
        sk_chunk_head head = sk_chunks_head(key, &chunk);
        if (head.first < end) return false;
        end = head.last + 1;
        count += head.count;
    }
    if (!pages_have_resolutions(&series)) return false;
    if (count && !series.tail.size && series.newest.time + 1 != end) return false;
    return sk_series_part(branch, SK_PART_HEAD).size && count == series.stored && end == series.sealed_end;
}
