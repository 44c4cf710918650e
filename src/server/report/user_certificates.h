// The ends of users' certificates. The site learns of one when a client shows it (node/access/shown.h).
//
// The newest counts until a week after its end. An older one may have been replaced, and so counts only while it is in
// use. Nodes may overwrite each other's news, which then come again with the next login or review.
#ifndef SK_SERVER_REPORT_USER_CERTIFICATES_H
#define SK_SERVER_REPORT_USER_CERTIFICATES_H

#include <stdbool.h>
#include <stdint.h>

typedef struct sk_node sk_node;

#define SK_CERTIFICATE_NOTICE_MS (UINT64_C(30) * 86400 * 1000)

// At a login, and every hour while the client stays. It does nothing below level 5. True: it has proposed an entry.
bool sk_user_certificate_note(sk_node *node, const char *name, uint64_t begin_ms, uint64_t end_ms);
// The first end that the user must be told of; 0: none.
uint64_t sk_user_certificate_ending(const sk_node *node, uint32_t user, uint64_t now_ms);

#endif
