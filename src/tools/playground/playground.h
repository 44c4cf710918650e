// The playground: a real cluster on one machine, its nodes started, watched and ended by one process.
//
//   main loop (poll) --+-- nodes    found, start, kill and reap processes      playground_nodes.c
//                      +-- pollers  each node's status, once a second          poller.c
//                      +-- control  `skein playground kill 2` from elsewhere   playground_control.c
//                      +-- links    the relay, on its own thread               links.c
//                      +-- screen   display and keys                           playground_screen.c
//
// Invariants: a node is running exactly if pid > 0; paused only when running. Every process started here is ended by
// its pid before the playground ends, and by the kernel if the playground is killed.
#ifndef SK_CLI_PLAYGROUND_H
#define SK_CLI_PLAYGROUND_H

#include <sys/types.h>
#include <termios.h>
#include "kit/poller.h"
#include "kit/cli.h"
#include "tools/playground/links.h"

enum {
    SK_PLAYGROUND_NODES_MAX = 9,
    SK_PLAYGROUND_PATH_MAX = 512,
    SK_PLAYGROUND_CLIENTS_MAX = 8,
    SK_PLAYGROUND_EVENTS_MAX = 10,
    SK_PLAYGROUND_EVENT_SIZE = 120,
};

typedef struct playground_node {
    uint32_t number;
    pid_t pid; // 0: not running
    bool paused;
    bool cut; // from all others; clients still reach it
    bool ever_started;
    uint16_t port, peer_port, http_port, mqtt_port;
    int end_status;   // of waitpid, once it has ended
    sk_ns restart_at; // 0: no automatic restart
    sk_poller poller;
} playground_node;

// A connection to the control socket. It sends one line, gets a reply and is closed.
typedef struct playground_client {
    int socket; // -1: free
    char line[64];
    size_t size;
    playground_node *awaited; // answered once this node has ended
} playground_client;

typedef struct playground {
    // options
    uint32_t node_count;
    uint16_t port_base;
    char directory[SK_PLAYGROUND_PATH_MAX];
    bool temporary;      // directory was made here and goes away at the end
    sk_ns restart_after; // 0: dead nodes stay dead
    sk_ns interval;      // between status polls; 0: none once ready
    char skeind[SK_PLAYGROUND_PATH_MAX];
    bool tours;      // once it serves, tour.c takes the place of the loop
    bool direct;     // nodes dial each other without a relay: nothing can be cut
    sk_links *links; // NULL: direct
    char **extra;    // more arguments for every skeind
    int extra_count;
    char cluster_id[33];

    // the nodes and their last status
    playground_node nodes[SK_PLAYGROUND_NODES_MAX];
    sk_cluster_view *view;

    // readiness
    bool ready;
    bool is_new; // it was founded by this start, and lacks some of a new site's settings
    bool is_bare;
    size_t settings_made;
    bool written; // a write has succeeded
    sk_ns written_at;
    sk_remote prober;     // sends that write
    sk_ns probe_deadline; // 0: none under way
    uint32_t leader;      // announced last
    uint64_t term;

    int signals;  // signalfd
    int lock;     // the directory's, held while running
    int listener; // control socket
    int folder;   // the directory; /proc/self/fd/N/control keeps the socket's path short
    playground_client clients[SK_PLAYGROUND_CLIENTS_MAX];

    // the screen
    bool screen;
    bool colour;
    char key;                // a letter that waits for its digit
    struct termios terminal; // as it was before
    sk_ns started_at;
    char events[SK_PLAYGROUND_EVENTS_MAX][SK_PLAYGROUND_EVENT_SIZE];
    size_t event_count;

    bool ending;
} playground;

// Prints an event, or adds it to the screen's list.
void sk_playground_say(playground *ground, const char *format, ...) __attribute__((format(printf, 2, 3)));

// ---- Nodes ----

// Finds another of our programs: beside this one, else in PATH. 0 or SK_ENOENT.
int sk_find_program(const char *name, char *out, size_t size);
// Creates and locks the directory, and reads or writes its founding parameters. 0, or prints an error and returns an
// exit code.
int sk_playground_take_directory(playground *ground);
// Checks the ports and founds each node's directory. 0, or prints an error and returns an exit code.
int sk_playground_found(playground *ground);
int sk_playground_start_node(playground *ground, playground_node *node); // 0 or SK_EFAILED
// Collects ended processes.
void sk_playground_reap(playground *ground);
// "signal 9" or "exit 78".
const char *sk_playground_end_text(const playground_node *node, char *out, size_t size);
// Ends all nodes and waits for them: gently first, after a limit or a second signal by force.
void sk_playground_end_nodes(playground *ground);
// Shows the end of a node's log on stderr.
void sk_playground_show_log(const playground *ground, const playground_node *node);
void sk_playground_remove_directory(const playground *ground);

// kill, stop, start, pause, resume, cut or heal (without a node: all). 0, or SK_EINVAL with `why` set (a text for
// people, SK_PLAYGROUND_EVENT_SIZE bytes).
int sk_playground_act(playground *ground, const char *action, playground_node *node, char *why);
bool sk_playground_is_action(const char *word);
// "cut off", "alone" (all others are), or "".
const char *sk_playground_cut_text(const playground *ground, const playground_node *node);

// ---- Control ----

int sk_playground_listen(playground *ground); // 0 or SK_EFAILED
void sk_playground_accept(playground *ground);
void sk_playground_client_ready(playground *ground, playground_client *client);
// Answers those who waited for this node's end.
void sk_playground_clients_node_ended(playground *ground, playground_node *node);
// The other side: sends one line to the playground that runs in `directory`, prints its answer. An exit code.
int sk_playground_send(const char *directory, const char *action, unsigned long number);

// ---- Screen ----

void sk_playground_screen_open(playground *ground);
void sk_playground_screen_close(playground *ground);
void sk_playground_screen_draw(playground *ground);
void sk_playground_screen_key(playground *ground, char key);

#endif
