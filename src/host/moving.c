#include "host/moving.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/words.h"
#include "host/state.h"

void sk_moving_try(sk_host *host, sk_slice addresses)
{
    sk_peers *peers = &host->peers;
    peers->guess_count = 0;
    for (sk_slice one; peers->guess_count < SK_NODES_MAX && addresses.size && sk_text_next(&addresses, ',', &one);)
        peers->guess_count += sk_member_address_set(peers->guesses[peers->guess_count], one);
}

bool sk_moving_has_lost(const char *address)
{
    sk_socket_address numeric;
    if (!sk_address_numeric(address, 0, &numeric)) return false;
    int fd = socket(numeric.bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return false;
    bool is_lost = bind(fd, (const struct sockaddr *)&numeric.bytes, numeric.size) && errno == EADDRNOTAVAIL;
    close(fd);
    return is_lost;
}

static bool is_virtual(const sk_security *security, const char *address)
{
    const char *floating = (const char *)security->floating.data;
    for (size_t at = 0; at < security->floating.size; at += strlen(floating + at) + 1) {
        if (!strcmp(floating + at, address)) return true;
    }
    return false;
}

bool sk_moving_find_own(const sk_host *host, char out[SK_HOST_NAME_MAX])
{
    for (size_t i = 0; i < host->peers.count; i++) {
        const sk_link *link = host->peers.list[i].link;
        sk_socket_address local = {.size = sizeof local.bytes};
        char text[SK_ADDRESS_TEXT_MAX];
        sk_address own;
        if (!link || link->relayed || getsockname(link->stream.fd, (struct sockaddr *)&local.bytes, &local.size))
            continue;
        if (link->dialled && local.bytes.ss_family == AF_INET6) continue; // it may be a temporary one (RFC 8981)
        sk_address_format(&local, text);
        if (!sk_address_parse(text, &own) || sk_address_is_loopback(own.host) || sk_moving_has_lost(own.host) ||
            is_virtual(&host->security, own.host))
            continue;
        memcpy(out, own.host, SK_HOST_NAME_MAX);
        return true;
    }
    return false;
}

void sk_moving_announce(sk_host *host, const char *old, const char *next)
{
    for (size_t i = 0; i < SK_SECURITY_HOSTS; i++) {
        char *named = host->security.config.hosts[i];
        if (!strcmp(named, old)) (void)snprintf(named, SK_HOST_NAME_MAX, "%s", next);
    }
    for (size_t i = 0; i < host->peers.count; i++)
        sk_peers_cut(&host->peers, host->peers.list[i].id, "this machine has a new address");
    sk_host_input(host);
}
