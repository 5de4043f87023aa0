/**
 * The command-line interface with every command loaded, for tools and tests. The program itself
 * starts from `program.ts`. Register new commands in `command_table.ts`.
 */
import type { Command } from "./command.ts";
import { COMMAND_TABLE } from "./command_table.ts";

export { main } from "./program.ts";

/** All commands, in the order that the help lists them. */
export const COMMANDS: readonly Command[] = await Promise.all(
  COMMAND_TABLE.map(({ load }) => load()),
);
