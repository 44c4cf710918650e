// One step of a rule, which the leader runs on a fork as it does a script: read the progress, process a batch of input,
// move the progress. A repeated step finds nothing to do. For this folder only.
//
//   define.h     RULE CREATE and ALTER
//   review.h     judging each subject again, after the definition has changed
//   commands.c   RULE PAUSE, RESUME, DROP, RETIRE and TEST; the node's orders (orders.h)
//   step.c       what all inputs share: calling the function, undoing, failures, depth
//   windows.c    series: windows, thresholds, absence
//   events.c     what an event does: stream, function, topic, desired state
//   wishes.h     what it wants of switches
//   alarms.h     alarms of a rule with SEVERITY
//   wording.h    how they speak of a series and its value
//   rights.c     what other users must not choose for a rule
//   entries.c    streams
//   outbox.c     commands for the broker, on their way from another space
#ifndef SK_SITE_RULES_STEP_STEP_H
#define SK_SITE_RULES_STEP_STEP_H

#include "eval/run.h"
#include "site/rules/state/alarm.h"

// The lowest byte of a depth counts how often in a row rules have made the input. The rest is its breadth: to how many
// inputs the first one has grown.
enum { SK_RULE_DEPTH_MAX = 8, SK_RULE_BREADTH_MAX = 10000, SK_RULE_ERROR_MAX = 256 };

// A place in the entry, and what is not in the fork's state of that moment.
typedef struct sk_rule_mark {
    size_t size, count;
    bool in_revision;
} sk_rule_mark;

typedef struct sk_rule_tally {
    uint64_t counts[SK_RULE_COUNTS];
    bool failing, recovered; // the last input failed, or did not
} sk_rule_tally;

typedef struct sk_rule_step {
    sk_rule_editor editor;
    sk_eval_run *run;
    const sk_rule *rule;
    uint64_t now_ms;
    sk_reply *trial; // RULE TEST: gets the results
    size_t shown;

    uint64_t work_begin;
    bool stopped; // it has taken long enough
    bool takes_late_sample;
    bool held; // the input waits, for the reason in `error`
    sk_rule_tally tally, tally_before;
    sk_buffer reply, error, arguments, scratch;

    sk_keyspace *saved; // the state at `saved_at`
    sk_rule_mark saved_at, input_at;

    uint64_t depth;  // of what it writes now; 0: nothing yet
    uint64_t inputs; // since that depth began
    struct {
        uint64_t id, read;
        sk_stream_id last;
    } sources[SK_STREAM_RULES_MAX]; // of the rules on streams, in their order, when that depth began
} sk_rule_step;

// Outside of a step, only `editor` and `run` are used.
void sk_rule_step_init(sk_rule_step *step, sk_eval_run *run);
void sk_rule_step_begin(sk_rule_step *step, sk_eval_run *run, const sk_rule *rule);
// Stores counts and error, unless it is a test. False: it was held.
bool sk_rule_step_end(sk_rule_step *step);
bool sk_rule_step_goes_on(const sk_rule_step *step);
void sk_rule_step_hold(sk_rule_step *step, sk_slice why);
// Has the rule's user the right to this request?
bool sk_rule_step_may(const sk_rule_step *step, size_t argc, const sk_slice *argv);
bool sk_rule_step_may_read(const sk_rule_step *step, sk_slice series);

// ---- One input. Functions that return false leave the error in step->reply ----

// False: it is too deep or too broad to be processed.
bool sk_rule_input_begin(sk_rule_step *step, uint64_t depth);
// Before any other effect. If it fails, it has written nothing.
bool sk_rule_input_call(sk_rule_step *step, sk_slice key, size_t count, const sk_slice *arguments);
bool sk_rule_input_command(sk_rule_step *step, size_t argc, const sk_slice *argv); // with the user's rights
void sk_rule_input_refuse(sk_rule_step *step, const char *error);
// Counts the error in step->reply, and puts it and these fields in the rule's stream of errors.
void sk_rule_input_failed(sk_rule_step *step, size_t count, const sk_slice *fields);
// For RULE TEST: the fields, and what the function says.
void sk_rule_input_show(sk_rule_step *step, size_t count, const sk_slice *fields, bool called);
// False: the step is held, and nothing of this input has happened.
bool sk_rule_input_end(sk_rule_step *step);

// ---- The other files ----

typedef struct sk_rule_event {
    const char *kind;
    sk_slice key, labels;
    const sk_rule_claimed *claims; // of the series' track
    uint64_t time, depth;
    double value;
    enum sk_rule_text patch; // 0: none
    bool renews;             // a condition that holds already begins again
    bool is_inherited;       // for all that is known, it has held ever since the backup (state/inherited.h)
    bool owes_patch;         // though it is inherited, the backup has never desired that
    const char *error;       // not NULL: only this is reported
    const sk_alarm *alarm;   // as the event leaves it; NULL: it is about none
} sk_rule_event;

bool sk_rule_event_emit(sk_rule_step *step, const sk_rule_event *event); // as sk_rule_input_end

void sk_rule_windows_step(sk_rule_step *step);
void sk_rule_windows_try(sk_rule_step *step, uint64_t from, uint64_t to);
void sk_rule_entries_step(sk_rule_step *step);
void sk_rule_entries_try(sk_rule_step *step, sk_stream_id first, sk_stream_id last);

// False: it is full. An effect has then displaced the oldest effect, and a wish has not been taken.
bool sk_rule_outbox_add(sk_rule_step *step, size_t argc, const sk_slice *argv);
void sk_rule_outbox_forget(sk_eval_run *run, sk_slice space);
void sk_rule_outbox_deliver(sk_eval_run *run, sk_slice batch, sk_reply *reply);
bool sk_rule_outbox_sent(sk_eval_run *run, sk_slice receipt); // true: it may have refused wishes until now

#endif
