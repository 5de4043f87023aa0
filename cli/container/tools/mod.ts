/**
 * Stand-ins for the Kafka tools that health checks and init containers call. The image runs them as
 * `takhin --kafka-tool NAME ARGUMENT...` (ADR 31).
 */
import { type Command, ExitCode } from "../../command.ts";
import { printError } from "../../format/output.ts";
import { runProgram } from "../../run_program.ts";
import { withLongOptions } from "./arguments.ts";
import { kafkaConfigs } from "./configs.ts";
import { consoleProducer } from "./console_producer.ts";
import { metadataQuorum } from "./metadata_quorum.ts";
import { brokerApiVersions, clusterId, kafkaReady } from "./probes.ts";
import { kafkaStorage } from "./storage.ts";
import { kafkaTopics } from "./topics.ts";
import { zookeeperPort } from "./zookeeper.ts";

export const TOOLS: readonly Command[] = [
  kafkaTopics,
  brokerApiVersions,
  clusterId,
  kafkaReady,
  consoleProducer,
  metadataQuorum,
  kafkaStorage,
  kafkaConfigs,
  zookeeperPort,
];

/** The other tools that the image has names for, each with what replaces it. */
export const REPLACEMENTS: Readonly<Record<string, string>> = {
  "kafka-acls": "use `takhin acl`",
  "kafka-console-consumer": "use `takhin consume`",
  "kafka-consumer-groups": "use `takhin group`",
  "kafka-server-start": "use `takhin start --config FILE`",
};

/** `args` start with `--kafka-tool`. Returns the exit code. */
export function main([, name, ...args]: readonly string[]): Promise<number> {
  if (Object.hasOwn(REPLACEMENTS, name)) {
    printError(`${name} is not part of Takhin's image; ${REPLACEMENTS[name]}`);
    return Promise.resolve(ExitCode.USAGE);
  }
  const entries = TOOLS.map((tool) => ({ ...tool, load: () => Promise.resolve(tool) }));
  const options = TOOLS.find((tool) => tool.name.split(" ")[0] === name)?.options ?? {};
  return runProgram(entries, [name, ...withLongOptions(args, options)]);
}
