#include "site/broker/node/link_reports.h"

#include "base/level.h"
#include "base/words.h"
#include "node/members/wall.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/link_space.h"
#include "site/broker/state/link_loss.h"
#include "site/broker/state/link_write.h"

enum { REPORTS_MAX = 256 * SK_LINK_NEWS_KINDS }; // for as many links as there can be
enum { ROUTINE_FROM = 32 }; // somebody who tries a new link sends fewer bad messages, and looks at each

static const sk_ns pause_between = 5 * SK_S;

// The news of one kind about one link, with the texts of the last.
typedef struct report {
    uint64_t id, count;
    enum sk_link_news_kind kind;
    bool waits; // for later news of its kind
    size_t topic_size, reason_size;
    uint8_t topic[SK_LINK_TEXT_MAX], reason[SK_LINK_TEXT_MAX];
} report;

static size_t count_of(const sk_broker *broker)
{
    return broker->link_reports.list.size / sizeof(report);
}

static report *report_at(const sk_broker *broker, size_t index)
{
    return (report *)(void *)broker->link_reports.list.data + index;
}

static report *find(const sk_broker *broker, uint64_t id, enum sk_link_news_kind kind)
{
    for (size_t i = 0; i < count_of(broker); i++) {
        report *one = report_at(broker, i);
        if (one->id == id && one->kind == kind) return one;
    }
    return NULL;
}

// Nearly all writes work, and few of them are news. A failure may still be on its way to the table.
static bool ends_failure(const sk_broker *broker, uint64_t id, sk_slice topic)
{
    const report *failed = find(broker, id, SK_LINK_FAILED);
    sk_link_health health = sk_link_health_of(broker->keyspace, id);
    if (!failed && !health.is_failing) return false;
    uint64_t now_ms = sk_wall_look(broker->members).now_ms;
    if (failed) {
        health.is_failing = true;
        health.tallies[SK_LINK_FAILED] = (sk_link_tally){1, now_ms, .topic = {failed->topic, failed->topic_size}};
    }
    return sk_link_is_mended_by(&health, topic, now_ms);
}

bool sk_mqtt_link_news_are_routine(const sk_broker *broker, uint64_t id, sk_link_news news)
{
    return news.kind != SK_LINK_STORED && news.kind != SK_LINK_FAILED &&
           sk_link_health_of(broker->keyspace, id).tallies[news.kind].count >= ROUTINE_FROM;
}

// Some devices have a word in every message. Telling of each would cost a write to the disk, so once the table has had
// one within the hour, they are only counted here.
static bool can_wait(const sk_broker *broker, uint64_t id, enum sk_link_news_kind kind)
{
    if (kind != SK_LINK_WORDS) return false;
    sk_link_health health = sk_link_health_of(broker->keyspace, id);
    return sk_link_had_lately(&health, kind, sk_wall_look(broker->members).now_ms);
}

static bool all_wait(const sk_broker *broker)
{
    for (size_t i = 0; i < count_of(broker); i++) {
        if (!report_at(broker, i)->waits) return false;
    }
    return true;
}

static void keep_waiting(sk_broker *broker)
{
    size_t kept = 0;
    for (size_t i = 0; i < count_of(broker); i++) {
        if (report_at(broker, i)->waits) *report_at(broker, kept++) = *report_at(broker, i);
    }
    broker->link_reports.list.size = kept * sizeof(report);
    if (!kept) sk_buffer_deinit(&broker->link_reports.list);
}

void sk_mqtt_link_report(sk_broker *broker, uint64_t id, sk_link_news news)
{
    if (broker->env->level < SK_LEVEL_4 || !broker->keyspace || news.kind == SK_LINK_NO_NEWS) return;
    if (news.kind == SK_LINK_STORED && !ends_failure(broker, id, news.topic)) return;
    report *stored = news.kind == SK_LINK_FAILED ? find(broker, id, SK_LINK_STORED) : NULL;
    if (stored) stored->count = 0;
    news = sk_link_news_cut(news);
    report *one = find(broker, id, news.kind);
    if (!one && count_of(broker) == REPORTS_MAX) return;
    if (!one) {
        sk_buffer_append(&broker->link_reports.list, &(report){.id = id, .kind = news.kind}, sizeof(report));
        one = report_at(broker, count_of(broker) - 1);
    }
    one->count++;
    one->waits = can_wait(broker, id, news.kind);
    sk_slice topic = {one->topic, one->topic_size}, reason = {one->reason, one->reason_size};
    // A case that has been sent must not stay, or each harmless message would send it again as new.
    if (one->count > 1 && sk_link_loss_outweighs(reason, news.reason, sk_slice_equal(topic, news.topic))) return;
    one->topic_size = news.topic.size;
    one->reason_size = news.reason.size;
    if (news.topic.size) memcpy(one->topic, news.topic.data, news.topic.size);
    if (news.reason.size) memcpy(one->reason, news.reason.data, news.reason.size);
}

static bool has_failed_for_room(const sk_broker *broker, uint64_t id)
{
    sk_link_health health = sk_link_health_of(broker->keyspace, id);
    return health.is_failing && sk_text_begins(health.tallies[SK_LINK_FAILED].reason, sk_slice_text("OOM"));
}

// Only the space's leader may say that there is room, because a follower's copy may be from before the space filled.
static bool has_room(const sk_broker *broker, sk_mqtt_route_name link)
{
    const sk_space *space = sk_mqtt_link_space(broker, link, &(size_t){0});
    const sk_keyspace *copy = sk_mqtt_link_copy(space);
    return copy && sk_space_leads(space) && !sk_keyspace_is_full(copy, 0);
}

// A link that a full space has made fail, and whose space has room again. Its next message may be a day away.
static bool find_relieved(const sk_broker *broker, uint64_t *from, uint64_t *id)
{
    bool any = false;
    if (!broker->link_count) return false;
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY(LINK_HEALTH), 0);
         !any && sk_mqtt_scan_next(&scan);)
        any = scan.value.meta && has_failed_for_room(broker, scan.number);
    if (!any) return false;
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY1(LINK, *from), 0); sk_mqtt_scan_next(&scan);) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        *from = scan.number + 1;
        *id = sk_link_id(link);
        if (has_room(broker, link) && has_failed_for_room(broker, *id)) return true;
    }
    return false;
}

static bool send_reliefs(sk_broker *broker)
{
    sk_buffer room = {0};
    bool any = false;
    for (uint64_t from = 0, id; find_relieved(broker, &from, &id); any = true) {
        sk_mqtt_record step = sk_link_news_step(id, (sk_link_news){.kind = SK_LINK_STORED}, 1, &room);
        sk_mqtt_log_add(broker, &step);
    }
    sk_buffer_deinit(&room);
    return any;
}

sk_ns sk_mqtt_link_reports_deadline(const sk_broker *broker)
{
    bool may_log = broker->attachment.id && !broker->attachment.leaving && !sk_mqtt_lane_is_full(broker, &broker->log);
    bool due = may_log && (!all_wait(broker) || find_relieved(broker, &(uint64_t){0}, &(uint64_t){0}));
    return due ? broker->link_reports.due_at : SK_NEVER;
}

static bool send_reports(sk_broker *broker, bool of_success)
{
    sk_buffer room = {0};
    bool any = false;
    for (size_t i = 0; i < count_of(broker); i++) {
        report *one = report_at(broker, i);
        if (!one->count || one->waits || (one->kind == SK_LINK_STORED) != of_success) continue;
        sk_link_news news = {one->kind, {one->topic, one->topic_size}, {one->reason, one->reason_size}};
        sk_mqtt_record step = sk_link_news_step(one->id, news, one->count, &room);
        sk_mqtt_log_add(broker, &step);
        one->count = 0;
        any = true;
    }
    sk_buffer_deinit(&room);
    return any;
}

// A success that is still counted came after the last failure. What has been sent is kept for one more pause.
void sk_mqtt_link_reports_turn(sk_broker *broker)
{
    if (broker->env->now < sk_mqtt_link_reports_deadline(broker)) return;
    bool any = send_reliefs(broker);
    any |= send_reports(broker, false);
    any |= send_reports(broker, true);
    if (any) broker->link_reports.due_at = broker->env->now + pause_between;
    else keep_waiting(broker);
}
