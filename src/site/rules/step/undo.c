#include "site/rules/step/undo.h"

#include "base/level.h"
#include "base/words.h"
#include "redis/keyspace/trash.h"
#include "resp/number.h"
#include "site/rules/state/silence.h"
#include "site/rules/step/define.h"
#include "wire/codec.h"

// Copies the rule to the trash or, given a deletion, forgets that copy (site/rules/state/removed.c).
static void change_trash(sk_eval_run *run, sk_slice name, sk_slice deletion)
{
    const sk_slice argv[] = {sk_slice_text("rule"), sk_slice_text("trash"), name, sk_slice_text("forget"), deletion};
    size_t argc = deletion.size ? 5 : 3;
    sk_buffer command = {0}, said = {0};
    sk_reply reply = {.out = &said, .resp = 2};
    bool admitted = run->admitted;
    sk_command_encode(&command, argc, argv);
    sk_eval_command(run, sk_command_select(argc, argv, &reply), sk_buffer_slice(&command), &reply);
    run->admitted = admitted;
    sk_buffer_deinit(&command);
    sk_buffer_deinit(&said);
}

void sk_rule_keep(sk_eval_run *run, sk_slice name)
{
    if (run->setup->context.level >= SK_LEVEL_6) change_trash(run, name, (sk_slice){0});
}

static const char *bring_back(sk_rule_step *step, sk_slice name, sk_slice deletion)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_trash_item item;
    sk_rule rule;
    int64_t id;
    if (!sk_number_parse(deletion, &id) || !sk_trash_get(keyspace, (uint64_t)id, SK_ITEM_RULE, name, &item))
        return SK_ERR_NO_DELETION;
    if (sk_rule_get(keyspace, name, &rule)) return "ERR a rule with this name has been added since";
    sk_reader in = sk_reader_make(item.bytes);
    if (!sk_rule_decode(name, sk_read_sized(&in), &rule)) return "ERR the trash's copy of this rule cannot be read";
    const char *error = sk_rule_define_again(step, &rule);
    if (error) return error;
    sk_silences_restore(&step->editor, rule.id, sk_text_after(item.bytes, item.bytes.size - sk_reader_left(&in)));
    change_trash(step->run, name, deletion);
    return NULL;
}

// UNDO name deletion
void sk_rule_run_undo(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_rule_step step;
    sk_rule_step_init(&step, run);
    const char *error = bring_back(&step, request->argv[2], request->argv[3]);
    if (error) sk_reply_error(reply, error);
    else sk_reply_simple(reply, "OK");
}
