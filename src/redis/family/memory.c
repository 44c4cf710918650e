// MEMORY: what a key weighs in its space's logical size, by which every node judges the space's bound alike.
#include "redis/keyspace/data.h"
#include "resp/number.h"
#include "redis/table.h"

enum { SAMPLES_DEFAULT = 5, SAMPLES_MAX = 1024 };

bool sk_memory_samples(sk_command_call *call, uint64_t *out)
{
    int64_t samples = SAMPLES_DEFAULT;
    for (size_t i = 3; i < call->argc; i += 2) {
        if (i + 1 == call->argc || !sk_slice_equal_nocase(call->argv[i], "samples")) {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return false;
        }
        if (!sk_call_integer(call, i + 1, &samples)) return false;
        if (samples < 0) {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return false;
        }
    }
    *out = samples == 0 || samples > SAMPLES_MAX ? SAMPLES_MAX : (uint64_t)samples; // 0: all, in Redis
    return true;
}

void sk_run_memory_usage(sk_command_call *call)
{
    sk_value value;
    uint64_t samples; // collections count their bytes: nothing is guessed
    if (!sk_memory_samples(call, &samples)) return;
    if (sk_keyspace_find(call->keyspace, call->argv[2], &value))
        sk_reply_integer(&call->reply, (int64_t)sk_keyspace_entry_bytes(call->argv[2], &value));
    else sk_reply_null(&call->reply);
}

void sk_run_memory_doctor(sk_command_call *call)
{
    static const char text[] = "Memory is counted for each space in logical bytes, the same on all nodes: INFO memory "
                               "and NODE STATUS show it.\n";
    sk_reply_verbatim(&call->reply, "txt", sk_slice_text(text));
}

void sk_run_memory_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "MEMORY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "DOCTOR",
        "    Say what memory is counted.",
        "USAGE <key> [SAMPLES <count>]",
        "    Return what <key> and its value count in their space's size, in bytes.",
        "HELP",
        "    Print this help.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
