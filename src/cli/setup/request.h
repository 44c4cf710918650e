// The command line of skein-setup, read and checked without a look at the machine.
#ifndef SK_CLI_SETUP_REQUEST_H
#define SK_CLI_SETUP_REQUEST_H

#include <stdio.h>
#include "base/arena.h"

#define SK_SETUP_NEEDS_ADDRESS "begin with this machine's address"

// What is not given is NULL. A given option without a value is "".
typedef struct sk_setup_request {
    const char *address;
    const char *task; // the option of the group TASK, without its dashes
#define OPTION(group, field, flag, value, help) const char *field;
#include "cli/setup/options.def"
#undef OPTION
} sk_setup_request;

typedef struct sk_setup_refusal {
    int code; // the exit code; 0: nothing is refused
    const char *why;
} sk_setup_refusal;

// The results point into the words and the arena.
sk_setup_refusal sk_setup_request_read(sk_setup_request *request, size_t count, char *const *words, sk_arena *arena);
void sk_setup_print_help(FILE *out);

#endif
