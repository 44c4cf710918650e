#include "tools/playground/links.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "net/socket.h"
#include "base/assert.h"

// Bytes on their way in one direction: read from one side, not yet taken by the other.
typedef struct relay_direction {
    uint8_t bytes[SK_LINKS_PIECE];
    size_t begin, end;
} relay_direction;

typedef struct relay_connection {
    bool used;
    size_t pair;
    int sides[2];            // caller and callee; -1: closed, or not connected yet
    bool connecting;         // the second one is on its way
    relay_direction ways[2]; // ways[i] comes from sides[i]
} relay_connection;

typedef struct pair {
    uint32_t from, to; // numbers of nodes
    int listener;
    uint16_t port, to_port;
} pair;

typedef struct cut_order {
    uint32_t mask, heard;
} cut_order;

struct sk_links {
    pthread_t thread;
    int orders[2]; // each cut_order is answered by a byte; closing it stops the thread
    uint32_t cut, heard;
    size_t pair_count;
    pair pairs[SK_LINKS_PAIRS_MAX];
    relay_connection connections[SK_LINKS_CONNECTIONS_MAX];
};

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

// ---- Connections ----

static bool is_cut(const sk_links *links, size_t index)
{
    const pair *of = &links->pairs[index];
    return links->cut >> (of->from - 1) & 1 || links->cut >> (of->to - 1) & 1;
}

// Whether what this side sends passes a cut.
static bool is_heard(const sk_links *links, const relay_connection *link, size_t side)
{
    const pair *of = &links->pairs[link->pair];
    return (side ? of->to : of->from) == links->heard && !link->connecting && link->sides[!side] >= 0 &&
           !link->ways[side].end;
}

static void end_side(relay_connection *link, size_t side)
{
    if (link->sides[side] < 0) return;
    close(link->sides[side]);
    link->sides[side] = -1;
}

static void end(relay_connection *link)
{
    end_side(link, 0);
    end_side(link, 1);
    link->used = false;
}

// This side is gone. The other learns it now, or when the cut is healed.
static void lost(sk_links *links, relay_connection *link, size_t side)
{
    end_side(link, side);
    if (!is_cut(links, link->pair) || link->sides[!side] < 0) end(link);
}

static void dial(sk_links *links, relay_connection *link)
{
    struct sockaddr_in to = loopback(links->pairs[link->pair].to_port);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int yes = 1;
    if (fd >= 0) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    link->sides[1] = fd;
    link->connecting = true;
    if (fd < 0 || (connect(fd, (struct sockaddr *)&to, sizeof to) != 0 && errno != EINPROGRESS)) end(link);
}

// Finds a slot, if necessary by closing the pair's oldest connection.
static relay_connection *free_place(sk_links *links, size_t index)
{
    relay_connection *oldest = NULL;
    size_t of_pair = 0;
    for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++) {
        relay_connection *link = &links->connections[i];
        of_pair += link->used && link->pair == index;
        if (link->used && link->pair == index && !oldest) oldest = link;
    }
    if (of_pair >= SK_LINKS_CONNECTIONS_MAX / SK_LINKS_PAIRS_MAX) end(oldest);
    for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++) {
        if (!links->connections[i].used) return &links->connections[i];
    }
    return NULL;
}

// Not called while the pair is cut: new connections then wait in the listener's queue.
static void accept_one(sk_links *links, size_t index)
{
    int fd = accept4(links->pairs[index].listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    relay_connection *link = fd < 0 ? NULL : free_place(links, index);
    if (!link) {
        if (fd >= 0) close(fd);
        return;
    }
    int yes = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    link->used = true;
    link->pair = index;
    link->sides[0] = fd;
    link->ways[0].begin = link->ways[0].end = link->ways[1].begin = link->ways[1].end = 0;
    dial(links, link);
}

// ---- Passing on ----

// 0, or -1 when the side is gone.
static int flush(relay_direction *way, int to)
{
    while (way->begin < way->end) {
        ssize_t sent = sk_socket_send(to, way->bytes + way->begin, way->end - way->begin);
        if (sent < 0) return sent == SK_EAGAIN ? 0 : -1;
        way->begin += (size_t)sent;
    }
    way->begin = way->end = 0;
    return 0;
}

static void pass_on(sk_links *links, relay_connection *link, size_t side)
{
    relay_direction *way = &link->ways[side];
    if (way->end) return; // the other side is slow
    ssize_t got = sk_socket_receive(link->sides[side], way->bytes, sizeof way->bytes);
    if (got == SK_EAGAIN) return;
    if (got <= 0) {
        lost(links, link, side);
        return;
    }
    way->end = (size_t)got;
    if (!link->connecting && flush(way, link->sides[!side])) lost(links, link, !side);
}

static void on_side(sk_links *links, relay_connection *link, size_t side, short events)
{
    bool cut = is_cut(links, link->pair);
    if (cut) {
        if (events & (POLLERR | POLLHUP | POLLRDHUP | POLLNVAL)) lost(links, link, side);
        else if (is_heard(links, link, side)) pass_on(links, link, side);
        return;
    }
    if (side == 1 && link->connecting && events) {
        int error = 0;
        socklen_t size = sizeof error;
        getsockopt(link->sides[1], SOL_SOCKET, SO_ERROR, &error, &size);
        if (error) {
            end(link);
            return;
        }
        link->connecting = false;
    }
    if (events & POLLOUT && flush(&link->ways[!side], link->sides[side])) {
        lost(links, link, side);
        return;
    }
    bool over = events & (POLLERR | POLLHUP);
    // Otherwise poll would spin until the other side reads.
    if (over && link->ways[side].end) lost(links, link, side);
    else if (over || events & POLLIN) pass_on(links, link, side);
}

static struct pollfd watch_side(const sk_links *links, const relay_connection *link, size_t side)
{
    if (!link->used || link->sides[side] < 0) return (struct pollfd){.fd = -1};
    if (is_cut(links, link->pair))
        return (struct pollfd){.fd = link->sides[side],
                               .events = is_heard(links, link, side) ? POLLRDHUP | POLLIN : POLLRDHUP};
    const relay_direction *from = &link->ways[side], *to = &link->ways[!side];
    bool connecting = side == 1 && link->connecting;
    return (struct pollfd){.fd = link->sides[side],
                           .events =
                               (short)((from->end || connecting ? 0 : POLLIN) | (to->end || connecting ? POLLOUT : 0))};
}

// ---- The thread ----

static void obey(sk_links *links, cut_order order)
{
    links->cut = order.mask;
    links->heard = order.heard;
    for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++) {
        relay_connection *link = &links->connections[i];
        if (link->used && !is_cut(links, link->pair) && (link->sides[0] < 0 || link->sides[1] < 0)) end(link);
    }
}

enum {
    FIRST_PAIR = 1,
    FIRST_SIDE = FIRST_PAIR + SK_LINKS_PAIRS_MAX,
    ITEMS = FIRST_SIDE + 2 * SK_LINKS_CONNECTIONS_MAX
};

static void gather(const sk_links *links, struct pollfd *items)
{
    items[0] = (struct pollfd){.fd = links->orders[0], .events = POLLIN};
    for (size_t i = 0; i < SK_LINKS_PAIRS_MAX; i++) {
        bool open = i < links->pair_count && !is_cut(links, i);
        items[FIRST_PAIR + i] = (struct pollfd){.fd = open ? links->pairs[i].listener : -1, .events = POLLIN};
    }
    for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++) {
        for (size_t side = 0; side < 2; side++) {
            items[FIRST_SIDE + 2 * i + side] = watch_side(links, &links->connections[i], side);
        }
    }
}

static void *work(void *argument)
{
    sk_links *links = argument;
    struct pollfd items[ITEMS];
    for (;;) {
        gather(links, items);
        if (poll(items, ITEMS, -1) < 0) continue;
        for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++) {
            for (size_t side = 0; side < 2; side++) {
                const struct pollfd *item = &items[FIRST_SIDE + 2 * i + side];
                relay_connection *link = &links->connections[i];
                if (item->fd >= 0 && item->revents && link->used && link->sides[side] == item->fd)
                    on_side(links, link, side, item->revents);
            }
        }
        for (size_t i = 0; i < links->pair_count; i++) {
            if (items[FIRST_PAIR + i].revents & POLLIN) accept_one(links, i);
        }
        if (!items[0].revents) continue;
        cut_order order;
        ssize_t got = read(links->orders[0], &order, sizeof order);
        if (got == 0) return NULL;
        if (got != (ssize_t)sizeof order) continue;
        obey(links, order);
        while (write(links->orders[0], "", 1) < 0 && errno == EINTR) continue;
    }
}

// ---- From the outside ----

static int listen_for(pair *at)
{
    struct sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    at->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (at->listener < 0 || bind(at->listener, (struct sockaddr *)&address, size) != 0 ||
        listen(at->listener, 16) != 0 || getsockname(at->listener, (struct sockaddr *)&address, &size) != 0)
        return -1;
    at->port = ntohs(address.sin_port);
    return 0;
}

static void release(sk_links *links)
{
    for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++) {
        if (links->connections[i].used) end(&links->connections[i]);
    }
    for (size_t i = 0; i < links->pair_count; i++) {
        if (links->pairs[i].listener >= 0) close(links->pairs[i].listener);
    }
    for (size_t i = 0; i < 2; i++) {
        if (links->orders[i] >= 0) close(links->orders[i]);
    }
    sk_free(links);
}

sk_links *sk_links_open(uint32_t count, const uint16_t *to)
{
    SK_ASSERT(count >= 1 && count <= SK_LINKS_NODES_MAX);
    sk_links *links = sk_alloc_zeroed(sizeof *links); // mostly buffers, whose pages stay untouched until used
    links->orders[0] = links->orders[1] = -1;
    for (size_t i = 0; i < SK_LINKS_CONNECTIONS_MAX; i++)
        links->connections[i].sides[0] = links->connections[i].sides[1] = -1;
    int error = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, links->orders);
    for (uint32_t i = 0; !error && i < count * count; i++) {
        if (i / count == i % count) continue;
        pair *at = &links->pairs[links->pair_count++];
        *at = (pair){.from = i / count + 1, .to = i % count + 1, .to_port = to[i % count]};
        error = listen_for(at);
    }
    if (!error) error = pthread_create(&links->thread, NULL, work, links);
    if (!error) return links;
    fprintf(stderr, "skein playground: cannot pass on the links between the nodes: %s\n",
            strerror(error < 0 ? errno : error));
    release(links);
    return NULL;
}

void sk_links_close(sk_links *links)
{
    if (!links) return;
    close(links->orders[1]);
    links->orders[1] = -1;
    pthread_join(links->thread, NULL);
    release(links);
}

uint16_t sk_links_port(const sk_links *links, uint32_t from, uint32_t to)
{
    for (size_t i = 0; i < links->pair_count; i++) {
        if (links->pairs[i].from == from && links->pairs[i].to == to) return links->pairs[i].port;
    }
    return 0;
}

void sk_links_cut(sk_links *links, uint32_t mask)
{
    sk_links_cut_but(links, mask, 0);
}

void sk_links_cut_but(sk_links *links, uint32_t mask, uint32_t heard)
{
    cut_order order = {mask, heard};
    while (write(links->orders[1], &order, sizeof order) < 0 && errno == EINTR) continue;
    while (read(links->orders[1], &(char){0}, 1) < 0 && errno == EINTR) continue;
}
