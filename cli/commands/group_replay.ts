/** `group replay`: sends a share group's dead letters back to their original topics. */
import { type ClusterClient, ConnectionError } from "../../client/cluster.ts";
import { PartialReplayError, replayGroupId } from "../../client/dead_letters.ts";
import { EventLoopYielder } from "../../lib/async/event_loop_yielder.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { GroupReplayOptions, replayGroup } from "../../services/records/group_replay.ts";
import { type Command, ExitCode, JSON_OPTION, onlyArgument, PROGRAM } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printError, printLine } from "../format/output.ts";
import { table } from "../format/table.ts";

type ReplayStep = Awaited<ReturnType<typeof replayGroup>>;

interface Totals {
  deadLetterTopic: string;
  readonly records: Map<string, number>;
  refused: number;
  readonly blockedPartitions: Set<number>;
}

/** Prints the problems of each step as it completes, because their number has no limit. */
function addStep(totals: Totals, step: ReplayStep): void {
  totals.deadLetterTopic = step.topic;
  totals.refused += step.refused;
  for (const partition of step.blockedPartitions) totals.blockedPartitions.add(partition);
  for (const { topic, records } of step.topics) {
    totals.records.set(topic, (totals.records.get(topic) ?? 0) + records);
  }
  for (const { partition, offset, message } of step.problems) {
    printError(`${PROGRAM}: ${step.topic}-${partition}, offset ${offset}: ${message}`);
  }
}

async function replayAll(
  client: ClusterClient,
  groupId: string,
  topic: string | undefined,
  dryRun: boolean,
): Promise<Totals> {
  // These modules load the record decoders, which no other group command needs.
  const { replayGroup } = await import("../../services/records/group_replay.ts");
  const { Masks } = await import("../../services/records/masks.ts");
  const yielder = new EventLoopYielder({ clock: client.clock, pacer: { yield: async () => {} } });
  // Field masking applies to HTTP callers, not to Kafka clients.
  const masksOf = (name: string) => new Masks([], name);
  const options = { client, groupId, dryRun, masksOf, yielder, problemsMax: Infinity };
  const totals: Totals = {
    deadLetterTopic: "",
    records: new Map(),
    refused: 0,
    blockedPartitions: new Set(),
  };
  try {
    for (let request: GroupReplayOptions["request"] | null = { topic }; request !== null;) {
      const step: ReplayStep = await replayGroup({ ...options, request });
      addStep(totals, step);
      request = step.next && { topic: step.topic, ...step.next };
    }
  } catch (error) {
    if (!(error instanceof PartialReplayError)) throw error;
    const { cause } = error;
    if (!(cause instanceof KafkaError || cause instanceof ConnectionError)) throw cause;
    throw new KafkaError(
      cause instanceof KafkaError ? cause.errorName : "BROKER_NOT_AVAILABLE",
      `${cause.message.replace(/\.$/, "")}. ${error.message}`,
    );
  }
  return totals;
}

function printSummary({ deadLetterTopic, records, refused }: Totals, dryRun: boolean): void {
  const count = pluralize([...records.values()].reduce((sum, n) => sum + n, 0), "record");
  if (records.size > 0) table(["TOPIC", "RECORDS"], [...records]).forEach(printLine);
  if (refused > 0) printError(`${pluralize(refused, "dead letter")} cannot be replayed.`);
  printError(
    dryRun
      ? `Dry run: nothing was changed. Add --execute to replay ${count} from ${deadLetterTopic}. ` +
        "Every group that consumes these topics receives them again."
      : `Replayed ${count} from ${deadLetterTopic}.`,
  );
}

export const groupReplay: Command = {
  name: "group replay",
  summary: "Replay a share group's dead letters (dry run without --execute)",
  usage: "group replay GROUP [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    topic: {
      value: "TOPIC",
      letter: "t",
      summary: "Dead-letter topic (default: from the group's config)",
    },
    execute: { summary: "Produce the records (default: dry run)" },
    json: JSON_OPTION,
  },
  notes: [
    "Produces the group's dead letters to their original topics, so every group that consumes",
    `those topics receives them again. The position is stored in the group ${
      replayGroupId("GROUP")
    },`,
    "and the next replay continues from there. Do not run two replays of a group concurrently.",
    "If a record cannot be replayed, it is reported and the exit code is 1.",
  ].join("\n"),
  run(args) {
    const groupId = onlyArgument(args, "group ID");
    const dryRun = !args.has("execute");
    return withCluster(args, async (cluster) => {
      const totals = await replayAll(cluster, groupId, args.text("topic"), dryRun);
      const { deadLetterTopic, refused } = totals;
      const blockedPartitions = [...totals.blockedPartitions];
      if (blockedPartitions.length > 0) {
        printError(
          `The replay stops at the reported offset of partition ${blockedPartitions.join(", ")}. ` +
            "Fix the cause and run it again.",
        );
      }
      if (args.has("json")) {
        const topics = Array.from(totals.records, ([topic, records]) => ({ topic, records }));
        const result = { dryRun, deadLetterTopic, topics, refused, blockedPartitions };
        printLine(JSON.stringify({ group: groupId, ...result }));
      } else printSummary(totals, dryRun);
      return refused === 0 ? ExitCode.OK : ExitCode.FAILED;
    });
  },
};
