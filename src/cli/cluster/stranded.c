#include "cli/cluster/stranded.h"

#include "agent/service/definition.h"
#include "base/labels.h"
#include "base/level.h"
#include "base/text.h"
#include "kit/terminal.h"
#include "resp/number.h"

typedef struct findings {
    const sk_stranded_search *search;
    const sk_resp_value *nodes;
    sk_arena arena;
    sk_buffer lines;
    size_t senders, stranded_senders; // connectors that send alarms
} findings;

static const sk_resp_value *ask(const findings *self, const char *command, const char *subcommand)
{
    return self->search->ask(self->search->context, (const char *const[]){command, subcommand, NULL});
}

static bool says(const sk_resp_value *item, const char *name, const char *value)
{
    return sk_slice_equal(sk_resp_field(item, name)->text, sk_slice_text(value));
}

// A copy that is fit for a terminal.
static const char *printable(findings *self, sk_slice text)
{
    sk_buffer copy = {0};
    sk_terminal_append(&copy, text);
    sk_buffer_append_byte(&copy, 0);
    const char *kept = (const char *)sk_arena_copy(&self->arena, sk_buffer_slice(&copy)).data;
    sk_buffer_deinit(&copy);
    return kept;
}

// A machine that is merely off still counts. A witness runs neither connectors nor an agent.
static bool remains(const findings *self, const sk_resp_value *node)
{
    return sk_resp_field(node, "id")->integer != (int64_t)self->search->leaver && !says(node, "state", "leaving") &&
           !says(node, "role", "witness");
}

// ---- Connectors ----

static bool has_pin(const findings *self, const sk_resp_value *node, sk_slice pin)
{
    int64_t id;
    if (!sk_number_parse(pin, &id)) return !pin.size;
    if (self->search->inherits && id == (int64_t)self->search->leaver) return sk_resp_field(node, "self")->integer;
    return sk_resp_field(node, "id")->integer == id;
}

static bool has_machine(const findings *self, sk_slice pin, sk_slice labels)
{
    for (size_t i = 0; i < self->nodes->count; i++) {
        const sk_resp_value *node = &self->nodes->items[i];
        if (remains(self, node) && has_pin(self, node, pin) &&
            sk_labels_match(sk_resp_field(node, "labels")->text, labels))
            return true;
    }
    return false;
}

static void judge_connector(findings *self, const sk_resp_value *connector)
{
    sk_slice pin = sk_resp_field(connector, "node")->text, labels = sk_resp_field(connector, "on")->text;
    bool sends_alarms = says(connector, "kind", "notify");
    self->senders += sends_alarms;
    if (has_machine(self, pin, labels)) return;
    self->stranded_senders += sends_alarms;
    const char *name = printable(self, sk_resp_field(connector, "name")->text);
    const char *node = printable(self, pin), *on = printable(self, labels);
    sk_buffer_printf(&self->lines, "    The connector %s%s needs %s%s%s%s.\n", name,
                     sends_alarms ? ", which sends alarms," : "", *node ? "node " : "a machine", node,
                     *on ? " with the labels " : "", on);
    bool lacks_node = !has_machine(self, pin, sk_slice_text(""));
    if (lacks_node)
        sk_buffer_printf(&self->lines,
                         "        If node N has what it needs: sudo skein connector set %s --node N\n"
                         "        If every machine has: sudo skein connector set %s --unset node\n",
                         name, name);
    if (!lacks_node || !has_machine(self, sk_slice_text(""), labels))
        sk_buffer_printf(&self->lines,
                         "        On a machine that has what it needs: sudo skein-setup --labels ITS-OTHER-LABELS,%s\n"
                         "        If every machine has: sudo skein connector set %s --unset on\n",
                         on, name);
}

// ---- Services ----

// An agent has its node's labels. Those that it was given by hand are not known here.
static bool may_have_agent(findings *self, const sk_service *service)
{
    bool found = false;
    for (size_t i = 0; i < self->nodes->count && !found; i++) {
        const sk_resp_value *node = &self->nodes->items[i];
        sk_buffer labels = {0};
        sk_buffer_printf(&labels, "%s," SK_PLACING_LABEL, printable(self, sk_resp_field(node, "labels")->text));
        sk_buffer_append_byte(&labels, 0);
        found = remains(self, node) && sk_service_label_verdict(service, (const char *)labels.data) == SK_VERDICT_ABLE;
        sk_buffer_deinit(&labels);
    }
    return found;
}

static void judge_service(findings *self, const sk_resp_value *item)
{
    sk_service service;
    if (!sk_service_read(item, &self->arena, &service) || *service.failed || *service.done ||
        may_have_agent(self, &service))
        return;
    const char *placing = strstr(service.on, "," SK_PLACING_LABEL);
    const char *on =
        printable(self, sk_slice_make(service.on, placing ? (size_t)(placing - service.on) : strlen(service.on)));
    sk_buffer_printf(&self->lines,
                     "    The service %s needs the labels %s, unless an agent has been given them by hand.\n"
                     "        On a machine with its program: sudo skein-setup --labels ITS-OTHER-LABELS,%s\n",
                     printable(self, sk_slice_text(service.name)), on, on);
}

// ---- The site ----

// False: the site has not said.
static bool judge_all(findings *self, const char *command, void (*judge)(findings *, const sk_resp_value *))
{
    const sk_resp_value *all = ask(self, command, "LIST");
    if (all->type == SK_RESP_FAILURE) return false;
    for (size_t i = 0; i < all->count; i++) judge(self, &all->items[i]);
    return true;
}

static bool judge_site(findings *self)
{
    const sk_resp_value *level = ask(self, "NODE", "LEVEL");
    if (level->type == SK_RESP_FAILURE) return false;
    self->nodes = ask(self, "NODE", "LIST");
    if (self->nodes->type == SK_RESP_FAILURE) return false;
    int64_t reached = sk_resp_field(level, "level")->integer;
    return (reached < SK_LEVEL_4 || judge_all(self, "CONNECTOR", judge_connector)) &&
           judge_all(self, "SERVICE", judge_service);
}

bool sk_stranded_describe(const sk_stranded_search *search, sk_buffer *out)
{
    findings self = {.search = search};
    bool is_whole = judge_site(&self), has_found = self.lines.size > 0;
    if (has_found && search->leaver)
        sk_buffer_printf(out, "Without node %lu, NO MACHINE CAN RUN THESE:\n", search->leaver);
    else if (has_found) sk_buffer_append_text(out, "NO MACHINE CAN RUN THESE:\n");
    sk_buffer_append_slice(out, sk_buffer_slice(&self.lines));
    if (self.senders && self.stranded_senders == self.senders)
        sk_buffer_append_text(out, "That leaves NO CONNECTOR THAT SENDS ALARMS, not even the alarm about this.\n");
    if (!is_whole)
        sk_buffer_append_text(out, "The site has not said whether each connector and service still has a machine. See "
                                   "skein connector list and skein service list.\n");
    sk_buffer_deinit(&self.lines);
    sk_arena_deinit(&self.arena);
    return has_found;
}
