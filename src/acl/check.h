// Whether a user may run a request. One selector must allow all of it: the command, its spaces, keys and channels.
//
// Key patterns are matched against a key's whole name, with the prefix of its space. So SELECT changes nobody's rights.
#ifndef SK_ACL_CHECK_H
#define SK_ACL_CHECK_H

#include "acl/user.h"
#include "redis/request.h"

// Where the keys of a request are.
typedef struct sk_key_scope sk_key_scope;
struct sk_key_scope {
    uint32_t number; // of their space
    sk_slice prefix; // that space's, which the request leaves out
    // Or, if not NULL: keys have their whole names, and this tells number and prefix for each.
    sk_key_scope (*route)(const void *context, sk_slice key);
    const void *context;
    const sk_user_table *users; // for a request that names one; may be NULL
    bool one_is_zero;           // both numbers name the default space
    bool checks_found;          // the caller checks each key that a filter finds; else that needs the right to all keys
};

// A later one is more specific.
enum sk_denied {
    SK_DENIED_NOTHING,
    SK_DENIED_LOGIN,
    SK_DENIED_COMMAND,
    SK_DENIED_SPACE,
    SK_DENIED_KEY,
    SK_DENIED_SORT, // a pattern of BY or GET
    SK_DENIED_CHANNEL,
    SK_DENIED_KINDS,
};

typedef struct sk_denial {
    enum sk_denied what;
    sk_slice object; // a command's name, or an argument
    size_t at;       // that argument's index
    const char *why; // added to the error, if the right that is missing is not the obvious one
} sk_denial;

// `user` may be NULL: nobody has logged in. The request has its row, that of the subcommand if there is one.
sk_denial sk_acl_check(const sk_user *user, const sk_key_scope *scope, const sk_request *request);
// May the command, which finds keys by a filter, read this one? `key` is without the scope's prefix. Unless
// `counts` is NULL, a pattern must pass it, or be a plain text with one star behind it.
typedef bool sk_pattern_filter(sk_slice pattern);
bool sk_acl_allows_found(const sk_user *user, const sk_key_scope *scope, const sk_command *command, sk_slice key,
                         sk_pattern_filter *counts);
bool sk_acl_allows_command(const sk_user *user, const sk_command *command);           // for some key or other
bool sk_acl_reads_all_keys(const sk_user *user, const sk_key_scope *scope);           // by some command or other
bool sk_acl_writes_key(const sk_user *user, const sk_key_scope *scope, sk_slice key); // likewise; without the prefix
bool sk_acl_allows_channel(const sk_user *user, sk_slice name, bool is_pattern);

// Redis's text, without an error code. `verbose`: it names the key or channel.
void sk_denial_describe(const sk_denial *denial, const sk_user *user, bool verbose, sk_buffer *out);
// The whole error. `head` replaces its usual code, unless it is NULL.
void sk_denial_reply(const sk_denial *denial, const sk_user *user, const char *head, sk_reply *reply);

// ---- For parts ----

// What a part demands beyond that (redis/parts.def). Any field may be NULL.
typedef struct sk_part_rights {
    // For its own commands: before all else, and when a selector has allowed their keys.
    sk_denial (*of_user)(const sk_user *user, const sk_request *request);
    sk_denial (*of_selector)(const sk_selector *selector, const sk_key_scope *scope, const sk_request *request);
    // For any command that a selector has allowed.
    sk_denial (*of_keys)(const sk_user *user, const sk_key_scope *scope, const sk_request *request);
    // The audit log has the writes of @admin with their arguments. Its commands that differ: a read that is in it, a write
    // that is not, and one whose arguments are not.
    const char *audited, *unaudited, *audited_by_name;
    bool (*is_public)(const sk_request *request, size_t at); // false: this argument is redacted there
} sk_part_rights;
const sk_part_rights *sk_rights_of(const sk_command *command);

enum { SK_NEED_READ = 1, SK_NEED_WRITE = 2 };
sk_key_scope sk_scope_of(const sk_key_scope *scope, sk_slice *name); // a key's own; takes its prefix off the name
sk_denial sk_deny_argument(enum sk_denied what, const sk_request *request, size_t at);
sk_denial sk_selector_check_key(const sk_selector *selector, const sk_key_scope *scope, const sk_request *request,
                                const sk_key *key);
bool sk_selector_allows_below(const sk_selector *selector, int needs, sk_slice prefix, sk_slice more); // all such keys
bool sk_selector_allows_channel(const sk_selector *selector, sk_slice name, bool is_pattern);
bool sk_selector_allows_channels(const sk_selector *selector, sk_slice prefix); // all that begin so

#endif
