/**
 * The completion scripts. They only pass the command line to `takhin __complete` and insert its
 * output, so they need no update when the commands change. None of them evaluates a candidate.
 *
 * The first line of the output is `words`, `files` or `directories`. For `words`, each further line
 * is a candidate, followed for zsh and fish by a tab and a description.
 */

const BASH = String.raw`# Completion for takhin in bash.
_takhin() {
  local kind line program=$1
  [[ $program == "~/"* ]] && program=$HOME/@{program:2}
  COMPREPLY=()
  {
    IFS= read -r kind
    while IFS= read -r line; do COMPREPLY+=("$line"); done
  } < <("$program" __complete bash "@{COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null </dev/null)
  type compopt &>/dev/null || return 0
  case $kind in
    files) compopt -o default ;;
    directories) compopt -o dirnames ;;
    *) [[ @{COMPREPLY[0]-} == *= ]] && compopt -o nospace ;;
  esac
  return 0
}
if type compopt &>/dev/null; then
  complete -F _takhin takhin
else
  # Bash 3 cannot turn on file completion for one word only.
  complete -o default -F _takhin takhin
fi
`;

const ZSH = String.raw`#compdef takhin
_takhin() {
  local -a lines candidates keys
  local line value program=@{(Q)words[1]}
  [[ $program == "~/"* ]] && program=$HOME/@{program:2}
  lines=("@{(@f)$("$program" __complete words "@{(@Q)words[2,CURRENT-1]}" "@{(Q)PREFIX}" 2>/dev/null </dev/null)}")
  case $lines[1] in
    files) compset -P 1 '--*='; _files ;;
    directories) compset -P 1 '--*='; _files -/ ;;
    *)
      for line in "@{(@)lines[2,-1]}"; do
        value=@{line%%$'\t'*}
        if [[ $value == *= ]]; then
          keys+=("$value")
        else
          value=@{@{value//\\/\\\\}//:/\\:}
          line=@{line#*$'\t'}
          candidates+=("$value@{line:+:$line}")
        fi
      done
      (( $#keys )) && compadd -S '' -a keys && return
      _describe takhin candidates
      ;;
  esac
}
if [[ $funcstack[1] == _takhin ]]; then
  _takhin "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
  compdef _takhin takhin
fi
`;

const FISH = String.raw`# Completion for takhin in fish.
function __takhin_complete
    set -l words (commandline -opc)
    set -l token (commandline -ct)
    set -l current (string unescape -- "$token")
    set -l program (string replace -r '^~/' "$HOME/" -- $words[1])
    set -e words[1]
    set -l lines ($program __complete words $words "$current" 2>/dev/null </dev/null)
    switch "$lines[1]"
        case files
            set -l option (string match -r -- '^--[^=]+=' "$token")
            string join -- \n "$option"(__fish_complete_path (string replace -r -- '^--[^=]+=' '' "$token"))
        case directories
            __fish_complete_directories "$token" ''
        case words
            set -e lines[1]
            string join -- \n $lines
    end
end
complete -c takhin -e
complete -c takhin -f -a '(__takhin_complete)'
`;

/** In the scripts above, `@{` represents the shell's `${`, which a template literal would expand. */
export const SCRIPTS: ReadonlyMap<string, string> = new Map(
  Object.entries({ bash: BASH, zsh: ZSH, fish: FISH })
    .map(([shell, script]) => [shell, script.replaceAll("@{", () => "${")]),
);
