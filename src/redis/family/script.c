// The subcommands of SCRIPT and FUNCTION that need no Lua. The rest of the family is in src/eval.
#include "redis/arguments.h"
#include "redis/keyspace/scripts.h"
#include "redis/table.h"

// Rows with this function are run by the leader before they are ordered; a key space only gets what they wrote.
void sk_run_eval(sk_command_call *call)
{
    sk_reply_error(&call->reply, "ERR a script cannot run here");
}

void sk_run_script_exists(sk_command_call *call)
{
    sk_reply_array(&call->reply, call->argc - 2);
    for (size_t i = 2; i < call->argc; i++)
        sk_reply_integer(&call->reply, sk_keyspace_script(call->keyspace, call->argv[i], &(sk_stored_script){0}));
}

void sk_run_script_show(sk_command_call *call)
{
    sk_stored_script script;
    if (sk_keyspace_script(call->keyspace, call->argv[2], &script)) sk_reply_bulk(&call->reply, script.text);
    else sk_reply_error(&call->reply, "NOSCRIPT No matching script.");
}

static void flush(sk_command_call *call, enum sk_table one, enum sk_table other, const char *bad_option)
{
    if (call->argc > 3 || (call->argc == 3 && !sk_call_is(call, 2, "sync") && !sk_call_is(call, 2, "async"))) {
        sk_reply_error(&call->reply, bad_option);
        return;
    }
    sk_metadata_clear(&call->keyspace->metadata, one);
    sk_metadata_clear(&call->keyspace->metadata, other);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_script_flush(sk_command_call *call)
{
    flush(call, SK_TABLE_SCRIPTS, SK_TABLE_SCRIPTS_CACHED, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
}

void sk_run_function_flush(sk_command_call *call)
{
    flush(call, SK_TABLE_LIBRARIES, SK_TABLE_FUNCTIONS,
          call->argc > 3 ? "ERR unknown subcommand or wrong number of arguments for 'flush'. Try FUNCTION HELP."
                         : "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
}

// A script is stopped by its limits long before Redis would accept a KILL, and nothing else runs meanwhile.
void sk_run_script_kill(sk_command_call *call)
{
    sk_reply_error(&call->reply, "NOTBUSY No scripts in execution right now.");
}

void sk_run_script_debug(sk_command_call *call)
{
    if (sk_call_is(call, 2, "no")) sk_reply_simple(&call->reply, "OK");
    else sk_reply_error(&call->reply, "ERR scripts are not run step by step here");
}

void sk_run_function_stats(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    const sk_tree *tables = call->keyspace->metadata.tables;
    sk_reply_map(reply, 2);
    sk_reply_text(reply, "running_script");
    sk_reply_null(reply);
    sk_reply_text(reply, "engines");
    sk_reply_map(reply, 1);
    sk_reply_text(reply, "LUA");
    sk_reply_map(reply, 2);
    sk_reply_text(reply, "libraries_count");
    sk_reply_integer(reply, (int64_t)tables[SK_TABLE_LIBRARIES].count);
    sk_reply_text(reply, "functions_count");
    sk_reply_integer(reply, (int64_t)tables[SK_TABLE_FUNCTIONS].count);
}

void sk_run_script_help(sk_command_call *call)
{
    static const char *const lines[] = {"SCRIPT <subcommand> with one of:",
                                        "EXISTS <sha1> [<sha1> ...]",
                                        "FLUSH [ASYNC|SYNC]",
                                        "KILL",
                                        "LOAD <script>",
                                        "SHOW <sha1>"};
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof *lines);
}

void sk_run_function_help(sk_command_call *call)
{
    static const char *const lines[] = {"FUNCTION <subcommand> with one of:",
                                        "DELETE <library>",
                                        "DUMP",
                                        "FLUSH [ASYNC|SYNC]",
                                        "KILL",
                                        "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
                                        "LOAD [REPLACE] <code>",
                                        "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
                                        "STATS"};
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof *lines);
}
