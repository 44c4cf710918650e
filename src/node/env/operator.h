// What the operator has configured outside the node: the daemon's settings, its configuration file and its ACL file.
#ifndef SK_NODE_ENV_OPERATOR_H
#define SK_NODE_ENV_OPERATOR_H

#include "base/bytes.h"
#include "crypto/sign.h"

enum { SK_OPERATOR_TEXT_MAX = 4096 };

typedef struct sk_operator sk_operator;

// Those that return false leave the reason in `problem`.
typedef struct sk_operator_ops {
    // The name of setting number `index`, or NULL past the last. `value` has SK_OPERATOR_TEXT_MAX bytes. Secrets are
    // hidden.
    const char *(*get)(sk_operator *self, size_t index, char *value);
    // A change of settings: begin, any number of sets, and commit, which calls sk_node_reconfigure.
    void (*begin)(sk_operator *self);
    bool (*set)(sk_operator *self, const char *name, const char *value);
    bool (*commit)(sk_operator *self);

    bool (*read_users)(sk_operator *self, sk_buffer *out);
    // These begin to replace a file. When `saving` is false again, `save_error` has the result and a turn follows.
    bool (*save_users)(sk_operator *self, sk_slice text);
    bool (*save_settings)(sk_operator *self);

    // The key with which the node signs for administrators. It is made if there is none.
    bool (*own_key)(sk_operator *self, sk_signer *out);
} sk_operator_ops;

struct sk_operator {
    const sk_operator_ops *ops;
    bool has_acl_file, reset_default_user;
    const char *requirepass; // empty: none
    char problem[SK_OPERATOR_TEXT_MAX];
    bool saving;
    const char *save_error; // NULL: none
};

#endif
