#include "connectors/address/stranger.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/ethernet.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { PACKETS_MAX = 256, PACKET_SIZE = 128, ARP_SIZE = 28, NEIGHBOUR_HEAD = 24, MARK_AT = NEIGHBOUR_HEAD + 8 };

// A stranger counts as gone when it has left three questions unanswered.
static const sk_ns ask_pause = 10 * SK_S, remembered = 35 * SK_S;
static const sk_ns pace_slack = 2 * SK_S;

static const uint8_t arp_head[] = {0, ARPHRD_ETHER, ETHERTYPE_IP >> 8, ETHERTYPE_IP & 0xff, ETH_ALEN, 4};
// A nonce option (RFC 3971), which tells our solicitations from those of clients.
static const uint8_t probe_mark[] = {14, 1, 's', 'k', 'e', 'i', 'n', 0};

// Linux answers for an address on each of its interfaces that is in the same network.
static bool is_own(const uint8_t *hardware)
{
    struct ifaddrs *all;
    if (getifaddrs(&all)) return true;
    bool found = false;
    for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next) {
        if (!one->ifa_addr || one->ifa_addr->sa_family != AF_PACKET) continue;
        found = !memcmp((const uint8_t *)one->ifa_addr + offsetof(struct sockaddr_ll, sll_addr), hardware, ETH_ALEN);
    }
    freeifaddrs(all);
    return found;
}

// ---- Asking ----

// A probe, whose sender has no address, so that no neighbour's cache changes.
static int ask_by_arp(int fd, const sk_floating *address, const uint8_t *own)
{
    uint8_t packet[ARP_SIZE] = {[7] = ARPOP_REQUEST};
    memcpy(packet, arp_head, sizeof arp_head);
    memcpy(packet + 8, own, ETH_ALEN);
    memcpy(packet + 24, address->bytes, 4);
    struct sockaddr_ll to = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(ETHERTYPE_ARP),
                             .sll_ifindex = (int)if_nametoindex(address->device),
                             .sll_halen = ETH_ALEN};
    memset(to.sll_addr, 0xff, ETH_ALEN);
    return sendto(fd, packet, sizeof packet, 0, (const struct sockaddr *)&to, sizeof to) < 0 ? -1 : 0;
}

// To the address's solicited-node group. The kernel adds the checksum.
static int ask_by_solicitation(int fd, const sk_floating *address, const uint8_t *own)
{
    uint8_t packet[MARK_AT + sizeof probe_mark] = {ND_NEIGHBOR_SOLICIT, [NEIGHBOUR_HEAD] = ND_OPT_SOURCE_LINKADDR, 1};
    memcpy(packet + 8, address->bytes, 16);
    memcpy(packet + NEIGHBOUR_HEAD + 2, own, ETH_ALEN);
    memcpy(packet + MARK_AT, probe_mark, sizeof probe_mark);
    struct sockaddr_in6 to = {.sin6_family = AF_INET6,
                              .sin6_addr.s6_addr = {0xff, 2, [11] = 1, 0xff},
                              .sin6_scope_id = if_nametoindex(address->device)};
    memcpy(to.sin6_addr.s6_addr + 13, address->bytes + 13, 3);
    return sendto(fd, packet, sizeof packet, 0, (const struct sockaddr *)&to, sizeof to) < 0 ? -1 : 0;
}

// Only Ethernet and its likes have neighbours to ask.
static int ask(int fd, const sk_floating *address)
{
    struct ifreq device = {0};
    memcpy(device.ifr_name, address->device, IF_NAMESIZE);
    if (ioctl(fd, SIOCGIFHWADDR, &device)) return -1;
    if (device.ifr_hwaddr.sa_family != ARPHRD_ETHER) return 0;
    return (address->family == AF_INET ? ask_by_arp : ask_by_solicitation)(fd, address,
                                                                           (const uint8_t *)device.ifr_hwaddr.sa_data);
}

// ---- Listening ----

// The hardware address that the packet gives for the address; NULL: it gives none.
static const uint8_t *claimant_in(const sk_floating *address, const uint8_t *packet, size_t size)
{
    if (address->family == AF_INET) {
        bool claims =
            size >= ARP_SIZE && !memcmp(packet, arp_head, sizeof arp_head) && !memcmp(packet + 14, address->bytes, 4);
        return claims ? packet + 8 : NULL;
    }
    if (size < NEIGHBOUR_HEAD || packet[0] != ND_NEIGHBOR_ADVERT || memcmp(packet + 8, address->bytes, 16) != 0)
        return NULL;
    for (size_t at = NEIGHBOUR_HEAD; at + 8 <= size && packet[at + 1]; at += 8 * (size_t)packet[at + 1]) {
        if (packet[at] == ND_OPT_TARGET_LINKADDR) return packet + at + 2;
    }
    return NULL;
}

// The hardware address of the sender, if the packet is a probe for the address; else NULL.
static const uint8_t *prober_in(const sk_floating *address, const uint8_t *packet, size_t size)
{
    if (address->family == AF_INET) {
        bool probes = size >= ARP_SIZE && !memcmp(packet, arp_head, sizeof arp_head) &&
                      !memcmp(packet + 14, (const uint8_t[4]){0}, 4) && !memcmp(packet + 24, address->bytes, 4);
        return probes ? packet + 8 : NULL;
    }
    bool probes = size == MARK_AT + sizeof probe_mark && packet[0] == ND_NEIGHBOR_SOLICIT &&
                  !memcmp(packet + 8, address->bytes, 16) && !memcmp(packet + MARK_AT, probe_mark, sizeof probe_mark);
    return probes ? packet + NEIGHBOUR_HEAD + 2 : NULL;
}

// Release 0.5.0 does not mark its solicitations.
static const uint8_t *asker_in(const sk_floating *address, const uint8_t *packet, size_t size)
{
    bool solicits = address->family == AF_INET6 && size == MARK_AT && packet[0] == ND_NEIGHBOR_SOLICIT &&
                    !memcmp(packet + 8, address->bytes, 16);
    return solicits ? packet + NEIGHBOUR_HEAD + 2 : prober_in(address, packet, size);
}

static void note_pace(sk_stranger_watch *watch, const uint8_t *asker, sk_ns now)
{
    if (!asker || memcmp(asker, watch->hardware, ETH_ALEN) != 0) return;
    sk_ns due_at = watch->asked_at + ask_pause;
    if (watch->asked_at && now > due_at - pace_slack && now < due_at + pace_slack) watch->in_step_at = now;
    watch->asked_at = now;
}

static bool set_up(int fd, const sk_floating *address)
{
    struct sockaddr_ll link = {.sll_family = AF_PACKET,
                               .sll_protocol = htons(ETHERTYPE_ARP),
                               .sll_ifindex = (int)if_nametoindex(address->device)};
    if (address->family == AF_INET) return !bind(fd, (const struct sockaddr *)&link, sizeof link);
    const int hops = 255, no = 0;
    return !setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, address->device, (socklen_t)strlen(address->device)) &&
           !setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops) &&
           !setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, &no, sizeof no);
}

static bool open_watch(sk_stranger_watch *watch, const sk_floating *address)
{
    const int flags = SOCK_CLOEXEC | SOCK_NONBLOCK;
    watch->socket = address->family == AF_INET ? socket(AF_PACKET, SOCK_DGRAM | flags, 0)
                                               : socket(AF_INET6, SOCK_RAW | flags, IPPROTO_ICMPV6);
    watch->is_open = watch->socket >= 0;
    if (watch->is_open && set_up(watch->socket, address)) return true;
    int error = errno;
    sk_stranger_close(watch);
    errno = error;
    return false;
}

int sk_stranger_look(sk_stranger_watch *watch, const sk_floating *address, sk_ns now)
{
    if (!watch->is_open && !open_watch(watch, address)) return -1;
    uint8_t packet[PACKET_SIZE];
    ssize_t size;
    for (int i = 0; i < PACKETS_MAX && (size = recv(watch->socket, packet, sizeof packet, 0)) >= 0; i++) {
        const uint8_t *prober = prober_in(address, packet, (size_t)size);
        if (prober && !is_own(prober)) watch->probed_at = now;
        note_pace(watch, asker_in(address, packet, (size_t)size), now);
        const uint8_t *hardware = claimant_in(address, packet, (size_t)size);
        if (!hardware || is_own(hardware)) continue;
        memcpy(watch->hardware, hardware, ETH_ALEN);
        watch->heard_at = now;
    }
    if (now >= watch->ask_at) {
        if (ask(watch->socket, address)) return -1;
        watch->ask_at = now + ask_pause;
    }
    return watch->heard_at && now < watch->heard_at + remembered;
}

bool sk_stranger_is_site(const sk_stranger_watch *watch, sk_ns now)
{
    return watch->in_step_at && now < watch->in_step_at + remembered;
}

void sk_stranger_close(sk_stranger_watch *watch)
{
    if (watch->is_open) close(watch->socket);
    *watch = (sk_stranger_watch){0};
}
