// A series has two spellings: its key, t{device=x}, and its selector in PromQL, t{device="x"}. `skein` takes either
// wherever it takes one, and turns it into the one that the node wants there.
#ifndef SK_KIT_SPELLING_H
#define SK_KIT_SPELLING_H

#include "base/arena.h"
#include "kit/cli.h"

// Appends the key that a selector spells, with its labels in the given order or sorted by name. What follows the braces,
// such as @avg:1h, stays. False, with nothing appended: the text is no name with NAME="VALUE" pairs in braces.
bool sk_spelling_key(sk_buffer *out, sk_slice selector, bool sorts);

// Appends the key of the one series that has a selector's name and labels, and perhaps others: a site's link adds `topic`.
// False, with nothing appended: there is none, or there are several, of which standard error is told.
bool sk_spelling_find(sk_buffer *out, const sk_arguments *arguments, sk_slice selector);

// These give the name of a series' alarms: its key under a rule on series, and t{a="1", b="2"} under a rule on a query.
// A word that names no series comes back as it is.
const char *sk_spelling_as_key(const sk_arguments *arguments, char *word, sk_arena *arena);
const char *sk_spelling_as_result(const char *word, sk_arena *arena);

// The key for a series that may be new, and so has no labels but those of the word.
const char *sk_spelling_as_whole_key(const sk_arguments *arguments, char *word, sk_arena *arena);

// Respells those words of a command line that name series; the new words live in the arena. A key may really have
// quotes, so if the arguments have a node, it is asked which of the possible keys exists.
void sk_spelling_apply(sk_arguments *arguments, sk_arena *arena);

#endif
