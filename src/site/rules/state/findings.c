#include "site/rules/state/findings.h"

#include <stdlib.h>
#include "base/hash.h"
#include "base/words.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/share.h"
#include "wire/codec.h"

enum { HAS_ENDED, HOLDS, IS_DROPPED };

static uint64_t hash_of(sk_slice name)
{
    return sk_hash64(0, name.data, name.size);
}

static int compare_hashes(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

enum sk_rule_row_kind sk_finding_row(enum sk_finding_kind kind)
{
    static const enum sk_rule_row_kind rows[] = {SK_RULE_ROW_CONDITION, SK_RULE_ROW_UNKNOWN, SK_RULE_ROW_UNSEEN,
                                                 SK_RULE_ROW_STALE, SK_RULE_ROW_JUDGED};
    return rows[kind];
}

static sk_rule_row row_of(const sk_findings *findings, enum sk_finding_kind kind, sk_slice name)
{
    return (sk_rule_row){.kind = sk_finding_row(kind), .id = findings->rule, .name = name};
}

// ---- Sets of names ----

static size_t count_of(const sk_buffer *hashes)
{
    return hashes->size / sizeof(uint64_t);
}

static void note_name(sk_buffer *hashes, sk_slice name)
{
    uint64_t hash = hash_of(name);
    sk_buffer_append(hashes, &hash, sizeof hash);
}

static void sort(sk_buffer *hashes)
{
    if (hashes->size) qsort(hashes->data, count_of(hashes), sizeof(uint64_t), compare_hashes);
}

static bool has_name(const sk_buffer *sorted, sk_slice name)
{
    uint64_t hash = hash_of(name);
    return sorted->size && bsearch(&hash, sorted->data, count_of(sorted), sizeof hash, compare_hashes);
}

// ---- Collecting ----

static void add_change(sk_findings *findings, const sk_finding *finding)
{
    findings->has_more |= findings->change_count == SK_FINDINGS_OF_ORDER;
    if (findings->has_more) return;
    findings->change_count++;
    sk_write_u8(&findings->changes, (uint8_t)finding->kind);
    sk_write_u8(&findings->changes, finding->holds ? HOLDS : finding->is_dropped ? IS_DROPPED : HAS_ENDED);
    sk_write_sized(&findings->changes, finding->name);
    sk_write_sized(&findings->changes, finding->bytes);
    sk_write_u64(&findings->changes, sk_bits_of(finding->value));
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

// Beyond the bound there is a reserve, for the accounts that have too few series to be the cause.
static bool has_room(const sk_keyspace *keyspace, sk_slice name, uint64_t taken)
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
    sk_value stored;
    bool had = sk_rule_row_get(keyspace, &row, &stored);
    if (!finding->holds) {
        if (had && finding->kind == SK_FOUND_UNKNOWN) note_name(&findings->known, finding->name);
        return true;
    }
    // One that has its row is noted even beyond the bound, or it would seem to have ended.
    bool fits = count_of(&findings->holding[finding->kind]) < SK_FINDINGS_MAX;
    bool begins =
        !had && has_room(keyspace, finding->name, sk_rule_row_count(keyspace, &group) + findings->begun[finding->kind]);
    if (fits || had || begins) note_name(&findings->holding[finding->kind], finding->name);
    if (had) {
        if (differs(&stored, finding) && has_event_soon(findings, keyspace, finding)) add_change(findings, finding);
    } else if (begins) {
        findings->begun[finding->kind]++;
        add_change(findings, finding);
    }
    return fits;
}

bool sk_findings_keep(sk_findings *findings, const sk_keyspace *keyspace, enum sk_finding_kind kind, sk_slice name)
{
    sk_rule_row row = row_of(findings, kind, name);
    bool had = sk_rule_row_exists(keyspace, &row);
    if (had) note_name(&findings->holding[kind], name);
    return had;
}

static void end_others(sk_findings *findings, const sk_keyspace *keyspace, enum sk_finding_kind kind,
                       sk_vanished_judge *judge)
{
    sk_rule_row group = row_of(findings, kind, (sk_slice){0});
    sk_slice name;
    sk_value row;
    sort(&findings->holding[kind]);
    for (uint64_t i = 0; !findings->has_more && sk_rule_row_at(keyspace, &group, i, &name, &row); i++) {
        if (has_name(&findings->holding[kind], name)) continue;
        enum sk_vanished fate = judge ? judge->judge(judge, name, row.bytes) : SK_VANISHED_ENDS;
        if (kind == SK_FOUND_UNKNOWN && !has_name(&findings->known, name)) fate = SK_VANISHED_IS_DROPPED;
        if (fate != SK_VANISHED_STAYS)
            add_change(findings, &(sk_finding){.name = name, .kind = kind, .is_dropped = fate != SK_VANISHED_ENDS});
    }
}

void sk_findings_end_conditions(sk_findings *findings, const sk_keyspace *keyspace, sk_vanished_judge *judge)
{
    end_others(findings, keyspace, SK_FOUND_CONDITION, judge);
}

void sk_findings_end_unknown(sk_findings *findings, const sk_keyspace *keyspace)
{
    sort(&findings->known);
    end_others(findings, keyspace, SK_FOUND_UNKNOWN, NULL);
    end_others(findings, keyspace, SK_FOUND_UNSEEN, NULL);
}

bool sk_findings_have_failed(const sk_keyspace *keyspace, sk_slice rule)
{
    sk_value row;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(ERROR, .name = rule), &row) && row.meta &&
           sk_text_begins(row.bytes, sk_slice_text(SK_FINDINGS_ERROR));
}

bool sk_findings_write(const sk_findings *findings, const sk_keyspace *keyspace, sk_slice rule, sk_slice error,
                       sk_buffer *out)
{
    if (!findings->change_count && (error.size != 0) == sk_findings_have_failed(keyspace, rule)) return false;
    sk_write_sized(out, rule);
    sk_write_varint(out, findings->rule);
    sk_write_sized(out, error);
    sk_buffer_append_slice(out, sk_buffer_slice(&findings->changes));
    return true;
}

void sk_findings_clear(sk_findings *findings)
{
    for (size_t i = 0; i < SK_FINDING_KINDS; i++) sk_buffer_deinit(&findings->holding[i]);
    sk_buffer_deinit(&findings->known);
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
    out->holds = change == HOLDS;
    out->is_dropped = change == IS_DROPPED;
    out->name = sk_read_sized(&reader);
    out->bytes = sk_read_sized(&reader);
    out->value = sk_double_of(sk_read_u64(&reader));
    return pass(argument, &reader);
}
