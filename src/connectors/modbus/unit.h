// A unit is one device on a line. It is read in visits, each of as few requests as it will answer.
//
// A point is *due* until it has been read in its present period. It is *ailing* if its last request got no answer, or
// "busy". Ailing points have visits of their own, so that waiting for them costs the others nothing.
#ifndef SK_CONNECTORS_MODBUS_UNIT_H
#define SK_CONNECTORS_MODBUS_UNIT_H

#include "connectors/modbus/clock.h"
#include "connectors/modbus/line.h"
#include "connectors/modbus/map.h"

enum sk_modbus_visit {
    SK_MODBUS_NO_VISIT,
    SK_MODBUS_REGULAR, // the sound points that are due, and the sound set-points
    SK_MODBUS_RETRY,   // the ailing points; all that are due, if the unit has stopped answering
    SK_MODBUS_ORDER,   // the set-points
    SK_MODBUS_WHOLE,
};

typedef struct sk_modbus_reading {
    uint64_t raw;
    double value;      // NAN: there is none
    char *text;        // of a text
    uint64_t due_ms;   // on the clock of samples
    uint64_t time_ms;  // of the sample that the last visit has given; 0: it has given none
    int64_t steps_ms;  // of the clock, at that time
    sk_ns describe_at; // when its series is next told what it measures (samples.h)
    sk_ns missed_at;   // when its series was told that there is no reading; 0: there has been one since
    uint8_t outcome;   // of the last attempt. A set-point that the last visit has left out has no good one
    bool is_fresh;     // the last visit has asked for it
    bool is_wanted, is_ailing;
    bool begins_request; // a request that joined it to the point before has failed
    bool has_failed_alone;
    bool lacked_value; // when a sample was last due and the unit answered
} sk_modbus_reading;

typedef struct sk_modbus_unit {
    const char *device; // its id in the registry
    uint8_t number;
    sk_modbus_line *line;
    const sk_modbus_map *map;
    uint64_t every_ms;
    uint64_t sleeps_ms;          // for so long, silence is no fault
    sk_modbus_reading *readings; // by the map's points; NULL until it is read
    bool is_off;                 // the registry has it disabled, or not as this connector's: it is not asked
    enum sk_modbus_visit visit;  // that is under way
    int failure;                 // the outcome of the last request

    sk_ns gone_at; // when the series of the points that are gone were told so (samples.h); 0: not yet

    // As of the last visit:
    bool has_answered;    // in that visit
    int outcome;          // 0, unless it has stopped answering
    unsigned misses;      // visits in a row since then
    bool is_ailing;       // it, or a point of it
    uint64_t due_ms;      // of the first sound point; UINT64_MAX: there is none
    uint64_t deadline_ms; // the first end of a period in which a sound point is due
    uint64_t time_ms;     // of its first sample; 0: it has given none

    // private
    size_t at, left; // the next point to look at, and how many are wanted
    size_t retry_from;
    bool was_timed_out;    // the last request
    bool is_proven;        // it has given values since its requests were last joined
    sk_ns rejoin_at;       // of requests that were halved; 0: none is
    sk_modbus_map *models; // what a SunSpec device has said that it has
    bool knows_models;
} sk_modbus_unit;

static inline bool sk_modbus_has_failed(const sk_modbus_reading *reading)
{
    return reading->outcome && reading->outcome != SK_MODBUS_NOT_ASKED;
}

void sk_modbus_unit_begin(sk_modbus_unit *unit, enum sk_modbus_visit visit, uint64_t now_ms);
bool sk_modbus_unit_step(sk_modbus_unit *unit, sk_modbus_clock *clock); // one request. False: the visit is over
void sk_modbus_unit_read_point(sk_modbus_unit *unit, sk_modbus_line *line, size_t index); // after a visit
void sk_modbus_unit_make_due(sk_modbus_unit *unit);
uint64_t sk_modbus_unit_shortest_period(const sk_modbus_unit *unit);
void sk_modbus_unit_deinit(sk_modbus_unit *unit);

// Appends what is wrong with it, in a few words. False: nothing is.
bool sk_modbus_unit_complain(const sk_modbus_unit *unit, sk_buffer *out);

#endif
