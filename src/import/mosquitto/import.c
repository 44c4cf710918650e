#include "import/mosquitto/import.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>

#include "base/text.h"
#include "import/mosquitto/takeover.h"
#include "kit/declared_login.h"

enum { SETTING_SIZE_MAX = 4095 }; // of mqtt-listeners

// Its lines as they were, but with the real names of its files.
static void print_bridge(const sk_bridge *bridge, sk_buffer *out)
{
    for (sk_slice rest = sk_buffer_slice(&bridge->lines), value, key; sk_text_next_line(&rest, &value, &(size_t){0});) {
        if (!sk_text_next_field(&value, &key)) continue;
        if (sk_slice_equal_nocase(key, "bridge_cafile")) value = bridge->authorities;
        if (sk_slice_equal_nocase(key, "bridge_certfile")) value = bridge->certificate;
        if (sk_slice_equal_nocase(key, "bridge_keyfile")) value = bridge->key;
        sk_buffer_append_slice(out, key);
        sk_buffer_append_byte(out, ' ');
        sk_buffer_append_slice(out, value);
        sk_buffer_append_byte(out, '\n');
    }
}

static void plan_bridges(sk_takeover *job)
{
    sk_buffer text = {0};
    for (size_t i = 0; i < job->config.bridges.count; i++) {
        const sk_bridge *one = sk_ring_at(&job->config.bridges, i);
        if (one->left_out) continue;
        if (job->bridges++ > 0) sk_buffer_append_byte(&text, '\n');
        print_bridge(one, &text);
        // What Mosquitto's bridge did without being told.
        if (job->config.inflight && job->config.inflight < SK_BRIDGE_WINDOW)
            sk_buffer_printf(&text, "max_inflight_messages %u\n", (unsigned)job->config.inflight);
        if (sk_bridge_has_tls(one) && !one->common_name) sk_buffer_append_text(&text, "bridge_tls_common_name true\n");
    }
    if (text.size > 0)
        *(sk_takeover_output *)sk_ring_push(&job->outputs) =
            (sk_takeover_output){job->bridge_file, sk_takeover_keep(job, text)};
}

static void plan(sk_takeover *job)
{
    sk_takeover_read_given(job);
    if (job->has_config && !job->remarks.fatal) {
        sk_takeover_check_certificates(job);
        sk_takeover_plan_users(job);
    }
    if (job->config.persistence && !job->remarks.fatal) sk_takeover_read_database(job);
    if (job->remarks.fatal) return;
    sk_takeover_plan_items(job);
    sk_takeover_plan_bridge_users(job);
    plan_bridges(job);
}

// So that a rehearsal fails where the writes would.
static void check_right(sk_server *skein, const char *request)
{
    sk_buffer own = {0};
    sk_server_send(skein, "ACL WHOAMI");
    sk_buffer_append_slice(&own, sk_server_needed_reply(skein)->text);
    sk_server_send(skein, request, sk_buffer_slice(&own));
    sk_slice answer = sk_server_needed_reply(skein)->text;
    if (!skein->code && !sk_slice_equal_nocase(answer, "OK")) sk_server_fail(skein, SK_EXIT_NO_PERMISSION, answer);
    sk_buffer_deinit(&own);
}

static void check(sk_takeover *job)
{
    // The files can be rehearsed before there is a cluster. The report says what that leaves open.
    job->offline = sk_server_open(&job->skein) == SK_EXIT_UNAVAILABLE && job->dry;
    if (job->offline) job->skein.code = 0;
    if (job->dry && !job->offline && job->accounts.count > 0) check_right(&job->skein, "ACL DRYRUN %s ACL SETUSER a");
    if (job->dry && !job->offline && job->items.count > 0) check_right(&job->skein, "ACL DRYRUN %s MQTT RESTORE a");
    int attempts = 0;
    if (job->skein.code) return;
    do sk_takeover_check_users(job);
    while (sk_server_retry(&job->skein, &attempts));
}

// A listener without an address takes IPv6 too. Skein's must say so, and then cannot start on a machine without it.
static bool has_ipv6(void)
{
    struct ifaddrs *all = NULL;
    bool found = false;
    if (getifaddrs(&all)) return false;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next)
        found |= one->ifa_addr && one->ifa_addr->sa_family == AF_INET6 && !(one->ifa_flags & IFF_LOOPBACK);
    freeifaddrs(all);
    return found;
}

static sk_slice make_setting(sk_takeover *job)
{
    sk_buffer setting = {0};
    bool ipv6 = has_ipv6();
    sk_takeover_list_users(job);
    for (size_t count = job->taken_count; count > 0; count--) {
        sk_mosquitto_config_print(&job->config, ipv6, &setting);
        if (setting.size <= SETTING_SIZE_MAX) break;
        sk_buffer_clear(&setting);
        if (!job->taken[count - 1]->left_out)
            sk_mosquitto_leave_out(job->taken[count - 1], "mqtt-listeners has at most 4,095 bytes", &job->remarks);
    }
    return sk_takeover_keep(job, setting);
}

static int report(sk_takeover *job)
{
    sk_slice setting = job->remarks.fatal ? (sk_slice){0} : make_setting(job);
    const sk_buffer *remarks = &job->remarks.text;
    FILE *to = job->remarks.fatal ? stderr : stdout;
    (void)fflush(stdout);
    if (remarks->size > 0) (void)fwrite(remarks->data, 1, remarks->size, to);
    if (job->remarks.fatal) {
        (void)fputs("skein import: nothing was written\n", stderr);
        return SK_EXIT_FAILED;
    }
    printf("%s %zu users, %zu retained messages, %zu sessions with %zu queued messages\n",
           job->dry ? "would import" : "imported", job->users, job->retained, job->sessions, job->queued);
    if (job->present > 0) printf("%zu retained messages and sessions were here already, and stay\n", job->present);
    if (job->skein.code) {
        (void)fflush(stdout);
        (void)fprintf(stderr, "skein import: %s; %s\n", job->skein.problem,
                      job->dry ? "the import would stop here" : "run it again to complete it");
        return job->skein.code;
    }
    if (job->offline)
        printf("No cluster answered (%s), so its users and its room are not checked. Rehearse again when it runs.\n",
               job->skein.problem);
    if (setting.size > 0)
        printf("Each machine needs this setting. Give its value to skein-setup --listeners, or put the line into "
               "skein.conf:\n\nmqtt-listeners = %.*s\n",
               (int)setting.size, (const char *)setting.data);
    if (job->bridges > 0)
        printf(
            "\n%s %zu bridges to %s. Copy it to /etc/skein/bridges.conf on each node, and start skein-bridge there.\n",
            job->dry ? "Would write" : "Wrote", job->bridges, job->bridge_file);
    return job->remarks.losses > 0 ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static void forget(sk_takeover *job)
{
    for (size_t i = 0; i < job->kept.count; i++) sk_buffer_deinit(sk_ring_at(&job->kept, i));
    for (size_t i = 0; i < job->accounts.count; i++)
        sk_buffer_deinit(&((sk_takeover_account *)sk_ring_at(&job->accounts, i))->topics);
    for (size_t i = 0; i < job->taken_count; i++) sk_mosquitto_users_deinit(&job->known[i]);
    sk_ring_deinit(&job->kept);
    sk_ring_deinit(&job->accounts);
    sk_ring_deinit(&job->outputs);
    sk_mosquitto_items_deinit(&job->items);
    sk_mosquitto_config_deinit(&job->config);
    sk_buffer_deinit(&job->remarks.text);
    sk_server_deinit(&job->skein);
}

int sk_mosquitto_import(const sk_arguments *arguments, const char *path, bool dry)
{
    sk_takeover job = {.path = path, .dry = dry, .bridge_file = sk_cli_value(arguments, "--bridges")};
    job.revives = sk_cli_value(arguments, SK_REVIVE_LOGINS);
    if (!job.bridge_file) job.bridge_file = "bridges.conf";
    sk_server_init_cluster(&job.skein, arguments, 0);
    sk_ring_init(&job.kept, sizeof(sk_buffer));
    sk_ring_init(&job.accounts, sizeof(sk_takeover_account));
    sk_ring_init(&job.items, sizeof(sk_mosquitto_item));
    sk_ring_init(&job.outputs, sizeof(sk_takeover_output));
    sk_mosquitto_config_init(&job.config);
    plan(&job);
    sk_takeover_write_outputs(&job);
    if (!job.remarks.fatal) {
        check(&job);
        sk_takeover_write_users(&job);
        sk_takeover_write_items(&job);
        sk_takeover_read_announcements(&job);
    }
    int code = report(&job);
    forget(&job);
    return code;
}
