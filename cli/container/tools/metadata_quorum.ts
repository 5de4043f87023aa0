/** `kafka-metadata-quorum describe`, with the output that health checks search. */
import { type ReplicaState, sendDescribeQuorum } from "../../../client/admin/quorum.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import { type Command, ExitCode } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { waitForBrokers } from "./wait.ts";

type Quorum = Awaited<
  ReturnType<typeof sendDescribeQuorum>
>["topics"][number]["partitions"][number];

const LABEL_CHARS = 24;

export const metadataQuorum: Command = {
  name: "kafka-metadata-quorum",
  summary: "Describe the metadata quorum",
  usage: "--kafka-tool kafka-metadata-quorum [OPTION]... describe --status|--replication",
  options: {
    ...CONNECT_OPTIONS,
    status: { summary: "Show a summary" },
    replication: { summary: "Show each replica" },
  },
  run(args) {
    if (
      args.positional.join(" ") !== "describe" || args.has("status") === args.has("replication")
    ) {
      throw new ArgumentError(
        "specify describe with --status or --replication; to change voters, use `takhin cluster`",
      );
    }
    return withCluster(args, async (cluster) => {
      const { clusterId } = await waitForBrokers(cluster);
      const quorum = await cluster.withRetries(() => requestQuorum(cluster));
      if (args.has("status")) printStatus(quorum, clusterId);
      else printReplication(quorum);
      return ExitCode.OK;
    });
  },
};

async function requestQuorum(cluster: ClusterClient): Promise<Quorum> {
  const { errorCode, errorMessage, topics } = await sendDescribeQuorum(cluster);
  requireNoError(errorCode, errorMessage);
  const [quorum] = topics[0].partitions;
  requireNoError(quorum.errorCode, quorum.errorMessage);
  return quorum;
}

function leaderOf({ currentVoters, observers, leaderId }: Quorum): ReplicaState {
  return [...currentVoters, ...observers].find(({ replicaId }) => replicaId === leaderId)!;
}

function printStatus(quorum: Quorum, clusterId: string | null): void {
  const leader = leaderOf(quorum);
  const slowest = quorum.currentVoters.reduce(
    (a, b) => b.logEndOffset < a.logEndOffset ? b : a,
    leader,
  );
  const list = (replicas: readonly ReplicaState[]): string =>
    `[${replicas.map(({ replicaId }) => `{"id": ${replicaId}}`).join(", ")}]`;
  const fields = {
    ClusterId: clusterId,
    LeaderId: quorum.leaderId,
    LeaderEpoch: quorum.leaderEpoch,
    HighWatermark: quorum.highWatermark,
    MaxFollowerLag: leader.logEndOffset - slowest.logEndOffset,
    MaxFollowerLagTimeMs: slowest.lastCaughtUpTimestamp < 0
      ? -1
      : leader.lastCaughtUpTimestamp - slowest.lastCaughtUpTimestamp,
    CurrentVoters: list(quorum.currentVoters),
    CurrentObservers: list(quorum.observers),
  };
  for (const [name, value] of Object.entries(fields)) {
    printLine(`${name}:`.padEnd(LABEL_CHARS) + value);
  }
}

function printReplication(quorum: Quorum): void {
  const leader = leaderOf(quorum);
  printLine(
    "NodeId\tDirectoryId\tLogEndOffset\tLag\tLastFetchTimestamp\tLastCaughtUpTimestamp\tStatus",
  );
  for (const replica of new Set([leader, ...quorum.currentVoters, ...quorum.observers])) {
    const role = quorum.observers.includes(replica) ? "Observer" : "Follower";
    printLine([
      replica.replicaId,
      replica.replicaDirectoryId,
      replica.logEndOffset,
      leader.logEndOffset - replica.logEndOffset,
      replica.lastFetchTimestamp,
      replica.lastCaughtUpTimestamp,
      replica === leader ? "Leader" : role,
    ].join("\t"));
  }
}
