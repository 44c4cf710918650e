// One request to one node, with the reply as JSON.
#ifndef SK_CLI_ASK_H
#define SK_CLI_ASK_H

#include <jansson.h>
#include "cli/cli.h"

// `words` ends with NULL. Returns 0 and a new reference, in which arrays of names and values have become objects. Or an
// exit code, after printing the error as that of `verb`, unless that is NULL.
int sk_ask(const sk_verb *verb, const sk_endpoint *endpoint, const char *const *words, json_t **out);
long long sk_ask_number(const json_t *object, const char *name); // 0: there is none
const char *sk_ask_text(const json_t *object, const char *name); // "-": there is none

#endif
