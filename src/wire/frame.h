// Peer frames: what one connection between two nodes carries for all spaces.
//
//   size    u32   bytes after the first three fields
//   crc     u32   CRC-32C of those bytes
//   head    u32   CRC-32C of size and crc. Without it, a corrupted size would stall a link that looks alive
//   kind    u8    enum sk_frame_kind
//   flags   u8    SK_FRAME_TRACED: a trace id (16 bytes) and a span id (8) precede the payload
//   space   varint
//   payload
//
// The first frame in each direction must be a hello. A size above SK_FRAME_SIZE_MAX, an unknown flag, a kind out
// of range, or a wrong CRC closes the connection; there is no resynchronisation.
#ifndef SK_WIRE_FRAME_H
#define SK_WIRE_FRAME_H

#include "base/bytes.h"
#include "base/error.h"
#include "base/level.h"

enum sk_frame_kind {
    SK_FRAME_HELLO = 1,
    SK_FRAME_PROTOCOL = 2,       // a protocol's message of one space
    SK_FRAME_FORWARD = 3,        // requests for the space's leader
    SK_FRAME_ANSWER = 4,         // their answers
    SK_FRAME_SNAPSHOT_OFFER = 5, // snapshot transfer
    SK_FRAME_SNAPSHOT_ACCEPT = 6,
    SK_FRAME_SNAPSHOT_PIECE = 7,
    SK_FRAME_REFUSED = 8, // why the hello was rejected, as text; the connection then closes
    SK_FRAME_CLOCK = 9,   // clock readings
    // A piece of a long frame, split so that it does not block others: varint offset, bytes.
    SK_FRAME_PART = 10,
    SK_FRAME_MARK = 11, // varint: bulk bytes sent so far; echoed at once by MARKED
    SK_FRAME_MARKED = 12,
    SK_FRAME_PUBLISH = 13, // node/pending/broadcast.h
    SK_FRAME_MESSAGE = 14,
    SK_FRAME_ADVERTS = 15, // node/notify/adverts.h
    // A program ignores kinds that it does not know. One that must be understood waits for its level.
    SK_FRAME_MEMBERS = 16,
    SK_FRAME_LEVEL = 17,    // node/members/level.h
    SK_FRAME_PACKED = 18,   // node/members/compression.h
    SK_FRAME_TOPOLOGY = 19, // node/relay/topology.h
    SK_FRAME_CIRCUIT = 20,  // node/relay/circuits.h
    SK_FRAME_AHEAD = 21,    // node/pending/ahead.h
    SK_FRAME_DIGEST = 23,
    SK_FRAME_HEALTH = 24,
    SK_FRAME_REPORT = 26,
    SK_FRAME_TRACE = 27,
    SK_FRAME_HISTORY = 29, // node/history/exchange.h; level 4
    SK_FRAME_USERS = 31,   // node/access/spread.h
    SK_FRAME_QUERY = 34,   // node/pending/remote_reads.h
    SK_FRAME_RESULT = 35,
    SK_FRAME_ASK = 36, // node/query/query.h
    SK_FRAME_TELL = 37,
    SK_FRAME_LINEAGE = 41,      // node/lineage/lineage.c; level 6
    SK_FRAME_CERTIFICATES = 47, // between hosts: host/renewal.h
    SK_FRAME_MQTT_BATCH = 52,   // site/broker/node/peers.h
    SK_FRAME_MQTT_CONFIRM = 53,
    SK_FRAME_KIND_END = 64,
};

enum {
    SK_FRAME_TRACED = 1,
    SK_TRACE_CONTEXT_SIZE = 24,
    SK_FRAME_CHECKED_SIZE = 4 + 4 + 4,
    SK_FRAME_HEADER_SIZE_MAX = SK_FRAME_CHECKED_SIZE + 1 + 1 + 10,
    SK_FRAME_SIZE_MAX = 80 * 1024 * 1024, // the largest request (64 MiB) and room for its envelope
};

typedef struct sk_frame {
    enum sk_frame_kind kind;
    uint8_t flags;
    uint32_t space;
    sk_slice trace; // SK_TRACE_CONTEXT_SIZE bytes or none
    sk_slice payload;
} sk_frame;

size_t sk_frame_size(const sk_frame *frame); // as it is written
// Appends one whole frame.
void sk_frame_write(sk_buffer *out, const sk_frame *frame);
void sk_frame_write_part(sk_buffer *out, uint32_t space, size_t offset, sk_slice bytes); // likewise, a PART

// Parses the frame at the start of `input`, without allocating. 1: sets `*used`, and the payload is borrowed. 0: more
// bytes are needed. SK_EPROTOCOL or SK_ECORRUPT: close the connection.
int sk_frame_parse(sk_slice input, sk_frame *frame, size_t *used);

// ---- Hello ----
//   magic "SKEIN\0LK", format version u16, feature level u16, cluster id 16 bytes, node u32, boot u64,
//   address for clients (sized; may be empty), mark u64, founding u64, peer port u16, and the member table
//   (node/members/table.h) once it has changed. From level 6 on the table may be empty, and the lineage follows
//   (sized; node/lineage/format.h)

enum { SK_WIRE_VERSION = 3, SK_HELLO_ADDRESS_MAX = 64 };
enum { SK_MEMBER_TABLE_SIZE_MAX = 2400, SK_HELLO_LINEAGE_MAX = 2048 };

typedef struct sk_hello {
    uint16_t version;
    uint16_t feature_level;
    uint8_t cluster[16];
    uint32_t node;
    uint64_t boot;
    char client_address[SK_HELLO_ADDRESS_MAX]; // host:port, terminated
    uint64_t mark;                             // which directory it is (store/identity.h)
    uint64_t founding;                         // of its cluster: drawn when it first served; 0: not known yet
    uint16_t peer_port;                        // where it listens for peers; 0: nowhere
    uint16_t members_size;
    uint8_t members[SK_MEMBER_TABLE_SIZE_MAX];
    uint16_t lineage_size;
    uint8_t lineage[SK_HELLO_LINEAGE_MAX];
} sk_hello;

void sk_hello_write(sk_buffer *out, const sk_hello *hello); // the whole frame
// Parses a HELLO payload: 0, SK_EPROTOCOL, or SK_EVERSION (then only out->version is set). The caller checks the
// cluster and node.
int sk_hello_read(sk_slice payload, sk_hello *out);

#endif
