#include "kit/level_notice.h"

#include <stdio.h>

#include "base/level.h"
#include "base/words.h"

// `site` runs these for its lines, and `call` sends only what it is given.
static const char verbs_that_raise[] =
    "alarm connector device import link promise rule series service space uplink user";

// HELLO needs no right. If it is refused, or comes from a release before 0.5.0, the level is 0.
static int ask_level(sk_remote *remote, sk_ns deadline, int *level)
{
    const sk_resp_value *reply;
    int error = sk_remote_call(remote, 1, (sk_slice[]){sk_slice_text("HELLO")}, deadline, &reply);
    if (!error) *level = (int)sk_resp_field(reply, "level")->integer;
    return error;
}

int sk_level_notice_begin(const sk_verb *verb, sk_remote *remote, sk_ns deadline, int *before)
{
    return sk_text_is_among(sk_slice_text(verb->name), verbs_that_raise) ? ask_level(remote, deadline, before) : 0;
}

// It connects anew, since the subcommand's own connection may be closed or owe replies.
void sk_level_notice_end(const sk_verb *verb, const sk_endpoint *node, int before)
{
    int now = 0;
    if (!before || before >= SK_LEVEL_AUTOMATIC_MAX) return;
    sk_remote remote;
    sk_ns deadline = sk_client_now() + 5 * SK_S;
    sk_remote_init(&remote);
    if (!sk_remote_open(&remote, node, deadline) && !ask_level(&remote, deadline, &now) && now > before)
        fprintf(stderr,
                "skein %s: the cluster's level has risen from %d to %d, so no machine can go back to a release "
                "before 0.%d.0\n",
                verb->name, before, now, now);
    sk_remote_deinit(&remote);
}
