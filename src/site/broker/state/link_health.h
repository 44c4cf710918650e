// What has gone wrong with each link, in a row of its own, so that every node can tell. A link that has had no trouble
// has no row. News come from the entry that follows a link, or from the node that did (site/broker/node/link_reports.h).
#ifndef SK_SITE_BROKER_STATE_LINK_HEALTH_H
#define SK_SITE_BROKER_STATE_LINK_HEALTH_H

#include "site/broker/state/route.h"

#define SK_ERR_LINK_WRONG_TYPE "WRONGTYPE this key holds another kind of value, so the link could never append to it"

// Stored: only add to them.
enum sk_link_news_kind {
    SK_LINK_NO_NEWS,
    SK_LINK_STORED,   // a write has worked
    SK_LINK_FAILED,   // a write has not
    SK_LINK_UNREAD,   // a payload gave no sample, or not all
    SK_LINK_UNTIMED,  // a payload's time could not be used, or is in doubt
    SK_LINK_ZONELESS, // the same, for want of a ZONE
    SK_LINK_COMMAS,   // a value with a decimal comma gave no sample
    SK_LINK_WORDS,    // a word was left out, since no DESCRIBE makes its field a state; from level 5 on
    SK_LINK_NEWS_KINDS,
};

typedef struct sk_link_news {
    enum sk_link_news_kind kind;
    sk_slice topic, reason; // either may be empty
} sk_link_news;

enum { SK_LINK_TEXT_MAX = 200 }; // of a topic or a reason that is kept; decides outcomes

// The same for a link's row and for its copies. Options are part of it, so a link that is made anew starts afresh.
uint64_t sk_link_id(sk_mqtt_route_name row);
sk_link_news sk_link_news_of_reply(sk_slice topic, sk_slice reply); // of XADD or TS.INGEST, in RESP2
sk_link_news sk_link_news_cut(sk_link_news news);                   // to what is kept

typedef struct sk_link_tally {
    uint64_t count, last_ms; // the latter since 1970
    sk_slice topic, reason;  // of the last one
} sk_link_tally;

typedef struct sk_link_health {
    bool is_failing;
    sk_link_tally tallies[SK_LINK_NEWS_KINDS]; // from SK_LINK_FAILED on
} sk_link_health;

sk_link_health sk_link_health_of(const sk_keyspace *keyspace, uint64_t id); // borrows from the table
// Whether a write that has worked shows that the failure is over. One sensor's write says little about another's.
bool sk_link_is_mended_by(const sk_link_health *health, sk_slice topic, uint64_t now_ms);
bool sk_link_had_lately(const sk_link_health *health, enum sk_link_news_kind kind, uint64_t now_ms);
// A write that meets an obstacle is tried again. One that is refused is lost, and no later write makes up for it.
bool sk_link_was_refused_lately(const sk_link_health *health, uint64_t now_ms);

void sk_link_note(sk_mqtt_change *change, unsigned level, uint64_t id, sk_link_news news);
// SK_MQTT_STEP_LINK_NEWS, which stands for `count` news of one kind.
sk_mqtt_record sk_link_news_step(uint64_t id, sk_link_news news, uint64_t count, sk_buffer *room);
void sk_link_take_step(sk_mqtt_change *change, const sk_mqtt_record *step);

#endif
