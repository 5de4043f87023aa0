/** A single-voter quorum on an in-memory disk, which records its listener events. */
import type { Clock } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { type LogOutput, silentLog } from "../../lib/logging/log_output.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { OpenFiles } from "../../storage/segment/open_files.ts";
import { TailCache } from "../../storage/segment/tail_cache.ts";
import { DEFAULT_METADATA_LOG_CONFIG, type MetadataLogConfig } from "../log/metadata_log_config.ts";
import { RaftNode, type RaftNodeOptions } from "../raft_node.ts";
import type { SnapshotId } from "../log/snapshot.ts";
import type { PeerTransport, QuorumPeers } from "../transport/peers.ts";

export const METADATA_DIRECTORY = "/data/__cluster_metadata-0";
export const DIRECTORY_ID = "wKNRWo4DhcPg8WH6I9Erew";

const decoder = new TextDecoder();
const encoder = new TextEncoder();

/** A listener event, with its values decoded as strings. */
export type ListenerEvent =
  | { readonly snapshot: [endOffset: number, epoch: number]; readonly values: string[] }
  | { readonly commit: [baseOffset: number, lastOffset: number]; readonly values: string[] }
  | { readonly leader: number; readonly epoch: number };

/** Returns the options for a `RaftNode` or `RaftLog` on an in-memory disk. */
export function voterOptions(
  files: MemoryFiles,
  clock: Clock,
  { nodeId = 1, config = DEFAULT_METADATA_LOG_CONFIG, logger = silentLog } = {},
): RaftNodeOptions {
  return {
    nodeId,
    directoryId: DIRECTORY_ID,
    directory: METADATA_DIRECTORY,
    files,
    clock,
    logEnvironment: {
      files,
      openFiles: new OpenFiles(files, 100),
      clock,
      random: new SeededRandom(1),
      tail: new TailCache(1 << 20),
      onDirty: () => {},
      onFailure: () => {},
    },
    config,
    logger,
  };
}

/** Returns the settings of a quorum with the static voters 1 to 3. */
export function peersOf(transport: PeerTransport): QuorumPeers {
  return {
    voters: [1, 2, 3].map((id) => ({ id, host: "memory", port: id })),
    bootstrapServers: [],
    listenerName: "CONTROLLER",
    clusterId: "test",
    transport,
    canVote: false,
    autoJoin: false,
    requestTimeoutMs: 2000,
    electionTimeoutMs: 100,
    fetchTimeoutMs: 2000,
    fetchBytesMax: 1024,
    snapshotBytesMax: 1024,
  };
}

export class TestVoter {
  readonly clock = new ManualClock();
  readonly events: ListenerEvent[] = [];
  readonly warnings: string[] = [];
  readonly errors: string[] = [];
  readonly node: RaftNode;

  constructor(
    readonly files: MemoryFiles = new MemoryFiles(),
    nodeId = 1,
    config: MetadataLogConfig = DEFAULT_METADATA_LOG_CONFIG,
  ) {
    const logger: LogOutput = {
      ...silentLog,
      warn: (message) => void this.warnings.push(message),
      error: (message) => void this.errors.push(message),
    };
    this.node = new RaftNode(voterOptions(files, this.clock, { nodeId, config, logger }));
    const decodeAll = (values: readonly Uint8Array[]) =>
      values.map((value) => decoder.decode(value));
    this.node.addListener({
      handleSnapshot: ({ endOffset, epoch }, values) =>
        void this.events.push({ snapshot: [endOffset, epoch], values: decodeAll(values) }),
      handleCommit: ({ baseOffset, lastOffset, values }) =>
        void this.events.push({ commit: [baseOffset, lastOffset], values: decodeAll(values) }),
      handleLeaderChange: ({ leaderId, epoch }) =>
        void this.events.push({ leader: leaderId, epoch }),
    });
  }

  /** Returns an elected voter on the given disk. */
  static async started(
    files?: MemoryFiles,
    nodeId?: number,
    config?: MetadataLogConfig,
  ): Promise<TestVoter> {
    const voter = new TestVoter(files, nodeId, config);
    await voter.node.start();
    return voter;
  }

  /** Writes a snapshot of all committed values. */
  async snapshot(): Promise<SnapshotId> {
    const { highWatermark: endOffset, leaderAndEpoch: { epoch } } = this.node;
    const id = { endOffset, epoch };
    const writer = this.node.createSnapshot(id, this.clock.now())!;
    for (const value of this.values) writer.append(encoder.encode(value));
    await writer.freeze();
    return id;
  }

  append(...values: string[]) {
    return this.node.append(values.map((value) => encoder.encode(value)));
  }

  /** The values delivered by `handleCommit`, in order. */
  get committed(): string[] {
    return this.events.flatMap((each) => "commit" in each ? each.values : []);
  }

  /** All delivered values, starting with those from a snapshot. */
  get values(): string[] {
    return this.events.flatMap((each) => "values" in each ? each.values : []);
  }

  /** The batches in the first segment. */
  get batches(): BatchView[] {
    const path = `${METADATA_DIRECTORY}/00000000000000000000.log`;
    return [...batchesOf(this.files.readFile(path))];
  }
}
