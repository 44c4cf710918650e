#include "sim/study/owner.h"

#include <stdarg.h>
#include <stdio.h>
#include "base/assert.h"
#include "base/numbers.h"
#include "node/backup/restore.h"
#include "node/backup/salvage.h"
#include "resp/resp.h"
#include "server/command/command.h"

static const sk_ns step = 50 * SK_MS, patience = 15 * SK_S;

// ---- The network ----

static sim_owner *owner_of(sk_node_host *host)
{
    return SK_CONTAINER(SK_CONTAINER(host, sim_gateway, host)->site, sim_owner, site);
}

static void peer_cut(sk_node_host *host, sk_node_id peer, const char *why)
{
    owner_of(host)->cutting |= 1u << SK_CONTAINER(host, sim_gateway, host)->id;
}

static void send_blindly(sk_node_host *host, sk_node_id peer, sk_slice frames)
{
    sk_frame frame;
    for (size_t used; sk_frame_parse(frames, &frame, &used) == 1; frames = sk_text_after(frames, used)) {
        if (frame.kind != SK_FRAME_LINEAGE) owner_of(host)->send(host, peer, sk_slice_make(frames.data, used));
    }
}

static void dial(sim_owner *owner, sim_gateway *one, sim_gateway *other)
{
    sim_gateway *ends[2] = {one, other};
    sk_hello hellos[2];
    bool is_refused = false;
    for (int i = 0; i < 2; i++) {
        sk_node_hello(ends[i]->node, &hellos[i]);
        if (owner->is_blind) hellos[i].lineage_size = 0;
    }
    for (int i = 0; i < 2; i++) {
        char why[200];
        sim_gateway_wake(ends[i]);
        is_refused |= sk_node_peer_judge(ends[i]->node, &hellos[!i], why, sizeof why) != 0;
    }
    if (!is_refused) sim_site_link(&owner->site, one->id, other->id, true);
}

static void tend(sim_owner *owner, sim_gateway *one)
{
    sim_site *site = &owner->site;
    if (sk_members_is_retired(&one->node->members)) owner->retired |= 1u << one->id;
    if (sk_node_must_restart(one->node)) {
        owner->restarted |= 1u << one->id;
        sim_gateway_power_off(one);
        sim_gateway_start(one);
    }
    for (sim_gateway *other = one + 1; other <= site->gateways + site->count; other++) {
        bool is_cut = (owner->unplugged | owner->cutting) & (1u << one->id | 1u << other->id);
        if (is_cut && one->link[other->id]) sim_site_link(site, one->id, other->id, false);
        if (!is_cut && other->node && !one->link[other->id] && sk_prng_chance(&site->prng, 1, 3))
            dial(owner, one, other);
    }
}

static void drop_line(sk_log_sink *sink, enum sk_log_level level, const char *line) {}

void sim_owner_init(sim_owner *owner, uint32_t count, uint64_t seed, bool is_blind)
{
    *owner = (sim_owner){.is_blind = is_blind};
    sim_site_init(&owner->site, count, seed);
    owner->site.links_by_hand = true;
    owner->site.sink.write = drop_line;
    owner->ops = *owner->site.gateways[1].host.ops;
    owner->send = owner->ops.peer_send;
    owner->ops.peer_cut = peer_cut;
    if (is_blind) owner->ops.peer_send = send_blindly;
    for (sk_node_id id = 1; id <= count; id++) owner->site.gateways[id].host.ops = &owner->ops;
}

void sim_owner_wait(sim_owner *owner, sk_ns length)
{
    sim_site *site = &owner->site;
    for (sk_ns end = site->now + length; site->now < end; owner->cutting = 0) {
        sim_site_run(site, sk_earlier(step, end - site->now));
        for (sk_node_id id = 1; id <= site->count; id++) {
            if (site->gateways[id].node) tend(owner, &site->gateways[id]);
        }
    }
}

void sim_owner_switch(sim_owner *owner, uint32_t machines, bool on)
{
    sim_site *site = &owner->site;
    uint64_t first = sk_prng_below(&site->prng, site->count);
    for (uint32_t i = 0; i < site->count; i++) {
        sim_gateway *one = &site->gateways[1 + (first + i) % site->count];
        if (!(machines >> one->id & 1) || on == (one->node != NULL)) continue;
        if (on) sim_gateway_start(one);
        else sim_gateway_power_off(one);
        if (on) sim_owner_wait(owner, sk_prng_below(&site->prng, step));
    }
}

sk_slice sim_owner_ask(sim_owner *owner, sk_node_id id, const char *format, ...)
{
    sim_gateway *gateway = &owner->site.gateways[id];
    char command[160];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(command, sizeof command, format, arguments);
    va_end(arguments);
    if (!sim_gateway_request(gateway, command)) return sk_slice_text("");
    for (sk_ns end = owner->site.now + patience; gateway->client && !gateway->replies.size && owner->site.now < end;)
        sim_owner_wait(owner, step);
    return sk_buffer_slice(&gateway->replies);
}

// ---- Cards ----

sim_disk *sim_owner_take_image(sim_owner *owner, sk_node_id id)
{
    return sim_disk_crash_image(owner->site.gateways[id].disk, sk_prng_split(&owner->site.prng));
}

void sim_owner_put_back(sim_owner *owner, sk_node_id id, sim_disk *image)
{
    SK_ASSERT(!owner->site.gateways[id].node);
    sim_disk_roll_back(owner->site.gateways[id].disk, image);
    sim_disk_close(image);
}

bool sim_owner_replace(sim_owner *owner, sk_node_id id, sk_node_id via)
{
    sim_disk *disk = owner->site.gateways[id].disk;
    sk_resp_value reply = {0};
    sk_member_table table;
    sk_identity identity;
    size_t used;
    (void)sim_owner_ask(owner, via, "NODE TOKEN %032u ID %u REPLACES %u", id, id, id);
    sim_owner_wait(owner, SK_S); // the owner carries the token to the new machine
    sk_slice bytes = sim_owner_ask(owner, via, "NODE JOIN %032u nonce 10.0.0.%u:7380", id, id);
    bool has_joined = bytes.size && sk_resp_value_parse(bytes, &reply, &used) == 1 && reply.count == 3 &&
                      sk_member_table_decode(&table, reply.items[2].text) &&
                      sk_member_table_identity(&table, id, reply.items[1].text, &identity);
    sk_resp_value_deinit(&reply);
    if (has_joined) sim_disk_wipe(disk);
    return has_joined && !sk_identity_found(sim_disk_face(disk), &identity);
}

// ---- Recovering, as src/daemon/recover.c does ----

typedef struct memory_backup {
    sk_backup_source source;
    sk_buffer bytes;
} memory_backup;

static bool read_backup(sk_backup_source *source, uint64_t offset, size_t size, sk_buffer *out)
{
    const sk_buffer *bytes = &SK_CONTAINER(source, memory_backup, source)->bytes;
    if (offset < bytes->size) sk_buffer_append(out, bytes->data + offset, (size_t)sk_min(size, bytes->size - offset));
    return true;
}

static void salvage(sim_gateway *gateway, sk_serial_disk *disk, sk_buffer *out)
{
    sk_identity identity;
    sk_node *node = NULL;
    sk_buffer warnings = {0};
    char problem[240];
    int error = sk_identity_load(&disk->disk, &identity);
    if (!error)
        error = sk_node_open(&node, &gateway->config, &identity, &gateway->host, &disk->disk, &gateway->site->sink,
                             gateway->site->now, problem, sizeof problem);
    SK_ASSERT(!error);
    sk_salvage(&node->engines, disk, &warnings);
    sk_export_begin(&node->backup, &node->spaces, (sk_backup_choice){0}, out);
    while (sk_export_next(&node->backup, out) > 0) continue;
    sk_node_close(node);
    sk_buffer_deinit(&warnings);
}

void sim_owner_recover(sim_owner *owner, sk_node_id id, bool is_rehearsal)
{
    sim_gateway *gateway = &owner->site.gateways[id];
    memory_backup backup = {.source = {read_backup}};
    sk_serial_disk disk;
    SK_ASSERT(!gateway->node);
    sk_serial_disk_init(&disk, sim_disk_face(gateway->disk));
    salvage(gateway, &disk, &backup.bytes);
    sim_disk_kill(gateway->disk);
    sim_disk_wipe(gateway->disk);
    sk_serial_disk_init(&disk, sim_disk_face(gateway->disk));
    sk_restore restore = {
        .file = &backup.source, .succeeds = true, .is_same_machine = true, .is_rehearsal = is_rehearsal};
    restore.mark = sk_prng_next(&owner->site.prng) | 1;
    (void)sk_put_u64(restore.cluster.bytes, restore.mark);
    int error = sk_restore_run(&restore);
    restore.disk = &disk;
    if (!error) error = sk_restore_run(&restore);
    SK_ASSERT(!error);
    sk_buffer_deinit(&backup.bytes);
}
