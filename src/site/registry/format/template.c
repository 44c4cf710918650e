#include "site/registry/format/template.h"

#include <math.h>

#include "base/arena.h"
#include "base/json_read.h"
#include "base/text.h"
#include "site/series/format/text.h"

enum { DEPTH_MAX = 12, TEXT_MAX = 4096, PLACES_MAX = 15 }; // they decide outcomes

// FAILED stands for an exception of Jinja, which counts only if its branch is taken.
enum term_kind { UNDEFINED, FAILED, NOTHING, TRUTH, NUMBER, STRING, JSON, LIST, TABLE };

typedef struct template_term {
    enum term_kind kind;
    bool is_sent;   // it is a member or an element in the message
    bool is_denied; // it stands for one that the message's shape rules out
    double number;
    sk_slice text; // a number has one if it was not calculated
    const struct template_cell *cells;
} template_term;

typedef struct template_cell {
    template_term key, value; // a list's keys count from 0
    const struct template_cell *next;
} template_cell;

typedef struct rendering {
    sk_slice rest;
    sk_template_input *input;
    sk_buffer *out;
    sk_arena arena;
    const template_cell *variables; // the latest first
    unsigned depth;
    bool is_unknown, has_failed;
    bool saw_json, saw_null, saw_value; // in the message
    bool saw_omission, printed_denial;
} rendering;

bool sk_template_number(sk_slice text, double *out)
{
    for (sk_slice rest = text; rest.size;) {
        if (!sk_text_take_one_of(&rest, "0123456789+-.eE")) return false;
    }
    return text.size && sk_sample_parse(text, out) && isfinite(*out);
}

// ---- Values ----

static template_term of_kind(enum term_kind kind)
{
    return (template_term){.kind = kind};
}

static template_term of_number(double number)
{
    return (template_term){isfinite(number) ? NUMBER : FAILED, .number = number};
}

static template_term of_truth(bool truth)
{
    return (template_term){TRUTH, .number = truth, .text = sk_slice_text(truth ? "True" : "False")};
}

static template_term of_text(sk_slice text)
{
    return (template_term){STRING, .text = text};
}

static template_term of_json(rendering *in, sk_slice json)
{
    enum sk_json_type type = sk_json_type_of(json);
    template_term term = {JSON, .text = json};
    in->saw_json = true;
    if (in->input->named && json.size) in->input->named->data[json.data - in->input->json.data] = 1;
    in->saw_null |= type == SK_JSON_NULL;
    in->saw_omission |= type == SK_JSON_NONE;
    if (type == SK_JSON_NONE || type == SK_JSON_NULL) return of_kind(json.size ? NOTHING : UNDEFINED);
    if (type == SK_JSON_ARRAY || type == SK_JSON_OBJECT) return term;
    in->saw_value = true;
    if (json.size > TEXT_MAX) return of_kind(FAILED);
    if (type == SK_JSON_TRUE || type == SK_JSON_FALSE) return of_truth(type == SK_JSON_TRUE);
    if (type == SK_JSON_NUMBER) {
        term.kind = sk_template_number(json, &term.number) ? NUMBER : FAILED;
        return term;
    }
    sk_buffer text = {0};
    sk_json_append_unquoted(&text, json);
    term = of_text(sk_arena_copy(&in->arena, sk_buffer_slice(&text)));
    sk_buffer_deinit(&text);
    return term;
}

static bool is_number(const template_term *term)
{
    return term->kind == NUMBER || term->kind == TRUTH;
}

static bool is_true(const template_term *term)
{
    sk_slice json = term->text;
    if (term->kind == JSON) return sk_json_next(&json, NULL, &(sk_slice){0});
    return is_number(term) ? term->number != 0 : term->text.size || term->cells;
}

static sk_slice text_of(rendering *in, const template_term *term)
{
    char digits[SK_SAMPLE_TEXT_MAX];
    in->input->scanned += term->text.size;
    if (term->kind == NOTHING) return sk_slice_text("None");
    if (term->kind != NUMBER || term->text.size) return term->text;
    return sk_arena_copy(&in->arena, sk_slice_make(digits, sk_sample_format(digits, term->number)));
}

static bool are_equal(const template_term *a, const template_term *b)
{
    if (is_number(a) && is_number(b)) return a->number == b->number;
    return a->kind == b->kind && a->cells == b->cells && sk_slice_equal(a->text, b->text);
}

static template_term find(rendering *in, const template_term *whole, const template_term *key)
{
    for (const template_cell *cell = whole->cells; cell; cell = cell->next) {
        if (are_equal(&cell->key, key)) return cell->value;
    }
    if (whole->kind != JSON) return of_kind(whole->kind <= FAILED || whole->kind == STRING ? FAILED : UNDEFINED);
    in->input->scanned += whole->text.size;
    if (key->kind == STRING) return of_json(in, sk_json_member(whole->text, key->text));
    sk_slice rest = whole->text, name, element;
    for (unsigned index = 0; key->kind == NUMBER && sk_json_next(&rest, &name, &element) && !name.size; index++) {
        if (index == key->number) return of_json(in, element);
    }
    in->saw_omission = true;
    return of_kind(UNDEFINED);
}

// A whole payload of another shape is a message about something else, so only its parts can deny.
static template_term look_up(rendering *in, const template_term *whole, const template_term *key)
{
    template_term found = find(in, whole, key);
    if (whole->kind == JSON && found.kind != UNDEFINED) {
        found.is_sent = true;
        return found;
    }
    bool could_have = whole->kind == JSON && (whole->text.data[0] == '[') == (key->kind == NUMBER);
    found.is_denied |= whole->is_denied || (whole->is_sent && !could_have);
    return found;
}

// A default does not hide why it was needed.
static template_term in_place_of(const template_term *missing, template_term term)
{
    term.is_denied |= missing->is_denied;
    return term;
}

static template_term contains(rendering *in, const template_term *whole, const template_term *part)
{
    if (whole->kind == TABLE || (whole->kind == JSON && sk_json_type_of(whole->text) == SK_JSON_OBJECT))
        return of_truth(look_up(in, whole, part).kind != UNDEFINED);
    sk_slice text = text_of(in, whole);
    if (whole->kind == STRING && part->kind == STRING)
        return of_truth(!part->text.size ||
                        (text.size && memmem(text.data, text.size, part->text.data, part->text.size)));
    const template_cell *cell = whole->cells;
    while (cell && !are_equal(&cell->value, part)) cell = cell->next;
    return whole->kind == LIST ? of_truth(cell != NULL) : of_kind(FAILED);
}

// ---- Tokens ----

static void skip_blanks(rendering *in)
{
    while (sk_text_take_one_of(&in->rest, " \t\r\n")) {
    }
}

static size_t name_size(sk_slice text)
{
    size_t size = 0;
    while (size < text.size && sk_text_is_name(sk_slice_make(text.data + size, 1), "_")) size++;
    return size;
}

static sk_slice take_bytes(rendering *in, size_t size)
{
    sk_slice taken = sk_slice_make(in->rest.data, size);
    in->rest = sk_text_after(in->rest, size);
    return taken;
}

static bool take(rendering *in, const char *token)
{
    skip_blanks(in);
    if (!in->rest.size || in->rest.data[0] != (uint8_t)token[0]) return false;
    size_t size = name_size(in->rest);
    return (!size || size == strlen(token)) && sk_text_take(&in->rest, token);
}

// Nothing is left to read afterwards, so every loop ends.
static template_term give_up(rendering *in)
{
    in->is_unknown = true;
    in->rest.size = 0;
    return of_kind(FAILED);
}

static void expect(rendering *in, const char *token)
{
    if (!take(in, token)) give_up(in);
}

static sk_slice take_name(rendering *in)
{
    skip_blanks(in);
    if (!name_size(in->rest)) give_up(in);
    return take_bytes(in, name_size(in->rest));
}

static bool take_string(rendering *in, sk_slice *out)
{
    if (!take(in, "'") && !take(in, "\"")) return false;
    const uint8_t *end = memchr(in->rest.data, in->rest.data[-1], in->rest.size);
    *out = take_bytes(in, end ? (size_t)(end - in->rest.data) : 0);
    if (!end || memchr(out->data, '\\', out->size)) give_up(in);
    else take_bytes(in, 1);
    return true;
}

// ---- Expressions, from what binds most closely ----
// NOLINTBEGIN(misc-no-recursion): at most DEPTH_MAX deep

static template_term read_expression(rendering *in);

static template_term read_cells(rendering *in, enum term_kind kind, const char *end)
{
    template_term whole = of_kind(kind);
    for (unsigned index = 0; !in->is_unknown && !take(in, end); index++) {
        template_cell *cell = sk_arena_take(&in->arena, sizeof *cell);
        cell->key = kind == TABLE ? read_expression(in) : of_number(index);
        if (kind == TABLE) expect(in, ":");
        cell->value = read_expression(in);
        cell->next = whole.cells;
        whole.cells = cell;
        if (take(in, ",")) continue;
        expect(in, end);
        break;
    }
    return whole;
}

static template_term read_atom(rendering *in)
{
    template_term term = of_kind(STRING);
    if (take(in, "value_json")) return of_json(in, in->input->json);
    if (take_string(in, &term.text)) return term;
    if (take(in, "[")) return read_cells(in, LIST, "]");
    if (take(in, "{")) return read_cells(in, TABLE, "}");
    if (take(in, "(")) {
        term = read_cells(in, LIST, ")");
        return term.cells && !term.cells->next ? term.cells->value : term;
    }
    sk_slice behind = in->rest;
    sk_text_take(&behind, "-");
    while (sk_text_take_one_of(&behind, "0123456789.")) {
    }
    term = (template_term){NUMBER, .text = take_bytes(in, in->rest.size - behind.size)};
    if (term.text.size) return sk_template_number(term.text, &term.number) ? term : give_up(in);
    sk_slice name = take_name(in);
    for (const template_cell *cell = in->variables; cell; cell = cell->next) {
        if (sk_slice_equal(cell->key.text, name)) return cell->value;
    }
    if (sk_text_is_among(name, "true True false False")) return of_truth(name.size == strlen("true"));
    if (sk_text_is_among(name, "none None")) return of_kind(NOTHING);
    if (!sk_text_is_among(name, "value position")) return give_up(in); // the second is in a cover's command
    in->saw_value = true;
    return in->input->value.size > TEXT_MAX ? of_kind(FAILED) : of_text(in->input->value);
}

// Returns whether there are two.
static bool read_arguments(rendering *in, template_term arguments[2])
{
    arguments[0] = arguments[1] = of_kind(UNDEFINED);
    if (!take(in, "(") || take(in, ")")) return false;
    arguments[0] = read_expression(in);
    bool has_two = take(in, ",");
    if (has_two) arguments[1] = read_expression(in);
    expect(in, ")");
    return has_two;
}

static template_term with_case(rendering *in, sk_slice text, uint8_t from)
{
    if (text.size > TEXT_MAX) return of_kind(FAILED);
    uint8_t *copy = sk_arena_take(&in->arena, text.size + 1);
    for (size_t i = 0; i < text.size; i++)
        copy[i] = (uint8_t)(text.data[i] ^ (text.data[i] >= from && text.data[i] <= from + 'z' - 'a' ? 'a' ^ 'A' : 0));
    return of_text(sk_slice_make(copy, text.size));
}

// What is no number stays none, whatever default the filter names: a broken probe does not measure 0.
static template_term no_number(rendering *in, const template_term *term)
{
    in->input->met_no_number |= term->kind == NOTHING || term->kind == STRING;
    return (template_term){FAILED, .is_denied = term->is_denied || term->kind == JSON};
}

static template_term filter_number(rendering *in, sk_slice name, const template_term *term, double places)
{
    double number = term->number, unit = 1;
    if (!is_number(term) && !sk_template_number(sk_text_trim(term->text), &number)) return no_number(in, term);
    for (int i = 0; i < places && i < PLACES_MAX; i++) unit *= 10;
    if (sk_text_is_among(name, "round")) return of_number(rint(number * unit) / unit);
    if (sk_text_is_among(name, "int")) return of_number(trunc(number));
    return of_number(sk_text_is_among(name, "abs") ? fabs(number) : number);
}

// A text that would be cut is no reading, so only the length matters.
static template_term read_truncation(rendering *in, const template_term *term)
{
    expect(in, "(");
    template_term arguments = read_cells(in, LIST, ")"), first = of_number(0);
    return (double)term->text.size <= look_up(in, &arguments, &first).number ? *term : of_kind(FAILED);
}

static template_term read_filter(rendering *in, const template_term *term)
{
    sk_slice name = take_name(in);
    if (sk_text_is_among(name, "truncate")) return read_truncation(in, term);
    template_term arguments[2];
    bool has_two = read_arguments(in, arguments);
    if (sk_text_is_among(name, "default d"))
        return term->kind == UNDEFINED || (is_true(&arguments[1]) && !is_true(term)) ? in_place_of(term, arguments[0])
                                                                                     : *term;
    if (has_two) return give_up(in);
    if (sk_text_is_among(name, "int float round abs")) return filter_number(in, name, term, arguments[0].number);
    if (!sk_text_is_among(name, "is_defined string trim lower upper")) return give_up(in);
    if (term->kind == FAILED || sk_text_is_among(name, "is_defined")) return *term;
    if (term->kind >= JSON) return *term; // which is no reading in any spelling
    sk_slice text = text_of(in, term);
    if (sk_text_is_among(name, "lower upper"))
        return in_place_of(term, with_case(in, text, name.data[0] == 'l' ? 'A' : 'a'));
    return in_place_of(term, of_text(sk_text_is_among(name, "trim") ? sk_text_trim(text) : text));
}

static template_term read_member(rendering *in, const template_term *whole)
{
    template_term arguments[2] = {of_text(take_name(in))};
    bool has_default = sk_text_is_among(arguments[0].text, "get");
    if (has_default) read_arguments(in, arguments);
    else if (sk_template_number(arguments[0].text, &arguments[0].number)) arguments[0].kind = NUMBER;
    template_term found = look_up(in, whole, &arguments[0]);
    if (!has_default || found.kind != UNDEFINED) return found;
    return in_place_of(&found, arguments[1].kind == UNDEFINED ? of_kind(NOTHING) : arguments[1]);
}

static template_term read_predicate(rendering *in, const template_term *term)
{
    bool negates = take(in, "not");
    if (take(in, "defined")) return of_truth((term->kind > FAILED) != negates);
    if (take(in, "none")) return of_truth((term->kind == NOTHING) != negates);
    return take(in, "number") ? of_truth(is_number(term) != negates) : give_up(in);
}

static template_term read_factor(rendering *in)
{
    for (template_term term = read_atom(in);;) {
        if (take(in, ".")) {
            term = read_member(in, &term);
        } else if (take(in, "[")) {
            template_term key = take(in, "-") ? give_up(in) : read_expression(in);
            expect(in, "]");
            term = look_up(in, &term, &key);
        } else if (take(in, "|")) {
            term = read_filter(in, &term);
        } else {
            return take(in, "is") ? read_predicate(in, &term) : term;
        }
    }
}

enum binding { OF_OR, OF_AND, OF_COMPARISON, OF_SUM, OF_PRODUCT, OF_FACTOR };

static const struct template_operator {
    char token[4];
    uint8_t binding;
} operators[] = {{"or", OF_OR},         {"and", OF_AND},        {"==", OF_COMPARISON}, {"!=", OF_COMPARISON},
                 {"<=", OF_COMPARISON}, {">=", OF_COMPARISON},  {"<", OF_COMPARISON},  {">", OF_COMPARISON},
                 {"in", OF_COMPARISON}, {"not", OF_COMPARISON}, {"+", OF_SUM},         {"-", OF_SUM},
                 {"*", OF_PRODUCT},     {"/", OF_PRODUCT}};

static template_term negated(template_term term)
{
    return term.kind == FAILED ? term : of_truth(!is_true(&term));
}

static template_term operate(rendering *in, const char *token, const template_term *a, const template_term *b)
{
    if (a->kind == FAILED) return *a;
    if (token[0] == 'o' || token[0] == 'a') return is_true(a) == (token[0] == 'o') ? *a : *b;
    if (b->kind == FAILED) return *b;
    if (token[0] == '=' || token[0] == '!') return of_truth(are_equal(a, b) == (token[0] == '='));
    if (token[0] == 'i') return contains(in, b, a);
    if (token[0] == 'n') return negated(contains(in, b, a));
    if (!is_number(a) || !is_number(b)) return no_number(in, is_number(a) ? b : a);
    switch (token[0]) {
    case '<': return of_truth(token[1] ? a->number <= b->number : a->number < b->number);
    case '>': return of_truth(token[1] ? a->number >= b->number : a->number > b->number);
    case '+': return of_number(a->number + b->number);
    case '-': return of_number(a->number - b->number);
    case '*': return of_number(a->number * b->number);
    default: return b->number != 0 ? of_number(a->number / b->number) : of_kind(FAILED);
    }
}

static const struct template_operator *take_operator(rendering *in, unsigned least)
{
    skip_blanks(in);
    sk_slice ahead = in->rest;
    sk_text_take(&ahead, "-");
    if (sk_text_take_one_of(&ahead, "%}]")) return NULL; // a minus before the end of a tag strips blanks
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
        if (operators[i].binding < least || !take(in, operators[i].token)) continue;
        if (operators[i].token[0] == 'n') expect(in, "in");
        return &operators[i];
    }
    return NULL;
}

static template_term read_operations(rendering *in, unsigned least)
{
    if (in->depth >= DEPTH_MAX) return give_up(in);
    in->depth++;
    template_term left = take(in, "not") ? negated(read_operations(in, OF_COMPARISON)) : read_factor(in);
    unsigned comparisons = 0;
    for (const struct template_operator *next; (next = take_operator(in, least));) {
        template_term right = read_operations(in, next->binding + 1U);
        comparisons += next->binding == OF_COMPARISON;
        left = comparisons > 1 ? give_up(in) : operate(in, next->token, &left, &right); // a < b < c
    }
    in->depth--;
    return left;
}

static template_term read_expression(rendering *in)
{
    template_term term = read_operations(in, OF_OR);
    if (!take(in, "if")) return term;
    template_term condition = read_operations(in, OF_OR);
    in->depth++;
    template_term other = take(in, "else") ? read_expression(in) : of_kind(UNDEFINED);
    in->depth--;
    return condition.kind == FAILED ? condition : is_true(&condition) ? term : other;
}
// NOLINTEND(misc-no-recursion)

// ---- Statements ----

// Of the conditions that are open, and of the template around them.
typedef struct template_branches {
    size_t depth;
    bool prints[DEPTH_MAX], is_decided[DEPTH_MAX];
} template_branches;

static void read_assignment(rendering *in)
{
    template_cell *cell = sk_arena_take(&in->arena, sizeof *cell);
    *cell = (template_cell){of_text(take_name(in)), .next = in->variables};
    expect(in, "=");
    cell->value = read_expression(in);
    in->variables = cell;
}

static void read_statement(rendering *in, template_branches *open)
{
    if (!open->depth && take(in, "set")) {
        read_assignment(in);
        return;
    }
    if (open->depth && take(in, "endif")) {
        open->depth--;
        return;
    }
    bool begins = open->depth + 1 < DEPTH_MAX && take(in, "if");
    if (begins) {
        open->is_decided[open->depth + 1] = !open->prints[open->depth];
        open->depth++;
    }
    template_term condition = of_truth(true);
    if (begins || (open->depth && take(in, "elif"))) condition = read_expression(in);
    else if (!open->depth || !take(in, "else")) give_up(in);
    bool counts = !open->is_decided[open->depth];
    in->has_failed |= counts && condition.kind == FAILED;
    open->prints[open->depth] = counts && is_true(&condition);
    open->is_decided[open->depth] |= is_true(&condition);
}

static void read_output(rendering *in, bool prints)
{
    template_term term = read_expression(in);
    if (!prints) return;
    in->saw_value |= term.kind == JSON;
    in->printed_denial |= term.is_denied;
    if (term.kind == FAILED || term.kind >= JSON || in->out->size > TEXT_MAX) in->has_failed = true;
    else sk_buffer_append_slice(in->out, text_of(in, &term));
}

static void read_template(rendering *in)
{
    template_branches open = {.prints[0] = true};
    while (in->rest.size) {
        bool prints = open.prints[open.depth], is_output = sk_text_take(&in->rest, "{{");
        if (is_output || sk_text_take(&in->rest, "{%")) {
            for (bool strips = sk_text_take(&in->rest, "-") && prints;
                 strips && in->out->size && in->out->data[in->out->size - 1] <= ' ';)
                in->out->size--;
            if (is_output) read_output(in, prints);
            else read_statement(in, &open);
            bool strips = take(in, "-");
            expect(in, is_output ? "}}" : "%}");
            if (strips) skip_blanks(in);
        } else if (sk_text_take(&in->rest, "{#")) {
            give_up(in);
        } else {
            sk_slice byte = take_bytes(in, 1);
            if (prints) sk_buffer_append_slice(in->out, byte);
        }
    }
    in->is_unknown |= open.depth > 0;
}

sk_template_input sk_template_input_of(sk_slice payload)
{
    sk_template_input input = {.value = payload, .scanned = payload.size};
    if (!payload.size || !sk_json_read(payload, &input.json)) input.json = (sk_slice){0};
    return input;
}

enum sk_rendered sk_template_render(sk_slice template, sk_template_input *input, sk_buffer *out)
{
    input->met_no_number = input->is_denied = false;
    rendering in = {template.size ? template : sk_slice_text("{{value}}"), input, .out = out};
    sk_buffer_clear(out);
    if (template.size > SK_TEMPLATE_SIZE_MAX) return SK_RENDERED_UNKNOWN;
    input->scanned += template.size;
    read_template(&in);
    sk_arena_deinit(&in.arena);
    if (in.is_unknown) return SK_RENDERED_UNKNOWN;
    // With nothing omitted, all that a template without a value has found are arrays, objects and nulls.
    input->is_denied = in.printed_denial || (in.saw_json && !in.saw_value && !in.saw_omission);
    if (in.saw_json && !in.saw_value) return in.saw_null ? SK_RENDERED_NULL : SK_RENDERED_ABSENT;
    return in.has_failed ? SK_RENDERED_FAILED : SK_RENDERED_TEXT;
}

bool sk_template_is_understood(sk_slice template)
{
    sk_buffer out = {0};
    bool is_understood = sk_template_render(template, &(sk_template_input){0}, &out) != SK_RENDERED_UNKNOWN;
    sk_buffer_deinit(&out);
    return is_understood;
}

bool sk_template_example(sk_slice template, sk_slice value, sk_buffer *out)
{
    rendering in = {.rest = template};
    size_t depth = 0;
    sk_buffer_clear(out);
    if (template.size && !(take(&in, "{{") && (take(&in, "value_json") || take(&in, "value")))) return false;
    for (sk_slice name;; depth++) {
        if (take(&in, ".")) name = take_name(&in);
        else if (take(&in, "[") && take_string(&in, &name)) expect(&in, "]");
        else break;
        sk_buffer_printf(out, "{\"%.*s\":", (int)name.size, (const char *)name.data);
    }
    while (take(&in, "|") && (take(&in, "float") || take(&in, "is_defined"))) {
    }
    sk_buffer_printf(out, depth ? "\"%.*s\"" : "%.*s", (int)value.size, (const char *)value.data);
    for (; depth; depth--) sk_buffer_append_byte(out, '}');
    return !template.size || (take(&in, "}}") && !sk_text_trim(in.rest).size);
}
