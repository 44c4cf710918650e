#include "site/rules/state/listening.h"

#include "base/numbers.h"
#include "site/series/state/absences.h"
#include "wire/codec.h"

// These decide outcomes.
enum {
    OUTAGES_MAX = 1024, // a period is followed back through so many
    RETURNS_MAX = 256,
    RETURN_SIZE = 8,
    RESTART_MS = 10 * 1000,
    RUN_MIN_MS = 60 * 1000,
    RUNS_ENOUGH = 64,
    CREDIT_MS_MAX = 30 * RUN_MIN_MS, // what brief runs count for beyond this is taken for uptime
    SLACK_MS = 5000,                 // by so much the last return may seem to lie ahead
};

// ---- The row HEARD ----

static sk_value heard_row(const sk_keyspace *keyspace)
{
    sk_value row;
    (void)sk_rule_row_get(keyspace, SK_RULE_ROW(HEARD, .id = 0), &row);
    return row;
}

// Returns 0 beyond the oldest.
static uint64_t return_at(sk_slice returns, size_t index)
{
    return index < returns.size / RETURN_SIZE ? sk_get_u64(returns.data + index * RETURN_SIZE) : 0;
}

// `return_ms` is 0 if there is none to add. The newest comes first.
static void put_heard(sk_rule_editor *editor, uint64_t clock_ms, uint64_t return_ms)
{
    sk_slice old = heard_row(editor->keyspace).bytes;
    uint8_t returns[RETURNS_MAX * RETURN_SIZE];
    size_t added = return_ms ? RETURN_SIZE : 0, kept = (size_t)sk_min(old.size, sizeof returns - added);
    (void)sk_put_u64(returns, return_ms);
    if (kept) memcpy(returns + added, old.data, kept);
    sk_rule_row_put(editor, SK_RULE_ROW(HEARD, .id = 0), sk_slice_make(returns, added + kept), clock_ms);
}

void sk_hearing_note_return(sk_rule_editor *editor, uint64_t wall_ms)
{
    put_heard(editor, heard_row(editor->keyspace).meta, wall_ms);
}

uint64_t sk_hearing_earlier_return_ms(const sk_keyspace *keyspace)
{
    return return_at(heard_row(keyspace).bytes, 1);
}

void sk_hearing_resumes(sk_rule_editor *editor, uint64_t clock_ms)
{
    if (clock_ms > heard_row(editor->keyspace).meta) put_heard(editor, clock_ms, 0);
}

// ---- Runs ----

// The last dark period or brief restart that has ended by then, or zeros. It uses up the `returns` that are later.
static sk_time_period last_outage(const sk_keyspace *keyspace, sk_slice *returns, uint64_t until_ms)
{
    sk_time_period dark;
    if (!sk_time_period_before(sk_time_record(keyspace), SK_PERIOD_DARK, until_ms, &dark)) dark = (sk_time_period){0};
    while (return_at(*returns, 0) > until_ms)
        *returns = sk_slice_make(returns->data + RETURN_SIZE, returns->size - RETURN_SIZE);
    uint64_t back_ms = return_at(*returns, 0);
    if (back_ms <= dark.to_ms + RESTART_MS) return dark;
    // In another space, an outage that the record lacks may have begun right after the return before it.
    uint64_t from_ms = keyspace->is_default ? back_ms : sk_rule_later(return_at(*returns, 1), dark.to_ms);
    return (sk_time_period){sk_min(from_ms, back_ms - RESTART_MS), back_ms};
}

// A device is mostly away together with its gateway, so their absences are not added up.
static uint64_t listened_ms(const sk_listening_question *question, sk_time_period run)
{
    uint64_t away_ms = 0;
    for (size_t i = 0; i < question->link_count; i++)
        away_ms = sk_rule_later(away_ms, sk_absence_ms_within(question->registry, question->links[i], run));
    return sk_minus(run.to_ms - run.from_ms, away_ms);
}

sk_listening sk_listening_of(const sk_keyspace *keyspace, const sk_listening_question *question)
{
    sk_listening sum = {0};
    sk_slice returns = heard_row(keyspace).bytes;
    uint64_t from_ms = question->period.from_ms, to_ms = question->period.to_ms, uptime_ms = 0;
    size_t runs = 0;
    bool are_brief = true;
    for (size_t i = 0; i < OUTAGES_MAX && runs < RUNS_ENOUGH && to_ms > from_ms; i++) {
        sk_time_period dark = last_outage(keyspace, &returns, to_ms + (i ? 0 : SLACK_MS));
        sk_time_period run = {sk_min(sk_rule_later(dark.to_ms, from_ms), to_ms), to_ms};
        sum.first_ms = dark.to_ms > from_ms ? 0 : run.to_ms - run.from_ms;
        uptime_ms += run.to_ms - run.from_ms;
        bool is_between = i && dark.to_ms > from_ms;
        if (is_between) run.to_ms = sk_rule_later(to_ms, run.from_ms + RUN_MIN_MS);
        uint64_t ms = listened_ms(question, run), length_ms = run.to_ms - run.from_ms;
        are_brief &= dark.to_ms > from_ms && length_ms <= sk_rule_later(question->brief_max_ms, RUN_MIN_MS);
        if (!i) sum.back_ms = dark.to_ms;
        sum.total_ms += ms;
        sum.between_ms += is_between ? ms : 0;
        sum.brief_ms += are_brief ? length_ms : 0;
        runs += is_between && ms;
        uptime_ms = sk_rule_later(uptime_ms, sk_minus(sum.total_ms, CREDIT_MS_MAX));
        if (question->uptime_ms_max && uptime_ms >= question->uptime_ms_max) break;
        sum.down_ms += sk_minus(run.from_ms, sk_rule_later(dark.from_ms, from_ms));
        to_ms = dark.from_ms;
    }
    if (runs == RUNS_ENOUGH) sum.total_ms = sum.between_ms = UINT64_MAX;
    return sum;
}

bool sk_listening_awaits_record(const sk_keyspace *keyspace, uint64_t now_ms)
{
    enum { RECORD_MS = 5000 };
    uint64_t back_ms = return_at(heard_row(keyspace).bytes, 0);
    sk_time_period dark;
    return now_ms < back_ms + RECORD_MS && back_ms <= now_ms + SLACK_MS &&
           !sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, sk_minus(back_ms, RESTART_MS), &dark);
}
