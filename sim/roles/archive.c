// Two more agents in runs with history. Each fills a series of its own with enough samples for many runs, closes its
// gaps late, deletes periods, and reads it. The second series has retention.
//
// A reply counts, and sums, at least the samples that are surely there and at most those that may be. Only a node
// whose files were harmed may answer DAMAGED. Runs whose scrub is quick end with a node whose files are all harmed.
#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "sim/invariants/flash.h"
#include "sim/roles/role.h"
#include "site/series/format/batch.h"

enum { TIMES = 60000, STEP_MS = 1000, BATCH_MAX = 2500, LONG_BATCH = SK_INGEST_SAMPLES + 100, KEPT = 15000 };
enum { SENT = 1, STORED = 2, DOUBTED = 4, DELETING = 8, DELETED = 16 }; // DOUBTED: a write may still be on its way
// Other agents may need most of a minute after the healing, and a lone node with a fast disk answers ten thousand
// requests a second. So beyond HURRIED_MAX requests there is a pause after each BURST.
enum { HURRIED_MAX = 4000, BURST = 16 };

typedef struct archivist {
    enum { NOTHING, TURNS_ON, ADDS, DELETES, READS } asked;
    uint32_t first, count, front;
    bool added, read; // after all was healed
    uint32_t turns;   // likewise
    uint8_t samples[TIMES];
} archivist;

typedef struct archive_state {
    bool on, has_ended, has_lost_files; // has_ended: all were written and read after the healing
    archivist agents[SIM_ARCHIVISTS];
    sim_flash_holds holds;
} archive_state;

static archivist *own(const sim_role_call *call)
{
    return &((archive_state *)call->state)->agents[call->agent];
}

static uint32_t value_of(uint32_t index)
{
    return 1 + index * 2654435761u % 7;
}

static void mark(archivist *self, uint8_t flags)
{
    for (uint32_t i = self->first; i < self->first + self->count; i++) self->samples[i] |= flags;
}

static void choose(const sim_role_call *call, archivist *self, uint32_t first, uint32_t count_max)
{
    self->first = first;
    self->count = (uint32_t)sk_prng_between(call->prng, 1, count_max);
    if (self->count > TIMES - first) self->count = TIMES - first;
}

static void ask_to_turn_on(const sim_role_call *call, sk_buffer *out)
{
    const char *policy = call->world->swarm.history.refuses ? " history-full refuse" : "";
    sk_buffer_printf(out, "SPACE ALTER default OPTION history-max 1gb%s\r\n", policy);
}

static void ask_to_add(const sim_role_call *call, archivist *self, sk_buffer *out)
{
    bool late = self->front + 400 >= TIMES || (self->front && sk_prng_chance(call->prng, 1, 4));
    uint32_t gap = sk_prng_chance(call->prng, 1, 4) ? (uint32_t)sk_prng_below(call->prng, 300) : 0;
    if (late) choose(call, self, (uint32_t)sk_prng_below(call->prng, self->front), 400);
    else choose(call, self, self->front + gap, sk_prng_chance(call->prng, 1, 8) ? 2 * LONG_BATCH : BATCH_MAX);
    if (self->count > LONG_BATCH) self->count = LONG_BATCH;
    if (self->first + self->count > self->front) self->front = self->first + self->count;
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){.retention_ms = call->agent ? (uint64_t)KEPT * STEP_MS : 0});
    for (uint32_t i = self->first; i < self->first + self->count; i++) {
        sk_batch_add(&batch, i > self->first ? (i - 1) * STEP_MS : 0, (sk_sample){i * STEP_MS, value_of(i)});
        if (self->samples[i] & DELETING) self->samples[i] |= DOUBTED;
    }
    sk_buffer_printf(out, "*3\r\n$9\r\nTS.INGEST\r\n$9\r\n:archive%" PRIu32 "\r\n$%zu\r\n", call->agent, batch.size);
    sk_buffer_append_slice(out, sk_buffer_slice(&batch));
    sk_buffer_append_text(out, "\r\n");
    sk_buffer_deinit(&batch);
    mark(self, SENT);
}

// Earlier harm is mostly undone by a restart or a transfer that another fault causes. After this one, none comes.
static void lose_files(sim_world *world, archive_state *state)
{
    sim_computer *victim = NULL;
    for (int i = 0; i < SIM_ARCHIVISTS; i++) {
        if (state->has_ended || !state->agents[i].added || !state->agents[i].read) return;
    }
    state->has_ended = true;
    if (!world->swarm.history.harmed || world->swarm.seed % 8 >= 4 || world->swarm.voters_min) return;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer *computer = &world->computers[id];
        if (computer->gone || computer->identity.witness || !sim_flash_is_whole(computer)) return;
        if (id != world->swarm.history.unlimited) victim = computer;
    }
    SK_ASSERT(victim);
    for (size_t i = sim_disk_file_count(victim->drive); i--;) {
        char name[SK_DISK_NAME_MAX];
        snprintf(name, sizeof name, "%s", sim_disk_file_name(victim->drive, i));
        if (strncmp(name, "history/", 8) != 0 || !strstr(name, ".runs")) continue;
        bool flips = world->swarm.seed % 16 == 11; // which only the CRC shows
        SIM_TRACE(&world->trace, "disk %" PRIu32 ": %s is %s", victim->id, name, flips ? "harmed" : "lost");
        if (flips) sim_disk_flip(victim->drive, name, sim_disk_file(victim->drive, name).size - 1, 16);
        else sim_disk_lose(victim->drive, name);
        state->has_lost_files = victim->history_harmed = true;
        victim->history_harms++;
    }
    for (int i = 0; state->has_lost_files && i < SIM_ARCHIVISTS; i++)
        state->agents[i].added = state->agents[i].read = false;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    archivist *self = own(call);
    if (self->asked == ADDS) mark(self, DOUBTED);
    self->turns += call->world->healed;
    if (self->turns > HURRIED_MAX && self->turns % BURST == 0) return;
    uint64_t lot = self->front ? sk_prng_below(call->prng, 16) : 0;
    // A write that meets damage brings a snapshot, which would hide a repair that does not work.
    bool only_reads = ((archive_state *)call->state)->has_lost_files && call->world->swarm.seed % 8 == 1;
    if (only_reads && sim_flash_awaits_repair(call->world)) lot = 11;
    self->asked = !((archive_state *)call->state)->on ? TURNS_ON : lot < 10 ? ADDS : lot == 10 ? DELETES : READS;
    if (self->asked == TURNS_ON) ask_to_turn_on(call, out);
    if (self->asked == ADDS) ask_to_add(call, self, out);
    if (self->asked != DELETES && self->asked != READS) return;
    choose(call, self, (uint32_t)sk_prng_below(call->prng, self->front),
           sk_prng_chance(call->prng, 1, 3) ? 20000 : 600);
    if (self->asked == DELETES) mark(self, DELETING);
    const char *read = sk_prng_chance(call->prng, 1, 3) ? "TS.REVRANGE" : "TS.RANGE";
    sk_buffer_printf(out, "%s :archive%" PRIu32 " %" PRIu32 " %" PRIu32 "%s\r\n",
                     self->asked == READS ? read : "TS.DEL", call->agent, self->first * STEP_MS,
                     (self->first + self->count - 1) * STEP_MS, self->asked == READS ? " AGGREGATION sum 1000000" : "");
}

static void judge_sums(const sim_role_call *call, const archivist *self, const sk_resp_value *rows)
{
    uint64_t least = 0, most = 0;
    double found = 0;
    for (uint32_t i = self->first; i < self->first + self->count; i++) {
        uint8_t flags = self->samples[i];
        bool may_have_expired = call->agent && i + KEPT < self->front;
        if ((flags & STORED) && !(flags & DELETING) && !may_have_expired) least += value_of(i);
        if ((flags & SENT) && (!(flags & DELETED) || (flags & DOUBTED))) most += value_of(i);
    }
    for (size_t i = 0; i < rows->count; i++) found += sk_resp_item(&rows->items[i], 1)->number;
    if (found < (double)least || found > (double)most)
        sim_world_fail(call->world, SIM_VERDICT_WRONG,
                       "on node %" PRIu32 ", an archive's sum is %.0f and not from %" PRIu64 " to %" PRIu64, call->node,
                       found, least, most);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    archivist *self = own(call);
    const sim_computer *computer = &call->world->computers[call->node];
    if (call->left) return true;
    if (sim_is_error(value, "DAMAGED") && (self->asked != READS || !(computer->history_harms || computer->amnesia)))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "node %" PRIu32 " answers DAMAGED", call->node);
    if (call->world->healed && sim_is_error(value, "OOM")) self->added = true;
    if (call->world->healed && sim_is_error(value, "ERR TSDB: the key does not exist")) self->read = self->added;
    if (value->type == SK_RESP_FAILURE) {
        lose_files(call->world, call->state);
        return true;
    }
    if (self->asked == TURNS_ON) ((archive_state *)call->state)->on = true;
    if (self->asked == ADDS && sk_resp_item(value, 0)->integer == self->count) mark(self, STORED);
    else if (self->asked == ADDS && (!call->agent || self->first + KEPT >= self->front))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "an archive has refused samples");
    if (self->asked == DELETES) mark(self, DELETED);
    if (self->asked == READS) judge_sums(call, self, value);
    self->added |= call->world->healed && self->asked == ADDS;
    self->read |= call->world->healed && self->asked == READS;
    self->asked = NOTHING;
    lose_files(call->world, call->state);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    archive_state *state = call->state;
    for (int i = 0; i < SIM_ARCHIVISTS; i++) {
        if (!state->agents[i].added || !state->agents[i].read) return "an archive is not written and read";
    }
    if (state->has_lost_files && sim_flash_awaits_repair(call->world)) return "lost files of history are not replaced";
    return sim_flash_missing(call->world, &state->holds);
}

const sim_role sim_role_archive = {sizeof(archive_state), ask, hear, NULL, missing, false};
