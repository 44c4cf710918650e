#include "site/series/format/deleted_periods.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/numbers.h"
#include "base/words.h"
#include "resp/number.h"
#include "site/series/format/samples.h"

static bool read_period(sk_slice text, sk_deleted_period *out)
{
    sk_slice first;
    int64_t from, to;
    if (!sk_text_next(&text, '-', &first) || !sk_number_parse(first, &from) || !sk_number_parse(text, &to))
        return false;
    *out = (sk_deleted_period){(uint64_t)from, (uint64_t)to};
    return from >= 0 && from <= to && out->to <= SK_TIME_MAX;
}

bool sk_deleted_periods_read(sk_slice text, sk_deleted_periods *out)
{
    out->count = 0;
    if (!text.size || sk_text_is_among(text, "0 " SK_DELETED_IGNORE)) return true;
    size_t count = 0;
    for (sk_slice one; sk_text_next(&text, ',', &one); count++) {
        if (count == SK_DELETED_PERIODS_MAX || !read_period(one, &out->list[count])) return false;
        if (count && out->list[count].from <= out->list[count - 1].to) return false;
    }
    out->count = count;
    return true;
}

bool sk_deleted_periods_are_valid(sk_slice text)
{
    return sk_deleted_periods_read(text, &(sk_deleted_periods){0});
}

void sk_deleted_periods_write(sk_buffer *out, const sk_deleted_periods *periods)
{
    for (size_t i = 0; i < periods->count; i++)
        sk_buffer_printf(out, "%s%" PRIu64 "-%" PRIu64, i ? "," : "", periods->list[i].from, periods->list[i].to);
}

static void join_nearest(sk_deleted_periods *periods)
{
    sk_deleted_period *list = periods->list;
    size_t best = 0;
    for (size_t i = 1; i + 1 < periods->count; i++) {
        if (list[i + 1].from - list[i].to < list[best + 1].from - list[best].to) best = i;
    }
    list[best].to = list[best + 1].to;
    memmove(list + best + 1, list + best + 2, (--periods->count - best - 1) * sizeof *list);
}

void sk_deleted_periods_add(sk_deleted_periods *periods, sk_deleted_period period)
{
    SK_ASSERT(period.from <= period.to && periods->count <= SK_DELETED_PERIODS_MAX);
    sk_deleted_period *list = periods->list;
    size_t first = 0;
    while (first < periods->count && list[first].to < period.from) first++;
    size_t end = first;
    for (; end < periods->count && list[end].from <= period.to; end++) {
        if (list[end].from < period.from) period.from = list[end].from;
        if (list[end].to > period.to) period.to = list[end].to;
    }
    memmove(list + first + 1, list + end, (periods->count - end) * sizeof *list);
    list[first] = period;
    periods->count = periods->count + 1 - (end - first);
    if (periods->count > SK_DELETED_PERIODS_MAX) join_nearest(periods);
}

void sk_deleted_periods_remove(sk_deleted_periods *periods, sk_deleted_period period)
{
    SK_ASSERT(period.from <= period.to);
    sk_deleted_periods before = *periods;
    periods->count = 0;
    for (const sk_deleted_period *one = before.list; one < before.list + before.count; one++) {
        if (one->from < period.from)
            sk_deleted_periods_add(periods, (sk_deleted_period){one->from, sk_min(one->to, period.from - 1)});
        if (one->to > period.to)
            sk_deleted_periods_add(periods,
                                   (sk_deleted_period){one->from > period.to ? one->from : period.to + 1, one->to});
    }
}
