#include "site/rules/node/look.h"

#include "base/numbers.h"
#include "node/members/wall.h"
#include "promql/request.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/remarks.h"
#include "site/rules/state/starts.h"

static const sk_keyspace *keyspace_of(const sk_look *look)
{
    return sk_keyspace_of(look->space->machine);
}

// ---- Rights ----

static bool may_see(const sk_hearing *hearing, sk_slice device)
{
    const sk_look *look = (const sk_look *)hearing;
    return sk_rule_user_may_see(look->space, look->user, device);
}

// ---- Beginning ----

void sk_look_begin(sk_look *look, const sk_space *space, const sk_rule *rule, sk_rule_inputs *inputs,
                   sk_findings *findings, bool is_survey)
{
    *look = (sk_look){.hearing.may_see = may_see,
                      .space = space,
                      .user = rule->user,
                      .findings = findings,
                      .inputs = inputs,
                      .is_survey = is_survey,
                      .next_ms = SK_RULE_NEVER};
    inputs->survey += is_survey;
    inputs->found = 0;
}

static uint64_t lookback_of(const sk_look *look, uint32_t space)
{
    const sk_space_record *record = sk_catalogue_by_id(&look->space->all->cache.known, space);
    uint64_t lookback_ms = record ? sk_space_options_lookback(record->options) : 0;
    return lookback_ms ? lookback_ms : SK_PROMQL_LOOKBACK_MS;
}

uint64_t sk_look_lookback(const sk_look *look, uint32_t space)
{
    return space == look->space->id ? look->lookback_ms : lookback_of(look, space);
}

void sk_look_resume(sk_look *look, const sk_rule *rule)
{
    const sk_space *space = look->space;
    look->rule = rule;
    look->work = 0;
    look->clock_ms = sk_space_clock_now(&space->clock);
    look->wall_ms = sk_wall_look(space->members).now_ms;
    look->lookback_ms = lookback_of(look, space->id);
    look->store = sk_series_store_of(keyspace_of(look));
    sk_hearing_init(&look->hearing, keyspace_of(look), look->clock_ms, look->wall_ms);
    look->hearing.is_level_6 = space->env->level >= SK_LEVEL_6;
    look->back_ms = look->start_for_ms = 0;
    if (sk_rule_is_outdated(keyspace_of(look), rule)) {
        uint64_t age_ms = sk_minus(look->clock_ms, sk_outage_latest(keyspace_of(look)).back_clock_ms);
        look->back_ms = sk_rule_later(sk_minus(look->wall_ms, age_ms), 1);
        if (sk_start_waits(sk_look_site(look), rule, true, UINT64_MAX)) look->start_for_ms = rule->for_ms;
    }
    if (look->is_survey) sk_unit_check_begin(&look->units, keyspace_of(look), rule, look->wall_ms);
    // A step finds the silence of IDLE, and sees only its own space.
    if (space->id == SK_SPACE_DEFAULT || !rule->idle_ms)
        look->hearing.registry = sk_keyspace_of(space->all->list[SK_SPACE_DEFAULT]->machine);
}

void sk_look_shift(sk_look *look, int64_t by_ms)
{
    look->hearing.now_ms = look->wall_ms += (uint64_t)by_ms;
    if (look->hearing.since_ms) look->hearing.since_ms += (uint64_t)by_ms;
    if (look->back_ms) look->back_ms += (uint64_t)by_ms;
}

void sk_look_deinit(sk_look *look)
{
    sk_buffer_deinit(&look->links);
    sk_unit_check_deinit(&look->units);
    sk_remark_check_deinit(&look->remarks);
    sk_kind_check_deinit(&look->kinds);
    sk_buffer_deinit(&look->cursor);
    sk_buffer_deinit(&look->text);
    *look = (sk_look){0};
}

// ---- Findings ----

void sk_look_complain(sk_look *look, const sk_rule *rule, sk_slice name, const char *why, sk_slice detail)
{
    if (!sk_rule_tells_unknown(rule)) return;
    look->has_complained_of_rule |= sk_slice_equal(name, SK_SUBJECT_RULE) || sk_slice_equal(name, SK_SUBJECT_PART);
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%.*s %s", (int)rule->name.size, (const char *)rule->name.data, why);
    sk_buffer_append(&text, detail.data, (size_t)sk_min(detail.size, SK_ALARM_TEXT_MAX));
    sk_finding finding = {true, name, sk_buffer_slice(&text), .kind = SK_FOUND_UNKNOWN};
    (void)sk_findings_add(look->findings, keyspace_of(look), &finding);
    sk_buffer_deinit(&text);
}

bool sk_look_is_scanning(const sk_look *look, const sk_rule *rule)
{
    return sk_rule_is_of_series(rule) && sk_rule_row_exists(keyspace_of(look), SK_RULE_ROW(SCAN, .id = rule->id));
}

static void complain_of_remark(sk_look *look, const sk_rule *rule, sk_slice name, sk_slice remark)
{
    sk_look_complain(look, rule, name, "cannot fire as it is written: ", remark);
}

void sk_look_remark(sk_look *look, const sk_rule *rule, sk_slice remark, sk_slice subject, bool *has_told)
{
    (void)sk_findings_add(look->findings, keyspace_of(look), &(sk_finding){true, remark, .kind = SK_FOUND_REMARK});
    if (!has_told || *has_told) return;
    complain_of_remark(look, rule, subject, remark);
    *has_told = true;
}

void sk_look_end_remarks(sk_look *look, const sk_rule *rule, bool has_told_part)
{
    sk_buffer text = {0};
    if (!has_told_part && sk_rule_find_excluded_limit(rule, &text))
        complain_of_remark(look, rule, SK_SUBJECT_PART, sk_buffer_slice(&text));
    if (sk_rule_gets_remark_rows(rule) && !sk_look_is_scanning(look, rule)) {
        sk_buffer_clear(&text);
        sk_rule_remarks_mark(rule, &text);
        sk_look_remark(look, rule, sk_buffer_slice(&text), (sk_slice){0}, NULL);
        sk_findings_end(look->findings, keyspace_of(look), SK_FOUND_REMARK);
    }
    sk_buffer_deinit(&text);
}

void sk_look_note_all_retired(sk_look *look)
{
    if (look->space->env->level >= SK_LEVEL_6)
        (void)sk_findings_add(look->findings, keyspace_of(look),
                              &(sk_finding){true, SK_SUBJECT_RULE, .kind = SK_FOUND_UNSEEN});
}

void sk_look_note_unseen(sk_look *look, const sk_watched_input *input, sk_slice name)
{
    sk_finding unseen = {true, name, sk_slice_text("live"), (double)input->verdict.reading.time,
                         .kind = SK_FOUND_UNSEEN};
    (void)sk_findings_add(look->findings, keyspace_of(look), &unseen);
}
