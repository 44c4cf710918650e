// A line: one TCP connection or serial port, on which one request at a time goes to one of its units. It blocks.
//
// A late answer must not pass for that of another request. An answer does not name its address, and a gateway may give
// it the number of the newest request, even on a new connection. So every transport follows the same rules:
//   1. A unit *owes* the answer to each request, until it has come or ten timeouts have passed.
//   2. Units answer in order. So a frame settles the oldest request that it fits, and all of that unit before it.
//   3. A frame counts only for the request that it settles. If it would also fit the newest, the unit is asked something
//      with another shape of answer, which settles all, and then the request is repeated.
//   4. What a unit owes from before that time, or to the last poller, is not known. So its next values must come twice.
#ifndef SK_CONNECTORS_MODBUS_LINE_H
#define SK_CONNECTORS_MODBUS_LINE_H

#include "base/ring.h"
#include "connectors/modbus/frame.h"
#include "connectors/modbus/port.h"

// An outcome is 0, one of the protocol's exceptions, or one of ours.
enum sk_modbus_outcome {
    SK_MODBUS_BAD_FUNCTION = 1,
    SK_MODBUS_BAD_ADDRESS = 2,
    SK_MODBUS_BAD_VALUE = 3,
    SK_MODBUS_DEVICE_FAILURE = 4,
    SK_MODBUS_ACKNOWLEDGE = 5,
    SK_MODBUS_BUSY = 6,
    SK_MODBUS_NO_PATH = 10,
    SK_MODBUS_NO_TARGET = 11,
    SK_MODBUS_ODD_EXCEPTION,
    SK_MODBUS_SILENT,
    SK_MODBUS_GARBLED,
    SK_MODBUS_BROKEN,
    SK_MODBUS_CLOSED,    // the line cannot be opened: see its port's `problem`
    SK_MODBUS_NO_MODELS, // of a unit that should have those of SunSpec
    SK_MODBUS_TOO_LARGE, // these two are of points only
    SK_MODBUS_NOT_ASKED,
};

// Whether the unit itself has answered, if only with an exception.
static inline bool sk_modbus_is_answer(int outcome)
{
    return outcome < SK_MODBUS_NO_PATH || outcome == SK_MODBUS_ODD_EXCEPTION;
}

const char *sk_modbus_outcome_text(int outcome);

typedef struct sk_modbus_line {
    sk_modbus_port port;
    sk_ns timeout, pause, connect_pause;
    unsigned registers_max;        // 0: the protocol's
    sk_ns sent_at;                 // of the last request
    sk_ns waited;                  // for its answer
    sk_ns read_at;                 // when the request was sent that the last values answer
    bool (*may_send)(void *asker); // if set, it is asked just before a write leaves
    void *asker;

    // private
    sk_ns free_at;         // nothing is sent, and no connection made, before this
    sk_ns closed_until;    // it could not be opened, which holds for all its units
    sk_ns inherited_until; // answers to whoever had the line before may come
    sk_ring owed;          // the oldest first
    uint64_t requests;
    bool is_getting_in_step;
    uint8_t traits[UINT8_MAX + 1];        // what has been learned of each unit
    uint8_t step_failures[UINT8_MAX + 1]; // in a row
    uint8_t input[2 * SK_MODBUS_FRAME_MAX];
    size_t input_size;
} sk_modbus_line;

// Sets all of `line`, with the defaults. NULL, or what is wrong.
const char *sk_modbus_line_parse(sk_modbus_line *line, const char *url);
void sk_modbus_line_deinit(sk_modbus_line *line);
void sk_modbus_line_inherit(sk_modbus_line *line); // another poller may have used it until now
void sk_modbus_line_hang_up(sk_modbus_line *line);
// Whether the last request, which had this outcome, was waited for in vain, by us or by a gateway.
bool sk_modbus_line_timed_out(const sk_modbus_line *line, int outcome);

// Both open the line if they must, and return an outcome. A bit takes a whole element of `values`.
int sk_modbus_line_read(sk_modbus_line *line, uint8_t unit, unsigned table, unsigned address, unsigned count,
                        uint16_t *values);
// It never repeats a write that may have been carried out. After CLOSED and NOT_ASKED, none has been.
int sk_modbus_line_write(sk_modbus_line *line, uint8_t unit, const sk_modbus_point *point, uint64_t raw);

#endif
