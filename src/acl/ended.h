// The passwords that have ended, so that a file which still has one does not bring it back (kit/declared_login.h).
//
// They are the table's `ended`: records, the oldest first. Each has the hash of the user's name u64, the rounds u32 and
// the 16 bytes of the salt, and the first 8 bytes of the password's hash. Rounds 0: only that very hash is recognized.
#ifndef SK_ACL_ENDED_H
#define SK_ACL_ENDED_H

#include "acl/user.h"

enum { SK_ENDED_PER_NAME_MAX = 16 };

enum sk_password_age { SK_PASSWORD_NONE, SK_PASSWORD_NEW, SK_PASSWORD_CURRENT, SK_PASSWORD_ENDED };

// Notes what `table` has lost since it was encoded as `before`. So no command has to report that it ends a password.
void sk_ended_note(sk_user_table *table, sk_slice before);

// `rule` is one of ACL SETUSER. NONE: it is neither a valid password nor nopass. Slow, since it derives hashes.
enum sk_password_age sk_password_age(const sk_user_table *table, const char *name, sk_slice rule);
bool sk_ended_was_removed(const sk_user_table *table, const char *name);

// In one go, so not for the daemon.
sk_password_hash sk_password_derive(const sk_salt *salt, const sk_password_hash *digest);

#endif
