// The crdt protocol's messages (encoded by merger/message.h) and disk records.
//
//   kind         fields                                                     direction
//   OPERATIONS   operations                                                 writer to all
//   REPORT       wall, life, heard life, wanted, digest, flag, seen, base   to all
//   ASK          session, everything, seen                                  catch-up request
//   CHUNK        session, number, chunk                                     reply
//   GRANT        session, number                                            acknowledges merged chunks
//   DONE         session, number, full, seen, base                          follows the last chunk
#ifndef SK_PROTOCOL_CRDT_MESSAGE_H
#define SK_PROTOCOL_CRDT_MESSAGE_H

#include "protocol/merger/message.h"

enum sk_crdt_kind {
    SK_CRDT_OPERATIONS = 1,
    SK_CRDT_REPORT,
    SK_CRDT_ASK,
    SK_CRDT_CHUNK,
    SK_CRDT_GRANT,
    SK_CRDT_DONE,
    SK_CRDT_KIND_END,
};

// EXACT: no walk is partly merged, and the list of members is on disk.
// STRAYS: the sender holds changes of the receiver's earlier lives that its V does not count.
enum { SK_CRDT_EXACT = 1, SK_CRDT_STRAYS = 2 };

enum sk_crdt_record { SK_CRDT_RECORD_OPERATIONS = 1, SK_CRDT_RECORD_CHUNK, SK_CRDT_RECORD_JOINED, SK_CRDT_RECORD_LIFE };

// `flag` means: in REPORT, the two bits above; in ASK, everything; in DONE, full. `base` is the walk's base in DONE; in
// REPORT it holds the sender's lives as they were before it closed them.
extern const sk_merger_form sk_crdt_form;

#endif
