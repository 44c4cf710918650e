#include "site/registry/state/fahrenheit.h"

#include <math.h>

#include "base/text.h"
#include "site/series/format/calibration.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"

#define STATE "device_fahrenheit"

bool sk_fahrenheit_entity(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_entity *out)
{
    return sk_slice_equal(key, sk_slice_text("temperature")) &&
           sk_entity_get(keyspace, id, sk_slice_text(STATE), out) &&
           sk_entity_is_enabled(keyspace, id, sk_slice_text(STATE), out);
}

// °C only ends the value, so that a device at °C gets no further series.
bool sk_fahrenheit_was_named(const sk_keyspace *keyspace, sk_slice id, const sk_entity *entity)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer key = {0};
    sk_series series;
    sk_entity_series(&key, id, sk_slice_text(STATE), entity);
    bool is_on = sk_series_get(&store, sk_buffer_slice(&key), &series) && series.filled && series.newest.value == 1 &&
                 !sk_absence_unread_since(keyspace, sk_buffer_slice(&key));
    sk_buffer_deinit(&key);
    return is_on;
}

bool sk_fahrenheit_is_expected(const sk_series *series, uint64_t time_ms)
{
    sk_description description = sk_description_of(series->description);
    sk_calibration calibration;
    double degree = 1; // the size of a stored degree, if one of °C is 1
    if (sk_calibration_read(series->description, &calibration))
        degree = sk_calibration_at(&calibration, (int64_t)time_ms).scale;
    if (sk_description_unit_code(sk_description_get(&description, SK_FIELD_UNIT)) ==
        sk_description_unit_code(sk_slice_text("°F")))
        degree /= 1.8;
    return degree < 0.75; // about halfway to 1 / 1.8, since a scale may also correct the sensor
}

double sk_fahrenheit_to_celsius(double degrees)
{
    double celsius = (degrees - 32) / 1.8, rounded = rint(celsius * 100) / 100;
    return isfinite(rounded) ? rounded : celsius;
}

bool sk_fahrenheit_needs_log(const sk_keyspace *keyspace, sk_slice topic)
{
    static const char end[] = "/sensor/temperature";
    // Every message comes here, so most must leave without a look at the table.
    if (topic.size < strlen(end) || memcmp(topic.data + topic.size - strlen(end), end, strlen(end)) != 0) return false;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(FEED, topic, name), &name, NULL);) {
        sk_slice key = name, id;
        sk_text_next(&key, '/', &id);
        if (sk_fahrenheit_entity(keyspace, id, key, &(sk_entity){0})) return true;
    }
    return false;
}
