#!/bin/sh
# Prints C for these files, as page.h declares it: one array with all of them, each packed by gzip, and a row for each.
set -eu
echo '#include "host/http/page.h"'
echo "const uint8_t sk_http_page_bytes[] = {"
for file; do gzip -9n <"$file"; done | od -An -v -tu1 | sed 's/[0-9][0-9]*/&,/g'
echo "};"
echo "const sk_http_page_row sk_http_page_rows[] = {"
offset=0
for file; do
    name=$(basename "$file") size=$(gzip -9n <"$file" | wc -c)
    echo "{\"/${name#index.html}\", $offset, $size},"
    offset=$((offset + size))
done
echo '{"", 0, 0}};'
echo "const size_t sk_http_page_size = $offset;"
