// libskein: a Skein cluster from C and C++. Build with `pkg-config --cflags --libs skein`.
//
// Calls block until they have a result or their time is up; pthread_cancel waits for that too. Any number of threads may
// share a handle, but a child of fork must open its own. The library has no threads, prints nothing, raises no signal,
// and never ends its caller.
#ifndef SKEIN_SKEIN_H
#define SKEIN_SKEIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SKEIN_CHECKED __attribute__((warn_unused_result))

// ---- Results ----

// What became of a call. A read that gets no answer is SKEIN_NOT_APPLIED.
typedef enum skein_result {
    SKEIN_OK = 0,
    SKEIN_ABSENT = 1,      // there is no such value: the reply is nil
    SKEIN_CONFLICT = 2,    // the value is not the expected one, or the lock is not yours
    SKEIN_REFUSED = 3,     // the server answered with an error that waiting does not mend
    SKEIN_NOT_APPLIED = 4, // it has had no effect, and never will
    SKEIN_UNKNOWN = 5,     // it may have taken effect, or still do so, but not twice
    SKEIN_APPLIED = 6,     // it has run, but its reply is lost
    SKEIN_WEAKER = 7,      // the key's space promises less than the type does
    SKEIN_INVALID = 8,     // an argument, a file or a stored value is not what it should be
} skein_result;

// Why this thread's last call was not SKEIN_OK. The text is for people, and valid until the thread's next call.
const char *skein_problem(void);

// ---- Handles ----

typedef struct skein skein;

// Set `size` to sizeof(skein_options). What is left zero has its default. The texts are copied.
typedef struct skein_options {
    size_t size;
    const char *user, *password;
    const char *authorities;       // a PEM file; default: the system's
    const char *certificate, *key; // PEM files, to log in with
    uint32_t timeout_ms;           // of a call with all its retries; default 10,000
    uint32_t connections;          // how many calls may run at a time; default 8, at most 1,024
    uint64_t flags;
} skein_options;

// A flag: use only the given addresses, as behind a proxy. Without it the other nodes are learnt from them.
#define SKEIN_FIXED_NODES 1u

// `nodes` is "skein://gw1,gw2:7400,[::1]" with up to 16 addresses of one cluster, or "skeins://..." for TLS. Without a
// scheme, TLS is used if `options` names a file. `options` may be NULL. It does not connect: the first call does.
SKEIN_CHECKED skein_result skein_open(const char *nodes, const skein_options *options, skein **out);

// A second handle with one connection of its own, for MULTI, WATCH, SELECT and whatever else changes a connection.
// Nothing is sent twice on it. Once the connection is lost, all further calls are SKEIN_NOT_APPLIED.
SKEIN_CHECKED skein_result skein_pin(skein *db, skein **out);

// No call may be running, and the handle's values must have been unbound. NULL is allowed.
void skein_close(skein *db);

// ---- Commands ----

typedef enum skein_type {
    SKEIN_NIL = 0,
    SKEIN_TEXT = 1,    // also a floating-point number
    SKEIN_INTEGER = 2, // also a boolean
    SKEIN_ARRAY = 3,   // also a set, or a map as name, value, name, value
    SKEIN_ERROR = 4,   // only inside an array, as that of EXEC
} skein_type;

// A reply, in the shape that RESP3 gives it.
typedef struct skein_reply {
    skein_type type;
    int64_t integer;
    const char *text; // `size` bytes and a NUL; never NULL
    size_t size;
    const struct skein_reply *items;
    size_t count;
} skein_reply;

// Runs a command, and repeats it where that is safe. If `sizes` is NULL, each word ends with a NUL. `reply` may be
// NULL. Otherwise it gets a reply after SKEIN_OK, and NULL after any other result. Subscriptions are SKEIN_INVALID.
// A command that blocks, such as BLPOP, must end within the handle's timeout, or its result is SKEIN_UNKNOWN.
SKEIN_CHECKED skein_result skein_command(skein *db, skein_reply **reply, size_t count, const char *const *words,
                                         const size_t *sizes);

// The same for up to 64 words and a NULL.
SKEIN_CHECKED skein_result skein_call(skein *db, skein_reply **reply, ...) __attribute__((sentinel));

// Frees a reply with all its items. NULL is allowed.
void skein_reply_free(skein_reply *reply);

// ---- Locks ----

typedef struct skein_lease {
    int64_t token;    // for IFTOKEN; each grant has a greater one
    int64_t until_ms; // on CLOCK_BOOTTIME, counted from before the request was sent
} skein_lease;

// Takes a lock for `lease_ms`. SKEIN_CONFLICT: somebody else still holds it after `wait_ms`. After SKEIN_UNKNOWN it may
// have been granted, and then runs out unused.
SKEIN_CHECKED skein_result skein_lock(skein *db, const char *name, uint32_t lease_ms, uint32_t wait_ms,
                                      skein_lease *out);

// Both return SKEIN_CONFLICT if the lock was lost. While the lease lasts, skein_renew takes at most three quarters of
// what is left of it. After skein_unlock, whatever its result, it cannot be renewed.
SKEIN_CHECKED skein_result skein_renew(skein *db, const char *name, uint32_t lease_ms, skein_lease *lease);
SKEIN_CHECKED skein_result skein_unlock(skein *db, const char *name, skein_lease *lease);

// For how long the lock is still certain to be held, if clocks differ in rate by less than 1 %.
uint32_t skein_lease_left_ms(const skein_lease *lease);

// ---- Replicated values ----

// SKEIN_REPLICATED(name, type, codec, LINEARIZABLE or CAUSAL or EVENTUAL) defines the struct `name`, for one key that
// holds a `type`. It is a type of its own, so a weaker value cannot be passed for it. Its functions return a result:
//
//     name_bind(db, key, &value)          SKEIN_WEAKER if the key's space promises less
//     name_get(&value, &out)
//     name_set(&value, new)
//     name_compare_set(&value, old, new)  only if LINEARIZABLE; SKEIN_CONFLICT if it is not `old`
//     name_get_or_stale(&value, bound_ms, &out, &freshness)
//     name_unbind(&value)                 returns nothing
//
// The CAUSAL values of one handle form one session, through whichever nodes. Their calls run one at a time.
//
// Only name_get_or_stale ever gives less than the type promises. It takes the first of these that it can get.
typedef enum skein_freshness {
    SKEIN_FRESH = 0,      // as promised, except that a LINEARIZABLE value may miss the writes of the last `bound_ms`
    SKEIN_LOCAL = 1,      // what some node has, of any age
    SKEIN_REMEMBERED = 2, // what this value last read or wrote
} skein_freshness;

typedef enum skein_consistency { SKEIN_EVENTUAL = 0, SKEIN_CAUSAL = 1, SKEIN_LINEARIZABLE = 2 } skein_consistency;

// A codec is two functions like these. CODEC_encode writes at most SKEIN_VALUE_MAX bytes, the same for equal values.
// Both return false for what they cannot represent. These two store decimal text, whatever the locale.
#define SKEIN_VALUE_MAX 4096
bool skein_int64_encode(const int64_t *value, char *bytes, size_t *size);
bool skein_int64_decode(const char *bytes, size_t size, int64_t *value);
bool skein_double_encode(const double *value, char *bytes, size_t *size);
bool skein_double_decode(const char *bytes, size_t size, double *value);

// What the macro is made of, for bindings to other languages. The codec must outlive the value.
typedef struct skein_value skein_value;
typedef struct skein_codec {
    size_t size; // of the type
    bool (*encode)(const void *value, char *bytes, size_t *size);
    bool (*decode)(const char *bytes, size_t size, void *value);
} skein_codec;
SKEIN_CHECKED skein_result skein_value_bind(skein *db, const char *key, skein_consistency consistency,
                                            const skein_codec *codec, skein_value **out);
SKEIN_CHECKED skein_result skein_value_get(skein_value *value, void *out);
SKEIN_CHECKED skein_result skein_value_get_or_stale(skein_value *value, uint32_t bound_ms, void *out,
                                                    skein_freshness *freshness);
SKEIN_CHECKED skein_result skein_value_set(skein_value *value, const void *wanted);
SKEIN_CHECKED skein_result skein_value_compare_set(skein_value *value, const void *expected, const void *wanted);
void skein_value_unbind(skein_value *value);

// ---- Starting a node ----

typedef struct skein_node skein_node;

// Runs skeind as a process of its own, and returns when it listens. It stops when the caller ends, however that
// happens. It keeps `directory`/data, and appends to `directory`/log. `settings` are its flags and a NULL, as in
// {"--port", "0", NULL}, or NULL. `program` is its path, or NULL to look in PATH. SKEIN_REFUSED: it did not start.
SKEIN_CHECKED skein_result skein_node_start(const char *program, const char *directory, const char *const *settings,
                                            skein_node **out);

// Its address, for skein_open.
const char *skein_node_address(const skein_node *node);

// Stops it cleanly, and waits for that. NULL is allowed.
void skein_node_stop(skein_node *node);

// ---- Private ----

// Older compilers only warn of a pointer to another struct. From the first SKEIN_REPLICATED on, it is an error.
#ifdef __cplusplus
#define SKEIN_STRICT_
#else
#define SKEIN_STRICT_ _Pragma("GCC diagnostic error \"-Wincompatible-pointer-types\"")
#endif
#define SKEIN_INLINE_ __attribute__((unused)) static inline

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are types
#define SKEIN_REPLICATED(name, type, codec, consistency)                                                            \
    SKEIN_STRICT_                                                                                                   \
    typedef struct name {                                                                                           \
        skein_value *value;                                                                                         \
    } name;                                                                                                         \
    SKEIN_INLINE_ bool name##_encode_(const void *value, char *bytes, size_t *size)                                 \
    {                                                                                                               \
        return codec##_encode((type const *)value, bytes, size);                                                    \
    }                                                                                                               \
    SKEIN_INLINE_ bool name##_decode_(const char *bytes, size_t size, void *value)                                  \
    {                                                                                                               \
        return codec##_decode(bytes, size, (type *)value);                                                          \
    }                                                                                                               \
    SKEIN_CHECKED SKEIN_INLINE_ skein_result name##_bind(skein *db_, const char *key_, name *self_)                 \
    {                                                                                                               \
        static const skein_codec codec_ = {sizeof(type), name##_encode_, name##_decode_};                           \
        return skein_value_bind(db_, key_, SKEIN_##consistency, &codec_, &self_->value);                            \
    }                                                                                                               \
    SKEIN_CHECKED SKEIN_INLINE_ skein_result name##_get(const name *self_, type *out_)                              \
    {                                                                                                               \
        return skein_value_get(self_->value, out_);                                                                 \
    }                                                                                                               \
    SKEIN_CHECKED SKEIN_INLINE_ skein_result name##_get_or_stale(const name *self_, uint32_t bound_ms_, type *out_, \
                                                                 skein_freshness *freshness_)                       \
    {                                                                                                               \
        return skein_value_get_or_stale(self_->value, bound_ms_, out_, freshness_);                                 \
    }                                                                                                               \
    SKEIN_CHECKED SKEIN_INLINE_ skein_result name##_set(const name *self_, type wanted_)                            \
    {                                                                                                               \
        return skein_value_set(self_->value, &wanted_);                                                             \
    }                                                                                                               \
    SKEIN_INLINE_ void name##_unbind(name *self_)                                                                   \
    {                                                                                                               \
        skein_value_unbind(self_->value);                                                                           \
        self_->value = NULL;                                                                                        \
    }                                                                                                               \
    SKEIN_ONLY_##consistency##_(name, type)

#define SKEIN_ONLY_EVENTUAL_(name, type)
#define SKEIN_ONLY_CAUSAL_(name, type)
#define SKEIN_ONLY_LINEARIZABLE_(name, type)                                                                     \
    SKEIN_CHECKED SKEIN_INLINE_ skein_result name##_compare_set(const name *self_, type expected_, type wanted_) \
    {                                                                                                            \
        return skein_value_compare_set(self_->value, &expected_, &wanted_);                                      \
    }
// NOLINTEND(bugprone-macro-parentheses)

#ifdef __cplusplus
}
#endif

#endif
