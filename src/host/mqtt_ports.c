#include "host/mqtt_ports.h"

#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "host/state.h"
#include "net/socket.h"
#include "site/broker/node/mqtt.h"

enum { ACCEPT_BURST = 64 }; // they can wait here, and need not in the kernel's short queue

typedef struct mqtt_port {
    sk_client_port port;
    sk_port_config config;
    uint16_t number; // that it is bound to
    bool removed;    // it lives on until its handles and connections are closed
    bool stays;      // these two are for the change that is being made
    bool paused;
} mqtt_port;

// What one wanted port needs, before anything changes.
typedef struct plan {
    mqtt_port *existing;
    sk_tls *tls;
    int fd;
} plan;

// NULL behind the last. The client port is the first of the list.
static mqtt_port *next_port(sk_host *host, const mqtt_port *after)
{
    sk_list *at = after ? after->port.link.next : host->clients.link.next;
    return at == &host->ports ? NULL : SK_CONTAINER(at, mqtt_port, port.link);
}

static void free_port(mqtt_port *one)
{
    sk_list_remove(&one->port.link);
    sk_tls_close(one->port.tls);
    sk_free(one);
}

void sk_mqtt_ports_free(sk_host *host)
{
    while (host->listening && next_port(host, NULL)) free_port(next_port(host, NULL));
}

// ---- Preparing ----

static void begin_change(sk_host *host)
{
    for (mqtt_port *one = next_port(host, NULL), *next; one; one = next) {
        next = next_port(host, one);
        one->stays = one->paused = false;
        if (one->removed && !one->port.listener.handles && sk_list_empty(&one->port.connections)) free_port(one);
    }
}

static mqtt_port *claim_existing(sk_host *host, const sk_address *address)
{
    for (mqtt_port *one = next_port(host, NULL); one; one = next_port(host, one)) {
        const sk_address *own = &one->config.address;
        if (one->removed || one->stays || own->port != address->port || strcmp(own->host, address->host) != 0) continue;
        one->stays = true;
        return one;
    }
    return NULL;
}

static int prepare(sk_host *host, const sk_port_config *config, plan *step, uint16_t *number, char *problem,
                   size_t problem_size)
{
    sk_tls_problem why;
    if (sk_security_port_has_tls(&host->security, config) &&
        !sk_security_load_port(&host->security, config, &step->tls, &why)) {
        snprintf(problem, problem_size, "mqtt-listeners: %s", why.text);
        return SK_EINVAL;
    }
    *number = step->existing ? step->existing->number : config->address.port;
    if (step->existing) return 0;
    // A port that moves from one address of the machine to all of them would be in its own way.
    for (mqtt_port *one = next_port(host, NULL); one; one = next_port(host, one)) {
        if (one->removed || one->stays || one->paused || one->number != *number) continue;
        sk_listener_suspend(&one->port.listener);
        one->paused = true;
    }
    step->fd = sk_socket_listen(config->address.host, number, problem, problem_size);
    return step->fd < 0 ? step->fd : 0;
}

// The kernel's refusal would blame another process.
static void explain_twin(const sk_port_config *wanted, size_t count, size_t failed, char *problem, size_t problem_size)
{
    const sk_address *own = &wanted[failed].address;
    for (size_t i = 0; own->port && i < count; i++) {
        const sk_address *other = &wanted[i].address;
        if (i == failed || other->port != own->port || strcmp(other->host, own->host) != 0) continue;
        snprintf(problem, problem_size, "mqtt-listeners: two listeners have port %u; each needs its own", own->port);
    }
}

static void give_up(sk_host *host, const plan *steps, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        sk_tls_close(steps[i].tls);
        if (steps[i].fd >= 0) close(steps[i].fd);
    }
    for (mqtt_port *one = next_port(host, NULL); one; one = next_port(host, one)) {
        if (one->paused && !sk_listener_resume(&one->port.listener))
            sk_log(host->sink, SK_LOG_ERROR, "msg=\"another process has taken a listener's port\" port=%u",
                   one->number);
    }
}

// ---- Changing ----

static bool admit_alike(const sk_port_config *a, const sk_port_config *b)
{
    return a->tls == b->tls && a->websocket == b->websocket && a->proxy == b->proxy &&
           a->login_required == b->login_required && !strcmp(a->anonymous, b->anonymous) &&
           !*a->authorities == !*b->authorities && a->certificate_is_login == b->certificate_is_login &&
           !strcmp(a->users, b->users) && !strcmp(a->origins, b->origins);
}

static void update(mqtt_port *one, const sk_port_config *config, sk_tls *tls)
{
    if (!admit_alike(&one->config, config)) sk_client_port_cut_all(&one->port, "its listener's rules have changed");
    one->config = *config;
    if (!one->port.tls) one->port.tls = tls;
    else if (tls) sk_tls_replace(one->port.tls, tls);
}

void sk_mqtt_ports_hold(sk_host *host, bool holds)
{
    host->holds_mqtt = holds;
}

static bool is_held(void *owner)
{
    const sk_client_port *port = owner;
    return port->host->holds_mqtt;
}

static void add(sk_host *host, const sk_port_config *config, const plan *step, uint16_t number)
{
    mqtt_port *one = sk_alloc(sizeof *one);
    *one = (mqtt_port){.config = *config, .number = number, .stays = true};
    sk_client_port_open(&one->port, host, &sk_mqtt_dialect, step->fd);
    one->port.config = &one->config;
    one->port.tls = step->tls;
    one->port.listener.burst = ACCEPT_BURST;
    one->port.listener.is_busy = is_held;
    if (host->running) sk_client_port_start(&one->port);
}

int sk_mqtt_ports_set(sk_host *host, const sk_port_config *wanted, size_t count, uint16_t *numbers, char *problem,
                      size_t problem_size)
{
    SK_ASSERT(host->listening && count <= SK_MQTT_PORTS_MAX);
    plan steps[SK_MQTT_PORTS_MAX];
    begin_change(host);
    for (size_t i = 0; i < count; i++)
        steps[i] = (plan){.existing = claim_existing(host, &wanted[i].address), .fd = -1};
    for (size_t i = 0; i < count; i++) {
        int error = prepare(host, &wanted[i], &steps[i], &numbers[i], problem, problem_size);
        if (!error) continue;
        explain_twin(wanted, count, i, problem, problem_size);
        give_up(host, steps, count);
        return error;
    }
    for (size_t i = 0; i < count; i++) {
        if (steps[i].existing) update(steps[i].existing, &wanted[i], steps[i].tls);
        else add(host, &wanted[i], &steps[i], numbers[i]);
    }
    for (mqtt_port *one = next_port(host, NULL); one; one = next_port(host, one)) {
        if (one->stays || one->removed) continue;
        one->removed = true;
        sk_client_port_close(&one->port);
        sk_log(host->sink, SK_LOG_INFO, "msg=\"MQTT listener closed\" port=%u", one->number);
    }
    return 0;
}
