#include "site/registry/node/kept.h"

#include "base/crc.h"
#include "base/error.h"
#include "base/hash.h"
#include "site/broker/node/held_back.h"
#include "site/broker/node/merged.h"
#include "site/registry/state/entities.h"
#include "redis/mergespace/mergespace.h"
#include "store/small_file.h"

#define FILE_NAME "logins"
#define MAGIC     "SKEINLI\n"
#define SWITCH    "/" // no id begins so, and older programs pass such a row over

enum { VERSION = 1, OWNER_SIZE = 8 + 4 + SK_CLUSTER_ID_SIZE, HEAD_SIZE = OWNER_SIZE + 8, CRC_SIZE = 4 };
enum { FILE_SIZE_MAX = 1 << 30, BYTES_A_SECOND = 256 * 1024, ENTITIES_A_SECOND = 16 * 1024 };

static void write_owner(const sk_devices *devices, sk_buffer *out)
{
    sk_buffer_append_text(out, MAGIC);
    sk_write_u32(out, VERSION);
    sk_buffer_append(out, devices->broker->env->identity.cluster.bytes, SK_CLUSTER_ID_SIZE);
}

static uint64_t hash_of_rows(const uint8_t *rows, size_t size) // never 0
{
    return sk_hash64(0, rows, size) | 1;
}

static bool file_is_ahead(const sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    return !broker->attachment.id && broker->home->applied < devices->kept.position;
}

bool sk_device_last_known(const sk_devices *devices, sk_slice id, sk_device *out)
{
    sk_value row;
    bool ahead = file_is_ahead(devices);
    if (!ahead && (devices->kept.hash || !sk_mqtt_is_outdated(devices->broker)))
        return sk_device_get(devices->broker->keyspace, id, out);
    bool found = ahead && sk_tree_get(&devices->kept.rows, id, &row);
    *out = sk_device_read(found ? row.bytes : (sk_slice){0});
    return found;
}

// ---- Reading ----

static bool decode(sk_devices *devices, sk_slice file)
{
    sk_buffer owner = {0};
    write_owner(devices, &owner);
    bool whole = file.size >= HEAD_SIZE + CRC_SIZE && memcmp(file.data, owner.data, OWNER_SIZE) == 0 &&
                 sk_get_u32(file.data + file.size - CRC_SIZE) == sk_crc32c(0, file.data, file.size - CRC_SIZE);
    sk_buffer_deinit(&owner);
    if (!whole) return false;
    sk_slice rows = sk_slice_make(file.data + HEAD_SIZE, file.size - HEAD_SIZE - CRC_SIZE);
    devices->kept.position = sk_get_u64(file.data + OWNER_SIZE);
    devices->kept.hash = hash_of_rows(rows.data, rows.size);
    for (sk_reader reader = sk_reader_make(rows); !reader.bad && sk_reader_left(&reader);) {
        sk_slice id = sk_read_sized(&reader), fields = sk_read_sized(&reader);
        if (reader.bad) break;
        if (sk_device_is_word(id)) sk_tree_put(&devices->kept.rows, id, (sk_value){.bytes = fields});
        else if (sk_text_take(&id, SWITCH)) sk_mqtt_hold_back(devices->broker, id, fields);
    }
    return true;
}

void sk_kept_logins_load(sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    const sk_spaces *spaces = broker->engines->spaces;
    bool needed = false;
    for (size_t i = 0; i < spaces->count; i++) needed |= sk_mergespace_takes_topics(spaces->list[i]->machine);
    if (!needed || !broker->home) return;
    sk_buffer file = {0};
    bool exists = sk_small_file_read(broker->env->disk, FILE_NAME, FILE_SIZE_MAX, &file) != SK_ENOENT;
    if (exists && !decode(devices, sk_buffer_slice(&file)))
        sk_log(broker->env->sink, SK_LOG_WARN,
               "msg=\"a file is damaged; devices can log in once this node has a leader\" file=" FILE_NAME);
    sk_buffer_deinit(&file);
}

// ---- Writing ----

static void write_rows(const sk_keyspace *keyspace, sk_buffer *out)
{
    sk_buffer fields = {0};
    sk_value row;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, &row);) {
        sk_device device = sk_device_read(row.bytes);
        if (!sk_device_has_login(&device) && !device.fields[SK_DEVICE_VIA].size) continue;
        sk_buffer_clear(&fields);
        enum sk_device_field last = device.fields[SK_DEVICE_RENEWAL].size ? SK_DEVICE_RENEWAL : SK_DEVICE_DISABLED;
        for (enum sk_device_field field = 0; field <= last; field++) {
            bool matters = field == SK_DEVICE_VIA || field == SK_DEVICE_USER || field == SK_DEVICE_RENEWAL ||
                           (field >= SK_DEVICE_SHA256 && field <= SK_DEVICE_DISABLED);
            sk_write_sized(&fields, matters ? device.fields[field] : (sk_slice){0});
        }
        sk_write_sized(out, id);
        sk_write_sized(out, sk_buffer_slice(&fields));
    }
    sk_buffer_deinit(&fields);
}

static void write_topics(const sk_tree *topics, sk_buffer *out)
{
    sk_tree_cursor cursor;
    sk_slice topic;
    sk_tree_seek_at(&cursor, topics, 0);
    for (sk_value stops; sk_tree_next(&cursor, &topic, &stops);) {
        sk_write_varint(out, sizeof SWITCH - 1 + topic.size);
        sk_buffer_append_text(out, SWITCH);
        sk_buffer_append_slice(out, topic);
        sk_write_sized(out, stops.bytes);
    }
}

// The broker gets them too, so that a node holds back the same whether it is cut off or restarted.
static void write_guarded(const sk_devices *devices, sk_buffer *out)
{
    sk_tree_garbage garbage = {0};
    sk_tree targets, topics;
    sk_tree_init(&targets, &garbage);
    sk_tree_init(&topics, &garbage);
    devices->cut_outs->list(devices->broker->engines->spaces, &targets);
    sk_guarded_topics(devices->broker, &targets, &topics);
    write_topics(&topics, out);
    sk_mqtt_held_back_follow(devices->broker, &topics);
    sk_tree_drop(&targets);
    sk_tree_drop(&topics);
    sk_tree_garbage_deinit(&garbage);
}

static void encode(const sk_devices *devices, sk_buffer *out)
{
    bool ahead = file_is_ahead(devices);
    write_owner(devices, out);
    sk_write_u64(out, ahead ? devices->kept.position : devices->broker->home->applied);
    if (!ahead) {
        write_rows(devices->broker->keyspace, out);
        write_guarded(devices, out);
        return;
    }
    sk_tree_cursor cursor;
    sk_slice id;
    sk_tree_seek_at(&cursor, &devices->kept.rows, 0);
    for (sk_value row; sk_tree_next(&cursor, &id, &row);) {
        sk_write_sized(out, id);
        sk_write_sized(out, row.bytes);
    }
    const sk_tree *held_back = &devices->broker->held_back;
    write_topics(held_back, out);
}

void sk_kept_logins_write_anew(sk_devices *devices, sk_buffer *out)
{
    sk_kept_logins *kept = &devices->kept;
    if (!kept->hash || kept->writing || !devices->broker->home || !devices->broker->keyspace) return;
    encode(devices, out);
    kept->hash = hash_of_rows(out->data + HEAD_SIZE, out->size - HEAD_SIZE);
    kept->looked = false;
    sk_write_u32(out, sk_crc32c(0, out->data, out->size));
}

static void on_written(sk_replacement *file, int error)
{
    sk_kept_logins *kept = SK_CONTAINER(file, sk_kept_logins, file);
    if (error) kept->looked = false;
    else kept->hash = kept->writing;
    kept->writing = 0;
    sk_buffer_deinit(&file->bytes);
}

// A new space may take the topics of switches that exist. The first attachment ends the topics of the start.
static uint64_t content_of(const sk_broker *broker)
{
    return broker->keyspace->metadata.content[SK_TABLE_DEVICES] + broker->merged.layout + !broker->attachment.since;
}

static uint64_t hash_of_targets(const sk_devices *devices)
{
    sk_tree_garbage garbage = {0};
    sk_tree targets;
    sk_tree_init(&targets, &garbage);
    devices->cut_outs->list(devices->broker->engines->spaces, &targets);
    uint64_t hash = sk_tree_digest(&targets);
    sk_tree_drop(&targets);
    sk_tree_garbage_deinit(&garbage);
    return hash;
}

sk_ns sk_kept_logins_deadline(const sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    const sk_kept_logins *kept = &devices->kept;
    if (!broker->merged.spaces.size || kept->writing || (!kept->hash && !sk_devices_exist(devices))) return SK_NEVER;
    if (sk_mqtt_is_outdated(broker) || file_is_ahead(devices) || broker->env->stopping) return SK_NEVER;
    bool is_same = kept->looked && kept->content == content_of(broker);
    if (is_same && kept->stamp == devices->cut_outs->stamp(broker->engines->spaces)) return SK_NEVER;
    if (broker->stopping && !kept->looked_last) return 0;
    return is_same && kept->list_at > kept->look_at ? kept->list_at : kept->look_at;
}

void sk_kept_logins_turn(sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    sk_kept_logins *kept = &devices->kept;
    if (kept->position && !file_is_ahead(devices)) {
        kept->position = 0;
        sk_tree_drop(&kept->rows);
    }
    if (broker->env->now < sk_kept_logins_deadline(devices)) return;
    uint64_t targets = hash_of_targets(devices);
    kept->stamp = devices->cut_outs->stamp(broker->engines->spaces);
    kept->list_at = broker->env->now + SK_S;
    if (kept->looked && kept->content == content_of(broker) && kept->targets == targets) return; // rules have only run
    sk_buffer bytes = {0};
    encode(devices, &bytes);
    kept->looked = true;
    kept->looked_last = broker->stopping;
    kept->targets = targets;
    kept->content = content_of(broker);
    uint64_t entities = sk_entities_count(broker->keyspace);
    kept->look_at = broker->env->now + (1 + bytes.size / BYTES_A_SECOND + entities / ENTITIES_A_SECOND) * SK_S;
    uint64_t hash = hash_of_rows(bytes.data + HEAD_SIZE, bytes.size - HEAD_SIZE);
    if (hash == kept->hash) {
        sk_buffer_deinit(&bytes);
        return;
    }
    sk_write_u32(&bytes, sk_crc32c(0, bytes.data, bytes.size));
    kept->writing = hash;
    kept->file = (sk_replacement){.disk = broker->env->disk, .name = FILE_NAME, .bytes = bytes, .done = on_written};
    sk_replacement_begin(&kept->file);
}
