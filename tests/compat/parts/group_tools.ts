/** Runs the group tools against both brokers after creating the same group state on each. */
import { javaCommand } from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import type { Pair } from "../pair.ts";
import type { Report } from "../report.ts";
import { GROUP_COMMANDS, GROUP_FILES } from "./group_commands.ts";
import { writeGroupTopics } from "./group_topics.ts";
import { HELD_MS, HeldGroups } from "./held_groups.ts";
import {
  EMPTIED_COMMANDS,
  HOLDING_MEMBERS,
  MEMBER_COMMANDS,
  MEMBER_CONFIGS,
} from "./member_commands.ts";
import { commandFile, type ToolPair } from "./tool_pair.ts";

export const GROUP_PAIR_CONFIG = {
  // With the consumer protocol, members learn of changes only in heartbeat responses.
  "group.consumer.heartbeat.interval.ms": "500",
  "group.consumer.min.heartbeat.interval.ms": "500",
  // Some members do not send heartbeats while the commands run.
  "group.consumer.session.timeout.ms": String(HELD_MS),
  "group.consumer.max.session.timeout.ms": String(HELD_MS),
  // Assign partitions immediately on join, except in one group that overrides this config.
  "group.consumer.assignment.interval.ms": "0",
  "group.consumer.max.assignment.interval.ms": String(HELD_MS),
};

const HEAP_MIB = 512;

/** Timeout for all members to join in sequence. Each member has a shorter timeout. */
const JOINING_TIMEOUT_MS = 180_000;

export async function groupTools(
  pair: Pair,
  both: ToolPair,
  report: Report,
): Promise<void> {
  for (const [name, content] of Object.entries(GROUP_FILES)) {
    await Deno.writeTextFile(commandFile(name), content);
  }
  await report.checkInOrder({
    "both brokers have topics for the groups": async () => {
      for (const { bootstrap } of [pair.kafka, pair.takhin]) await writeGroupTopics(bootstrap);
      await both.compareAll([...GROUP_COMMANDS, ...MEMBER_CONFIGS]);
    },
    "members join on both brokers, hold their partitions, and leave": async () => {
      await using members = await Members.start(pair);
      await both.compareAll(MEMBER_COMMANDS);
      await members.leave();
      await both.compareAll(EMPTIED_COMMANDS);
    },
  });
}

/**
 * Well-behaved members that use Kafka's Java client, and scripted members that stall their groups.
 */
class Members implements AsyncDisposable {
  private constructor(
    private readonly java: RunningProgram,
    private readonly held: readonly HeldGroups[],
  ) {}

  static async start({ kafka, takhin }: Pair): Promise<Members> {
    const bootstraps = [kafka.bootstrap, takhin.bootstrap];
    const java = await new RunningProgram("HoldingMembers", [
      ...javaCommand(HEAP_MIB, "warn"),
      "HoldingMembers",
      bootstraps.join(","),
      ...HOLDING_MEMBERS,
    ], { ...{ timeoutMs: JOINING_TIMEOUT_MS }, logPath: commandFile("members.log") }).ready(
      /^all members hold/,
    );
    try {
      const held: HeldGroups[] = [];
      for (const bootstrap of bootstraps) held.push(await HeldGroups.create(bootstrap));
      return new Members(java, held);
    } catch (error) {
      await java.kill();
      throw error;
    }
  }

  async leave(): Promise<void> {
    for (const each of this.held) await each.leave();
    await this.java.stop();
    await this.java.waitForLine(/^all members have left$/);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.java.kill();
  }
}
