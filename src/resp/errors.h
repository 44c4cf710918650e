// What an error reply says of its request (docs/reference/errors.md). It is all inline, since libskein uses it too.
#ifndef SK_RESP_ERRORS_H
#define SK_RESP_ERRORS_H

#include <string.h>
#include "base/phrases.h"

enum sk_refusal_kind {
    SK_REFUSAL_FINAL, // asking again would not help
    SK_REFUSAL_LATER, // not applied; it may work later or elsewhere
    SK_REFUSAL_DOUBT, // perhaps applied
};

// `error` is the text behind the reply's '-'. Only Redis, which `skein import` reads, says MASTERDOWN and READONLY.
static inline enum sk_refusal_kind sk_refusal_kind_of(const void *error, size_t size)
{
    static const char *const later[] = {"CLUSTERDOWN ",
                                        "TRYAGAIN ",
                                        "LOADING ",
                                        "BUSY ",
                                        "MASTERDOWN ",
                                        "READONLY ",
                                        ("ERR " SK_PHRASE_TOO_MANY_CLIENTS)};
    for (size_t i = 0; i < sizeof later / sizeof *later; i++) {
        if (size >= strlen(later[i]) && !memcmp(error, later[i], strlen(later[i]))) return SK_REFUSAL_LATER;
    }
    return size >= 8 && !memcmp(error, "UNKNOWN ", 8) ? SK_REFUSAL_DOUBT : SK_REFUSAL_FINAL;
}

#endif
