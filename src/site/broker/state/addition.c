#include "site/broker/state/addition.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/readers.h"

// These decide outcomes.
enum { FILTERS_REMEMBERED = 32 }; // per session
enum { CLOCKS_APART_MS = 5000 };  // as SK_WALL_APART_MS

// What a WITHDRAWN row is about, unless that is a filter's hash.
enum { BEGUN, BEGUN_CLEAN, FIRST_HASH };

void sk_mqtt_addition_write(sk_buffer *out, const sk_mqtt_addition *addition)
{
    const uint64_t numbers[] = {addition->options,  addition->granted_ms, addition->heard,    addition->session,
                                addition->expiry_s, addition->user,       addition->is_device};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sk_write_varint(out, numbers[i]);
    sk_write_sized(out, addition->name);
    sk_write_sized(out, addition->id);
    sk_write_sized(out, addition->filter);
}

bool sk_mqtt_addition_read(sk_slice bytes, sk_mqtt_addition *out)
{
    sk_reader reader = sk_reader_make(bytes);
    out->options = sk_read_varint(&reader);
    out->granted_ms = sk_read_varint(&reader);
    out->heard = sk_read_varint(&reader);
    out->session = sk_read_varint(&reader);
    out->expiry_s = (uint32_t)sk_read_varint(&reader);
    out->user = (uint32_t)sk_read_varint(&reader);
    out->is_device = sk_read_varint(&reader) != 0;
    out->name = sk_read_sized(&reader);
    out->id = sk_read_sized(&reader);
    out->filter = sk_read_sized(&reader);
    return !reader.bad && out->options <= UINT32_MAX && (out->options & SK_MQTT_OPTION_QOS) <= 2 && out->expiry_s &&
           out->id.size && out->id.size <= UINT16_MAX && out->name.size <= UINT16_MAX &&
           out->filter.size <= UINT16_MAX && sk_mqtt_filter_valid(out->filter) &&
           !sk_text_begins(out->filter, sk_slice_text("$share/"));
}

// ---- What the client has withdrawn ----

static uint64_t hash_of(sk_slice filter)
{
    return sk_hash64(0, filter.data, filter.size) | FIRST_HASH;
}

static void note_withdrawn(sk_mqtt_change *change, const sk_mqtt_session *session, uint64_t what)
{
    int64_t wall_ms = (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
    if (change->totals.level < SK_LEVEL_6 || wall_ms <= 0) return;
    sk_mqtt_put_number(change, SK_MQTT_KEY2(WITHDRAWN, session->number, what), session->generation, (uint64_t)wall_ms);
}

void sk_mqtt_addition_on_connect(sk_mqtt_change *change, const sk_mqtt_record *step, uint64_t sequence_before)
{
    sk_mqtt_session session;
    if (sk_mqtt_session_get(change->keyspace, step->name, &session) && session.number > sequence_before)
        note_withdrawn(change, &session, step->flags & SK_MQTT_CONNECT_CLEAN ? BEGUN_CLEAN : BEGUN);
}

void sk_mqtt_addition_on_unsubscribe(sk_mqtt_change *change, const sk_mqtt_session *session, sk_slice filter)
{
    note_withdrawn(change, session, hash_of(filter));
    uint64_t count = 0, oldest = 0, oldest_ms = UINT64_MAX;
    sk_mqtt_scan scan = sk_mqtt_rows(change->keyspace, SK_MQTT_KEY2(WITHDRAWN, session->number, FIRST_HASH), 1);
    for (; sk_mqtt_scan_next(&scan); count++) {
        if (scan.value.meta >= oldest_ms) continue;
        oldest = scan.number;
        oldest_ms = scan.value.meta;
    }
    if (count > FILTERS_REMEMBERED) sk_mqtt_remove(change, SK_MQTT_KEY2(WITHDRAWN, session->number, oldest));
}

// What was done on a connection that the addition's node had heard of came first, whatever the clocks say.
static bool came_later(const sk_keyspace *keyspace, const sk_mqtt_addition *addition, uint64_t session, uint64_t what)
{
    sk_value row;
    return addition->granted_ms && sk_mqtt_get(keyspace, SK_MQTT_KEY2(WITHDRAWN, session, what), &row) &&
           sk_mqtt_value_number(&row) > addition->heard && sk_minus(row.meta, CLOCKS_APART_MS) > addition->granted_ms;
}

// A first session that began without Clean Start is the one that the client has asked the cut-off node for. Its first
// CONNACK may have been lost, so that the client has never heard that it is new.
static bool is_withdrawn(const sk_keyspace *keyspace, const sk_mqtt_addition *addition, uint64_t session)
{
    return came_later(keyspace, addition, session, hash_of(addition->filter)) ||
           came_later(keyspace, addition, session, BEGUN_CLEAN) ||
           (addition->session && came_later(keyspace, addition, session, BEGUN));
}

// ---- Steps that an addition overtakes ----

// A step of this connection is overtaken if its node had heard less than the result. 0: none is.
static uint64_t overtaken_below(const sk_keyspace *keyspace, const sk_mqtt_session *session, sk_slice filter)
{
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY2(WITHDRAWN, session->number, hash_of(filter)), &row) || row.meta) return 0;
    sk_reader reader = sk_reader_make(row.bytes);
    if (sk_read_varint(&reader) != session->generation) return 0;
    return sk_reader_left(&reader) ? sk_read_varint(&reader) : UINT64_MAX;
}

// If the addition's node had heard of the connection, the client has left it, and all its steps came first. Otherwise
// those may have come first that its node has taken before it heard of the addition.
static void note_overtaken(sk_mqtt_change *change, const sk_mqtt_session *session, const sk_mqtt_addition *addition)
{
    if (!session->attachment || overtaken_below(change->keyspace, session, addition->filter) == UINT64_MAX) return;
    uint8_t bytes[2 * SK_VARINT_SIZE_MAX], *end = sk_put_varint(bytes, session->generation);
    if (session->generation > addition->heard) end = sk_put_varint(end, ++change->totals.sequence);
    sk_mqtt_put(change, SK_MQTT_KEY2(WITHDRAWN, session->number, hash_of(addition->filter)),
                sk_slice_make(bytes, (size_t)(end - bytes)), 0);
}

bool sk_mqtt_step_takes_away(const sk_keyspace *keyspace, const sk_mqtt_session *session, const sk_mqtt_record *step)
{
    sk_value row;
    return sk_mqtt_get(keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session->number, step->name), &row) &&
           (step->kind == SK_MQTT_STEP_UNSUBSCRIBE ||
            (step->options & SK_MQTT_OPTION_QOS) < (sk_mqtt_value_number(&row) & SK_MQTT_OPTION_QOS));
}

bool sk_mqtt_addition_has_overtaken(const sk_keyspace *keyspace, const sk_mqtt_session *session,
                                    const sk_mqtt_record *step)
{
    sk_reader reader = sk_reader_make(step->bytes);
    uint64_t heard = step->bytes.size ? sk_read_varint(&reader) : UINT64_MAX - 1; // an undated step has heard all
    return heard < overtaken_below(keyspace, session, step->name) && sk_mqtt_step_takes_away(keyspace, session, step);
}

// ---- Taking an addition ----

bool sk_mqtt_addition_is_news(const sk_keyspace *keyspace, const sk_mqtt_addition *addition, uint64_t session,
                              uint64_t generation)
{
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session, addition->filter), &row)) return true;
    sk_mqtt_options options = sk_mqtt_value_number(&row);
    uint64_t had = options & SK_MQTT_OPTION_QOS, asked = addition->options & SK_MQTT_OPTION_QOS;
    return asked > had || (asked == had && options != addition->options && generation <= addition->heard);
}

// A session that the node knew has expired or was ended on purpose, and stays so.
static bool begin_session(sk_mqtt_change *change, const sk_mqtt_addition *addition, sk_mqtt_loaded *out)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (addition->session || sk_mqtt_user_is_gone(keyspace, addition->user) ||
        (addition->is_device && !sk_mqtt_extension_in(NULL)->has_login(keyspace, addition->id, &(sk_slice){0})))
        return false;
    out->id = addition->id;
    out->session = (sk_mqtt_session){
        .user = addition->user, .expiry_s = addition->expiry_s, .has_name = true, .name = addition->name};
    sk_mqtt_session_add(change, out);
    return true;
}

static bool is_for(const sk_mqtt_addition *addition, const sk_mqtt_session *session)
{
    bool is_stored = session->expiry_s || session->resumed;
    return is_stored && session->user == addition->user &&
           (!session->has_name || sk_slice_equal(session->name, addition->name));
}

void sk_mqtt_addition_take(sk_mqtt_change *change, sk_slice bytes)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_addition addition;
    if (change->totals.level < SK_LEVEL_6 || !sk_mqtt_addition_read(bytes, &addition)) return;
    sk_mqtt_loaded loaded = {0};
    const sk_mqtt_session *session = &loaded.session;
    bool counts = (sk_mqtt_session_load(keyspace, addition.id, &loaded) || begin_session(change, &addition, &loaded)) &&
                  is_for(&addition, session) && !is_withdrawn(keyspace, &addition, session->number);
    if (counts) note_overtaken(change, session, &addition);
    if (counts && sk_mqtt_addition_is_news(keyspace, &addition, session->number, session->generation)) {
        sk_mqtt_session_subscribe(change, &loaded, addition.filter, addition.options);
        if (session->attachment)
            sk_mqtt_tell(change,
                         SK_MQTT_RECORD(EVENT_ADDED, .generation = session->generation, .flags = addition.options,
                                        .name = addition.id, .bytes = addition.filter));
    }
    sk_buffer_deinit(&loaded.bytes);
}
