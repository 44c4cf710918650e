#include "connectors/modbus/twin.h"

#include <math.h>
#include <stdio.h>

#include "base/json_read.h"
#include "base/json_write.h"
#include "connectors/modbus/declaration.h"
#include "connectors/modbus/writing.h"
#include "site/series/format/text.h"

static const sk_ns permit_life = 3 * SK_S;      // from the question on; a takeover takes longer
static const sk_ns rest = 2 * SK_S;             // between two writes of one order, in which the first may still show
static const sk_ns answer_patience = 10 * SK_S; // after which an event is sent again
static const sk_ns answer_look = 2 * SK_MS;     // another thread takes the answer

typedef struct set_point {
    const sk_modbus_point *point;
    bool is_known; // the order. Otherwise nothing is written
    sk_device_order order;
    uint64_t spent_revision; // the last permit that has been used
    sk_ns told_at;           // of an event that has no answer yet, or 0
    sk_ns asked_at;          // when a permit was first asked for at this revision, or 0
    sk_ns rests_until, refresh_at;
    char seen[SK_ORDER_VALUE_SIZE]; // the last value that was read, as JSON
} set_point;

void sk_modbus_twin_init(sk_modbus_twin *twin, sk_modbus_unit *unit, sk_modbus_site *site)
{
    *twin = (sk_modbus_twin){.unit = unit, .site = site};
    sk_ring_init(&twin->set_points, sizeof(set_point));
    for (size_t i = 0; i < unit->map->count; i++) {
        const sk_modbus_point *point = &unit->map->points[i];
        if (point->is_writable)
            *(set_point *)sk_ring_push(&twin->set_points) =
                (set_point){.point = point, .order.terms = sk_modbus_terms_of(point)};
    }
}

void sk_modbus_twin_deinit(sk_modbus_twin *twin)
{
    sk_ring_deinit(&twin->set_points);
    sk_buffer_deinit(&twin->reported);
}

// ---- What is ordered ----

static void wake_at(sk_modbus_twin *twin, sk_ns at)
{
    if (at > sk_client_now() && (!twin->due_at || at < twin->due_at)) twin->due_at = at;
}

static void take_order(sk_modbus_twin *twin, set_point *one, const sk_device_order *order)
{
    bool is_answer = one->told_at != 0;
    one->told_at = 0;
    if (one->is_known && order->revision == one->order.revision) return;
    bool is_fresh = order->state == SK_ORDER_GIVEN && !order->tries && !order->delays;
    bool is_refresh = is_answer && order->ticket && order->state != SK_ORDER_WRITING;
    twin->is_news |= is_fresh || (!is_answer && order->state) || strcmp(order->why, one->order.why) != 0 ||
                     (order->state == SK_ORDER_DELIVERED && !is_refresh);
    if (order->revision != one->order.revision) one->asked_at = 0;
    one->order = *order;
    one->is_known = true;
    if (!is_refresh) one->rests_until = is_fresh ? 0 : sk_client_now() + rest;
    if (sk_order_is_live(order) && order->state != SK_ORDER_CONFIRMED) wake_at(twin, one->rests_until);
}

// The registry answers with all orders.
static void declare(sk_modbus_twin *twin)
{
    sk_buffer report = {0};
    sk_modbus_append_declaration(&report, twin->unit);
    twin->site->report(twin->site, twin->unit, sk_buffer_slice(&report));
    sk_buffer_deinit(&report);
}

void sk_modbus_twin_subscribed(sk_modbus_twin *twin)
{
    bool knows_all = true;
    for (size_t i = 0; i < twin->set_points.count; i++)
        knows_all &= ((const set_point *)sk_ring_at(&twin->set_points, i))->is_known;
    if (!knows_all && twin->site->keeps_orders) declare(twin);
}

// An order is published before the state that it comes from. If the two differ, the registry has lost the set-points,
// as when the device was removed and added again.
void sk_modbus_twin_desire(sk_modbus_twin *twin, sk_slice message, bool is_retained)
{
    sk_slice state = sk_json_read(message, &message) ? sk_json_member(message, sk_slice_text("state")) : (sk_slice){0};
    bool is_lost = false;
    for (size_t i = 0; i < twin->set_points.count; i++) {
        set_point *one = sk_ring_at(&twin->set_points, i);
        sk_slice json = sk_json_member(state, sk_slice_text(one->point->name));
        sk_device_order order = one->order;
        bool differs = !sk_slice_equal(sk_order_value(json), sk_slice_text(order.is_waiting ? "" : order.value));
        is_lost |= differs && one->is_known;
        if (twin->site->keeps_orders) continue;
        if (differs)
            order.revision += (is_retained ? sk_order_inherit : sk_order_give)(&order, json, sk_client_now() / SK_MS);
        take_order(twin, one, &order);
    }
    if (is_lost && twin->site->keeps_orders) declare(twin);
}

void sk_modbus_twin_learn(sk_modbus_twin *twin, sk_slice message)
{
    sk_slice name, json;
    if (!twin->site->keeps_orders || !sk_json_read(message, &message) || sk_json_type_of(message) != SK_JSON_OBJECT ||
        !sk_json_next(&message, &name, &json))
        return;
    sk_device_order order = sk_order_read(json);
    for (size_t i = 0; i < twin->set_points.count; i++) {
        set_point *one = sk_ring_at(&twin->set_points, i);
        if (sk_slice_equal(sk_slice_make(name.data + 1, name.size - 2), sk_slice_text(one->point->name)))
            take_order(twin, one, &order);
    }
}

void sk_modbus_twin_forget(sk_modbus_twin *twin)
{
    for (size_t i = 0; i < twin->set_points.count; i++) {
        set_point *one = sk_ring_at(&twin->set_points, i);
        one->is_known = false;
        one->told_at = 0;
    }
    twin->is_news = false;
    twin->due_at = 0;
    sk_buffer_clear(&twin->reported);
}

static void tell(sk_modbus_twin *twin, set_point *one, uint64_t revision, enum sk_order_news news, const char *why)
{
    sk_order_event event = {.news = news, .revision = revision, .ticket = twin->site->ticket};
    if (!one->is_known) return;
    event.target = sk_modbus_target_of(twin->unit, one->point);
    (void)snprintf(event.why, sizeof event.why, "%s", why);
    one->told_at = sk_client_now();
    if (!twin->site->keeps_orders) {
        sk_device_order order = one->order;
        order.revision += sk_order_hear(&order, &event, one->told_at / SK_MS);
        take_order(twin, one, &order);
        return;
    }
    sk_buffer report = {0};
    sk_order_event_write(&report, one->point->name, &event);
    twin->site->report(twin->site, twin->unit, sk_buffer_slice(&report));
    sk_buffer_deinit(&report);
}

// ---- Writing ----

// By this process's map, whatever the registry has. False: see `why`.
static bool encode(const set_point *one, uint64_t *raw, char why[SK_ORDER_TEXT_SIZE])
{
    const sk_modbus_point *point = one->point;
    sk_order_terms terms = sk_modbus_terms_of(point);
    double value;
    if (!sk_order_check(&terms, one->order.value, &value, why)) return false;
    const char *fault = sk_modbus_encode(point, value, raw);
    if (!fault && sk_modbus_is_invalid(point, *raw)) fault = "stands for no reading";
    if (fault) (void)snprintf(why, SK_ORDER_TEXT_SIZE, "%s %s", one->order.value, fault);
    return !fault;
}

static const sk_modbus_reading *reading_of(const sk_modbus_twin *twin, const set_point *one)
{
    return &twin->unit->readings[one->point - twin->unit->map->points];
}

static bool shows(const sk_modbus_twin *twin, const set_point *one, uint64_t raw)
{
    return !one->point->is_write_only && !reading_of(twin, one)->outcome && reading_of(twin, one)->raw == raw;
}

static bool is_readable(const sk_modbus_twin *twin, const set_point *one)
{
    int outcome = reading_of(twin, one)->outcome;
    return !one->point->is_write_only && (!outcome || outcome == SK_MODBUS_TOO_LARGE);
}

// A register that the device refuses to read may be write-only although the map does not say so. An inherited value may
// have lain there unwritten for years, so only a new one is tried.
static bool is_blind(const sk_modbus_twin *twin, const set_point *one)
{
    int outcome = reading_of(twin, one)->outcome;
    if (one->point->is_write_only) return true;
    return outcome >= SK_MODBUS_BAD_FUNCTION && outcome <= SK_MODBUS_BAD_VALUE && !one->order.is_inherited;
}

static bool has_permit(const sk_modbus_twin *twin, const set_point *one)
{
    return one->is_known && sk_order_is_live(&one->order) && one->order.ticket == twin->site->ticket &&
           one->order.revision != one->spent_revision;
}

typedef struct permit {
    const set_point *of;
    uint64_t revision;
    sk_ns ends_at;
} permit;

static bool is_valid(void *context)
{
    const permit *given = context;
    return given->of->is_known && given->of->order.revision == given->revision && sk_client_now() < given->ends_at;
}

// A write without an answer may have arrived. If it must not come twice, nothing is told, and a later reading decides.
static void tell_failure(sk_modbus_twin *twin, set_point *one, uint64_t revision, int outcome)
{
    bool had_no_effect = outcome == SK_MODBUS_BUSY || outcome == SK_MODBUS_NO_PATH || outcome == SK_MODBUS_CLOSED ||
                         outcome == SK_MODBUS_NOT_ASKED;
    const char *why =
        outcome == SK_MODBUS_NOT_ASKED ? "the site or the line was too slow" : sk_modbus_outcome_text(outcome);
    if (!had_no_effect && sk_modbus_is_answer(outcome)) tell(twin, one, revision, SK_ORDER_REFUSED, why);
    else if (had_no_effect || one->point->mode == SK_ORDER_REFRESH ||
             (one->point->mode == SK_ORDER_HOLD && !is_blind(twin, one)))
        tell(twin, one, revision, SK_ORDER_BUSY, why);
}

// `news` asks for the permit. False: the site or the unit has stopped answering.
static bool try_writing(sk_modbus_twin *twin, sk_modbus_line *line, set_point *one, enum sk_order_news news,
                        uint64_t raw)
{
    sk_modbus_unit *unit = twin->unit;
    if (!one->asked_at) one->asked_at = sk_client_now();
    sk_ns asked_at = one->asked_at;
    tell(twin, one, one->order.revision, news, "");
    if (one->told_at) twin->site->flush(twin->site);
    while (one->told_at && sk_client_now() < asked_at + permit_life)
        sk_modbus_port_sleep(&line->port, sk_client_now() + answer_look);
    if (!has_permit(twin, one)) return !one->told_at;
    permit given = {one, one->order.revision, asked_at + permit_life + line->pause};
    one->spent_revision = given.revision;
    line->may_send = is_valid;
    line->asker = &given;
    int outcome = sk_modbus_line_write(line, unit->number, one->point, raw);
    line->may_send = NULL;
    line->asker = NULL;
    if (outcome && outcome != SK_MODBUS_ACKNOWLEDGE) {
        tell_failure(twin, one, given.revision, outcome);
        return sk_modbus_is_answer(outcome);
    }
    one->refresh_at = asked_at + one->point->refresh_s * SK_S;
    if (news == SK_ORDER_DUE) return true;
    if (is_readable(twin, one)) sk_modbus_unit_read_point(unit, line, (size_t)(one->point - unit->map->points));
    tell(twin, one, given.revision, shows(twin, one, raw) ? SK_ORDER_HOLDS : SK_ORDER_TAKEN, "");
    return true;
}

// False: as above.
static bool follow_order(sk_modbus_twin *twin, sk_modbus_line *line, set_point *one, uint64_t raw)
{
    enum sk_order_state state = one->order.state;
    bool refreshes = one->point->mode == SK_ORDER_REFRESH, is_delivered = state >= SK_ORDER_DELIVERED;
    if (twin->unit->outcome || (!is_readable(twin, one) && !is_blind(twin, one))) return true;
    // A watchdog needs the write, even if its register has the value.
    bool is_there = is_readable(twin, one) ? shows(twin, one, raw) && (is_delivered || !refreshes) : is_delivered;
    if (!is_there && sk_client_now() < one->rests_until) wake_at(twin, one->rests_until);
    else if (!is_there) return try_writing(twin, line, one, SK_ORDER_LACKS, raw);
    else if (state != SK_ORDER_CONFIRMED && is_readable(twin, one))
        tell(twin, one, one->order.revision, SK_ORDER_HOLDS, "");
    else if (refreshes && sk_client_now() >= one->refresh_at) return try_writing(twin, line, one, SK_ORDER_DUE, raw);
    return true;
}

// False: as above.
static bool follow_point(sk_modbus_twin *twin, sk_modbus_line *line, set_point *one)
{
    uint64_t raw;
    char why[SK_ORDER_TEXT_SIZE];
    if (one->told_at && sk_client_now() < one->told_at + answer_patience) return true;
    if (one->told_at) declare(twin);
    if (has_permit(twin, one)) tell_failure(twin, one, one->order.revision, SK_MODBUS_NOT_ASKED); // it came too late
    else if (!encode(one, &raw, why)) tell(twin, one, one->order.revision, SK_ORDER_INVALID, why);
    else return follow_order(twin, line, one, raw);
    return true;
}

void sk_modbus_twin_follow(sk_modbus_twin *twin, sk_modbus_line *line)
{
    bool goes_on = true;
    twin->is_news = false;
    twin->due_at = 0;
    for (size_t i = 0; i < twin->set_points.count; i++) {
        set_point *one = sk_ring_at(&twin->set_points, i);
        if (!one->is_known || !sk_order_is_live(&one->order)) continue;
        if (goes_on) goes_on = follow_point(twin, line, one);
        bool refreshes = one->point->mode == SK_ORDER_REFRESH;
        bool is_open = one->order.state < SK_ORDER_DELIVERED || (refreshes && one->refresh_at <= sk_client_now());
        if (is_open && !twin->unit->outcome) wake_at(twin, sk_client_now() + rest);
        if (refreshes) wake_at(twin, one->refresh_at);
    }
}

// ---- Reporting ----

// The order's own text is reported: 21.3, although a float holds only a number near it.
static void note_value(const sk_modbus_twin *twin, set_point *one)
{
    const sk_modbus_reading *reading = reading_of(twin, one);
    uint64_t raw;
    char why[SK_ORDER_TEXT_SIZE];
    bool is_there = is_blind(twin, one) ? one->order.state == SK_ORDER_DELIVERED
                                        : one->order.state && encode(one, &raw, why) && shows(twin, one, raw);
    // The order must hear of a change at the panel first, or a rollout would answer the report with its former value.
    bool is_untold = one->is_known && one->order.state == SK_ORDER_CONFIRMED && !one->order.is_waiting && !one->told_at;
    if (is_there && sk_json_read(sk_slice_text(one->order.value), &(sk_slice){0}))
        memcpy(one->seen, one->order.value, sizeof one->seen);
    else if (reading->outcome || one->point->is_write_only || is_untold) return;
    else if (isnan(reading->value)) (void)snprintf(one->seen, sizeof one->seen, "null");
    else if (one->point->form != SK_MODBUS_BIT) sk_sample_format(one->seen, reading->value);
    else (void)snprintf(one->seen, sizeof one->seen, "%s", reading->value != 0 ? "true" : "false");
}

// As JSON. False: it is null.
static bool append_error(const sk_modbus_twin *twin, const set_point *one, sk_buffer *out)
{
    int outcome = reading_of(twin, one)->outcome;
    bool is_unread = sk_order_is_live(&one->order) && outcome && sk_modbus_is_answer(outcome) && !is_blind(twin, one);
    if (*one->order.why) sk_json_append_string(out, sk_slice_text(one->order.why), SK_JSON_SHORTEST);
    else if (is_unread) sk_buffer_printf(out, "\"it cannot be read: %s\"", sk_modbus_outcome_text(outcome));
    else sk_buffer_append_text(out, "null");
    return *one->order.why || is_unread;
}

sk_slice sk_modbus_twin_report(sk_modbus_twin *twin)
{
    if (!twin->set_points.count || !twin->unit->readings) return (sk_slice){0};
    sk_buffer patch = {0}, errors = {0};
    bool has_errors = false;
    sk_buffer_append_byte(&patch, '{');
    for (size_t i = 0; i < twin->set_points.count; i++) {
        set_point *one = sk_ring_at(&twin->set_points, i);
        const char *name = one->point->name;
        note_value(twin, one);
        if (*one->seen) sk_buffer_printf(&patch, "\"%s\":%s,", name, one->seen);
        sk_buffer_printf(&errors, "%s\"%s\":", i ? "," : "", name);
        has_errors |= append_error(twin, one, &errors);
    }
    if (has_errors) sk_buffer_printf(&patch, "\"errors\":{%.*s}}", (int)errors.size, (const char *)errors.data);
    else sk_buffer_append_text(&patch, "\"errors\":null}");
    bool is_new = !sk_slice_equal(sk_buffer_slice(&patch), sk_buffer_slice(&twin->reported));
    sk_buffer_deinit(&errors);
    sk_buffer_deinit(&twin->reported);
    twin->reported = patch;
    return is_new ? sk_buffer_slice(&twin->reported) : (sk_slice){0};
}
