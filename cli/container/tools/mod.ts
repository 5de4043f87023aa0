/**
 * Stand-ins for the Kafka tools that health checks and init containers call. The image runs them as
 * `takhin --kafka-tool NAME ARGUMENT...` (ADR 31).
 */
import { type Command, ExitCode } from "../../command.ts";
import { printError } from "../../format/output.ts";
import { runProgram } from "../../run_program.ts";
import { brokerApiVersions, clusterId, kafkaReady } from "./probes.ts";
import { kafkaTopics } from "./topics.ts";

const TOOLS: readonly Command[] = [kafkaTopics, brokerApiVersions, clusterId, kafkaReady];

/** The other tools that the image has names for, each with what replaces it. */
export const REPLACEMENTS: Readonly<Record<string, string>> = {
  "kafka-acls": "use `takhin acl`",
  "kafka-configs": "use `takhin topic alter` or `takhin user add`",
  "kafka-console-consumer": "use `takhin consume`",
  "kafka-console-producer": "use `takhin produce`",
  "kafka-consumer-groups": "use `takhin group`",
  "kafka-metadata-quorum": "use `takhin cluster status`",
  "kafka-server-start": "use `takhin start --config FILE`",
  "kafka-storage": "Takhin formats its data directory at startup, so remove this call",
};

/** `args` start with `--kafka-tool`. Returns the exit code. */
export function main([, name, ...args]: readonly string[]): Promise<number> {
  if (Object.hasOwn(REPLACEMENTS, name)) {
    printError(`${name} is not part of Takhin's image; ${REPLACEMENTS[name]}`);
    return Promise.resolve(ExitCode.USAGE);
  }
  const entries = TOOLS.map((tool) => ({ ...tool, load: () => Promise.resolve(tool) }));
  return runProgram(entries, [name, ...args]);
}
