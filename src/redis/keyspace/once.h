// ONCE client number deadline command [argument ...]
//
// A write that may be sent any number of times, through any nodes, and takes effect at most once. Each sending is a
// *copy* of the *call*. All copies have the same arguments, user and RESP version.
//
//   client     1 to 64 bytes that no other client of this user has, such as 16 random ones. A client has one call open
//              at a time, so each thread is a client. It is not tied to a connection
//   number     from 1 to 2^63 - 1, and greater than that of the client's last call. Gaps do no harm
//   deadline   in milliseconds of the *space's time*, at most 30,000 ahead. No copy runs from then on
//   command    one write that neither blocks nor publishes; also EVAL, FCALL and IFTOKEN. It needs the rights that it
//              needs alone, and ONCE needs none
//
// The space's time is Unix time as its log has it, except that it never goes back. So TIME on any node is a good first
// guess. Replies tell the time, and a client counts on from there by its monotonic clock. A wrong guess costs a round
// trip, never a second effect.
//
//   [time, reply]     The call has run, now or before, and this is its reply, which may be an error. It is the error
//                     APPLIED if the call ran before and its reply, of more than 4 KiB, was not kept
//   -LATE time ...    The deadline has passed. No copy has run, and none will
//   -CLOCK time ...   The deadline is more than 30 s ahead or 10 s behind. This copy has not run
//   -NOONCE why       The command or its space cannot be had once. This copy has not run; send it without ONCE
//   -UNKNOWN ...      This copy may run or have run, or the client has gone on to a greater number
//   any other error   This copy has not run: CLUSTERDOWN, TRYAGAIN, NOPERM and so on
//
// So a call is *not applied* after LATE, or when each copy that was sent got an error other than UNKNOWN. It may then
// be made anew, with another deadline. Otherwise it is *unknown* until a copy gets one of the first two replies, which
// it can for 10 s after the deadline.
//
// Only spaces with a trusted leader that lose no writes take it: raft, and synchronous primary. It needs level 3.
//
// The space keeps, in SK_TABLE_ONCE,
//     user, client -> number, a hash of the call, its reply; until the greatest deadline of that client + 10 s
// Invariant: if a call has run and the time is before its deadline + 10 s, its client has a record with that number or a
// greater one. Records are removed when new clients come, so an idle space writes nothing for them. The table has at
// most SK_ONCE_TABLE_MAX bytes and one record; beyond that calls get TRYAGAIN. It goes with its space: a call is not
// recognized once its keys have moved to another space by SPACE CREATE or SPACE DROP.
#ifndef SK_REDIS_KEYSPACE_ONCE_H
#define SK_REDIS_KEYSPACE_ONCE_H

#include "redis/keyspace/metadata.h"
#include "redis/transaction.h"

// These decide outcomes, and must never change.
enum {
    SK_ONCE_AT = 4, // where the command begins
    SK_ONCE_CLIENT_MAX = 64,
    SK_ONCE_AHEAD_MS = 30 * 1000,
    SK_ONCE_KEPT_MS = 10 * 1000,
    SK_ONCE_REPLY_MAX = 4096,
    SK_ONCE_TABLE_MAX = 4 * 1024 * 1024,
};

typedef struct sk_once {
    uint32_t user;
    sk_slice client; // borrowed
    uint64_t number, deadline_ms;
} sk_once;

// Appends the entry: a transaction (redis/transaction.h) of this one command.
void sk_once_write(sk_buffer *out, const sk_once *once, size_t argc, const sk_slice *argv);

// One copy, while it is applied.
typedef struct sk_once_run {
    struct sk_keyspace *keyspace;
    void (*edit)(void *owner, sk_metadata_edit edit); // if set, it makes the changes
    void *owner;
    sk_slice command;
    // Private.
    sk_slice key;
    size_t reply_at;
    uint64_t number, hash, until_ms;
} sk_once_run;

// True: run `command`, append its reply to `out`, and call end. False: `out` has the whole answer.
bool sk_once_begin(sk_once_run *run, const sk_command_context *context, sk_transaction *entry, sk_buffer *out);
void sk_once_end(sk_once_run *run, const sk_buffer *out);

size_t sk_once_head_size(sk_slice answer); // of what precedes the command's own reply; 0: it is an error

#endif
