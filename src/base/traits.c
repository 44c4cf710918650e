#include "base/traits.h"

#include <stdio.h>
#include <stdlib.h>
#include "base/text.h"

const char *sk_node_type_named(sk_slice name)
{
    static const char types[][12] = {"sensor", "gateway", "processing", "actuator", "cloud"};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (sk_slice_equal_nocase(name, types[i])) return types[i];
    }
    return NULL;
}

sk_slice sk_node_type_in(sk_slice labels)
{
    sk_slice name = sk_slice_text("type=");
    for (sk_slice label; labels.size && sk_text_next(&labels, ',', &label);) {
        if (sk_text_begins(label, name)) return sk_text_after(label, name.size);
    }
    return sk_slice_text("");
}

// Takes an unsigned decimal number below a billion off `text`, in parts of SK_DEGREE. Further places are dropped.
static bool take_decimal(sk_slice *text, int64_t *out)
{
    int64_t whole = 0, parts = 0, place = 0;
    size_t at = 0, digits = 0;
    for (bool point = false; at < text->size; at++) {
        int digit = text->data[at] - '0';
        if (text->data[at] == '.' && !point) {
            point = true;
            place = SK_DEGREE;
            continue;
        }
        if (digit < 0 || digit > 9) break;
        if (whole >= 100000000) return false;
        digits++;
        place /= 10;
        if (point) parts += digit * place;
        else whole = whole * 10 + digit;
    }
    *text = sk_text_trim(sk_text_after(*text, at));
    *out = whole * SK_DEGREE + parts;
    return digits > 0;
}

static bool read_degrees(sk_slice text, int64_t max, int32_t *out)
{
    text = sk_text_trim(text);
    bool negative = text.size && text.data[0] == '-';
    text = sk_text_after(text, negative || (text.size && text.data[0] == '+'));
    int64_t value;
    if (!take_decimal(&text, &value) || text.size || value > max * SK_DEGREE) return false;
    *out = (int32_t)(negative ? -value : value);
    return true;
}

bool sk_location_read(sk_slice text, sk_location *out)
{
    *out = (sk_location){0};
    if (!text.size) return true;
    const uint8_t *comma = memchr(text.data, ',', text.size);
    size_t size = comma ? (size_t)(comma - text.data) : 0;
    out->known = comma && read_degrees(sk_slice_make(text.data, size), 90, &out->latitude) &&
                 read_degrees(sk_text_after(text, size + 1), 180, &out->longitude);
    return out->known;
}

static size_t write_degrees(int32_t value, char *out)
{
    unsigned magnitude = (unsigned)abs(value);
    size_t size = (size_t)snprintf(out, SK_LOCATION_SIZE / 2, "%s%u.%05u", value < 0 ? "-" : "",
                                   magnitude / SK_DEGREE % 1000, magnitude % SK_DEGREE);
    while (out[size - 1] == '0') size--;
    size -= out[size - 1] == '.';
    out[size] = 0;
    return size;
}

void sk_location_write(sk_location location, char out[SK_LOCATION_SIZE])
{
    out[0] = 0;
    if (!location.known) return;
    size_t size = write_degrees(location.latitude, out);
    out[size] = ',';
    write_degrees(location.longitude, out + size + 1);
}

// `text` is a number and its unit. `parts` of that unit make `whole` of the result.
static bool read_amount(sk_slice name, sk_slice text, sk_resources *out)
{
    static const struct {
        char name[8], unit[4];
        int64_t whole, parts;
    } units[] = {{"cpu", "", SK_CORE, 1},
                 {"cpu", "m", 1, 1},
                 {"memory", "kb", 1, 1024},
                 {"memory", "mb", 1, 1},
                 {"memory", "gb", 1024, 1}};
    int64_t value;
    if (!take_decimal(&text, &value)) return false;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (!sk_slice_equal_nocase(name, units[i].name) || !sk_slice_equal_nocase(text, units[i].unit)) continue;
        bool cpu = units[i].name[0] == 'c';
        uint32_t *field = cpu ? &out->cpu : &out->memory_mib;
        int64_t parts = units[i].parts * SK_DEGREE, amount = (value * units[i].whole + parts - 1) / parts;
        if (*field || !amount || amount > (cpu ? SK_CORES_MAX * SK_CORE : SK_MEMORY_MIB_MAX)) return false;
        *field = (uint32_t)amount;
        return true;
    }
    return false;
}

bool sk_resources_read(sk_slice text, sk_resources *out)
{
    *out = (sk_resources){0};
    for (sk_slice one, name; text.size && sk_text_next(&text, ',', &one);) {
        if (!one.size || !sk_text_next(&one, '=', &name) || !one.size ||
            !read_amount(sk_text_trim(name), sk_text_trim(one), out))
            return false;
    }
    return true;
}
