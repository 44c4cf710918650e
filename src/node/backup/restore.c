#include "node/backup/restore.h"

#include <inttypes.h>
#include "node/catalogue/catalogue_machine.h"
#include "node/engine/snapshot_job.h"
#include "redis/keyspace/feed.h"
#include "wire/backup.h"

enum { CHUNK_BYTES = 64 * 1024 };

typedef struct restore_job {
    sk_restore *order;
    sk_backup_reader reader;
    sk_identity identity;
    sk_catalogue catalogue;
    sk_slice users;  // as the file `spaces` has them
    uint64_t id_min; // of the next space
    bool found_only;
} restore_job;

// ---- The cluster ----

static void mark_removed(sk_member_table *table, const sk_member_table *old, sk_node_id self)
{
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        if (id != self && (sk_member_table_find(old, id) || sk_member_table_is_removed(old, id)))
            table->removed[id / 8] |= (uint8_t)(1u << id % 8);
    }
}

static void renew_members(sk_catalogue *catalogue, const sk_member_table *old, const sk_identity *identity)
{
    const sk_seat *seat = sk_catalogue_seat(catalogue, identity->node);
    uint32_t times = seat ? seat->times + 1 : 1;
    sk_member_table table;
    sk_member_table_of_founders(&table, identity);
    table.version = table.roles_version = 1;
    mark_removed(&table, old, identity->node);
    mark_removed(&table, &catalogue->members, identity->node);
    sk_catalogue_forget_members(catalogue);
    catalogue->members = table;
    catalogue->seats[catalogue->seat_count++] = (sk_seat){identity->node, identity->mark, times};
    catalogue->version++;
}

static int read_cluster(restore_job *job)
{
    sk_restore *order = job->order;
    if (!sk_backup_next(&job->reader)) return SK_ECORRUPT;
    sk_reader fields = sk_reader_make(job->reader.bytes);
    sk_slice cluster = sk_read_bytes(&fields, SK_CLUSTER_ID_SIZE);
    order->node = sk_read_u32(&fields);
    order->taken_ms = sk_read_u64(&fields);
    sk_slice catalogue = sk_read_sized(&fields);
    sk_member_table members;
    if (!sk_member_table_read(&members, &fields) || fields.bad) return SK_ECORRUPT;
    job->users = sk_read_bytes(&fields, sk_reader_left(&fields));
    if (!sk_member_table_find(&members, order->node) || sk_catalogue_decode(&job->catalogue, catalogue))
        return SK_ECORRUPT;
    memcpy(order->old_cluster.bytes, cluster.data, cluster.size);
    job->identity =
        (sk_identity){.cluster = order->cluster, .node = order->node, .mark = order->mark, .founder_count = 1};
    if (job->catalogue.level > SK_LEVEL_FIRST) job->identity.level = job->catalogue.level;
    job->identity.founders[0].id = order->node;
    renew_members(&job->catalogue, &members, &job->identity);
    return sk_backup_next(&job->reader) ? 0 : SK_ECORRUPT;
}

static int write_cluster(restore_job *job)
{
    sk_disk *disk = &job->order->disk->disk;
    sk_catalogue_cache cache;
    int error = sk_catalogue_cache_load(&cache, disk, &job->identity);
    if (!error) {
        sk_catalogue_cache_learn(&cache, &job->catalogue);
        if (job->users.size) sk_catalogue_cache_set_users(&cache, job->users);
        sk_catalogue_cache_write(&cache, 0);
        sk_serial_disk_drain(job->order->disk);
        error = cache.error;
    }
    sk_catalogue_cache_deinit(&cache);
    return error ? error : sk_identity_found(disk, &job->identity);
}

// ---- A space ----

// Reads on to the record behind the image. Without a machine it only skips.
static int load_image(sk_backup_reader *reader, sk_machine *machine)
{
    sk_machine_restore *restore = machine ? machine->ops->restore_open(machine) : NULL;
    int error = 0;
    while (!error) {
        if (!sk_backup_next(reader)) error = SK_ECORRUPT;
        else if (reader->kind != SK_BACKUP_IMAGE) break;
        else if (machine) error = machine->ops->restore_add(restore, reader->bytes);
    }
    if (machine && error) machine->ops->restore_abort(restore);
    return machine && !error ? machine->ops->restore_finish(restore) : error;
}

static void on_written(void *context, int error, const sk_snapshot_info *info)
{
    *(int *)context = error;
}

static int write_snapshot(restore_job *job, const sk_snapshot_info *info, sk_slice head, sk_machine *machine)
{
    int result = 1; // until the writer has finished
    sk_snapshot_writer *writer = sk_snapshot_write(&job->order->disk->disk, &job->identity, info, on_written, &result);
    sk_snapshot_writer_add(writer, head);
    sk_machine_image *image = machine->ops->image_open(machine);
    sk_buffer chunk = {0};
    while (result > 0) {
        sk_buffer_clear(&chunk);
        bool more = machine->ops->image_next(image, &chunk, CHUNK_BYTES);
        if (chunk.size) sk_snapshot_writer_add(writer, sk_buffer_slice(&chunk));
        if (!more) sk_snapshot_writer_finish(writer);
        sk_serial_disk_drain(job->order->disk);
    }
    sk_buffer_deinit(&chunk);
    machine->ops->image_close(image);
    return result;
}

static int read_space(restore_job *job, sk_snapshot_info *info, sk_slice *head)
{
    sk_reader fields = sk_reader_make(job->reader.bytes);
    uint64_t id = sk_read_varint(&fields);
    *info = (sk_snapshot_info){.space = (uint32_t)id};
    info->position = sk_read_varint(&fields);
    info->epoch = sk_read_varint(&fields);
    *head = sk_read_bytes(&fields, sk_reader_left(&fields));
    if (job->reader.kind != SK_BACKUP_SPACE || fields.bad || id < job->id_min || id > UINT32_MAX) return SK_ECORRUPT;
    if (!job->id_min && (id != SK_SPACE_SYSTEM || !info->position)) return SK_ECORRUPT;
    job->id_min = id + 1;
    sk_snapshot_head parsed;
    sk_snapshot_head_init(&parsed);
    int error = sk_snapshot_head_read(&parsed, *head, info);
    sk_snapshot_head_deinit(&parsed);
    return error;
}

// The spaces with ids from `from` to before `to` are not in the file.
static void report_missing(const restore_job *job, uint64_t from, uint64_t to)
{
    for (size_t i = 0; job->order->report && i < job->catalogue.count; i++) {
        const sk_space_record *record = &job->catalogue.records[i];
        if (record->id >= from && record->id < to && sk_space_record_is_open(record))
            sk_buffer_printf(job->order->report, "  %-16s is NOT in this backup, and comes back empty\n", record->name);
    }
}

// Each restore skips another distance, since one backup may be restored twice. Ids stay exact as doubles.
static void skip_feed(const restore_job *job, sk_machine *machine)
{
    uint64_t distance = ((uint64_t)1 << 40) + sk_get_u64(job->order->cluster.bytes) % ((uint64_t)1 << 44);
    if (sk_keyspace_of(machine)) sk_feed_skip(SK_CONTAINER(machine, sk_keyspace, machine), distance);
}

static int restore_space(restore_job *job)
{
    sk_restore *order = job->order;
    sk_snapshot_info info;
    sk_slice head;
    uint64_t expected = job->id_min;
    int error = read_space(job, &info, &head);
    if (error) return error;
    report_missing(job, expected, info.space);
    bool system = info.space == SK_SPACE_SYSTEM, created = info.space >= SK_SPACE_FIRST_ID;
    const sk_space_record *record = sk_catalogue_by_id(&job->catalogue, info.space);
    if (created && !sk_space_record_is_open(record)) return load_image(&job->reader, NULL); // it has just been dropped
    const char *name = created ? record->name : system ? "system" : "default";
    bool wanted = !order->only || !strcmp(order->only, name);
    if (!wanted && !system) return load_image(&job->reader, NULL);
    job->found_only |= wanted;
    const sk_protocol *protocol = sk_protocol_find(created ? record->protocol : SK_PROTOCOL_DEFAULT);
    if (!protocol) return SK_EVERSION;
    info.protocol = protocol->number;

    const sk_space_kind *kind = system ? &sk_space_kind_system : sk_space_kind_of(protocol);
    sk_machine *machine = kind->open(order->node, created ? record->options : (sk_slice){0});
    error = load_image(&job->reader, machine);
    if (!error && system) sk_catalogue_machine_set(machine, &job->catalogue);
    if (!error && !system) skip_feed(job, machine);
    if (!error && order->disk && info.position) error = write_snapshot(job, &info, head, machine);
    if (!error && order->report) {
        sk_buffer_printf(order->report, "  %-16s %-7s %9" PRIu64 " keys", name, protocol->name,
                         (uint64_t)kind->facts(machine).keys);
        if (!protocol->refuses.leader)
            sk_buffer_printf(order->report, ", term %" PRIu64 ", position %" PRIu64, info.epoch, info.position);
        if (protocol->restore_note) sk_buffer_printf(order->report, "; %s", protocol->restore_note);
        sk_buffer_append_byte(order->report, '\n');
    }
    machine->ops->close(machine);
    return error;
}

int sk_restore_run(sk_restore *restore)
{
    restore_job job = {.order = restore, .reader.rest = restore->file};
    sk_catalogue_init(&job.catalogue);
    int error = read_cluster(&job);
    while (!error && job.reader.kind != SK_BACKUP_END) error = restore_space(&job);
    if (!error) report_missing(&job, job.id_min, UINT64_MAX);
    if (!error && !job.found_only) error = job.id_min ? SK_ENOENT : SK_ECORRUPT;
    if (!error && restore->disk) error = write_cluster(&job);
    sk_catalogue_deinit(&job.catalogue);
    return error;
}
