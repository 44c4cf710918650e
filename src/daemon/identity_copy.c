#include "daemon/identity_copy.h"

#include "base/error.h"
#include "store/wal_format.h"

static const char copy_name[] = "identity.copy";

static bool same_node(const sk_identity *a, const sk_identity *b)
{
    return a->node == b->node && !memcmp(a->cluster.bytes, b->cluster.bytes, SK_CLUSTER_ID_SIZE);
}

static bool wrote_segment(sk_disk *disk, const sk_identity *identity, const char *name)
{
    uint64_t number = sk_wal_segment_number(name);
    if (!number) return false;
    sk_disk_request open = {.op = SK_DISK_OPEN};
    sk_wal_file_name(open.name, "wal", number, strchr(name, '.'));
    if (sk_disk_run(disk, &open) < 0) return false;
    uint8_t bytes[SK_WAL_HEADER_SIZE];
    sk_disk_request read = {.op = SK_DISK_READ, .file = open.file, .into = bytes, .into_size = sizeof bytes};
    sk_wal_segment_header header;
    bool whole = sk_disk_run(disk, &read) == sizeof bytes && !sk_wal_segment_header_get(bytes, identity, &header);
    (void)sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_CLOSE, .file = open.file});
    return whole && header.node == identity->node;
}

static bool wrote_log(sk_disk *disk, const sk_identity *identity)
{
    sk_buffer names = {0};
    (void)sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_LIST, .name = "wal", .listing = &names});
    bool found = false;
    for (size_t at = 0; !found && at < names.size; at += strlen((char *)names.data + at) + 1)
        found = wrote_segment(disk, identity, (char *)names.data + at);
    sk_buffer_deinit(&names);
    return found;
}

void sk_identity_copy_repair(sk_disk *disk, sk_log_sink *sink)
{
    sk_identity original, copy;
    int error = sk_identity_read(disk, "identity", &original);
    if ((error && error != SK_ENOENT && error != SK_ECORRUPT) || sk_identity_read(disk, copy_name, &copy)) return;
    if (!error && (same_node(&original, &copy) || wrote_log(disk, &original))) return;
    if (!wrote_log(disk, &copy)) return;
    sk_log(sink, SK_LOG_ERROR,
           "msg=\"the identity file is replaced by its copy: this directory counts as new\" error=\"%s\"",
           sk_error_text(error ? error : SK_EFOREIGN));
    (void)sk_identity_write(disk, "identity", &copy); // if that fails, the start reports the original's error
}

void sk_identity_copy_keep(sk_disk *disk, const sk_identity *identity, sk_log_sink *sink)
{
    if (!identity->mark && wrote_log(disk, identity))
        sk_log(sink, SK_LOG_WARN,
               "msg=\"this directory counts as new: it is a copy, or 'identity' or 'boot' was damaged\"");
    sk_identity copy;
    int error = sk_identity_read(disk, copy_name, &copy);
    bool whole = !error && same_node(identity, &copy);
    if (whole && copy.level == identity->level) return;
    if (!whole && error != SK_ENOENT)
        sk_log(sink, SK_LOG_WARN, "msg=\"the copy of the identity file is damaged: writing it again\"");
    sk_identity_copy_write(disk, identity);
}

void sk_identity_copy_write(sk_disk *disk, const sk_identity *identity)
{
    (void)sk_identity_write(disk, copy_name, identity); // tried again at the next start
}
