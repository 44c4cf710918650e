// Random writes of every type, as inline requests for test/support/driver.h.
#ifndef SK_TEST_SUPPORT_RANDOM_REQUESTS_H
#define SK_TEST_SUPPORT_RANDOM_REQUESTS_H

#include <stdio.h>

#include "base/prng.h"

// Of few keys, so that some become large; other types are there too, and then it is an error.
static inline void collection_request(sk_prng *prng, char *out, size_t size)
{
    static const char *const formats[] = {"sadd k%u %u x%u",
                                          "sadd k%u %u 7 %u",
                                          "srem k%u %u x%u",
                                          "spop k%u",
                                          "hset k%u %u value%u",
                                          "hset k%u f%u %u",
                                          "hdel k%u %u f%u",
                                          "hincrby k%u %u %u",
                                          "copy k%u k%u",
                                          "sadd k%u %u %u",
                                          "hset k%u %u %u",
                                          "zadd k%u %u %u",
                                          "zadd k%u %u %u 3 x",
                                          "zadd k%u -%u.%u a",
                                          "zincrby k%u 3 %u",
                                          "zpopmin k%u",
                                          "zrem k%u %u %u",
                                          "zremrangebyrank k%u 0 0",
                                          "zunionstore k%u 2 k%u k3",
                                          "zrangestore k%u k%u 0 5",
                                          "rpush k%u %u a %u",
                                          "lpush k%u %u a",
                                          "rpush k%u a b c d %u",
                                          "lpop k%u",
                                          "lset k%u 1 %u",
                                          "linsert k%u before a %u",
                                          "lrem k%u 1 a",
                                          "ltrim k%u 1 -2",
                                          "ltrim k%u 0 2",
                                          "sort k%u alpha store k%u",
                                          "setbit k%u %u 1",
                                          "bitop xor k%u k%u k%u",
                                          "pfadd k%u %u %u",
                                          "geoadd k%u 13.%u 52.%u g",
                                          "georadius k%u 13 52 90 km storedist k%u",
                                          "lmove k%u k%u left right"};
    unsigned key = (unsigned)sk_prng_below(prng, 40);
    unsigned one = (unsigned)sk_prng_below(prng, 500);
    unsigned other = (unsigned)sk_prng_below(prng, 500);
    // Each request has all three numbers or the first ones of them.
    snprintf(out, size, formats[sk_prng_below(prng, sizeof formats / sizeof formats[0])], key, one, other);
}

// Few keys, groups and IDs, so that the requests meet.
static inline void stream_request(sk_prng *prng, char *out, size_t size)
{
    static const char *const formats[] = {"xadd x%u 0-* f%u %u",
                                          "xadd x%u 0-* f%u %u a b",
                                          "xadd x%u maxlen 1%u 0-* f %u",
                                          "xtrim x%u maxlen %u",
                                          "xdel x%u 0-%u%u",
                                          "xgroup create x%u g%u 0 mkstream",
                                          "xgroup create x%u g%u $",
                                          "xgroup setid x%u g%u 0",
                                          "xgroup destroy x%u g%u",
                                          "xgroup delconsumer x%u g%u c0",
                                          "xreadgroup group g%u c0 streams x%u >",
                                          "xreadgroup group g%u c1 streams x%u >",
                                          "xreadgroup group g%u c1 streams x%u 0",
                                          "xack x%u g%u 0-%u",
                                          "xautoclaim x%u g%u c%u 0 0 count 2",
                                          "copy x%u x%u replace"};
    unsigned pick = (unsigned)sk_prng_below(prng, 40);
    snprintf(out, size, formats[sk_prng_below(prng, sizeof formats / sizeof formats[0])], pick % 2, pick / 2 % 2,
             pick / 4);
}

static inline void random_request(sk_prng *prng, char *out, size_t size)
{
    if (sk_prng_below(prng, 5) == 0) {
        stream_request(prng, out, size);
        return;
    }
    if (sk_prng_below(prng, 3) == 0) {
        collection_request(prng, out, size);
        return;
    }
    unsigned key = (unsigned)sk_prng_below(prng, 300);
    unsigned other = (unsigned)sk_prng_below(prng, 300);
    unsigned number = (unsigned)sk_prng_below(prng, 5000);
    switch (sk_prng_below(prng, 12)) {
    case 0: snprintf(out, size, "del k%u", key); break;
    case 1: snprintf(out, size, "set k%u %u px %u", key, number, number); break;
    case 2: snprintf(out, size, "append k%u %u", key, number); break;
    case 3: snprintf(out, size, "incr k%u", key); break;
    case 4: snprintf(out, size, "rename k%u k%u", key, other); break;
    case 5: snprintf(out, size, "pexpire k%u %u", key, number); break;
    case 6: snprintf(out, size, "persist k%u", key); break;
    case 7: snprintf(out, size, "setrange k%u %u xyz", key, number); break;
    case 8: snprintf(out, size, "copy k%u k%u replace", key, other); break;
    case 9: snprintf(out, size, "incrbyfloat k%u %u.%u", key, other, number); break;
    case 10: snprintf(out, size, number < 5 ? "flushall" : "getdel k%u", key); break;
    default: snprintf(out, size, "set k%u value-%u", key, number); break;
    }
}

#endif
