#include "client/signed.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include "base/alloc.h"
#include "base/text.h"
#include "trust/reply.h"

enum { HEAD_WORDS = 5, UNSIGNED_WORDS = 3, PENDING_MAX = 64, SHOWN_MAX = 160, INPUT_SIZE_MAX = 8 << 20 };

const char *sk_signed_init(sk_signed_client *client, sk_slice anchor, const sk_endpoint *endpoints, size_t count)
{
    *client = (sk_signed_client){.verifier.scheme = sk_ed25519(), .trust.signer = &client->verifier};
    if (!client->verifier.scheme) return SK_ED25519_MISSING;
    sk_slice name, domain;
    sk_buffer members = {0};
    anchor = sk_text_unquote(sk_text_trim(anchor));
    bool good = sk_text_next_field(&anchor, &name) && sk_text_next_field(&anchor, &domain);
    sk_text_append_pasted(&members, anchor);
    good = good && !sk_trust_read_members(&client->trust, sk_buffer_slice(&members));
    sk_buffer_deinit(&members);
    if (!good || !sk_text_read_pasted_hex(domain, client->trust.domain.bytes, sizeof client->trust.domain))
        return "that is not a reply of SPACE TRUST";
    if (count <= sk_trust_faults(&client->trust) || count > client->trust.count)
        return "give the address of each member";
    sk_buffer_append_slice(&client->name, name);
    for (; client->count < count; client->count++) {
        client->endpoints[client->count] = endpoints[client->count];
        sk_remote_init(&client->remotes[client->count]);
    }
    return NULL;
}

void sk_signed_deinit(sk_signed_client *client)
{
    for (size_t i = 0; i < client->count; i++) sk_remote_deinit(&client->remotes[i]);
    sk_buffer_deinit(&client->name);
    sk_buffer_deinit(&client->problems);
}

static void note(sk_signed_client *client, size_t index, sk_slice text)
{
    sk_buffer_printf(&client->problems, "%s:%s: ", client->endpoints[index].host, client->endpoints[index].port);
    sk_text_append_quoted(&client->problems, sk_slice_make(text.data, text.size < SHOWN_MAX ? text.size : SHOWN_MAX));
    sk_buffer_append_byte(&client->problems, '\n');
}

static bool send_call(sk_signed_client *client, size_t argc, const sk_slice *argv, sk_ns timeout, sk_digest *digest)
{
    uint8_t nonce[16];
    char deadline[24];
    struct timespec now;
    if (getrandom(nonce, sizeof nonce, 0) != sizeof nonce || clock_gettime(CLOCK_REALTIME, &now)) return false;
    snprintf(deadline, sizeof deadline, "%" PRIu64, ((uint64_t)now.tv_sec + 1) * 1000 + timeout / SK_MS);
    sk_slice *words = sk_alloc((HEAD_WORDS + argc) * sizeof *words);
    words[0] = sk_slice_text("SPACE");
    words[1] = sk_slice_text("CALL");
    words[2] = sk_buffer_slice(&client->name);
    words[3] = sk_slice_make(nonce, sizeof nonce);
    words[4] = sk_slice_text(deadline);
    memcpy(words + HEAD_WORDS, argv, argc * sizeof *argv);
    *digest = sk_call_digest(HEAD_WORDS + argc - UNSIGNED_WORDS, words + UNSIGNED_WORDS);
    for (size_t i = 0; i < client->count; i++) {
        sk_remote *remote = &client->remotes[i];
        if (remote->pending >= PENDING_MAX) sk_remote_close(remote);
        if (remote->state == SK_REMOTE_CLOSED && sk_remote_start(remote, &client->endpoints[i]))
            note(client, i, sk_slice_text(remote->problem));
        else sk_remote_request(remote, HEAD_WORDS + argc, words);
    }
    sk_free(words);
    return true;
}

// True: this answer completes f + 1, and its reply has been appended.
static bool count_answer(sk_reply_tally *tally, const sk_resp_value *answer, sk_buffer *reply)
{
    const sk_resp_value *items = answer->items;
    sk_signature signature;
    if (answer->type != SK_RESP_ARRAY || answer->count != 3 || items[0].type != SK_RESP_INTEGER ||
        items[1].type != SK_RESP_BULK || items[2].type != SK_RESP_BULK || items[2].text.size != sizeof signature)
        return false;
    memcpy(&signature, items[2].text.data, sizeof signature);
    if (!sk_reply_tally_add(tally, (uint32_t)items[0].integer, items[1].text, &signature)) return false;
    sk_buffer_append_slice(reply, items[1].text);
    return true;
}

static bool receive(sk_signed_client *client, size_t index, short events, sk_reply_tally *tally, sk_buffer *reply)
{
    sk_remote *remote = &client->remotes[index];
    const sk_resp_value *answer;
    int result = sk_remote_ready(remote, events);
    while (result >= 0 && remote->pending && (result = sk_remote_next(remote, &answer)) > 0) {
        if (remote->pending) continue; // it belongs to an earlier call
        if (count_answer(tally, answer, reply)) return true;
        note(client, index, answer->type == SK_RESP_FAILURE ? answer->text : sk_slice_text("an unconfirmed reply"));
    }
    if (result >= 0 && remote->stream.in.size > INPUT_SIZE_MAX) sk_remote_close(remote); // a reply without end
    if (result < 0) note(client, index, sk_slice_text(remote->problem));
    return false;
}

int sk_signed_call(sk_signed_client *client, size_t argc, const sk_slice *argv, sk_ns timeout, sk_buffer *reply)
{
    sk_reply_tally tally = {.trust = &client->trust};
    sk_buffer_clear(&client->problems);
    if (!send_call(client, argc, argv, timeout, &tally.call)) return SK_EUNKNOWN;
    for (sk_ns now = sk_client_now(), deadline = now + timeout; now < deadline; now = sk_client_now()) {
        struct pollfd polled[SK_TRUST_MEMBERS_MAX];
        bool waiting = false;
        for (size_t i = 0; i < client->count; i++) {
            const sk_remote *remote = &client->remotes[i];
            polled[i] =
                (struct pollfd){.fd = remote->pending ? remote->socket : -1, .events = sk_remote_events(remote)};
            waiting |= polled[i].fd >= 0;
        }
        if (!waiting) break;
        if (poll(polled, client->count, (int)((deadline - now) / SK_MS) + 1) <= 0) continue;
        for (size_t i = 0; i < client->count; i++) {
            if (polled[i].revents && receive(client, i, polled[i].revents, &tally, reply)) return 0;
        }
    }
    for (size_t i = 0; i < client->count; i++) {
        if (client->remotes[i].pending) note(client, i, sk_slice_text("no answer"));
    }
    return SK_EUNKNOWN;
}
