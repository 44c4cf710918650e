// The state of this room. access.h describes its parts.
#ifndef SK_NODE_ACCESS_STATE_H
#define SK_NODE_ACCESS_STATE_H

#include "node/engine/engine.h"

// Rounds of a password hash that logins, and changes, may each use in one turn.
enum { SK_ROUNDS_PER_TURN = 1024 };

enum { SK_BACKOFFS = 1024, SK_REMEMBERED = SK_USERS_MAX, SK_WRONG_SETS = 2048, SK_WRONG_WAYS = 4 };

typedef struct sk_backoff {
    sk_ns not_before; // SK_NEVER: an attempt is being hashed
    uint32_t failures;
} sk_backoff;

// A right password, so that the next login with it needs no slow hash.
typedef struct sk_remembered {
    sk_password_hash tag; // a fast hash of `secret`, the salt and the password
    sk_password_hash result;
} sk_remembered;

typedef struct sk_login_tables {
    sk_hash_key key;
    uint8_t secret[SK_SHA256_SIZE];
    sk_backoff backoffs[SK_BACKOFFS]; // by a hash of host and user
    sk_remembered right[SK_REMEMBERED];
    size_t right_count; // ever added; the oldest is replaced
} sk_login_tables;

// Attempts that were wrong, so that a device which repeats its old password costs no hash and makes nobody wait.
typedef struct sk_wrong_logins {
    uint32_t version;                            // of the users, by which they were wrong
    uint64_t tags[SK_WRONG_SETS][SK_WRONG_WAYS]; // keyed hashes of host, name and password; the newest first
} sk_wrong_logins;

typedef struct sk_logins {
    sk_wrong_logins *wrong;  // from the first wrong one on
    sk_login_tables *tables; // from the first password on
    sk_list waiting;         // for their back-off
    sk_list hashing;         // the first is under way
    sk_list suspect;         // likewise, while that is empty: their host has had a wrong one for this user
    sk_list quick;           // likewise, for hashes that take one turn
    sk_ns look_at;           // when one that waits may go on
} sk_logins;

typedef struct sk_access sk_access;

// A part keeps a copy of the users in a space's state, and its leader brings that up to date.
typedef struct sk_users_copier {
    void (*turn)(sk_access *access);
    sk_ns (*deadline)(const sk_access *access);
    uint32_t (*version)(const sk_space *space);             // in this node's replica of the space; 0: it has no copy
    bool (*lacks)(const sk_space *space, uint32_t version); // and it ought to have that
} sk_users_copier;

struct sk_access {
    sk_env *env;
    sk_members *members;
    sk_users *users;
    sk_clients *clients;
    sk_spaces *spaces;
    bool (*is_command)(const sk_access *access, sk_slice name);
    const sk_users_copier *copier;

    bool heard;                // the table was current at some time, in this run or an earlier one
    bool asking;               // `barrier` is under way
    sk_future barrier;         // a read of the system space
    sk_list passed;            // holds it when it is resolved
    uint64_t applied;          // the system space's position when we last looked
    uint32_t enforced;         // the version that connections were last held against
    uint32_t enforced_members; // likewise, of the member table
    uint32_t durable;          // the version on disk
    sk_ns repair_at;
    struct {
        uint32_t matched; // the version at which it was found to be right
        uint32_t base;    // its version when a step was last sent,
        sk_ns again_at;   // and when to repeat that
    } copy;               // the copier's

    sk_list changes;   // the first is under way
    sk_list resolved;  // its future
    bool awaits_first; // the settings name users or a password, which the table does not have yet
    sk_logins logins;
};

#endif
