// The `skein` program. Each verb (subcommand) is described by a struct in its own file, with a table of flags.
#ifndef SK_CLI_CLI_H
#define SK_CLI_CLI_H

#include <stdbool.h>
#include "client/remote.h"

enum sk_exit { // sysexits.h, where it has one
    SK_EXIT_OK = 0,
    SK_EXIT_FAILED = 1,
    SK_EXIT_USAGE = 64,
    SK_EXIT_UNAVAILABLE = 69,
    SK_EXIT_SOFTWARE = 70,
    SK_EXIT_CANNOT_CREATE = 73,
    SK_EXIT_TRY_LATER = 75,
    SK_EXIT_NO_PERMISSION = 77,
    SK_EXIT_SIGNAL = 128, // plus its number, as shells have it
};

enum {
    SK_FLAGS_MAX = 64,
    SK_DEFAULT_PORT = 7379,
    SK_LOGIN_VARIABLES = 6,
    SK_ADDRESSES_MAX = 16,
    SK_NUMBER_TEXT_SIZE = 24
};

typedef struct sk_flag {
    const char *name;   // "--addr"
    const char *letter; // "-h", or NULL
    const char *value;  // what its value is called in the help; NULL: it has none
    const char *help;
} sk_flag;

typedef struct sk_verb sk_verb;

// A parsed command line.
typedef struct sk_arguments {
    const sk_verb *verb;
    // by index in the verb's flags; "" for a given flag without value; NULL: not given
    const char *values[SK_FLAGS_MAX];
    char converted[SK_FLAGS_MAX][SK_NUMBER_TEXT_SIZE]; // values that were given as times (kit/duration.h)
    bool wants_json; // every subcommand takes --json, whether its table has that flag or not
    int count;
    char **list;                         // what is not a flag
    sk_credentials credentials;          // from SK_FLAGS_SERVER
    sk_tls_files tls_files;              // of the credentials
    char saved[SK_LOGIN_VARIABLES][512]; // login.h
    bool needs_root;                     // to read the saved login that it would have used
    // Of a verb with SK_FLAGS_SERVER, at least one: --addr, or -h and -p, or SKEIN_ADDR, or 127.0.0.1:7379.
    sk_endpoint nodes[SK_ADDRESSES_MAX];
    size_t node_count;
    uint32_t ports_given; // a bit for each node whose port is on the command line
} sk_arguments;

struct sk_verb_room;

struct sk_verb {
    const char *name;
    const char *usage;   // behind the name
    const char *summary; // one line
    const char *help;    // what it does, for `skein help NAME`
    const sk_flag *flags;
    size_t flag_count;
    int (*run)(const sk_arguments *arguments); // an exit code
    // For a verb whose flags depend on its words: the verb that takes its place, made in `room`. May be NULL.
    const sk_verb *(*refine)(int argc, char **argv, struct sk_verb_room *room);
    const char *(*kind_at)(size_t index); // for completing `add NAME KIND`; NULL behind the last. May be NULL.
    bool has_dashed_words; // a word with one dash, such as -@all or -inf, is no flag unless it is a letter of one
};

typedef struct sk_verb_room {
    sk_verb verb;
    sk_flag flags[SK_FLAGS_MAX];
    char usage[256], help[256];
} sk_verb_room;

extern const sk_verb sk_verb_alarm;
extern const sk_verb sk_verb_rule;
extern const sk_verb sk_verb_link;
extern const sk_verb sk_verb_user;
extern const sk_verb sk_verb_call;
extern const sk_verb sk_verb_site;
extern const sk_verb sk_verb_audit;
extern const sk_verb sk_verb_ledger;
extern const sk_verb sk_verb_check;
extern const sk_verb sk_verb_status;
extern const sk_verb sk_verb_promise;
extern const sk_verb sk_verb_time;
extern const sk_verb sk_verb_undo;
extern const sk_verb sk_verb_top;
extern const sk_verb sk_verb_leader;
extern const sk_verb sk_verb_playground;
extern const sk_verb sk_verb_ca;
extern const sk_verb sk_verb_pki;
extern const sk_verb sk_verb_trust;
extern const sk_verb sk_verb_get;
extern const sk_verb sk_verb_put;
extern const sk_verb sk_verb_del;
extern const sk_verb sk_verb_keys;
extern const sk_verb sk_verb_watch;
extern const sk_verb sk_verb_query;
extern const sk_verb sk_verb_pub;
extern const sk_verb sk_verb_sub;
extern const sk_verb sk_verb_bridge;
extern const sk_verb sk_verb_float;
extern const sk_verb sk_verb_connector;
extern const sk_verb sk_verb_device;
extern const sk_verb sk_verb_modbus;
extern const sk_verb sk_verb_lock;
extern const sk_verb sk_verb_agent;
extern const sk_verb sk_verb_service;
extern const sk_verb sk_verb_uplink;
extern const sk_verb sk_verb_import;
extern const sk_verb sk_verb_export;
extern const sk_verb sk_verb_backup;
extern const sk_verb sk_verb_restore;
extern const sk_verb sk_verb_recover;
extern const sk_verb sk_verb_space;
extern const sk_verb sk_verb_member;
extern const sk_verb sk_verb_series;
extern const sk_verb sk_verb_bench;
extern const sk_verb sk_verb_doctor;
extern const sk_verb sk_verb_refusals;

// Sorts a verb's command line into flags and the rest; `list` has room for argc words. 0 or SK_EXIT_USAGE.
int sk_cli_parse(const sk_verb *verb, int argc, char **argv, sk_arguments *out, char **list);
// The same without reading a login.
int sk_cli_sort(const sk_verb *verb, int argc, char **argv, sk_arguments *out, char **list);
// Prints an error and a pointer to `skein help VERB`. Returns SK_EXIT_USAGE.
int sk_cli_usage(const sk_verb *verb, const char *format, ...) __attribute__((format(printf, 2, 3)));
// The value of a flag of this verb, or NULL. The name must be one of the table's.
const char *sk_cli_value(const sk_arguments *arguments, const char *name);
// A whole number within bounds: 0, or SK_EINVAL.
int sk_cli_number(const char *text, unsigned long min, unsigned long max, unsigned long *out);
// The same for a flag; without it `*out` stays. 0, or prints an error and returns SK_EXIT_USAGE.
int sk_cli_number_flag(const sk_arguments *arguments, const char *name, unsigned long min, unsigned long max,
                       unsigned long *out);
// The exit code for a server's error reply, by its first word.
int sk_cli_exit_code(sk_slice error);

// Flags that every verb with a server has.
#define SK_FLAGS_SERVER                                                                                                \
    {"--addr", NULL, "HOST:PORT", "the node to ask (default 127.0.0.1:7379, or $SKEIN_ADDR), or several with commas"}, \
        SK_FLAGS_SERVER_REST
#define SK_FLAGS_SERVER_REST                                                                              \
    {"--host", "-h", "HOST", "the same in two parts, as redis-cli has it"}, {"--port", "-p", "PORT", ""}, \
        {"--tls", NULL, NULL, "use TLS; the next three imply it"},                                        \
        {"--cacert", NULL, "FILE", "the authorities to trust (or $SKEIN_CACERT; default: the system's)"}, \
        {"--cert", NULL, "FILE", "a certificate to log in with (or $SKEIN_CERT)"},                        \
        {"--key", NULL, "FILE", "its private key (or $SKEIN_KEY)"},                                       \
        {"--user", NULL, "NAME", "log in as this user (or $SKEIN_USER)"},                                 \
        {"--pass", "-a", "PASSWORD", "its password (or $SKEIN_PASS, which other users cannot see)"}

#endif
