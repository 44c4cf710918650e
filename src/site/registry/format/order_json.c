// Orders and their events as JSON (order.h). That is also how an order is stored. Members that are 0 or empty are left out.
#include <inttypes.h>
#include "base/json_read.h"
#include "base/json_write.h"
#include "resp/number.h"
#include "site/registry/format/order.h"

typedef char short_name[12];

static const short_name modes[SK_ORDER_MODES] = {"hold", "once", "refresh"};
static const short_name states[SK_ORDER_STATES] = {"none",      "given",      "writing", "delivered",
                                                   "confirmed", "overridden", "failed",  "expired"};
static const short_name news[SK_ORDER_NEWS_COUNT] = {"holds", "lacks", "due", "taken", "busy", "refused", "invalid"};

// A uint64_t, or else a text of that size.
static const struct order_field {
    char name[16];
    size_t offset, text_size;
} fields[] = {
    {"value", offsetof(sk_device_order, value), SK_ORDER_VALUE_SIZE},
    {"why", offsetof(sk_device_order, why), SK_ORDER_TEXT_SIZE},
    {"low", offsetof(sk_device_order, terms.low), SK_ORDER_VALUE_SIZE},
    {"high", offsetof(sk_device_order, terms.high), SK_ORDER_VALUE_SIZE},
    {"step", offsetof(sk_device_order, terms.step), SK_ORDER_VALUE_SIZE},
    {"zero", offsetof(sk_device_order, terms.zero), SK_ORDER_VALUE_SIZE},
    {"bit", offsetof(sk_device_order, terms.is_bit), 0},
    {"target", offsetof(sk_device_order, terms.target), 0},
    {"budget", offsetof(sk_device_order, terms.budget), 0},
    {"within", offsetof(sk_device_order, terms.within_ms), 0},
    {"revision", offsetof(sk_device_order, revision), 0},
    {"ticket", offsetof(sk_device_order, ticket), 0},
    {"given", offsetof(sk_device_order, given_ms), 0},
    {"expires", offsetof(sk_device_order, expires_ms), 0},
    {"writes", offsetof(sk_device_order, writes), 0},
    {"tries", offsetof(sk_device_order, tries), 0},
    {"delays", offsetof(sk_device_order, delays), 0},
    {"write-backs", offsetof(sk_device_order, write_backs), 0},
    {"budget-ends", offsetof(sk_device_order, budget_ends_ms), 0},
    {"conflict-ends", offsetof(sk_device_order, conflict_ends_ms), 0},
    {"inherited", offsetof(sk_device_order, is_inherited), 0},
    {"waiting", offsetof(sk_device_order, is_waiting), 0},
    {"moved", offsetof(sk_device_order, has_moved), 0},
    {"look", offsetof(sk_device_order, look_ms), 0},
    {"sent", offsetof(sk_device_order, sent_ms), 0},
    {"seen", offsetof(sk_device_order, seen_ms), 0},
    {"former", offsetof(sk_device_order, former), 0},
    {"spent", offsetof(sk_device_order, is_spent), 0},
    {"wished", offsetof(sk_device_order, is_wished), 0},
    {"overdue", offsetof(sk_device_order, is_overdue), 0},
    {"stamp", offsetof(sk_device_order, stamp), 0},
    {"stopped", offsetof(sk_device_order, stopped_ms), 0},
    {"started", offsetof(sk_device_order, started_ms), 0},
};

#define FIELDS_END (fields + sizeof fields / sizeof *fields)

const char *sk_order_state_name(enum sk_order_state state)
{
    return states[state];
}

const char *sk_order_mode_name(enum sk_order_mode mode)
{
    return modes[mode];
}

static void write_number(sk_buffer *out, const char *name, uint64_t number)
{
    if (number) sk_buffer_printf(out, ",\"%s\":%" PRIu64, name, number);
}

static void write_text(sk_buffer *out, const char *name, const char *text)
{
    if (!*text) return;
    sk_buffer_printf(out, ",\"%s\":", name);
    sk_json_append_string(out, sk_slice_text(text), SK_JSON_SHORTEST);
}

static sk_slice member(sk_slice json, const char *name)
{
    return sk_json_member(json, sk_slice_text(name));
}

static uint64_t read_number(sk_slice value)
{
    int64_t number;
    return value.size && sk_number_parse(value, &number) && number > 0 ? (uint64_t)number : 0;
}

// One that is too long is read as empty.
static void read_text(sk_slice value, char *out, size_t size)
{
    sk_buffer text = {0};
    sk_json_append_unquoted(&text, value);
    *sk_slice_put((uint8_t *)out, sk_buffer_part(&text, 0, text.size < size ? text.size : 0)) = 0;
    sk_buffer_deinit(&text);
}

// `count`: it is none of them.
static unsigned read_choice(sk_slice json, const char *name, const short_name *choices, unsigned count)
{
    short_name text;
    unsigned at = 0;
    read_text(member(json, name), text, sizeof text);
    while (at < count && strcmp(text, choices[at]) != 0) at++;
    return at;
}

void sk_order_write(sk_buffer *out, const sk_device_order *order)
{
    sk_buffer_printf(out, "{\"state\":\"%s\",\"mode\":\"%s\"", states[order->state], modes[order->terms.mode]);
    for (const struct order_field *field = fields; field < FIELDS_END; field++) {
        const void *at = (const char *)order + field->offset;
        if (field->text_size) write_text(out, field->name, at);
        else write_number(out, field->name, *(const uint64_t *)at);
    }
    sk_buffer_append_byte(out, '}');
}

static void read_field(sk_device_order *order, sk_slice name, sk_slice value)
{
    for (const struct order_field *field = fields; name.size && field < FIELDS_END; field++) {
        if (*name.data != (uint8_t)*field->name || !sk_slice_equal(name, sk_slice_text(field->name))) continue;
        void *at = (char *)order + field->offset;
        if (field->text_size) read_text(value, memset(at, 0, field->text_size), field->text_size);
        else *(uint64_t *)at = read_number(value);
    }
}

sk_device_order sk_order_read(sk_slice json)
{
    sk_device_order order = {
        .state = (enum sk_order_state)(read_choice(json, "state", states, SK_ORDER_STATES) % SK_ORDER_STATES),
        .terms.mode = (enum sk_order_mode)(read_choice(json, "mode", modes, SK_ORDER_MODES) % SK_ORDER_MODES)};
    sk_buffer name = {0};
    for (sk_slice quoted, value; sk_json_next(&json, &quoted, &value) && quoted.size; sk_buffer_clear(&name)) {
        sk_json_append_unquoted(&name, quoted);
        read_field(&order, sk_buffer_slice(&name), value);
    }
    sk_buffer_deinit(&name);
    return order;
}

void sk_order_event_write(sk_buffer *out, const char *point, const sk_order_event *event)
{
    sk_buffer_printf(out, SK_ORDERS_REPORT "{\"news\":\"%s\"", news[event->news]);
    write_text(out, "point", point);
    write_number(out, "revision", event->revision);
    write_number(out, "ticket", event->ticket);
    write_number(out, "target", event->target);
    write_text(out, "why", event->why);
    sk_buffer_append_text(out, "}}");
}

sk_order_event sk_order_event_read(sk_slice json)
{
    sk_order_event event = {.news = (enum sk_order_news)read_choice(json, "news", news, SK_ORDER_NEWS_COUNT),
                            .revision = read_number(member(json, "revision")),
                            .ticket = read_number(member(json, "ticket")),
                            .target = read_number(member(json, "target"))};
    read_text(member(json, "why"), event.why, sizeof event.why);
    return event;
}
