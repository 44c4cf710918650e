#include "tls/dates.h"

#include <string.h>
#include <time.h>
#include "tls/pki.h"

static int64_t not_before_time_min(const sk_tls *tls, int64_t now)
{
    return now < tls->time_min ? tls->time_min : 0;
}

// Returns 0 if the site's time agrees with the clock, or lies before a day that is known to have passed.
static int64_t site_time(const sk_tls *tls, int64_t now)
{
    int64_t site = now + (tls->site_ahead_s ? *tls->site_ahead_s : 0);
    return site != now && site >= tls->time_min ? site : 0;
}

// Until a peer confirms the clock, a certificate from sk_pki_extend outlasts any other from the site's authority.
static bool is_extended(const sk_tls *tls)
{
    return tls->own.not_after - tls->own.not_before > (int64_t)SK_PKI_NODE_LIFE_DAYS_MAX * SK_TLS_DAY_S &&
           !strncmp(tls->authority.name, SK_TLS_AUTHORITY_NAME, strlen(SK_TLS_AUTHORITY_NAME));
}

int64_t sk_dates_of_peer(const sk_tls *tls)
{
    int64_t now = time(NULL), site = site_time(tls, now);
    if (!tls->own.node) return not_before_time_min(tls, now);
    if (now < tls->time_min || now >= sk_tls_valid_until(tls) || is_extended(tls)) return tls->time_min;
    return site && site < now ? site : now;
}

// Returns the time to use if the clock is shown to be wrong, and otherwise 0.
static int64_t instead_of_clock(const sk_tls *tls, int64_t now, int64_t site)
{
    if (!tls->own.node) return not_before_time_min(tls, now);
    // A stretched certificate was made by the site's time, and so is no evidence for it.
    bool is_far = site < now || (site - now >= SK_TLS_DAY_S && !is_extended(tls));
    if (site && is_far && site < sk_tls_valid_until(tls)) return site;
    return sk_pki_is_absurd(&tls->own, now) ? sk_tls_valid_until(tls) - 1 : not_before_time_min(tls, now);
}

static int64_t believable(const sk_tls *tls, int64_t site)
{
    if (!tls->own.node) return site;
    if (sk_pki_is_absurd(&tls->own, site)) site = sk_tls_valid_until(tls) - 1;
    // A saved login lasts as long as the authority, to within a day. The owner needs it to correct a mistyped year.
    int64_t last = tls->authority.not_after - 2 * (int64_t)SK_TLS_DAY_S;
    return site < last ? site : last;
}

int64_t sk_dates_of_client(const sk_tls *tls, bool *must_have_begun)
{
    int64_t now = time(NULL), site = site_time(tls, now), instead = instead_of_clock(tls, now, site);
    int64_t earliest = instead ? instead : now, by_site = believable(tls, site);
    *must_have_begun = !instead;
    return by_site > earliest ? by_site : earliest;
}

int64_t sk_dates_of_server(const sk_tls *tls, const char *host, X509 *leaf)
{
    int64_t now = time(NULL);
    bool is_here = host && (!strcmp(host, "127.0.0.1") || !strcmp(host, "::1") || !strcmp(host, "localhost"));
    sk_certificate shown = is_here ? sk_x509_describe(leaf) : (sk_certificate){0};
    if (shown.node && (now >= shown.not_after || now < shown.not_before)) return shown.not_before;
    return not_before_time_min(tls, now);
}
