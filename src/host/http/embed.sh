#!/bin/sh
# Prints C for these files: an array of bytes for each, and PAGE_FILES(X), which lists their paths and arrays.
set -eu
rows=
for file; do
    name=$(basename "$file")
    array=$(echo "$name" | tr . _)
    echo "static const uint8_t ${array}[] = {"
    od -An -v -tu1 "$file" | sed 's/[0-9][0-9]*/&,/g'
    echo "};"
    rows="$rows X(\"/${name#index.html}\", $array)"
done
echo "#define PAGE_FILES(X)$rows"
