// Users and their rights, as data (docs/manual/users.md).
//
//   user.h       users, the table of all of them, and its encoding
//   rules.h      the rules of ACL SETUSER and of ACL files: parsing and printing
//   ended.h      the passwords that users have had
//   check.h      whether a user may run a request
//   topics.h     which MQTT topics a user may read and write
//   category.h   which command is in which category
#ifndef SK_ACL_USER_H
#define SK_ACL_USER_H

#include "crypto/password.h"

enum {
    SK_USER_NAME_MAX = 128,
    SK_USER_PASSWORDS_MAX = 8,
    SK_USER_SELECTORS_MAX = 33,      // with the root selector
    SK_SELECTOR_TEXT_MAX = 8 * 1024, // of each of its lists
    SK_USER_TOPICS_MAX = 32 * 1024,
    SK_USERS_MAX = 1024,
    SK_USER_TABLE_SIZE_MAX = 256 * 1024, // encoded
    SK_SELECTOR_ROWS_MAX = 512,
    SK_FORMER_USERS_MAX = 512,
    SK_ENDED_MAX = 1024, // records of ended passwords
    SK_ENDED_SIZE = 36,  // of each
};

// Ids. They are never reused.
enum {
    SK_USER_NODE = 0,      // the node's own requests, which are not checked
    SK_USER_ANONYMOUS = 1, // no login: stands for the default user as long as that needs no password
    SK_USER_DEFAULT = 2,
};

#define SK_USER_DEVICE UINT32_MAX       // a registered device: it is in no table, and has no rights as a user
#define SK_USER_ENDED  (UINT32_MAX - 1) // of a connection whose login has ended: it is in no table

// Who a request runs for, and the version of the table by which it was last checked.
typedef struct sk_caller {
    uint32_t user;
    uint32_t version;
} sk_caller;

// One set of rights. The lists are words between blanks, as ACL GETUSER shows them.
typedef struct sk_selector {
    sk_buffer commands;                        // "-@all +@read -keys": the last word that matches decides
    sk_buffer keys;                            // "~a:* %R~b:*"
    sk_buffer channels;                        // "&news.*"
    sk_buffer spaces;                          // one word: "db=0,2" or "resetdbs"; empty: all
    uint8_t allowed[SK_SELECTOR_ROWS_MAX / 8]; // a cache: data commands that `commands` is known to allow
} sk_selector;

typedef struct sk_user {
    uint32_t id;
    uint32_t changed;      // the table's version at its last change
    uint32_t disconnected; // the table's version at its last rule `disconnect`
    uint64_t revoked_ms;   // its certificates up to this generation have ended (generation.h); 0: none
    char name[SK_USER_NAME_MAX + 1];
    bool on, nopass;
    bool unrestricted; // may do everything; set by sk_user_table_read and _init
    sk_salt salt;      // of all its passwords, so that a login costs one derivation
    sk_password_hash passwords[SK_USER_PASSWORDS_MAX];
    size_t password_count;
    sk_selector *selectors; // the root selector first
    size_t selector_count;
    sk_buffer topics; // words between blanks: see topics.h
} sk_user;

// A certificate has only a name, so a user who takes a removed one's name inherits the end of its certificates.
typedef struct sk_former_user {
    uint64_t name_hash, removed_ms;
} sk_former_user;

// Invariants: ids ascend and are below next_id; the first user is the default one.
typedef struct sk_user_table {
    uint32_t version; // 0: never changed
    uint32_t next_id;
    sk_user *users;
    size_t count;
    sk_former_user *former; // the oldest first
    size_t former_count;
    uint64_t forgotten_ms; // the latest removal that `former` has had no room for. It counts for every new user
    sk_buffer ended;       // passwords (ended.h)
} sk_user_table;

sk_selector *sk_user_add_selector(sk_user *user); // without any rights
void sk_user_keep_selectors(sk_user *user, size_t count);
void sk_user_reset(sk_user *user); // off, without passwords and rights

void sk_user_table_init(sk_user_table *table); // version 0: the default user may do everything without a password
void sk_user_table_deinit(sk_user_table *table);
// Pointers to users last until the table changes. NULL: there is no such user.
sk_user *sk_user_by_id(const sk_user_table *table, uint32_t id);
sk_user *sk_user_by_name(const sk_user_table *table, sk_slice name);
const char *sk_user_name_refused(sk_slice name);           // NULL if it is valid, else the reason
sk_user *sk_user_add(sk_user_table *table, sk_slice name); // a valid, new name. NULL: the table is full
// Its certificates end at `now_ms`. That is 0 below level 6, which cannot store it.
void sk_user_remove(sk_user_table *table, sk_user *user, uint64_t now_ms);

void sk_user_table_write(const sk_user_table *table, sk_buffer *out);
int sk_user_table_read(sk_user_table *table, sk_slice bytes); // replaces; 0 or SK_ECORRUPT (then unchanged)
uint32_t sk_user_table_version(sk_slice bytes);               // 0 if they are empty
// Whether it has topic rules or hashes from Mosquitto, which only level 3 can read.
bool sk_user_table_has_mqtt(sk_slice bytes);

#endif
