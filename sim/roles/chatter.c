// In runs with small disks of different sizes, two chatty devices take the archivists' place. Together they send more
// samples than the two smaller disks can hold, under a history-max that no disk has room for.
//
// They send as fast as they are answered, also during the faults, so a node may miss the turnover of its whole history.
//
// The run is stuck unless all of them are taken, and the newest can be read. The site's other devices are
// judged as in any run, so none of their readings or alarms may be lost meanwhile.
#include <inttypes.h>

#include "base/hash.h"
#include "sim/invariants/flash.h"
#include "sim/roles/role.h"
#include "site/series/format/batch.h"

enum { BATCH = 3000, STEP_MS = 1000, SAMPLE_BYTES = 6 }; // a sample takes at least so many

typedef struct chatty_device {
    enum { TURNS_ON, SENDS, READS } asked;
    bool is_on, has_read;
    uint32_t stored; // samples
} chatty_device;

typedef struct chatter_state {
    chatty_device devices[SIM_ARCHIVISTS];
    sim_flash_holds holds;
} chatter_state;

static chatty_device *own(const sim_role_call *call)
{
    return &((chatter_state *)call->state)->devices[call->agent];
}

static bool has_sent_all(const sim_role_call *call, const chatty_device *device)
{
    return (uint64_t)device->stored * SAMPLE_BYTES * SIM_ARCHIVISTS >= call->world->swarm.history.disk_size / 4 * 5;
}

static void send_batch(const sim_role_call *call, uint32_t first, sk_buffer *out)
{
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){0});
    for (uint64_t i = first; i < first + BATCH; i++) {
        double noise = (double)(sk_hash_mix(sk_hash_mix(call->agent, i), 0) >> 12) / 7;
        sk_batch_add(&batch, i > first ? (i - 1) * STEP_MS : 0, (sk_sample){i * STEP_MS, noise});
    }
    sk_buffer_printf(out, "*3\r\n$9\r\nTS.INGEST\r\n$9\r\n:chatter%" PRIu32 "\r\n$%zu\r\n", call->agent, batch.size);
    sk_buffer_append_slice(out, sk_buffer_slice(&batch));
    sk_buffer_append_text(out, "\r\n");
    sk_buffer_deinit(&batch);
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    chatty_device *self = own(call);
    self->asked = !self->is_on ? TURNS_ON : has_sent_all(call, self) ? READS : SENDS;
    if (self->asked == TURNS_ON) sk_buffer_append_text(out, "SPACE ALTER default OPTION history-max 1gb\r\n");
    if (self->asked == SENDS) send_batch(call, self->stored, out);
    if (self->asked == READS && !self->has_read) sk_buffer_printf(out, "TS.GET :chatter%" PRIu32 "\r\n", call->agent);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    chatty_device *self = own(call);
    if (call->left || value->type == SK_RESP_FAILURE) return true;
    self->is_on = true;
    if (self->asked == SENDS) self->stored += BATCH;
    if (self->asked != READS) return true;
    if (sk_resp_item(value, 0)->integer != (int64_t)(self->stored - 1) * STEP_MS)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "node %" PRIu32 " lacks a chatty device's newest sample",
                       call->node);
    self->has_read = call->world->healed;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    chatter_state *state = call->state;
    for (int i = 0; i < SIM_ARCHIVISTS; i++) {
        if (!state->devices[i].has_read) return "the small disks do not take a chatty device's samples";
    }
    return sim_flash_missing(call->world, &state->holds);
}

const sim_role sim_role_chatter = {sizeof(chatter_state), ask, hear, NULL, missing, false};
