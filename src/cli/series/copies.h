// Keeps a subcommand that changes series away from other sites' copies (site/series/format/site_scope.h).
#ifndef SK_CLI_SERIES_COPIES_H
#define SK_CLI_SERIES_COPIES_H

#include "kit/request.h"

// Appends the keys of all copies, sorted. A node that will not tell has none. Other failures are the server's.
void sk_series_find_copies(sk_server *server, sk_word_list *copies);
bool sk_series_is_among(const sk_word_list *sorted, const char *key);
// Takes the copies out of `keys`, unless `word`, by which those were found, names the site. Returns how many.
size_t sk_series_spare_copies(const char *word, const sk_word_list *copies, sk_word_list *keys);
void sk_series_tell_spared(size_t count); // on standard error, if there are any

#endif
