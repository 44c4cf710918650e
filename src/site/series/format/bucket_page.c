#include "site/series/format/bucket_page.h"

#include <math.h>

#include "base/assert.h"
#include "wire/codec.h"

// The numbers are stored. Times are counted from the bucket's beginning.
enum page_column {
    COUNT,
    FLAGS,
    NANS,
    FIRST_TIME,
    LAST_TIME,
    FIRST,
    LAST,
    LEAST,
    GREATEST,
    SUM,
    PAUSE,
    AREA_ROUNDING, // for an even pace: the area's distance from the suggestion, in steps of its last bit
    AREA,
    HEAD,
    TAIL,
    HEAD_TIME,
    TAIL_TIME,
    RISE,
    RISE_IS_GUESS,
    UNKNOWN, // this and the next are of level 6
    END_TIME,
    COLUMNS,
};

enum { ROUNDING_MAX = 1 << 12, FLAG_BITS = 16 };

// The fields of one bucket.
typedef struct page_row {
    double of[COLUMNS];
} page_row;

__attribute__((always_inline)) static inline double suggested_area(const double *of)
{
    double span = of[LAST_TIME] - of[FIRST_TIME];
    if (of[COUNT] < 2) return of[FIRST] * span;
    if (of[FLAGS] != 0) return of[SUM] / of[COUNT] * span;
    return (of[SUM] - of[LAST]) * (span / (of[COUNT] - 1));
}

// From the columns before it.
__attribute__((always_inline)) static inline double suggestion(const double *of, enum page_column column, double width)
{
    switch (column) {
    case LAST_TIME: return of[COUNT] == 1 && of[FLAGS] == 0 ? of[FIRST_TIME] : width - 1;
    case LAST: return of[FIRST];
    case LEAST: return of[FIRST] < of[LAST] ? of[FIRST] : of[LAST];
    case GREATEST: return of[FIRST] > of[LAST] ? of[FIRST] : of[LAST];
    case SUM: return sk_settled(of[FIRST] * of[COUNT]);
    case PAUSE: return of[COUNT] < 2 || of[FLAGS] != 0 ? 0 : (of[LAST_TIME] - of[FIRST_TIME]) / (of[COUNT] - 1);
    case AREA: return sk_double_of(sk_bits_of(sk_settled(suggested_area(of))) + (uint64_t)(int64_t)of[AREA_ROUNDING]);
    case HEAD: return of[FIRST];
    case TAIL: return of[LAST];
    case HEAD_TIME: return of[HEAD] != 0 ? of[FIRST_TIME] : 0;
    case TAIL_TIME: return of[TAIL] != 0 ? of[LAST_TIME] : 0;
    case RISE: return sk_settled(of[TAIL] - of[HEAD]);
    // Most large falls are those of a gauge. The factor is exact, and allows for the rounding of a long sum.
    case RISE_IS_GUESS: return of[RISE] - (of[TAIL] - of[HEAD]) > fabs(of[HEAD]) * 0x1p-20;
    default: return 0;
    }
}

// ---- Encoding ----

static page_row row_of(const sk_rollup *bucket, int64_t from)
{
    page_row fields = {{[COUNT] = (double)bucket->count,
                        [FLAGS] = (double)((uint32_t)bucket->estimated << FLAG_BITS | bucket->missing),
                        [NANS] = (double)bucket->nans,
                        [FIRST_TIME] = (double)(bucket->first.time - from),
                        [LAST_TIME] = (double)(bucket->last.time - from),
                        [FIRST] = bucket->first.value,
                        [LAST] = bucket->last.value,
                        [LEAST] = bucket->min,
                        [GREATEST] = bucket->max,
                        [SUM] = sk_settled(bucket->sum),
                        [PAUSE] = (double)bucket->pause_ms,
                        [AREA] = sk_settled(bucket->area),
                        [HEAD] = bucket->head.value,
                        [TAIL] = bucket->tail.value,
                        [HEAD_TIME] = bucket->head.value != 0 ? (double)(bucket->head.time - from) : 0,
                        [TAIL_TIME] = bucket->tail.value != 0 ? (double)(bucket->tail.time - from) : 0,
                        [RISE] = sk_settled(bucket->rise),
                        [RISE_IS_GUESS] = bucket->rise_is_guess,
                        [UNKNOWN] = (double)bucket->unknown_ms,
                        [END_TIME] = bucket->ends_ms ? (double)(bucket->last.time - from + bucket->ends_ms) : 0}};
    int64_t rounding = (int64_t)(sk_bits_of(fields.of[AREA]) - sk_bits_of(sk_settled(suggested_area(fields.of))));
    if (rounding > -ROUNDING_MAX && rounding < ROUNDING_MAX) fields.of[AREA_ROUNDING] = (double)rounding;
    return fields;
}

void sk_bucket_page_encode(const sk_rollup *buckets, size_t count, uint64_t bucket_ms, sk_buffer *out)
{
    SK_ASSERT(count && count <= SK_PAGE_BUCKETS && sk_is_bucket_width(bucket_ms));
    page_row rows[SK_PAGE_BUCKETS];
    uint8_t places[SK_PAGE_BUCKETS], chunk[SK_CHUNK_SIZE_MAX];
    for (size_t i = 0; i < count; i++) {
        uint64_t number = (uint64_t)buckets[i].first.time / bucket_ms;
        SK_ASSERT(number == (uint64_t)buckets[i].last.time / bucket_ms);
        places[i] = number % SK_PAGE_BUCKETS;
        rows[i] = row_of(&buckets[i], (int64_t)(number * bucket_ms));
        if (rows[i].of[END_TIME] >= (double)bucket_ms) rows[i].of[END_TIME] = 0; // it outlasts the bucket
    }
    sk_buffer columns = {0};
    uint64_t present = 0;
    for (enum page_column column = 0; column < COLUMNS; column++) {
        sk_sample values[SK_PAGE_BUCKETS];
        size_t listed = 0;
        for (size_t i = 0; i < count; i++) {
            double value = rows[i].of[column], suggested = suggestion(rows[i].of, column, (double)bucket_ms);
            if (column == COUNT || sk_bits_of(value) != sk_bits_of(suggested))
                values[listed++] = (sk_sample){places[i], value};
        }
        if (!listed) continue;
        present |= UINT64_C(1) << column;
        sk_write_sized(&columns, sk_slice_make(chunk, sk_chunk_encode(values, listed, true, chunk)));
    }
    sk_write_u8(out, (uint8_t)(count - 1));
    sk_write_varint(out, bucket_ms / 1000);
    sk_write_varint(out, present);
    sk_buffer_append_slice(out, sk_buffer_slice(&columns));
    sk_buffer_deinit(&columns);
}

// ---- Decoding ----

static sk_bucket_page_head read_head(sk_reader *in)
{
    size_t count = (size_t)sk_read_u8(in) + 1;
    uint64_t seconds = sk_read_varint(in);
    if (in->bad || count > SK_PAGE_BUCKETS || seconds > SK_TIME_MAX / 1000 || !sk_is_bucket_width(seconds * 1000))
        return (sk_bucket_page_head){0};
    return (sk_bucket_page_head){count, seconds * 1000};
}

sk_bucket_page_head sk_bucket_page_peek(sk_slice bytes)
{
    sk_reader in = sk_reader_make(bytes);
    return read_head(&in);
}

#define BIT(column) (UINT32_C(1) << (column))

// It goes column by column: all buckets get what is suggested, and then the listed ones their own values. So no branch
// depends on the readings, and a column that the caller does not use costs nothing.
typedef struct page_decoder {
    uint64_t from, bucket_ms;
    sk_slice columns[COLUMNS]; // empty: absent
    bool is_bad;
    sk_rollup *buckets, *end;
    sk_rollup *at[SK_PAGE_BUCKETS]; // by their places
    uint64_t places;                // a bit for each that has a bucket
    // While this is set, the first bucket stands for all, and these are its values.
    bool is_steady;
    sk_sample constants[COLUMNS];
    sk_sample list[SK_CHUNK_SAMPLES_MAX], *list_end; // of the column under way
} page_decoder;

// Lists a column's values, each of which has a bucket. True: some buckets have none, and so take the suggestion.
static bool take_list(page_decoder *self, enum page_column column)
{
    self->list_end = self->list;
    if (!self->columns[column].size) return true;
    if (self->is_steady) self->list[0] = self->constants[column];
    size_t count = self->is_steady ? 1 : sk_chunk_decode(self->columns[column], self->list);
    bool fits = count && self->list[count - 1].time < SK_PAGE_BUCKETS;
    for (size_t i = 0; fits && self->places != UINT64_MAX && i < count; i++)
        fits = self->places >> self->list[i].time & 1;
    if (fits) self->list_end += count;
    else self->is_bad = true;
    return self->list_end - self->list != self->end - self->buckets;
}

static inline uint64_t number_below(page_decoder *self, double number, double end)
{
    if (number >= 0 && number < end) return (uint64_t)(int64_t)number;
    self->is_bad = true;
    return 0;
}

// Negative beyond the end of time, which no valid bucket has.
static inline int64_t time_of(page_decoder *self, const sk_sample *one)
{
    return (int64_t)(self->from + one->time * self->bucket_ms +
                     number_below(self, one->value, (double)(int64_t)self->bucket_ms));
}

static inline double span_of(const sk_rollup *bucket)
{
    return (double)(bucket->last.time - bucket->first.time);
}

// All but the readings. False: the buckets are not valid.
static bool take_counts_and_times(page_decoder *self)
{
    static const sk_rollup blank = {.sum = NAN, .min = NAN, .max = NAN, .area = NAN, .rise = NAN};
    self->places = UINT64_MAX;
    if (take_list(self, COUNT)) return false;
    sk_rollup *next = self->buckets;
    uint64_t places = 0;
    for (const sk_sample *one = self->list; one < self->list_end; one++) {
        *next = blank;
        next->count = number_below(self, one->value, 0x1p53);
        next->first.time = (int64_t)(self->from + one->time * self->bucket_ms);
        next->last.time = (int64_t)((uint64_t)next->first.time + self->bucket_ms - 1);
        self->at[one->time] = next++;
        places |= UINT64_C(1) << one->time;
    }
    self->places = places;
    take_list(self, FLAGS);
    for (const sk_sample *one = self->list; one < self->list_end; one++) {
        uint64_t flags = number_below(self, one->value, 0x1p32);
        self->at[one->time]->missing = (uint16_t)flags;
        self->at[one->time]->estimated = (uint16_t)(flags >> FLAG_BITS);
    }
    take_list(self, NANS);
    for (const sk_sample *one = self->list; one < self->list_end; one++)
        self->at[one->time]->nans = number_below(self, one->value, 0x1p53);
    take_list(self, FIRST_TIME);
    for (const sk_sample *one = self->list; one < self->list_end; one++)
        self->at[one->time]->first.time = time_of(self, one);
    if (take_list(self, LAST_TIME)) {
        for (sk_rollup *bucket = self->buckets; bucket < self->end; bucket++) {
            if (bucket->count == 1 && !bucket->missing) bucket->last.time = bucket->first.time;
        }
    }
    for (const sk_sample *one = self->list; one < self->list_end; one++)
        self->at[one->time]->last.time = time_of(self, one);
    bool suggests = take_list(self, PAUSE);
    for (sk_rollup *bucket = self->buckets; bucket < self->end; bucket++) {
        if (bucket->first.time < 0 || bucket->first.time > bucket->last.time ||
            (bucket->estimated & ~bucket->missing) || sk_rollup_is_empty(bucket))
            return false;
        if (suggests && bucket->count >= 2 && !bucket->missing)
            bucket->pause_ms = (int64_t)(span_of(bucket) / (double)(int64_t)(bucket->count - 1));
    }
    for (const sk_sample *one = self->list; one < self->list_end; one++) {
        sk_rollup *bucket = self->at[one->time];
        bucket->pause_ms = (int64_t)number_below(self, one->value, span_of(bucket) + 1);
    }
    return true;
}

// Whether the column has the same whole number for every place. Such a chunk (samples.h) is known by its bytes: the
// exponent 0, times from 0 in steps of 1, the number, and three columns of zeros.
static bool is_constant(sk_slice chunk, sk_sample *first)
{
    static const uint8_t head[] = {SK_PAGE_BUCKETS - 1, 0, 0, SK_PAGE_BUCKETS - 1, 1, 1}, zeros[] = {0xff, 0xff, 0x03};
    if (chunk.size <= sizeof head || memcmp(chunk.data, head, sizeof head) != 0) return false;
    sk_reader in = sk_reader_make(sk_slice_make(chunk.data + sizeof head, chunk.size - sizeof head));
    *first = (sk_sample){0, (double)(int64_t)sk_unzigzag(sk_read_varint(&in))};
    return !in.bad && sk_reader_left(&in) == sizeof zeros && !memcmp(in.at, zeros, sizeof zeros);
}

// A sensor that is read by the clock gives a full page whose buckets differ only in their readings.
static bool is_steady(page_decoder *self)
{
    static const enum page_column alike[] = {COUNT, FLAGS, NANS, FIRST_TIME, LAST_TIME, PAUSE};
    for (size_t i = 0; i < sizeof alike / sizeof *alike; i++) {
        sk_slice chunk = self->columns[alike[i]];
        if (chunk.size && !is_constant(chunk, &self->constants[alike[i]])) return false;
    }
    return self->from <= SK_TIME_MAX - SK_PAGE_BUCKETS * self->bucket_ms;
}

static void repeat_first_bucket(page_decoder *self)
{
    const sk_rollup first = self->buckets[0];
    const int64_t bucket_ms = (int64_t)self->bucket_ms;
    sk_rollup *bucket = self->buckets + 1;
    for (int place = 1; place < SK_PAGE_BUCKETS; place++, bucket++) {
        memcpy(bucket, self->buckets, sizeof *bucket);
        bucket->first.time = first.first.time + place * bucket_ms;
        bucket->last.time = first.last.time + place * bucket_ms;
        self->at[place] = bucket;
    }
    self->end = bucket;
    self->places = UINT64_MAX;
    self->is_steady = false;
}

// Inlined, so that only what the column's suggestion needs is read. `offset` is that of its field.
__attribute__((always_inline)) static inline void take_readings(page_decoder *self, enum page_column column,
                                                                size_t offset)
{
    if (take_list(self, column)) {
        for (sk_rollup *bucket = self->buckets; bucket < self->end; bucket++) {
            const double of[COLUMNS] = {[COUNT] = (double)(int64_t)bucket->count,
                                        [FIRST] = bucket->first.value,
                                        [LAST] = bucket->last.value,
                                        [HEAD] = bucket->head.value,
                                        [TAIL] = bucket->tail.value};
            memcpy((char *)bucket + offset, &(double){suggestion(of, column, 0)}, sizeof(double));
        }
    }
    for (const sk_sample *one = self->list; one < self->list_end; one++)
        memcpy((char *)self->at[one->time] + offset, &one->value, sizeof(double));
}

static void take_areas(page_decoder *self)
{
    for (sk_rollup *bucket = self->buckets; bucket < self->end; bucket++) {
        const double of[COLUMNS] = {[COUNT] = (double)(int64_t)bucket->count,
                                    [FLAGS] = bucket->missing,
                                    [LAST_TIME] = span_of(bucket),
                                    [FIRST] = bucket->first.value,
                                    [LAST] = bucket->last.value,
                                    [SUM] = bucket->sum};
        bucket->area = suggestion(of, AREA, 0);
    }
    take_list(self, AREA_ROUNDING);
    for (const sk_sample *one = self->list; one < self->list_end; one++) {
        double *area = &self->at[one->time]->area;
        if (fabs(one->value) < ROUNDING_MAX) *area = sk_double_of(sk_bits_of(*area) + (uint64_t)(int64_t)one->value);
        else self->is_bad = true;
    }
    take_list(self, AREA);
    for (const sk_sample *one = self->list; one < self->list_end; one++) self->at[one->time]->area = one->value;
}

static void take_rises(page_decoder *self)
{
    take_readings(self, HEAD, offsetof(sk_rollup, head.value));
    take_readings(self, TAIL, offsetof(sk_rollup, tail.value));
    take_readings(self, RISE, offsetof(sk_rollup, rise));
    for (sk_rollup *bucket = self->buckets; bucket < self->end; bucket++) {
        const double of[COLUMNS] = {[HEAD] = bucket->head.value, [TAIL] = bucket->tail.value, [RISE] = bucket->rise};
        bucket->rise_is_guess = suggestion(of, RISE_IS_GUESS, 0) != 0;
        if (of[HEAD] != 0 && of[TAIL] != 0)
            bucket->head.time = bucket->first.time, bucket->tail.time = bucket->last.time;
        else self->is_bad |= of[HEAD] != of[TAIL];
    }
    for (enum page_column column = HEAD_TIME; column <= TAIL_TIME; column++) {
        take_list(self, column);
        for (const sk_sample *one = self->list; one < self->list_end; one++) {
            sk_rollup *bucket = self->at[one->time];
            (column == HEAD_TIME ? &bucket->head : &bucket->tail)->time = time_of(self, one);
            self->is_bad |= bucket->head.value == 0 || !sk_rollup_is_valid(bucket);
        }
    }
    take_list(self, RISE_IS_GUESS);
    for (const sk_sample *one = self->list; one < self->list_end; one++)
        self->at[one->time]->rise_is_guess = one->value != 0;
}

static void take_ends(page_decoder *self)
{
    take_list(self, UNKNOWN);
    for (const sk_sample *one = self->list; one < self->list_end; one++) {
        sk_rollup *bucket = self->at[one->time];
        bucket->unknown_ms = (int64_t)number_below(self, one->value, span_of(bucket) + 1);
    }
    take_list(self, END_TIME);
    for (const sk_sample *one = self->list; one < self->list_end; one++) {
        sk_rollup *bucket = self->at[one->time];
        int64_t end = time_of(self, one);
        if (end > bucket->last.time) bucket->ends_ms = end - bucket->last.time;
        else self->is_bad = true;
    }
}

static bool take_buckets(page_decoder *self, size_t count, unsigned used)
{
    self->is_bad = false;
    self->is_steady = count == SK_PAGE_BUCKETS && is_steady(self);
    self->end = self->buckets + (self->is_steady ? 1 : count);
    if (!take_counts_and_times(self)) return false;
    if (self->is_steady) repeat_first_bucket(self);
    take_ends(self);
    take_readings(self, FIRST, offsetof(sk_rollup, first.value));
    take_readings(self, LAST, offsetof(sk_rollup, last.value));
    if (used & SK_ROLLUP_MIN) take_readings(self, LEAST, offsetof(sk_rollup, min));
    if (used & SK_ROLLUP_MAX) take_readings(self, GREATEST, offsetof(sk_rollup, max));
    if (used & (SK_ROLLUP_SUM | SK_ROLLUP_MEAN | SK_ROLLUP_AREA)) take_readings(self, SUM, offsetof(sk_rollup, sum));
    if (used & SK_ROLLUP_AREA) take_areas(self);
    if (used & SK_ROLLUP_RISE) take_rises(self);
    return !self->is_bad;
}

bool sk_bucket_page_decode(sk_slice bytes, uint64_t from, unsigned unused, sk_bucket_page *out)
{
    page_decoder self;
    sk_reader in = sk_reader_make(bytes);
    sk_bucket_page_head head = read_head(&in);
    uint64_t present = sk_read_varint(&in);
    out->count = 0;
    if (!head.count || from > SK_TIME_MAX || from % (head.bucket_ms * SK_PAGE_BUCKETS) || present >> COLUMNS)
        return false;
    for (enum page_column column = 0; column < COLUMNS; column++) {
        self.columns[column] = present & BIT(column) ? sk_read_sized(&in) : (sk_slice){0};
        if ((present & BIT(column)) && !self.columns[column].size) return false;
    }
    self.from = from;
    self.bucket_ms = head.bucket_ms;
    self.buckets = out->buckets;
    if (!sk_reader_done(&in) || !take_buckets(&self, head.count, ~unused)) return false;
    out->from = from;
    out->bucket_ms = head.bucket_ms;
    out->count = head.count;
    return true;
}

size_t sk_buckets_find(const sk_rollup *buckets, size_t count, uint64_t time)
{
    size_t low = 0;
    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if ((uint64_t)buckets[middle].last.time < time) low = middle + 1;
        else count = middle;
    }
    return low;
}
