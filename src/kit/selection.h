// Asks the node which series a selector means.
#ifndef SK_KIT_SELECTION_H
#define SK_KIT_SELECTION_H

#include "kit/request.h"

// Whether the word is a selector. Names and values may lack their quotes.
bool sk_is_selector(const char *word);
// Whether it also has braces, and is no pattern of keys such as air*{room=hall}.
bool sk_is_surely_selector(const char *word);
// Whether it is also not spelled like a key, which may mean a series that is still to come.
bool sk_is_open_selector(const char *word);
// Appends the keys of its series in all spaces, in order. Failures are the server's.
void sk_select_series(sk_server *server, const char *selector, sk_word_list *keys);
// The same for a selector that is spelled like a key, such as energy or energy{place=ground}. It finds nothing if that key
// exists, or if the node refuses to say.
void sk_select_in_place_of_key(sk_server *server, const char *word, sk_word_list *keys);
// For a subcommand that must take such a word as a key that is still to come: tells standard error what quotes would find.
void sk_advise_quotes(sk_server *server, const char *word);

#endif
