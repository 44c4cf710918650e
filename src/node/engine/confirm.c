#include "node/engine/confirm.h"

#include "base/assert.h"
#include "node/catalogue/catalogue_machine.h"

static sk_space *system_of(const sk_engine *engine)
{
    return engine->all->spaces->list[SK_SPACE_SYSTEM];
}

// A read without a leader is tried again every few milliseconds, which would keep a node awake while it is cut off.
static bool may_begin(const sk_engine *engine)
{
    return engine->confirming && !engine->confirmation.resolved && system_of(engine)->status.leader;
}

static void begin(sk_engine *engine)
{
    sk_pending *system = &sk_engine_of(system_of(engine))->pending;
    engine->confirmation.resolved = &engine->confirmed;
    sk_reads_add(&system->reads, &(sk_task){.future = &engine->confirmation, .command = sk_slice_text("")});
    system->proposals.turn_due = true; // its part of this turn is over
}

static bool has_ended(const sk_engine *engine)
{
    if (!engine->confirming || sk_list_empty(&engine->confirmed)) return false;
    const sk_catalogue *applied = sk_catalogue_machine_get(system_of(engine)->machine, NULL);
    return engine->all->spaces->cache.known.version >= applied->version;
}

void sk_confirm_ask(sk_engine *engine)
{
    SK_ASSERT(!engine->confirming);
    engine->confirming = true;
    engine->confirmation.resolved = NULL;
    sk_list_init(&engine->confirmed);
    if (may_begin(engine)) begin(engine);
}

bool sk_confirm_is_asking(const sk_engine *engine)
{
    return engine->confirmation.resolved && sk_list_empty(&engine->confirmed);
}

bool sk_confirm_is_ready(const sk_engine *engine)
{
    return may_begin(engine) || has_ended(engine);
}

bool sk_confirm_take(sk_engine *engine, bool *confirmed)
{
    if (may_begin(engine)) begin(engine);
    if (!has_ended(engine)) return false;
    engine->confirming = false;
    *confirmed = !engine->confirmation.reply.size && sk_space_is_seated(system_of(engine));
    return true;
}
