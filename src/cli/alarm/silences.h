// What the actions on shelves and quiet times share.
#ifndef SK_CLI_ALARM_SILENCES_H
#define SK_CLI_ALARM_SILENCES_H

#include "kit/ask.h"

// Appends the silences of a kind, "shelf" or "quiet", as ALARM SILENCES has them: those of one rule and of * in its space, or
// with NULL all. Rules have their whole names. False: the level or the user's rights do not allow it, or the server has failed.
bool sk_silences_read(sk_server *server, const char *kind, const char *rule, json_t *out);
void sk_silences_print(sk_server *server, const json_t *silences, const sk_arguments *arguments, const char *if_none);
void sk_silences_print_of_rule(sk_server *server, const json_t *rule, const char *name); // for `skein rule show`
// A device's id for its name, unless a series has that key. Anything else stays as it is. NULL: the server has failed.
const char *sk_silence_subject(sk_server *server, sk_arena *arena, const char *typed);
// Finishes a command that has set a silence. It takes `result`, and adds the count of matches if the reply is one.
void sk_silence_report(const sk_server *server, const sk_arguments *arguments, json_t *result);

#endif
