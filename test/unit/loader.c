#include "base/loader.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ZLIB(F)                          \
    F(const char *, zlibVersion, (void)) \
    F(unsigned long, crc32, (unsigned long, const void *, unsigned))

typedef struct zlib {
    ZLIB(SK_LOADER_FIELD)
} zlib;

static void the_first_installed_soname_fills_the_table(void **state)
{
    zlib table;
    const sk_loadable library = {"libz.so.999 libz.so.1", "zlib1g", ZLIB(SK_LOADER_NAME)};
    if (!sk_load_library(&library, &table, sizeof table, NULL)) skip(); // a static program
    assert_int_equal(table.zlibVersion()[0], '1');
    assert_int_equal(table.crc32(0, "123456789", 9), 0xcbf43926);

    sk_buffer why = {0};
    assert_false(sk_load_library(&(sk_loadable){"libz.so.1", "zlib1g", "crc32 crc33"}, &table, sizeof table, &why));
    assert_null(table.zlibVersion);
    sk_buffer_append_byte(&why, 0);
    assert_string_equal((char *)why.data, "libz.so.1 is too old: it has no crc33 (on Debian: apt install zlib1g)");
    sk_buffer_deinit(&why);
}

static void a_missing_library_names_its_package(void **state)
{
    zlib table;
    sk_buffer why = {0};
    const sk_loadable library = {"libz.so.999 libz.so.998", "zlib999", ZLIB(SK_LOADER_NAME)};
    assert_false(sk_load_library(&library, &table, sizeof table, &why));
    sk_buffer_append_byte(&why, 0);
    assert_string_equal((char *)why.data, "libz.so.999 is not installed (on Debian: apt install zlib999)");
    sk_buffer_deinit(&why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_first_installed_soname_fills_the_table),
                                       cmocka_unit_test(a_missing_library_names_its_package)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
