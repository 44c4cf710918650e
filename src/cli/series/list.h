#ifndef SK_CLI_SERIES_LIST_H
#define SK_CLI_SERIES_LIST_H

#include "kit/request.h"
#include "kit/series_session.h"

// The default space, and those with a prefix. All of it lives in an arena.
typedef struct sk_series_spaces {
    sk_resp_value list;    // of SPACE LIST
    sk_word_list prefixes; // by that list
    sk_word_list ordered;  // the prefixes of those that have a leader, and so can keep patterns
} sk_series_spaces;

int sk_series_spaces_read(sk_server *server, sk_arena *arena, sk_series_spaces *out); // returns the server's code
// Of the space that a key or a pattern is routed to. The same space gives the same pointer.
const char *sk_series_prefix_of(const sk_series_spaces *spaces, const char *key);
// Adds the keys that match a pattern or a selector, with their prefixes, in order and once each. Leaves the server open, with no space selected.
void sk_series_find_keys(sk_server *server, const sk_series_spaces *spaces, const char *pattern, sk_word_list *keys);

int sk_series_list(sk_series_session *session); // skein series list [PATTERN]; returns an exit code

#endif
