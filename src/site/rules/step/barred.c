#include "site/rules/step/barred.h"

#include "site/rules/state/truth.h"
#include "site/rules/step/rights.h"

#define INPUT_ROW(step, key) SK_RULE_ROW(INPUT, .id = (step)->rule->id, .name = (key))

static bool can_be_barred(const sk_rule_step *step)
{
    const sk_rule *rule = step->rule;
    return rule->user != SK_RULE_USER_SITE && sk_rule_keeps_truth(rule, step->run->setup->context.level) &&
           sk_rule_protects(rule);
}

static bool is_barred(const sk_rule_step *step, sk_slice key, const sk_rule_track *track)
{
    return can_be_barred(step) &&
           ((track->flags & SK_TRACK_FIRING) || sk_rule_row_exists(step->run->keyspace, INPUT_ROW(step, key))) &&
           !sk_rule_step_may_read(step, key);
}

bool sk_barred_follow_track(sk_rule_step *step, sk_slice key, const sk_rule_track *track, bool is_live)
{
    bool is = is_live && is_barred(step, key, track);
    if (!is) sk_rule_row_discard(&step->editor, INPUT_ROW(step, key));
    else if (!sk_rule_row_exists(step->run->keyspace, INPUT_ROW(step, key)))
        sk_rule_row_put(&step->editor, INPUT_ROW(step, key), (sk_slice){0}, 0);
    return is;
}

static void follow_list(sk_rule_step *step, enum sk_rule_row_kind kind)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule_row list = {.kind = kind, .id = step->rule->id};
    sk_buffer last = {0};
    for (sk_slice key; sk_rule_step_goes_on(step) &&
                       sk_rule_row_after(keyspace, &list, sk_buffer_slice(&last), &key, &(sk_value){0});) {
        sk_rule_track track;
        sk_buffer_set(&last, key);
        key = sk_buffer_slice(&last);
        if (!sk_rule_track_get(keyspace, list.id, key, &track)) {
            sk_rule_row_discard(&step->editor, INPUT_ROW(step, key)); // only the rule's former query has selected it
        } else if (track.due && is_barred(step, key, &track) != sk_rule_row_exists(keyspace, INPUT_ROW(step, key))) {
            track.due = 0;
            sk_rule_track_put(&step->editor, list.id, key, &track);
        }
    }
    sk_buffer_deinit(&last);
}

void sk_barred_follow_rights(sk_rule_step *step)
{
    if (sk_rule_row_exists(step->run->keyspace, SK_RULE_ROW(SCAN, .id = step->rule->id))) return;
    follow_list(step, SK_RULE_ROW_INPUT);
    if (can_be_barred(step)) follow_list(step, SK_RULE_ROW_FIRING);
}
