/** `completion`: prints a shell's completion script. */
import { ArgumentError } from "../../lib/text/args.ts";
import { type Command, ExitCode, onlyArgument } from "../command.ts";
import { SCRIPTS } from "../completion/scripts.ts";
import { print } from "../format/output.ts";

export const completion: Command = {
  name: "completion",
  summary: "Print a completion script for bash, zsh or fish",
  usage: "completion bash|zsh|fish",
  options: {},
  notes: [
    "It completes commands, options, files, and the names of topics, groups, brokers and profiles.",
    "To enable it, add the line for your shell to its startup file:",
    '  eval "$(takhin completion bash)"   # ~/.bashrc',
    '  eval "$(takhin completion zsh)"    # ~/.zshrc',
    "  takhin completion fish | source    # ~/.config/fish/config.fish",
  ].join("\n"),
  run(args) {
    const shell = onlyArgument(args, "shell (bash, zsh or fish)");
    const script = SCRIPTS.get(shell);
    if (script === undefined) {
      throw new ArgumentError(`unsupported shell ${shell}; expected bash, zsh or fish`);
    }
    print(script);
    return ExitCode.OK;
  },
};
