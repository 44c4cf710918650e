#include "node/engine/confirm.h"

#include "base/assert.h"
#include "node/catalogue/catalogue_machine.h"

static sk_space *system_of(const sk_engine *engine)
{
    return engine->all->spaces->list[SK_SPACE_SYSTEM];
}

void sk_confirm_ask(sk_engine *engine)
{
    SK_ASSERT(!engine->confirming);
    engine->confirming = true;
    sk_list_init(&engine->confirmed);
    engine->confirmation.resolved = &engine->confirmed;
    sk_reads_add(&sk_engine_of(system_of(engine))->pending.reads,
                 &(sk_task){.future = &engine->confirmation, .command = sk_slice_text("")});
    sk_engine_of(system_of(engine))->pending.proposals.turn_due = true; // its part of this turn is over
}

bool sk_confirm_is_asking(const sk_engine *engine)
{
    return engine->confirming && sk_list_empty(&engine->confirmed);
}

bool sk_confirm_is_ready(const sk_engine *engine)
{
    if (!engine->confirming || sk_list_empty(&engine->confirmed)) return false;
    return engine->all->spaces->cache.known.version >=
           sk_catalogue_machine_get(system_of(engine)->machine, NULL)->version;
}

bool sk_confirm_take(sk_engine *engine, bool *confirmed)
{
    if (!sk_confirm_is_ready(engine)) return false;
    engine->confirming = false;
    *confirmed = !engine->confirmation.reply.size && sk_space_is_seated(system_of(engine));
    return true;
}
