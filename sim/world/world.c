#include "sim/world/world.h"

#include <stdarg.h>
#include "base/assert.h"
#include "sim/world/recorder.h"

void sim_world_fail(sim_world *world, enum sim_verdict verdict, const char *format, ...)
{
    if (world->verdict != SIM_VERDICT_OK) return;
    world->verdict = verdict;
    world->over = true;
    world->findings[SIM_TERMINATION].violated = verdict == SIM_VERDICT_STUCK;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(world->problem, sizeof world->problem, format, arguments);
    va_end(arguments);
    SIM_TRACE(&world->trace, "FAILED: %s", world->problem);
    if (world->recorder) sim_recorder_mark(world->recorder, SIM_MARK_FAILED, 0, 0, "%s", world->problem);
}

void sim_world_violate(sim_world *world, enum sim_property property, const char *format, ...)
{
    if (world->verdict != SIM_VERDICT_OK) return;
    char problem[sizeof world->problem];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem, sizeof problem, format, arguments);
    va_end(arguments);
    sim_world_fail(world, SIM_VERDICT_WRONG, "%s", problem);
    world->findings[property].violated = 1;
}

void sim_world_push(sim_world *world, sk_ns time, enum sim_world_event kind, uint32_t a, uint32_t b, uint64_t c,
                    void *pointer)
{
    SK_ASSERT(time >= world->now);
    sim_queue_push(&world->queue, (sim_event){.time = time, .kind = kind, .a = a, .b = b, .c = c, .pointer = pointer});
}

void sim_world_count(sim_world *world, enum sim_fault fault)
{
    world->faults[fault]++;
}

uint64_t sim_world_wall_ms(const sim_world *world)
{
    const uint64_t wall_2024_ms = 1704067200000;
    return wall_2024_ms + (world->slept + world->now) / SK_MS;
}

void sim_world_reach(sim_world *world, enum sim_sometimes what)
{
    world->sometimes[what] = true;
}
