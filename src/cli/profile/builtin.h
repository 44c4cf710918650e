// The profiles that `skein` has by itself.
#ifndef SK_CLI_PROFILE_BUILTIN_H
#define SK_CLI_PROFILE_BUILTIN_H

#include "base/bytes.h"

typedef struct sk_builtin_profile {
    const char *name, *summary;
    const char *const *lines; // ends with NULL
} sk_builtin_profile;

extern const sk_builtin_profile sk_builtin_profiles[]; // ends with one without a name

// Appends the text of the one with this name, in any case. NULL: there is none.
const sk_builtin_profile *sk_builtin_profile_text(const char *name, sk_buffer *out);

#endif
