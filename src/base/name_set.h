// A set of names that is filled, sorted once, and then asked. It keeps only their 64-bit hashes, so two names may pass
// for one, though hardly ever. A zeroed set is empty.
#ifndef SK_BASE_NAME_SET_H
#define SK_BASE_NAME_SET_H

#include "base/bytes.h"

typedef struct sk_name_set {
    sk_buffer hashes;
} sk_name_set;

void sk_name_set_add(sk_name_set *set, sk_slice name);
size_t sk_name_set_count(const sk_name_set *set); // a name that was added twice counts twice
void sk_name_set_sort(sk_name_set *set);
bool sk_name_set_has(const sk_name_set *set, sk_slice name); // it must have been sorted since the last name was added
void sk_name_set_deinit(sk_name_set *set);

#endif
