#include "connectors/backup/settings.h"

#include "base/words.h"
#include "connectors/common/destination.h"

enum { URL_SIZE_MAX = 512 };

extern const sk_store_kind sk_store_folder, sk_store_sftp, sk_store_s3, sk_store_s3_tls;

static const char *with_slash(sk_connector *connector, const char *path)
{
    char text[URL_SIZE_MAX + 2];
    (void)snprintf(text, sizeof text, "%s%s", path, *path && path[strlen(path) - 1] == '/' ? "" : "/");
    return sk_connector_keep(connector, sk_slice_text(text));
}

static bool parse_url(sk_store *store, const char *called, const char *url)
{
    static const sk_store_kind *const remote[] = {&sk_store_sftp, &sk_store_s3, &sk_store_s3_tls};
    sk_connector *connector = store->connector;
    if (strlen(url) > URL_SIZE_MAX) return sk_connector_refuse(connector, "%s is too long", called);
    if (url[0] == '/') {
        store->kind = &sk_store_folder;
        store->path = with_slash(connector, url);
        return true;
    }
    for (size_t i = 0; i < sizeof remote / sizeof *remote; i++) {
        if (!strncmp(url, remote[i]->scheme, strlen(remote[i]->scheme))) store->kind = remote[i];
    }
    if (!store->kind)
        return sk_connector_refuse(connector, "%s is /FOLDER, sftp://HOST/FOLDER or s3+tls://HOST/BUCKET[/FOLDER]",
                                   called);
    sk_url parts = sk_url_split(url, "/");
    if (strchr(url, '@')) return sk_connector_refuse(connector, "a user belongs in the file of --credentials");
    store->host = sk_connector_keep(connector, parts.host);
    store->path = with_slash(connector, parts.rest);
    if (!sk_url_is_host(store->host))
        return sk_connector_refuse(connector, "'%s' is no host, or host and port", store->host);
    if (!sk_text_is_name(sk_slice_text(store->path), ".-_/~") || strstr(store->path, "//") ||
        strstr(store->path, "/./") || strstr(store->path, "/../"))
        return sk_connector_refuse(connector, "the path of %s has only letters, digits and . - _ between its slashes",
                                   called);
    return true;
}

static bool take_line(sk_login_file *file)
{
    sk_store *store = file->context;
#define X(field, name, is_file) {name, &store->field, is_file},
    const sk_login_place places[] = {SK_STORE_CREDENTIALS(X)};
#undef X
    return sk_login_file_store(file, places, sizeof places / sizeof *places);
}

static bool read_credentials(sk_store *store, const char *path)
{
    sk_connector *connector = store->connector;
    if (!store->kind->credentials) return sk_connector_refuse(connector, "a folder takes no --credentials");
    sk_login_file file = {.connector = connector,
                          .texts = &connector->texts,
                          .path = path,
                          .names = store->kind->credentials,
                          .context = store};
    return sk_login_file_read(&file, take_line);
}

bool sk_store_parse(sk_store *store, sk_connector *connector, const char *called, const char *url)
{
    const char *credentials = sk_connector_setting(connector, "--credentials");
    store->connector = connector;
    return parse_url(store, called, url) && (!credentials || read_credentials(store, credentials)) &&
           (!store->kind->check || store->kind->check(store));
}
