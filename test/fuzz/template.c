// Templates of entities. An input is a template, a newline, and a message. Whether a template is understood must not
// depend on the message, since it is asked only once.
#include "site/registry/format/template.h"
#include "base/assert.h"
#include "base/words.h"
#include "test/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice payload = sk_slice_make(data, size), template;
    if (!sk_text_next(&payload, '\n', &template)) return 0;
    sk_buffer out = {0};
    sk_template_input input = sk_template_input_of(payload);
    SK_ASSERT((sk_template_render(template, &input, &out) != SK_RENDERED_UNKNOWN) ==
              sk_template_is_understood(template));
    (void)sk_template_example(template, sk_slice_text("1"), &out);
    sk_buffer_deinit(&out);
    return 0;
}
