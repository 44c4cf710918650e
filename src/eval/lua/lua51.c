#include "eval/lua/lua51.h"

#include <dlfcn.h>

sk_lua51 sk_lua;

static const char library[] = "libluajit-5.1.so.2";

// In the order of the fields of sk_lua. An empty name ends them.
#define X(field, symbol, result, arguments) #symbol "\0"
static const char names[] = SK_LUA_SYMBOLS(X);
#undef X

bool sk_lua_load(sk_buffer *why)
{
    if (sk_lua.L_newstate) return true;
    void *handle = dlopen(library, RTLD_NOW | RTLD_LOCAL);
    if (!handle) {
        sk_buffer_printf(
            why,
            "scripts need LuaJIT, which is not installed on this node (%s; on Debian: apt install libluajit-5.1-2)",
            library);
        return false;
    }
    void *found[sizeof sk_lua / sizeof(void *)], **next = found;
    for (const char *name = names; *name; name += strlen(name) + 1) {
        if ((*next++ = dlsym(handle, name))) continue;
        dlclose(handle);
        sk_buffer_printf(why, "scripts need LuaJIT 2.1; %s is something else", library);
        return false;
    }
    memcpy(&sk_lua, found, sizeof sk_lua);
    return true;
}
