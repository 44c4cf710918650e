#include "tlog/proof.h"

#include <inttypes.h>
#include "base/words.h"

#define FIRST_LINE "c2sp.org/tlog-proof@v1"

void sk_tlog_proof_write(sk_buffer *out, const sk_tlog_proof *proof)
{
    sk_buffer_printf(out, FIRST_LINE "\nindex %" PRIu64 "\n", proof->index);
    for (size_t i = 0; i < proof->path.count; i++) sk_tlog_write_hash(out, &proof->path.hashes[i]);
    sk_buffer_append_byte(out, '\n');
    sk_buffer_append_slice(out, proof->checkpoint.text);
    sk_buffer_append_byte(out, '\n');
    sk_buffer_append_slice(out, proof->checkpoint.signatures);
}

// Takes the next line off `text` if it begins so, and gives its rest.
static bool take_field(sk_slice *text, const char *start, sk_slice *value)
{
    if (!sk_text_begins(*text, sk_slice_text(start)) || !sk_tlog_next_line(text, value)) return false;
    *value = sk_text_after(*value, strlen(start));
    return true;
}

const char *sk_tlog_proof_read(sk_slice text, sk_tlog_proof *out)
{
    sk_slice line;
    if (!take_field(&text, FIRST_LINE, &line) || line.size) return "the proof's first line is not " FIRST_LINE;
    if (take_field(&text, "extra ", &line)) { // nobody has signed it, so it is of no use here
        sk_buffer extra = {0};
        bool good = sk_tlog_read_base64(line, &extra);
        sk_buffer_deinit(&extra);
        if (!good) return "the proof's extra line is not base64";
    }
    if (!take_field(&text, "index ", &line) || !sk_tlog_read_number(line, &out->index)) return "the proof has no index";
    for (out->path.count = 0; sk_tlog_next_line(&text, &line); out->path.count++) {
        if (!line.size) return sk_checkpoint_read(text, &out->checkpoint);
        if (out->path.count == SK_MERKLE_PATH_MAX) return "the proof has more hashes than any tree needs";
        if (!sk_tlog_read_hash(line, &out->path.hashes[out->path.count]))
            return "a line of the proof is no hash in base64";
    }
    return "the proof ends before its checkpoint";
}
