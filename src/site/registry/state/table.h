// The device registry's replicated state: rows in one table of the default space, beside the broker's (site/broker/state/table.h).
// It changes within the broker's changes, so a change and the messages that tell of it are one entry.
//
//   record.h        a device's description and login, and the options that set them
//   table.h         the rows, and which topics concern them
//   store.h         adding, changing and removing devices; the index; presence; invitations
//   presence_series.h  the history of losses, as a series; absence.h tells the readers of series
//   silence.h       how long a device with EVERY has been waited for, and its loss by that
//   unheard.h       devices that have readings, and have not been heard yet or are in a boot loop
//   twin.h          desired and reported state
//   orders.h        what becomes of desired set-points; order_rows.h stores that
//   switches.h      orders that go to a command topic; late_commands.h keeps older ones from undoing a stop
//   outputs.h       the wanted state of a switch that rules work
//   restored.h      what waits after a restore; queued_commands.h has what is dropped
//   find.h          searching the index; filter.h has the other conditions, and query.h reads them
//   rollout.h       desired state for many devices, so many at a time
//   visit.h         a device's last connections
//   announcement.h  what Home Assistant's and Homie's messages say
//   adopt.h         making devices of those
//   availability.h  their presence, by their availability topics
//   discovery.h     and entities of those, which home_assistant.h and homie.h read
//   newcomer.h      which ids an announcement or an invitation may take
//   entities.h      devices' readings and switches; entity_readings.h makes samples for them
//   part.c          what the broker's entries do here; apply.h has their numbers
//
// Invariants (sk_devices_check): the index lists exactly the terms of each device, its presence among them; a device
// has a CONNECTED row exactly while its presence names an attachment.
#ifndef SK_SITE_REGISTRY_STATE_TABLE_H
#define SK_SITE_REGISTRY_STATE_TABLE_H

#include "site/registry/state/record.h"
#include "redis/keyspace/data.h"

// A key is the row's letter, a group and a zero byte, and a name. A group of digits has them in hexadecimal.
// clang-format off
enum sk_device_row {
    //                                   group      name      number            bytes
    SK_DEVICE_ROW_RECORD = 'D',       //            id                          sk_device
    SK_DEVICE_ROW_PRESENCE = 'P',     //            id        silence.h         sk_presence
    SK_DEVICE_ROW_DESIRED = 'T',      //            id        version           JSON in normal form
    SK_DEVICE_ROW_REPORTED = 'R',     //            id        version           likewise
    SK_DEVICE_ROW_INDEX = 'I',        // term       id
    SK_DEVICE_ROW_LOCATED = 'G',      // geohash    id        geohash
    SK_DEVICE_ROW_CONNECTED = 'O',    // attachment id
    SK_DEVICE_ROW_INVITATION = 'K',   //            SHA-256   its end           varint: how many more; sk_device
    SK_DEVICE_ROW_ADOPTION = 'A',     //            prefix    sk_convention     where the walk over retained topics is
    SK_DEVICE_ROW_ANNOUNCER = 'E',    //            topic                       id
    SK_DEVICE_ROW_ANNOUNCED = 'N',    // id         topic     it takes commands a list of capabilities
    SK_DEVICE_ROW_WATCHED = 'H',      //            topic     last payload's hash; from level 6 on see availability.c
    SK_DEVICE_ROW_WATCHER = 'W',      // topic      id                          sk_availability
    // From level 4 on: rollout.h.
    SK_DEVICE_ROW_ROLLOUT = 'U',      //            name      its state         sk_rollout
    SK_DEVICE_ROW_MEMBER = 'M',       // stage,name id        deadline          by its stage
    SK_DEVICE_ROW_PENDING = 'X',      //            id        its stage         the rollout's name
    // From level 5 on. A restore writes RESTORED and HELD at any level, and older programs pass them over.
    SK_DEVICE_ROW_UPDATED = 'y',      //            id                          the rollout whose patch it has reported
    SK_DEVICE_ROW_DECLARED = 's',     //            id                          (its set-points are known)
    SK_DEVICE_ROW_ORDER = 'o',        // id         point                       sk_device_order
    SK_DEVICE_ROW_ALARMING = 'a',     // the alarm  id/point
    SK_DEVICE_ROW_RESTORED = 'b',     //            id                          desired state that waits
    SK_DEVICE_ROW_DEFERRED = 'd',     //            id                          a patch of rules that waits
    SK_DEVICE_ROW_ENTITY = 'e',       // id         key                         sk_entity
    SK_DEVICE_ROW_FEED = 'f',         // topic      id/key    it is enabled
    SK_DEVICE_ROW_CHOICE = 'c',       // id         key       its owner wants it
    SK_DEVICE_ROW_NAMED = 'n',        //            id                          the name that it announced last
    SK_DEVICE_ROW_HELD = 'h',         //            a rollout, or none for the site
    // From level 6 on: output_rows.h.
    SK_DEVICE_ROW_WISH = 'w',         // id         rule      when it began     sk_wish
    SK_DEVICE_ROW_WISHED = 'x',       // rule       id                          (also without a group: any rule)
    SK_DEVICE_ROW_OUTPUT = 'u',       // id         key                         sk_device_output
    SK_DEVICE_ROW_TROUBLED = 'z',     // trouble    id/key
    SK_DEVICE_ROW_REPORTER = 'q',     // series     id/key    a mark of its value, or 0 if any sample is news
    SK_DEVICE_ROW_SERVICE = 'v',      //            id        the time when it was last disabled or enabled
    SK_DEVICE_ROW_STOP = 't',         // topic      id/key    its sequence      see last_stop.h
    SK_DEVICE_ROW_UNHEARD = 'j',      //            id        since when        not empty after a refusal; see unheard.h
};
// clang-format on

// The letter with which a term of the index begins.
enum sk_device_term {
    SK_TERM_KIND = 'k',
    SK_TERM_CAPABILITY = 'c',
    SK_TERM_LABEL = 'l', // its name, or name=value
    SK_TERM_PLACE = 'p', // and each place around it
    SK_TERM_VIA = 'v',
    SK_TERM_PRESENCE = 's',
    SK_TERM_EXPIRES = 'e', // in digits, and as the row's number; only while the certificate is a login
};

typedef struct sk_device_key {
    enum sk_device_row row;
    sk_slice name, group;
} sk_device_key;

#define SK_DEVICE_ROWS(row_)              (&(sk_device_key){.row = SK_DEVICE_ROW_##row_})
#define SK_DEVICE_KEY(row_, name_)        (&(sk_device_key){.row = SK_DEVICE_ROW_##row_, .name = (name_)})
#define SK_DEVICE_IN(row_, group_, name_) (&(sk_device_key){SK_DEVICE_ROW_##row_, (name_), (group_)})
#define SK_DEVICE_GROUP(row_, group_)     (&(sk_device_key){.row = SK_DEVICE_ROW_##row_, .group = (group_)})

enum { SK_DEVICE_DIGITS = 16, SK_DEVICE_TOPIC_MAX = 512 }; // a longer topic announces nothing
sk_slice sk_device_digits(char out[SK_DEVICE_DIGITS], uint64_t number);

static inline const sk_tree *sk_device_table(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_DEVICES];
}

// Results are borrowed until the table changes. A key may be borrowed from the table; `bytes` may not.
bool sk_device_row_get(const sk_keyspace *keyspace, const sk_device_key *key, sk_value *out);
bool sk_device_row_get_in(const sk_tree *table, const sk_device_key *key, sk_value *out); // in a snapshot of the table
// The first row of the key's group whose name is not less than the key's, or is greater. `value` may be NULL.
bool sk_device_row_from(const sk_keyspace *keyspace, const sk_device_key *key, sk_slice *name, sk_value *value);
bool sk_device_row_after(const sk_keyspace *keyspace, const sk_device_key *key, sk_slice *name, sk_value *value);
uint64_t sk_device_row_rank(const sk_keyspace *keyspace, const sk_device_key *key);  // rows before it
uint64_t sk_device_row_count(const sk_keyspace *keyspace, const sk_device_key *key); // in its group
// sk_device_row_after, and sk_device_row_count unless `count` is NULL, in a snapshot of the table.
bool sk_device_row_after_in(const sk_tree *table, const sk_device_key *key, sk_slice *name, uint64_t *count);
void sk_device_row_put(sk_keyspace *keyspace, const sk_device_key *key, sk_slice bytes, uint64_t number);
void sk_device_row_remove(sk_keyspace *keyspace, const sk_device_key *key);

bool sk_device_get(const sk_keyspace *keyspace, sk_slice id, sk_device *out); // zeroed if there is none
bool sk_device_get_in(const sk_tree *table, sk_slice id, sk_device *out);     // the same in a snapshot of the table
// How many devices have a certificate that ends before that wall time, and when the first of all ends; 0: never.
uint64_t sk_devices_expiring(const sk_keyspace *keyspace, uint64_t before_ms, uint64_t *first_ms);

// ---- Presence ----

enum sk_presence_state {
    SK_PRESENCE_UNKNOWN,
    SK_PRESENCE_ONLINE,
    SK_PRESENCE_SLEEPING,
    SK_PRESENCE_OFFLINE,
    SK_PRESENCE_LOST,
    SK_PRESENCE_STATES
};

typedef struct sk_presence {
    enum sk_presence_state state;
    uint64_t since_ms;   // wall time
    uint64_t attachment; // of the node to which it is connected, or 0
    bool by_will;        // it was last seen with a shared login (node/wills.h); level 6
    // It is lost by its silence alone, and this is what its messages tell (silence.h). Otherwise UNKNOWN; level 6.
    enum sk_presence_state overruled;
} sk_presence;

// Another client's will must not hide the loss of a device that uses its own login.
static inline bool sk_presence_follows_will(const sk_device *device, sk_presence presence)
{
    return !sk_device_has_credential(device) || presence.by_will || presence.state == SK_PRESENCE_UNKNOWN ||
           presence.state == SK_PRESENCE_OFFLINE;
}

enum { SK_PRESENCE_GRACE_MS = 3000 }; // to come back after a connection has ended

const char *sk_presence_name(enum sk_presence_state state);
sk_slice sk_presence_term(enum sk_presence_state state);
sk_presence sk_presence_of(const sk_keyspace *keyspace, sk_slice id);
sk_presence sk_presence_in(const sk_tree *table, sk_slice id);
// Leaves the index as it is, so a new state or attachment needs sk_presence_set.
void sk_presence_put_row(sk_keyspace *keyspace, sk_slice id, sk_presence presence, uint64_t silence_ms);

// ---- Topics ----

#define SK_DEVICE_TOPICS "$skein/device/"

enum sk_device_topic {
    SK_DEVICE_TOPIC_OTHER,
    SK_DEVICE_TOPIC_REPORT,
    SK_DEVICE_TOPIC_DESIRE,
    SK_DEVICE_TOPIC_RESERVED, // only the registry publishes there
};

enum sk_device_topic sk_device_topic_of(sk_slice topic, sk_slice *id);
// The device that may read or write this topic as its own, whether it exists or not. False: none may.
bool sk_device_owner_of(sk_slice topic, bool writes, sk_slice *id);

enum sk_convention { SK_CONVENTION_NONE, SK_CONVENTION_HOME_ASSISTANT, SK_CONVENTION_HOMIE };

enum { SK_ADOPTION_READS = 0x100 }; // added to the number of an ADOPTION row from level 5 on: it makes entities too

const char *sk_convention_name(enum sk_convention convention);
// The adopted convention by which this topic announces something. `rest` is the topic behind that one's prefix.
enum sk_convention sk_convention_of(const sk_keyspace *keyspace, sk_slice topic, sk_slice *rest);
bool sk_adoption_reads(const sk_keyspace *keyspace, sk_slice topic, sk_slice rest); // for such a topic
bool sk_devices_want(const sk_keyspace *keyspace, sk_slice topic); // whether a message there may change something

#endif
