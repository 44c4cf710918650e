// Our version, which the build and the packages take from here, and the Redis version whose commands, replies and
// errors we follow.
#ifndef SK_BASE_VERSION_H
#define SK_BASE_VERSION_H

#define SK_VERSION       "0.6.0"
#define SK_REDIS_VERSION "7.2.4"

#endif
