#include "connectors/bridge/relay.h"

#include <inttypes.h>
#include <stdio.h>

#include "connectors/bridge/cross.h"
#include "connectors/bridge/ends.h"
#include "connectors/bridge/notes.h"
#include "connectors/bridge/retry.h"

enum { LOCAL = SK_BRIDGE_LOCAL, REMOTE = SK_BRIDGE_REMOTE };
enum { WINDOW_MAX = 1024, HASTY_FAILURES = 12 };

static void init_relay(sk_bridging *job, const sk_relay_setup *setup)
{
    *job = (sk_bridging){.bridge = setup->bridge,
                         .connector = setup->connector,
                         .endpoints = {setup->local, {.credentials = setup->far}},
                         .node_endpoint = setup->node};
    sk_remote_init(&job->node);
    sk_relay_usual_id(setup->bridge, SK_BRIDGE_LOCAL, job->ids[LOCAL]);
    sk_relay_usual_id(setup->bridge, SK_BRIDGE_REMOTE, job->ids[REMOTE]);
}

// How many messages the cluster may have under way to us, and so we to the other broker. Before version 5 a broker does
// not say how many it takes, and Mosquitto acknowledges and drops those of QoS 2 that are too many.
static uint16_t window_of(const sk_bridging *job)
{
    if (job->suspect.plan == SK_SUSPECT_ALONE) return 1;
    if (job->suspect.plan == SK_SUSPECT_TRIAL) return (uint16_t)(job->suspect.distance + 1);
    bool says = job->bridge->version == SK_MQTT_5;
    unsigned long window = job->bridge->window ? job->bridge->window : says ? WINDOW_MAX : SK_BRIDGE_WINDOW;
    if (window > WINDOW_MAX) window = WINDOW_MAX;
    return window < job->ends[REMOTE].receive_max ? (uint16_t)window : job->ends[REMOTE].receive_max;
}

static enum sk_relay_ending attempt(sk_bridging *job)
{
    enum sk_relay_ending ending = SK_RELAY_FAILED;
    if (sk_relay_open_local(job, window_of(job))) {
        ending = sk_relay_cross(job);
        if (ending >= SK_RELAY_REPLANS) sk_mqtt_remote_leave(&job->ends[REMOTE], sk_client_now() + SK_S);
        else sk_relay_tell(job, LOCAL, "0");
        // Also after a failure: an acknowledgement that stayed here would bring its message again.
        sk_mqtt_remote_leave(&job->ends[LOCAL], sk_client_now() + SK_S);
        sk_mqtt_remote_deinit(&job->ends[LOCAL]);
        sk_relay_store_heard(job);
    }
    sk_mqtt_remote_deinit(&job->ends[REMOTE]);
    return ending;
}

static void tell_trouble(sk_bridging *job, bool is_unreached)
{
    if (is_unreached) sk_connector_cannot_reach(job->connector, "%s", job->problem);
    else sk_connector_fails(job->connector, "%s", job->problem);
    if (!job->connector && strcmp(job->told, job->problem) != 0) sk_relay_log(job, "trying again: %s", job->problem);
    memcpy(job->told, job->problem, sizeof job->told);
}

_Noreturn void sk_relay_run(const sk_relay_setup *setup)
{
    const sk_bridge *bridge = setup->bridge;
    sk_bridging job;
    init_relay(&job, setup);
    bool begun = false;
    for (unsigned long pause_s = 0;;) {
        begun = begun || sk_relay_begin_session(&job);
        bool is_open = begun && sk_relay_open_far(&job, false);
        enum sk_relay_ending ending = is_open ? attempt(&job) : SK_RELAY_FAILED;
        if (ending == SK_RELAY_RETRIES) sk_relay_retry(&job);
        if (ending >= SK_RELAY_REPLANS) continue;
        tell_trouble(&job, begun && !is_open && !job.ends[REMOTE].reason);
        // The search for a bad message takes several connections, and all others wait for it.
        if (ending == SK_RELAY_BROKE || (is_open && job.suspect.failures && job.suspect.failures < HASTY_FAILURES))
            pause_s = 0;
        pause_s = pause_s == 0                        ? bridge->pause_s
                  : 2 * pause_s < bridge->pause_max_s ? 2 * pause_s
                                                      : bridge->pause_max_s;
        poll(NULL, 0, pause_s > 0 ? (int)pause_s * 1000 : 1000);
    }
}

// With an id of its own, or the other broker would throw the running bridge out.
bool sk_relay_probe(const sk_relay_setup *setup)
{
    sk_bridging job;
    init_relay(&job, setup);
    size_t size = strlen(job.ids[REMOTE]);
    (void)snprintf(job.ids[REMOTE] + size, SK_RELAY_ID_SIZE - size, ".test%04" PRIx64, sk_client_now() & 0xffff);
    if (!sk_relay_open_far(&job, true))
        return sk_connector_refuse(setup->connector, "%s (the test has the client id %s)", job.problem,
                                   job.ids[REMOTE]);
    sk_mqtt_remote *end = &job.ends[REMOTE];
    char limits[128] = "";
    if (setup->bridge->version == SK_MQTT_5)
        (void)snprintf(limits, sizeof limits, ": QoS up to %u, %u messages at once, of %" PRIu32 " bytes, %s retained",
                       end->qos_max, end->receive_max, end->packet_size_max, end->retains ? "also" : "none");
    sk_mqtt_remote_leave(end, sk_client_now() + SK_S);
    sk_mqtt_remote_deinit(end);
    return sk_connector_answer(setup->connector, "%s port %s accepts the connection%s", job.endpoints[REMOTE].host,
                               job.endpoints[REMOTE].port, limits);
}
