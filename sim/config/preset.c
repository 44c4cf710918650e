#include "sim/config/preset.h"

#include <stdio.h>
#include <string.h>
#include "base/assert.h"
#include "protocol/protocol.h"

#define CLASS(name) (1u << SIM_CLASS_##name)

typedef struct preset_row {
    const char *name;
    bool timing;
    int value;        // of its enumeration
    unsigned classes; // of faults that it allows
} preset_row;

static const preset_row rows[] = {
    {"synchronous", true, SIM_TIMING_SYNCHRONOUS, 0},
    {"partially-synchronous", true, SIM_TIMING_PARTIAL, CLASS(TIMING) | CLASS(LINK)},
    {"asynchronous", true, SIM_TIMING_ASYNCHRONOUS, CLASS(TIMING)},
    {"crash-stop", false, SIM_FAILURE_CRASH_STOP, CLASS(CRASH)},
    {"crash-recovery", false, SIM_FAILURE_CRASH_RECOVERY, CLASS(CRASH)},
    {"replaced-disks", false, SIM_FAILURE_REPLACED_DISKS, CLASS(CRASH) | CLASS(OPERATOR)},
    {"long-values", false, SIM_FAILURE_LONG_VALUES, CLASS(TIMING)},
    {"slow-catch-up", false, SIM_FAILURE_SLOW_CATCH_UP, CLASS(TIMING)},
    {"operator", false, SIM_FAILURE_OPERATOR, CLASS(CRASH) | CLASS(STORAGE) | CLASS(LOSS) | CLASS(OPERATOR)},
    {"churn", false, SIM_FAILURE_CHURN, CLASS(CRASH) | CLASS(STORAGE) | CLASS(OPERATOR) | CLASS(MEMBERS)},
    {"witness", false, SIM_FAILURE_WITNESS, CLASS(CRASH)},
    {"tie-break", false, SIM_FAILURE_TIE_BREAK, CLASS(CRASH)},
    {"send-omission", false, SIM_FAILURE_SEND_OMISSION, CLASS(SEND_OMISSION)},
    {"receive-omission", false, SIM_FAILURE_RECEIVE_OMISSION, CLASS(RECEIVE_OMISSION)},
    {"byzantine", false, SIM_FAILURE_BYZANTINE, CLASS(CRASH) | CLASS(STORAGE) | CLASS(OPERATOR)},
    {"unrecoverable", false, SIM_FAILURE_UNRECOVERABLE, CLASS(CRASH) | CLASS(STORAGE)},
    {"brief", false, SIM_FAILURE_BRIEF, CLASS(CRASH)},
    {"relays", false, SIM_FAILURE_RELAYS, CLASS(CRASH)},
    {"short", false, SIM_FAILURE_SHORT, CLASS(CRASH) | CLASS(STORAGE) | CLASS(OPERATOR)},
};

static const preset_row *find(const char *name, size_t size)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (strlen(rows[i].name) == size && !memcmp(rows[i].name, name, size)) return &rows[i];
    }
    return NULL;
}

static void list_names(char *problem, size_t size, const char *wrong, size_t wrong_size)
{
    int used = snprintf(problem, size, "no such preset: %.*s; there are", (int)wrong_size, wrong);
    for (size_t i = 0; i < sizeof rows / sizeof *rows && used > 0 && (size_t)used < size; i++)
        used += snprintf(problem + used, size - (size_t)used, " %s", rows[i].name);
}

static bool take(sim_preset *out, const preset_row *one, char *problem, size_t size)
{
    bool twice = one->timing ? out->timing != SIM_TIMING_DRAWN : out->failure != SIM_FAILURE_DRAWN;
    if (twice) {
        snprintf(problem, size,
                 "two %s presets: a run has one timing and one failure model, as in synchronous,crash-stop",
                 one->timing ? "timing" : "failure");
        return false;
    }
    if (one->timing) out->timing = (enum sim_preset_timing)one->value;
    else out->failure = (enum sim_preset_failure)one->value;
    return true;
}

bool sim_preset_parse(const char *text, const char *protocol, sim_preset *out, char *problem, size_t size)
{
    *out = (sim_preset){0};
    for (;;) {
        size_t length = strcspn(text, ",");
        const preset_row *one = find(text, length);
        if (!one && (out->failure || out->timing) && !strcmp(text, "packed")) {
            out->packed = true;
            break;
        }
        if (!one) {
            list_names(problem, size, text, length);
            return false;
        }
        if (!take(out, one, problem, size)) return false;
        if (!text[length]) break;
        text += length + 1;
    }
    if (out->failure == SIM_FAILURE_BYZANTINE && !sk_protocol_find(protocol)->byzantine) {
        snprintf(
            problem, size,
            "preset byzantine: %s believes what its members say; it tolerates members that stop, not ones that lie. "
            "That takes signed votes by 2f + 1 of 3f + 1. Try --protocol pbft, crash-recovery or send-omission",
            protocol);
        return false;
    }
    if (out->failure == SIM_FAILURE_UNRECOVERABLE && sk_protocol_find(protocol)->mergeable) {
        snprintf(problem, size,
                 "preset unrecoverable: a %s space needs no majority, so there is none to lose; try crash-stop",
                 protocol);
        return false;
    }
    if (out->failure == SIM_FAILURE_UNRECOVERABLE && sk_protocol_find(protocol)->created_only) {
        snprintf(problem, size, "preset unrecoverable: it tests the default space, which %s cannot carry", protocol);
        return false;
    }
    if (out->failure == SIM_FAILURE_WITNESS && sk_protocol_find(protocol)->mergeable) {
        snprintf(problem, size, "preset witness: a %s space has no votes, so a witness takes no part in it", protocol);
        return false;
    }
    bool large = out->failure == SIM_FAILURE_LONG_VALUES || out->failure == SIM_FAILURE_SLOW_CATCH_UP;
    if (large && sk_protocol_find(protocol)->kind == SK_KIND_REGISTERS) {
        snprintf(problem, size, "this preset writes values larger than a %s space takes, and tests a leader", protocol);
        return false;
    }
    bool changes = out->failure == SIM_FAILURE_CHURN || out->failure == SIM_FAILURE_WITNESS ||
                   out->failure == SIM_FAILURE_TIE_BREAK;
    if (changes && sk_protocol_find(protocol)->byzantine) {
        snprintf(problem, size, "a %s space has 4 to 7 fixed members, and no witness", protocol);
        return false;
    }
    // With these the seed draws whatever else happens.
    if (out->failure == SIM_FAILURE_UNRECOVERABLE || out->failure == SIM_FAILURE_OPERATOR ||
        out->failure == SIM_FAILURE_CHURN || out->failure == SIM_FAILURE_SHORT || out->failure == SIM_FAILURE_BYZANTINE)
        return true;
    if (out->timing == SIM_TIMING_DRAWN) out->timing = SIM_TIMING_PARTIAL;
    if (out->failure == SIM_FAILURE_DRAWN) out->failure = SIM_FAILURE_NONE;
    return true;
}

static unsigned classes_of(bool timing, int value)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (rows[i].timing == timing && rows[i].value == value) return rows[i].classes;
    }
    return 0;
}

bool sim_preset_allows(const sim_preset *preset, enum sim_fault fault)
{
    if (sim_fault_class_of(fault) == SIM_CLASS_MEMBERS) return preset->failure == SIM_FAILURE_CHURN;
    if (preset->timing == SIM_TIMING_DRAWN) return true;
    unsigned allowed =
        CLASS(WALL) | CLASS(CLIENT) | classes_of(true, (int)preset->timing) | classes_of(false, (int)preset->failure);
    if (!(allowed & 1u << sim_fault_class_of(fault))) return false;
    if (preset->failure != SIM_FAILURE_CRASH_STOP || sim_fault_class_of(fault) != SIM_CLASS_CRASH) return true;
    return fault == SIM_FAULT_KILL || fault == SIM_FAULT_KILL_LEADER || fault == SIM_FAULT_POWER;
}

static const char *name_of(bool timing, int value)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (rows[i].timing == timing && rows[i].value == value) return rows[i].name;
    }
    return NULL;
}

void sim_preset_name(const sim_preset *preset, char *out, size_t size)
{
    const char *timing = name_of(true, (int)preset->timing), *failure = name_of(false, (int)preset->failure);
    snprintf(out, size, "%s%s%s%s", timing ? timing : "", timing && failure ? "," : "", failure ? failure : "",
             preset->packed ? ",packed" : "");
    if (!timing && !failure) snprintf(out, size, "drawn");
}
