// The registry's row; and what the broker's entries and agenda do to it.
#include "site/registry/state/apply.h"

#include "base/level.h"
#include "base/words.h"
#include "mqtt/order_mark.h"
#include "site/registry/state/absence.h"
#include "site/registry/state/adopt.h"
#include "site/registry/state/announcers.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/greeting.h"
#include "site/registry/state/lapses.h"
#include "site/registry/state/late_commands.h"
#include "site/registry/state/newcomer.h"
#include "site/registry/state/orders.h"
#include "site/registry/state/output_commands.h"
#include "site/registry/state/output_outages.h"
#include "site/registry/state/outputs.h"
#include "site/registry/state/rollout.h"
#include "site/registry/state/silence.h"
#include "site/registry/state/twin_patch.h"
#include "site/registry/state/unfed_entities.h"
#include "site/registry/state/unheard.h"
#include "site/registry/state/unheard_upgrade.h"
#include "redis/keyspace/collection.h"
#include "redis/table.h"
#include "site/broker/state/extension.h"
#include "site/series/state/events.h"

enum { ABSENCE_COST = 16, ORDER_COST = 32 }; // they decide outcomes

static void notice(sk_mqtt_change *change, uint64_t attachment, sk_slice id, uint64_t what)
{
    sk_device device;
    if (!sk_device_get(change->keyspace, id, &device)) return;
    sk_presence presence = sk_presence_of(change->keyspace, id);
    bool sleeps = sk_device_every_s(&device) > 0, told = device.fields[SK_DEVICE_TOLD].size > 0;
    enum sk_presence_state away = sleeps                   ? SK_PRESENCE_SLEEPING
                                  : what == SK_DEVICE_LEFT ? SK_PRESENCE_OFFLINE
                                                           : SK_PRESENCE_LOST;
    if (what == SK_DEVICE_CONNECTED && !told) sk_presence_set(change, id, SK_PRESENCE_ONLINE, attachment);
    else if ((what == SK_DEVICE_LEFT || what == SK_DEVICE_BROKEN) && presence.attachment == attachment)
        sk_presence_set(change, id, away, 0);
    else if (what == SK_DEVICE_HEARD && sleeps && !told && !presence.attachment)
        sk_presence_set(change, id, SK_PRESENCE_SLEEPING, 0);
    else if (what == SK_DEVICE_HEARD && presence.overruled) sk_device_silence_end(change, id);
    else if (what == SK_DEVICE_HEARD && sleeps && !presence.state && change->totals.level >= SK_LEVEL_6)
        sk_presence_set(change, id, SK_PRESENCE_ONLINE, 0); // its topics have said nothing yet
    else if (what == SK_DEVICE_OVERDUE && sleeps) sk_device_silence_expire(change, id);
}

static void enrol(sk_mqtt_change *change, sk_slice id, sk_slice hashes)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_invitation invitation;
    sk_device device;
    sk_slice token = sk_slice_make(hashes.data, SK_DEVICE_HASH_SIZE);
    if (hashes.size != (size_t)2 * SK_DEVICE_HASH_SIZE || !sk_device_is_word(id) ||
        sk_device_get(keyspace, id, &device) || !sk_invitation_get(keyspace, token, &invitation) ||
        sk_devices_are_full(keyspace) ||
        (change->totals.level >= SK_LEVEL_6 && sk_newcomer_refusal(keyspace, id, &invitation)))
        return;
    sk_device_draft draft;
    device = sk_device_read(invitation.device);
    sk_device_draft_init(&draft, &device);
    sk_device_draft_put(&draft, SK_DEVICE_SHA256, sk_text_after(hashes, SK_DEVICE_HASH_SIZE));
    invitation.left--;
    sk_invitation_put(keyspace, token, &invitation);
    sk_device_save(change, id, &draft);
    sk_device_draft_deinit(&draft);
}

static void renew(sk_mqtt_change *change, sk_slice id, sk_slice fingerprint)
{
    sk_device next;
    if (!sk_device_get(change->keyspace, id, &next)) return;
    do {
        if (!sk_device_renewed(&next, &next)) return;
    } while (!sk_slice_equal(next.fields[SK_DEVICE_CERTIFICATE], fingerprint));
    sk_device_draft draft;
    sk_device_draft_init(&draft, &next);
    sk_device_save(change, id, &draft);
    sk_device_draft_deinit(&draft);
}

static void take_step(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step)
{
    if (step->kind == SK_MQTT_STEP_ENROL) enrol(change, step->name, step->bytes);
    else if (step->notice == SK_DEVICE_RENEWED) renew(change, step->name, step->bytes);
    else if ((step->notice == SK_DEVICE_REPORTS || step->notice == SK_DEVICE_MEASURES) &&
             change->totals.level >= SK_LEVEL_6)
        sk_availability_outweigh(change, step->name, step->bytes, step->notice == SK_DEVICE_MEASURES);
    else if (step->notice == SK_DEVICE_GIVEN_UP && change->totals.level >= SK_LEVEL_6)
        sk_availability_give_up(change, step->name, step->bytes);
    else if (step->notice == SK_DEVICE_SAVED && change->totals.level >= SK_LEVEL_6)
        sk_availability_note_old_file(change->keyspace, step->name);
    else if (step->notice == SK_DEVICE_UNANNOUNCED && change->totals.level >= SK_LEVEL_6)
        sk_availability_note_unannounced(change->keyspace, step->name, step->bytes);
    else if (step->notice == SK_DEVICE_SILENT && change->totals.level >= SK_LEVEL_6)
        sk_silence_save(change, step->name, step->number);
    else if ((step->notice == SK_DEVICE_BY_WILL || step->notice == SK_DEVICE_BY_LOGIN) &&
             change->totals.level >= SK_LEVEL_6)
        sk_presence_set_by_will(change, step->name, step->notice == SK_DEVICE_BY_WILL);
    else if (step->notice == SK_DEVICE_LACKS && change->totals.level >= SK_LEVEL_6)
        (void)sk_lapse_take(change, step->bytes, step->number); // the next roll call tries a locked one again
    else if (step->notice == SK_DEVICE_REFUSED) sk_unheard_note_refusal(change->keyspace, step->name);
    else if (step->notice == SK_DEVICE_FALTERS) sk_unheard_begin_loop(change, step->name);
    else if (step->notice == SK_DEVICE_STEADY) sk_unheard_end_loop(change->keyspace, step->name);
    else notice(change, attachment, step->name, step->notice);
}

static sk_giving giving_of(const sk_mqtt_change *change, const sk_mqtt_message *message, bool is_replay)
{
    sk_giving giving = sk_giving_by(SK_GIVER_PERSON);
    if (change->totals.level < SK_LEVEL_6) return giving;
    enum sk_order_mark mark = sk_order_mark_of(message->properties);
    enum sk_order_way way = sk_order_way_of(message->properties);
    giving.is_bridged = way != SK_WAY_DIRECT;
    giving.is_late = way >= SK_WAY_LATE;
    giving.is_replay = is_replay || way == SK_WAY_REPLAYED;
    if (giving.is_late && !giving.is_replay) giving.waited_ms = sk_order_waited_ms(message->properties);
    if (mark || giving.is_late) giving.giver = mark == SK_MARK_AUTOMATIC ? SK_GIVER_PROGRAM : SK_GIVER_CAUSE;
    return giving;
}

static void take_message(sk_mqtt_change *change, const sk_mqtt_message *message, bool is_replay)
{
    sk_slice id, topic = message->topic, payload = message->payload;
    enum sk_device_topic kind = sk_device_topic_of(topic, &id);
    if (!kind) sk_adoption_hear(change, message);
    if (!kind || !payload.size) return; // an empty one clears what was retained by mistake
    const char *error = kind == SK_DEVICE_TOPIC_DESIRE
                            ? sk_desire_give(change, id, payload, giving_of(change, message, is_replay))
                            : sk_twin_patch(change, id, SK_TWIN_REPORTED, payload);
    if (error && sk_device_is_word(id)) sk_device_publish(change, id, "error", sk_slice_text(error), false);
}

// The registry does not want its own messages, so none is added meanwhile.
static void take_messages(sk_mqtt_change *change)
{
    sk_buffer messages = change->for_extension;
    change->for_extension = (sk_buffer){0};
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&messages)); sk_reader_left(&reader);) {
        sk_mqtt_message message = {.topic = sk_read_sized(&reader)};
        message.payload = sk_read_sized(&reader);
        message.publisher = sk_read_u64(&reader);
        message.account = sk_read_sized(&reader);
        message.user = (uint32_t)sk_read_varint(&reader);
        message.properties = sk_read_sized(&reader);
        take_message(change, &message, sk_read_u8(&reader));
    }
    sk_buffer_deinit(&messages);
}

// Its devices have a while to turn up elsewhere; then the task runs.
static void plan_absence(sk_mqtt_change *change, uint64_t attachment)
{
    char digits[SK_DEVICE_DIGITS];
    sk_slice name = sk_device_digits(digits, attachment);
    if (sk_device_row_count(change->keyspace, SK_DEVICE_GROUP(CONNECTED, name)))
        sk_mqtt_plan(change, SK_MQTT_TASK_ABSENCE, name, 0, change->keyspace->clock_ms + SK_PRESENCE_GRACE_MS);
}

static bool mark_absent(sk_mqtt_change *change, sk_slice attachment, int64_t *budget)
{
    sk_buffer kept = {0};
    for (sk_slice id;
         *budget > 0 && sk_device_row_from(change->keyspace, SK_DEVICE_GROUP(CONNECTED, attachment), &id, NULL);
         *budget -= ABSENCE_COST) {
        sk_buffer_set(&kept, id);
        id = sk_buffer_slice(&kept);
        notice(change, sk_presence_of(change->keyspace, id).attachment, id, SK_DEVICE_BROKEN);
    }
    sk_buffer_deinit(&kept);
    return *budget > 0;
}

static bool run_task(sk_mqtt_change *change, uint64_t task, sk_slice name, int64_t *budget)
{
    if (task == SK_MQTT_TASK_ORDER || task == SK_MQTT_TASK_OUTPUT) {
        *budget -= ORDER_COST;
        if (task == SK_MQTT_TASK_ORDER) sk_orders_run_task(change, name);
        sk_outputs_run_task(change, name);
        return true;
    }
    if (task == SK_MQTT_TASK_RETIRE) {
        *budget -= ORDER_COST;
        if (!sk_lapse_run_task(change, name)) sk_device_retire_if_gone(change, name);
        return true;
    }
    if (task == SK_MQTT_TASK_AVAILABILITY) return sk_availability_run_task(change, name, budget);
    if (task == SK_MQTT_TASK_UNHEARD) return sk_unheard_run_task(change, name, budget);
    if (task == SK_MQTT_TASK_ROLLOUT) return sk_rollout_run_task(change, name, budget);
    return (task == SK_MQTT_TASK_ADOPT ? sk_adoption_walk : mark_absent)(change, name, budget);
}

static void follow_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    change.totals.wall_offset_ms = (int64_t)outage->now_ms - (int64_t)keyspace->clock_ms;
    sk_absences_follow_outage(&change, outage);
    sk_orders_follow_outage(&change, outage);
    sk_outputs_follow_outage(&change, outage);
    sk_mqtt_change_end(&change);
}

static bool is_reserved(sk_slice topic)
{
    return sk_device_topic_of(topic, &(sk_slice){0}) == SK_DEVICE_TOPIC_RESERVED;
}

// A patch is merged into one side of the twin, and both are compared.
static size_t bytes_read(const sk_keyspace *keyspace, sk_slice topic)
{
    sk_slice id;
    sk_twin twin = sk_device_topic_of(topic, &id) ? sk_twin_of(keyspace, id) : (sk_twin){0};
    return twin.state[0].size + twin.state[1].size;
}

static bool has_login(const sk_keyspace *keyspace, sk_slice id, sk_slice *user)
{
    sk_device device;
    bool has = sk_device_get(keyspace, id, &device) && sk_device_has_login(&device);
    *user = device.fields[SK_DEVICE_USER];
    return has;
}

static bool owns(const sk_keyspace *keyspace, sk_slice id, bool writes, sk_slice topic)
{
    sk_slice owner;
    sk_device other;
    return sk_device_owner_of(topic, writes, &owner) &&
           (sk_slice_equal(owner, id) || (sk_device_get(keyspace, owner, &other) && sk_device_is_behind(&other, id)));
}

static bool is_long(const sk_keyspace *keyspace, const sk_request *request)
{
    return sk_device_table(keyspace)->count > SK_COLLECTION_STEPS_MAX;
}

static void check(const sk_keyspace *keyspace)
{
    sk_devices_check(keyspace);
    sk_rollouts_check(keyspace);
    sk_orders_check(keyspace);
    sk_entities_check(keyspace);
    sk_announcers_check(keyspace);
}

static bool find_device(const sk_tree *table, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT])
{
    sk_device device;
    if (!sk_device_get_in(table, id, &device)) return false;
    out[SK_DEVICE_LABEL_KIND] = device.fields[SK_DEVICE_KIND];
    out[SK_DEVICE_LABEL_NAME] = device.fields[SK_DEVICE_NAME];
    out[SK_DEVICE_LABEL_PLACE] = device.fields[SK_DEVICE_PLACE];
    return true;
}

// Names have no index, so any device may have one.
static bool list_devices(const sk_tree *table, enum sk_device_label label, sk_slice value, sk_slice *id,
                         uint64_t *count)
{
    if (label == SK_DEVICE_LABEL_NAME) return sk_device_row_after_in(table, SK_DEVICE_KEY(RECORD, *id), id, count);
    sk_buffer term = {0};
    sk_buffer_append_byte(&term, label == SK_DEVICE_LABEL_KIND ? SK_TERM_KIND : SK_TERM_PLACE);
    sk_buffer_append_slice(&term, value);
    bool found = sk_device_row_after_in(table, SK_DEVICE_IN(INDEX, sk_buffer_slice(&term), *id), id, count);
    sk_buffer_deinit(&term);
    return found;
}

static bool keeps_device(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    return sk_device_get(keyspace, id, &device) &&
           (device.fields[SK_DEVICE_KEPT].size || !device.fields[SK_DEVICE_ADOPTED].size);
}

static void hear_series(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_outputs_hear(keyspace, event);
    sk_unheard_hear_samples(keyspace, event);
}

static const sk_series_hooks series_hooks = {.hear = hear_series,
                                             .find_device = find_device,
                                             .list_devices = list_devices,
                                             .keeps_device = keeps_device,
                                             .find_absence = sk_device_find_absence};

static const sk_mqtt_extension extension = {is_reserved,
                                            sk_devices_want,
                                            bytes_read,
                                            take_messages,
                                            take_step,
                                            run_task,
                                            plan_absence,
                                            has_login,
                                            owns,
                                            check,
                                            sk_orders_need_disks,
                                            sk_entities_read,
                                            sk_entities_have_topics,
                                            sk_devices_report,
                                            sk_greeting_for,
                                            sk_availability_note_spared_will,
                                            sk_availability_hear_withheld,
                                            sk_late_commands_follow,
                                            sk_late_commands_find_stops,
                                            sk_entities_feed,
                                            sk_entities_list_series,
                                            sk_unheard_hear};

static const char *const deleting[] = {"device|del", NULL};

// A person must be able to stop what a rule has started. A program's order has one word more, such as AUTOMATIC.
static bool is_urgent(const sk_request *request)
{
    return !strcmp(request->command->name, "device|desire") && (request->argc == 4 || request->argc == 6);
}

const sk_part sk_part_registry = {.hooks[SK_PART_series] = &series_hooks,
                                  .deleting = deleting,
                                  .takes_maker = sk_run_device_invite,
                                  .is_urgent = is_urgent,
                                  .hooks[SK_PART_broker] = &extension,
                                  .outage = follow_outage,
                                  .unfenced = true,
                                  .needs = "the broker's state",
                                  .is_long = is_long};
