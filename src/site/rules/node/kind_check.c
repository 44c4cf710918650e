#include "site/rules/node/kind_check.h"

#include "site/registry/state/table.h"
#include "site/rules/node/remark_check.h"
#include "site/rules/state/remarks.h"
#include "site/series/state/device_labels.h"

// With one more id and the selector, so many bytes of ids still fit into a finding's name.
enum { NAMED_SIZE = 128, DEVICE_WORK = 8 };

static size_t kinds_of(const sk_expr *selector, const sk_slice **out)
{
    for (size_t i = 0; i < selector->matcher_count; i++) {
        const sk_label_matcher *one = &selector->matchers[i];
        if (one->negated || !sk_slice_equal(one->name, sk_slice_text("kind"))) continue;
        *out = &one->value;
        return one->regex ? sk_regex_literals(one->regex, out) : 1;
    }
    return 0;
}

bool sk_kind_check_applies(const sk_expr *selector)
{
    return kinds_of(selector, &(const sk_slice *){NULL});
}

void sk_kind_check_note(sk_kind_check *self, sk_slice device)
{
    if (device.size) sk_name_set_add(&self->watched, device);
}

// Only the labels that a device gives to its series can be judged without a series.
static bool chooses(const sk_expr *selector, sk_slice id, const sk_slice labels[SK_DEVICE_LABEL_COUNT], uint64_t *work)
{
    sk_regex_matcher memory = {0};
    bool is_chosen = true;
    for (size_t i = 0; is_chosen && i < selector->matcher_count; i++) {
        const sk_label_matcher *one = &selector->matchers[i];
        unsigned bit = sk_device_label_bit(one->name);
        if (!bit && !sk_slice_equal(one->name, sk_slice_text("device"))) continue;
        sk_slice value = bit ? labels[__builtin_ctz(bit)] : id;
        is_chosen = (sk_label_matcher_compare(one, value, &memory, work) == SK_REGEX_MATCHES) != one->negated;
    }
    sk_regex_matcher_deinit(&memory);
    return is_chosen;
}

static void add_missed(sk_kind_check *self, sk_slice id)
{
    if (self->named.size >= NAMED_SIZE) {
        self->unnamed++;
        return;
    }
    if (self->named.size) sk_buffer_append_text(&self->named, ", ");
    sk_buffer_append_slice(&self->named, id);
}

static void end_walk(sk_kind_check *self, const sk_keyspace *keyspace, const sk_expr *selector, sk_findings *findings)
{
    if (self->named.size) {
        sk_buffer remark = {0};
        sk_buffer_append_text(&remark, SK_REMARK_UNWATCHED);
        sk_buffer_append_slice(&remark, sk_buffer_slice(&self->named));
        if (self->unnamed) sk_buffer_printf(&remark, " or %zu more", self->unnamed);
        sk_buffer_append_text(&remark, " matches ");
        sk_remark_append_selector(&remark, selector);
        (void)sk_findings_add(findings, keyspace,
                              &(sk_finding){true, sk_buffer_slice(&remark), .kind = SK_FOUND_REMARK});
        sk_buffer_deinit(&remark);
    }
    sk_buffer_clear(&self->named);
    self->kind = self->unnamed = 0;
}

bool sk_kind_check_step(sk_kind_check *self, const sk_hearing *hearing, const sk_expr *selector, sk_findings *findings,
                        uint64_t *work)
{
    const sk_slice *kinds = NULL;
    const sk_keyspace *registry = hearing->registry;
    if (!registry || self->kind >= kinds_of(selector, &kinds)) {
        end_walk(self, hearing->own, selector, findings);
        return false;
    }
    if (!self->is_sorted) sk_name_set_sort(&self->watched);
    self->is_sorted = true;
    *work += DEVICE_WORK;
    sk_device_labels devices = sk_device_labels_of_registered(registry);
    sk_slice kind = kinds[self->kind], id = sk_buffer_slice(&self->cursor), labels[SK_DEVICE_LABEL_COUNT];
    if (!kind.size || !sk_device_labels_next(&devices, SK_DEVICE_LABEL_KIND, kind, &id, NULL)) {
        sk_buffer_clear(&self->cursor);
        self->kind++;
        return true;
    }
    sk_buffer_set(&self->cursor, id);
    sk_device device;
    if (!sk_name_set_has(&self->watched, id) && sk_device_get(registry, id, &device) &&
        !device.fields[SK_DEVICE_DISABLED].size && sk_device_labels_find(&devices, id, labels) &&
        chooses(selector, id, labels, work) && hearing->may_see(hearing, id))
        add_missed(self, id);
    return true;
}

void sk_kind_check_deinit(sk_kind_check *self)
{
    sk_name_set_deinit(&self->watched);
    sk_buffer_deinit(&self->cursor);
    sk_buffer_deinit(&self->named);
}
