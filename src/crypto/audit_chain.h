// The format of the audit log: lines of text, each of which ends in a hash over itself and the hash before it.
//
//     record=7 time=... event=command ... hash=<64 digits>      hash = SHA-256(the previous digits, the line up to "hash=")
//
// A file is named after its first record, and begins with a line that lets it be checked without the older files:
//
//     after=6 hash=<64 digits>
#ifndef SK_AUDIT_CHAIN_H
#define SK_AUDIT_CHAIN_H

#include "crypto/sha256.h"

#define SK_AUDIT_FOLDER "audit"
#define SK_AUDIT_FILES  "[0-9]*.log" // as a glob pattern; names sort by age

// The last record. Zeros: there is none.
typedef struct sk_audit_chain {
    uint64_t number;
    uint8_t hash[SK_SHA256_SIZE];
} sk_audit_chain;

void sk_audit_write_head(const sk_audit_chain *chain, sk_buffer *out);
void sk_audit_write_record(sk_audit_chain *chain, sk_slice fields, sk_buffer *out); // moves the chain on

// Lines are given with their line end.
// The number and hash that a head or a record claims. False: it is neither.
bool sk_audit_read_claim(sk_slice line, sk_audit_chain *out);
bool sk_audit_is_head(const sk_audit_chain *chain, sk_slice line);
// True if the line is the next record. The chain then moves on.
bool sk_audit_follow(sk_audit_chain *chain, sk_slice line);

#endif
