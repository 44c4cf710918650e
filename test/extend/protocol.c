// A new protocol. It passes everything on to the default one, so it is correct; with ABORTS it aborts when opened.
#include "base/assert.h"
#include "protocol/protocol.h"

#define ABORTS 0
#define INNER  sk_protocol_find(SK_PROTOCOL_DEFAULT)

static sk_replica *open_replica(const sk_setup *setup)
{
    SK_ASSERT(!ABORTS);
    return INNER->open(setup);
}

static void close_replica(sk_replica *replica)
{
    INNER->close(replica);
}

static void recover(sk_replica *replica, const sk_record *record)
{
    INNER->recover(replica, record);
}

static void start(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out)
{
    INNER->start(replica, now, damaged, out);
}

static void step(sk_replica *replica, const sk_event *event, sk_effects *out)
{
    INNER->step(replica, event, out);
}

static sk_ns deadline(const sk_replica *replica)
{
    return INNER->deadline(replica);
}

static uint64_t fingerprint(const sk_replica *replica)
{
    return INNER->fingerprint(replica);
}

static sk_status status(const sk_replica *replica)
{
    return INNER->status(replica);
}

static sk_peer_status peer_status(const sk_replica *replica, sk_node_id peer)
{
    return INNER->peer_status(replica, peer);
}

static void seats(const sk_replica *replica, sk_buffer *out)
{
    INNER->seats(replica, out);
}

static void configuration(const sk_replica *replica, sk_configuration *out)
{
    INNER->configuration(replica, out);
}

static void check(const sk_replica *replica)
{
    INNER->check(replica);
}

static sk_replica_detail detail(const sk_replica *replica)
{
    return INNER->detail(replica);
}

const sk_protocol sk_zzrelay = {
    .name = "zzrelay",
    .number = 15,
    .promise = "as the default protocol",
    .refuses = {.group_durability = SK_MUST_SYNC, .no_durability = SK_MUST_KEEP_VOTES},
    .open = open_replica,
    .close = close_replica,
    .recover = recover,
    .start = start,
    .step = step,
    .deadline = deadline,
    .fingerprint = fingerprint,
    .status = status,
    .peer_status = peer_status,
    .seats = seats,
    .configuration = configuration,
    .check = check,
    .detail = detail,
};
