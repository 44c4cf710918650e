#include "server/report/promise_fahrenheit.h"

#include "base/level.h"
#include "base/text.h"
#include "site/registry/format/entity.h"
#include "site/registry/state/called.h"
#include "site/series/format/calibration.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/index.h"

#define STATE "device_fahrenheit"
#define TITLE "A device is set to °F"

enum { ROWS_MAX = 100 }; // further devices get theirs as these are dealt with

// Copies from other sites have a prefix, and are told of there.
static bool is_on(const sk_keyspace *keyspace, const sk_series_search *search)
{
    return search->matches && sk_text_begins(search->key, sk_slice_text(STATE "{")) && search->series.filled &&
           search->series.newest.value == 1 && !sk_absence_unread_since(keyspace, search->key);
}

// The owner may have given the series the unit °F, or a scale that makes °C of it.
static bool expects_fahrenheit(const sk_series *series)
{
    sk_description description = sk_description_of(series->description);
    sk_calibration calibration;
    double degree = 1; // the size of a degree as sent, if one of °C is 1
    if (sk_calibration_read(series->description, &calibration))
        degree = sk_calibration_at(&calibration, (int64_t)series->newest.time).scale;
    if (sk_description_unit_code(sk_description_get(&description, SK_FIELD_UNIT)) ==
        sk_description_unit_code(sk_slice_text("°F")))
        degree /= 1.8;
    return degree < 0.75; // about halfway to 1 / 1.8, since a scale may also correct the sensor
}

static bool is_misread(const sk_series_store *store, sk_slice id)
{
    sk_buffer key = {0};
    sk_series series;
    sk_entity_series(&key, id, sk_slice_text("temperature"), &(sk_entity){0});
    bool exists = sk_series_get(store, sk_buffer_slice(&key), &series);
    sk_buffer_deinit(&key);
    return exists && !expects_fahrenheit(&series);
}

static void add_alarm(const sk_keyspace *keyspace, sk_slice id, sk_promises *out)
{
    sk_slice name = sk_device_called_in(keyspace, id);
    const char *text = sk_promises_print(out,
                                         "%.*s sends its temperature in °F, which is taken for °C, so its rules can "
                                         "miss frost. Set the device to °C on its web page, and check their limits",
                                         (int)name.size, (const char *)name.data);
    const char *row = sk_promises_print(out, "fahrenheit/%.*s", (int)id.size, (const char *)id.data);
    sk_promises_add(out, (sk_promise){SK_PROMISE_BROKEN, row, TITLE, text});
}

// Returns how many devices are misread. `alarms` may be NULL.
static size_t find_devices(const sk_node *node, sk_promises *alarms)
{
    const sk_keyspace *keyspace = node->broker.keyspace;
    if (!keyspace || node->env.level < SK_LEVEL_6) return 0;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_filter filter = {1, {{.name = sk_slice_text("__name__"), .values = sk_slice_text(STATE)}}};
    sk_series_search search;
    sk_slice id;
    sk_device device;
    size_t count = 0;
    for (sk_series_search_begin(&search, &store, &filter, NULL); count < ROWS_MAX && sk_series_search_next(&search);) {
        if (!is_on(keyspace, &search) || !sk_labels_get(search.series.labels, sk_slice_text("device"), &id) ||
            !sk_device_get(keyspace, id, &device) || device.fields[SK_DEVICE_DISABLED].size || !is_misread(&store, id))
            continue;
        if (alarms) add_alarm(keyspace, id, alarms);
        count++;
    }
    return count;
}

void sk_promises_judge_fahrenheit(const sk_node *node, sk_promises *out)
{
    if (!find_devices(node, NULL)) return;
    sk_promises_add(out, (sk_promise){SK_PROMISE_NOTED, "fahrenheit", TITLE,
                                      "A device sends its temperature in °F, which is taken for °C. To see which, "
                                      "run sudo skein series query " STATE});
}

void sk_promises_add_fahrenheit_alarms(const sk_node *node, sk_promises *out)
{
    (void)find_devices(node, out);
}
