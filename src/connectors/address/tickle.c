#include "connectors/address/tickle.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

// Segments get lost on radio, and a client may not have heard yet where the address is.
enum { ROUNDS = 5, SEGMENTS_A_CALL = 2048, HEADER_SIZE = 20 };

typedef union host {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
} host;

static host host_at(const sk_floating *address, const uint8_t *bytes, unsigned interface)
{
    host made = {.six = {.sin6_family = AF_INET6, .sin6_scope_id = interface}};
    if (address->family == AF_INET) made = (host){.four = {.sin_family = AF_INET}};
    if (address->family == AF_INET) memcpy(&made.four.sin_addr, bytes, sizeof made.four.sin_addr);
    else memcpy(&made.six.sin6_addr, bytes, sizeof made.six.sin6_addr);
    return made;
}

static uint32_t sum_of(const uint8_t *bytes, size_t size)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < size; i += 2) sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
    return sum;
}

static void send_tickle(int fd, const sk_floating *address, unsigned interface, const sk_client_connection *connection)
{
    enum { CHECKSUM_AT = 16 };
    uint8_t header[HEADER_SIZE] = {[12] = HEADER_SIZE / 4 << 4, [13] = TH_ACK, [14] = 4}; // The window is 1,024.
    memcpy(header, connection->own_port, 2);
    memcpy(header + 2, connection->client_port, 2);
    // The pseudo-headers of IPv4 and IPv6 have the same sum, but for the addresses.
    size_t size = address->family == AF_INET ? 4 : 16;
    uint32_t sum = sum_of(address->bytes, size) + sum_of(connection->client, size) + IPPROTO_TCP + HEADER_SIZE +
                   sum_of(header, sizeof header);
    while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
    header[CHECKSUM_AT] = (uint8_t)(~sum >> 8);
    header[CHECKSUM_AT + 1] = (uint8_t)~sum;
    host client = host_at(address, connection->client, interface);
    (void)sendto(fd, header, sizeof header, 0, &client.any, sizeof client); // The next round repeats one that fails.
}

static int open_sender(const sk_floating *address, unsigned interface)
{
    const int room = SEGMENTS_A_CALL * 1024; // Segments count against it while the kernel looks for their neighbours.
    host own = host_at(address, address->bytes, interface);
    int fd = socket(address->family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_TCP);
    if (fd < 0) return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room))
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    if (!bind(fd, &own.any, sizeof own)) return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

int sk_tickle(sk_tickling *tickling, const sk_floating *address, const sk_connections *list)
{
    if (tickling->parts_done == ROUNDS * SK_CONNECTION_PARTS) return 0;
    unsigned interface = if_nametoindex(address->device);
    int fd = open_sender(address, interface);
    if (fd < 0) return -1;
    size_t sent = 0;
    do {
        const sk_buffer *part = &list->parts[tickling->parts_done++ % SK_CONNECTION_PARTS];
        for (size_t at = 0; at < part->size; at += sizeof(sk_client_connection), sent++)
            send_tickle(fd, address, interface, (const sk_client_connection *)(part->data + at));
    } while (tickling->parts_done % SK_CONNECTION_PARTS && sent < SEGMENTS_A_CALL);
    close(fd);
    return 1;
}
