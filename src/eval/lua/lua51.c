#include "eval/lua/lua51.h"

#include <dlfcn.h>

sk_lua51 sk_lua;

static const char library[] = "libluajit-5.1.so.2";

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
    sk_lua51 found;
    bool complete = true;
#define X(field, symbol, result, arguments) \
    complete = (found.field = (result(*) arguments)dlsym(handle, #symbol)) && complete;
    SK_LUA_SYMBOLS(X)
#undef X
    if (!complete) {
        dlclose(handle);
        sk_buffer_printf(why, "scripts need LuaJIT 2.1; %s is something else", library);
        return false;
    }
    sk_lua = found;
    return true;
}
