// A key space that scripts run on, without a node: redis.call goes to the machine.
#ifndef SK_TEST_SUPPORT_SCRIPT_WORLD_H
#define SK_TEST_SUPPORT_SCRIPT_WORLD_H

#include "eval/lua/script.h"
#include "test/support/driver.h"

static inline void script_world_call(void *context, uint8_t resp, size_t argc, const sk_slice *argv, sk_buffer *out)
{
    driver *d = context;
    sk_reply reply = {.out = out, .resp = resp};
    if (!sk_command_select_scripted(argc, argv, &reply)) return;
    sk_buffer_clear(&d->reply);
    d->context.resp = resp;
    driver_execute(d, argc, argv);
    sk_buffer_append_slice(out, sk_buffer_slice(&d->reply));
}

static inline void script_world_log(void *context, int level, sk_slice text)
{
    (void)context;
    (void)level;
    (void)text;
}

static inline sk_script_run script_world_run(driver *d, sk_slice text)
{
    sk_script_run run = {.text = text,
                         .seed = 1,
                         .resp = 2,
                         .world = {.context = d, .call = script_world_call, .log = script_world_log}};
    sk_sha1_hex(text, run.name);
    return run;
}

#endif
