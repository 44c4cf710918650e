# Completion for skein and skeind. The words come from the programs' own help.
_skein() {
    local words= flags='s/^ \{2,4\}\(-., \)\{0,1\}\(--[a-z0-9-]*\).*/\2/p'
    if [[ $1 == *skeind ]]; then
        [[ $2 != -* ]] || words="--config --check-config --help --version $("$1" --help | sed -n "$flags")"
    elif ((COMP_CWORD == 1)) || [[ $3 == help ]]; then
        words=$("$1" --help | sed -n 's/^  skein \([a-z-]*\).*/\1/p')
    elif [[ $2 == -* ]]; then
        words=$("$1" help "${COMP_WORDS[1]}" 2>/dev/null | sed -n "$flags")
    fi
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$2")
}
complete -o default -F _skein skein skeind
