// A code for each error that one of our programs acts on.
//
// An error's first word is its code on the wire. But many errors were released with the first word ERR, as in Redis, and
// their texts cannot change. Those are known by how they begin, and this table is the only place that says so: the node
// makes them from these constants, and `skein` asks sk_error_is. A new error that a program acts on gets a first word of
// its own, and a row here.
#ifndef SK_RESP_ERROR_CODES_H
#define SK_RESP_ERROR_CODES_H

#include "base/bytes.h"

#define SK_ERR_NO_UPLINK   "ERR there is no uplink"
#define SK_ERR_NOT_SIGNER  "ERR this node does not sign"
#define SK_ERR_RULE_EXISTS "ERR another rule has this name"
#define SK_ERR_RULES_FULL  "ERR a space has at most 64 rules"
#define SK_ERR_ONLY_MAX    "ERR TSDB: a mergeable space has no order of all changes, so its only DUPLICATE_POLICY is MAX"
#define SK_ERR_NO_WORDS    "ERR TSDB: a mergeable space has no order in which to number words"

#define SK_ERR_NO_ROOM_FOR "ERR TSDB: no room for this series"
#define SK_ERR_OVER_SHARE  SK_ERR_NO_ROOM_FOR ": its device or login has more than its share; see skein device costs"
#define SK_ERR_NO_NEW_SERIES \
    "ERR TSDB: no new series. The site is short of memory: delete keys, or give its machines more"

// A code may cover later ones: an SK_ERROR_NO_SERIES is also an SK_ERROR_OF_SERIES, and an SK_ERROR_GENERAL.
#define SK_ERROR_CODES(X)                                                         \
    X(GENERAL, "ERR")                                                             \
    X(EXISTS, "EXISTS")                                                           \
    X(WRONG_TYPE, "WRONGTYPE")                                                    \
    X(WRONG_LOGIN, "WRONGPASS")                                                   \
    X(NO_PERMISSION, "NOPERM")                                                    \
    X(TIMEOUT, "TIMEOUT")                                                         \
    X(TRY_AGAIN, "TRYAGAIN")                                                      \
    X(FULL, "OOM")                                                                \
    X(DAMAGED, "DAMAGED")                                                         \
    X(OTHER_SITE, "OTHERSITE")                                                    \
    X(NO_UPLINK, SK_ERR_NO_UPLINK)                                                \
    X(NOT_SIGNER, SK_ERR_NOT_SIGNER)                                              \
    X(RULE_EXISTS, SK_ERR_RULE_EXISTS)                                            \
    X(TOO_MANY_RULES, SK_ERR_RULES_FULL)                                          \
    X(OF_SERIES, "ERR TSDB:")                                                     \
    X(ONLY_MAX, SK_ERR_ONLY_MAX)                                                  \
    X(NO_WORDS, SK_ERR_NO_WORDS)                                                  \
    X(NO_NEW_SERIES, SK_ERR_NO_NEW_SERIES)                                        \
    X(OVER_SHARE, SK_ERR_OVER_SHARE)                                              \
    /* The rest have the words of Redis and RedisTimeSeries. */                   \
    X(UNKNOWN_COMMAND, "ERR unknown ") /* or subcommand, as from an older node */ \
    X(SYNTAX, "ERR syntax error")                                                 \
    X(NO_CHANNEL_PERMISSION, "NOPERM No permissions to access a channel")         \
    X(OLD_STREAM_ID, "ERR The ID specified in XADD is equal or smaller")          \
    X(NO_SERIES, "ERR TSDB: the key does not exist")                              \
    X(SERIES_EXISTS, "ERR TSDB: key already exists")                              \
    X(BEYOND_RETENTION, "ERR TSDB: Timestamp is older than retention")

enum sk_error_code {
#define X(name, start) SK_ERROR_##name,
    SK_ERROR_CODES(X)
#undef X
};

// `error` is the text behind a reply's '-'.
bool sk_error_is(sk_slice error, enum sk_error_code code);

#endif
