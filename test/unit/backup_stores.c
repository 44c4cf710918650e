// The names of scheduled backups, and the signature of a request to S3.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/alloc.h"
#include "connectors/backup/names.h"
#include "connectors/backup/s3_signature.h"

static void the_number_orders_them_whatever_the_clocks_said(void **state)
{
    size_t count;
    sk_backup_name *names = sk_backup_names_read(sk_slice_text("a-1f-1000000-19700101T000005Z.backup\n"
                                                               "a-1f-000009-20991231T235959Z.backup\r\n"
                                                               "a-1f-000010-20260101T000000Z.backup"),
                                                 "a-1f-", &count);
    assert_int_equal(count, 3);
    assert_int_equal(names[0].number, 9);
    assert_int_equal(names[1].time_s, 1767225600);
    char text[SK_BACKUP_NAME_SIZE];
    sk_backup_name_write(text, "a-1f-", names[2]);
    assert_string_equal(text, "a-1f-1000000-19700101T000005Z.backup");
    sk_free(names);
}

static void other_files_are_not_taken_for_backups(void **state)
{
    size_t count;
    sk_free(sk_backup_names_read(sk_slice_text("a-2e-000001-20260101T000000Z.backup\n"
                                               "a-1f-000001-20260101T000000Z.backup.keep\n"
                                               "a-1f-1-20260101T000000Z.backup\n"
                                               "a-1f--00001-20260101T000000Z.backup\n"
                                               "a-1f-000001-20260231T000000Z.backup\n"
                                               "a-1f-1f-000001-20260101T000000Z.backup\n"
                                               "a-1f-partial\n\na-1f-\n"),
                                 "a-1f-", &count));
    assert_int_equal(count, 0);
}

// The example "Get Bucket (List Objects)" of Amazon's documentation.
static void a_request_is_signed_as_amazon_shows_it(void **state)
{
    const char *no_body = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
    sk_buffer header = {0};
    sk_s3_append_authorization(&header,
                               &(sk_s3_request){"GET", "examplebucket.s3.amazonaws.com", "/", "max-keys=2&prefix=J",
                                                "20130524T000000Z", no_body, "us-east-1", "EXAMPLE",
                                                "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", NULL});
    sk_buffer_append_byte(&header, 0);
    assert_string_equal((const char *)header.data,
                        "AWS4-HMAC-SHA256 Credential=EXAMPLE/20130524/us-east-1/s3/aws4_request,"
                        "SignedHeaders=host;x-amz-content-sha256;x-amz-date,"
                        "Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
    sk_buffer_deinit(&header);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_number_orders_them_whatever_the_clocks_said),
        cmocka_unit_test(other_files_are_not_taken_for_backups),
        cmocka_unit_test(a_request_is_signed_as_amazon_shows_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
