// Announcements of devices. An input is a topic below a/ or h/, a newline, and a payload. Whatever is taken from it
// fits the registry.
#include "base/assert.h"
#include "base/level.h"
#include "base/list.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/registry/state/announcement.h"
#include "site/registry/state/adopt.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/zigbee2mqtt.h"
#include "redis/keyspace/keyspace.h"
#include "test/support/fuzz.h"

static void check(const sk_announcement *said, sk_slice payload)
{
    SK_ASSERT(sk_device_is_word(sk_buffer_slice(&said->id)));
    for (enum sk_device_field field = 0; field < SK_DEVICE_ANNOUNCED; field++) {
        sk_slice text = sk_buffer_slice(&said->says.fields[field]);
        SK_ASSERT(text.size <= (field <= SK_DEVICE_PLACE ? SK_DEVICE_TEXT_MAX : 0U) && sk_mqtt_string_valid(text));
    }
    for (sk_slice list = sk_buffer_slice(&said->says.fields[SK_DEVICE_ANNOUNCED]), one;
         sk_text_next(&list, '\n', &one);)
        SK_ASSERT(sk_device_is_word(one));
    SK_ASSERT(said->says.fields[SK_DEVICE_WATCHED].size <= SK_DEVICE_TOPIC_MAX);
    sk_availability availability = sk_availability_read(sk_buffer_slice(&said->availability));
    SK_ASSERT(sk_availability_says(&availability, payload) < SK_PRESENCE_STATES);
}

// Makes its entities, gives each its own announcement as a message, and withdraws it.
static void adopt(sk_keyspace *keyspace, sk_slice id, sk_mqtt_message message)
{
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, keyspace,
                            &(sk_command_context){.level = message.payload.size % 2 ? SK_LEVEL_5 : SK_LEVEL_6});
    sk_adoption_hear(&change, &message);
    sk_entities_check(keyspace);
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        SK_ASSERT(sk_entity_key_is_valid(key));
        sk_mqtt_message report = message;
        if (!sk_entity_next(&entity.items, SK_ENTITY_FEED, &report.topic, &(sk_slice){0})) continue;
        sk_readings readings;
        sk_entities_read(keyspace, &readings,
                         &(sk_readings_link){.level = (unsigned)change.totals.level, .timing.step_ms = 1}, &report, 1);
        for (size_t i = 2; i < readings.argc; i += 2) SK_ASSERT(sk_batch_open(&(sk_batch){0}, readings.argv[i]));
        sk_readings_deinit(&readings);
    }
    message.payload.size = 0;
    sk_adoption_hear(&change, &message);
    sk_entities_check(keyspace);
    SK_ASSERT(!sk_entities_have_topics(keyspace) && change.totals.routes <= 1);
    sk_mqtt_change_end(&change);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice payload = sk_slice_make(data, size), topic, rest;
    if (!sk_text_next(&payload, '\n', &topic) || !sk_mqtt_topic_valid(topic)) return 0;
    (void)sk_zigbee_settings_read(payload, &(sk_zigbee_settings){0});
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(ADOPTION, sk_slice_text("a")), (sk_slice){0},
                      SK_CONVENTION_HOME_ASSISTANT + SK_ADOPTION_READS);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(ADOPTION, sk_slice_text("h")), (sk_slice){0},
                      SK_CONVENTION_HOMIE + SK_ADOPTION_READS);
    enum sk_convention convention = sk_convention_of(keyspace, topic, &rest);
    sk_announcement said = {0};
    if (convention && sk_announcement_read(convention, topic, rest, payload, &said)) check(&said, payload);
    adopt(keyspace, sk_buffer_slice(&said.id), (sk_mqtt_message){.topic = topic, .payload = payload});
    sk_announcement_deinit(&said);
    machine->ops->close(machine);
    return 0;
}
