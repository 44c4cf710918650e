// Signed tree heads as C2SP has them (c2sp.org/signed-note, tlog-checkpoint, tlog-cosignature), with Ed25519.
//
//     origin                      the text, which is what is signed
//     size
//     root
//
//     — name signature            of a log, whose name is the origin; or of a cosigner, with the time
//
// What is read points into the input. Readers return NULL, or static text that says what is wrong.
#ifndef SK_TLOG_CHECKPOINT_H
#define SK_TLOG_CHECKPOINT_H

#include "crypto/sign.h"
#include "tlog/merkle.h"

enum { SK_TLOG_SIGNATURES_MAX = 128 };
enum sk_tlog_role { SK_TLOG_LOG = 0x01, SK_TLOG_COSIGNER = 0x04 }; // the signature's type

typedef struct sk_tlog_key {
    sk_slice name;
    enum sk_tlog_role role;
    sk_public_key public_key;
} sk_tlog_key;

typedef struct sk_checkpoint {
    sk_slice origin;
    sk_merkle_head head;
    sk_slice text, signatures; // with their last line ends
} sk_checkpoint;

// As a "vkey": name+id+key.
void sk_tlog_key_write(sk_buffer *out, const sk_tlog_key *key);
const char *sk_tlog_key_read(sk_slice text, enum sk_tlog_role role, sk_tlog_key *out);

void sk_checkpoint_write_text(sk_buffer *out, sk_slice origin, const sk_merkle_head *head);
// Appends a signature line. `text` is not part of `out`. `time_s` is a cosigner's.
void sk_checkpoint_sign(sk_buffer *out, sk_slice text, const sk_tlog_key *key, const sk_signer *signer,
                        uint64_t time_s);
const char *sk_checkpoint_read(sk_slice note, sk_checkpoint *out); // checks no signature

enum sk_tlog_signed { SK_TLOG_UNSIGNED, SK_TLOG_SIGNED, SK_TLOG_FORGED }; // FORGED: a line of this key does not verify
// If SIGNED, `line` is the signature's, with its end. It may be NULL.
enum sk_tlog_signed sk_checkpoint_signed_by(const sk_checkpoint *checkpoint, const sk_tlog_key *key,
                                            const sk_signature_scheme *scheme, sk_slice *line);

// ---- The parts of these formats, each in its one spelling ----

bool sk_tlog_next_line(sk_slice *text, sk_slice *line);  // false: no line end is left
bool sk_tlog_read_number(sk_slice text, uint64_t *out);  // below 2^63
bool sk_tlog_read_base64(sk_slice text, sk_buffer *out); // replaces its contents
bool sk_tlog_read_hash(sk_slice text, sk_merkle_hash *out);
void sk_tlog_write_hash(sk_buffer *out, const sk_merkle_hash *hash); // as a line
// Bytes as a part of a name or URL: all but letters, digits and -._~:/ become %xx. And back.
void sk_tlog_escape(sk_buffer *out, sk_slice bytes);
bool sk_tlog_unescape(sk_buffer *out, sk_slice text);

#endif
