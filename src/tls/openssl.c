#include "tls/openssl.h"

#include <dlfcn.h>

sk_openssl sk_ssl;

bool sk_openssl_load(void)
{
    if (sk_ssl.SSL_new) return true;
    void *handle = dlopen("libssl.so.3", RTLD_NOW | RTLD_LOCAL);
    if (!handle) return false;
    sk_openssl found;
#define SYMBOL(name) \
    if (!(found.name = (__typeof__(name) *)dlsym(handle, #name))) return false;
#include "tls/openssl.def"
#undef SYMBOL
    sk_ssl = found;
    return true;
}

const char *sk_openssl_reason(void)
{
    const char *reason = sk_ssl.ERR_reason_error_string(sk_ssl.ERR_peek_error());
    sk_ssl.ERR_clear_error();
    return reason ? reason : "TLS failed";
}
