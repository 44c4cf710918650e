// Says whether files have come or gone in the node's directory and its folders, and wakes a sleeping node when one goes.
//
//     a deletion --inotify--> half a second --> a new stamp, a turn --> the roll call's pause --> another turn
//
// The half second lets a command such as rm -r finish before anything is put back. Without inotify, whose instances are
// limited, the stamp still follows in the turns that happen anyway.
//
// A program that empties a file of the log or a snapshot shows itself by closing it, which counts as a deletion. To watch
// for changes instead would wake the node at each of its own writes.
#ifndef SK_HOST_FOLDER_WATCH_H
#define SK_HOST_FOLDER_WATCH_H

#include <stdbool.h>
#include <uv.h>
#include "base/time.h"

typedef struct sk_folder_watch sk_folder_watch;

struct sk_folder_watch {
    const char *directory;                // NULL: the stamp stays 0
    const char *tls_dir;                  // may be empty
    void (*wake)(sk_folder_watch *watch); // causes a turn

    int fd; // the inotify descriptor; -1: none
    uv_poll_t poll;
    uv_timer_t timer;
    bool is_settling;   // the half second after a deletion is running
    uint64_t deletions; // part of the stamp, since the folders' times are coarse
    uint64_t stamp;
    sk_ns look_at;
};

void sk_folder_watch_open(sk_folder_watch *watch, uv_loop_t *loop); // after the first three fields have been set
void sk_folder_watch_close(sk_folder_watch *watch);                 // the loop must run once more
// A number that changes with the folders. It looks at them once in two seconds at most.
uint64_t sk_folder_watch_stamp(sk_folder_watch *watch, sk_ns now);
uint64_t sk_folder_watch_size_of(const sk_folder_watch *watch, const char *name); // UINT64_MAX: unknown

#endif
