/* `tally completion`. The scripts know no command: each passes the words before the cursor to
 * the hidden command of cli/cli_complete.h, so they outlast an upgrade. */
#include "base/text/text.h"
#include "cli/cli_complete.h"

/* Bash replaces only what follows the last "=" or ":", which is $2. */
static const char bash[] = "# Completion of tally for bash.\n"
                           "_tally() {\n"
                           "    local line=${COMP_LINE:0:COMP_POINT} words word candidate\n"
                           "    # shellcheck disable=SC2162 # a backslash escapes a space\n"
                           "    IFS=$' \\t' read -a words <<<\"${line}x\"\n"
                           "    word=${words[${#words[@]} - 1]%x}\n"
                           "    COMPREPLY=()\n"
                           "    while IFS=$'\\t' read -r candidate _; do\n"
                           "        case $candidate in\n"
                           "        " CLI_COMPLETE_FILES ") compopt -o default ;;\n"
                           "        *) COMPREPLY+=(\"${candidate#\"${word%\"$2\"}\"}\") ;;\n"
                           "        esac\n"
                           "    done < <(tally " CLI_COMPLETE
                           " \"${words[@]:1:${#words[@]}-2}\" \"$word\" 2>/dev/null)\n"
                           "    [[ ${COMPREPLY[0]-} != *= ]] || compopt -o nospace\n"
                           "}\n"
                           "complete -F _tally tally\n";

static const char zsh[] =
    "#compdef tally\n"
    "_tally() {\n"
    "    local -a lines options others\n"
    "    lines=(${(f)\"$(tally " CLI_COMPLETE
    " \"${(@Q)words[2,CURRENT-1]}\" \"$PREFIX\" 2>/dev/null)\"})\n"
    "    if [[ $lines == " CLI_COMPLETE_FILES " ]]; then\n"
    "        compset -P '--[^=]#='\n"
    "        _files\n"
    "        return\n"
    "    fi\n"
    "    lines=(${${lines//:/\\\\:}/$'\\t'/:})\n"
    "    options=(${(M)lines:#--[^:=]##=:*})\n"
    "    others=(${lines:|options})\n"
    "    _describe tally others -- options -S ''\n"
    "}\n"
    "if [[ $funcstack[1] == _tally ]]; then _tally \"$@\"; else compdef _tally tally; fi\n";

static const char fish[] =
    "# Completion of tally for fish.\n"
    "function __tally_candidates\n"
    "    set -l words (commandline -opc)\n"
    "    set -l word (commandline -ct)\n"
    "    set -e words[1]\n"
    "    tally " CLI_COMPLETE " $words \"$word\" 2>/dev/null\n"
    "end\n"
    "complete -c tally -f -a '(__tally_candidates | string match -v -- " CLI_COMPLETE_FILES
    ")'\n"
    "complete -c tally -F -n 'contains -- " CLI_COMPLETE_FILES " (__tally_candidates)'\n";

static enum tally_err run(struct cli *cli)
{
    static const struct {
        const char *shell, *script;
    } scripts[] = {{"bash", bash}, {"zsh", zsh}, {"fish", fish}};

    for (size_t i = 0; i < COUNT(scripts); i++) {
        if (!text_same(cli->arguments[0], scripts[i].shell)) continue;
        cli_printf(cli, "%s", scripts[i].script);
        return TALLY_OK;
    }
    return cli_usage(cli, "there is no script for '%s'; give bash, zsh or fish",
                     cli->arguments[0]);
}

const struct cli_command command_completion = {
    .name = "completion",
    .arguments = "bash|zsh|fish",
    .summary = "print the script with which a shell completes tally's commands",
    .description =
        "The shell then completes commands, options, their listed values, help topics and "
        "paths. It asks the tally program on your PATH, and never a server.\n\n"
        "The Debian package installs all three scripts. Otherwise, add the example for your "
        "shell to its start-up file. In zsh, it must follow compinit.",
    .examples = "eval \"$(tally completion bash)\"\n"
                "eval \"$(tally completion zsh)\"\n"
                "tally completion fish | source",
    .run = run,
};
