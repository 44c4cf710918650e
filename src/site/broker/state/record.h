// What the broker puts into entries, frames, rows and events, as bytes. These layouts are stored: only add to them.
//
// An entry is a transaction without commands (SK_ANSWER_PART), followed by two varints, its node's attachment and its
// number in that attachment, and by steps. Steps, events and the contents of direct batches are all *records*.
#ifndef SK_SITE_BROKER_STATE_RECORD_H
#define SK_SITE_BROKER_STATE_RECORD_H

#include "wire/codec.h"

typedef struct sk_mqtt_message {
    sk_slice topic, payload;
    sk_slice properties; // those that subscribers get unaltered
    uint64_t expires_ms; // by the space's clock; 0: never. In a will: counted from its publication
    uint64_t publisher;  // sk_mqtt_publisher of the client's id; 0: no client
    uint8_t qos;
    bool retain;
    bool may_be_replay; // from level 6 on; see sk_mqtt_may_be_replay
    bool is_accepted;   // see sk_mqtt_publish_accepted; it is not encoded
    // From level 4 on, its origin says these if it knows a link for the topic, or if a mergeable space has the topic.
    bool admitted;       // it has found room in the default space
    bool gathered;       // it follows the links to that space itself, as it does those to other spaces
    uint8_t basis;       // of `arrived_ms`: an sk_arrival_basis. It is not encoded here, but in the kind of its step
    uint64_t heard;      // the sequence that it had heard. The log follows links with a greater number
    uint64_t arrived_ms; // wall time. 0: it says none of these
    sk_slice account;    // who pays for it (site/series/format/account.h), from level 5 on; may be empty
    // From level 6 on: the id of the user whose rights it has, if it is a guest's or a command's. 0: the account says.
    uint32_t user;
} sk_mqtt_message;

// False for the site's own messages, an administrator's MQTT PUBLISH, an import, and those from below level 5.
static inline bool sk_mqtt_has_sender(const sk_mqtt_message *message)
{
    return message->account.size || message->user;
}

uint64_t sk_mqtt_publisher(sk_slice client_id);                // odd
uint64_t sk_mqtt_message_hash(const sk_mqtt_message *message); // of its topic and payload; never 0
void sk_mqtt_message_write(sk_buffer *out, const sk_mqtt_message *message);
bool sk_mqtt_message_read(sk_slice bytes, sk_mqtt_message *out); // borrows from them

// The key of a retained message in a mergeable space says whether that is a will. From level 6 on, so does the step that
// moves a spooled one, whose links then take it as accepted. Reading drops the mark, and earlier releases pass over it.
void sk_mqtt_message_mark_will(sk_buffer *encoded);
bool sk_mqtt_message_is_marked_will(sk_slice bytes);

// A subscription's options, and above them its identifier.
typedef uint64_t sk_mqtt_options;
enum {
    SK_MQTT_OPTION_QOS = 3,
    SK_MQTT_OPTION_NO_LOCAL = 4,
    SK_MQTT_OPTION_KEEP_RETAIN = 8, // Retain As Published
    SK_MQTT_OPTION_ID_SHIFT = 4,
};

// clang-format off
enum sk_mqtt_record_kind {
    // Steps.                        numbers                      name     bytes
    SK_MQTT_STEP_ATTACH = 1,      // node              token               boot, as a varint
    SK_MQTT_STEP_EXPEL = 2,       // attachment
    SK_MQTT_STEP_CONNECT = 3,     // generation        flags      id       the session as asked for
    SK_MQTT_STEP_AS = 4,          // generation                   id                  acts in the next steps; 0: nobody
    SK_MQTT_STEP_END = 5,         // clean_disconnect  expiry_s
    SK_MQTT_STEP_PUBLISH = 6,     // packet_id         base                message    an id at QoS 2 of a stored session
    SK_MQTT_STEP_RELEASE = 7,     // packet_id
    SK_MQTT_STEP_SUBSCRIBE = 8,   // options                      filter   heard      a varint, or nothing: addition.h
    SK_MQTT_STEP_UNSUBSCRIBE = 9, //                   flags      filter   heard
    SK_MQTT_STEP_CHANGED = 10,    //                                                  ends a run of those two
    SK_MQTT_STEP_PROGRESS = 11,   // trim                                  progress
    SK_MQTT_STEP_FALLBACK = 12,   // batch                                 its records
    SK_MQTT_STEP_SAVE = 13,       // stamp                                 message    retained at QoS 0
    SK_MQTT_STEP_SAVED = 14,      //                                                  ends a run of those
    SK_MQTT_STEP_PRESENCE = 15,   // notice            number     device              extension.h
    SK_MQTT_STEP_ENROL = 16,      //                              device   two hashes
    SK_MQTT_STEP_MERGED = 20,     // heard             number     origin   message    of a mergeable space; moved.h
    SK_MQTT_STEP_RESTATE = 21,    //                                       message    that such a topic retains
    SK_MQTT_STEP_EXCESS = 22,     // resource                     account  topic      site/series/state/excess.h; level 5
    SK_MQTT_STEP_UNRETAIN = 23,   //                              topic               its successor has no room; level 5
    SK_MQTT_STEP_ADDITION = 24,   //                                       addition   addition.h; level 6
    SK_MQTT_STEP_LONE = 25,       // as MERGED, but the message's time is a guess: node/lone_times.h; level 6
    SK_MQTT_STEP_WRITTEN = 26,    // queue             sequence                       waiting.h
    SK_MQTT_STEP_GUESSED = 27,    // as MERGED, but stamped by the site's guess; level 6
    SK_MQTT_STEP_LINK_NEWS = 28,  // link              news_kind  topic    count, reason: link_health.h
    SK_MQTT_STEP_AHEAD = 29,      // as the kind in its name's first byte, but not for subscribers: moved.h; level 6
    SK_MQTT_STEP_RIGHTS = 30,     // version           base                users      revoke.h

    // In direct batches.
    SK_MQTT_DIRECT_MESSAGE = 32,  // stamp                                 message
    SK_MQTT_DIRECT_SHARE = 33,    // options           group      id       message    for one member
    SK_MQTT_DIRECT_CLAIM = 34,    // stamp                        id       address    a connection with no session
    SK_MQTT_DIRECT_HEARD = 40,    //                              device              a sleeper's sign of life
    SK_MQTT_DIRECT_VISIT = 41,    //                              device   visit      its connection; level 4

    // Events, for this node's broker. They are not stored.
    SK_MQTT_EVENT_ATTACHED = 64,  // attachment        token
    SK_MQTT_EVENT_EXPELLED,       // attachment
    SK_MQTT_EVENT_ASKED,          // generation                   id       address    somebody else wants the session
    SK_MQTT_EVENT_CONNECTED,      // attachment        token      id       address
    SK_MQTT_EVENT_ENDED,          // generation                   id
    SK_MQTT_EVENT_KICKED,         //                              id
    SK_MQTT_EVENT_CHANGED,        // generation        sequence   id
    SK_MQTT_EVENT_MESSAGE,        // receivers         sequence            message
    SK_MQTT_EVENT_SHARE,          // options           sequence   id       message    sequence 0: it is not queued
    SK_MQTT_EVENT_FALLBACK,       // attachment        number              its records
    SK_MQTT_EVENT_SAVE,           // stamp                                 message
    SK_MQTT_EVENT_SAVED,          // attachment
    SK_MQTT_EVENT_DEVICE,         //                              device              it or its presence has changed
    SK_MQTT_EVENT_MOVED,          // attachment        sequence   source   message    retained, by MERGED or RESTATE
    SK_MQTT_EVENT_ADDED,          // generation        flags      id       filter     the flags are its options
    SK_MQTT_EVENT_MOVED_AHEAD,    // as MOVED, but only the extension has got it
    SK_MQTT_EVENT_MOVED_BEHIND,   // as MOVED, but only subscribers have got it
    SK_MQTT_EVENT_REPLACED,       //                   sequence            message    it has removed the one retained then
};
// clang-format on

enum {
    SK_MQTT_CONNECT_CLEAN = 1,
    SK_MQTT_CONNECT_FORCE = 2,
    SK_MQTT_CONNECT_INHERIT = 4, // it resumes the session even if that has another login. Level 4
    SK_MQTT_DATED = 8,           // of CONNECT and UNSUBSCRIBE: its time is kept (addition.h). Level 6
};
enum { SK_MQTT_RESTATED = 2 }; // `receivers` is 0 for all, 1 for those that store it, or this: those, at any QoS

// Orders what happens outside the log: by how much of the log its node had heard, then by a logical clock.
typedef struct sk_mqtt_stamp {
    uint64_t sequence, tick;
} sk_mqtt_stamp;

static inline bool sk_mqtt_stamp_after(sk_mqtt_stamp a, sk_mqtt_stamp b)
{
    return a.sequence != b.sequence ? a.sequence > b.sequence : a.tick > b.tick;
}

// Each kind has two numbers at most. The list above says by which names it knows them.
typedef struct sk_mqtt_record {
    enum sk_mqtt_record_kind kind;
    union {
        uint64_t numbers[2]; // as they are encoded
        sk_mqtt_stamp stamp;
        struct {
            union {
                uint64_t node, attachment, generation, clean_disconnect, packet_id, options, trim, batch, notice, heard;
                uint64_t queue, link, version, receivers, resource;
            };
            union {
                uint64_t token, flags, expiry_s, number, sequence, news_kind, base, group;
            };
        };
    };
    sk_slice name, bytes;
} sk_mqtt_record;

#define SK_MQTT_RECORD(kind, ...) (&(sk_mqtt_record){SK_MQTT_##kind, __VA_ARGS__})

void sk_mqtt_record_write(sk_buffer *out, const sk_mqtt_record *record);
bool sk_mqtt_record_next(sk_reader *reader, sk_mqtt_record *out); // false at the end, and at malformed bytes

typedef struct sk_mqtt_session {
    uint64_t number;           // names its other rows and its own queue
    uint64_t generation;       // of its latest connection
    uint64_t attachment;       // of that connection's node; 0: it has ended
    uint64_t token;            // by which that node knows the connection
    uint64_t maybe_sent;       // messages up to this sequence may have been sent, whatever its progress says
    uint64_t ends_ms, will_ms; // while it is away; 0: never
    uint32_t user, expiry_s, will_delay_s;
    bool resumed;
    sk_slice address;
    sk_slice will; // a message, or empty
    bool has_name; // from level 4 on
    sk_slice name; // what %u stands for in its user's rules
} sk_mqtt_session;

void sk_mqtt_session_write(sk_buffer *out, const sk_mqtt_session *session);
bool sk_mqtt_session_read(sk_slice bytes, sk_mqtt_session *out);

// ---- Progress: varints floor and sent, then open deliveries ----

// Queued messages up to `floor` are done. So are those up to `sent` that are not open.
typedef struct sk_mqtt_progress {
    uint64_t floor, sent;
    sk_reader open;
} sk_mqtt_progress;

enum sk_mqtt_await {
    SK_MQTT_AWAIT_PUBACK = 1,
    SK_MQTT_AWAIT_PUBREC = 2,
    SK_MQTT_AWAIT_PUBCOMP = 3,
    SK_MQTT_AWAIT_WALK = 4, // no delivery: retained messages for `filter`, from `topic` on
};

typedef struct sk_mqtt_open {
    enum sk_mqtt_await await;
    uint64_t sequence; // 0: a retained message, which has the other fields
    uint16_t id;
    sk_mqtt_options options;
    sk_slice topic, filter;
} sk_mqtt_open;

bool sk_mqtt_progress_read(sk_slice bytes, sk_mqtt_progress *out);
void sk_mqtt_open_write(sk_buffer *out, uint64_t floor, const sk_mqtt_open *open);
bool sk_mqtt_open_next(sk_mqtt_progress *progress, sk_mqtt_open *out); // sequences ascend

#endif
