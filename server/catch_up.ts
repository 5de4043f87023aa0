/** At startup, a node first catches up with the metadata that was committed while it was down. */
import type { BrokerConfig } from "../config/broker_config.ts";
import { JobAbortedError } from "../lib/async/jobs.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { KafkaError } from "../protocol/errors.ts";
import { DescribeQuorum } from "../protocol/messages/55_describe_quorum.ts";
import type { RaftNode } from "../raft/raft_node.ts";
import { CLUSTER_METADATA_TOPIC } from "../storage/topic_partition.ts";
import type { ControllerChannel } from "../broker/dispatch/controller_channel.ts";

const TIMEOUT_KEY = "initial.broker.registration.timeout.ms";

/** The metadata quorum has no leader, or the leader is unreachable. */
export class NoQuorumError extends Error {
  override name = "NoQuorumError";
}

export interface CatchUpOptions {
  readonly config: BrokerConfig;
  readonly controller: Pick<ControllerChannel, "request">;
  readonly raft: Pick<
    RaftNode,
    "waitForOffset" | "waitUntilVoter" | "voters" | "logEndOffset" | "integrity"
  >;
  readonly logger: LogOutput;
  readonly signal?: AbortSignal;
}

/**
 * Resolves once this node has reached the leader's high watermark as of the call and, if
 * applicable, is a voter. Throws `NoQuorumError` if no leader responds in time, and
 * `JobAbortedError` if startup is aborted.
 */
export async function catchUp(options: CatchUpOptions): Promise<void> {
  const { signal } = options;
  const aborted = Promise.withResolvers<never>();
  const abort = () => aborted.reject(new JobAbortedError("startup was aborted"));
  signal?.addEventListener("abort", abort);
  if (signal?.aborted) abort();
  try {
    await Promise.race([followLeader(options), aborted.promise]);
  } finally {
    signal?.removeEventListener("abort", abort);
  }
}

async function followLeader({ config, controller, raft, logger }: CatchUpOptions): Promise<void> {
  const voters = raft.voters.map(({ id }) => id).join();
  const isNew = raft.logEndOffset === 0 && raft.voters.length > 0 && raft.integrity.damage === null;
  logger.info("waiting for the metadata quorum leader", isNew ? { newVoters: voters } : {});
  const timeoutMs = config.number(TIMEOUT_KEY);
  const topics = [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }];
  try {
    const quorum = await controller.request(DescribeQuorum, { topics }, timeoutMs);
    await raft.waitForOffset(quorum.topics[0].partitions[0].highWatermark);
    await raft.waitUntilVoter();
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const { damage, recoverCommand } = raft.integrity;
    const loss = recoverCommand === null
      ? ""
      : `. This node's metadata log is damaged: ${damage}. If no voter has an intact copy, stop all ` +
        `nodes and run "${recoverCommand}" on one controller (see docs/operate/disaster-recovery.md)`;
    const needed = isNew || loss !== "" ? "all" : "a majority";
    throw new NoQuorumError(
      `controller.quorum.voters: no metadata quorum leader responded within ${timeoutMs} ms ` +
        `(${TIMEOUT_KEY}); start ${needed} of the voters, and check that they can connect to ` +
        `each other${loss}`,
    );
  }
}
