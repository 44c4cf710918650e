// An entry does not say whose it is. So from level 6 on, a node puts a mark and the maker behind DEVICE INVITE's hash,
// whether a client or a script has called it. Likewise MQTT PUBLISH gets a last word that names its *sender*, unless
// that is an administrator.
#ifndef SK_REDIS_MAKER_H
#define SK_REDIS_MAKER_H

#include "redis/part.h"

// A user's id, and that user's revoked_ms at the time. Zeros: nobody.
typedef struct sk_maker {
    uint64_t id, generation;
} sk_maker;

static inline bool sk_command_takes_maker(const sk_command *command)
{
    return command->run && command->run == sk_part_for(command)->takes_maker;
}

// The request then borrows from `room`, which must be empty.
void sk_maker_add(sk_request *request, sk_maker maker, sk_buffer *room);
// Returns the word without its maker. If it has none, `out` stays as it is.
sk_slice sk_maker_take(sk_slice word, sk_maker *out);

static inline bool sk_command_takes_sender(const sk_command *command)
{
    return command->run && command->run == sk_part_for(command)->takes_sender;
}

// As sk_maker_add. With the user 0 the request stays as it is.
void sk_sender_add(sk_request *request, uint32_t user, sk_buffer *room);
uint32_t sk_sender_in(sk_slice word); // 0: it is no such word

#endif
