// The words of RULE CREATE, between blanks. A rule that is taken comes back the same from its row, and from a
// RULE ALTER that names nothing.
#include "base/assert.h"
#include "base/list.h"
#include "base/words.h"
#include "site/rules/state/alteration.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/labels.h"
#include "test/support/fuzz.h"

enum { WORDS_MAX = 100 };

static void alter(const sk_rule *rule, sk_request words)
{
    sk_arena arena = {0};
    sk_request create;
    sk_rule again;
    if (!sk_rule_spell_altered(rule, &words, &arena, &create)) (void)sk_rule_parse(&again, &create);
    words.argc = 3;
    SK_ASSERT(!sk_rule_spell_altered(rule, &words, &arena, &create));
    const char *error = sk_rule_parse(&again, &create);
    SK_ASSERT(error ? strstr(error, "an argument 'to'") != NULL : sk_rule_same_definition(rule, &again));
    sk_arena_deinit(&arena);
}

static void analyse(const sk_rule *rule)
{
    sk_condition condition;
    SK_ASSERT(sk_condition_init(&condition, rule->when, &(sk_buffer){0}));
    sk_condition_deinit(&condition);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice argv[WORDS_MAX] = {sk_slice_text("rule"), sk_slice_text("create")};
    sk_request request = {.argc = 2, .argv = argv};
    for (sk_slice rest = sk_slice_make(data, size);
         request.argc < WORDS_MAX && sk_text_next(&rest, ' ', &argv[request.argc]);)
        request.argc++;
    sk_buffer ignored = {0};
    request.command = sk_command_select(request.argc, argv, &(sk_reply){.out = &ignored, .resp = 2});
    sk_buffer_deinit(&ignored);
    sk_rule rule, stored;
    if (!request.command || sk_rule_parse(&rule, &request)) return 0;
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_rule_editor editor = {.keyspace = SK_CONTAINER(machine, sk_keyspace, machine)};
    rule.id = 1;
    sk_rule_put(&editor, &rule);
    SK_ASSERT(sk_rule_at(editor.keyspace, 0, &stored) && sk_rule_same_definition(&rule, &stored));
    SK_ASSERT(!sk_rule_is_of_series(&stored) || stored.when.size || !sk_rule_matches(&stored, (sk_slice){0}));
    (void)sk_rule_selects(NULL, &stored, argv[2], (sk_slice){0});
    sk_window last = sk_rule_window(&stored, sk_rule_first_end(&stored, SK_TIME_MAX));
    SK_ASSERT(last.from <= SK_TIME_MAX && last.end > SK_TIME_MAX);
    alter(&stored, request);
    if (stored.when.size) analyse(&stored);
    machine->ops->close(machine);
    return 0;
}
