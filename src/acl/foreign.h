// Commands and categories that Redis or Valkey have and Skein may lack. A rule may name them, so that a real users.acl
// loads while a mistyped "-flushal" is still refused. Such a rule is kept, and applies once the command exists.
#ifndef SK_ACL_FOREIGN_H
#define SK_ACL_FOREIGN_H

#include "base/bytes.h"

bool sk_acl_is_foreign(sk_slice name); // in lower case: "psync", "client|capa", "json.get", "@search"

#endif
