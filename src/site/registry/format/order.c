#include "site/registry/format/order.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include "base/json_read.h"
#include "site/series/format/text.h"

#define SAY(why, ...) (void)snprintf(why, SK_ORDER_TEXT_SIZE, __VA_ARGS__)

// ---- Values ----

sk_slice sk_order_value(sk_slice json)
{
    enum sk_json_type type = sk_json_type_of(json);
    if (type <= SK_JSON_NULL) return sk_slice_text("");
    return type <= SK_JSON_NUMBER && json.size < SK_ORDER_VALUE_SIZE ? json : sk_slice_text("?");
}

static double number_of(const char *text)
{
    double number;
    return *text && sk_sample_parse(sk_slice_text(text), &number) ? number : (double)NAN;
}

bool sk_order_check(const sk_order_terms *terms, const char *value, double *number, char why[SK_ORDER_TEXT_SIZE])
{
    bool is_true = !strcmp(value, "true");
    *number = terms->is_bit && (is_true || !strcmp(value, "false")) ? (double)is_true : number_of(value);
    double steps = (*number - number_of(terms->zero)) / number_of(terms->step);
    *why = 0;
    if (isnan(*number)) SAY(why, "it takes %s", terms->is_bit ? "true or false" : "a number");
    else if (!(*number >= number_of(terms->low) && *number <= number_of(terms->high)))
        SAY(why, "%s is outside %s..%s", value, terms->low, terms->high);
    else if (fabs(steps - round(steps)) > 1e-6 + 1e-12 * fabs(steps))
        SAY(why, "%s lies between two steps of the register", value);
    return !*why;
}

// ---- Giving ----

static bool has_value(const sk_device_order *order, sk_slice json)
{
    return sk_slice_equal(sk_order_value(json), sk_slice_text(order->value));
}

static void end(sk_device_order *order, enum sk_order_state state, const char *why)
{
    order->state = state;
    SAY(order->why, "%s was not written: %.90s", order->value, why);
}

bool sk_order_give(sk_device_order *order, sk_slice json, uint64_t now_ms)
{
    // A program that repeats its wish must not renew the budget, or double a write that is on its way.
    bool stands =
        order->state <= SK_ORDER_WRITING || (order->state == SK_ORDER_CONFIRMED && order->terms.mode != SK_ORDER_ONCE);
    if (stands && has_value(order, json) && !order->is_waiting && !order->is_inherited && !order->has_moved)
        return false;
    *order = (sk_device_order){.terms = order->terms,
                               .revision = order->revision,
                               .stopped_ms = order->stopped_ms,
                               .started_ms = order->started_ms};
    sk_slice_put((uint8_t *)order->value, sk_order_value(json));
    if (!*order->value) return true;
    order->state = SK_ORDER_GIVEN;
    order->given_ms = now_ms;
    if (order->terms.within_ms) order->expires_ms = now_ms + order->terms.within_ms;
    return true;
}

bool sk_order_inherit(sk_device_order *order, sk_slice json, uint64_t now_ms)
{
    bool is_once = order->terms.mode == SK_ORDER_ONCE;
    if (!has_value(order, json)) {
        bool has_yielded = order->state == SK_ORDER_OVERRIDDEN;
        sk_order_give(order, json, now_ms);
        order->is_inherited = order->state == SK_ORDER_GIVEN;
        if (!order->is_inherited) return true;
        if (has_yielded) end(order, SK_ORDER_OVERRIDDEN, "the point was changed at the device; desire it again");
        else if (is_once) end(order, SK_ORDER_EXPIRED, "it may be an old order; desire it again");
        return true;
    }
    if (!order->is_waiting) return false;
    order->is_waiting = order->ticket = 0;
    // What the device has got since the backup is no conflict.
    if (order->state == SK_ORDER_CONFIRMED && !is_once) order->state = SK_ORDER_GIVEN;
    // The backup cannot know whether it has been carried out since (O4).
    if (order->state == SK_ORDER_GIVEN && is_once) order->state = SK_ORDER_WRITING;
    return true;
}

void sk_order_move(sk_device_order *order)
{
    order->has_moved = true;
    order->ticket = 0;
    // So the connector tells what it reads there.
    if (order->state == SK_ORDER_CONFIRMED && order->terms.mode != SK_ORDER_ONCE) order->state = SK_ORDER_DELIVERED;
}

// Rules would give an expired order again.
void sk_order_withhold(sk_device_order *order)
{
    end(order, SK_ORDER_FAILED, "it was desired before the map made the point writable; desire it again");
}

// ---- Time ----

uint64_t sk_order_deadline(const sk_device_order *order)
{
    if (order->look_ms) return order->look_ms;
    return order->state == SK_ORDER_GIVEN && order->expires_ms ? order->expires_ms : order->conflict_ends_ms;
}

static bool expire(sk_device_order *order, uint64_t now_ms)
{
    if (!order->expires_ms || now_ms < order->expires_ms) return false;
    end(order, SK_ORDER_EXPIRED, "the device did not take it in time");
    return true;
}

bool sk_order_advance(sk_device_order *order, uint64_t now_ms)
{
    if (now_ms >= order->conflict_ends_ms) order->conflict_ends_ms = 0;
    return order->state == SK_ORDER_GIVEN && expire(order, now_ms);
}

// ---- Events ----

// Somebody else has changed the point. False: that ends the order.
static bool may_write_back(sk_device_order *order, uint64_t now_ms)
{
    if (now_ms >= order->budget_ends_ms) {
        order->write_backs = 0;
        order->budget_ends_ms = now_ms + SK_ORDER_BUDGET_MS;
    }
    if (order->terms.mode != SK_ORDER_ONCE && order->write_backs < order->terms.budget) {
        order->write_backs++;
        order->conflict_ends_ms = now_ms + SK_ORDER_CONFLICT_MS;
        return true;
    }
    order->state = SK_ORDER_OVERRIDDEN;
    if (order->terms.mode != SK_ORDER_ONCE)
        SAY(order->why, "%s is no longer held: it was changed at the device, after %" PRIu64 " write-backs in a day",
            order->value, order->write_backs);
    return false;
}

static bool may_repeat(const sk_device_order *order)
{
    return order->terms.mode != SK_ORDER_ONCE && order->tries < SK_ORDER_TRIES_MAX; // O4
}

static bool may_write(sk_device_order *order, uint64_t now_ms)
{
    if (order->state == SK_ORDER_CONFIRMED) return may_write_back(order, now_ms);
    if (order->state == SK_ORDER_GIVEN) return !expire(order, now_ms);
    if (may_repeat(order)) return !expire(order, now_ms);
    bool is_in_doubt = order->state == SK_ORDER_WRITING;
    end(order, SK_ORDER_FAILED, "the device does not keep it");
    if (is_in_doubt) SAY(order->why, "%s may or may not have been written, and is not repeated", order->value);
    return false;
}

static void permit(sk_device_order *order, enum sk_order_state state, uint64_t ticket)
{
    order->state = state;
    order->ticket = ticket;
    order->writes++;
    order->tries += state == SK_ORDER_WRITING;
}

static void arrive(sk_device_order *order, enum sk_order_state state)
{
    order->state = state;
    order->expires_ms = order->delays = order->is_overdue = 0;
    if (state == SK_ORDER_CONFIRMED) order->tries = order->has_moved = 0;
    *order->why = 0;
}

static bool fits(const sk_device_order *order, const sk_order_event *event)
{
    if (!sk_order_is_live(order) || event->revision != order->revision || !event->ticket) return false; // O2, O3
    if (event->news == SK_ORDER_DUE) return order->terms.mode == SK_ORDER_REFRESH && order->state >= SK_ORDER_DELIVERED;
    if (event->news >= SK_ORDER_TAKEN && event->news <= SK_ORDER_REFUSED) return event->ticket == order->ticket;
    return event->news < SK_ORDER_NEWS_COUNT;
}

bool sk_order_hear(sk_device_order *order, const sk_order_event *event, uint64_t now_ms)
{
    if (!fits(order, event)) return false;
    order->ticket = 0; // O1
    bool asks = event->news == SK_ORDER_LACKS || event->news == SK_ORDER_DUE;
    bool is_done = order->state == SK_ORDER_CONFIRMED && order->terms.mode == SK_ORDER_ONCE;
    if (asks && order->has_moved && !is_done) { // O5
        end(order, SK_ORDER_FAILED, "the point's line, unit, address or mode has changed; desire it again");
        return true;
    }
    switch (event->news) {
    case SK_ORDER_HOLDS: arrive(order, SK_ORDER_CONFIRMED); break;
    case SK_ORDER_TAKEN: arrive(order, SK_ORDER_DELIVERED); break;
    case SK_ORDER_LACKS:
        if (may_write(order, now_ms)) permit(order, SK_ORDER_WRITING, event->ticket);
        break;
    case SK_ORDER_DUE:
        order->tries = 0;
        permit(order, order->state, event->ticket);
        break;
    case SK_ORDER_BUSY:
        order->writes--;
        order->tries -= order->tries > 0;
        end(order, ++order->delays < SK_ORDER_DELAYS_MAX ? SK_ORDER_GIVEN : SK_ORDER_FAILED, event->why);
        break;
    case SK_ORDER_REFUSED: end(order, may_repeat(order) ? SK_ORDER_GIVEN : SK_ORDER_FAILED, event->why); break;
    default: order->state = SK_ORDER_FAILED; SAY(order->why, "%s", event->why);
    }
    return true;
}
