// EVAL, EVALSHA and SCRIPT LOAD.
//
// The text of an EVAL is replicated too, the first time it runs. Clients send EVAL once on a connection and EVALSHA
// from then on, also inside MULTI where they cannot recover from NOSCRIPT; and their connection may outlive a leader.
#include "eval/lua/compile.h"
#include "eval/run.h"
#include "redis/keyspace/scripts.h"

static bool has_room(const sk_eval_run *run, enum sk_table table, sk_slice text)
{
    return run->keyspace->metadata.tables[table].bytes + text.size <= SK_EVAL_TEXTS_MAX;
}

static void cache(sk_eval_run *run, const sk_script_run *script)
{
    sk_slice name = sk_slice_text(script->name);
    if (script->text.size > SK_EVAL_TEXTS_MAX || sk_keyspace_script(run->keyspace, name, &(sk_stored_script){0}))
        return;
    if (!has_room(run, SK_TABLE_SCRIPTS_CACHED, script->text))
        sk_eval_edit(run, (sk_metadata_edit){.kind = SK_EDIT_CLEAR, .table = SK_TABLE_SCRIPTS_CACHED});
    sk_eval_edit(run, (sk_metadata_edit){
                          .kind = SK_EDIT_PUT, .table = SK_TABLE_SCRIPTS_CACHED, .key = name, .bytes = script->text});
}

static bool run_script(sk_eval_run *run, const sk_request *request, sk_script_run *script, sk_reply *reply)
{
    uint32_t flags;
    return sk_script_flags(script->text, &flags, reply->out) && sk_eval_script(run, request, script, flags, reply);
}

void sk_eval_text(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_script_run script = {.text = request->argv[1]};
    if (!sk_eval_arguments(request, SK_ERR_NOT_INTEGER, &script, reply)) return;
    sk_sha1_hex(script.text, script.name);
    if (run_script(run, request, &script, reply)) cache(run, &script);
}

void sk_eval_sha(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_script_run script = {0};
    sk_stored_script stored;
    _Static_assert(sizeof script.name == sizeof stored.name, "both are a SHA-1");
    if (!sk_eval_arguments(request, SK_ERR_NOT_INTEGER, &script, reply)) return;
    const sk_keyspace *shared = run->setup->shared;
    if (!sk_keyspace_script(run->keyspace, request->argv[1], &stored) &&
        !(shared && sk_keyspace_script(shared, request->argv[1], &stored))) {
        sk_reply_error(reply, "NOSCRIPT No matching script. Please use EVAL.");
        return;
    }
    script.text = stored.text;
    memcpy(script.name, stored.name, sizeof script.name);
    run_script(run, request, &script, reply);
}

void sk_eval_script_load(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    char name[SK_SHA1_HEX_SIZE + 1];
    sk_slice text = request->argv[2];
    sk_sha1_hex(text, name);
    if (!sk_tree_get(&run->keyspace->metadata.tables[SK_TABLE_SCRIPTS], sk_slice_text(name), &(sk_value){0})) {
        // On a protected site, one program's scripts must not make everybody's SCRIPT LOAD fail.
        bool stays = has_room(run, SK_TABLE_SCRIPTS, text);
        if (!stays && (!sk_keyspace_is_protected(run->keyspace) || text.size > SK_EVAL_TEXTS_MAX)) {
            sk_reply_errorf(reply, "ERR there are more than %d bytes of scripts: SCRIPT FLUSH forgets them",
                            SK_EVAL_TEXTS_MAX);
            return;
        }
        sk_script_engine *engine = sk_eval_engine(run, reply);
        sk_eval_count_steps(run, text.size);
        sk_script_run script = {.text = text, .resp = reply->resp, .world = sk_eval_world(run)};
        memcpy(script.name, name, sizeof name);
        if (!engine || !sk_script_compile_timed(engine, &script, reply->out)) return;
        sk_metadata_edit put = {
            .kind = SK_EDIT_PUT, .table = SK_TABLE_SCRIPTS, .key = sk_slice_text(name), .bytes = text};
        if (stays) sk_eval_edit(run, put);
        else cache(run, &script);
    }
    sk_reply_text(reply, name);
}
