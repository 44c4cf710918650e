// One line of a site's file: what it defines, and how that is made, changed and removed. Each of these runs the verb that
// a user would type, so the file needs no syntax and no checks of its own.
#ifndef SK_CLI_SITE_SETTING_H
#define SK_CLI_SITE_SETTING_H

#include "cli/site/export.h"
#include "cli/site/users.h"

typedef struct sk_site_setting {
    enum sk_site_kind kind;
    sk_word_list line; // without "skein"; the flags are behind the other words, in the order of their table
    sk_word_list name; // two lines of a kind with the same name define the same thing
    const char *text;  // the line, quoted
    const char *key;   // the name, quoted
    const char *user;  // as in sk_site_line; in a file, by the comment behind its line
    size_t number;     // of its line in the file
} sk_site_setting;

const char *sk_setting_kind_name(enum sk_site_kind kind);
// NULL, or what is wrong with the line. Its verb may have said more.
const char *sk_setting_read(sk_site_setting *out, const sk_word_list *line);

// `present` may be NULL. Returns NULL, or why it cannot become as wanted.
const char *sk_setting_obstacle(const sk_site_setting *present, const sk_site_setting *wanted);
bool sk_setting_is_met(const sk_site_setting *present, const sk_site_setting *wanted);
bool sk_setting_lacks_limit(const sk_site_setting *present, const sk_site_setting *wanted); // a space's memory-max
// As sk_site_user_plan.
sk_site_user sk_setting_plan_user(sk_server *server, sk_user_table *users, const sk_site_setting *wanted, bool revives);

// These use the addresses and the login of `site`. They complain, and return an exit code.
// `password` gets that of a new user, and is empty otherwise.
int sk_setting_make(const sk_arguments *site, const sk_site_setting *present, const sk_site_setting *wanted,
                    sk_buffer *password);
int sk_setting_remove(const sk_arguments *site, const sk_site_setting *present);
// Whether making it would delete data. `said` then has its verb's sentence on how much. It changes nothing.
// `*changes_memory` is set if it does so with another memory-max or memory-policy.
bool sk_setting_would_delete(const sk_arguments *site, const sk_site_setting *present, const sk_site_setting *wanted,
                             sk_buffer *said, bool *changes_memory);

#endif
