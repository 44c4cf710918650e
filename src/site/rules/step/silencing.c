#include "site/rules/step/silencing.h"

#include "base/level.h"
#include "base/numbers.h"

enum {
    RECHECK_MS = 15 * 60 * 1000, // A coverage that may change is checked this often. Each check costs a write.
    BURST_MS = 60 * 1000,        // samples that are so far off the clock do not merely jitter
    CHAINED_MAX = 16,            // An episode that spans more consecutive silences than this is announced.
};

static sk_silence_moment moment_of(const sk_rule_step *step)
{
    const sk_eval_setup *setup = step->run->setup;
    bool is_sure = (!setup->knows_time || setup->knows_time(setup->owner)) && sk_site_time_is_sure(step->run->keyspace);
    return (sk_silence_moment){setup->context.clock_ms, is_sure ? sk_minus(step->now_ms, setup->context.lead_ms) : 0};
}

static sk_coverage coverage_at(const sk_rule_step *step, const sk_alarm *alarm, sk_silence_moment moment)
{
    sk_coverage coverage =
        sk_coverage_of(step->run->keyspace, step->rule, alarm, moment, step->run->setup->context.level);
    step->run->keyspace->machine.work += coverage.work;
    return coverage;
}

sk_coverage sk_alarm_coverage(const sk_rule_step *step, const sk_alarm *alarm)
{
    return coverage_at(step, alarm, moment_of(step));
}

static bool has_own_shelf(const sk_alarm *alarm)
{
    return alarm->shelved_until && !(alarm->flags & SK_ALARM_COVERED);
}

static void cover(const sk_rule_step *step, sk_alarm *alarm, const sk_coverage *coverage)
{
    bool is_new = !alarm->shelved_until, is_shelf = coverage->silence.kind != SK_SILENCE_QUIET;
    alarm->shelved_until = coverage->until_ms;
    alarm->check_at =
        coverage->may_change && (alarm->flags & SK_ALARM_ACTIVE) ? moment_of(step).clock_ms + RECHECK_MS : 0;
    alarm->flags |= SK_ALARM_COVERED;
    if (is_shelf) alarm->flags &= ~(uint64_t)SK_ALARM_ROUTINE;
    // An acknowledgement keeps its user and comment, unless it has been told and the shelf is the later act.
    if ((alarm->flags & SK_ALARM_UNTOLD_ACK) ||
        (alarm->flags & (SK_ALARM_ACKNOWLEDGED | SK_ALARM_POSTPONED)) == SK_ALARM_ACKNOWLEDGED)
        return;
    if (is_new) alarm->acted = step->now_ms;
    sk_buffer_set(&alarm->user, coverage->silence.user);
    sk_buffer_set(&alarm->comment, coverage->silence.comment);
}

bool sk_alarm_ask_silences(const sk_rule_step *step, sk_alarm *alarm)
{
    if (has_own_shelf(alarm) && alarm->shelved_until > moment_of(step).clock_ms) return false;
    sk_coverage coverage = sk_alarm_coverage(step, alarm);
    bool is_quiet = coverage.silence.kind == SK_SILENCE_QUIET;
    // A quiet time has nothing to keep back of an alarm that is over, or acknowledged for good.
    bool is_settled =
        (alarm->flags & SK_ALARM_ACKNOWLEDGED) && !(alarm->flags & (SK_ALARM_UNANNOUNCED | SK_ALARM_POSTPONED));
    if (coverage.until_ms && (!is_quiet || ((alarm->flags & SK_ALARM_ACTIVE) && !is_settled))) {
        cover(step, alarm, &coverage);
        return is_quiet;
    }
    if (alarm->shelved_until) alarm->check_at = 0;
    alarm->shelved_until = 0;
    alarm->flags &= ~(uint64_t)(SK_ALARM_COVERED | SK_ALARM_ROUTINE);
    return false;
}

bool sk_alarm_goes_by_readings(const sk_rule_step *step, const sk_alarm *alarm)
{
    bool judges_readings = step->rule->watches == SK_RULE_SERIES ||
                           (step->rule->watches == SK_RULE_QUERY && step->run->setup->context.level >= SK_LEVEL_6);
    return judges_readings && alarm->cause == SK_ALARM_VALUE;
}

// A device whose clock is merely wrong sends its samples as fast as time passes, so its episode takes as long to arrive
// as it has lasted.
static bool was_buffered(const sk_rule_step *step, const sk_alarm *alarm, uint64_t end_ms)
{
    uint64_t lasted_ms = sk_minus(end_ms, alarm->since),
             taken_ms = sk_minus(moment_of(step).clock_ms, alarm->changed_at);
    if (lasted_ms > taken_ms + BURST_MS) return true;
    bool has_begun_late = alarm->since + taken_ms + BURST_MS < step->now_ms;
    return has_begun_late && (lasted_ms > 2 * taken_ms || taken_ms > lasted_ms + BURST_MS);
}

// A gateway may deliver last night's trouble in the middle of today's defrosting.
bool sk_alarm_has_escaped(const sk_rule_step *step, const sk_alarm *alarm, uint64_t end_ms)
{
    sk_silence_moment now = moment_of(step);
    if (alarm->shelved_until <= now.clock_ms && !coverage_at(step, alarm, now).until_ms) return true;
    if (has_own_shelf(alarm) || !sk_alarm_goes_by_readings(step, alarm) || !was_buffered(step, alarm, end_ms))
        return false;
    uint64_t time_ms = alarm->since;
    for (size_t i = 0; time_ms < sk_min(end_ms, step->now_ms); i++) {
        sk_silence_moment then = {sk_minus(now.clock_ms, step->now_ms - time_ms), now.wall_ms ? time_ms : 0};
        uint64_t until_ms = i < CHAINED_MAX ? coverage_at(step, alarm, then).until_ms : 0;
        if (!until_ms) return true;
        time_ms += until_ms - then.clock_ms;
    }
    return false;
}

static void follow(sk_rule_step *step, sk_alarm *alarm)
{
    sk_coverage coverage = sk_alarm_coverage(step, alarm);
    bool is_shelf = coverage.until_ms && coverage.silence.kind != SK_SILENCE_QUIET;
    if (coverage.until_ms == alarm->shelved_until) return;
    if (!alarm->shelved_until && !is_shelf && sk_alarm_state_of(alarm) != SK_ALARM_FIRING) return;
    if (coverage.until_ms) {
        if (is_shelf || !alarm->shelved_until) alarm->flags |= SK_ALARM_UNTOLD_SHELF;
        if (is_shelf && (alarm->flags & SK_ALARM_ACKNOWLEDGED)) alarm->flags |= SK_ALARM_POSTPONED;
        if (!(alarm->flags & SK_ALARM_WAITING)) alarm->due = 0;
        alarm->shelved_until = 0; // so that it counts as a new act
        cover(step, alarm, &coverage);
    } else {
        alarm->shelved_until = sk_rule_later(moment_of(step).clock_ms, 1);
    }
    sk_alarm_put(&step->editor, step->rule->id, alarm);
}

void sk_alarm_follow_silences(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    (void)sk_alarm_get(step->run->keyspace, step->rule->id, cause, subject, &alarm);
    if (sk_alarm_state_of(&alarm) != SK_ALARM_CLOSED && !has_own_shelf(&alarm)) follow(step, &alarm);
    sk_alarm_deinit(&alarm);
}
