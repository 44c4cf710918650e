#include "connectors/address/rival.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "connectors/address/tenure.h"

enum { UNSERVED, CLIENT, MQTT }; // indexes into `sockets`
enum { DISCARD_PORT = 9 };

static const sk_ns reply_patience = 600 * SK_MS; // A host on Wi-Fi may doze for some beacons.
static const sk_ns dial_patience = 1500 * SK_MS; // It covers one lost segment.
static const sk_ns gone_after = 10 * SK_S;       // The rival's own failover takes less.
static const sk_ns aside_for = 15 * SK_S;        // The other site first waits for `gone_after`.
static const sk_ns comeback_within = 600 * SK_S; // The rival's restart takes less.
static const sk_ns aside_pause = 600 * SK_S;     // It follows a step aside after which no rival took the address.

static bool is_within(sk_ns at, sk_ns span, sk_ns now)
{
    return at && now < at + span;
}

static void hang_up(sk_rival_watch *watch)
{
    for (size_t i = 0; watch->has_dialled && i < SK_RIVAL_DIALS; i++) {
        if (watch->sockets[i] >= 0) close(watch->sockets[i]);
    }
    watch->has_dialled = false;
}

static int dial(const sk_floating *address, uint16_t port)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = four.sin_port};
    memcpy(&four.sin_addr, address->bytes, sizeof four.sin_addr);
    memcpy(&six.sin6_addr, address->bytes, sizeof six.sin6_addr);
    int fd = port ? socket(address->family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0) : -1;
    if (fd < 0) return -1;
    int result = setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, address->device, (socklen_t)strlen(address->device));
    if (!result)
        result = address->family == AF_INET ? connect(fd, (const struct sockaddr *)&four, sizeof four)
                                            : connect(fd, (const struct sockaddr *)&six, sizeof six);
    if (!result || errno == EINPROGRESS) return fd;
    close(fd);
    return -1;
}

// A firewall may hide the successor's client port. Only a site that knows of one takes any broker for it.
static void dial_all(sk_rival_watch *watch, const sk_floating *address)
{
    hang_up(watch);
    watch->sockets[UNSERVED] = dial(address, DISCARD_PORT);
    watch->sockets[CLIENT] = dial(address, watch->client_port);
    watch->sockets[MQTT] = watch->site_is_replaced ? dial(address, watch->mqtt_port) : -1;
    watch->has_dialled = true;
}

static bool is_connected(int fd)
{
    struct pollfd item = {.fd = fd, .events = POLLOUT};
    return poll(&item, 1, 0) > 0 && item.revents == POLLOUT;
}

static bool is_accepted(const sk_rival_watch *watch)
{
    return watch->has_dialled && (is_connected(watch->sockets[CLIENT]) || is_connected(watch->sockets[MQTT])) &&
           !is_connected(watch->sockets[UNSERVED]);
}

enum sk_rival_verdict sk_rival_look(sk_rival_watch *watch, sk_stranger_watch *stranger, const sk_floating *address,
                                    sk_ns now)
{
    if (watch->site_has_held && !watch->site_is_replaced) return SK_RIVAL_NONE; // R2
    if (!watch->began_at) {
        watch->began_at = now;
        watch->dial_at = now + SK_FLOATING_LINGER;
    }
    bool is_listening = now < watch->began_at + reply_patience;
    if (is_listening) stranger->ask_at = now; // Broadcasts get lost.
    bool is_answered = sk_stranger_look(stranger, address, now) > 0;
    if (is_accepted(watch)) {
        watch->accepted_at = now;
        hang_up(watch);
    }
    if (is_answered && now >= watch->dial_at) {
        dial_all(watch, address);
        watch->dial_at = now + dial_patience;
    }
    if (is_answered && is_within(watch->accepted_at, gone_after, now)) return SK_RIVAL_FOUND;
    bool is_dialling = is_answered && now < watch->began_at + SK_FLOATING_LINGER + dial_patience;
    bool is_aside = watch->site_is_replaced && is_within(watch->stepped_aside_at, aside_for, now);
    return is_listening || is_dialling || is_aside ? SK_RIVAL_UNSURE : SK_RIVAL_NONE;
}

bool sk_rival_step_aside(sk_rival_watch *watch, const sk_stranger_watch *stranger, sk_ns now)
{
    bool is_back = stranger->heard_at && is_within(watch->accepted_at, comeback_within, now);
    bool was_in_vain = watch->accepted_at < watch->stepped_aside_at;
    if (!is_within(stranger->probed_at, gone_after, now) || !(watch->site_is_replaced || is_back)) return false;
    if (was_in_vain && is_within(watch->stepped_aside_at, aside_pause, now)) return false;
    watch->stepped_aside_at = now;
    watch->site_has_held = false;
    return true;
}

void sk_rival_stop_looking(sk_rival_watch *watch)
{
    hang_up(watch);
    watch->began_at = 0;
}
