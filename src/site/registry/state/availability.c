#include "site/registry/state/availability.h"

#include "base/hash.h"
#include "base/json_read.h"
#include "base/text.h"
#include "site/broker/state/publish.h"
#include "site/registry/format/danger.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/silence.h"
#include "site/registry/state/zigbee2mqtt.h"
#include "site/series/format/account.h"
#include "site/series/state/stamps.h"

enum { DEVICE_COST = 16, DEVICES_AT_ONCE = 1024 }; // they decide outcomes

uint64_t sk_watched_hash(sk_slice payload)
{
    return sk_hash64(0, payload.data, payload.size) | 1;
}

sk_slice sk_retained_payload(const sk_keyspace *keyspace, sk_slice topic)
{
    sk_mqtt_retained retained;
    return sk_mqtt_retained_get(keyspace, NULL, topic, &retained) ? retained.message.payload : (sk_slice){0};
}

// ---- A topic's last word: its WATCHED row. While that is empty, the retained message stands in ----

// What has been learnt since the word. The numbers are stored.
enum word_correction { UNCORRECTED = 0, OUTWEIGHED = 1, GIVEN_UP = 2, RECONNECTED = 3 };

// Whether a Zigbee2MQTT has sent a saved state. The file can only go while it is stopped. The numbers are stored.
enum old_file { NO_FILE = 0, FILE_SEEN = 1, SEEN_BEFORE_STOP = 2 };

typedef struct last_word {
    sk_slice payload;
    sk_slice account; // the account that last wrote to the topic; a will has none
    sk_slice told;    // the last device that has followed, while others have not
    enum word_correction correction;
    uint64_t clock_ms; // the space's clock when the word was said or corrected, or 0 if unknown
    enum old_file file;
    uint64_t run;         // the broker's sequence number at Zigbee2MQTT's last "online", or 0 before the first
    sk_slice unannounced; // a topic on which it has sent a state in this run, though no entity read that
    uint64_t hash;        // 0: the next message is news, whatever it is
} last_word;

static sk_slice if_short(sk_slice payload)
{
    return payload.size <= SK_DEVICE_TOPIC_MAX ? payload : (sk_slice){0};
}

static bool load_word(const sk_keyspace *keyspace, sk_slice topic, last_word *out)
{
    sk_value row = {0};
    sk_mqtt_retained retained;
    bool is_watched = sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, topic), &row);
    *out = (last_word){0};
    if (is_watched && row.bytes.size) {
        sk_reader in = sk_reader_make(row.bytes);
        out->payload = sk_read_sized(&in);
        out->account = sk_read_sized(&in);
        out->told = sk_read_sized(&in);
        out->correction = sk_read_u8(&in);
        out->clock_ms = sk_read_varint(&in);
        out->file = sk_read_u8(&in);
        if (sk_reader_left(&in)) out->run = sk_read_varint(&in);
        if (sk_reader_left(&in)) out->unannounced = sk_read_sized(&in);
        out->hash = row.meta;
    } else if (is_watched && sk_mqtt_retained_get(keyspace, NULL, topic, &retained)) {
        *out = (last_word){.payload = if_short(retained.message.payload), .account = retained.message.account};
    }
    return is_watched;
}

static void store_word(sk_keyspace *keyspace, sk_slice topic, const last_word *word)
{
    sk_buffer bytes = {0};
    sk_write_sized(&bytes, word->payload);
    sk_write_sized(&bytes, word->account);
    sk_write_sized(&bytes, word->told);
    sk_write_u8(&bytes, (uint8_t)word->correction);
    sk_write_varint(&bytes, word->clock_ms);
    sk_write_u8(&bytes, (uint8_t)word->file);
    if (word->run || word->unannounced.size) sk_write_varint(&bytes, word->run);
    if (word->unannounced.size) sk_write_sized(&bytes, word->unannounced);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(WATCHED, topic), sk_buffer_slice(&bytes), word->hash);
    sk_buffer_deinit(&bytes);
}

sk_slice sk_availability_last_word(const sk_keyspace *keyspace, sk_slice topic)
{
    last_word word;
    return load_word(keyspace, topic, &word) ? word.payload : (sk_slice){0};
}

// ---- Zigbee2MQTT's runs ----

// A process begins with "online", and keeps its unacknowledged messages in memory only. So whatever comes before the
// next "online" is from the same process, also after an outage.
uint64_t sk_availability_run(const sk_keyspace *keyspace, sk_slice id)
{
    last_word word;
    (void)load_word(keyspace, sk_zigbee_state_topic(keyspace, id), &word);
    return SK_STAMP_NO_RUN + word.run;
}

// The first message that is sent again outweighs the will, and the others follow it at once. Without an "online" behind
// them, it was the will of an older connection.
bool sk_availability_is_early(const sk_keyspace *keyspace, sk_slice id)
{
    enum { RESENDING_MS = 60 * 1000 }; // it decides outcomes
    last_word word;
    (void)load_word(keyspace, sk_zigbee_state_topic(keyspace, id), &word);
    if (word.correction) return keyspace->clock_ms < word.clock_ms + RESENDING_MS;
    return word.payload.size && !sk_zigbee_is_online(word.payload);
}

// No presence changes, so the devices need not follow.
void sk_availability_note_spared_will(sk_keyspace *keyspace, sk_slice topic)
{
    last_word word;
    if (!sk_zigbee_is_state_topic(keyspace, topic) || !load_word(keyspace, topic, &word)) return;
    if (!word.correction) word.correction = RECONNECTED;
    word.clock_ms = keyspace->clock_ms;
    store_word(keyspace, topic, &word);
}

sk_slice sk_availability_unannounced(const sk_keyspace *keyspace, sk_slice topic)
{
    last_word word;
    (void)load_word(keyspace, topic, &word);
    return word.unannounced.size && !sk_zigbee_is_announced(keyspace, word.unannounced) ? word.unannounced
                                                                                        : (sk_slice){0};
}

void sk_availability_note_unannounced(sk_keyspace *keyspace, sk_slice topic, sk_slice unannounced)
{
    last_word word;
    if (!load_word(keyspace, topic, &word) || sk_zigbee_is_announced(keyspace, unannounced)) return;
    word.unannounced = if_short(unannounced);
    store_word(keyspace, topic, &word);
}

// ---- Zigbee2MQTT's saved states ----

// Time without a connection does not count. The space's clock does not jump when the time is set, as it often is soon
// after a power cut.
static bool has_had_time(const sk_keyspace *keyspace, const last_word *word)
{
    return sk_zigbee_is_online(word->payload) && word->clock_ms + SK_ZIGBEE_REPEATS_MS <= keyspace->clock_ms;
}

bool sk_availability_has_repeated(const sk_keyspace *keyspace, sk_slice id)
{
    last_word word;
    sk_slice topic = sk_zigbee_state_topic(keyspace, id);
    return !topic.size || !load_word(keyspace, topic, &word) || !word.clock_ms || has_had_time(keyspace, &word);
}

// The file is gone once a new start has had its time to show it.
static enum old_file file_by(const sk_keyspace *keyspace, const last_word *word)
{
    return word->file == SEEN_BEFORE_STOP && has_had_time(keyspace, word) ? NO_FILE : word->file;
}

bool sk_availability_has_old_file(const sk_keyspace *keyspace, sk_slice topic)
{
    last_word word;
    return load_word(keyspace, topic, &word) && file_by(keyspace, &word) != NO_FILE;
}

bool sk_availability_has_noted_old_file(const sk_keyspace *keyspace, sk_slice id)
{
    last_word word;
    return load_word(keyspace, sk_zigbee_state_topic(keyspace, id), &word) && word.file == FILE_SEEN;
}

void sk_availability_note_old_file(sk_keyspace *keyspace, sk_slice id)
{
    last_word word;
    sk_buffer topic = {0};
    sk_buffer_set(&topic, sk_zigbee_state_topic(keyspace, id));
    if (topic.size && load_word(keyspace, sk_buffer_slice(&topic), &word)) {
        word.file = FILE_SEEN;
        store_word(keyspace, sk_buffer_slice(&topic), &word);
    }
    sk_buffer_deinit(&topic);
}

// ---- One device ----

typedef struct witness {
    sk_slice topic;
    sk_availability how;
    last_word word;
    enum sk_presence_state says;
} witness;

// Zigbee2MQTT gives a device that is disabled the template {{ "offline" }}.
static bool is_constant(const sk_availability *how)
{
    return how->template.size && !memmem(how->template.data, how->template.size, "value", strlen("value"));
}

static enum sk_presence_state state_by(const sk_keyspace *keyspace, const witness *one)
{
    if (!one->how.up.size) {
        bool is_lost = one->word.correction != OUTWEIGHED && sk_homie_state(one->word.payload) == SK_PRESENCE_LOST;
        return is_lost ? SK_PRESENCE_LOST : sk_homie_state(sk_retained_payload(keyspace, one->how.member));
    }
    if (one->word.correction == GIVEN_UP) return SK_PRESENCE_LOST;
    if (one->word.correction == OUTWEIGHED && !is_constant(&one->how)) return SK_PRESENCE_ONLINE;
    return sk_availability_says(&one->how, one->word.payload);
}

// The device's topics, its own first. They are borrowed from the table. Returns their number.
static size_t find_witnesses(const sk_keyspace *keyspace, sk_slice id, witness out[SK_AVAILABILITY_TOPICS_MAX])
{
    sk_device device;
    sk_value row;
    size_t count = 0;
    sk_device_get(keyspace, id, &device);
    sk_slice topic = device.fields[SK_DEVICE_WATCHED];
    while (topic.size && count < SK_AVAILABILITY_TOPICS_MAX &&
           sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, topic, id), &row)) {
        witness *one = &out[count++];
        *one = (witness){.topic = topic, .how = sk_availability_read(row.bytes)};
        (void)load_word(keyspace, topic, &one->word);
        one->says = state_by(keyspace, one);
        topic = one->how.other;
        if (sk_slice_equal(topic, out[0].topic)) break;
    }
    return count;
}

// UNKNOWN: the topics do not say. A gateway that is up says nothing about the device behind it.
static enum sk_presence_state presence_by(const witness *all, size_t count)
{
    bool is_lost = false;
    for (size_t i = 0; i < count; i++) {
        if (all[i].how.is_enough && all[i].says == SK_PRESENCE_ONLINE) return SK_PRESENCE_ONLINE;
        is_lost |= all[i].says == SK_PRESENCE_LOST;
    }
    return is_lost ? SK_PRESENCE_LOST : count ? all[0].says : SK_PRESENCE_UNKNOWN;
}

static void tell_dangers(sk_keyspace *keyspace, sk_slice id, void (*tell)(sk_keyspace *keyspace, sk_slice key))
{
    sk_buffer series = {0};
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity); keyspace->machine.work++) {
        if (!sk_text_is_among(entity.fields[SK_ENTITY_CLASS], SK_DANGER_CLASSES)) continue;
        sk_entity_series(&series, id, key, &entity);
        tell(keyspace, sk_buffer_slice(&series));
    }
    sk_buffer_deinit(&series);
}

void sk_availability_note_gaps(sk_keyspace *keyspace, sk_slice id)
{
    tell_dangers(keyspace, id, sk_stamp_note_gap);
}

bool sk_availability_find_speaker(const sk_keyspace *keyspace, sk_slice topic, sk_slice *id)
{
    static const char homie[] = "/$state";
    sk_value row;
    sk_device device;
    if (sk_text_has_suffix(topic, homie) && sk_device_row_get(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic), &row)) {
        *id = row.bytes;
        return true;
    }
    if (!sk_device_row_from(keyspace, SK_DEVICE_GROUP(WATCHER, topic), id, &row)) return false;
    sk_availability how = sk_availability_read(row.bytes);
    return how.up.size && !how.other.size && sk_device_row_count(keyspace, SK_DEVICE_GROUP(WATCHER, topic)) == 1 &&
           !sk_zigbee_is_state_topic(keyspace, topic) && sk_device_get(keyspace, *id, &device) &&
           !sk_gateway_of(keyspace, *id, &device).size;
}

static bool sleeps_when_offline(const sk_keyspace *keyspace, sk_slice id, const witness *own)
{
    sk_device device;
    return own->how.up.size && sk_device_get(keyspace, id, &device) && sk_device_every_s(&device) &&
           sk_availability_find_speaker(keyspace, own->topic, &(sk_slice){0});
}

void sk_availability_follow(sk_mqtt_change *change, sk_slice id)
{
    witness all[SK_AVAILABILITY_TOPICS_MAX];
    size_t count = find_witnesses(change->keyspace, id, all);
    enum sk_presence_state state = presence_by(all, count);
    if (state == SK_PRESENCE_LOST && sleeps_when_offline(change->keyspace, id, all)) state = SK_PRESENCE_SLEEPING;
    if (count > 1 && all[0].says == SK_PRESENCE_LOST) sk_availability_note_gaps(change->keyspace, id);
    if (state == SK_PRESENCE_LOST) tell_dangers(change->keyspace, id, sk_stamp_stop_awaiting);
    if (state) sk_presence_tell(change, id, state);
}

static sk_slice spell_watcher(sk_buffer *out, const sk_announcement *said, size_t index)
{
    size_t count = said->topic_count;
    sk_buffer_set(out, sk_buffer_slice(&said->topics[index].how));
    sk_write_sized(out, count > 1 ? sk_buffer_slice(&said->topics[(index + 1) % count].topic) : (sk_slice){0});
    sk_write_u8(out, index + 1 < count);
    sk_write_sized(out, sk_buffer_slice(&said->topics[index].template));
    sk_write_u8(out, said->any_is_enough);
    return sk_buffer_slice(out);
}

bool sk_availability_watch(sk_keyspace *keyspace, const sk_announcement *said, sk_device_draft *draft)
{
    sk_slice id = sk_buffer_slice(&said->id);
    sk_buffer how = {0};
    sk_value row;
    bool is_new = false;
    for (size_t i = 0; i < said->topic_count; i++) {
        is_new |=
            !sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, sk_buffer_slice(&said->topics[i].topic), id), &row) ||
            !sk_slice_equal(row.bytes, spell_watcher(&how, said, i));
    }
    if (is_new) sk_device_unwatch(keyspace, id, sk_buffer_slice(&draft->fields[SK_DEVICE_WATCHED]));
    for (size_t i = 0; is_new && i < said->topic_count; i++) {
        sk_slice topic = sk_buffer_slice(&said->topics[i].topic);
        sk_device_row_put(keyspace, SK_DEVICE_IN(WATCHER, topic, id), spell_watcher(&how, said, i), 0);
        if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, topic), &row))
            sk_device_row_put(keyspace, SK_DEVICE_KEY(WATCHED, topic), (sk_slice){0}, 0);
        sk_device_draft_put(draft, SK_DEVICE_WATCHED, topic);
    }
    sk_buffer_deinit(&how);
    return is_new;
}

// ---- All devices of a topic ----

bool sk_availability_run_task(sk_mqtt_change *change, sk_slice topic, int64_t *budget)
{
    sk_keyspace *keyspace = change->keyspace;
    last_word word;
    if (!load_word(keyspace, topic, &word)) return true;
    sk_buffer told = {0};
    sk_slice id;
    sk_buffer_set(&told, word.told);
    for (;
         *budget > 0 && sk_device_row_after(keyspace, SK_DEVICE_IN(WATCHER, topic, sk_buffer_slice(&told)), &id, NULL);
         *budget -= DEVICE_COST) {
        sk_buffer_set(&told, id);
        sk_availability_follow(change, sk_buffer_slice(&told));
        keyspace->machine.work++;
    }
    (void)load_word(keyspace, topic, &word);
    word.told = *budget > 0 ? (sk_slice){0} : sk_buffer_slice(&told);
    store_word(keyspace, topic, &word);
    sk_buffer_deinit(&told);
    return *budget > 0;
}

// `topic` is not borrowed from the table.
static void change_word(sk_mqtt_change *change, sk_slice topic, last_word word)
{
    enum { AT_ONCE_MS = 1 };
    word.told = (sk_slice){0};
    store_word(change->keyspace, topic, &word);
    if (!sk_availability_run_task(change, topic, &(int64_t){(int64_t)DEVICES_AT_ONCE * DEVICE_COST}))
        sk_mqtt_plan(change, SK_MQTT_TASK_AVAILABILITY, topic, 0, AT_ONCE_MS);
}

void sk_availability_hear(sk_mqtt_change *change, const sk_mqtt_message *message)
{
    last_word old;
    if (!load_word(change->keyspace, message->topic, &old)) return;
    enum old_file file = file_by(change->keyspace, &old);
    bool is_stopped = message->account.size && !sk_zigbee_is_online(message->payload);
    bool begins_run = sk_zigbee_begins_run(change->keyspace, message);
    change_word(change, message->topic,
                (last_word){.payload = if_short(message->payload),
                            .account = message->account.size ? message->account : old.account,
                            .clock_ms = change->keyspace->clock_ms,
                            .file = file && is_stopped ? SEEN_BEFORE_STOP : file,
                            .run = begins_run ? change->totals.sequence : old.run,
                            .unannounced = begins_run ? (sk_slice){0} : old.unannounced,
                            .hash = sk_watched_hash(message->payload)});
}

// ---- Live readings ----

// A client without a login has another account under each id.
static bool is_same_speaker(sk_slice before, sk_slice now)
{
    return !before.size || sk_slice_equal(before, now) ||
           (sk_account_is(before, SK_ACCOUNT_CLIENT) && sk_account_is(now, SK_ACCOUNT_CLIENT));
}

static bool tells_of_loss(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    sk_value row;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(WATCHER, message->topic, id), &id, NULL);) {
        if (!sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, message->topic, id), &row)) continue;
        witness one = {.how = sk_availability_read(row.bytes), .word.payload = message->payload};
        if (!is_constant(&one.how)) return state_by(keyspace, &one) == SK_PRESENCE_LOST;
    }
    return false;
}

void sk_availability_hear_withheld(sk_mqtt_change *change, const sk_mqtt_message *will)
{
    last_word word;
    if (load_word(change->keyspace, will->topic, &word) && tells_of_loss(change->keyspace, will) &&
        (!will->account.size || is_same_speaker(word.account, will->account)))
        sk_availability_hear(change, will);
}

// A topic that keeps the device away, and that its reading from this account outweighs.
static bool find_belied(const sk_keyspace *keyspace, sk_slice id, sk_slice account, bool is_measured, witness *out)
{
    witness all[SK_AVAILABILITY_TOPICS_MAX];
    enum sk_presence_state state = sk_presence_of(keyspace, id).state;
    if (state != SK_PRESENCE_LOST && state != SK_PRESENCE_SLEEPING) return false;
    size_t count = find_witnesses(keyspace, id, all);
    for (size_t i = 0; i < count; i++) {
        *out = all[i];
        bool is_doubtful = out->says == SK_PRESENCE_LOST ? i || count == 1 || is_measured : !i && !out->says;
        if (is_doubtful && out->how.up.size && !is_constant(&out->how) && is_same_speaker(out->word.account, account))
            return true;
    }
    return false;
}

// A dead device's stamp can be later than its loss if the gateway's clock is ahead, so it must also fit the site's time.
static bool was_just_measured(sk_slice payload, uint64_t lost_ms, uint64_t now_ms)
{
    enum { FRESH_MS = 120000 };
    uint64_t stamp_ms = sk_json_read(payload, &payload) ? sk_zigbee_stamp(payload) : 0;
    return stamp_ms > lost_ms && stamp_ms + FRESH_MS > now_ms && stamp_ms <= now_ms + SK_STAMP_AHEAD_MS;
}

bool sk_availability_is_belied(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t now_ms,
                               sk_slice *id, bool *is_measured)
{
    sk_slice feed;
    if (!message->payload.size || !sk_device_row_from(keyspace, SK_DEVICE_GROUP(FEED, message->topic), &feed, NULL) ||
        !sk_text_next(&feed, '/', id) || !find_belied(keyspace, *id, message->account, true, &(witness){0}))
        return false;
    *is_measured = was_just_measured(message->payload, sk_presence_of(keyspace, *id).since_ms, now_ms);
    if (!*is_measured && !find_belied(keyspace, *id, message->account, false, &(witness){0})) return false;
    // A bridge repeats what is retained whenever it connects.
    if (message->retain && sk_slice_equal(message->payload, sk_retained_payload(keyspace, message->topic)))
        return false;
    return !sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, message->topic), &(sk_value){0});
}

static void correct(sk_mqtt_change *change, const witness *one, enum word_correction correction)
{
    last_word word = one->word;
    word.correction = correction;
    word.hash = 0;
    if (word.clock_ms) word.clock_ms = change->keyspace->clock_ms;
    sk_buffer topic = {0};
    sk_buffer_set(&topic, one->topic);
    change_word(change, sk_buffer_slice(&topic), word);
    sk_buffer_deinit(&topic);
}

void sk_availability_outweigh(sk_mqtt_change *change, sk_slice id, sk_slice account, bool is_measured)
{
    witness one;
    for (size_t i = 0; i < SK_AVAILABILITY_TOPICS_MAX && find_belied(change->keyspace, id, account, is_measured, &one);
         i++)
        correct(change, &one, OUTWEIGHED);
}

// A device with one topic has only its gateway's.
void sk_availability_give_up(sk_mqtt_change *change, sk_slice id, sk_slice account)
{
    witness all[SK_AVAILABILITY_TOPICS_MAX];
    if (find_witnesses(change->keyspace, id, all) > 1 && is_same_speaker(all[0].word.account, account))
        correct(change, &all[0], GIVEN_UP);
}
