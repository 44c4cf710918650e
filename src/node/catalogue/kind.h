// The kinds of space: what a space holds and which options it takes. All ordered protocols share one kind and all
// mergeable ones another. The texts for error replies continue the words "a <protocol> space".
#ifndef SK_NODE_KIND_H
#define SK_NODE_KIND_H

#include "protocol/machine.h"
#include "protocol/protocol.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/keyspace.h"
#include "redis/request.h"

enum sk_durability { SK_DURABILITY_ALWAYS, SK_DURABILITY_GROUP, SK_DURABILITY_VOLATILE };
enum { SK_SPACE_OPTION_WORDS_MAX = 128 }; // names plus values
enum { SK_VOLATILE_WRITTEN_MS = 1000 };
// Only a connection can choose the last.
enum sk_reads_mode { SK_READS_DEFAULT, SK_READS_LINEARIZABLE, SK_READS_SESSION, SK_READS_LOCAL, SK_READS_TENTATIVE };

typedef struct sk_space_kind {
    // An empty machine. Closed through its ops. `options` as the catalogue keeps them (sk_command_encode of names and
    // values), accepted by options_ok.
    sk_machine *(*open)(sk_node_id node, sk_slice options);
    sk_keyspace_facts (*facts)(const sk_machine *machine);
    bool (*has_prefix)(const sk_machine *machine, sk_slice prefix); // a key that begins so? (the default space's kind)
    // What a write costs beyond its own bytes (keyspace.h). NULL: no command does.
    uint64_t (*weight)(const sk_machine *machine, const sk_command *command, size_t argc, const sk_slice *argv,
                       uint64_t ahead);
    // What a command needs that this machine lacks, for an error reply; NULL: nothing. NULL: the machine replies itself.
    const char *(*unsupported)(const sk_request *request);
    // Its locks and prepared parts of transactions across spaces. NULL: it takes no part in them.
    const sk_keyspace *(*votes)(const sk_machine *machine);
    bool votes_by_key; // each key is a part of a transaction by itself, and cannot be claimed
    bool answers_late; // a write that the replica has taken may not show in the machine yet, and still succeed
    bool transient;    // it may forget any key, and its images are empty
    void (*set_memory_max)(sk_machine *machine, uint64_t bytes); // logical bytes; 0: no bound
    const char *const *options; // names, lower case, NULL at the end; memory-max, which every kind has, apart
    const char *options_help;   // what there is, for an error reply
    // May a space have these options, `given` having been given now, in the same form, when it is created or later?
    // False: why not is appended, for an error reply. NULL: it has none.
    bool (*options_ok)(sk_slice options, sk_slice given, bool created, sk_buffer *why);
    // The options have changed while the space is open: the catalogue's, so the same on every node. NULL: it has none.
    void (*set_options)(sk_machine *machine, sk_slice options);
} sk_space_kind;

const sk_space_kind *sk_space_kind_of(const sk_protocol *protocol);
const char *sk_durability_refused(const sk_protocol *protocol, enum sk_durability durability); // NULL, or why not
// Decodes options as the catalogue keeps them. The result points into `words` and `encoded`.
sk_space_options sk_space_options_decode(sk_slice encoded, sk_slice words[SK_SPACE_OPTION_WORDS_MAX]);
#define SK_OPTION_POLICY "memory-policy"
bool sk_space_options_policy(sk_slice encoded,
                             enum sk_eviction_policy *out); // false: they name one that does not exist
#define SK_OPTION_COMPRESS "compress"                       // every kind has it
bool sk_space_options_compress(sk_slice encoded);
// Spaces whose members trust a leader have these two: a number of bytes, and "drop" or "refuse".
#define SK_OPTION_HISTORY      "history-max"
#define SK_OPTION_HISTORY_FULL "history-full"
typedef struct sk_history_options {
    uint64_t max; // 0: off
    bool refuses;
} sk_history_options;
sk_history_options sk_space_options_history(sk_slice encoded);
// Every kind has it: for how long the newest sample of a series counts in PromQL. A duration such as 30d, or "default".
#define SK_OPTION_LOOKBACK "lookback"
bool sk_space_lookback_parse(sk_slice text, uint64_t *ms); // 0: the default
uint64_t sk_space_options_lookback(sk_slice encoded);
// Every kind has it: whether PromQL calculates as Prometheus does ("strict") or as sensors need it ("sensors"). With
// "default" a space follows the default space, and that one is strict.
#define SK_OPTION_PROMQL "promql"
enum sk_arithmetic { SK_ARITHMETIC_DEFAULT, SK_ARITHMETIC_STRICT, SK_ARITHMETIC_SENSORS };
bool sk_space_arithmetic_parse(sk_slice text, enum sk_arithmetic *out);
enum sk_arithmetic sk_space_options_arithmetic(sk_slice encoded);
// Only the default space has it: the promises that the site's owner does without, with commas between them, or "none".
#define SK_OPTION_WAIVED "waived"
enum { SK_WAIVED_BACKUP = 1, SK_WAIVED_DELIVERY = 2, SK_WAIVED_UNGUARDED = 4 }; // the last from level 6 on
bool sk_space_waived_parse(sk_slice text, unsigned *out);
unsigned sk_space_options_waived(sk_slice encoded);
// A raft space has this one: how long readings may wait for disks. A duration, or "0" or "off".
#define SK_OPTION_SYNC "sync-every"
bool sk_space_sync_parse(sk_slice text, uint32_t *ms);
uint32_t sk_space_options_sync_ms(sk_space_options options);
// Every space that is not byzantine has this one: "0", "1ms" to "100ms", or "default", which is SK_NEVER.
#define SK_OPTION_DELAY "commit-delay"
bool sk_space_delay_parse(sk_slice text, sk_ns *out);
sk_ns sk_space_options_delay(sk_space_options options);
enum sk_reads_mode sk_reads_mode_default(const sk_protocol *protocol); // for a space created without READS

const char *sk_durability_name(enum sk_durability durability);
// The window of what is answered and not on disk, in milliseconds: 0 for always, N for group; volatile promises
// nothing. Half of it a record waits.
uint32_t sk_durability_window_ms(enum sk_durability durability, uint32_t group_ms);
// "none", "50 ms", ...: what a power cut may take of what was answered, for people. Returns `out`.
const char *sk_durability_loss(const sk_protocol *protocol, enum sk_durability durability, uint32_t group_ms, char *out,
                               size_t size);
const char *sk_reads_mode_name(enum sk_reads_mode mode);
bool sk_reads_mode_parse(sk_slice text, enum sk_reads_mode *out); // only those that a space can have

#endif
