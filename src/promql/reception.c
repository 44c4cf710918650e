#include "promql/reception.h"

#include "base/wall_apart.h"

static void raise_to(int64_t *time, int64_t least)
{
    if (*time < least) *time = least;
}

static void lower_to(int64_t *time, int64_t most)
{
    if (*time > most) *time = most;
}

static int64_t after(int64_t time, int64_t ms)
{
    return time > INT64_MAX - ms ? INT64_MAX : time + ms;
}

sk_reception sk_reception_clear(void)
{
    sk_reception reception = {.end = INT64_MAX, .doubted = INT64_MIN, .affected = INT64_MIN};
    for (size_t kind = 0; kind < SK_ABSENCE_KINDS; kind++) reception.since[kind] = INT64_MIN;
    return reception;
}

void sk_reception_add(sk_reception *reception, enum sk_absence_kind kind, int64_t from, bool lasts)
{
    raise_to(lasts ? &reception->since[kind] : &reception->doubted, from);
    if (lasts && kind == SK_ABSENCE_DARK) from = after(from, SK_WALL_APART_MS);
    raise_to(&reception->affected, lasts && kind == SK_ABSENCE_LEFT ? INT64_MAX : from);
}

void sk_reception_add_period(sk_reception *reception, sk_absence absence, int64_t time)
{
    bool lasts = time < absence.end && absence.kind != SK_ABSENCE_PATCHY;
    int64_t from = absence.kind == SK_ABSENCE_PATCHY ? absence.end - 1 : absence.from;
    if (!lasts && absence.kind == SK_ABSENCE_DARK) {
        from = after(from, SK_WALL_APART_MS);
        lower_to(&from, absence.end - 1);
    }
    sk_reception_add(reception, absence.kind, from, lasts);
}

void sk_reception_limit(sk_reception *reception, int64_t end)
{
    lower_to(&reception->end, end);
}

int64_t sk_goodbye_patience_ms(int64_t declared_ms)
{
    return declared_ms != SK_HOLD_CHANGE && declared_ms > SK_GOODBYE_PATIENCE_MS ? declared_ms : SK_GOODBYE_PATIENCE_MS;
}

sk_value_span sk_reception_cut(const sk_reception *reception, int64_t declared_ms, int64_t time, sk_held held)
{
    sk_value_span span = {after(time, held.sure_ms), after(time, held.held_ms), SK_ABSENCE_NONE, false};
    if (time > reception->affected) return span;
    for (enum sk_absence_kind kind = SK_ABSENCE_LEFT; kind < SK_ABSENCE_KINDS; kind++) {
        int64_t end = reception->since[kind];
        if (kind == SK_ABSENCE_DARK && end != INT64_MIN && end < time && time <= after(end, SK_WALL_APART_MS))
            end = after(time, 1);
        if (end == INT64_MIN || (end < time && kind != SK_ABSENCE_LEFT)) continue;
        // A connection may have been too short for the registry to note it.
        if (end < time) end = after(time, sk_goodbye_patience_ms(declared_ms));
        if (declared_ms == SK_HOLD_OBSERVED && kind != SK_ABSENCE_REMOVED) raise_to(&end, span.sure_end);
        lower_to(&span.held_end, end);
        if (span.absence != SK_ABSENCE_REMOVED) span.absence = kind;
    }
    span.is_resumed = time <= reception->doubted && declared_ms != SK_HOLD_OBSERVED;
    lower_to(&span.sure_end, span.is_resumed ? time : span.held_end);
    return span;
}
