#include <stdio.h>
#include <unistd.h>

#include "base/words.h"
#include "import/mosquitto/takeover.h"
#include "mqtt/topic.h"

enum { BATCH = 256, BATCH_BYTES = 1024 * 1024 };
enum { REQUEST_WORDS_SIZE = 256, REQUEST_SIZE_SAFE = 16 * 1024 }; // besides packets and id; the least request-size-max
enum { BYTES_A_MESSAGE = 96, QUOTA_WITHOUT_BOUND = 1024 * 1024 * 1024 }; // as MQTT RESTORE reckons

static void remark(sk_takeover *job, enum sk_remark_kind kind, sk_slice name, const char *why)
{
    sk_remark(&job->remarks, kind, (sk_place){.file = job->database}, name, why);
}

static void remark_count(sk_takeover *job, enum sk_remark_kind kind, sk_slice name, const char *before, size_t count,
                         const char *after)
{
    char why[160];
    (void)snprintf(why, sizeof why, "%s%zu %s", before, count, after);
    remark(job, kind, name, why);
}

// ---- Bridges. Their sessions are local.REMOTE_ID, and the remote id is HOST.NAME, unless they say otherwise ----

static const sk_slice local_prefix = {.data = (const uint8_t *)"local.", .size = sizeof "local." - 1};

static sk_slice keep_joined(sk_takeover *job, sk_slice first, const char *between, sk_slice second)
{
    sk_buffer text = {0};
    sk_buffer_append_slice(&text, first);
    sk_buffer_append_text(&text, between);
    sk_buffer_append_slice(&text, second);
    return sk_takeover_keep(job, text);
}

static bool has_given_id(const sk_bridge *bridge, sk_slice id)
{
    sk_slice local = bridge->logins[SK_BRIDGE_LOCAL].id, remote = bridge->logins[SK_BRIDGE_REMOTE].id;
    if (local.size > 0) return sk_slice_equal(local, id);
    return remote.size > 0 && sk_text_begins(id, local_prefix) &&
           sk_slice_equal(remote, sk_text_after(id, local_prefix.size));
}

static bool has_usual_id(const sk_bridge *bridge, sk_slice id)
{
    size_t size = bridge->name.size;
    return bridge->logins[SK_BRIDGE_LOCAL].id.size == 0 && bridge->logins[SK_BRIDGE_REMOTE].id.size == 0 &&
           sk_text_begins(id, local_prefix) && id.size > local_prefix.size + size + 1 &&
           id.data[id.size - size - 1] == '.' && sk_slice_equal(sk_text_after(id, id.size - size), bridge->name);
}

// The index of the bridge that has or had this session, under whichever host name; else the number of bridges.
static size_t owner_of(const sk_takeover *job, const sk_mosquitto_item *item)
{
    size_t count = job->config.bridges.count, best = count, longest = 0;
    for (size_t i = 0; item->is_session && i < count; i++) {
        const sk_bridge *bridge = sk_ring_at(&job->config.bridges, i);
        if (has_given_id(bridge, item->name)) return i;
        if (!has_usual_id(bridge, item->name) || bridge->name.size < longest) continue;
        best = i;
        longest = bridge->name.size;
    }
    return best;
}

// A container has another host name each time that it is made, and leaves a session under each. The newest is the last in
// the file. Returns the one that the bridge goes on with, or NULL.
static sk_mosquitto_item *session_of(const sk_takeover *job, size_t index, sk_slice id_here)
{
    sk_mosquitto_item *found = NULL;
    for (size_t i = 0; i < job->items.count; i++) {
        sk_mosquitto_item *item = sk_ring_at(&job->items, i);
        if (owner_of(job, item) != index) continue;
        found = item;
        if (sk_slice_equal(item->name, id_here)) break;
    }
    return found;
}

// Gives the bridge its client ids. The sessions that it has left under other host names end.
static void name_bridge(sk_takeover *job, size_t index, sk_slice *remote_id)
{
    const sk_bridge *bridge = sk_ring_at(&job->config.bridges, index);
    char host[SK_HOST_SIZE_MAX] = "";
    if (gethostname(host, sizeof host - 1)) *host = 0;
    *remote_id = keep_joined(job, sk_slice_text(host), ".", bridge->name);
    sk_mosquitto_item *own = session_of(job, index, keep_joined(job, local_prefix, "", *remote_id));
    bool goes_on = own && !bridge->left_out && !bridge->logins[SK_BRIDGE_LOCAL].clean;
    if (own && has_usual_id(bridge, own->name)) *remote_id = sk_text_after(own->name, local_prefix.size);
    else if (!bridge->left_out && !bridge->logins[SK_BRIDGE_REMOTE].clean &&
             bridge->logins[SK_BRIDGE_REMOTE].id.size == 0)
        sk_remark(
            &job->remarks, SK_REMARK_NOTE, bridge->place, *remote_id,
            "this client id has the name of this machine. If Mosquitto ran under another, correct remote_clientid, "
            "so that the bridge finds its session on the far side");
    for (size_t i = 0; i < job->items.count; i++) {
        sk_mosquitto_item *item = sk_ring_at(&job->items, i);
        if (owner_of(job, item) != index) continue;
        item->expiry_s = goes_on && item == own ? SK_MQTT_NEVER : 0;
        if (item->expiry_s > 0 || item->queued == 0) continue;
        remark_count(job, SK_REMARK_NOT_TAKEN, item->name, "a session with ", item->queued,
                     "queued messages, which no bridge goes on with");
        item->queued = 0;
    }
}

static void name_bridges(sk_takeover *job)
{
    sk_ring ids;
    sk_ring_init(&ids, sizeof(sk_slice));
    for (size_t i = 0; i < job->config.bridges.count; i++) name_bridge(job, i, sk_ring_push(&ids));
    for (size_t i = 0; i < job->config.bridges.count; i++) { // only now: owner_of goes by the ids that were given
        sk_bridge *bridge = sk_ring_at(&job->config.bridges, i);
        sk_slice *id = &bridge->logins[SK_BRIDGE_REMOTE].id;
        if (id->size > 0) continue;
        *id = *(sk_slice *)sk_ring_at(&ids, i);
        sk_buffer_printf(&bridge->lines, "remote_clientid %.*s\n", (int)id->size, (const char *)id->data);
    }
    sk_ring_deinit(&ids);
}

// ---- Planning ----

static bool takes_session(sk_takeover *job, sk_mosquitto_item *item)
{
    if (!job->has_config && item->expiry_s == 0 && sk_text_begins(item->name, local_prefix))
        item->expiry_s = SK_MQTT_NEVER; // a bridge's, by all that can be told
    if (item->expiry_s == 0) {
        if (item->queued > 0)
            remark_count(job, SK_REMARK_NOT_TAKEN, item->name, "a session that has expired, with ", item->queued,
                         "queued messages");
        return false;
    }
    if (!sk_mqtt_string_valid(item->name)) {
        remark(job, SK_REMARK_NOT_TAKEN, item->name, "a session whose client id is not valid");
        return false;
    }
    if (item->of_qos_0 > 0)
        remark_count(job, SK_REMARK_NOT_TAKEN, item->name, "", item->of_qos_0, "queued messages of QoS 0");
    if (item->unfinished > 0)
        remark_count(job, SK_REMARK_NOT_TAKEN, item->name, "", item->unfinished, "unfinished exchanges of QoS 2");
    return true;
}

static bool takes_retained(sk_takeover *job, const sk_mosquitto_item *item)
{
    if (!job->config.checks_retained || sk_takeover_may_have_published(job, item)) return true;
    remark(job, SK_REMARK_NOT_TAKEN, item->name,
           "Mosquitto withheld this retained message, since its publisher has lost the right. With "
           "`check_retain_source false` it is imported");
    return false;
}

void sk_takeover_plan_items(sk_takeover *job)
{
    name_bridges(job);
    sk_ring all = job->items;
    size_t ended = 0;
    sk_ring_init(&job->items, sizeof(sk_mosquitto_item));
    for (size_t i = 0; i < all.count; i++) {
        sk_mosquitto_item *item = sk_ring_at(&all, i);
        if (item->is_session ? takes_session(job, item) : takes_retained(job, item)) {
            *(sk_mosquitto_item *)sk_ring_push(&job->items) = *item;
            continue;
        }
        ended += item->is_session && item->expiry_s == 0;
        sk_buffer_deinit(&item->packets);
    }
    if (ended > 0) remark_count(job, SK_REMARK_NOT_NEEDED, (sk_slice){0}, "", ended, "sessions that have ended");
    sk_ring_deinit(&all);
}

// ---- An item is one request, and those have a bound ----

static uint64_t ask_request_size_max(sk_server *skein)
{
    sk_server_send(skein, "CONFIG GET proto-max-bulk-len"); // request-size-max, in bytes
    const sk_resp_value *reply = sk_server_needed_reply(skein);
    sk_slice text = reply->count == 2 ? reply->items[1].text : (sk_slice){0};
    return text.size > 0 ? sk_migrate_take_number(&text) : UINT64_MAX;
}

// Drops the oldest messages, as a full queue does. A retained message that is dropped leaves no packets.
static void shorten(sk_takeover *job, sk_mosquitto_item *item, uint64_t size_max)
{
    sk_buffer kept = {0};
    sk_mqtt_frame frame;
    size_t dropped = 0;
    for (sk_slice rest = sk_buffer_slice(&item->packets); rest.size > 0 && !sk_mqtt_frame_read(rest, SIZE_MAX, &frame);
         rest = sk_text_after(rest, frame.size)) {
        if (frame.type == SK_MQTT_PUBLISH && kept.size + rest.size + item->name.size + REQUEST_WORDS_SIZE > size_max)
            dropped++;
        else sk_buffer_append(&kept, rest.data, frame.size);
    }
    sk_buffer_deinit(&item->packets);
    item->packets = kept;
    if (item->is_session) item->queued -= dropped;
    if (dropped > 0)
        remark_count(job, SK_REMARK_NOT_TAKEN, item->name, "", dropped,
                     "messages do not fit into one request: see request-size-max");
}

static void fit_requests(sk_takeover *job)
{
    uint64_t size_max = 0; // not asked yet
    size_t count = 0;
    for (size_t i = 0; i < job->items.count; i++) {
        sk_mosquitto_item item = *(sk_mosquitto_item *)sk_ring_at(&job->items, i);
        uint64_t size = item.packets.size + item.name.size + REQUEST_WORDS_SIZE;
        if (size > REQUEST_SIZE_SAFE && size_max == 0) size_max = ask_request_size_max(&job->skein);
        if (size > REQUEST_SIZE_SAFE && size > size_max) shorten(job, &item, size_max);
        if (item.is_session || item.packets.size > 0) *(sk_mosquitto_item *)sk_ring_at(&job->items, count++) = item;
        else sk_buffer_deinit(&item.packets);
    }
    sk_ring_pop_back(&job->items, job->items.count - count);
}

// ---- Writing. A rehearsal asks for each item instead, and adds up the sizes ----

typedef struct item_quota {
    uint64_t bytes_max, bytes[2]; // of retained messages, and of queued ones
} item_quota;

static uint64_t figure_in(sk_slice text, const char *name)
{
    const uint8_t *found = text.size > 0 ? memmem(text.data, text.size, name, strlen(name)) : NULL;
    if (!found) return 0;
    text = sk_text_after(text, (size_t)(found - text.data) + strlen(name));
    return sk_migrate_take_number(&text);
}

static item_quota ask_quota(sk_server *skein)
{
    item_quota quota = {.bytes_max = QUOTA_WITHOUT_BOUND};
    sk_server_send(skein, "SPACE INFO default");
    const sk_resp_value *space = sk_server_needed_reply(skein);
    for (size_t i = 0; i + 1 < space->count; i += 2) {
        if (sk_slice_equal_nocase(space->items[i].text, "memory_max") && space->items[i + 1].integer > 0)
            quota.bytes_max = (uint64_t)space->items[i + 1].integer / 4;
    }
    sk_server_send(skein, "INFO mqtt");
    sk_slice info = sk_server_needed_reply(skein)->text;
    quota.bytes[false] = figure_in(info, "retained_bytes:");
    quota.bytes[true] = figure_in(info, "queued_bytes:");
    return quota;
}

static void send_item(sk_takeover *job, const sk_mosquitto_item *item)
{
    sk_slice packets = sk_buffer_slice(&item->packets);
    sk_buffer pattern = {0};
    if (job->dry && item->is_session) {
        sk_takeover_append_literal(&pattern, item->name);
        sk_server_send(&job->skein, "MQTT CLIENTS %s COUNT 1", sk_buffer_slice(&pattern));
    } else if (job->dry) {
        sk_server_send(&job->skein, "MQTT GET %s COUNT 1", item->name);
    } else if (item->is_session) {
        sk_server_send(&job->skein, "MQTT RESTORE %s SESSION %s %u", packets, item->name, (uint64_t)item->expiry_s);
    } else {
        sk_server_send(&job->skein, "MQTT RESTORE %s", packets);
    }
    sk_buffer_deinit(&pattern);
}

// Whether it would be added.
static bool rehearse_item(sk_takeover *job, const sk_mosquitto_item *item, bool present, item_quota *quota)
{
    uint64_t *bytes = &quota->bytes[item->is_session];
    uint64_t after = *bytes + item->packets.size + (item->is_session ? item->queued : 1) * BYTES_A_MESSAGE;
    if (after > quota->bytes_max)
        sk_server_fail(
            &job->skein, SK_EXIT_FAILED,
            sk_slice_text("OOM messages and sessions may each take a quarter of the default space's memory-max"));
    if (!present) *bytes = after;
    return !present;
}

static void count_item(sk_takeover *job, const sk_mosquitto_item *item)
{
    job->sessions += item->is_session;
    job->retained += !item->is_session;
    job->queued += item->queued;
}

// Writes some from `first` on. Returns the first that has no answer.
static size_t write_batch(sk_takeover *job, size_t first, item_quota *quota)
{
    size_t end = first;
    for (size_t bytes = 0; end < job->items.count && end - first < BATCH && bytes < BATCH_BYTES; end++) {
        const sk_mosquitto_item *item = sk_ring_at(&job->items, end);
        send_item(job, item);
        bytes += item->packets.size;
    }
    for (; first < end; first++) {
        const sk_mosquitto_item *item = sk_ring_at(&job->items, first);
        const sk_resp_value *reply = sk_server_reply(&job->skein);
        bool added =
            job->dry && !job->skein.code ? rehearse_item(job, item, reply->count > 0, quota) : reply->integer != 0;
        if (job->skein.code) break;
        if (reply->type == SK_RESP_FAILURE) remark(job, SK_REMARK_NOT_TAKEN, item->name, job->skein.problem);
        else if (added) count_item(job, item);
        else job->present++;
    }
    return first;
}

void sk_takeover_write_items(sk_takeover *job)
{
    for (size_t i = 0; job->offline && i < job->items.count; i++) count_item(job, sk_ring_at(&job->items, i));
    if (job->offline || job->items.count == 0) return;
    fit_requests(job);
    item_quota quota = job->dry ? ask_quota(&job->skein) : (item_quota){0};
    for (size_t next = 0; next < job->items.count && !job->skein.code;) {
        int attempts = 0;
        do next = write_batch(job, next, &quota);
        while (sk_server_retry(&job->skein, &attempts));
    }
}
