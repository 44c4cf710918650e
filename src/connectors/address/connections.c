#include "connectors/address/connections.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "wire/codec.h"

// The news travels with the claim's heartbeat, which must not be late on a slow link.
enum { NEWS_SIZE_ENOUGH = 16 * 1024, PARTS_REPEATED = 4 };
enum { PART_SIZE_MAX = SK_CONNECTIONS_IN_PART_MAX * sizeof(sk_client_connection) };

void sk_connections_add(sk_connections *list, const sk_client_connection *connection)
{
    const uint8_t *bytes = (const uint8_t *)connection;
    unsigned sum = 0;
    for (size_t i = 0; i < sizeof *connection; i++) sum += bytes[i];
    sk_buffer *part = &list->parts[sum % SK_CONNECTION_PARTS];
    if (part->size < PART_SIZE_MAX) sk_buffer_append(part, bytes, sizeof *connection);
}

void sk_connections_deinit(sk_connections *list)
{
    for (size_t i = 0; i < SK_CONNECTION_PARTS; i++) sk_buffer_deinit(&list->parts[i]);
}

// ---- Asking the kernel: sock_diag(7) ----

static void add_if_at(sk_connections *list, const sk_floating *address, const struct inet_diag_msg *socket)
{
    struct in6_addr own;
    memcpy(&own, socket->id.idiag_src, sizeof own);
    size_t size = address->family == AF_INET ? 4 : 16, skipped = 0;
    if (socket->idiag_family != address->family) {
        if (!IN6_IS_ADDR_V4MAPPED(&own)) return;
        skipped = sizeof own - size;
    }
    if (memcmp(own.s6_addr + skipped, address->bytes, size) != 0) return;
    sk_client_connection connection = {0};
    memcpy(connection.own_port, &socket->id.idiag_sport, sizeof connection.own_port);
    memcpy(connection.client_port, &socket->id.idiag_dport, sizeof connection.client_port);
    memcpy(connection.client, (const uint8_t *)socket->id.idiag_dst + skipped, size);
    sk_connections_add(list, &connection);
}

static int add_family(sk_connections *list, const sk_floating *address, int fd, uint8_t family)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        // After a FIN that may not have arrived, the client still counts on the connection.
        {.sdiag_family = family,
         .sdiag_protocol = IPPROTO_TCP,
         .idiag_states = 1 << TCP_ESTABLISHED | 1 << TCP_FIN_WAIT1}};
    if (send(fd, &request, sizeof request, 0) < 0) return -1;
    for (;;) {
        struct nlmsghdr answer[32768 / sizeof(struct nlmsghdr)];
        ssize_t size = recv(fd, answer, sizeof answer, 0);
        if (size < 0) return -1;
        for (struct nlmsghdr *one = answer; NLMSG_OK(one, size); one = NLMSG_NEXT(one, size)) {
            if (one->nlmsg_type == SOCK_DIAG_BY_FAMILY) {
                add_if_at(list, address, NLMSG_DATA(one));
                continue;
            }
            errno = -*(const int *)NLMSG_DATA(one); // NLMSG_DONE and NLMSG_ERROR both begin with the error code.
            return errno ? -1 : 0;
        }
    }
}

int sk_connections_list(sk_connections *list, const sk_floating *address)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd < 0) return -1;
    sk_connections now = {0};
    // A listener on all addresses has its IPv4 clients on sockets of IPv6.
    int result = add_family(&now, address, fd, AF_INET6);
    if (address->family == AF_INET) result = add_family(&now, address, fd, AF_INET);
    int error = errno;
    close(fd);
    for (size_t i = 0; i < SK_CONNECTION_PARTS && !result; i++) {
        if (sk_slice_equal(sk_buffer_slice(&now.parts[i]), sk_buffer_slice(&list->parts[i]))) continue;
        sk_buffer_set(&list->parts[i], sk_buffer_slice(&now.parts[i]));
        list->untold |= UINT64_C(1) << i;
    }
    sk_connections_deinit(&now);
    errno = error;
    return result;
}

// ---- Telling the standbys ----

void sk_connections_tell(sk_connections *list, sk_buffer *news)
{
    for (int i = 0; i < PARTS_REPEATED; i++) {
        if (list->parts[list->next_repeated].size) list->untold |= UINT64_C(1) << list->next_repeated;
        list->next_repeated = (list->next_repeated + 1) % SK_CONNECTION_PARTS;
    }
    while (list->untold && news->size < NEWS_SIZE_ENOUGH) {
        unsigned part = list->next_told;
        list->next_told = (part + 1) % SK_CONNECTION_PARTS;
        if (!(list->untold >> part & 1)) continue;
        list->untold &= ~(UINT64_C(1) << part);
        sk_write_u8(news, (uint8_t)part);
        sk_write_sized(news, sk_buffer_slice(&list->parts[part]));
    }
}

void sk_connections_hear(sk_connections *list, sk_slice news)
{
    for (sk_reader in = sk_reader_make(news); sk_reader_left(&in);) {
        uint8_t part = sk_read_u8(&in);
        sk_slice bytes = sk_read_sized(&in);
        if (in.bad || part >= SK_CONNECTION_PARTS) return;
        if (bytes.size > PART_SIZE_MAX || bytes.size % sizeof(sk_client_connection)) return;
        sk_buffer_set(&list->parts[part], bytes);
    }
}
