// A connector is a program of ours that talks to something outside the cluster, on one machine at a time. This header is
// all that a kind of connector needs. A new kind is a folder, an sk_connector_kind, and a line in kinds.def.
//
//     skein connector add --> check, prepare --> the definition, in the system space
//     skein connector run, on each machine --> a keeper for each definition --> while it holds the claim, a worker: run
//     skein connector test --> on the machine that runs it, a process beside the worker: probe
//
// `check` comes first in each of these processes, so the other functions find what it has left in `state`. A worker keeps
// nothing that matters: it is ended with SIGKILL.
#ifndef SK_CONNECTORS_RUNNER_CONNECTOR_H
#define SK_CONNECTORS_RUNNER_CONNECTOR_H

#include "base/arena.h"
#include "base/ring.h"
#include "kit/server.h"
#include "wire/connectors.h"

typedef struct sk_connector sk_connector;

// Functions that return false have called sk_connector_refuse. Those marked "optional" may be NULL.
typedef struct sk_connector_kind {
    const char *name, *usage, *summary; // `usage` is what follows the kind in `skein connector add NAME KIND`
    const char *operand;                // the name of the one word that it needs besides its flags; NULL: none
    const sk_flag *flags;               // administrators see their values, so secrets belong in files
    size_t flag_count;
    size_t state_size;
    const struct sk_claim_pace *pace; // of a takeover (kit/claimant.h); NULL: steady
    const char *spread_claims;        // a pattern: connectors with such claims spread over the machines (balance.h)
    bool may_change_claim;            // what `retire` removes does not depend on the claim
    bool changes_network;             // it keeps CAP_NET_ADMIN and CAP_NET_RAW

    // Reads the settings and all their files, without a connection. Asks for rights and may choose the claim.
    bool (*check)(sk_connector *connector);
    // Optional. In `add`, with the administrator's login: makes what it needs in the cluster, and may pin it. It runs
    // again when a definition is replaced. An error of `admin` is reported by the caller.
    bool (*prepare)(sk_connector *connector, sk_server *admin);
    // Optional. In `remove`, before its user is deleted. It has the settings, but no files, and `check` has not run.
    void (*retire)(sk_connector *connector, sk_server *admin);
    // Works and retries for as long as it lives. If it returns or crashes, it is started again after a pause.
    void (*run)(sk_connector *connector);
    // One real exchange, which must not disturb a worker. True: sk_connector_answer has the far side's answer.
    bool (*probe)(sk_connector *connector);
    void (*close)(sk_connector *connector);        // optional; frees what `check` has made, even if that failed
    bool (*is_candidate)(sk_connector *connector); // optional; false: this machine never runs it, which is no fault
    // Optional. Like `run`, but on every machine that may run it, with or without the claim. It reports only
    // by sk_connector_log and the sk_connector_watch_ functions.
    void (*watch)(sk_connector *connector);

    // Optional, and called by the keeper at each beat, so they must not block.
    bool (*can_serve)(sk_connector *connector); // false: this machine leaves it to the others
    // In place of `run`: acts no longer than `until`. The standbys `hear` what it appends to `news`, if all
    // goes well.
    bool (*hold)(sk_connector *connector, sk_ns until, sk_buffer *news);
    void (*hear)(sk_connector *connector, sk_slice news);
    void (*let_go)(sk_connector *connector);
} sk_connector_kind;

enum { SK_CONNECTOR_STATE_SIZE = 24, SK_CONNECTOR_WORDS_SIZE = 320 };

enum sk_probe_outcome { SK_PROBE_SETTLED, SK_PROBE_FAILED, SK_PROBE_PASSED }; // see sk_connector_set_outcome

// What a keeper and its worker tell the runner, in memory that they share. Times are on sk_client_now; 0: never.
typedef struct sk_connector_status {
    bool holds;
    char state[SK_CONNECTOR_STATE_SIZE], words[SK_CONNECTOR_WORDS_SIZE];
    uint64_t waiting;
    int64_t success_at; // before the machine started, it is negative
    sk_ns failing_since, unreachable_at, due_at;
    bool work_fails, watch_fails;             // whose failure it is; it ends when both have ended
    bool serves_some;                         // the failure of its work concerns only a part of it
    char work_state[SK_CONNECTOR_STATE_SIZE]; // the worker's last word, to which the state returns then
    enum sk_probe_outcome outcome;
    char probe_words[SK_CONNECTOR_WORDS_SIZE]; // of a test that has failed
} sk_connector_status;

// A file that sk_connector_file has put into memory.
typedef struct sk_connector_copy {
    const char *given, *copy; // paths
    int descriptor;
} sk_connector_copy;

struct sk_connector {
    const sk_connector_kind *kind;
    const char *name;
    void *state; // the kind's, zeroed at first
    // The node of this machine, with the connector's own login. Set for `run`, `probe` and the keeper's calls.
    sk_endpoint node, mqtt; // `mqtt.port` is empty if the node has no port for MQTT that it can use
    uint32_t node_id;
    const char *cluster_id;
    const char *holder;         // in a worker, the name by which its keeper holds the claim; NULL: it is pinned
    const sk_connector *former; // in `skein connector set`, the stored definition with its secrets; else NULL

    // private
    sk_ring fields, files, secrets; // of sk_connector_field (definition.h), sk_connector_copy and sk_slice
    bool is_new;                    // it is being added
    const char *local_files;        // the folder of "local:NAME"
    sk_buffer rights;
    sk_buffer given_now; // in `set`: its values, a line each
    sk_buffer read_now;  // and the contents of the files that it has read
    char said[SK_CONNECTOR_WORDS_SIZE];
    sk_connector_status *status;
    sk_arena texts;
};

// ---- Settings. What is returned lasts as long as the connector ----

// Of a flag ("--to") or the operand. "" for a flag without a value; NULL: not given.
const char *sk_connector_setting(const sk_connector *connector, const char *name);
const char *sk_connector_keep(sk_connector *connector, sk_slice text); // a terminated copy
// Pass every path that the user gave through here, also those that stand in a file, and open the result instead. `add`
// reads the file into the definition; elsewhere the result names a copy in memory. "local:NAME" is not stored: it is a
// file in /etc/skein/connectors on each machine. NULL: refused. With a NULL connector it returns `path`.
const char *sk_connector_file(sk_connector *connector, const char *path);
// This text is replaced by *** in all that the connector reports. That is done already for each line of its files whose
// first word has "pass", "token" or "secret" in it.
void sk_connector_hide(sk_connector *connector, sk_slice secret);
const char *sk_connector_dashboard(const sk_connector *connector); // its present URL, as the node tells; empty: none
// For a keeper: the backups show a successor of this site. That may change at any time.
bool sk_connector_is_site_replaced(const sk_connector *connector);

#define SK_CONNECTOR_FORMAT(at) __attribute__((format(printf, at, (at) + 1)))

bool sk_connector_refuse(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2); // returns false
bool sk_connector_answer(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2); // returns true

// ---- For `check` and `prepare`. They count only while it is being added ----

// One rule of ACL SETUSER for its user, connector:NAME, which has no other rights but those to its claim.
void sk_connector_allow(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2);
// The key of its claim, in place of connector:NAME; so it never runs beside a program that has the same.
// Let it begin with connector:, since a full space lets only a few kinds of key change (site/uplinks/state/claim.h).
void sk_connector_claim(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2);
// It runs on this node's machine alone, without a claim, and so also without a majority.
void sk_connector_pin(sk_connector *connector, uint32_t node);
// Stores a further setting, such as what `prepare` has found out. `name` is static, and begins with the kind's.
void sk_connector_remember(sk_connector *connector, const char *name, const char *value);
// The definition does not get the contents of this file of sk_connector_file. False: it is a local one, and stays readable.
bool sk_connector_withhold_file(sk_connector *connector, const char *path);
// `set` reads a file anew if its command line names it, or a file that was read anew. True: it uses the stored copy.
bool sk_connector_keeps_file(const sk_connector *connector, const char *path);
void sk_connector_inherit(sk_connector *connector, const char *name); // that field of `former`, if there is one
// For `prepare`, in `set` and `add --replace` alike: asks `is_like` of the definition that it replaces, once that is
// checked. False also if this login may not read its secrets, or the node is too old to tell.
bool sk_connector_is_like_replaced(const sk_connector *connector, sk_server *admin,
                                   bool (*is_like)(const sk_connector *connector, const sk_connector *replaced));
// The definition of this name in a reply to CONNECTOR LIST, or NULL.
const sk_resp_value *sk_connector_find(const sk_resp_value *definitions, const char *name);

// ---- For `run` and `hold`. They do no I/O but to log a change, and nothing with a NULL connector ----

// All is well, and this is what it does: a word such as "sending" or "connected". It ends a failure.
void sk_connector_works(sk_connector *connector, const char *state);
// The far side has confirmed something, so long ago. It does not end a failure.
void sk_connector_succeeded(sk_connector *connector, sk_ns ago);
void sk_connector_forget_success(sk_connector *connector); // the far side has lost it again
void sk_connector_waiting(sk_connector *connector, uint64_t count);
// In the far side's own words. The state is "failing", and after some seconds that raises an alert.
void sk_connector_fails(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2);
// The same, where another machine may do better: no route, no answer, no library. Call it at each attempt: if it
// is still called after some seconds, the keeper yields.
void sk_connector_cannot_reach(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2);
void sk_connector_serves_some(sk_connector *connector);      // it counts as well, until it next reports a failure
bool sk_connector_is_failing(const sk_connector *connector); // also from its last turn on this machine
bool sk_connector_is_well(const sk_connector *connector);    // it runs on this machine, neither failing nor overdue
// Unless it calls this again in that time, it is "overdue", which raises an alert. So a hang does not look like health.
void sk_connector_expect(sk_connector *connector, sk_ns within);
// A `probe` says FAILED if the worker might not find that failure soon. On the machine that runs the connector, the worker
// then has a failed test until it says SETTLED, or a later probe says PASSED. That starts it anew, without its pauses.
void sk_connector_set_outcome(sk_connector *connector, enum sk_probe_outcome outcome);
bool sk_connector_has_failed_probe(const sk_connector *connector);
// For `watch`, while it holds the claim: as sk_connector_cannot_reach, and the end of that. The worker goes on, and for
// the two functions above the connector is not failing.
void sk_connector_watch_fails(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2);
void sk_connector_watch_works(sk_connector *connector);
// A line for the unit's log, without secrets and control characters. Use it for whatever the far side has said.
void sk_connector_log(sk_connector *connector, const char *format, ...) SK_CONNECTOR_FORMAT(2);

#endif
