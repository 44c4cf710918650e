#include "site/rules/state/findings.h"

#include <inttypes.h>
#include "base/hash.h"
#include "base/words.h"
#include "promql/labels.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/share.h"
#include "site/rules/state/unknown.h"
#include "wire/codec.h"

enum { HAS_ENDED, HOLDS, IS_DROPPED, HAS_TIME = 4, CAUSE_SHIFT = 3, CAUSE_BITS = 7, IS_LATE = 64, IS_EDITED = 128 };
enum { HASH_TEXT_SIZE = 20 };

static uint64_t hash_of(sk_slice name)
{
    return sk_hash64(0, name.data, name.size);
}

// Devices choose labels, so what is stored of them is bounded. A hash tells long names apart.
void sk_finding_name_of(sk_slice set, sk_buffer *out)
{
    sk_buffer_clear(out);
    sk_label_set_spell(out, set);
    if (out->size <= SK_FINDING_NAME_MAX) return;
    out->size = SK_FINDING_NAME_MAX - HASH_TEXT_SIZE;
    while (out->size && (out->data[out->size] & 0xc0) == 0x80) out->size--;
    sk_buffer_printf(out, "...%016" PRIx64, hash_of(set));
}

enum sk_rule_row_kind sk_finding_row(enum sk_finding_kind kind)
{
    static const enum sk_rule_row_kind rows[] = {SK_RULE_ROW_CONDITION, SK_RULE_ROW_UNKNOWN,  SK_RULE_ROW_UNSEEN,
                                                 SK_RULE_ROW_STALE,     SK_RULE_ROW_JUDGED,   SK_RULE_ROW_REPLAYED,
                                                 SK_RULE_ROW_INPUT,     SK_RULE_ROW_OUTDATED, SK_RULE_ROW_REMARK,
                                                 SK_RULE_ROW_SENSOR,    SK_RULE_ROW_LEFT,     SK_RULE_ROW_RESTING};
    return rows[kind];
}

static sk_rule_row row_of(const sk_findings *findings, enum sk_finding_kind kind, sk_slice name)
{
    return (sk_rule_row){.kind = sk_finding_row(kind), .id = findings->rule, .name = name};
}

// ---- Collecting ----

void sk_findings_change(sk_findings *findings, const sk_finding *finding)
{
    sk_write_u8(&findings->changes, (uint8_t)finding->kind);
    uint8_t change = finding->holds ? HOLDS : finding->is_dropped ? IS_DROPPED : HAS_ENDED;
    if (finding->is_late) change |= IS_LATE;
    if (finding->is_edited) change |= IS_EDITED;
    sk_write_u8(&findings->changes, (uint8_t)(change | (finding->time ? HAS_TIME : 0) | finding->cause << CAUSE_SHIFT));
    sk_write_sized(&findings->changes, finding->name);
    sk_write_sized(&findings->changes, finding->bytes);
    sk_write_u64(&findings->changes, sk_bits_of(finding->value));
    if (finding->time) sk_write_varint(&findings->changes, finding->time);
}

static bool has_event_soon(const sk_findings *findings, const sk_keyspace *keyspace, const sk_finding *finding)
{
    sk_alarm alarm;
    enum sk_alarm_cause cause = finding->kind == SK_FOUND_UNKNOWN ? SK_ALARM_ABSENCE : SK_ALARM_VALUE;
    bool soon = sk_alarm_get(keyspace, findings->rule, cause, finding->name, &alarm) && alarm.due &&
                alarm.due <= findings->next_ms;
    sk_alarm_deinit(&alarm);
    return soon;
}

// The times of the other kinds are estimates, which differ a little from one look to the next.
static bool differs(const sk_value *row, const sk_finding *finding)
{
    return (finding->kind == SK_FOUND_CONDITION && row->meta != sk_bits_of(finding->value)) ||
           !sk_slice_equal(row->bytes, finding->bytes);
}

void sk_findings_refresh(sk_findings *findings, const sk_keyspace *keyspace, const sk_finding *finding)
{
    sk_rule_row row = row_of(findings, finding->kind, finding->name);
    sk_value stored;
    bool informs_leader = sk_text_begins(finding->name, sk_slice_text(SK_SUBJECT_CLOCK)); // see SK_FOLLOWS_CLOCK
    if (sk_rule_row_get(keyspace, &row, &stored) && differs(&stored, finding) &&
        (informs_leader || has_event_soon(findings, keyspace, finding)))
        sk_findings_change(findings, finding);
}

// Beyond the bound there is a reserve, for the accounts that have too few series to be the cause.
bool sk_findings_have_room(const sk_keyspace *keyspace, sk_slice name, uint64_t taken)
{
    sk_series_payers room;
    if (taken < SK_FINDINGS_MAX) return true;
    if (taken >= SK_FINDINGS_MAX + SK_FINDINGS_MAX / 4) return false;
    sk_slice account = sk_alarm_payer(keyspace, name, &room);
    return account.size && sk_series_count_of(keyspace, account) <= SK_FINDINGS_MAX / 16;
}

bool sk_findings_add(sk_findings *findings, const sk_keyspace *keyspace, const sk_finding *finding)
{
    sk_rule_row row = row_of(findings, finding->kind, finding->name), group = {.kind = row.kind, .id = row.id};
    bool had = sk_rule_row_exists(keyspace, &row);
    if (!finding->holds) {
        if (had && finding->kind == SK_FOUND_UNKNOWN) sk_name_set_add(&findings->known, finding->name);
        return true;
    }
    // One that has its row is noted even beyond the bound, or it would seem to have ended.
    bool fits = sk_name_set_count(&findings->holding[finding->kind]) < SK_FINDINGS_MAX;
    bool begins = !had && sk_findings_have_room(keyspace, finding->name,
                                                sk_rule_row_count(keyspace, &group) + findings->begun[finding->kind]);
    if (fits || had || begins) sk_name_set_add(&findings->holding[finding->kind], finding->name);
    if (had) {
        sk_findings_refresh(findings, keyspace, finding);
    } else if (begins) {
        findings->begun[finding->kind]++;
        sk_findings_change(findings, finding);
    }
    return fits;
}

bool sk_findings_keep(sk_findings *findings, const sk_keyspace *keyspace, enum sk_finding_kind kind, sk_slice name)
{
    sk_rule_row row = row_of(findings, kind, name);
    bool had = sk_rule_row_exists(keyspace, &row);
    if (had) sk_name_set_add(&findings->holding[kind], name);
    return had;
}

void sk_findings_end(sk_findings *findings, const sk_keyspace *keyspace, enum sk_finding_kind kind)
{
    sk_rule_row group = row_of(findings, kind, (sk_slice){0});
    sk_slice name;
    sk_name_set_sort(&findings->holding[kind]);
    for (uint64_t i = 0; sk_rule_row_at(keyspace, &group, i, &name, &(sk_value){0}); i++) {
        if (sk_name_set_has(&findings->holding[kind], name)) continue;
        bool is_dropped = kind == SK_FOUND_UNKNOWN && !sk_name_set_has(&findings->known, name);
        sk_findings_change(findings, &(sk_finding){.name = name, .kind = kind, .is_dropped = is_dropped});
    }
}

void sk_findings_end_unknown(sk_findings *findings, const sk_keyspace *keyspace)
{
    sk_name_set_sort(&findings->known);
    sk_findings_end(findings, keyspace, SK_FOUND_UNKNOWN);
    sk_findings_end(findings, keyspace, SK_FOUND_UNSEEN);
}

bool sk_findings_have_failed(const sk_keyspace *keyspace, sk_slice rule)
{
    sk_value row;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(ERROR, .name = rule), &row) && row.meta &&
           sk_text_begins(row.bytes, sk_slice_text(SK_FINDINGS_ERROR));
}

// A step sees only the last state of a condition. So an order ends before a condition whose earlier change has had no
// step yet. It may then be empty, and only brings that step.
static size_t size_of_order(const sk_findings *findings, const sk_keyspace *keyspace, sk_slice changes)
{
    uint64_t names[SK_FINDINGS_OF_ORDER];
    size_t size = 0, count = 0;
    sk_slice rest = changes;
    sk_finding finding;
    for (size_t i = 0; i < SK_FINDINGS_OF_ORDER && sk_findings_read_next(&rest, &finding); i++) {
        if (finding.kind == SK_FOUND_CONDITION) {
            size_t at = 0;
            for (names[count] = hash_of(finding.name); names[at] != names[count];) at++;
            if (at < count++ ||
                sk_rule_row_exists(keyspace, SK_RULE_ROW(CHANGED, .id = findings->rule, .name = finding.name)))
                break;
        }
        size = changes.size - rest.size;
    }
    return size;
}

bool sk_findings_write(sk_findings *findings, const sk_keyspace *keyspace, sk_slice rule, sk_slice error,
                       sk_buffer *out)
{
    bool has_changes = findings->written < findings->changes.size;
    if (!has_changes && (findings->has_told || (error.size != 0) == sk_findings_have_failed(keyspace, rule)))
        return false;
    sk_write_sized(out, rule);
    sk_write_varint(out, findings->rule);
    sk_write_sized(out, error);
    findings->has_told = true;
    if (!has_changes) return true;
    sk_slice changes = sk_text_after(sk_buffer_slice(&findings->changes), findings->written);
    changes.size = size_of_order(findings, keyspace, changes);
    sk_buffer_append_slice(out, changes);
    findings->written += changes.size;
    return true;
}

void sk_findings_clear(sk_findings *findings)
{
    for (size_t i = 0; i < SK_FINDING_KINDS; i++) sk_name_set_deinit(&findings->holding[i]);
    sk_name_set_deinit(&findings->known);
    sk_buffer_deinit(&findings->changes);
    *findings = (sk_findings){.rule = findings->rule, .next_ms = findings->next_ms};
}

// ---- Reading ----

static bool pass(sk_slice *argument, const sk_reader *reader)
{
    if (!reader->bad) *argument = sk_text_after(*argument, argument->size - sk_reader_left(reader));
    return !reader->bad;
}

bool sk_findings_read_head(sk_slice *argument, sk_slice *rule, uint64_t *id, sk_slice *error)
{
    sk_reader reader = sk_reader_make(*argument);
    *rule = sk_read_sized(&reader);
    *id = sk_read_varint(&reader);
    *error = sk_read_sized(&reader);
    return pass(argument, &reader);
}

bool sk_findings_read_next(sk_slice *argument, sk_finding *out)
{
    sk_reader reader = sk_reader_make(*argument);
    uint8_t kind = sk_read_u8(&reader), change = sk_read_u8(&reader);
    if (kind >= SK_FINDING_KINDS) return false;
    out->kind = kind;
    out->holds = change & HOLDS;
    out->is_dropped = change & IS_DROPPED;
    out->is_late = change & IS_LATE;
    out->is_edited = change & IS_EDITED;
    out->cause = (enum sk_truth_cause)(change >> CAUSE_SHIFT & CAUSE_BITS);
    out->name = sk_read_sized(&reader);
    out->bytes = sk_read_sized(&reader);
    out->value = sk_double_of(sk_read_u64(&reader));
    out->time = change & HAS_TIME ? sk_read_varint(&reader) : 0;
    return pass(argument, &reader);
}
