// Redis's numbered databases. 0 is the routed view. Any other number is the space that has it; if none has, 1 to 15 are
// empty, and the first write makes them a space without a prefix (catalogue/catalogue.h).
//
// That a space does not exist cannot be read from this node's catalogue, which may be old. A request that depends on it
// stays in its connection's input until the system space has confirmed the catalogue, or has made the database:
//
//     SELECT of an unknown number or name      confirmed
//     a read of an empty database              confirmed, then answered from an empty key space
//     any other request for it                 made
//     the first request after SELECT 1         confirmed, if 1 is still a name of the default space
//     FLUSHALL                                 confirmed, then sent to each database
#ifndef SK_NODE_ROUTER_DATABASES_H
#define SK_NODE_ROUTER_DATABASES_H

#include "node/router/subrequest.h"

#define SK_REPLY_LIST_LOST                                                                                             \
    "-TRYAGAIN this node lost its list of spaces and has not heard it from the others yet, so it cannot tell where a " \
    "key belongs: certainly not applied, try again\r\n"

typedef struct sk_databases {
    sk_clients *clients;
    sk_spaces *spaces;
    sk_subrequests subrequests;
    // Confirmations are numbered. One serves all requests that came before it was asked for.
    uint64_t wanted, asked, confirmed;
    bool asking;
    sk_future future;
    sk_list resolved;
    sk_ns make_at[SK_DATABASES]; // not asked for again before this
    uint64_t seen;               // what held requests depend on, at the last look
} sk_databases;

enum sk_hold { SK_HOLD_PASS, SK_HOLD_WAIT, SK_HOLD_REFUSED };

void sk_databases_init(sk_databases *databases, sk_clients *clients, sk_spaces *spaces);
void sk_databases_deinit(sk_databases *databases); // after the clients
void sk_databases_turn(sk_databases *databases);   // after the cluster's
sk_ns sk_databases_deadline(const sk_databases *databases);

// Chooses by SELECT's argument. Returns NULL, or the error.
const char *sk_databases_select(const sk_databases *databases, sk_client *client, sk_slice which);
// Binds a connection to the space that its database has become. Call before its rights are checked.
void sk_databases_follow(const sk_databases *databases, sk_client *client);
// May the request go on? If it is refused, the error has been replied.
enum sk_hold sk_databases_hold(sk_databases *databases, sk_client *client, const sk_request *request,
                               sk_reply *refusal);
// Starts a request that has passed and is for no one space. False: it is an ordinary one.
bool sk_databases_start(sk_databases *databases, sk_client *client, const sk_request *request);
// Is this a command about something that all databases share, and so for the default space?
bool sk_databases_share(const sk_databases *databases, const sk_client *client, const sk_command *command);

// False for nearly all requests: they need none of the above.
static inline bool sk_databases_concern(const sk_client *client, const sk_command *command)
{
    return client->bound == SK_SPACE_UNMADE || client->unsettled || client->held_since ||
           (command->flags & (SK_COMMAND_NODE | SK_COMMAND_WHOLE_SPACE));
}

#endif
