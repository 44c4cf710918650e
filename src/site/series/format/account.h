// An *account* is who pays for a series, a message or a write: a device, or else a login, or else the id of an MQTT
// client that has no login. It is spelled as its kind in one byte, and then its name. From level 5 on.
#ifndef SK_SITE_SERIES_FORMAT_ACCOUNT_H
#define SK_SITE_SERIES_FORMAT_ACCOUNT_H

#include "base/words.h"

// These letters are stored. A *caller* is spelled alike, but pays for nothing: it is the user whose MQTT PUBLISH has made
// a series, and stands only for that series' maker. From level 6 on.
enum sk_account_kind {
    SK_ACCOUNT_DEVICE = 'd',
    SK_ACCOUNT_LOGIN = 'l',
    SK_ACCOUNT_CLIENT = 'c',
    SK_ACCOUNT_CALLER = 'u',
};

enum { SK_ACCOUNT_SIZE_MAX = 1 + 128 }; // room for any device's id; a longer name is cut

// An empty name gives an empty account, which is nobody's.
static inline sk_slice sk_account_make(uint8_t room[SK_ACCOUNT_SIZE_MAX], enum sk_account_kind kind, sk_slice name)
{
    if (!name.size) return (sk_slice){0};
    size_t size = name.size < SK_ACCOUNT_SIZE_MAX ? name.size : SK_ACCOUNT_SIZE_MAX - 1;
    room[0] = (uint8_t)kind;
    memcpy(room + 1, name.data, size);
    return sk_slice_make(room, 1 + size);
}

static inline bool sk_account_is(sk_slice account, enum sk_account_kind kind)
{
    return account.size > 1 && account.data[0] == kind;
}

static inline bool sk_account_is_valid(sk_slice account)
{
    return account.size <= SK_ACCOUNT_SIZE_MAX &&
           (sk_account_is(account, SK_ACCOUNT_DEVICE) || sk_account_is(account, SK_ACCOUNT_LOGIN) ||
            sk_account_is(account, SK_ACCOUNT_CLIENT));
}

static inline bool sk_account_is_valid_maker(sk_slice maker)
{
    return sk_account_is(maker, SK_ACCOUNT_CALLER) ? maker.size <= SK_ACCOUNT_SIZE_MAX : sk_account_is_valid(maker);
}

static inline sk_slice sk_account_name(sk_slice account)
{
    return sk_text_after(account, 1);
}

static inline const char *sk_account_kind_name(sk_slice account)
{
    if (sk_account_is(account, SK_ACCOUNT_DEVICE)) return "device";
    return sk_account_is(account, SK_ACCOUNT_LOGIN) ? "login" : "client";
}

// How much one account may hold of a bound that all share, of which `used` is taken. While a quarter is free, nobody is
// limited. After that the share is what is still free, so the largest account is stopped first, and leaves room for
// the others. It is never below a sixteenth, so that nobody is blamed for what others have filled. Decides outcomes.
static inline uint64_t sk_account_share(uint64_t bound, uint64_t used)
{
    uint64_t left = used < bound ? bound - used : 0;
    if (left >= bound / 4) return UINT64_MAX;
    return left > bound / 16 ? left : bound / 16;
}

#endif
