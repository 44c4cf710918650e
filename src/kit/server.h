// How `skein` reaches a cluster, or a Redis server: one connection, to the first of its addresses that answers. It is
// used in one of two ways.
//
// Calls: one request and its reply. Each begins afresh, and connects if it must.
//
// Pipelines: open, then requests and replies in any number. A failure that is not one key's (a lost connection, no
// leader, no memory, no permission) is sticky: `code` is set, requests are dropped, and every reply is an error until
// the connection is opened again. So callers check once.
#ifndef SK_CLI_MIGRATE_SERVER_H
#define SK_CLI_MIGRATE_SERVER_H

#include "base/arena.h"
#include "kit/cli.h"
#include "kit/scratch.h"

enum { SK_SERVER_PROBLEM_MAX = 1024 };
#define SK_SERVER_GREETING (2 * SK_S) // a node that has not answered by then is passed over, unless it is the last

typedef struct sk_server {
    const sk_verb *verb;      // in whose name it complains
    const sk_endpoint *nodes; // borrowed; without any, there is only `endpoint`
    size_t node_count, node_index;
    sk_endpoint endpoint;        // the node that was asked last
    sk_ns patience;              // for a reply
    const char *user, *password; // NULL: none
    unsigned long database;
    const char *space; // to select by its name; NULL: none
    bool local_reads;  // READMODE local
    bool resp3;
    bool waits_while_alive; // `patience` begins again, some times, while the node answers on another connection
    sk_remote remote;
    sk_scratch *scratch;                 // owned; if set, it answers in place of `remote`
    const sk_resp_value *reply;          // to the last call, until the next; NULL: there is none
    const sk_resp_value *early;          // the next reply, if sk_server_await has read it
    int level_before;                    // see level_notice.h; 0: not known
    bool in_doubt;                       // the last call was sent, and not answered
    int code;                            // 0, or the exit code for what went wrong
    char problem[SK_SERVER_PROBLEM_MAX]; // what that was, or else the last error reply
} sk_server;

void sk_server_init(sk_server *server); // the caller sets `endpoint` or `scratch`
// For the nodes that the arguments name, or for one. `patience` 0: two minutes.
void sk_server_init_cluster(sk_server *server, const sk_arguments *arguments, sk_ns patience);
void sk_server_init_node(sk_server *server, const sk_verb *verb, const sk_endpoint *node, sk_ns patience);
void sk_server_deinit(sk_server *server);
int sk_server_complain(const sk_server *server); // prints `problem` if `code` is set, and returns `code`
int sk_server_finish(sk_server *server);         // complains, then deinit

// Returns `code`, which any error reply sets. A node that says "try again" passes the request on to the next, until each
// has had it. What may have been applied is never sent again.
int sk_server_call(sk_server *server, size_t argc, const sk_slice *argv);
int sk_server_ask(sk_server *server, const char *const *words); // the same; `words` ends with NULL

// Connects anew, logs in and selects the database. Returns `code`.
int sk_server_open(sk_server *server);
// For the end of a do-while loop: if what went wrong may pass, waits, connects again and returns true. Gives up after
// some attempts, which it counts from 0.
bool sk_server_retry(sk_server *server, int *attempts);
void sk_server_fail(sk_server *server, int code, sk_slice why);
void sk_server_check_io(sk_server *server, bool good); // of the file that the replies go to; fails with errno

void sk_server_request(sk_server *server, size_t argc, const sk_slice *argv);
// Queues a request: words with single spaces between them, where %s stands for a sk_slice and %u for a uint64_t.
void sk_server_send(sk_server *server, const char *format, ...);
// Sends what is queued, and waits until the deadline. True: sk_server_reply would not wait. False is no failure.
bool sk_server_await(sk_server *server, sk_ns deadline);
// The next reply, borrowed until the one after it. Never NULL.
const sk_resp_value *sk_server_reply(sk_server *server);
// The same for a request without which nothing can go on: any error is sticky.
const sk_resp_value *sk_server_needed_reply(sk_server *server);

// A copy that lives in the arena.
sk_resp_value sk_resp_copy(sk_arena *arena, const sk_resp_value *reply);

// One step of SCAN from *cursor, which is 0 again at the end. Returns the keys, in the arena.
sk_resp_value sk_server_scan(sk_server *server, const char *pattern, uint64_t *cursor, sk_arena *arena);
// Selects a space of Skein by its name. Returns `code`.
int sk_server_select_space(sk_server *server, const char *name);

int64_t sk_migrate_wall_ms(void);
int64_t sk_server_now_ms(const sk_server *server); // from which its times to live count
uint64_t sk_migrate_take_number(sk_slice *text);   // the digits at the front, and one byte behind them
// "skein VERB: KEY: why" on stderr, with the key made printable.
void sk_migrate_complain(const char *verb, sk_slice key, const char *why);

#endif
