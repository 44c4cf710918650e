#include "site/series/state/gap_transfer.h"

#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/mergespace/data.h"
#include "site/series/state/absences.h"
#include "site/series/state/merged_gaps.h"

enum { PAGE_STEPS = 256, MARK_WORK = 64 };

// ---- Out ----

// The beginning of a gap at or after `from`, or INT64_MAX. Moves `from` on, to INT64_MAX if no other gap can follow.
static int64_t step(sk_command_call *call, const sk_series *series, int64_t *from)
{
    int64_t least = *from;
    if (call->keyspace) {
        int64_t time = sk_absence_unread_from(call->keyspace, call->argv[1], least);
        *from = time == INT64_MAX ? time : time + 1;
        call->keyspace->machine.work++;
        return time;
    }
    sk_absence gap = sk_merged_gap_at(series, least, from);
    call->mergespace->machine.work += MARK_WORK;
    return gap.kind && gap.from >= least ? gap.from : INT64_MAX;
}

void sk_call_reply_series_gaps(sk_command_call *call, const sk_series *series)
{
    int64_t from, times[PAGE_STEPS];
    size_t count = 0;
    if (!sk_call_integer_in(call, 3, 0, INT64_MAX, &from)) return;
    if (from < (int64_t)series->horizon) from = (int64_t)series->horizon;
    if (!sk_series_may_have_gaps(series)) from = INT64_MAX;
    for (size_t i = 0; i < PAGE_STEPS && from != INT64_MAX; i++) {
        times[count] = step(call, series, &from);
        count += times[count] != INT64_MAX;
    }
    sk_reply_array(&call->reply, 2);
    sk_reply_integer(&call->reply, from == INT64_MAX ? 0 : from);
    sk_reply_array(&call->reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_integer(&call->reply, times[i]);
}

// ---- In ----

bool sk_gap_import(sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_series_reader reader;
    sk_sample before, after;
    if (time >= SK_TIME_MAX || !sk_series_get(&store, key, &series)) return false;
    sk_series_reader_init(&reader, &series);
    bool has_value = sk_series_last_until(&reader, time, &before);
    bool has_ended = sk_series_first_from(&reader, time + 1, &after);
    keyspace->machine.work += 1 + reader.work / SK_SERIES_WORK_SAMPLES;
    if (!has_value) return false;
    int64_t end = has_ended ? (int64_t)sk_min(after.time, INT64_MAX - 1) : INT64_MAX;
    sk_absence_insert_unread(keyspace, key, (sk_absence){SK_ABSENCE_UNREAD, (int64_t)time, end}, before.time);
    return !has_ended;
}

bool sk_gap_import_mark(const sk_series *series, uint64_t time, sk_sample *mark)
{
    sk_series_reader reader;
    sk_sample before;
    sk_series_reader_init(&reader, series);
    if (time >= SK_TIME_MAX || !sk_series_last_until(&reader, time, &before)) return false;
    time += before.time == time; // a sample with a mark's own time would come after it
    *mark = (sk_sample){time, (double)time};
    return true;
}
