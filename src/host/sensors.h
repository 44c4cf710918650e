// Reads a node's profile from Linux: batteries from sysfs, processor load from /proc/stat.
#ifndef SK_HOST_SENSORS_H
#define SK_HOST_SENSORS_H

#include "base/time.h"
#include "node/env/profile.h"

// The counters of the last reading. Zero-initialised is valid.
typedef struct sk_sensors {
    sk_ns total, busy, own;
} sk_sensors;

// `power_supply` is a folder like /sys/class/power_supply, or NULL. What cannot be read stays zero. The load is the
// mean since the last call.
sk_profile sk_sensors_read(sk_sensors *sensors, const char *power_supply);
sk_capacity sk_sensors_capacity(const char *directory); // by statvfs and /proc/meminfo. `directory` may be NULL
bool sk_sensors_lack_clock_battery(const char *sys);    // `sys` is a folder like /sys. False if it does not tell

#endif
