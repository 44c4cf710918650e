// ALARM LIST and RULE LIST for all spaces at once. A space names a rule without its prefix; here names are whole.
#ifndef SK_CLI_ALARM_LISTING_H
#define SK_CLI_ALARM_LISTING_H

#include "kit/ask.h"

enum { SK_SPACE_LISTED_MAX = 1000 }; // alarms in one reply

typedef struct sk_rule_listing {
    const char *command;
    const char *field; // with the rule's name
    json_t *(*convert)(const sk_resp_value *item);
} sk_rule_listing;

// Appends the items of one rule, or with NULL of all. Returns an exit code. A space that cannot be read is named, and
// does not hide the others.
int sk_listing_read(sk_server *server, const sk_rule_listing *listing, const char *rule, json_t *items);
// Of the spaces that can have rules; the default space's is empty. Returns as sk_server_call, and else a new array.
int sk_listing_prefixes(sk_server *server, json_t **out);
json_t *sk_listing_local_time(long long wall_ms); // a cell of a table
// Of RULE INFO, or an item of RULE LIST. Lists stay arrays, and what is not given is null.
json_t *sk_rule_json(const sk_resp_value *info);

#endif
