// What a subcommand prints to standard output: JSON for programs, and tables for people. Texts may come from devices, so
// none of these functions lets one steer a terminal.
#ifndef SK_KIT_OUTPUT_H
#define SK_KIT_OUTPUT_H

#include <jansson.h>
#include "kit/cli.h"

#define SK_FLAG_JSON {"--json", NULL, NULL, "print JSON"}

bool sk_output_wants_json(const sk_arguments *arguments);
void sk_output_json(const json_t *value);       // indented
void sk_output_json_value(const json_t *value); // on one line, without ending it
// A string with exactly these bytes. JSON has only UTF-8, so other bytes give {"hex": "ff00"}.
json_t *sk_output_bytes(sk_slice bytes);
// Prints a value on one line, and frees it. The format is json_pack's.
void sk_output_json_line(const char *format, ...);

void sk_output_text(sk_slice text);
// Prints an array of rows, each an array of strings, in columns, and frees it. An empty cell is shown as "-".
void sk_output_table(json_t *rows);
// Cells for such a table.
json_t *sk_output_span(int64_t ms);                     // "3 min"
json_t *sk_output_ago(int64_t now_ms, int64_t wall_ms); // "3 min ago"; empty for 0

// Returns 0. Or, if some of the output could not be written, prints an error and returns SK_EXIT_FAILED.
int sk_output_flush(const sk_verb *verb);

#endif
