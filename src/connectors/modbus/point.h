// A point is one value of a device: where it lies, and how its registers become a number and back.
#ifndef SK_CONNECTORS_MODBUS_POINT_H
#define SK_CONNECTORS_MODBUS_POINT_H

#include "base/bytes.h"

// Each has the number of the function that reads it.
enum sk_modbus_table { SK_MODBUS_COIL = 1, SK_MODBUS_DISCRETE, SK_MODBUS_HOLDING, SK_MODBUS_INPUT };

enum { SK_MODBUS_WRITE_COIL = 5, SK_MODBUS_WRITE_REGISTER, SK_MODBUS_WRITE_COILS = 15, SK_MODBUS_WRITE_REGISTERS };

enum sk_modbus_form { SK_MODBUS_BIT, SK_MODBUS_UNSIGNED, SK_MODBUS_SIGNED, SK_MODBUS_FLOAT, SK_MODBUS_TEXT };

// Flags. Without any, the most significant byte comes first: abcd.
enum { SK_MODBUS_SWAP_WORDS = 1, SK_MODBUS_SWAP_BYTES = 2, SK_MODBUS_ORDERS = 4 };

enum { SK_MODBUS_WIDTH_MAX = 4, SK_MODBUS_REGISTERS_MAX = 125, SK_MODBUS_BITS_MAX = 2000 };

typedef struct sk_modbus_point {
    const char *name;
    sk_slice description;      // of its series (site/series/format/description.h); may be empty
    sk_slice with_falls;       // the same and how its meter falls, which needs level 6; empty if that is not known
    double factor, divisor;    // the scale. 0.01 is 1 / 100, so that 12345 gives the number nearest to 123.45
    double low, high;          // of a set-point
    double offset;             // is added after scaling
    const uint64_t *invalid;   // the bits that mean "no reading"
    const char *scaled_by;     // the point whose register holds a further power of ten; NULL: none
    uint16_t exponent_address; // of that point
    uint16_t model;            // if set, this is the head of a SunSpec model, and must hold this number
    uint32_t every_ms;         // 0: its unit's period
    uint8_t invalid_count;
    uint8_t write_function; // 0: whichever the unit takes
    bool is_write_only;     // it is never read
    bool is_hidden;         // it is read, but neither stored nor shown
    uint32_t line;          // in its map
    uint16_t address;       // as on the wire
    uint8_t table, form, order;
    uint8_t width; // in registers; a coil or a discrete input counts as one
    uint8_t bit;   // of the form BIT, from the least significant
    bool is_writable;
    // How it is written (writing.h).
    uint8_t mode;
    bool has_mode; // the map names it
    uint32_t budget, refresh_s, within_s;
} sk_modbus_point;

static inline bool sk_modbus_has_bits(unsigned table)
{
    return table <= SK_MODBUS_DISCRETE;
}

static inline bool sk_modbus_gives_samples(const sk_modbus_point *point)
{
    return !point->is_write_only && !point->is_hidden && point->form != SK_MODBUS_TEXT;
}

const char *sk_modbus_table_name(unsigned table);
const char *sk_modbus_order_name(unsigned order);
// These take the words of sk_modbus_fold. False: it is no such word.
bool sk_modbus_table_read(sk_slice word, uint8_t *table);
bool sk_modbus_order_read(sk_slice word, uint8_t *order);
bool sk_modbus_type_read(sk_slice word, sk_modbus_point *point); // sets form, width and bit
void sk_modbus_set_scale(sk_modbus_point *point, double scale);

// The point's bits in their order of significance.
uint64_t sk_modbus_raw(const sk_modbus_point *point, const uint16_t *registers);
void sk_modbus_registers(const sk_modbus_point *point, uint64_t raw, uint16_t registers[SK_MODBUS_WIDTH_MAX]);

bool sk_modbus_is_invalid(const sk_modbus_point *point, uint64_t raw);
// The point with a scale factor of SunSpec worked into its scale. False: the register holds none.
bool sk_modbus_apply_exponent(sk_modbus_point *point, uint16_t exponent);
// Appends a text's characters as UTF-8, without padding and control characters.
void sk_modbus_decode_text(const sk_modbus_point *point, const uint16_t *registers, sk_buffer *out);
// NAN: the device says that it has no reading. False: it is an integer that a sample cannot hold exactly.
bool sk_modbus_decode(const sk_modbus_point *point, uint64_t raw, double *value);
// NULL, or why the point cannot hold the value. A float takes the nearest; an integer is never rounded.
const char *sk_modbus_encode(const sk_modbus_point *point, double value, uint64_t *raw);

#endif
