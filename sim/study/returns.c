#include "sim/study/returns.h"

#include <stdio.h>
#include "base/alloc.h"
#include "server/command/command.h"
#include "sim/study/owner.h"

enum { READINGS_MAX = 256, TRIES = 8 };

static const sk_ns settling = 6 * SK_S;

// Sets of machines have a bit for each id.
typedef struct story {
    sim_owner owner;
    sk_node_id hero;      // whose card is put back, replaced or recovered
    uint32_t all, others; // with and without it
    uint32_t left, right; // the others in two halves, each of which is a majority with it
    uint32_t may_retire;
    uint32_t reading_count;
    bool is_acknowledged[READINGS_MAX];
    const char *problem;
} story;

static void require(story *run, bool condition, const char *problem)
{
    if (!condition && !run->problem) run->problem = problem;
}

static uint32_t draw(story *run, uint64_t below)
{
    return (uint32_t)sk_prng_below(&run->owner.site.prng, below);
}

static sk_node_id one_of(story *run, uint32_t machines)
{
    sk_node_id id = 0;
    while (!(machines >> id & 1)) id = 1 + draw(run, run->owner.site.count);
    return id;
}

static bool stand(const story *run, uint32_t machines, enum sk_standing standing)
{
    for (sk_node_id id = 1; id <= run->owner.site.count; id++) {
        if ((machines >> id & 1) && run->owner.site.gateways[id].node->members.standing != standing) return false;
    }
    return true;
}

static void switch_on(story *run, uint32_t machines)
{
    sim_owner_switch(&run->owner, machines, true);
    sim_owner_wait(&run->owner, settling);
}

static void switch_off(story *run, uint32_t machines)
{
    sim_owner_switch(&run->owner, machines, false);
}

// Some of them lose power a few times, often while they are still starting.
static void flicker(story *run, uint32_t machines)
{
    for (uint64_t left = draw(run, 4); left; left--) {
        switch_off(run, draw(run, 2) ? machines : machines & draw(run, run->all + 1));
        sim_owner_switch(&run->owner, machines, true);
        sim_owner_wait(&run->owner, draw(run, draw(run, 2) ? 20 * SK_MS : 2 * SK_S));
    }
    switch_on(run, machines);
}

// ---- Readings, each in a series of its own ----

static bool try_store(story *run, uint32_t machines)
{
    uint32_t number = run->reading_count++;
    sk_slice reply = sim_owner_ask(&run->owner, one_of(run, machines), "TS.ADD reading%u * 1", number);
    return run->is_acknowledged[number] = sk_text_begins(reply, sk_slice_text(":"));
}

static void store(story *run, uint32_t machines)
{
    int tries = 0;
    while (tries < TRIES && !try_store(run, machines)) tries++;
    require(run, tries < TRIES, "a sound majority stores nothing");
}

static void check_readings(story *run, uint32_t machines)
{
    sk_node_id id = one_of(run, machines);
    store(run, 1u << id);
    for (uint32_t number = 0; number < run->reading_count; number++) {
        if (!run->is_acknowledged[number]) continue;
        sk_slice reply = sim_owner_ask(&run->owner, id, "EXISTS reading%u", number);
        require(run, sk_text_begins(reply, sk_slice_text(":1")), "an acknowledged reading is lost");
    }
}

// ---- Cards ----

// The right half sees the hero go on after the image, but only the left half and the hero have the last reading.
static void image_returns(story *run, bool is_running)
{
    uint32_t hero = 1u << run->hero;
    if (!is_running) switch_off(run, hero);
    sim_disk *image = sim_owner_take_image(&run->owner, run->hero);
    switch_on(run, hero);
    for (int i = 0; is_running && i < 3; i++) {
        store(run, run->all);
        sim_owner_wait(&run->owner, settling);
    }
    switch_off(run, run->right);
    store(run, run->left);
    switch_off(run, run->all);
    sim_owner_put_back(&run->owner, run->hero, image);
    run->may_retire = hero;
    flicker(run, hero | run->right);
    (void)try_store(run, run->right);
    switch_on(run, run->all);
    check_readings(run, hero);
    sim_owner_wait(&run->owner, 3 * settling);
    switch_off(run, run->left); // so the hero's vote is needed again
    check_readings(run, run->right);
}

static void cold_image(story *run)
{
    image_returns(run, false);
}

static void running_image(story *run)
{
    image_returns(run, true);
}

static void replaced_card(story *run)
{
    uint32_t hero = 1u << run->hero;
    switch_off(run, hero);
    sim_disk *old = sim_owner_take_image(&run->owner, run->hero);
    flicker(run, run->others);
    require(run, sim_owner_replace(&run->owner, run->hero, one_of(run, run->others)), "no machine can join");
    switch_on(run, hero);
    store(run, hero);
    flicker(run, run->all);
    require(run, !run->owner.retired, "the new card has retired");
    switch_off(run, hero);
    sim_disk *fresh = sim_owner_take_image(&run->owner, run->hero);
    sim_owner_put_back(&run->owner, run->hero, old);
    flicker(run, run->all);
    sim_owner_wait(&run->owner, 3 * settling);
    switch_off(run, run->all);
    switch_on(run, hero);
    require(run, stand(run, hero, SK_STANDING_RETIRED), "a replaced card has not retired for good");
    switch_off(run, hero);
    sim_owner_put_back(&run->owner, run->hero, fresh);
    run->owner.retired &= ~hero;
    switch_on(run, hero | run->left);
    check_readings(run, hero);
}

// Images of all cards run together on a bench. The originals go on, and then one clone is put among them.
static void stray_clone(story *run)
{
    sim_disk *originals[SIM_SITE_NODES_MAX + 1] = {0};
    uint32_t hero = 1u << run->hero, count = run->owner.site.count;
    switch_off(run, run->all);
    for (sk_node_id id = 1; id <= count; id++) originals[id] = sim_owner_take_image(&run->owner, id);
    switch_on(run, run->all);
    switch_off(run, run->all);
    sim_disk *clone = sim_owner_take_image(&run->owner, run->hero);
    for (sk_node_id id = 1; id <= count; id++) sim_owner_put_back(&run->owner, id, originals[id]);
    switch_on(run, run->all);
    switch_off(run, hero);
    sim_owner_put_back(&run->owner, run->hero, clone);
    flicker(run, run->all);
    check_readings(run, run->others);
}

// ---- Sites ----

static void recover(story *run, sk_node_id id, bool is_rehearsal)
{
    switch_off(run, 1u << id);
    sim_owner_recover(&run->owner, id, is_rehearsal);
    switch_on(run, 1u << id);
}

static void lost_majority(story *run)
{
    uint32_t hero = 1u << run->hero;
    switch_off(run, run->others);
    recover(run, run->hero, false);
    store(run, hero);
    run->may_retire = run->others;
    run->owner.unplugged = hero;
    sim_owner_switch(&run->owner, run->others, true);
    sim_owner_wait(&run->owner, 3 * SK_S);
    require(run, stand(run, run->others, SK_STANDING_UNSURE), "they do not wait for the missing member's answer");
    run->owner.unplugged = 0;
    flicker(run, run->all);
    (void)try_store(run, run->others);
    check_readings(run, hero);
    require(run, stand(run, hero, SK_STANDING_PRESENT), "the successor raises a needless alarm");
    switch_off(run, run->all);
    switch_on(run, run->others);
    sim_owner_wait(&run->owner, 120 * SK_S); // their own rule fires meanwhile
    require(run, stand(run, run->others, SK_STANDING_RETIRED), "the old machines have not retired for good");
}

static void broken_cable(story *run)
{
    uint32_t hero = 1u << run->hero;
    run->owner.unplugged = hero;
    recover(run, run->hero, false);
    store(run, run->others);
    sim_owner_wait(&run->owner, settling);
    if (draw(run, 2)) { // they meet the successor before they have applied their logs, and stand back until then
        switch_off(run, run->others);
        run->may_retire = run->others;
    }
    run->owner.unplugged = 0;
    switch_on(run, run->all);
    flicker(run, run->all);
    require(run, stand(run, run->all, SK_STANDING_CONTESTED), "two sites act unnoticed, or one has retired");
    check_readings(run, run->others);
    switch_off(run, hero);
    sim_owner_wait(&run->owner, 61 * SK_S);
    require(run, stand(run, run->others, SK_STANDING_PRESENT), "the alarm outlasts the owner's choice");
}

static void set_key(story *run, uint32_t machines, const char *key, const char *value)
{
    bool is_set = false;
    for (int tries = 0; tries < TRIES && !is_set; tries++) {
        sk_slice reply = sim_owner_ask(&run->owner, one_of(run, machines), "SET %s %s", key, value);
        is_set = sk_text_begins(reply, sk_slice_text("+OK"));
    }
    require(run, is_set, "a sound majority sets no key");
}

static const sk_protocol *draw_leaderless(story *run)
{
    for (;;) {
        const sk_protocol *protocol = sk_protocol_at(draw(run, sk_protocol_count()));
        if (protocol->leaderless && protocol->kind != SK_KIND_CACHE) return protocol;
    }
}

// The others' only write since the fork is in no log that has an order, and they lose power before they meet the hero.
static void leaderless_write(story *run)
{
    uint32_t hero = 1u << run->hero;
    (void)sim_owner_ask(&run->owner, run->hero, "SPACE CREATE free PREFIX free: PROTOCOL %s",
                        draw_leaderless(run)->name);
    sim_owner_wait(&run->owner, settling);
    set_key(run, run->all, "free:before", "1");
    store(run, hero);
    sim_owner_wait(&run->owner, settling);
    run->owner.unplugged = hero;
    recover(run, run->hero, false);
    set_key(run, run->others, "free:after", "1");
    sim_owner_wait(&run->owner, settling);
    switch_off(run, run->others);
    run->may_retire = run->others; // until the one that took the write has told them
    run->owner.unplugged = 0;
    flicker(run, run->all);
    require(run, stand(run, run->all, SK_STANDING_CONTESTED), "two sites act unnoticed, or one has retired");
}

static void only_claims(story *run)
{
    run->owner.unplugged = 1u << run->hero;
    recover(run, run->hero, false);
    set_key(run, run->others, "float:10.0.0.9", "pi:7:0123456789abcdef");
    set_key(run, run->others, "connector:phone:summary", "1");
    run->may_retire = run->others;
    run->owner.unplugged = 0;
    flicker(run, run->all);
    sim_owner_wait(&run->owner, 4 * settling);
    require(run, stand(run, run->others, SK_STANDING_RETIRED), "connectors keep the old machines from retiring");
}

static void two_recoveries(story *run)
{
    sk_node_id second = one_of(run, run->others);
    switch_off(run, run->all);
    recover(run, run->hero, false);
    recover(run, second, false);
    require(run, stand(run, 1u << run->hero | 1u << second, SK_STANDING_CONTESTED), "two sites act unnoticed");
}

static void rehearsal(story *run)
{
    recover(run, run->hero, true);
    flicker(run, run->all);
    sim_owner_wait(&run->owner, settling);
    require(run, stand(run, run->all, SK_STANDING_PRESENT), "a rehearsal disturbs the site");
    check_readings(run, run->others);
}

static uint64_t disk_requests(const story *run)
{
    uint64_t sum = 0;
    for (sk_node_id id = 1; id <= run->owner.site.count; id++)
        sum += sim_disk_counts_of(run->owner.site.gateways[id].disk).requests;
    return sum;
}

// The hero sleeps through more runs than the others can list.
static void power_cuts(story *run)
{
    switch_off(run, 1u << run->hero);
    for (int round = 0; round < SK_RUNS_MAX; round++) {
        flicker(run, run->others);
        store(run, run->others);
    }
    flicker(run, run->all);
    (void)sim_owner_ask(&run->owner, run->hero, "RULE DROP health");
    check_readings(run, run->all);
    sim_owner_wait(&run->owner, SK_S);
    uint64_t requests = disk_requests(run);
    sim_owner_wait(&run->owner, 400 * SK_S);
    require(run, disk_requests(run) == requests, "an idle site uses its disks");
}

static const struct {
    const char *name;
    void (*tell)(story *run);
} stories[SIM_RETURNS_STORIES] = {
    {"cold image", cold_image},       {"running image", running_image},
    {"replaced card", replaced_card}, {"lost majority", lost_majority},
    {"broken cable", broken_cable},   {"two recoveries", two_recoveries},
    {"stray clone", stray_clone},     {"rehearsal", rehearsal},
    {"power cuts", power_cuts},       {"leaderless write", leaderless_write},
    {"only claims", only_claims},
};

const char *sim_returns_story(uint64_t seed)
{
    return stories[seed % SIM_RETURNS_STORIES].name;
}

const char *sim_returns_run(uint64_t seed, bool is_blind)
{
    story *run = sk_alloc_zeroed(sizeof *run);
    uint32_t count = seed / SIM_RETURNS_STORIES % 4 == 1 ? 5 : 3;
    sim_owner_init(&run->owner, count, seed, is_blind);
    run->all = (2u << count) - 2;
    run->hero = one_of(run, run->all);
    run->others = run->all & ~(1u << run->hero);
    for (uint32_t i = 0; i < count / 2; i++) run->left |= 1u << one_of(run, run->others & ~run->left);
    run->right = run->others & ~run->left;
    flicker(run, run->all);
    store(run, run->all);
    sk_slice reply = sim_owner_ask(&run->owner, run->hero, "RULE CREATE health HEALTH");
    require(run, sk_text_begins(reply, sk_slice_text("+OK")), "the site takes no rule");
    flicker(run, run->all);
    stories[seed % SIM_RETURNS_STORIES].tell(run);
    require(run, !((run->owner.retired | run->owner.restarted) & ~run->may_retire), "a sound node has retired");
    const char *problem = run->problem;
    sim_site_deinit(&run->owner.site);
    sk_free(run);
    return problem;
}
