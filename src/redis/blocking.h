// What a node has to know about a command that blocks. In a key space these commands never wait: they reply nil when
// there is nothing, which is also what they do in MULTI and in scripts. The node runs them again when there is
// something (docs/programming/messages.md).
//
// To add one: the flag BLOCKING in its row, and a line in `forms` in blocking.c, or `blocks_with` in its part's row.
#ifndef SK_REDIS_BLOCKING_H
#define SK_REDIS_BLOCKING_H

#include "redis/request.h"

enum sk_blocking_kind {
    SK_BLOCKING_LIST,  // takes elements of a list
    SK_BLOCKING_ZSET,  // takes members of a sorted set
    SK_BLOCKING_GROUP, // takes new entries for a consumer group
    SK_BLOCKING_LOCK,  // takes a place among the holders of a lock
    SK_BLOCKING_READ,  // XREAD: takes nothing away from others
};

typedef struct sk_blocking {
    enum sk_blocking_kind kind;
    uint64_t timeout_ms;    // 0: for ever
    size_t keys, key_count; // the arguments that it waits for
    size_t group;           // GROUP: the argument with its name
    uint64_t wanted;        // how many it takes at most
    bool moves;             // to another list: the reply is the element alone
    bool names_no_key;      // in its reply
    bool last;              // LIST: from the tail
} sk_blocking;

// False if the request does not ask to wait, or its arguments are wrong. True does not say that they are all right.
bool sk_blocking_parse(const sk_request *request, sk_blocking *out);
// The timeout in seconds at this index. False: the error has been replied.
bool sk_call_timeout(sk_command_call *call, size_t index);

// How many things such a request could take from this key now. UINT64_MAX: its group is gone, so it would fail.
uint64_t sk_blocking_supply(sk_machine *machine, const sk_blocking *blocking, const sk_slice *argv, sk_slice key);
// Encodes an XREAD with each `$` replaced by the ID that it stands for now.
void sk_blocking_pin(sk_machine *machine, const sk_blocking *blocking, const sk_request *request, sk_buffer *out);
// The name under which changes of a key that XREAD reads are announced (notice.h).
sk_slice sk_blocking_notice_name(sk_slice key);

bool sk_blocking_is_nil(sk_slice reply);
uint64_t sk_blocking_deadline(sk_machine *machine, sk_slice key); // on the space's clock; 0: none
// Encodes the command that puts back what this reply took. False if nothing has left the key space.
bool sk_blocking_undo(const sk_blocking *blocking, sk_slice reply, sk_buffer *out);
// Encodes a RESTORE that creates the key as `undo` would, but with this time to live. Unlike a push and an EXPIRE, it
// fails with BUSYKEY if somebody else has created the key meanwhile. False: the value is too large for that.
bool sk_blocking_undo_with_ttl(sk_machine *machine, sk_slice key, sk_slice undo, uint64_t ttl_ms, sk_buffer *out);

#endif
