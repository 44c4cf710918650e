// The flags of a Modbus connector, and the files that they name. `skein modbus probe` shares those of the line.
#ifndef SK_CONNECTORS_MODBUS_SETTINGS_H
#define SK_CONNECTORS_MODBUS_SETTINGS_H

#include "base/words.h"
#include "connectors/runner/connector.h"
#include "connectors/modbus/unit.h"

#define SK_MODBUS_LINE_FLAGS                                                                                        \
    {"--unit", NULL, "N", "the unit's number on the line (default 1)"},                                             \
        {"--map", NULL, "FILE", "its registers: a CSV file with name,table,address,type, or builtin:sunspec"},      \
        {"--columns", NULL, "LIST", "which of a maker's columns is which: name=Signal,divisor=Gain,table:holding"}, \
        {"--numbering", NULL, "HOW", "wire: addresses count from 0; one: from 1; manual: 40001 is holding 0"},      \
        {"--timeout", NULL, "TIME", "for an answer (default 1s)"},                                                  \
        {"--pause", NULL, "TIME", "between requests, such as 50ms"},                                                \
        {"--connect-pause", NULL, "TIME", "between connecting and the first request"},                              \
        {"--registers-max", NULL, "N", "in one request (default 125, or 2000 bits)"}

// The device in whose name the connector speaks MQTT is this and the connector's name.
#define SK_MODBUS_GATEWAY        "modbus:"
#define SK_MODBUS_SECRET_SETTING "secret:modbus" // that device's
#define SK_MODBUS_PREFIX_SETTING "modbus-prefix" // of --space
#define SK_MODBUS_LINES_SETTING  "modbus-lines"  // a word for each. A definition of release 0.4.0 lacks it
#define SK_MODBUS_GONE_SETTING   "modbus-gone"   // the names of points that earlier maps have read (replaced.h)
#define SK_MODBUS_LISTED         "listed"        // in place of a line: --devices has them

// What is known of the definition that this one replaces (replaced.h).
typedef struct sk_modbus_replaced {
    sk_buffer gone;         // names with blanks between them, the latest first
    sk_buffer declarations; // for each device that stays, its id and its former declaration, each with its size
} sk_modbus_replaced;

typedef struct sk_modbus_settings {
    sk_ring lines; // of pointers to distinct lines
    sk_ring units; // of sk_modbus_unit, with distinct devices
    uint64_t retention_ms;
    bool is_listed, hangs_up;
    bool is_modern;  // release 0.4.0 might run it, and do something else
    sk_buffer doubt; // of a legacy map
    const char *gateway;
    sk_buffer remarks;            // lines for the user
    sk_modbus_replaced *replaced; // only within sk_modbus_replaced_read
    // private
    sk_ring maps;
    sk_arena memory;
} sk_modbus_settings;

// The value of a flag, or NULL.
typedef const char *sk_modbus_flag(const void *source, const char *name);

// These return false with the cause in `why`.
bool sk_modbus_line_set_up(sk_modbus_line *line, const char *url, sk_modbus_flag *flag, const void *source,
                           sk_buffer *why);
bool sk_modbus_unit_number_read(const sk_modbus_line *line, sk_slice text, uint8_t *number, sk_buffer *why);
bool sk_modbus_map_load(sk_modbus_map *map, const char *path, const sk_modbus_dialect *dialect, sk_buffer *why);

bool sk_modbus_settings_read(sk_modbus_settings *settings, sk_connector *connector); // false: it has refused
void sk_modbus_settings_deinit(sk_modbus_settings *settings);

static inline sk_modbus_unit *sk_modbus_unit_at(const sk_modbus_settings *settings, size_t index)
{
    return sk_ring_at(&settings->units, index);
}

static inline sk_modbus_line *sk_modbus_line_at(const sk_modbus_settings *settings, size_t index)
{
    return *(sk_modbus_line **)sk_ring_at(&settings->lines, index);
}

#endif
