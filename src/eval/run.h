// One request being evaluated. For this folder only.
//
// Invariant: unless the run is cancelled, each change of the fork has been added to the entry, in the same order.
#ifndef SK_EVAL_RUN_H
#define SK_EVAL_RUN_H

#include "eval/eval.h"
#include "redis/keyspace/ceiling.h"
#include "redis/keyspace/data.h"
#include "redis/request.h"

// Bytes of texts that a space keeps: of SCRIPT LOAD, of EVAL, and of libraries, each.
enum { SK_EVAL_TEXTS_MAX = 4 * 1024 * 1024 };

typedef struct sk_eval_run {
    const sk_eval_setup *setup;
    sk_eval_limits limits;
    sk_keyspace *keyspace; // the fork
    size_t read_size;      // of the long replies that its reads have had
    sk_buffer *entry;
    size_t entry_count, entry_size_max;
    uint64_t work_max;       // of the fork's counter
    uint64_t bytes_max;      // of the fork, by the setup's growth_max
    uint64_t cpu_ms_max;     // 0: no script has asked for the time yet
    uint64_t timed_work;     // the fork's counter when the processor time was last read
    uint64_t end_cpu_ms;     // for the whole request; 0: not read yet
    uint64_t flash_failures; // when it began (redis/keyspace/flash.h)
    bool admitted;           // writes go on although the space is full
    bool has_ceiling;        // as in the setup, but a part's order has it only for a function that has leaked
    bool read_only;          // the script that runs
    bool cancelled;          // nothing of it is to take effect,
    sk_buffer error;         // and this is the reply
    sk_buffer library;       // the record of one that is being loaded
    sk_slice prefix;         // that the running script sees before each key (routed_script.h)
    // A word that the script's caller appends to one of its commands, or NULL. The function may be NULL too.
    const char *(*last_word)(size_t argc, const sk_slice *argv);
    sk_buffer scratch;
} sk_eval_run;

// The first reason counts. `error` is a whole error reply.
void sk_eval_cancel(sk_eval_run *run, sk_slice error);
// Cancels it if it is beyond a limit, with so many bytes of reply.
void sk_eval_check_limits(sk_eval_run *run, size_t reply_size);
// A data command, encoded. Appends one reply, unless the run is cancelled.
void sk_eval_command(sk_eval_run *run, const sk_command *row, sk_slice command, sk_reply *reply);
void sk_eval_edit(sk_eval_run *run, sk_metadata_edit edit);
// Charges for what sk_ceiling_bytes has risen above both `before` and the peak.
void sk_eval_charge(sk_eval_run *run, sk_ceiling_account account, uint64_t before);
sk_script_world sk_eval_world(sk_eval_run *run);
void sk_eval_count_steps(sk_eval_run *run, uint64_t steps); // of Lua

// Each of these replies the error when it returns NULL or false.
sk_script_engine *sk_eval_engine(sk_eval_run *run, sk_reply *reply);
// The keys and arguments of EVAL or FCALL. `not_a_number` is the error for such a count.
bool sk_eval_arguments(const sk_request *request, const char *not_a_number, sk_script_run *script, sk_reply *reply);
// Runs a script or function as its flags allow. Appends one reply. False: it did not get as far as running.
bool sk_eval_script(sk_eval_run *run, const sk_request *request, sk_script_run *script, uint32_t flags,
                    sk_reply *reply);

// The commands, in scripts.c and functions.c.
typedef void sk_eval_handler(sk_eval_run *run, const sk_request *request, sk_reply *reply);
sk_eval_handler sk_eval_text, sk_eval_sha, sk_eval_script_load;
sk_eval_handler sk_eval_fcall, sk_eval_function_load, sk_eval_function_delete, sk_eval_function_list;
sk_eval_handler sk_eval_function_dump, sk_eval_function_restore;
void sk_eval_fcall_for_rule(sk_eval_run *run, const sk_request *request, sk_reply *reply); // with its account
bool sk_eval_has_function(const sk_eval_run *run, sk_slice name);

// What a part runs at the leader (redis/parts.def). Any field may be NULL.
typedef struct sk_part_eval {
    sk_eval_handler *run;                                                        // its commands that have sk_run_eval
    bool (*order)(sk_eval_run *run, const sk_request *request, sk_reply *reply); // without a row. False: not its own
    // Around each FUNCTION command. The second may cancel the run, and frees what the first has noted.
    void (*note_functions)(const sk_eval_run *run, sk_buffer *note);
    void (*guard_functions)(sk_eval_run *run, sk_buffer *note);
} sk_part_eval;

#endif
