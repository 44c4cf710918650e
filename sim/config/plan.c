#include "sim/config/plan.h"

void sim_plan_note(FILE *notes, const sim_plan_fault *fault)
{
    fwrite(fault, sizeof *fault, 1, notes);
}

void sim_plan_read(sim_plan *plan, FILE *notes)
{
    rewind(notes);
    plan->count = 0;
    while (plan->count < SIM_PLAN_FAULTS_MAX && fread(&plan->list[plan->count], sizeof plan->list[0], 1, notes) == 1)
        plan->count++;
}
