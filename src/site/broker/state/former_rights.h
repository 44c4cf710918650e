// What somebody was allowed to write before a change of rights, and which series have had readings refused since. From
// level 6 on.
//
// Anybody can have a message refused, so that alone must alarm nobody. It counts only if its sender had the right until
// some change, and its series has had no sample after that change. A *holder* is the account of a user or a device
// (site/series/format/account.h). The rows lie behind those of readers.h, and go with their holder:
//
//     key                                             number        bytes
//     2^32 + 1, holder                                              its last few changes, the latest first
//     2^32 + 2, the holder's hash, space, series' key `since_ms`    sk_refused_series
#ifndef SK_SITE_BROKER_STATE_FORMER_RIGHTS_H
#define SK_SITE_BROKER_STATE_FORMER_RIGHTS_H

#include "site/broker/state/table.h"

enum { SK_LINK_NEWS_OF_REFUSAL = 64 }; // the `news_kind` of its SK_MQTT_STEP_LINK_NEWS, beyond those of link_health.h

// ---- Changes of rights. No argument is borrowed from the table, except `user` ----

void sk_former_rights_of_user(sk_mqtt_change *change,
                              sk_slice user); // an encoded sk_mqtt_user, whose rules are replaced
// The device no longer borrows the rights of this user, or is no longer behind this gateway. Either may be empty.
void sk_former_rights_of_device(sk_mqtt_change *change, sk_slice id, sk_slice user, sk_slice gateway);
void sk_former_rights_forget(sk_mqtt_change *change, sk_slice holder);

// ---- Refusals ----

typedef struct sk_refused_series {
    sk_slice holder, client_id, name; // the name is what %u stands for
    uint32_t user;
    sk_slice topic;
    uint64_t since_ms; // a sample with a later time was not taken under the former right
    uint32_t space;
    sk_slice key;
} sk_refused_series;

// `since_ms` for this sender and topic, or 0 if it never had the right. `user_name` is the user whose rules it has now.
uint64_t sk_former_right_since(const sk_keyspace *keyspace, const sk_refused_series *refused, sk_slice user_name);
bool sk_refused_series_is_news(const sk_keyspace *keyspace, const sk_refused_series *refused);
sk_mqtt_record sk_refused_series_step(const sk_refused_series *refused, sk_buffer *room);
void sk_refused_series_take_step(sk_mqtt_change *change, const sk_mqtt_record *step);

// Those of one holder follow each other. `out` borrows from the table.
sk_mqtt_scan sk_refused_series_rows(const sk_keyspace *keyspace);
bool sk_refused_series_next(sk_mqtt_scan *scan, sk_refused_series *out);
bool sk_refused_series_is_allowed_again(const sk_keyspace *keyspace, const sk_refused_series *refused);

#endif
