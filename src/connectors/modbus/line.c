#include "connectors/modbus/line.h"

#include "base/assert.h"

enum {
    OWED_TIMEOUTS = 10,
    REPEATS_MAX = 16,      // of a read, to use up what a unit owes
    STRAY_READS_MAX = 64,  // before a request, so that a line that never falls silent does not hold us
    STEP_FAILURES_MAX = 3, // after which a unit is known to ignore all requests but those of its map
    AMBIGUOUS = -1,        // an outcome: the answer may be that of an earlier request
};

enum trait { IS_MET = 1, TAKES_SINGLE_WRITES = 2, PREFERS_MULTIPLE_WRITES = 4, GETS_IN_STEP = 8, MAY_OWE = 16 };

// A device with one connection needs a moment to notice that the last has ended.
static const sk_ns redial_pause = 100 * SK_MS;
// After a frame that was probably our answer, but spoiled or ambiguous, a better one is awaited this long.
static const sk_ns grace = 50 * SK_MS;
// A gateway that gives up sooner has not waited for a bus: it is a controller that lacks the part that was asked for.
static const sk_ns gateway_timeout_min = 20 * SK_MS;
// Frames are 3.5 characters apart, and at least this (Modbus over Serial Line, 2.5.1.1).
static const sk_ns frame_gap_min = 1750 * SK_US;

typedef struct owed_answer {
    sk_modbus_request request;
    uint64_t number; // counts the line's requests
    sk_ns sent_at;
    bool is_for_step;
} owed_answer;

typedef struct open_request {
    sk_modbus_request request;
    uint16_t *values;
    uint64_t since; // an answer to an equal request with this number or a higher one will do
    int outcome;
    bool is_over;
} open_request;

const char *sk_modbus_outcome_text(int outcome)
{
    static const char *const texts[] = {"no reading",
                                        "exception 1, illegal function",
                                        "exception 2, illegal data address",
                                        "exception 3, illegal data value",
                                        "exception 4, device failure",
                                        "exception 5, acknowledge",
                                        "exception 6, device busy",
                                        "exception 7, negative acknowledge",
                                        "exception 8, memory parity error",
                                        "exception 9",
                                        "exception 10, the gateway has no path to it",
                                        "exception 11, the gateway gets no answer from it",
                                        "an exception that the protocol does not have",
                                        "no answer in time",
                                        "a garbled or late answer",
                                        "the connection has ended",
                                        "the line cannot be opened",
                                        "it has no SunSpec model that Skein reads",
                                        "an integer beyond 2^53",
                                        "not asked"};
    _Static_assert(sizeof texts / sizeof *texts == SK_MODBUS_NOT_ASKED + 1, "a text for each");
    return texts[outcome];
}

const char *sk_modbus_line_parse(sk_modbus_line *line, const char *url)
{
    *line = (sk_modbus_line){.timeout = SK_S};
    sk_ring_init(&line->owed, sizeof(owed_answer));
    return sk_modbus_port_parse(&line->port, url);
}

void sk_modbus_line_deinit(sk_modbus_line *line)
{
    sk_modbus_port_close(&line->port);
    sk_ring_deinit(&line->owed);
}

void sk_modbus_line_inherit(sk_modbus_line *line)
{
    line->inherited_until = sk_client_now() + OWED_TIMEOUTS * line->timeout;
}

void sk_modbus_line_hang_up(sk_modbus_line *line)
{
    if (line->port.is_open) line->free_at = sk_client_now() + line->pause + redial_pause;
    sk_modbus_port_close(&line->port);
    line->input_size = 0;
}

bool sk_modbus_line_timed_out(const sk_modbus_line *line, int outcome)
{
    return outcome == SK_MODBUS_NO_TARGET ? line->waited >= gateway_timeout_min : outcome >= SK_MODBUS_SILENT;
}

// ---- What is owed ----

static void owe(sk_modbus_line *line, const sk_modbus_request *request)
{
    sk_ns lasts = (OWED_TIMEOUTS + 1) * line->timeout;
    while (line->owed.count) {
        const owed_answer *oldest = sk_ring_at(&line->owed, 0);
        if (oldest->sent_at + lasts >= line->sent_at) break;
        line->traits[oldest->request.unit] |= MAY_OWE;
        sk_ring_pop_front(&line->owed, 1);
    }
    *(owed_answer *)sk_ring_push(&line->owed) =
        (owed_answer){*request, line->requests, line->sent_at, line->is_getting_in_step};
}

// Forgets the unit's requests with the numbers from `first` to `last`.
static void settle(sk_modbus_line *line, uint8_t unit, uint64_t first, uint64_t last)
{
    for (size_t left = line->owed.count; left; left--) {
        owed_answer one = *(owed_answer *)sk_ring_at(&line->owed, 0);
        sk_ring_pop_front(&line->owed, 1);
        if (one.request.unit != unit || one.number < first || one.number > last)
            *(owed_answer *)sk_ring_push(&line->owed) = one;
    }
}

static bool owes(const sk_modbus_line *line, uint8_t unit)
{
    for (size_t i = 0; i < line->owed.count; i++) {
        if (((const owed_answer *)sk_ring_at(&line->owed, i))->request.unit == unit) return true;
    }
    return false;
}

static bool find_oldest(const sk_modbus_line *line, const sk_modbus_answer *answer, owed_answer *out)
{
    for (size_t i = 0; i < line->owed.count; i++) {
        *out = *(const owed_answer *)sk_ring_at(&line->owed, i);
        if (sk_modbus_answer_fits(answer, &out->request)) return true;
    }
    return false;
}

// ---- Listening ----

static int outcome_of(const sk_modbus_answer *answer)
{
    int code = answer->data.data[0];
    if (answer->function < SK_MODBUS_EXCEPTION) return 0;
    return code && code <= SK_MODBUS_NO_TARGET ? code : SK_MODBUS_ODD_EXCEPTION;
}

static void on_answer(sk_modbus_line *line, open_request *asked, const sk_modbus_answer *answer)
{
    const sk_modbus_request *request = &asked->request;
    bool fits =
        !asked->is_over && answer->transaction == request->transaction && sk_modbus_answer_fits(answer, request);
    int outcome = outcome_of(answer);
    if (sk_modbus_is_answer(outcome)) { // a gateway's exception says nothing of what the unit may still send
        owed_answer oldest;
        if (!find_oldest(line, answer, &oldest)) return;
        if (!fits && !asked->is_over && oldest.number == line->requests) return; // it has a strange number
        settle(line, oldest.request.unit, 0, oldest.number);
        if (oldest.is_for_step) line->traits[oldest.request.unit] |= GETS_IN_STEP;
        if (fits) line->read_at = oldest.sent_at;
        if (fits && (oldest.number < asked->since || oldest.request.count != request->count)) outcome = AMBIGUOUS;
    }
    if (!fits) return;
    asked->outcome = outcome;
    asked->is_over = outcome != AMBIGUOUS;
    if (!outcome && request->function <= SK_MODBUS_INPUT) sk_modbus_answer_values(answer, request, asked->values);
}

// Reads once, and judges each frame that is whole. False: nothing has come, or the line is closed now.
static bool hear(sk_modbus_line *line, open_request *asked, sk_ns until)
{
    int size = sk_modbus_port_receive(&line->port, line->input + line->input_size,
                                      sizeof line->input - line->input_size, until);
    if (!size) return false;
    sk_slice rest = sk_slice_make(line->input, size > 0 ? line->input_size + (size_t)size : 0);
    sk_modbus_answer answer;
    int found;
    while ((found = line->port.is_rtu ? sk_modbus_frame_take_rtu(&rest, &asked->request, &answer)
                                      : sk_modbus_frame_take_tcp(&rest, &answer)) > 0)
        on_answer(line, asked, &answer);
    memmove(line->input, rest.data, rest.size);
    line->input_size = rest.size;
    if (asked->outcome == SK_MODBUS_SILENT) asked->outcome = size < 0 ? SK_MODBUS_BROKEN : SK_MODBUS_GARBLED;
    if (size < 0 || found < 0) sk_modbus_line_hang_up(line);
    return line->port.is_open;
}

// Listens while no request is under way.
static void hear_strays(sk_modbus_line *line, sk_ns until)
{
    for (int i = 0; i < STRAY_READS_MAX && line->port.is_open; i++) {
        if (!hear(line, &(open_request){.is_over = true}, until)) break;
    }
    if (line->port.is_rtu) line->input_size = 0;
}

static void await_answer(sk_modbus_line *line, open_request *asked, size_t request_size)
{
    size_t size = sk_modbus_frame_rtu_answer_size(&asked->request);
    sk_ns latest = line->sent_at + line->timeout + sk_modbus_port_time_of(&line->port, request_size + size);
    for (sk_ns until = latest; hear(line, asked, until) && !asked->is_over && sk_client_now() < latest;) {
        // An adapter that echoes the request leaves exactly that, and the answer is still to come.
        bool is_spoiled = line->port.is_rtu && line->input_size >= size && line->input_size != request_size;
        until = is_spoiled || asked->outcome == AMBIGUOUS ? sk_earlier(latest, sk_client_now() + grace) : latest;
    }
}

// ---- One request ----

static bool get_ready(sk_modbus_line *line)
{
    sk_modbus_port *port = &line->port;
    sk_modbus_port_sleep(port, line->free_at);
    hear_strays(line, 0);
    if (port->is_open) return true;
    sk_modbus_port_sleep(port, line->free_at);
    if (sk_client_now() < line->closed_until) return false;
    if (!sk_modbus_port_open(port, line->timeout)) {
        line->closed_until = sk_client_now() + 2 * redial_pause;
        return false;
    }
    // On a serial line, an answer to whoever had it before may be under way.
    sk_modbus_port_sleep(port, sk_client_now() + line->connect_pause + (port->is_serial ? line->timeout : 0));
    hear_strays(line, 0);
    return true;
}

// `since` is that of a question; 0: only this request's own answer will do.
static int exchange(sk_modbus_line *line, sk_modbus_request request, uint16_t *values, uint64_t since)
{
    sk_modbus_port *port = &line->port;
    uint8_t frame[SK_MODBUS_FRAME_MAX];
    if (!get_ready(line)) return SK_MODBUS_CLOSED;
    if (!port->is_open) return SK_MODBUS_BROKEN;
    if (request.function > SK_MODBUS_INPUT && line->may_send && !line->may_send(line->asker))
        return SK_MODBUS_NOT_ASKED;
    request.transaction = (uint16_t)++line->requests;
    open_request asked = {request, values, since ? since : line->requests, SK_MODBUS_SILENT, false};
    size_t size = sk_modbus_frame_write(frame, port->is_rtu, &request, values);
    bool is_sent = sk_modbus_port_send(port, sk_slice_make(frame, size));
    line->sent_at = sk_client_now();
    owe(line, &request);
    if (is_sent) await_answer(line, &asked, size);
    int outcome = is_sent ? asked.outcome : SK_MODBUS_BROKEN;
    line->waited = sk_client_now() - line->sent_at;
    if (!sk_modbus_is_answer(outcome) && !sk_modbus_line_timed_out(line, outcome))
        settle(line, request.unit, line->requests, line->requests);
    if (port->is_open) line->free_at = line->sent_at + line->waited + line->pause;
    sk_ns gap = sk_modbus_port_time_of(port, 7) / 2;
    if (port->is_serial) line->free_at += gap > frame_gap_min ? gap : frame_gap_min;
    // A router may have forgotten a silent connection, and Modbus TCP cannot find the next frame behind half of one.
    bool is_suspect = outcome == SK_MODBUS_SILENT || (outcome == SK_MODBUS_GARBLED && !port->is_rtu);
    if (outcome == SK_MODBUS_BROKEN || (is_suspect && !port->is_serial)) sk_modbus_line_hang_up(line);
    return outcome;
}

// ---- Reading ----

// Rule 3. Another count is tried before another table, since small devices ignore the functions that they lack.
static void get_in_step(sk_modbus_line *line, sk_modbus_request request)
{
    enum { TWO_BYTES_OF_BITS = 9 };
    static const uint8_t sibling[] = {0, SK_MODBUS_DISCRETE, SK_MODBUS_COIL, SK_MODBUS_INPUT, SK_MODBUS_HOLDING};
    uint16_t unused[TWO_BYTES_OF_BITS];
    if (sk_modbus_has_bits(request.function)) request.count = request.count < TWO_BYTES_OF_BITS ? TWO_BYTES_OF_BITS : 1;
    else request.count = request.count == 2 ? 1 : 2;
    line->is_getting_in_step = true;
    exchange(line, request, unused, 0);
    request.function = sibling[request.function];
    if (owes(line, request.unit)) exchange(line, request, unused, 0);
    line->is_getting_in_step = false;
    if (!(line->traits[request.unit] & GETS_IN_STEP)) line->step_failures[request.unit]++;
}

static int ask(sk_modbus_line *line, sk_modbus_request request, uint16_t *values)
{
    uint64_t since = line->requests + 1;
    bool was_open = line->port.is_open;
    int outcome = exchange(line, request, values, 0);
    if (outcome == SK_MODBUS_BROKEN && was_open && !line->port.is_serial) {
        // Devices close a connection that has been idle. If that shows at once, the request has reached no bus.
        if (line->waited < gateway_timeout_min) settle(line, request.unit, since, since);
        outcome = exchange(line, request, values, 0);
    }
    if (outcome != AMBIGUOUS) return outcome;
    bool is_picky =
        line->step_failures[request.unit] == STEP_FAILURES_MAX && !(line->traits[request.unit] & GETS_IN_STEP);
    if (!is_picky) get_in_step(line, request);
    since = line->requests + 1;
    // If that has not helped, the unit is asked until it has given more answers than it owed before.
    for (int i = 0; i < REPEATS_MAX && outcome == AMBIGUOUS; i++) outcome = exchange(line, request, values, since);
    if (outcome == AMBIGUOUS) return SK_MODBUS_GARBLED;
    // Nothing would ever settle what a picky unit owes, so it is let off once it has been quiet for a while.
    if (sk_modbus_is_answer(outcome) && owes(line, request.unit) && is_picky) {
        hear_strays(line, sk_client_now() + 2 * line->timeout);
        settle(line, request.unit, 0, line->requests);
    }
    return outcome;
}

int sk_modbus_line_read(sk_modbus_line *line, uint8_t unit, unsigned table, unsigned address, unsigned count,
                        uint16_t *values)
{
    SK_ASSERT(count && count <= (sk_modbus_has_bits(table) ? SK_MODBUS_BITS_MAX : SK_MODBUS_REGISTERS_MAX));
    sk_modbus_request request = {unit, (uint8_t)table, (uint16_t)address, (uint16_t)count, 0};
    int outcome = ask(line, request, values);
    bool is_inherited = !(line->traits[unit] & IS_MET) && line->sent_at <= line->inherited_until;
    if (outcome || !(is_inherited || line->traits[unit] & MAY_OWE)) return outcome;
    // Rule 4. An answer that does not come twice counts as ambiguous.
    uint16_t again[SK_MODBUS_BITS_MAX];
    line->traits[unit] = (uint8_t)((line->traits[unit] | IS_MET) & ~MAY_OWE);
    if (!ask(line, request, again) && !memcmp(values, again, count * sizeof *values)) return 0;
    owe(line, &request);
    return ask(line, request, values);
}

// ---- Writing ----

static int write_with(sk_modbus_line *line, uint8_t unit, uint8_t function, const sk_modbus_point *point, uint64_t raw)
{
    uint16_t values[SK_MODBUS_WIDTH_MAX];
    sk_modbus_registers(point, raw, values);
    int outcome = exchange(line, (sk_modbus_request){unit, function, point->address, point->width, 0}, values, 0);
    return outcome == AMBIGUOUS ? SK_MODBUS_GARBLED : outcome;
}

// A device that lacks a function should give exception 1, but many give another, or none. After a refusal the other
// function is tried at once. After anything that may have been carried out, it is used for the next write.
int sk_modbus_line_write(sk_modbus_line *line, uint8_t unit, const sk_modbus_point *point, uint64_t raw)
{
    SK_ASSERT(point->is_writable);
    bool is_coil = point->table == SK_MODBUS_COIL;
    uint8_t single = is_coil ? SK_MODBUS_WRITE_COIL : SK_MODBUS_WRITE_REGISTER;
    uint8_t multiple = is_coil ? SK_MODBUS_WRITE_COILS : SK_MODBUS_WRITE_REGISTERS, *traits = &line->traits[unit];
    if (point->write_function || point->width > 1)
        return write_with(line, unit, point->write_function ? point->write_function : multiple, point, raw);
    uint8_t function = *traits & PREFERS_MULTIPLE_WRITES ? multiple : single;
    int outcome = write_with(line, unit, function, point, raw);
    bool is_unsure = !(*traits & TAKES_SINGLE_WRITES);
    if (outcome == SK_MODBUS_BAD_FUNCTION || (is_unsure && outcome && outcome <= SK_MODBUS_BAD_VALUE))
        return write_with(line, unit, function == single ? multiple : single, point, raw);
    if (!outcome && function == single && !is_coil) *traits |= TAKES_SINGLE_WRITES;
    if (is_unsure &&
        (outcome == SK_MODBUS_SILENT || outcome == SK_MODBUS_NO_TARGET || outcome == SK_MODBUS_DEVICE_FAILURE))
        *traits ^= PREFERS_MULTIPLE_WRITES;
    return outcome;
}
