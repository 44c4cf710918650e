#include "kit/site_clock.h"

#include "kit/duration.h"

int64_t sk_site_now_ms(sk_server *server)
{
    (void)sk_server_ask(server, (const char *const[]){"NODE", "CLOCK", NULL});
    if (!server->reply) return sk_wall_ms();
    int64_t site_ms = sk_resp_field(server->reply, "site")->integer;
    server->code = 0;
    return site_ms > 0 ? site_ms : sk_wall_ms();
}
