// Which client this node has refused what, and why: the rows of NODE REFUSALS. Equal refusals share a row and are counted.
//
// 1. There are at most SK_REFUSED_ROWS_MAX rows. A new one takes the place of the stalest row of the source that has
//    the most, so one client cannot push out the few rows of the others. A source is a user or device on one host.
// 2. A row is due for the logs when it is new, when its count has grown tenfold, and after an hour. All rationed rows
//    together are due once a minute, after a burst of which a source with many rows gets only half.
#ifndef SK_NODE_USERS_REFUSED_H
#define SK_NODE_USERS_REFUSED_H

#include "node/env/env.h"

enum { SK_REFUSED_ROWS_MAX = 256, SK_REFUSED_NAME_SIZE = 128, SK_REFUSED_TEXT_SIZE = 256 };

// Its texts may hold any bytes, and are cut if they are long.
typedef struct sk_refused {
    const char *action; // one word, a constant
    sk_slice id, user, object;
    const char *address, *why;
    bool unproven;   // the user is only what the client claims, so the source is its host
    bool incidental; // normal for a wide subscription: objects share a row, and all such rows are one source
    bool unrationed; // the caller's log has a rate limit of its own
} sk_refused;

typedef struct sk_refused_row {
    const char *action;
    uint64_t count, logged_count;
    sk_ns first, last, logged_at;
    uint16_t id_size, user_size, object_size;
    uint8_t id[SK_REFUSED_NAME_SIZE], user[SK_REFUSED_NAME_SIZE], object[SK_REFUSED_TEXT_SIZE];
    char address[SK_ADDRESS_SIZE_MAX]; // the latest
    char why[SK_REFUSED_TEXT_SIZE];
} sk_refused_row;

typedef struct sk_refused_table sk_refused_table; // NULL until the first refusal

// Returns the row's count if it is due for the logs, else 0.
uint64_t sk_refused_add(sk_refused_table **table, sk_ns now, const sk_refused *refused);
// The latest first. Returns how many there are. They last until the next sk_refused_add.
size_t sk_refused_rows(const sk_refused_table *table, const sk_refused_row *out[SK_REFUSED_ROWS_MAX]);
void sk_refused_close(sk_refused_table *table);

sk_slice sk_refused_host(const char *address); // without its port

#endif
