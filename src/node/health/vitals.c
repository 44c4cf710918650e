#include "node/health/vitals.h"

#include "wire/codec.h"

enum { HAS_BATTERY = 1, CHARGING = 2, STOPPING = 4, DISK_FAILS = 8, DISK_LOW = 16, STRANDED = 32, CATCHING_UP = 64 };
enum { LACKS_MEMORY = 128 };
enum { TAG_RISK = 2, RISK_SIZE_MAX = 2 + 3 * SK_VARINT_SIZE_MAX };
enum { TAG_TROUBLES = 3, TROUBLES_SIZE_MAX = 2 + 2 * SK_VARINT_SIZE_MAX };
enum { TAG_SITE = 4, SITE_FIELDS = 10, SITE_SIZE_MAX = 3 + SITE_FIELDS * SK_VARINT_SIZE_MAX };
enum { TAG_DISK = 8, DISK_SIZE_MAX = 2 + 3 * SK_VARINT_SIZE_MAX };
enum { TAG_ADDRESS = 9, ADDRESS_SIZE_MAX = 2 + (1 + SK_VITALS_PORTS_MAX) * SK_VARINT_SIZE_MAX };
enum { HYSTERESIS = SK_PROFILE_FULL / 10, FORECAST_MINUTES = 5 };

static uint8_t *put_risk(uint8_t *start, const sk_vitals *vitals)
{
    uint8_t *at = sk_put_varint(start + 2, vitals->risk.cause);
    at = sk_put_varint(at, vitals->risk.within_s);
    at = sk_put_varint(at, vitals->priority);
    start[0] = TAG_RISK;
    start[1] = (uint8_t)(at - start - 2);
    return at;
}

static uint8_t *put_troubles(uint8_t *start, const sk_vitals *vitals)
{
    uint8_t *at = sk_put_varint(start + 2, vitals->troubles);
    if (vitals->hog) at = sk_put_varint(at, vitals->hog);
    start[0] = TAG_TROUBLES;
    start[1] = (uint8_t)(at - start - 2);
    return at;
}

static uint8_t *put_disk(uint8_t *start, const sk_disk_vitals *disk)
{
    uint8_t *at = sk_put_varint(start + 2, disk->room);
    at = sk_put_varint(at, disk->history);
    at = sk_put_varint(at, disk->is_short);
    start[0] = TAG_DISK;
    start[1] = (uint8_t)(at - start - 2);
    return at;
}

static uint8_t *put_site(uint8_t *start, const sk_site_vitals *site)
{
    _Static_assert(SITE_SIZE_MAX < 128, "its size takes one byte");
    const uint64_t fields[SITE_FIELDS] = {site->version, site->holding, site->working, site->failing,   site->fresh,
                                          site->sending, site->alarmed, site->gap_s,   site->gap_age_s, site->no_ca};
    uint64_t any = site->found;
    uint8_t *at = start + 2;
    for (size_t i = 0; i < SITE_FIELDS; i++) {
        any |= fields[i];
        at = sk_put_varint(at, fields[i]);
    }
    if (site->found) *at++ = (uint8_t)site->found;
    start[0] = TAG_SITE;
    start[1] = (uint8_t)(at - start - 2);
    return any ? at : start;
}

static uint8_t *put_address(uint8_t *start, const sk_address_vitals *address)
{
    _Static_assert(ADDRESS_SIZE_MAX < 128, "its size takes one byte");
    uint8_t *at = sk_put_varint(start + 2, address->ready);
    for (size_t i = 0; i < SK_VITALS_PORTS_MAX && address->ports[i]; i++) at = sk_put_varint(at, address->ports[i]);
    start[0] = TAG_ADDRESS;
    start[1] = (uint8_t)(at - start - 2);
    return at;
}

void sk_vitals_write(sk_buffer *out, const sk_vitals *vitals, sk_ns now)
{
    const sk_profile *profile = &vitals->profile;
    int flags = profile->has_battery * HAS_BATTERY | profile->charging * CHARGING | vitals->stopping * STOPPING |
                vitals->disk_fails * DISK_FAILS | vitals->disk.is_low * DISK_LOW | vitals->disk.is_stranded * STRANDED |
                vitals->catching_up * CATCHING_UP | vitals->lacks_memory * LACKS_MEMORY;
    int64_t age_ms = (int64_t)(now / SK_MS) - vitals->taken_ms;
    uint32_t priority = vitals->risk.cause ? 0 : vitals->priority;
    enum sk_handover reason = vitals->reason == SK_HANDOVER_RISK ? SK_HANDOVER_FITNESS : vitals->reason;
    uint32_t fields[] = {vitals->id,       age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX,
                         (uint32_t)flags,  profile->battery,
                         profile->drain,   profile->processor,
                         vitals->level,    priority,
                         vitals->disk_us,  vitals->round_trip_us,
                         vitals->loss_ppm, vitals->successor,
                         reason,           vitals->unheard_count};
    uint8_t bytes[sizeof fields / sizeof fields[0] * SK_VARINT_SIZE_MAX + SK_MEMBERS_MAX + RISK_SIZE_MAX +
                  TROUBLES_SIZE_MAX + SITE_SIZE_MAX + DISK_SIZE_MAX + ADDRESS_SIZE_MAX];
    uint8_t *at = bytes;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) at = sk_put_varint(at, fields[i]);
    memcpy(at, vitals->unheard, vitals->unheard_count);
    at += vitals->unheard_count;
    if (vitals->risk.cause) at = put_risk(at, vitals);
    if (vitals->troubles) at = put_troubles(at, vitals);
    at = put_site(at, &vitals->site);
    if (vitals->disk.room) at = put_disk(at, &vitals->disk);
    if (vitals->address.ready) at = put_address(at, &vitals->address);
    sk_write_sized(out, sk_slice_make(bytes, (size_t)(at - bytes)));
}

static uint32_t read_up_to(sk_reader *reader, uint32_t max)
{
    uint64_t value = sk_read_varint(reader);
    if (value > max) reader->bad = true;
    return reader->bad ? 0 : (uint32_t)value;
}

static bool read_risk(sk_slice field, sk_vitals *out)
{
    sk_reader reader = sk_reader_make(field);
    uint64_t cause = sk_read_varint(&reader);
    out->risk.cause = cause < SK_RISK_OTHER ? (enum sk_risk_cause)cause : SK_RISK_OTHER;
    out->risk.within_s = read_up_to(&reader, UINT32_MAX);
    out->priority = read_up_to(&reader, SK_PRIORITY_MAX);
    if (out->reason == SK_HANDOVER_FITNESS) out->reason = SK_HANDOVER_RISK;
    return !reader.bad;
}

static bool read_disk(sk_slice field, sk_disk_vitals *out)
{
    sk_reader reader = sk_reader_make(field);
    out->room = sk_read_varint(&reader);
    out->history = sk_read_varint(&reader);
    out->is_short = read_up_to(&reader, 1);
    return !reader.bad && out->room;
}

static bool read_site(sk_slice field, sk_site_vitals *out)
{
    sk_reader reader = sk_reader_make(field);
    uint64_t *const fields[] = {&out->version, &out->holding, &out->working, &out->failing,
                                &out->fresh,   &out->sending, &out->alarmed};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) *fields[i] = sk_read_varint(&reader);
    out->gap_s = read_up_to(&reader, UINT32_MAX);
    out->gap_age_s = read_up_to(&reader, UINT32_MAX);
    out->no_ca = sk_read_varint(&reader);
    if (reader.bad) return false;
    out->found = sk_read_u8(&reader); // absent if 0
    return true;
}

static bool read_address(sk_slice field, sk_address_vitals *out)
{
    sk_reader reader = sk_reader_make(field);
    *out = (sk_address_vitals){.ready = sk_read_varint(&reader)};
    for (size_t i = 0; i < SK_VITALS_PORTS_MAX && sk_reader_left(&reader); i++) {
        out->ports[i] = (uint16_t)read_up_to(&reader, UINT16_MAX);
        if (!out->ports[i]) return false;
    }
    return !reader.bad && out->ready;
}

bool sk_vitals_read(sk_slice bytes, sk_ns now, sk_vitals *out)
{
    sk_reader reader = sk_reader_make(bytes);
    *out = (sk_vitals){.id = read_up_to(&reader, SK_NODE_ID_MAX)};
    out->taken_ms = (int64_t)(now / SK_MS) - read_up_to(&reader, UINT32_MAX);
    uint32_t flags = read_up_to(&reader, UINT32_MAX);
    out->profile.has_battery = flags & HAS_BATTERY;
    out->profile.charging = flags & CHARGING;
    out->disk_fails = flags & DISK_FAILS;
    out->disk.is_low = flags & DISK_LOW;
    out->disk.is_stranded = flags & STRANDED;
    out->lacks_memory = flags & LACKS_MEMORY;
    out->stopping = flags & STOPPING;
    out->catching_up = flags & CATCHING_UP;
    out->profile.battery = read_up_to(&reader, SK_PROFILE_FULL);
    out->profile.drain = read_up_to(&reader, SK_PROFILE_DRAIN_MAX);
    out->profile.processor = read_up_to(&reader, SK_PROFILE_FULL);
    out->level = (enum sk_energy_level)read_up_to(&reader, SK_ENERGY_CRITICAL);
    out->priority = read_up_to(&reader, SK_PRIORITY_MAX);
    out->disk_us = read_up_to(&reader, UINT32_MAX);
    out->round_trip_us = read_up_to(&reader, UINT32_MAX);
    out->loss_ppm = read_up_to(&reader, 1000000);
    out->successor = read_up_to(&reader, SK_NODE_ID_MAX);
    out->reason = (enum sk_handover)read_up_to(&reader, SK_HANDOVER_FITNESS);
    out->unheard_count = read_up_to(&reader, SK_MEMBERS_MAX);
    for (size_t i = 0; i < out->unheard_count; i++) out->unheard[i] = sk_read_u8(&reader);
    while (!reader.bad && sk_reader_left(&reader)) {
        uint64_t tag = sk_read_varint(&reader);
        sk_slice field = sk_read_sized(&reader);
        if (tag == TAG_RISK && !read_risk(field, out)) return false;
        if (tag == TAG_DISK && !read_disk(field, &out->disk)) return false;
        if (tag == TAG_SITE && !read_site(field, &out->site)) return false;
        if (tag == TAG_ADDRESS && !read_address(field, &out->address)) return false;
        sk_reader value = sk_reader_make(field);
        if (tag == TAG_TROUBLES) out->troubles = sk_read_varint(&value);
        if (tag == TAG_TROUBLES) out->hog = read_up_to(&value, UINT32_MAX); // absent if 0
    }
    return !reader.bad;
}

bool sk_vitals_hears(const sk_vitals *vitals, sk_node_id id)
{
    return !memchr(vitals->unheard, (int)id, vitals->unheard_count);
}

static bool is_below(uint32_t charge, uint32_t threshold, bool was_below)
{
    return threshold && charge < threshold + (was_below ? HYSTERESIS : 0);
}

// Goes by the charge expected in a few minutes, so that a battery that drains fast gets its warning in time.
enum sk_energy_level sk_energy_level_next(enum sk_energy_level level, const sk_profile *profile,
                                          const sk_leadership_config *config)
{
    if (!profile->has_battery) return SK_ENERGY_NORMAL;
    uint32_t used = profile->charging ? 0 : profile->drain * FORECAST_MINUTES / 60;
    uint32_t charge = profile->battery > used ? profile->battery - used : 0;
    if (is_below(charge, config->battery_critical, level == SK_ENERGY_CRITICAL)) return SK_ENERGY_CRITICAL;
    return is_below(charge, config->battery_low, level != SK_ENERGY_NORMAL) ? SK_ENERGY_LOW : SK_ENERGY_NORMAL;
}

const char *sk_energy_level_name(enum sk_energy_level level)
{
    return level == SK_ENERGY_NORMAL ? "normal" : level == SK_ENERGY_LOW ? "low" : "critical";
}
