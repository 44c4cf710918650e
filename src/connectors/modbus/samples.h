// Takes readings to their series, without blocking. They wait in memory through an election or a lost connection, and
// are then sent again: a sample replaces one of the same time, so that does no harm. While the site's time is a guess
// they go as times of arrival, which the site can correct; a repeat then lies a millisecond behind its original.
//
// The site corrects only what it has stored. So samples that wait follow the clock's corrections themselves. A node that
// was cut off learns of those late, so on a new connection they wait for an empty write to pass, and then for the clock.
//
// What the map says of a point goes to its series with the first reading and then once an hour, in commands of their
// own. So it costs the log little, and a cluster below level 5, which refuses it, loses no sample.
//
// So does the word that a point has no reading, which ends a value with the hold `change` as a sensor's `null` does.
// That is said of a point for which its unit answers an invalid value, or an exception in two periods running. A single
// one may be a passing fault, and would bring a rule's safe word. Of a point that is gone (replaced.h) a worker says it
// only once, since another writer may have taken over its series.
#ifndef SK_CONNECTORS_MODBUS_SAMPLES_H
#define SK_CONNECTORS_MODBUS_SAMPLES_H

#include <poll.h>
#include "base/ring.h"
#include "connectors/modbus/clock.h"
#include "connectors/modbus/unit.h"

typedef struct sk_modbus_samples {
    const sk_endpoint *node;
    const char *prefix;
    const char *gone; // the names of such points; may be NULL
    uint64_t retention_ms;
    char problem[256]; // why samples wait, or were lost; empty once a later round is stored whole
    uint64_t waiting;
    sk_ns stored_at;
    sk_modbus_clock clock; // it is kept over the same connection

    // private
    sk_remote remote;
    sk_buffer open; // keys and batches of the next command, each with its size
    size_t open_count;
    sk_ring commands; // the first `sent` await their replies
    size_t sent, bytes;
    bool asked;      // the next reply is for the clock
    bool probes;     // or for the empty write
    bool is_cut_off; // the node may be
    uint64_t round, lost_round;
    sk_ns retry_at, reply_by;
    sk_ns dropped_at;  // when the last command without samples was made that has been lost for lack of room
    sk_ns basic_until; // the node has refused a description, so all are sent again by then, as level 5 has them
} sk_modbus_samples;

void sk_modbus_samples_init(sk_modbus_samples *samples, const sk_endpoint *node, const char *prefix,
                            uint64_t retention_ms);
void sk_modbus_samples_add(sk_modbus_samples *samples, sk_modbus_unit *unit); // those of its last visit
// Until this, what does not fill a command is kept back. A round is a time in which every unit is read.
void sk_modbus_samples_flush(sk_modbus_samples *samples, bool ends_round);
// For poll. `prepare` may bring `until` forward.
struct pollfd sk_modbus_samples_prepare(sk_modbus_samples *samples, sk_ns *until);
void sk_modbus_samples_ready(sk_modbus_samples *samples, short events);

#endif
