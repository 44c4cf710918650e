// What an issuer of certificates needs to know about the users (generation.h).
#ifndef SK_ACL_GENERATION_LIST_H
#define SK_ACL_GENERATION_LIST_H

#include "acl/user.h"

// Appends the text that tls/pki.h describes: the generation of each name's next certificate.
void sk_user_table_list_generations(const sk_user_table *table, sk_buffer *out);
// The highest generation that has ended for any name; 0: none has.
uint64_t sk_user_table_ended_generation(const sk_user_table *table);

#endif
