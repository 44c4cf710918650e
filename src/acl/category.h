// ACL categories: Redis's, in its order, two of our own, and RedisTimeSeries'. rights.def says which command is in which.
#ifndef SK_ACL_CATEGORY_H
#define SK_ACL_CATEGORY_H

#include "redis/command.h"

enum sk_category {
    SK_CATEGORY_KEYSPACE,
    SK_CATEGORY_READ,
    SK_CATEGORY_WRITE,
    SK_CATEGORY_SET,
    SK_CATEGORY_SORTEDSET,
    SK_CATEGORY_LIST,
    SK_CATEGORY_HASH,
    SK_CATEGORY_STRING,
    SK_CATEGORY_BITMAP,
    SK_CATEGORY_HYPERLOGLOG,
    SK_CATEGORY_GEO,
    SK_CATEGORY_STREAM,
    SK_CATEGORY_PUBSUB,
    SK_CATEGORY_ADMIN,
    SK_CATEGORY_FAST,
    SK_CATEGORY_SLOW,
    SK_CATEGORY_BLOCKING,
    SK_CATEGORY_DANGEROUS,
    SK_CATEGORY_CONNECTION,
    SK_CATEGORY_TRANSACTION,
    SK_CATEGORY_SCRIPTING,
    SK_CATEGORY_LOCK,
    SK_CATEGORY_STATUS,
    SK_CATEGORY_TIMESERIES,
    SK_CATEGORY_LEDGER,
    SK_CATEGORIES,
};

const char *sk_category_name(enum sk_category category); // with its "@"
uint32_t sk_category_bit(sk_slice name);                 // without its "@", in any case; 0: there is none
uint32_t sk_categories_of(const sk_command *row);        // a bit for each

#endif
