#include "site/rules/step/define.h"

#include "base/level.h"
#include "redis/arguments.h"
#include "redis/keyspace/feed.h"
#include "resp/error_codes.h"
#include "site/rules/state/alteration.h"
#include "site/rules/state/index.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/when.h"
#include "site/rules/step/reach.h"
#include "site/rules/step/review.h"
#include "site/rules/step/rights.h"
#include "site/rules/step/wishes.h"

bool sk_rule_find(const sk_eval_run *run, const sk_request *request, sk_rule *out, sk_reply *reply)
{
    if (sk_rule_get(run->keyspace, request->argv[2], out)) return true;
    sk_reply_errorf(reply, "ERR there is no rule '%.*s'", SK_QUOTED(request->argv[2]));
    return false;
}

bool sk_rule_may_call(const sk_rule_step *step, const sk_rule *rule)
{
    const sk_slice argv[] = {sk_slice_text("fcall"), rule->texts[SK_RULE_CALL], sk_slice_text("0")};
    return !argv[1].size || sk_rule_step_may(step, sizeof argv / sizeof *argv, argv);
}

// ---- Checks ----

static bool is_no_stream(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value value;
    return key.size && !sk_feed_is_name(key) && sk_keyspace_look(keyspace, key, &value) &&
           (value.tag & SK_TYPE_MASK) != SK_TYPE_STREAM;
}

// A label may have any value, so {label} is tried as a name that only a wildcard is likely to allow.
static bool may_tell(const sk_rule_step *step, const char *command, const char *verb, sk_slice target)
{
    if (!target.size) return true;
    sk_buffer name = {0};
    for (size_t i = 0; i < target.size; i++)
        sk_buffer_append_byte(&name, target.data[i] == '{' || target.data[i] == '}' ? '_' : target.data[i]);
    const sk_slice argv[] = {sk_slice_text(command), sk_slice_text(verb), sk_buffer_slice(&name), sk_slice_text("{}")};
    bool may = sk_rule_step_may(step, sizeof argv / sizeof *argv, argv);
    sk_buffer_deinit(&name);
    return may;
}

bool sk_rule_may_switch(const sk_rule_step *step, const sk_rule *rule)
{
    return may_tell(step, "device", "desire", rule->texts[SK_RULE_DEVICE]);
}

// Else its alarms would fire, and no receiver would hear of them.
static bool may_append(const sk_rule_step *step, const sk_rule *rule)
{
    const sk_slice argv[] = {sk_slice_text("xadd"), rule->texts[SK_RULE_TO], sk_slice_text("*"), sk_slice_text("rule"),
                             rule->name};
    return !rule->severity || sk_rule_step_may(step, sizeof argv / sizeof *argv, argv);
}

static const char *check_rights(const sk_rule_step *step, const sk_rule *rule)
{
    if (!may_append(step, rule))
        return "NOPERM a rule has its creator's rights, and this user may not XADD to the stream alarms, or that of TO";
    if (!sk_rule_may_call(step, rule)) return "NOPERM a rule has its creator's rights, and this user may not run FCALL";
    if (!may_tell(step, "mqtt", "publish", rule->texts[SK_RULE_TOPIC]))
        return "NOPERM a rule has its creator's rights, and this user may not MQTT PUBLISH to that topic";
    if (!sk_rule_may_switch(step, rule))
        return "NOPERM a rule has its creator's rights, and this user may not DEVICE DESIRE for that device";
    return NULL;
}

static const char *check_room(const sk_rule_step *step, const sk_rule *rule, const sk_rule *old)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    uint64_t count = sk_rule_row_count(keyspace, SK_RULE_ROW(RULE, .id = 0)), of_streams = 0;
    sk_rule other;
    if (!old && count >= SK_RULES_LEVEL_4_MAX && step->run->setup->context.level < SK_LEVEL_5)
        return SK_ERR_RULES_FULL " below cluster level 5: see NODE LEVEL RAISE";
    if (!old && count >= SK_RULES_MAX)
        return "ERR a space has at most 1024 rules: let one rule watch many series, or remove some";
    if (!rule->of_stream || (old && old->of_stream)) return NULL;
    for (size_t i = 0; sk_rule_at(keyspace, i, &other); i++) of_streams += other.of_stream;
    return of_streams < SK_STREAM_RULES_MAX ? NULL : SK_ERR_RULES_FULL " on streams";
}

static const char *check_new(const sk_rule_step *step, const sk_rule *rule, const sk_rule *old)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_slice function = rule->texts[SK_RULE_CALL], stream = rule->texts[rule->of_stream ? SK_RULE_SOURCE : SK_RULE_TO];
    if (step->run->setup->context.level < SK_LEVEL_3) return "ERR rules need cluster level 3: see NODE LEVEL RAISE";
    if (rule->keys.size && step->run->setup->context.level < SK_LEVEL_4)
        return "ERR KEYS needs cluster level 4: see NODE LEVEL RAISE";
    if (sk_rule_has_alarm_options(rule) && step->run->setup->context.level < SK_LEVEL_4)
        return "ERR alarms, OUTSIDE, CHANGE and STILL need cluster level 4: see NODE LEVEL RAISE";
    if (sk_rule_has_level_5_options(rule) && step->run->setup->context.level < SK_LEVEL_5)
        return "ERR UNKNOWN, VALID, IDLE for devices and DESIRE for a query need cluster level 5: see NODE LEVEL RAISE";
    if (step->run->setup->context.level < SK_LEVEL_5 && sk_when_needs_level_5(rule->when))
        return "ERR integrate in a rule needs cluster level 5: see NODE LEVEL RAISE";
    if (step->run->setup->context.level < SK_LEVEL_6 && sk_rule_has_level_6_options(rule)) return SK_ERR_NEEDS_LEVEL_6;
    if (rule->watches == SK_RULE_DEVICES && !keyspace->is_default)
        return "ERR devices live in the default space, and so must a rule that watches them";
    if (rule->watches == SK_RULE_HEALTH && !keyspace->is_default)
        return "ERR a rule on HEALTH must be in the default space";
    const char *error = check_room(step, rule, old);
    if (error) return error;
    if (is_no_stream(keyspace, stream)) return SK_ERR_WRONGTYPE;
    if (sk_feed_is_name(stream) && !sk_feed_is_on(keyspace)) return "ERR the change feed is off: FEED START first";
    if (function.size && !sk_eval_has_function(step->run, function))
        return "ERR Function not found: FUNCTION LOAD it in the rule's space first";
    return NULL;
}

static const char *check_replacement(const sk_rule_step *step, const sk_rule *rule)
{
    const sk_slice drop[] = {sk_slice_text("rule"), sk_slice_text("drop"), rule->name};
    if (!rule->replaces) return SK_ERR_RULE_EXISTS ": RULE DROP it first";
    if (sk_rule_step_may(step, sizeof drop / sizeof *drop, drop)) return NULL;
    return "NOPERM this user may not run RULE DROP, and so may not replace a rule";
}

// ---- Storing ----

// A rule from before level 5 stays without alarms for the unknown until its owner says otherwise, even if it is replaced.
static void complete_unknown(sk_rule *rule, const sk_rule *old, unsigned level)
{
    if (rule->unknown || level < SK_LEVEL_5 || !sk_rule_can_be_unknown(rule)) return;
    bool is_old = old && !old->unknown && sk_rule_can_be_unknown(old) && !sk_rule_has_level_5_options(rule) &&
                  !sk_rule_has_switch_options(rule);
    if (old && (is_old || !rule->replaces)) {
        rule->unknown = old->unknown;
        rule->unknown_ms = old->unknown_ms;
        return;
    }
    rule->unknown = SK_UNKNOWN_ON;
    rule->unknown_ms = SK_RULE_UNKNOWN_MS;
}

// A cursor means nothing in another stream, and a function on a stream's entries cannot be told of alarms that end.
static bool keeps_id(const sk_rule *rule, const sk_rule *old)
{
    if (!old || rule->of_stream != old->of_stream) return false;
    return !rule->of_stream || sk_slice_equal(rule->texts[SK_RULE_SOURCE], old->texts[SK_RULE_SOURCE]);
}

// `old` may be NULL.
static void define(sk_rule_step *step, sk_rule *rule, const sk_rule *old, enum sk_truth_cause cause)
{
    sk_rule_editor *editor = &step->editor;
    bool is_new = !keeps_id(rule, old);
    if (step->run->setup->context.level >= SK_LEVEL_5) sk_rule_index_begin(editor);
    uint64_t serial = sk_rule_next_serial(editor, 0); // by which the leader notices a change too (node/watcher.h)
    rule->id = is_new ? serial : old->id;
    sk_rule_put(editor, rule);
    sk_rule_index_define(editor, rule, is_new);
    sk_wishes_follow_definition(step, rule, old, cause);
    sk_rule_row_discard(editor, SK_RULE_ROW(ERROR, .name = rule->name));
    sk_rule_row_discard(editor, SK_RULE_ROW(SHORT, .id = rule->id));
    sk_rule_row_discard(editor, SK_RULE_ROW(JUDGED, .id = rule->id));
    if (rule->watches == SK_RULE_QUERY && step->run->setup->context.level >= SK_LEVEL_6)
        sk_late_places_begin(editor, rule->id, step->now_ms);
    if (old && is_new) sk_rule_forget(editor, old);
    if (rule->of_stream) {
        if (is_new) sk_rule_cursor_put(editor, rule->id, sk_rule_source_end(editor->keyspace, rule));
        return;
    }
    const sk_rule_row *scan = SK_RULE_ROW(SCAN, .id = rule->id);
    if (rule->watches == SK_RULE_SERIES || rule->watches == SK_RULE_DEVICES)
        sk_rule_row_put(editor, scan, (sk_slice){0}, 0);
    else sk_rule_row_discard(editor, scan);
    if (is_new) return;
    uint64_t of_subjects = rule->watches == old->watches ? 0 : SK_REVIEW_SUBJECTS;
    sk_rule_review_begin(editor, rule->id, SK_REVIEW_DEFINITION | of_subjects);
}

const char *sk_rule_define_again(sk_rule_step *step, sk_rule *rule)
{
    const char *error = check_new(step, rule, NULL);
    if (!error) error = check_rights(step, rule);
    if (error) return error;
    define(step, rule, NULL, SK_BY_DEFINITION);
    sk_rule_note_user(step, rule);
    return NULL;
}

// Whoever sets a limit does so for the units that the series have then. Any other change says nothing about those.
static void note_limit(sk_rule_step *step, const sk_rule *rule, const sk_rule *old)
{
    bool has_limit = !rule->of_stream && (rule->threshold || rule->watches == SK_RULE_QUERY);
    bool keeps_limit = old && sk_slice_equal(rule->when, old->when) && rule->threshold == old->threshold &&
                       rule->limit == old->limit && rule->low == old->low;
    if (has_limit && !keeps_limit && step->run->setup->context.level >= SK_LEVEL_6)
        sk_rule_row_put(&step->editor, SK_RULE_ROW(LIMITED, .id = rule->id), (sk_slice){0}, step->now_ms);
}

// RULE CREATE gives the rule to the caller, and with the same words does no more. An alteration need not (rights.h).
static void create_rule(sk_eval_run *run, const sk_request *request, bool alters, sk_reply *reply)
{
    unsigned level = run->setup->context.level;
    sk_rule rule, stored;
    sk_rule_step step;
    sk_rule_step_init(&step, run);
    const char *error = sk_rule_parse(&rule, request);
    const sk_rule *old = !error && sk_rule_get(run->keyspace, rule.name, &stored) ? &stored : NULL;
    if (!error) complete_unknown(&rule, old, level);
    bool keeps_user = alters && old && sk_rule_stays_with_other(run, &rule, old);
    bool may_know = !keeps_user || old->user == SK_RULE_USER_SITE || old->has_device_labels;
    if (old && sk_rule_same_definition(&rule, old)) rule.has_device_labels = old->has_device_labels;
    else if (!error) error = sk_rule_settle_reach(&step, request, may_know, &rule);
    if (!error) complete_unknown(&rule, old, level); // it may have been parsed anew
    bool is_same = !error && old && sk_rule_same_definition(&rule, old);
    if (!error && old && !is_same) error = check_replacement(&step, &rule);
    if (!error && keeps_user && !is_same) error = sk_rule_check_selection(run, &rule, old);
    if (!error && !is_same) error = check_new(&step, &rule, old);
    if (!error) error = check_rights(&step, &rule);
    if (error) {
        sk_reply_errorf(reply, "%s", error); // it may quote a query
        return;
    }
    rule.user = keeps_user ? old->user : sk_rule_maker(run, &rule);
    rule.paused = old && old->paused;
    rule.keeps_claims = is_same ? old->keeps_claims : level >= SK_LEVEL_4 && !rule.keys.size;
    rule.id = is_same ? old->id : 0;
    if (is_same) sk_rule_put(&step.editor, &rule);
    else define(&step, &rule, old, SK_BY_ADDITION);
    if (is_same && rule.user != old->user) sk_wishes_follow_definition(&step, &rule, old, SK_BY_DEFINITION);
    note_limit(&step, &rule, old);
    sk_rule_note_user(&step, &rule);
    sk_reply_simple(reply, "OK");
}

void sk_rule_run_create(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    create_rule(run, request, false, reply);
}

static void alter_unknown(sk_rule_step *step, const sk_rule *old, sk_slice wait, sk_reply *reply)
{
    sk_rule rule;
    (void)sk_rule_get(step->run->keyspace, old->name, &rule);
    const char *error = sk_rule_parse_unknown(&rule, wait);
    if (!error) error = sk_rule_check_unknown(&rule);
    if (!error && !sk_rule_same_definition(&rule, old)) define(step, &rule, old, SK_BY_DEFINITION);
    if (error) sk_reply_error(reply, error);
    else sk_reply_simple(reply, "OK");
}

// Whoever chooses what a rule does must have the rights for that.
static const char *check_alteration(const sk_rule_step *step, const sk_request *create, const sk_rule *old)
{
    sk_rule rule;
    const char *error = sk_rule_parse(&rule, create);
    if (error && !strcmp(error, SK_ERR_SYNTAX))
        return "ERR an option does not suit the condition: CLEAR has two values for a band and else one, and KIND is "
               "for DEVICES";
    if (error) return NULL; // create_rule() replies with it
    if (sk_rule_step_may(step, create->argc, create->argv)) return sk_rule_check_editor(step, &rule, old);
    return "NOPERM this user may not RULE CREATE such a rule, and so may not change it";
}

void sk_rule_run_alter(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_rule old;
    sk_rule_step step;
    if (!sk_rule_find(run, request, &old, reply)) return;
    sk_rule_step_init(&step, run);
    if (sk_rule_alters_only_unknown(request)) {
        alter_unknown(&step, &old, request->argv[4], reply);
        return;
    }
    sk_arena arena = {0};
    sk_request create;
    const char *error = run->setup->context.level < SK_LEVEL_6 ? SK_ERR_NEEDS_LEVEL_6
                                                               : sk_rule_spell_altered(&old, request, &arena, &create);
    if (!error) error = check_alteration(&step, &create, &old);
    if (error) sk_reply_error(reply, error);
    else create_rule(run, &create, true, reply);
    sk_arena_deinit(&arena);
}
