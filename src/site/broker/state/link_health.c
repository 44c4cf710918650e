#include "site/broker/state/link_health.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/words.h"
#include "site/broker/state/link_loss.h"
#include "site/series/state/share.h"

enum { FAILURE_AGED_MS = 10 * 60 * 1000, LATELY_MS = 60 * 60 * 1000 }; // they decide outcomes

uint64_t sk_link_id(sk_mqtt_route_name row)
{
    return sk_hash64(sk_hash64(row.kind, row.filter.data, row.filter.size), row.name.data, row.name.size);
}

// ---- News ----

sk_link_news sk_link_news_of_reply(sk_slice topic, sk_slice reply)
{
    bool is_list = sk_text_begins(reply, sk_slice_text("*"));
    bool failed = is_list ? !sk_text_begins(reply, sk_slice_text("*1\r\n")) : !reply.size || reply.data[0] == '-';
    if (!failed) return (sk_link_news){.kind = SK_LINK_STORED, .topic = topic};
    // The first error of TS.INGEST follows some numbers and its length.
    sk_slice line = {0};
    while (sk_text_next(&reply, '\n', &line) && line.size && line.data[0] && strchr("*:$", line.data[0])) continue;
    if (line.size && (line.data[0] == '-' || line.data[0] == '+')) line = sk_text_after(line, 1);
    if (line.size && line.data[line.size - 1] == '\r') line.size--;
    // The link itself works, and the share or the full space has an alarm of its own.
    if (sk_text_begins(line, sk_slice_text(SK_ERR_NO_ROOM_FOR)))
        return (sk_link_news){SK_LINK_UNREAD, topic, .reason = line};
    return (sk_link_news){SK_LINK_FAILED, topic,
                          .reason = line.size ? line : sk_slice_text("its space did not answer")};
}

// Between two characters.
static sk_slice cut(sk_slice text)
{
    if (text.size <= SK_LINK_TEXT_MAX) return text;
    text.size = SK_LINK_TEXT_MAX;
    while (text.size && (text.data[text.size] & 0xc0) == 0x80) text.size--;
    return text;
}

sk_link_news sk_link_news_cut(sk_link_news news)
{
    return (sk_link_news){news.kind, cut(news.topic), cut(news.reason)};
}

// ---- Reading ----

sk_link_health sk_link_health_of(const sk_keyspace *keyspace, uint64_t id)
{
    sk_link_health health = {0};
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK_HEALTH, id), &row)) return health;
    sk_reader in = sk_reader_make(row.bytes);
    health.is_failing = row.meta != 0;
    for (sk_link_tally *one = &health.tallies[SK_LINK_FAILED]; one < health.tallies + SK_LINK_NEWS_KINDS; one++) {
        one->count = sk_read_varint(&in);
        one->last_ms = sk_read_varint(&in);
        one->topic = sk_read_sized(&in);
        one->reason = sk_read_sized(&in);
    }
    return health;
}

// In either direction, so that a clock that was wrong does not make a trouble last.
static uint64_t distance_ms(uint64_t a, uint64_t b)
{
    return a > b ? a - b : b - a;
}

bool sk_link_is_mended_by(const sk_link_health *health, sk_slice topic, uint64_t now_ms)
{
    const sk_link_tally *failed = &health->tallies[SK_LINK_FAILED];
    return health->is_failing && (!topic.size || !failed->topic.size || sk_slice_equal(cut(topic), failed->topic) ||
                                  distance_ms(now_ms, failed->last_ms) >= FAILURE_AGED_MS);
}

bool sk_link_had_lately(const sk_link_health *health, enum sk_link_news_kind kind, uint64_t now_ms)
{
    const sk_link_tally *tally = &health->tallies[kind];
    return tally->count && distance_ms(now_ms, tally->last_ms) < LATELY_MS;
}

bool sk_link_was_refused_lately(const sk_link_health *health, uint64_t now_ms)
{
    return sk_link_had_lately(health, SK_LINK_FAILED, now_ms) &&
           sk_text_begins(health->tallies[SK_LINK_FAILED].reason, sk_slice_text("ERR "));
}

// ---- Changing ----

static bool would_hide_loss(const sk_link_health *health, sk_link_news news, uint64_t now_ms)
{
    const sk_link_tally *last = &health->tallies[SK_LINK_UNREAD];
    return news.kind == SK_LINK_UNREAD &&
           sk_link_loss_outweighs(last->reason, news.reason, sk_slice_equal(last->topic, cut(news.topic))) &&
           sk_link_had_lately(health, SK_LINK_UNREAD, now_ms);
}

static void note(sk_mqtt_change *change, uint64_t id, sk_link_news news, uint64_t count)
{
    int64_t wall_ms = (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
    uint64_t now_ms = wall_ms > 0 ? (uint64_t)wall_ms : 0;
    sk_link_health health = sk_link_health_of(change->keyspace, id);
    if (news.kind == SK_LINK_WORDS && change->totals.level < SK_LEVEL_5) return;
    if (news.kind == SK_LINK_STORED) {
        if (!sk_link_is_mended_by(&health, news.topic, now_ms)) return;
        health.is_failing = false;
    } else if (change->totals.level >= SK_LEVEL_6 && would_hide_loss(&health, news, now_ms)) {
        health.tallies[SK_LINK_UNREAD].count += count;
    } else {
        news = sk_link_news_cut(news);
        sk_link_tally *tally = &health.tallies[news.kind];
        *tally = (sk_link_tally){tally->count + count, now_ms, news.topic, news.reason};
        health.is_failing |= news.kind == SK_LINK_FAILED;
    }
    sk_buffer bytes = {0}; // the news may borrow from the change's scratch
    for (sk_link_tally *one = &health.tallies[SK_LINK_FAILED]; one < health.tallies + SK_LINK_NEWS_KINDS; one++) {
        if (one == &health.tallies[SK_LINK_WORDS] && !one->count) break; // as at level 4
        sk_write_varint(&bytes, one->count);
        sk_write_varint(&bytes, one->last_ms);
        sk_write_sized(&bytes, one->topic);
        sk_write_sized(&bytes, one->reason);
    }
    sk_mqtt_put(change, SK_MQTT_KEY1(LINK_HEALTH, id), sk_buffer_slice(&bytes), health.is_failing);
    sk_buffer_deinit(&bytes);
}

void sk_link_note(sk_mqtt_change *change, unsigned level, uint64_t id, sk_link_news news)
{
    if (level >= SK_LEVEL_4 && news.kind != SK_LINK_NO_NEWS) note(change, id, news, 1);
}

sk_mqtt_record sk_link_news_step(uint64_t id, sk_link_news news, uint64_t count, sk_buffer *room)
{
    sk_buffer_clear(room);
    sk_write_varint(room, count);
    sk_write_sized(room, news.reason);
    return (sk_mqtt_record){SK_MQTT_STEP_LINK_NEWS, .link = id, .news_kind = news.kind, .name = news.topic,
                            .bytes = sk_buffer_slice(room)};
}

static bool exists(sk_keyspace *keyspace, uint64_t id)
{
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        keyspace->machine.work++;
        if (sk_link_id(sk_mqtt_route_parse(scan.value.bytes)) == id) return true;
    }
    return false;
}

void sk_link_take_step(sk_mqtt_change *change, const sk_mqtt_record *step)
{
    sk_reader in = sk_reader_make(step->bytes);
    uint64_t count = sk_read_varint(&in);
    sk_link_news news = {(enum sk_link_news_kind)step->news_kind, step->name, .reason = sk_read_sized(&in)};
    if (change->totals.level < SK_LEVEL_4 || in.bad || !step->news_kind || step->news_kind >= SK_LINK_NEWS_KINDS)
        return;
    if (exists(change->keyspace, step->link)) note(change, step->link, news, count);
}
