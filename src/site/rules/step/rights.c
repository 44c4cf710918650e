#include "site/rules/step/rights.h"

#include "base/level.h"
#include "base/words.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/labels.h"

enum { EARLIER_CLAIMS_MAX = 64 };

// NULL: there are no users, or nothing of this run takes effect.
static const sk_rule_users *users_of(const sk_eval_run *run)
{
    return run->setup->abandoned && *run->setup->abandoned ? NULL : run->setup->users;
}

uint64_t sk_rule_users_version(const sk_eval_run *run)
{
    const sk_rule_users *users = users_of(run);
    return users ? users->version(run->setup->owner) : 0;
}

uint32_t sk_rule_maker(const sk_eval_run *run, const sk_rule *rule)
{
    const sk_rule_users *users = users_of(run);
    bool is_the_sites =
        users && rule->severity && !rule->texts[SK_RULE_CALL].size && users->is_unrestricted(run->setup->owner);
    return is_the_sites ? SK_RULE_USER_SITE : run->setup->user;
}

void sk_rule_note_user(sk_rule_step *step, const sk_rule *rule)
{
    const sk_eval_setup *setup = step->run->setup;
    const sk_rule_users *users = users_of(step->run);
    const sk_rule_row *row = SK_RULE_ROW(USER, .id = rule->id);
    if (users && setup->context.level >= SK_LEVEL_6 && rule->user == setup->user &&
        sk_rule_row_number(step->run->keyspace, row) != rule->user)
        sk_rule_row_put(&step->editor, row, users->name(setup->owner), rule->user);
}

static bool has_error(const sk_keyspace *keyspace, const sk_rule *rule, const char *beginning)
{
    sk_value error;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(ERROR, .name = rule->name), &error) &&
           sk_text_begins(error.bytes, sk_slice_text(beginning));
}

bool sk_rule_has_lacked_rights(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return has_error(keyspace, rule, SK_RULE_LACKS_RIGHTS);
}

// ---- Alterations ----

static bool has_label(sk_slice text)
{
    return text.size && memchr(text.data, '{', text.size);
}

// Only for these can RULE CREATE's checks tell that the editor may do all that the rule will.
static bool keeps_plain_effects(const sk_rule *rule, const sk_rule *old)
{
    const sk_slice *texts = rule->texts;
    return !texts[SK_RULE_CALL].size && !old->texts[SK_RULE_CALL].size && !has_label(texts[SK_RULE_DEVICE]) &&
           !has_label(texts[SK_RULE_TOPIC]) && sk_slice_equal(texts[SK_RULE_DEVICE], old->texts[SK_RULE_DEVICE]) &&
           sk_slice_equal(texts[SK_RULE_TOPIC], old->texts[SK_RULE_TOPIC]);
}

const char *sk_rule_check_editor(const sk_rule_step *step, const sk_rule *rule, const sk_rule *old)
{
    const sk_eval_setup *setup = step->run->setup;
    const sk_rule_users *users = users_of(step->run);
    // A search within a rule takes the right to read all keys.
    const sk_slice search[] = {sk_slice_text("ts.queryindex"), sk_slice_text("device=any")};
    const sk_slice find[] = {sk_slice_text("device"), sk_slice_text("find")};
    if (!users || old->user == setup->user || users->is_unrestricted(setup->owner)) return NULL;
    if (!sk_rule_step_may(step, 2, search) || !sk_rule_step_may_read(step, sk_slice_text("*")) ||
        (rule->watches == SK_RULE_DEVICES && !sk_rule_step_may(step, 2, find)))
        return "NOPERM this rule is not this user's, and may watch more than this user may read: ask an administrator";
    if (keeps_plain_effects(rule, old)) return NULL;
    return "NOPERM this rule is not this user's: only an administrator may give it another device or topic, or change "
           "it if it calls a function or acts by a label";
}

bool sk_rule_stays_with_other(const sk_eval_run *run, const sk_rule *rule, const sk_rule *old)
{
    if (old->user == run->setup->user) return false;
    if (old->user == SK_RULE_USER_SITE) return rule->severity && !rule->texts[SK_RULE_CALL].size;
    return !sk_rule_row_number(run->keyspace, SK_RULE_ROW(ERROR, .name = old->name)) ||
           !(sk_rule_has_lacked_rights(run->keyspace, old) ||
             has_error(run->keyspace, old, SK_FINDINGS_ERROR "its user is gone"));
}

static bool is_same_matcher(const sk_label_matcher *one, const sk_label_matcher *other)
{
    return sk_slice_equal(one->name, other->name) && sk_slice_equal(one->value, other->value) &&
           one->negated == other->negated && !one->regex == !other->regex;
}

static bool has_selector(const sk_condition *condition, const sk_expr *wanted)
{
    for (size_t i = 0; i < condition->count; i++) {
        const sk_expr *own = condition->selectors[i].expr;
        bool is_same = own->matcher_count == wanted->matcher_count;
        for (size_t at = 0; is_same && at < own->matcher_count; at++)
            is_same = is_same_matcher(&own->matchers[at], &wanted->matchers[at]);
        if (is_same) return true;
    }
    return false;
}

// Another limit or function selects nothing new.
static bool keeps_selection(const sk_rule *rule, const sk_rule *old)
{
    if (!sk_slice_equal(rule->keys, old->keys)) return false;
    if (!rule->when.size || !old->when.size)
        return rule->when.size == old->when.size &&
               sk_slice_equal(rule->texts[SK_RULE_SOURCE], old->texts[SK_RULE_SOURCE]);
    sk_condition now = {0}, before = {0};
    sk_buffer why = {0};
    bool keeps = sk_condition_init(&now, rule->when, &why) && sk_condition_init(&before, old->when, &why);
    for (size_t i = 0; keeps && i < now.count; i++) keeps = has_selector(&before, now.selectors[i].expr);
    sk_condition_deinit(&now);
    sk_condition_deinit(&before);
    sk_buffer_deinit(&why);
    return keeps;
}

const char *sk_rule_check_selection(const sk_eval_run *run, const sk_rule *rule, const sk_rule *old)
{
    const sk_rule_users *users = users_of(run);
    if (!users || old->user == SK_RULE_USER_SITE || users->reads_all_series(run->setup->owner, old->user) ||
        keeps_selection(rule, old))
        return NULL;
    return "NOPERM this rule's user may not read all series, so it might miss the new ones: take it over with "
           "skein rule add --replace, or RULE CREATE with REPLACE";
}

// ---- Functions ----

// The SHA-1 of the function's library, with which that one's record begins; zeros if there is none.
static void add_function(sk_buffer *out, const sk_keyspace *keyspace, sk_slice name)
{
    static const uint8_t none[SK_SHA1_HEX_SIZE];
    const sk_tree *tables = keyspace->metadata.tables;
    char key[SK_SCRIPT_NAME_MAX + 1];
    sk_value function, library;
    bool found =
        sk_script_name_key(name, key) && sk_tree_get(&tables[SK_TABLE_FUNCTIONS], sk_slice_text(key), &function) &&
        sk_tree_get(&tables[SK_TABLE_LIBRARIES], function.bytes, &library) && library.bytes.size >= sizeof none;
    sk_buffer_append(out, found ? library.bytes.data : none, sizeof none);
}

static void add_rules(sk_buffer *out, const sk_eval_run *run, const sk_keyspace *with_rules)
{
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(with_rules, i, &rule); i++) {
        if (rule.user != run->setup->user && rule.texts[SK_RULE_CALL].size)
            add_function(out, run->keyspace, rule.texts[SK_RULE_CALL]);
    }
}

void sk_rule_functions_list(const sk_eval_run *run, sk_buffer *out)
{
    const sk_rule_users *users = users_of(run);
    const sk_keyspace *database;
    if (!users || users->is_administrator(run->setup->owner)) return;
    add_rules(out, run, run->keyspace);
    for (size_t at = 0; users->next_database(run->setup->owner, &at, &database);) {
        // Rules that this node cannot see may call any.
        const uint64_t *all = &run->keyspace->metadata.content[SK_TABLE_LIBRARIES];
        if (database) add_rules(out, run, database);
        else sk_buffer_append(out, all, sizeof *all);
    }
}

void sk_rule_functions_guard(sk_eval_run *run, sk_buffer *before)
{
    sk_buffer after = {0};
    if (before->size) sk_rule_functions_list(run, &after);
    if (!sk_slice_equal(sk_buffer_slice(before), sk_buffer_slice(&after)))
        sk_eval_cancel(run,
                       sk_slice_text("-NOPERM another user's rule may call a function that this would change, with "
                                     "that user's rights: ask that user or an administrator\r\n"));
    sk_buffer_deinit(&after);
    sk_buffer_deinit(before);
}

// ---- Labels ----

bool sk_rule_claim_holds(sk_rule_step *step, const sk_rule_event *event, enum sk_rule_claim which, size_t argc,
                         const sk_slice *argv)
{
    const sk_rule_users *users = users_of(step->run);
    sk_slice first;
    // Series that the rule ignores hold nothing.
    for (uint64_t i = 0; users && i < EARLIER_CLAIMS_MAX &&
                         sk_rule_earlier_claim(step->run->keyspace, step->rule->id, event->claims[which], i, &first);
         i++) {
        if (!sk_rule_step_may_read(step, first)) continue;
        sk_request command = {sk_command_select(argc, argv, &(sk_reply){.out = &step->reply, .resp = 2}), argc, argv};
        if (!users->would_gain(step->run->setup->owner, event->key, first, &command)) return true;
        sk_rule_input_refuse(step, "NOPERM another user's series had these labels first: if both may act on this topic "
                                   "or device, give the rule KEYS");
        return false;
    }
    return true;
}
