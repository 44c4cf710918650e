#include "tls/openssl.h"

#include <dlfcn.h>
#include <string.h>

sk_openssl sk_ssl;

// In the order of the fields of sk_ssl. An empty name ends them.
static const char names[] =
#define SYMBOL(name) #name "\0"
#include "tls/openssl.def"
#undef SYMBOL
    ;

bool sk_openssl_load(void)
{
    if (sk_ssl.SSL_new) return true;
    void *handle = dlopen("libssl.so.3", RTLD_NOW | RTLD_LOCAL);
    if (!handle) return false;
    void *found[sizeof sk_ssl / sizeof(void *)], **next = found;
    for (const char *name = names; *name; name += strlen(name) + 1)
        if (!(*next++ = dlsym(handle, name))) return false;
    memcpy(&sk_ssl, found, sizeof sk_ssl);
    return true;
}

const char *sk_openssl_reason(void)
{
    const char *reason = sk_ssl.ERR_reason_error_string(sk_ssl.ERR_peek_error());
    sk_ssl.ERR_clear_error();
    return reason ? reason : "TLS failed";
}
