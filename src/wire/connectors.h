// A connector's definition is a list of names and values. The node adds `name` and `revision`, reads `kind`,
// `certify` and `session`, and hides the secret ones. All others mean something only to `skein connector`:
//
//   claim, on, node   its claim's key, the labels that a machine needs, the node that it is pinned to
//   certify           an address that the nodes' certificates should name
//   session           the id of an MQTT session, whose backlog is what waits for the connector
//   rights            those of its user, to be shown
//   secret:password   of that user
//   secret:recipient  a public key in hex, to which BACKUP AUTHORITY seals the authority's key
//   secret:file:PATH  the contents of a file
//   --FLAG, OPERAND   the kind's settings
#ifndef SK_WIRE_CONNECTORS_H
#define SK_WIRE_CONNECTORS_H

#include "base/bytes.h"

#define SK_CONNECTOR_SECRET     "secret:"          // begins the name of a field that only the runner gets
#define SK_CONNECTOR_USER       "connector:"       // and its name
#define SK_CONNECTOR_LOGIN_FILE "connectors.login" // in the data directory: how the runner reaches its node

// These decide what an entry does: never change them.
enum {
    SK_CONNECTORS_MAX = 64,
    SK_CONNECTOR_NAME_MAX = 63,
    SK_CONNECTOR_FIELDS_MAX = 64, // with name and revision
    SK_CONNECTOR_SIZE_MAX = 1024 * 1024,
    SK_CONNECTORS_SIZE_MAX = 4 * 1024 * 1024,
};

#define SK_BACKUP_RECIPIENT \
    SK_CONNECTOR_SECRET "recipient" // hidden, since guesses of the passphrase can be tried on it
#define SK_BACKUP_NO_CA "no-ca"     // the state of a connector whose newest backup lacks the certificate authority

// A backup connector's words begin with this if it has found a successor's backup.
#define SK_BACKUP_SUCCEEDED "a restore or a recovery has replaced this site: "
// An address connector's words begin with this while another site has the address, alone or beside this one.
#define SK_ADDRESS_TAKEN "another site has the address: "

enum { SK_BACKUP_EVERY_S = 86400 }; // without --every

// A backup is too old once the next one is late by half a period, and by a minute.
static inline uint64_t sk_backup_lasts_s(uint64_t every_s)
{
    return every_s + (every_s > 120 ? every_s / 2 : 60);
}

enum { SK_CONNECTOR_KEY_SIZE = 32 }; // the runner's key, which is written in hex

#define SK_CONNECTOR_NAME_HELP "a connector's name has 1 to 63 lower-case letters, digits, '-' and '_'"

static inline bool sk_connector_is_name(sk_slice name)
{
    bool good = name.size && name.size <= SK_CONNECTOR_NAME_MAX;
    for (size_t i = 0; good && i < name.size; i++)
        good = name.data[i] && strchr("abcdefghijklmnopqrstuvwxyz0123456789-_", name.data[i]);
    return good;
}

#endif
