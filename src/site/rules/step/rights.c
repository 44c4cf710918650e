#include "site/rules/step/rights.h"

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
