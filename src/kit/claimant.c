#include "kit/claimant.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/words.h"

#define CHALLENGE "challenge to "

const sk_claim_pace sk_claim_steady = {500 * SK_MS, 1250 * SK_MS, 1250 * SK_MS, SK_CLAIM_WAIT};
// Silence, grace and wait together are what a holder may stall: no less than the 2.5 s of release 0.5.0.
const sk_claim_pace sk_claim_quick = {200 * SK_MS, 400 * SK_MS, 100 * SK_MS, SK_CLAIM_WAIT};
const sk_claim_pace sk_claim_eager = {200 * SK_MS, 400 * SK_MS, 100 * SK_MS, 400 * SK_MS};

// Whoever has seen a holder that only stalled is *wary*: it keeps the steady pace until no beat has been late for so long.
// Else machines that stall again and again would pass the claim around, and cut each other's work short.
static const sk_ns wary_for = 60 * SK_S;

// ---- Values. They end like an owner, since a full space takes only such (site/uplinks/state/claim.h) ----

static void copy(char out[SK_CLAIM_VALUE_SIZE], sk_slice text)
{
    (void)snprintf(out, SK_CLAIM_VALUE_SIZE, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
}

// START:COUNT:PID:UNIQUE (C2)
static void make_value(sk_claimant *claimant, sk_slice start, char out[SK_CLAIM_VALUE_SIZE])
{
    const char *rest = strchr(claimant->owner, ':');
    SK_ASSERT(rest);
    (void)snprintf(out, SK_CLAIM_VALUE_SIZE, "%.*s:%x%s", (int)start.size, (const char *)start.data,
                   ++claimant->writes & 0xffffff, rest);
}

static sk_slice start_of_challenge(const char *name, char out[SK_CLAIM_VALUE_SIZE])
{
    (void)snprintf(out, SK_CLAIM_VALUE_SIZE, CHALLENGE "%016" PRIx64, sk_hash64(0, name, strlen(name)));
    return sk_slice_text(out);
}

static bool is_challenge(const char *value)
{
    return !strncmp(value, CHALLENGE, strlen(CHALLENGE));
}

static bool challenges(const char *value, const char *name)
{
    char start[SK_CLAIM_VALUE_SIZE];
    return is_challenge(value) && !strncmp(value, start, start_of_challenge(name, start).size);
}

bool sk_claim_is_with(sk_slice value, const char *name)
{
    char text[SK_CLAIM_VALUE_SIZE];
    copy(text, value);
    return !strcmp(text, name) || challenges(text, name);
}

// A name of release 0.5.0 has no COUNT.
static bool can_answer(const char *name)
{
    size_t colons = 0;
    for (; *name; name++) colons += *name == ':';
    return colons > 2;
}

static sk_claim_write write_of(enum sk_claim_move kind, const char *value, const char *expected)
{
    sk_claim_write write = {.kind = kind};
    copy(write.value, sk_slice_text(value));
    copy(write.expected, sk_slice_text(expected));
    return write;
}

// ---- Standing by ----

static const sk_claim_pace *patience(const sk_claimant *claimant, sk_ns now)
{
    return can_answer(claimant->seen) && now >= claimant->wary_until ? claimant->pace : &sk_claim_steady;
}

static void see(sk_claimant *claimant, const char *value, sk_ns now)
{
    if (challenges(claimant->seen, value)) claimant->wary_until = now + wary_for;
    copy(claimant->seen, sk_slice_text(value));
    claimant->due_at = 0;
}

static sk_claim_write take(sk_claimant *claimant, const char *expected, sk_ns wait)
{
    SK_ASSERT(!claimant->named);
    make_value(claimant, sk_slice_make(claimant->owner, strcspn(claimant->owner, ":")), claimant->name);
    sk_claim_write write = write_of(SK_CLAIM_TAKE, claimant->name, expected);
    write.wait = wait;
    return write;
}

static sk_claim_write challenge(sk_claimant *claimant)
{
    char start[SK_CLAIM_VALUE_SIZE];
    sk_claim_write write = write_of(SK_CLAIM_CHALLENGE, "", claimant->seen);
    make_value(claimant, start_of_challenge(claimant->seen, start), write.value);
    return write;
}

// The cluster has shown `value` by now. A challenge belongs to nobody, so whoever has seen it for long enough may take over.
static void begin_waiting(sk_claimant *claimant, const char *value, sk_ns now)
{
    bool is_new = strcmp(value, claimant->seen) != 0;
    see(claimant, value, now);
    const sk_claim_pace *pace = patience(claimant, now);
    sk_ns wait = is_challenge(value) ? claimant->pace->wait : is_new ? pace->silence : pace->grace;
    claimant->next_at = claimant->due_at = now + wait;
}

static sk_claim_write stand_by(sk_claimant *claimant, const char *value, sk_ns now)
{
    // Somebody may have deleted the key under its holder.
    if (!*value) return take(claimant, value, SK_CLAIM_WAIT);
    if (!strcmp(value, SK_CLAIM_RELEASED)) return take(claimant, value, 0);
    if (!claimant->due_at || strcmp(value, claimant->seen) != 0) begin_waiting(claimant, value, now);
    if (now >= claimant->due_at) return is_challenge(value) ? take(claimant, value, 0) : challenge(claimant);
    claimant->next_at = claimant->due_at;
    return (sk_claim_write){0};
}

void sk_claimant_listen(sk_claimant *claimant, sk_ns now)
{
    sk_ns at = now + patience(claimant, now)->silence;
    if (at > claimant->next_at && !is_challenge(claimant->seen)) claimant->next_at = at;
}

void sk_claimant_hear(sk_claimant *claimant, sk_slice name, sk_ns now)
{
    char value[SK_CLAIM_VALUE_SIZE];
    SK_ASSERT(!claimant->named);
    copy(value, name);
    bool is_late = !strcmp(value, claimant->seen) && now > claimant->heard_at + claimant->pace->silence;
    if (is_late && now < claimant->wary_until) claimant->wary_until = now + wary_for;
    claimant->heard_at = now;
    see(claimant, value, now);
    claimant->next_at = now + (strcmp(value, SK_CLAIM_RELEASED) ? patience(claimant, now)->silence : 0);
}

void sk_claimant_doubt(sk_claimant *claimant)
{
    claimant->due_at = 0;
}

sk_claim_write sk_claimant_take(sk_claimant *claimant, const char *holder)
{
    return take(claimant, holder, claimant->pace->wait);
}

// ---- Holding ----

static void become_named(sk_claimant *claimant, sk_ns from)
{
    claimant->named = true;
    claimant->from = from;
    claimant->due_at = 0;
    *claimant->seen = 0;
}

static void give_name_up(sk_claimant *claimant)
{
    claimant->named = false;
    claimant->next_at = claimant->due_at = 0;
    *claimant->name = 0;
}

sk_claim_write sk_claimant_read(sk_claimant *claimant, sk_slice text, sk_ns sent, sk_ns now)
{
    char value[SK_CLAIM_VALUE_SIZE];
    SK_ASSERT(sent <= now);
    copy(value, text);
    claimant->next_at = sent + claimant->pace->beat;
    if (*value && !strcmp(value, claimant->name)) {
        if (!claimant->named) become_named(claimant, now + claimant->pace->wait); // the reply to its take was lost
        claimant->until = sent + SK_CLAIM_HOLD;
        return (sk_claim_write){0};
    }
    if (!claimant->named) return stand_by(claimant, value, now);
    if (challenges(value, claimant->name)) return write_of(SK_CLAIM_ANSWER, claimant->name, value);
    give_name_up(claimant); // It stops acting before it competes again.
    claimant->wary_until = now + wary_for;
    return (sk_claim_write){0};
}

void sk_claimant_wrote(sk_claimant *claimant, const sk_claim_write *write, bool is_done, sk_ns sent, sk_ns now)
{
    SK_ASSERT(sent <= now);
    claimant->next_at = 0; // to beat, or to learn who was faster
    if (!is_done || write->kind == SK_CLAIM_RELEASE) return;
    if (write->kind == SK_CLAIM_CHALLENGE) begin_waiting(claimant, write->value, now);
    else claimant->until = sent + SK_CLAIM_HOLD;
    if (write->kind == SK_CLAIM_TAKE) become_named(claimant, now + write->wait);
}

sk_claim_write sk_claimant_release(sk_claimant *claimant, sk_ns now)
{
    // Before `from` an earlier holder may still act, so the next one must wait too.
    bool hands_over = claimant->named && now >= claimant->from;
    sk_claim_write write =
        write_of(hands_over ? SK_CLAIM_RELEASE : SK_CLAIM_NO_WRITE, SK_CLAIM_RELEASED, claimant->name);
    give_name_up(claimant);
    return write;
}
