#include "node/backup/restore.h"

#include <inttypes.h>
#include "node/backup/restored_history.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/engine/snapshot_job.h"
#include "node/users/users.h"
#include "redis/keyspace/feed.h"
#include "redis/keyspace/image.h"

enum { CHUNK_BYTES = 64 * 1024 };

typedef struct restore_job {
    sk_restore *order;
    sk_backup_reader reader;
    sk_identity identity;
    sk_catalogue catalogue;
    sk_buffer first; // the CLUSTER record
    sk_slice users;  // as the file `spaces` has them
    sk_buffer amended_users;
    uint64_t id_min; // of the next space
    bool found_only;
} restore_job;

// The space that is being read.
typedef struct restored_space {
    sk_snapshot_info info;
    sk_buffer head;
    bool has_history_max;
    sk_machine *machine;
    sk_restored_history history;
    bool has_flash; // the machine has that one's
} restored_space;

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

// Any other restore is a clone, which has nothing to do with the sites before it.
static void renew_past(sk_catalogue *catalogue, sk_restore *order)
{
    order->has_succeeded = order->succeeds && !order->is_rehearsal && catalogue->level >= SK_LEVEL_6;
    if (order->has_succeeded) {
        sk_ancestor parent = {order->old_cluster, order->old_members.founding, order->fork};
        sk_ancestry_succeed(&catalogue->past.ancestry, &parent, order->successions_known);
        sk_past_add_formers(&catalogue->past, &order->old_members, order->fork.survivor);
    } else {
        catalogue->past = (sk_past){0};
    }
    order->fork = (sk_site_fork){.survivor = order->is_same_machine ? order->node : 0};
}

static int read_cluster(restore_job *job)
{
    sk_restore *order = job->order;
    if (!sk_backup_next(&job->reader)) return SK_ECORRUPT;
    sk_buffer_set(&job->first, sk_buffer_slice(&job->reader.bytes));
    sk_reader fields = sk_reader_make(sk_buffer_slice(&job->first));
    sk_slice cluster = sk_read_bytes(&fields, SK_CLUSTER_ID_SIZE);
    order->node = sk_read_u32(&fields);
    order->taken_ms = sk_read_u64(&fields);
    sk_slice catalogue = sk_read_sized(&fields);
    sk_member_table members;
    if (!sk_member_table_read(&members, &fields) || fields.bad) return SK_ECORRUPT;
    job->users = sk_read_bytes(&fields, sk_reader_left(&fields));
    if (!sk_member_table_find(&members, order->node) || sk_catalogue_decode(&job->catalogue, catalogue))
        return SK_ECORRUPT;
    order->old_members = members;
    order->level = job->catalogue.level;
    order->epoch = job->catalogue.past.ancestry.successions + 1;
    memcpy(order->old_cluster.bytes, cluster.data, cluster.size);
    job->identity =
        (sk_identity){.cluster = order->cluster, .node = order->node, .mark = order->mark, .founder_count = 1};
    if (job->catalogue.level > SK_LEVEL_FIRST) job->identity.level = job->catalogue.level;
    job->identity.founders[0].id = order->node;
    renew_members(&job->catalogue, &members, &job->identity);
    job->catalogue.members.list[0].nonce = // see sk_machine_tag
        order->is_same_machine ? sk_member_table_find(&members, order->node)->nonce : order->mark;
    renew_past(&job->catalogue, order);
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

// The file `spaces` and the system space each have the users, and either may be the newer.
static void amend_users(restore_job *job, sk_machine *system)
{
    sk_slice newest = {0};
    sk_catalogue_machine_find(system, sk_slice_text(SK_USERS_KEY), &newest);
    if (sk_user_table_version(job->users) > sk_user_table_version(newest)) newest = job->users;
    sk_user_table table;
    sk_user_table_init(&table);
    if (!sk_user_table_read(&table, newest) && job->order->amend_users(job->order, &table, system)) {
        table.version++;
        sk_user_table_write(&table, &job->amended_users);
        job->users = sk_buffer_slice(&job->amended_users);
        sk_catalogue_machine_put(system, sk_slice_text(SK_USERS_KEY), job->users);
    }
    sk_user_table_deinit(&table);
}

static void list_backup_connectors(const sk_machine *system, sk_buffer *out)
{
    sk_slice all[SK_CONNECTORS_MAX];
    sk_buffer_clear(out);
    for (size_t i = 0, count = sk_connectors_get(sk_catalogue_machine_keyspace(system), all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "kind"), sk_slice_text("backup"))) sk_write_sized(out, all[i]);
    }
}

// ---- A space ----

static int skip_image(sk_backup_reader *reader)
{
    while (sk_backup_next(reader)) {
        if (reader->kind != SK_BACKUP_IMAGE) return 0;
    }
    return SK_ECORRUPT;
}

// Reads on to the record behind the image.
static int load_image(restore_job *job, restored_space *space)
{
    const sk_machine_ops *ops = space->machine->ops;
    sk_machine_restore *restore = ops->restore_open(space->machine);
    if (space->has_flash && space->has_history_max) sk_keyspace_restore_spill(restore, &space->history.spill);
    int error = 0;
    for (bool first = true; !error; first = false) {
        if (!sk_backup_next(&job->reader)) error = SK_ECORRUPT;
        if (error || job->reader.kind != SK_BACKUP_IMAGE) break;
        sk_slice piece = sk_buffer_slice(&job->reader.bytes);
        job->order->has_stubs |= first && sk_keyspace_image_has_stubs(piece);
        error = ops->restore_add(restore, piece);
        if (!error) error = space->history.error;
    }
    if (error) ops->restore_abort(restore);
    else error = ops->restore_finish(restore);
    return error ? error : sk_restored_history_finish(&space->history);
}

static void on_written(void *context, int error, const sk_snapshot_info *info)
{
    *(int *)context = error;
}

static int write_snapshot(restore_job *job, const restored_space *space)
{
    int result = 1; // until the writer has finished
    sk_machine *machine = space->machine;
    sk_snapshot_writer *writer =
        sk_snapshot_write(&job->order->disk->disk, &job->identity, &space->info, on_written, &result);
    sk_snapshot_writer_add(writer, sk_buffer_slice(&space->head));
    sk_machine_image *image = machine->ops->image_open(machine);
    if (space->has_flash) sk_keyspace_image_keep_stubs(image);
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

static int read_space(restore_job *job, restored_space *space)
{
    sk_snapshot_info *info = &space->info;
    sk_reader fields = sk_reader_make(sk_buffer_slice(&job->reader.bytes));
    uint64_t id = sk_read_varint(&fields);
    *info = (sk_snapshot_info){.space = (uint32_t)id};
    info->position = sk_read_varint(&fields);
    info->epoch = sk_read_varint(&fields);
    sk_buffer_set(&space->head, sk_read_bytes(&fields, sk_reader_left(&fields)));
    if (job->reader.kind != SK_BACKUP_SPACE || fields.bad || id < job->id_min || id > UINT32_MAX) return SK_ECORRUPT;
    if (!job->id_min && (id != SK_SPACE_SYSTEM || !info->position)) return SK_ECORRUPT;
    job->id_min = id + 1;
    sk_snapshot_head parsed;
    sk_snapshot_head_init(&parsed);
    int error = sk_snapshot_head_read(&parsed, sk_buffer_slice(&space->head), info);
    space->has_history_max = parsed.controls.history.max;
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

static void report_space(sk_buffer *report, const restored_space *space, const char *name, const sk_protocol *protocol,
                         uint64_t keys)
{
    sk_buffer_printf(report, "  %-16s %-7s %9" PRIu64 " keys", name, protocol->name, keys);
    if (!protocol->refuses.leader)
        sk_buffer_printf(report, ", term %" PRIu64 ", position %" PRIu64, space->info.epoch, space->info.position);
    if (protocol->restore_note) sk_buffer_printf(report, "; %s", protocol->restore_note);
    sk_buffer_append_byte(report, '\n');
}

static int restore_space(restore_job *job, restored_space *space)
{
    sk_restore *order = job->order;
    uint64_t expected = job->id_min;
    int error = read_space(job, space);
    if (error) return error;
    uint32_t id = space->info.space;
    report_missing(job, expected, id);
    bool system = id == SK_SPACE_SYSTEM, created = id >= SK_SPACE_FIRST_ID;
    const sk_space_record *record = sk_catalogue_by_id(&job->catalogue, id);
    if (created && !sk_space_record_is_open(record)) return skip_image(&job->reader); // it has just been dropped
    const char *name = created ? record->name : system ? "system" : "default";
    bool wanted = !order->only || !strcmp(order->only, name);
    if (!wanted && !system) return skip_image(&job->reader);
    job->found_only |= wanted;
    const sk_protocol *protocol = sk_protocol_find(created ? record->protocol : SK_PROTOCOL_DEFAULT);
    if (!protocol) return SK_EVERSION;
    space->info.protocol = protocol->number;
    if (!system && protocol->kind == SK_KIND_KEYS && order->fork.count < SK_FORK_SPACES_MAX)
        order->fork.points[order->fork.count++] = (sk_fork_point){id, space->info.epoch, space->info.position};

    const sk_space_kind *kind = system ? &sk_space_kind_system : sk_space_kind_of(protocol);
    sk_machine *machine = space->machine = kind->open(order->node, created ? record->options : (sk_slice){0});
    sk_restored_history_init(&space->history, order->disk ? &order->disk->disk : NULL, id);
    space->has_flash = sk_keyspace_of(machine) && sk_protocol_trusts_leader(protocol);
    if (space->has_flash) SK_CONTAINER(machine, sk_keyspace, machine)->flash = &space->history.flash;
    error = load_image(job, space);
    if (!error && system) sk_catalogue_machine_set(machine, &job->catalogue);
    if (!error && system && order->is_rehearsal) sk_catalogue_machine_remove_connectors(machine);
    if (!error && system && order->backup_connectors) list_backup_connectors(machine, order->backup_connectors);
    if (!error && system && order->passes_over) sk_catalogue_machine_forget_backups(machine);
    if (!error && system && order->amend_users) amend_users(job, machine);
    if (!error && !system && order->amend) order->amend(order, machine);
    if (!error && !system) skip_feed(job, machine);
    if (!error && order->disk && space->info.position) error = write_snapshot(job, space);
    if (!error && order->report && (!order->is_brief || protocol->restore_note))
        report_space(order->report, space, name, protocol, kind->facts(machine).keys);
    machine->ops->close(machine);
    sk_restored_history_deinit(&space->history);
    return error;
}

int sk_restore_run(sk_restore *restore)
{
    restore_job job = {.order = restore, .reader.source = restore->file};
    sk_catalogue_init(&job.catalogue);
    int error = read_cluster(&job);
    while (!error && job.reader.kind != SK_BACKUP_END) {
        restored_space space = {0};
        error = restore_space(&job, &space);
        sk_buffer_deinit(&space.head);
    }
    if (!error) report_missing(&job, job.id_min, UINT64_MAX);
    if (!error && !job.found_only) error = job.id_min ? SK_ENOENT : SK_ECORRUPT;
    if (!error && restore->disk) error = write_cluster(&job);
    sk_catalogue_deinit(&job.catalogue);
    sk_buffer_deinit(&job.first);
    sk_buffer_deinit(&job.amended_users);
    sk_backup_reader_deinit(&job.reader);
    return error;
}
