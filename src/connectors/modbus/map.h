// A register map, from a spreadsheet (docs/manual/modbus.md). Where it can be read in two ways, nothing is guessed.
#ifndef SK_CONNECTORS_MODBUS_MAP_H
#define SK_CONNECTORS_MODBUS_MAP_H

#include "base/arena.h"
#include "connectors/modbus/point.h"

enum { SK_MODBUS_POINTS_MAX = 10000, SK_MODBUS_NAME_MAX = 128, SK_MODBUS_EVERY_MS_MIN = 100 };

enum sk_modbus_numbering { SK_MODBUS_UNSAID, SK_MODBUS_WIRE, SK_MODBUS_FROM_ONE, SK_MODBUS_MANUAL };

// How a spreadsheet is meant.
typedef struct sk_modbus_dialect {
    enum sk_modbus_numbering numbering;
    sk_slice columns; // the choices of sheet.h
    bool is_legacy;   // release 0.4.0 has stored it. It is read as it was then, and a question does not stop it
} sk_modbus_dialect;

typedef struct sk_modbus_map {
    sk_modbus_point *points; // by table and address; names are distinct, and need no escape in JSON or in a key
    size_t count;
    bool has_set_points;
    bool is_sunspec;   // its points come from the device (sunspec.h)
    bool is_modern;    // release 0.4.0 might take it, and read it otherwise
    sk_buffer doubt;   // of a legacy map: the first question that it raises
    sk_buffer remarks; // lines about what was passed over
    sk_arena names;
} sk_modbus_map;

// `map` is zeroed, and needs deinit in any case. False: `why` names the line and the cause, or asks a question.
bool sk_modbus_map_read(sk_modbus_map *map, sk_slice text, const sk_modbus_dialect *dialect, sk_buffer *why);
void sk_modbus_map_deinit(sk_modbus_map *map);
bool sk_modbus_map_gives_samples(const sk_modbus_map *map, sk_slice name); // it has such a point, and that does

#define SK_MODBUS_NUMBERINGS "wire, one or manual"
bool sk_modbus_numbering_read(sk_slice word, enum sk_modbus_numbering *out); // empty: UNSAID
bool sk_modbus_whole_read(sk_slice text, uint64_t *out); // 16, 0x10, or 16.0 as a spreadsheet may save it
// Sets the point's address, and its table unless that is set. False: see `why`.
bool sk_modbus_address_read(sk_slice text, enum sk_modbus_numbering numbering, sk_modbus_point *point, sk_buffer *why);

#endif
