#include "sim/cli/summary.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/error.h"
#include "sim/workload/workload.h"

const char *sim_verdict_text(enum sim_verdict verdict)
{
    switch (verdict) {
    case SIM_VERDICT_OK: return "ok";
    case SIM_VERDICT_CRASH: return "CRASH";
    case SIM_VERDICT_STUCK: return "STUCK";
    case SIM_VERDICT_WRONG: return "WRONG";
    }
    return "?";
}

void sim_summary_replay(FILE *out, const sim_options *options, uint64_t seed)
{
    const sim_batch_options *batch = &options->batch;
    fprintf(out, "replay: skein-sim --protocol %s --seed %" PRIu64, options->protocol, seed);
    if (batch->given.nodes) fprintf(out, " --nodes %" PRIu32, batch->given.nodes);
    if (batch->given.block) fprintf(out, " --block %" PRIu32, batch->given.block);
    if (options->preset) fprintf(out, " --preset %s", options->preset);
    if (batch->given.workload) fprintf(out, " --workload %s", sim_workload_at(batch->given.workload - 1)->name);
    if (batch->given.durability)
        fprintf(out, " --durability %s", sk_durability_name((enum sk_durability)(batch->given.durability - 1)));
    if (batch->plant) fprintf(out, " --plant %s", sim_plant_name(batch->plant));
    sk_buffer left_out = {0};
    sim_overrides_print(&options->overrides, &left_out);
    fprintf(out, "%.*s --trace\n", (int)left_out.size, left_out.size ? (const char *)left_out.data : "");
    sk_buffer_deinit(&left_out);
}

static const char *const property_names[SIM_PROPERTIES] = {"termination", "agreement", "validity"};

static const char *evidence_name(enum sim_property property, const sk_protocol *protocol)
{
    if (property == SIM_TERMINATION) return "operations completed after the faults ended";
    if (property == SIM_VALIDITY) return "values read and compared with the proposals";
    return protocol->per_key ? "keys checked for one order of their values" : "digests compared at equal positions";
}

void sim_summary_properties(FILE *out, const sim_options *options, const sim_finding *findings, uint64_t runs)
{
    const sk_protocol *protocol = sk_protocol_find(options->protocol);
    for (enum sim_property i = 0; i < SIM_PROPERTIES; i++) {
        const sim_finding *one = &findings[i];
        uint64_t shown = one->violated ? one->violated : one->held;
        fprintf(out, "%s: %s", property_names[i], one->violated ? "violated" : one->held ? "holds" : "not judged");
        if (shown && runs > 1) fprintf(out, " in %" PRIu64 " of %" PRIu64 " runs", shown, runs);
        if (!shown && i == SIM_AGREEMENT && (protocol->mergeable || protocol->kind == SK_KIND_CACHE))
            fprintf(out, " (%s does not promise it)\n", protocol->name);
        else fprintf(out, " (%" PRIu64 " %s)\n", one->evidence, evidence_name(i, protocol));
    }
}

static void print_faults(FILE *out, const sim_batch_totals *totals)
{
    fputs("faults: times fired, schedules\n", out);
    for (int i = 0; i < SIM_FAULT_END; i++)
        fprintf(out, "  %-28s %10" PRIu64 " in %" PRIu64 "\n", sim_fault_name((enum sim_fault)i), totals->faults[i],
                totals->fault_schedules[i]);
}

static void print_sometimes(FILE *out, const sim_batch_totals *totals)
{
    fputs("sometimes: schedules that reached it\n", out);
    for (int i = 0; i < SIM_SOMETIMES_END; i++) {
        if (totals->sometimes[i])
            fprintf(out, "  %-40s %10" PRIu64 "\n", sim_sometimes_name((enum sim_sometimes)i), totals->sometimes[i]);
    }
    bool never = false;
    for (int i = 0; i < SIM_SOMETIMES_END; i++) {
        if (totals->sometimes[i]) continue;
        fprintf(out, "%s%s", never ? " " : "never reached: ", sim_sometimes_name((enum sim_sometimes)i));
        never = true;
    }
    if (never) fputc('\n', out);
}

static void print_failures(FILE *out, const sim_options *options, const sim_batch_report *report)
{
    for (uint32_t i = 0; i < report->failure_count && i < SIM_BATCH_FAILURES_MAX; i++) {
        const sim_batch_failure *failure = &report->failures[i];
        fprintf(out, "%s seed %" PRIu64 ": %s\n", sim_verdict_text(failure->verdict), failure->seed, failure->problem);
    }
    if (report->failure_count > SIM_BATCH_FAILURES_MAX)
        fprintf(out, "and %" PRIu32 " more\n", report->failure_count - SIM_BATCH_FAILURES_MAX);
    if (report->failure_count && !options->shrink) sim_summary_replay(out, options, report->failures[0].seed);
}

void sim_summary_print(FILE *out, const sim_options *options, const sim_batch_report *report)
{
    const sim_batch_totals *totals = &report->totals;
    double virtual_seconds = (double)totals->virtual_ns / 1e9, seconds = report->seconds > 0 ? report->seconds : 0.001;
    double cpu = report->cpu_seconds > 0 ? report->cpu_seconds : 0.001;
    fprintf(out,
            "%" PRIu64 " schedules (%" PRIu64
            " full: %d events, %d kinds of fault, %d acknowledged operations or more)\n",
            totals->schedules, totals->full, SIM_FULL_EVENTS_MIN, SIM_FULL_KINDS_MIN, SIM_FULL_OPERATIONS_MIN);
    fprintf(out,
            "%" PRIu64 " events, %" PRIu64 " operations of which %" PRIu64 " acknowledged, %" PRIu64
            " digests compared\n",
            totals->events, totals->operations, totals->acknowledged, totals->checked);
    fprintf(out,
            "%" PRIu64 " keys judged, %" PRIu64 " of them by a search for a linearization too (%" PRIu64 " given up)\n",
            totals->judged.keys, totals->judged.linearized + totals->judged.given_up, totals->judged.given_up);
    fprintf(out, "%.1f s real, %.1f s of processors, %.0f s virtual (%.0f times faster than real time)\n",
            report->seconds, report->cpu_seconds, virtual_seconds, virtual_seconds / seconds);
    fprintf(out, "%.0f events a second of one processor, %.1f operations a virtual second\n",
            (double)totals->events / cpu, virtual_seconds > 0 ? (double)totals->operations / virtual_seconds : 0);
    fprintf(out, "slowest leader after healing: %.1f of 10 election timeouts (seed %" PRIu64 ")\n",
            (double)totals->led_after_max / 100, totals->led_after_seed);
    print_faults(out, totals);
    print_sometimes(out, totals);
    sim_summary_properties(out, options, totals->findings, totals->schedules);
    fprintf(out, "last seed done: %" PRIu64 "\n", report->last);
    print_failures(out, options, report);
}

// ---- JSON ----

static void write_text(FILE *out, const char *text)
{
    fputc('"', out);
    for (; *text; text++) {
        if (*text == '"' || *text == '\\') fprintf(out, "\\%c", *text);
        else if ((unsigned char)*text < 32) fprintf(out, "\\u%04x", (unsigned)(unsigned char)*text);
        else fputc(*text, out);
    }
    fputc('"', out);
}

static void write_failures(FILE *out, const sim_batch_report *report)
{
    fputs(", \"failures\": [", out);
    for (uint32_t i = 0; i < report->failure_count && i < SIM_BATCH_FAILURES_MAX; i++) {
        const sim_batch_failure *failure = &report->failures[i];
        fprintf(out, "%s{\"seed\": %" PRIu64 ", \"verdict\": \"%s\", \"problem\": ", i ? ", " : "", failure->seed,
                sim_verdict_text(failure->verdict));
        write_text(out, failure->problem);
        fputc('}', out);
    }
    fprintf(out, "], \"failure_count\": %" PRIu32, report->failure_count);
}

static void write_json(FILE *out, const sim_options *options, const sim_batch_report *report)
{
    const sim_batch_totals *totals = &report->totals;
    fprintf(out,
            "{\"protocol\": \"%s\", \"preset\": \"%s\", \"workload\": \"%s\", \"first\": %" PRIu64
            ", \"last\": %" PRIu64,
            options->protocol, options->preset ? options->preset : "drawn",
            options->batch.given.workload ? sim_workload_at(options->batch.given.workload - 1)->name : "drawn",
            options->batch.first, report->last);
    fprintf(out,
            ", \"schedules\": %" PRIu64 ", \"full\": %" PRIu64 ", \"events\": %" PRIu64 ", \"operations\": %" PRIu64
            ", \"asked\": %" PRIu64,
            totals->schedules, totals->full, totals->events, totals->acknowledged, totals->operations);
    fprintf(out, ", \"virtual_s\": %.3f, \"real_s\": %.3f, \"cpu_s\": %.3f", (double)totals->virtual_ns / 1e9,
            report->seconds, report->cpu_seconds);
    fputs(", \"faults\": {", out);
    for (int i = 0; i < SIM_FAULT_END; i++)
        fprintf(out, "%s\"%s\": {\"fired\": %" PRIu64 ", \"schedules\": %" PRIu64 "}", i ? ", " : "",
                sim_fault_name((enum sim_fault)i), totals->faults[i], totals->fault_schedules[i]);
    fputs("}, \"sometimes\": {", out);
    for (int i = 0; i < SIM_SOMETIMES_END; i++)
        fprintf(out, "%s\"%s\": %" PRIu64, i ? ", " : "", sim_sometimes_name((enum sim_sometimes)i),
                totals->sometimes[i]);
    fputs("}, \"properties\": {", out);
    for (int i = 0; i < SIM_PROPERTIES; i++)
        fprintf(out, "%s\"%s\": {\"held\": %" PRIu64 ", \"violated\": %" PRIu64 ", \"evidence\": %" PRIu64 "}",
                i ? ", " : "", property_names[i], totals->findings[i].held, totals->findings[i].violated,
                totals->findings[i].evidence);
    fputc('}', out);
    write_failures(out, report);
    fputs("}\n", out);
}

int sim_summary_append_json(const char *path, const sim_options *options, const sim_batch_report *report)
{
    FILE *file = fopen(path, "a");
    if (!file) return SK_EIO;
    write_json(file, options, report);
    bool bad = ferror(file) != 0;
    bad |= fclose(file) != 0;
    return bad ? SK_EIO : 0;
}
