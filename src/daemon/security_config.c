#include "daemon/security_config.h"

#include "tls/pki.h"

bool sk_settings_tls_dir(const sk_settings *settings, char out[SK_TLS_PATH_MAX])
{
    if (*settings->tls_dir) snprintf(out, SK_TLS_PATH_MAX, "%s", settings->tls_dir);
    else snprintf(out, SK_TLS_PATH_MAX, "%s/tls", settings->dir);
    return *settings->tls_dir || strchr(settings->token, '.') || sk_pki_has(settings->dir, "tls");
}

static void set_host(char out[SK_HOST_NAME_MAX], const char *host)
{
    if (!sk_address_is_any(host) && strlen(host) < SK_HOST_NAME_MAX) memcpy(out, host, strlen(host) + 1);
}

// Devices are slow and come in crowds, so they have other defaults than programs.
static sk_budget_limits for_mqtt(const sk_settings *settings, sk_budget_limits limits)
{
    limits.queue = (uint32_t)settings->clients_max;
    if (!sk_settings_is_given(settings, "handshake-percent")) limits.handshake_percent = 100;
    if (!sk_settings_is_given(settings, "first-byte-timeout")) limits.first_byte = SK_DEVICE_PATIENCE;
    if (!sk_settings_is_given(settings, "handshake-timeout")) limits.handshake = SK_DEVICE_PATIENCE;
    if (!sk_settings_is_given(settings, "login-timeout")) limits.login = SK_DEVICE_PATIENCE;
    return limits;
}

sk_security_config sk_settings_security_config(const sk_settings *settings)
{
    uint64_t half = (settings->clients_max + 1) / 2; // the rest is kept for clients that have logged in
    sk_security_config config = {
        .tls_1_2 = !strcmp(settings->tls_version_min, "1.2"),
        .tls_on_loopback = settings->tls_on_loopback,
        .client_certificates = settings->tls_auth_clients,
        .tls_optional = settings->tls_optional,
        .share_key = settings->tls_share_key,
        .follows_address = !*settings->advertise && sk_address_is_any(settings->bind),
        .allow_open = settings->allow_open,
        .clients = {.connections = (uint32_t)(settings->logins_max < half ? settings->logins_max : half),
                    .handshake_percent = (uint32_t)settings->handshake_percent,
                    .first_byte = settings->first_byte_timeout,
                    .handshake = settings->handshake_timeout,
                    .login = settings->login_timeout},
    };
    config.mqtt = for_mqtt(settings, config.clients);
    if (!sk_settings_tls_dir(settings, config.tls_dir)) *config.tls_dir = 0;
    sk_address address;
    if (sk_address_parse(settings->advertise, &address)) set_host(config.hosts[0], address.host);
    if (sk_address_parse(settings->peer_advertise, &address)) set_host(config.hosts[1], address.host);
    set_host(config.hosts[2], settings->bind);
    return config;
}
