#include "host/renewal.h"

#include "host/clock.h"
#include "tls/pki.h"
#include "wire/codec.h"
#include "wire/frame.h"

enum renewal_message { OFFER = 1, WANT, KEY, ASK, ANSWER, STRETCH };
enum { CLOCKS_APART_MAX_S = SK_TLS_DAY_S / 2 }; // a certificate begins a day before it is made
// Before the alarm, but no sooner than needed, since Apple's systems refuse a certificate that is stretched.
enum { STRETCH_AT_S = 35 * SK_TLS_DAY_S };
enum { LIFE_MAX_S = SK_PKI_NODE_LIFE_DAYS_MAX * SK_TLS_DAY_S };

static const sk_ns renewal_pause = 2 * SK_S; // for the other peers' answers to the same question

static int64_t wall_s(void)
{
    return (int64_t)(sk_clock_wall_us() / 1000000);
}

static int64_t site_s(const sk_security *security)
{
    return wall_s() + security->site_ahead_s;
}

static void send_message(sk_renewal *renewal, sk_node_id peer, enum renewal_message kind, sk_slice body)
{
    sk_buffer payload = {0}, frame = {0};
    sk_write_u8(&payload, (uint8_t)kind);
    sk_buffer_append_slice(&payload, body);
    sk_frame_write(&frame, &(sk_frame){.kind = SK_FRAME_CERTIFICATES, .payload = sk_buffer_slice(&payload)});
    renewal->ops->send(renewal, peer, sk_buffer_slice(&frame));
    explicit_bzero(payload.data, payload.size);
    explicit_bzero(frame.data, frame.size);
    sk_buffer_deinit(&payload);
    sk_buffer_deinit(&frame);
}

// ---- The authority's key ----

static void want_key(sk_renewal *renewal, sk_node_id peer)
{
    const sk_security *security = renewal->security;
    if (!security->config.share_key || security->key_rank <= 0 || !renewal->ops->may_hold_key(renewal, security->self))
        return;
    send_message(renewal, peer, WANT, sk_slice_make(&(uint8_t){(uint8_t)security->key_rank}, 1));
}

static void on_want(sk_renewal *renewal, sk_node_id peer, int rank)
{
    const sk_security *security = renewal->security;
    if (!security->config.share_key || !security->issues || security->key_rank >= rank ||
        !renewal->ops->may_hold_key(renewal, peer))
        return;
    sk_pki_bundle bundle = {0};
    if (sk_pki_export_authority(security->config.tls_dir, &bundle, &(sk_tls_problem){0}))
        send_message(renewal, peer, KEY, sk_buffer_slice(&bundle.key));
    sk_pki_bundle_deinit(&bundle);
}

static void on_key(sk_renewal *renewal, sk_node_id peer, sk_slice key)
{
    sk_security *security = renewal->security;
    if (!security->config.share_key || security->key_rank <= 0 || !renewal->ops->may_hold_key(renewal, security->self))
        return;
    sk_tls_problem problem;
    if (!sk_pki_take_key(security->config.tls_dir, key, &problem)) {
        if (*problem.text)
            sk_log(security->sink, SK_LOG_WARN, "msg=\"no copy of the authority's key is kept here\" why=\"%s\"",
                   problem.text);
        return;
    }
    sk_log(security->sink, SK_LOG_INFO, "msg=\"this node now has a copy of the authority's key\" from=%u", peer);
    sk_security_find_key(security);
    sk_renewal_look(renewal);
}

// ---- This node's certificate ----

static bool may_have(const sk_renewal *renewal, const char *host)
{
    return sk_pki_permits(renewal->security->config.tls_dir, host, renewal->hurries, &(sk_tls_problem){0});
}

static void list_if_missing(const sk_renewal *renewal, const char *host, sk_buffer *out)
{
    if (*host && !sk_pki_names_host(renewal->security->config.tls_dir, host) && may_have(renewal, host))
        sk_buffer_printf(out, "%s,", host);
}

// Appends those of this node's hosts that its certificate lacks and may have, each with a comma.
static void list_missing(const sk_renewal *renewal, sk_buffer *out)
{
    const sk_security *security = renewal->security;
    for (size_t i = 0; i < SK_SECURITY_HOSTS; i++) list_if_missing(renewal, security->config.hosts[i], out);
    list_if_missing(renewal, security->reached_at, out);
    const char *floating = (const char *)security->floating.data;
    for (size_t at = 0; at < security->floating.size; at += strlen(floating + at) + 1)
        list_if_missing(renewal, floating + at, out);
}

// Likewise those that it has. A new authority may be limited to other names, and would refuse the whole certificate.
static void list_kept(const sk_renewal *renewal, sk_buffer *out)
{
    sk_buffer all = {0};
    sk_pki_list_hosts(renewal->security->config.tls_dir, &all);
    for (size_t at = 0, start = 0; at < all.size; at++) {
        if (all.data[at] != ',') continue;
        all.data[at] = 0;
        const char *host = (const char *)all.data + start;
        if (may_have(renewal, host)) sk_buffer_printf(out, "%s,", host);
        start = at + 1;
    }
    sk_buffer_deinit(&all);
}

static bool is_from_newest(const sk_security *security)
{
    char path[SK_TLS_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/" SK_TLS_NODE_CERT, security->config.tls_dir);
    return sk_pki_is_from_newest(security->config.tls_dir, path);
}

// It is about to end, or was made by a time that has been taken back since.
static bool misfits_site(const sk_security *security)
{
    const sk_certificate *own = &security->tls->own;
    int64_t now = site_s(security), left = own->not_after - now;
    // A short one is first due by the clock, with a third of its life left.
    bool ends_soon = left < STRETCH_AT_S && left < (own->not_after - own->not_before) / 6;
    return ends_soon || left > LIFE_MAX_S || now < own->not_before;
}

// Whether the next certificate is a stretched one. That stays so until the clock is set.
static bool stretches(const sk_security *security)
{
    const sk_certificate *own = &security->tls->own;
    return security->site_ahead_s >= SK_TLS_DAY_S &&
           (misfits_site(security) || own->not_after - own->not_before > LIFE_MAX_S);
}

static int64_t first_day_kept(const sk_security *security)
{
    const sk_tls *tls = security->tls;
    return tls->own.not_before <= site_s(security) ? tls->own.not_before : tls->authority.not_before;
}

static void stretch(sk_pki_subject *subject, int64_t first_day, int64_t now)
{
    subject->now = now;
    subject->days = SK_PKI_NODE_DAYS;
    subject->days_back = first_day >= 0 && first_day < now ? (int)((now - first_day) / SK_TLS_DAY_S) : 0;
}

static bool stretches_others(const sk_security *security)
{
    return security->tls && stretches(security) && !sk_pki_is_absurd(&security->tls->own, site_s(security));
}

sk_pki_subject sk_renewal_first_subject(const sk_security *security, sk_node_id node)
{
    sk_pki_subject subject = {.node = node, .days = SK_PKI_NODE_DAYS};
    if (stretches_others(security)) stretch(&subject, first_day_kept(security), site_s(security));
    return subject;
}

// If so, `hosts` gets those of the next one, and a zero byte.
static bool is_due(const sk_renewal *renewal, sk_buffer *hosts)
{
    const sk_certificate *own = &renewal->security->tls->own;
    int64_t now = wall_s(), life = own->not_after - own->not_before;
    char name[SK_TLS_NAME_MAX];
    snprintf(name, sizeof name, SK_PKI_NODE_NAME, own->node);
    if (strcmp(own->name, name) != 0 || now >= own->not_after) return false; // another's work, or a clock to doubt
    if (sk_security_clock_may_be_ahead(renewal->security))
        return false; // devices that have the site's time would refuse it
    // Peers whose clocks have that date keep their certificates, which would then seem to have ended.
    if (sk_pki_is_absurd(own, site_s(renewal->security))) return false;
    if (renewal->renewed_at && sk_clock_boot() < renewal->renewed_at + renewal_pause) return false;
    // A file that was refused is not in use, so the hosts that it lacks are no reason to overwrite it.
    if (!renewal->security->reload_failed) list_missing(renewal, hosts);
    bool misfits_clock = sk_pki_is_aging(own, now) || now < own->not_before || life > LIFE_MAX_S;
    bool misfits = stretches(renewal->security) ? misfits_site(renewal->security) : misfits_clock;
    bool due = renewal->hurries || hosts->size || misfits;
    list_kept(renewal, hosts);
    sk_buffer_append_byte(hosts, 0);
    return due;
}

// The next one lasts as long as this one.
static uint32_t next_days(const sk_security *security)
{
    int64_t days = (security->tls->own.not_after - security->tls->own.not_before) / SK_TLS_DAY_S - 1;
    return days < 1 ? 1 : days > SK_PKI_NODE_DAYS ? SK_PKI_NODE_DAYS : (uint32_t)days;
}

static void say_failed(const sk_security *security, const sk_tls_problem *problem)
{
    sk_log(security->sink, SK_LOG_WARN, "msg=\"the certificate is not renewed yet\" why=\"%s\"", problem->text);
}

static void install(sk_renewal *renewal, sk_slice certificate)
{
    sk_security *security = renewal->security;
    sk_tls_problem problem;
    int64_t now = site_s(security);
    if (!sk_pki_take_certificate(security->config.tls_dir, security->self, certificate, now, renewal->hurries,
                                 &problem)) {
        say_failed(security, &problem);
        return;
    }
    renewal->hurries = false;
    renewal->renewed_at = sk_clock_boot();
    sk_log(security->sink, SK_LOG_INFO, "msg=\"certificate renewed\"");
    renewal->ops->reload(renewal);
}

static void sign_own(sk_renewal *renewal, const sk_buffer *hosts)
{
    const sk_security *security = renewal->security;
    const char *dir = security->config.tls_dir;
    sk_pki_subject subject = {.node = security->self,
                              .hosts = (const char *)hosts->data,
                              .days = (int)next_days(security),
                              .wants_newest = renewal->hurries};
    if (stretches(security)) stretch(&subject, first_day_kept(security), site_s(security));
    sk_pki_bundle bundle = {0};
    sk_tls_problem problem;
    if (sk_pki_own_public_key(dir, &bundle, &problem) && sk_pki_sign(dir, &subject, &bundle, &problem))
        install(renewal, sk_buffer_slice(&bundle.certificate));
    else say_failed(security, &problem);
    sk_pki_bundle_deinit(&bundle);
}

static void ask(sk_renewal *renewal, sk_node_id peer, const sk_buffer *hosts)
{
    sk_pki_bundle bundle = {0};
    sk_buffer body = {0};
    sk_tls_problem problem;
    if (sk_pki_own_public_key(renewal->security->config.tls_dir, &bundle, &problem)) {
        bool by_site = stretches(renewal->security);
        sk_write_u64(&body, (uint64_t)(by_site ? site_s(renewal->security) : wall_s()));
        sk_write_u32(&body, next_days(renewal->security));
        sk_write_sized(&body, sk_buffer_slice(&bundle.public_key));
        sk_write_sized(&body, sk_slice_make(hosts->data, hosts->size - 1));
        if (by_site) sk_write_u64(&body, (uint64_t)first_day_kept(renewal->security));
        sk_write_u8(&body, renewal->hurries || is_from_newest(renewal->security));
        send_message(renewal, peer, by_site ? STRETCH : ASK, sk_buffer_slice(&body));
    } else {
        say_failed(renewal->security, &problem);
    }
    sk_buffer_deinit(&body);
    sk_pki_bundle_deinit(&bundle);
}

static void on_ask(sk_renewal *renewal, sk_node_id peer, bool by_site, sk_reader *reader)
{
    uint64_t theirs = sk_read_u64(reader), ours = (uint64_t)(by_site ? site_s(renewal->security) : wall_s());
    uint32_t days = sk_read_u32(reader);
    sk_slice public_key = sk_read_sized(reader), hosts = sk_read_sized(reader);
    sk_pki_subject subject = {.node = peer, .days = (int)days};
    if (by_site) stretch(&subject, (int64_t)sk_read_u64(reader), (int64_t)ours);
    subject.wants_newest = sk_reader_left(reader) && sk_read_u8(reader); // 0.5.0 does not say
    if (reader->bad || !days || days > SK_PKI_NODE_DAYS) return;
    if ((theirs > ours ? theirs - ours : ours - theirs) > CLOCKS_APART_MAX_S) return;
    // A node that has just joined does not know the site's time yet, and would swap a good one for one that has ended.
    bool has_ended = !by_site && renewal->security->site_ahead_s >= (int64_t)days * SK_TLS_DAY_S;
    if (has_ended && stretches_others(renewal->security)) return;
    sk_buffer certificate = {0}, authorities = {0};
    if (renewal->security->issues)
        (void)sk_security_certify(renewal->security, subject, public_key, hosts, &certificate, &authorities);
    send_message(renewal, peer, ANSWER, sk_buffer_slice(&certificate));
    sk_buffer_deinit(&certificate);
    sk_buffer_deinit(&authorities);
}

static void on_answer(sk_renewal *renewal, sk_slice certificate)
{
    sk_buffer hosts = {0};
    if (is_due(renewal, &hosts)) {
        if (certificate.size) install(renewal, certificate);
        else if (renewal->security->issues) sign_own(renewal, &hosts);
    }
    sk_buffer_deinit(&hosts);
}

// ---- Events ----

// Peer 0: all of them.
static void visit(sk_renewal *renewal, sk_node_id peer)
{
    const sk_security *security = renewal->security;
    if (!security->tls) return;
    // A machine without a clock battery starts at the day when it stopped, and learns the true one later.
    if (wall_s() >= security->tls->own.not_after && sk_security_extend(security)) renewal->ops->reload(renewal);
    if (security->issues && security->config.share_key) send_message(renewal, peer, OFFER, (sk_slice){0});
    want_key(renewal, peer);
    sk_buffer hosts = {0};
    if (is_due(renewal, &hosts)) {
        if (!renewal->ops->is_alone(renewal)) ask(renewal, peer, &hosts);
        else if (security->issues) sign_own(renewal, &hosts);
    }
    sk_buffer_deinit(&hosts);
}

void sk_renewal_look(sk_renewal *renewal)
{
    visit(renewal, 0);
}

void sk_renewal_link_up(sk_renewal *renewal, sk_node_id peer)
{
    visit(renewal, peer);
}

void sk_renewal_receive(sk_renewal *renewal, sk_node_id peer, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    switch (sk_read_u8(&reader)) {
    case OFFER: want_key(renewal, peer); break;
    case WANT: on_want(renewal, peer, sk_read_u8(&reader)); break;
    case KEY: on_key(renewal, peer, sk_read_bytes(&reader, sk_reader_left(&reader))); break;
    case ASK: on_ask(renewal, peer, false, &reader); break;
    case STRETCH: on_ask(renewal, peer, true, &reader); break;
    case ANSWER: on_answer(renewal, sk_read_bytes(&reader, sk_reader_left(&reader))); break;
    default: break;
    }
}

// ---- Replacing the authority ----

bool sk_renewal_trust(sk_renewal *renewal, sk_slice authorities, sk_buffer *why)
{
    sk_tls_problem problem;
    if (!sk_pki_take_authorities(renewal->security->config.tls_dir, authorities, &problem)) {
        sk_buffer_append_text(why, problem.text);
        return false;
    }
    renewal->hurries = false;
    renewal->ops->reload(renewal);
    if (renewal->security->reload_failed) sk_buffer_append_text(why, "its certificates cannot be loaded: see its log");
    return !renewal->security->reload_failed;
}

void sk_renewal_hurry(sk_renewal *renewal)
{
    renewal->hurries = !is_from_newest(renewal->security);
    renewal->ops->reload(renewal); // a look follows, from the loop
}
