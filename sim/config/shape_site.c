// The workload `site`. Each run has a part of the site and a few kinds of fault, because one loss hides the next.
#include "sim/config/shapes.h"

#define PLACE(name) (1u << SIM_PLACE_##name)

static uint32_t one_of(sk_prng *prng, uint32_t a, uint32_t b, uint32_t c)
{
    return (const uint32_t[]){a, b, c}[sk_prng_below(prng, 3)];
}

static bool percent(sk_prng *prng, uint32_t chance)
{
    return sk_prng_chance(prng, chance, 100);
}

static void draw_parts(sim_swarm_site *site, sk_prng *prng)
{
    uint32_t density = one_of(prng, 25, 50, 90), places = 0;
    for (int i = 0; i < SIM_PLACES; i++) places |= (uint32_t)percent(prng, density) << i;
    if (!(places & (PLACE(SERIES) | PLACE(FAR_SERIES) | PLACE(FAR_STREAM) | PLACE(SUBSCRIBER_A))))
        places |= PLACE(STREAM);
    site->json = percent(prng, 50);
    if (!site->json) places &= ~PLACE(STAMPED_SERIES);
    places &= ~(PLACE(ALARMS) | PLACE(FAR_ALARMS) | PLACE(FAR_LIST));
    if (places & PLACE(SERIES) && percent(prng, 80)) places |= PLACE(ALARMS);
    if (places & PLACE(FAR_SERIES) && percent(prng, 80)) places |= PLACE(FAR_ALARMS);
    if (!(places & PLACE(FAR_SERIES))) places &= ~PLACE(FAR_RECEIVER);
    if (!(places & PLACE(ALARMS) && places & PLACE(SUBSCRIBER_A))) places &= ~PLACE(PAGER);
    if (!(places & PLACE(FAR_ALARMS) && places & PLACE(SUBSCRIBER_A))) places &= ~PLACE(FAR_PAGER);
    if (places & PLACE(LIST)) places |= PLACE(FAR_LIST);
    site->places = places;
    site->edge_topics = percent(prng, 60);
    site->wills = site->edge_topics && places & PLACE(SUBSCRIBER_A) && percent(prng, 50);
    site->uplink = places & PLACE(STREAM) && percent(prng, 50);
    site->retention = percent(prng, 50);
    site->program = percent(prng, density);
    site->fills = percent(prng, density / 2);
    site->fills_far = percent(prng, density / 3);
    site->long_range = percent(prng, 4);
    site->padding = one_of(prng, 0, 0, 150);
}

// A space has room for all that stays in it. What passes through it, a trimmed stream or an absent subscriber's backlog,
// may not fit. The queues' quarter does hold what all sensors have unacknowledged, and what they send until a node
// notices that it is cut off: a slower subscriber would lose to that bound as an absent one does.
static void draw_memory(sim_swarm *swarm, sk_prng *prng)
{
    sim_swarm_site *site = &swarm->site;
    uint32_t stream = site->padding ? 192 << 10 : 64 << 10, rest = one_of(prng, 48 << 10, 64 << 10, 128 << 10);
    if (site->places & (PLACE(SUBSCRIBER_A) | PLACE(SUBSCRIBER_B) | PLACE(GROUP)))
        rest = site->padding ? 256 << 10 : 128 << 10;
    swarm->space_memory_max = rest + (site->places & PLACE(STREAM) && !site->uplink ? stream : 0);
    site->far_memory_max = (64 << 10) + (site->places & PLACE(FAR_STREAM) ? stream : 0);
    site->edge_memory_max = 512 << 10;
}

// Nothing is full in the later scenes.
static void draw_scene(sim_swarm *swarm, sk_prng *prng)
{
    sim_swarm_site *site = &swarm->site;
    enum sim_scene scene = (enum sim_scene)sk_prng_between(prng, SIM_SCENE_STUCK_DISK, SIM_SCENE_BACKLOG);
    if (!percent(prng, 12) || swarm->node_count < 3 || swarm->preset.failure != SIM_FAILURE_DRAWN) return;
    site->scene = scene;
    site->places |= PLACE(SUBSCRIBER_A);
    if (scene == SIM_SCENE_STUCK_DISK) return;
    bool absent = scene == SIM_SCENE_ABSENT_NODE;
    *site = (sim_swarm_site){.on = true,
                             .scene = scene,
                             .places = PLACE(SUBSCRIBER_A) | (absent ? PLACE(STREAM) : 0),
                             .edge_topics = scene != SIM_SCENE_BACKLOG,
                             .far_memory_max = site->far_memory_max,
                             .edge_memory_max = absent ? 32 << 10 : site->edge_memory_max};
    swarm->space_memory_max = scene == SIM_SCENE_FLOOD ? 32 << 10 : 2 << 20;
}

// None of them destroys what only one disk has, which a crdt space does not promise to survive.
static void draw_faults(sim_swarm *swarm, sk_prng *prng)
{
    static const struct {
        enum sim_fault fault;
        uint32_t chance;
    } rows[] = {
        {SIM_FAULT_NET_ISOLATE, 70},
        {SIM_FAULT_NET_LEADER, 30},
        {SIM_FAULT_NET_ONE_WAY, 10},
        {SIM_FAULT_NET_BRIDGE, 10},
        {SIM_FAULT_NET_RESET, 15},
        {SIM_FAULT_NET_BY_KIND, 10},
        {SIM_FAULT_NET_CLOG, 10},
        {SIM_FAULT_NET_BANDWIDTH, 10},
        {SIM_FAULT_NET_DELAY, 15},
        {SIM_FAULT_NET_LOSS, 10},
        {SIM_FAULT_KILL, 35},
        {SIM_FAULT_KILL_LEADER, 35},
        {SIM_FAULT_POWER, 35},
        {SIM_FAULT_POWER_ALL, 15},
        {SIM_FAULT_STOP_CLEAN, 15},
        {SIM_FAULT_PAUSE, 15},
        {SIM_FAULT_CLOCK_BOOT_ZERO, 50},
        {SIM_FAULT_CLOCK_WALL_1970, 25},
        {SIM_FAULT_CLOCK_WALL_JUMP, 25},
        {SIM_FAULT_CLOCK_WALL_FAR, 25},
        {SIM_FAULT_OPERATOR_REPLACE, 35},
        {SIM_FAULT_DISK_STALL, 10},
        {SIM_FAULT_DISK_FULL, 10},
        {SIM_FAULT_DISK_SLOW, 10},
    };
    uint32_t density = one_of(prng, 40, 100, 100);
    enum sim_scene scene = swarm->site.scene;
    for (int i = 0; i < SIM_FAULT_END; i++) swarm->fault[i] = false;
    for (size_t i = 0; i < sizeof rows / sizeof *rows && !scene; i++) {
        bool drawn = percent(prng, rows[i].chance * density / 100);
        bool needs_peers = sim_fault_domain_of(rows[i].fault) == SIM_DOMAIN_NETWORK;
        swarm->fault[rows[i].fault] =
            drawn && sim_preset_allows(&swarm->preset, rows[i].fault) && (swarm->node_count > 1 || !needs_peers);
    }
    swarm->fault[SIM_FAULT_DISK_FULL] |= scene == SIM_SCENE_STUCK_DISK;
    swarm->fault[SIM_FAULT_KILL] |= scene == SIM_SCENE_ABSENT_NODE;
    swarm->fault[SIM_FAULT_NET_ISOLATE] |= scene == SIM_SCENE_FLOOD;
    swarm->phase_count = 2;
    swarm->phases[0] = (sim_swarm_phase){.length = 500 * SK_MS};
    swarm->phases[1] = (sim_swarm_phase){.length = sk_prng_between(prng, 6 * SK_S, 9 * SK_S), .storm = true};
    swarm->fault_mean = (scene ? 200 : one_of(prng, 500, 1000, 2000)) * SK_MS;
    swarm->fault_hold = one_of(prng, 500, 1500, 3000) * SK_MS;
    swarm->delay_mean = (swarm->fault[SIM_FAULT_NET_DELAY] ? one_of(prng, 1000, 5000, 20000) : 200) * SK_US;
    swarm->loss = swarm->fault[SIM_FAULT_NET_LOSS] ? one_of(prng, 1000, 10000, 50000) : 0;
    swarm->duplicate = swarm->replay = swarm->reorder = swarm->corrupt = swarm->tail = swarm->drift_ppm_max = 0;
    swarm->notice_max = one_of(prng, 1, 50, 500) * SK_MS;
    swarm->redial_max = 100 * SK_MS;
    swarm->disaster = SIM_DISASTER_NONE;
    swarm->idle = 0;
    swarm->outage = 10 * SK_MS;
}

// Short timeouts, so that a node is cut off within a storm; and few snapshots of whole spaces, which cost the most.
static void draw_nodes(sim_swarm *swarm, sk_prng *prng)
{
    swarm->request_timeout = (swarm->site.scene ? 300 : one_of(prng, 300, 500, 500)) * SK_MS;
    swarm->timing.heartbeat_active = 50 * SK_MS;
    swarm->timing.heartbeat_idle = 100 * SK_MS;
    swarm->timing.election_min = 200 * SK_MS;
    swarm->timing.election_max = 400 * SK_MS;
    if (swarm->lease.length) swarm->lease.length = swarm->timing.election_min;
    swarm->seat_timeout = 200 * SK_MS;
    swarm->limits.log_entries_max = one_of(prng, 100, 300, 1000);
    swarm->limits.log_bytes_max = one_of(prng, 20000, 100000, 1 << 20);
    swarm->limits.window_bytes_max =
        swarm->site.scene == SIM_SCENE_STUCK_DISK ? 2000 : one_of(prng, 8000, 65536, 1 << 20);
    swarm->limits.message_bytes_max = one_of(prng, 1000, 4096, 65536);
    swarm->limits.inflight_bytes_max = 8 * swarm->limits.message_bytes_max;
    swarm->limits.pending_max = one_of(prng, 16, 1024, 1024);
    swarm->origin_pending_max = one_of(prng, 16, 1024, 1024);
    swarm->snapshot_inflight_max = one_of(prng, 4000, 65536, 65536);
    swarm->segment_size = 65536;
    swarm->wal_size_max = 8 * swarm->segment_size;
    swarm->mqtt = (sim_swarm_mqtt){.on = true, .early = true, .window = 16, .save_interval = 300 * SK_MS};
    swarm->mqtt.id_range = (uint16_t)one_of(prng, 16, 32768, 32768);
    swarm->mqtt.think = one_of(prng, 300, 400, 600) * SK_MS;
    swarm->mqtt.progress_interval = one_of(prng, 100, 100, 500) * SK_MS;
    swarm->client_count = swarm->pipeline_max = swarm->keys = 1;
    swarm->value_size_max = 16;
    swarm->think_mean = SK_S;
    swarm->client_timeout = swarm->request_timeout + 100 * SK_MS;
}

// Series may take three quarters of a space before their device is stopped, so the rest must hold all else that stays.
static void draw_rogue(sim_swarm *swarm, sk_prng *prng)
{
    sim_swarm_site *site = &swarm->site;
    bool keeps_stream = site->places & PLACE(STREAM) && !site->uplink;
    if (site->scene) return;
    if (site->places & (PLACE(SUBSCRIBER_A) | PLACE(SUBSCRIBER_B)) && percent(prng, 40)) site->rogue = SIM_ROGUE_FLOODS;
    else if (!keeps_stream && percent(prng, 40)) site->rogue = SIM_ROGUE_SERIES;
    else site->rogue = percent(prng, 60) ? SIM_ROGUE_RETAINS : SIM_ROGUE_CRASHES;
    if (site->rogue == SIM_ROGUE_SERIES) swarm->space_memory_max = 320 << 10;
    // A flood can block such a link for the whole storm, so the queues must hold all readings of that time.
    bool has_poor_links =
        swarm->delay_mean * 50 > swarm->request_timeout || (swarm->hostile_frames && swarm->loss >= 50000);
    if (site->rogue == SIM_ROGUE_FLOODS && has_poor_links) swarm->space_memory_max *= 3;
}

void sim_shape_site(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    bool alone = percent(&prng, 6);
    if (!given->nodes) swarm->node_count = alone ? 1 : 3;
    swarm->site.on = true;
    draw_parts(&swarm->site, &prng);
    draw_memory(swarm, &prng);
    draw_scene(swarm, &prng);
    draw_faults(swarm, &prng);
    draw_nodes(swarm, &prng);
    swarm->site.has_operator = !swarm->site.scene && percent(&prng, 50);
    swarm->site.has_people = !swarm->site.scene && percent(&prng, 30);
    if (swarm->site.has_people) swarm->site.far_memory_max += 32 << 10;
    swarm->site.has_probes = !swarm->site.scene && percent(&prng, 30);
    draw_rogue(swarm, &prng);
}

// The site's machines and their faults, but for minutes, since a room is slow. Its probes have no clocks to judge ours by.
void sim_shape_site_room(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    if (!given->nodes) swarm->node_count = percent(&prng, 30) ? 1 : 3;
    draw_faults(swarm, &prng);
    draw_nodes(swarm, &prng);
    swarm->fault[SIM_FAULT_CLOCK_WALL_1970] = swarm->fault[SIM_FAULT_CLOCK_WALL_JUMP] = false;
    swarm->fault[SIM_FAULT_CLOCK_WALL_FAR] = false;
    swarm->mqtt = (sim_swarm_mqtt){0};
    swarm->space_memory_max = 0;
    swarm->phases[1].length = 240 * SK_S;
    swarm->fault_mean = 30 * SK_S;
    swarm->think_mean = 5 * SK_S;
}
