#compdef skein skeind
# The words come from the programs' own help.
local -a found
local flags='s/^ \{2,4\}\(-., \)\{0,1\}\(--[a-z0-9-]*\).*/\2/p'
if [[ $service == skeind ]]; then
    [[ $PREFIX != -* ]] || found=(--config --check-config --help --version ${(f)"$($words[1] --help | sed -n $flags)"})
elif ((CURRENT == 2)) || [[ $words[2] == help ]]; then
    found=(${(f)"$($words[1] --help | sed -n 's/^  skein \([a-z]\{1,\}\) */\1:/p')"})
elif [[ $PREFIX == -* ]]; then
    found=(${(f)"$($words[1] help $words[2] 2>/dev/null | sed -n $flags)"})
fi
if (($#found)); then _describe skein found; else _files; fi
