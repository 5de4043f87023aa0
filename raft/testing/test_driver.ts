/** The driver of voter 1 on an in-memory log. The test plays voters 2 and 3, and sees the results as text. */
import { inNextIteration } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import type { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { PeerRequest } from "../consensus/messages.ts";
import type { FetchResponse } from "../consensus/testing/test_replica.ts";
import { ListenerDelivery } from "../log/listener_delivery.ts";
import { ReplicatedLog } from "../log/replicated_log.ts";
import { VoterHistory } from "../log/voter_history.ts";
import { type DriverOptions, QuorumDriver } from "../quorum_driver.ts";
import { openRaftLog } from "../repair/open_log.ts";
import { RestoreCheck } from "../transport/restore_check.ts";
import { MemberAddresses } from "../transport/member_addresses.ts";
import { PEER_CODECS } from "../transport/peer_messages.ts";
import type { PeerTransport } from "../transport/peers.ts";
import { batchBytes, type DiskContent, diskWith, snapshotFile } from "./test_disk.ts";
import { peersOf, voterOptions } from "./test_voter.ts";

export const REPORTED_ADDRESS = { host: "reported", port: 9093 };

export class TestDriver {
  readonly clock = new ManualClock(0);
  readonly files: MemoryFiles;
  readonly log: ReplicatedLog;
  readonly addresses: MemberAddresses;
  readonly driver: QuorumDriver;
  /** The responses to the requests that were sent. */
  readonly responses: PromiseWithResolvers<object>[] = [];
  private readonly events: string[] = [];

  private readonly transport: PeerTransport = {
    request: async (to, { key, request, response: schema }, body) => {
      const offset = key === PEER_CODECS.fetch.api.key
        ? ` at ${(body as unknown as FetchRequest).topics[0].partitions[0].fetchOffset}`
        : "";
      this.record(`${request.name.replace("Request", "")} to ${to}${offset}`);
      const response = Promise.withResolvers<object>();
      this.responses.push(response);
      const { max } = parseVersions(schema.versions);
      return decodeBytes(schema, max, encodeBytes(schema, max, await response.promise as never));
    },
  };

  /** By default, it has sent its first fetch to voter 2, the leader of epoch 2. */
  constructor(content: DiskContent, overrides: Partial<DriverOptions> = {}) {
    this.files = diskWith(content);
    const options = voterOptions(this.files, this.clock);
    const peers = peersOf(this.transport);
    const history = new VoterHistory();
    const onFailure = (error: unknown) => this.record(`fail ${(error as Error).message}`);
    this.log = new ReplicatedLog(openRaftLog(options), history, new ListenerDelivery(onFailure));
    this.log.replay(null);
    this.log.delivery.addListener({
      handleSnapshot: ({ endOffset }) => this.record(`snapshot ${endOffset}`),
      handleCommit: ({ baseOffset }) => this.record(`commit ${baseOffset}`),
      handleLeaderChange: ({ leaderId }) => this.record(`leader ${leaderId}`),
    });
    this.addresses = new MemberAddresses({ ...peers, nodeId: 1, localEndpoints: [], history });
    this.driver = new QuorumDriver({
      ...options,
      self: { id: 1, directoryId: "" },
      log: this.log,
      peers,
      addresses: this.addresses,
      staticVoterIds: [1, 2, 3],
      localEndpoints: [],
      restoreCheck: new RestoreCheck({
        ...options,
        hasHadLeader: () => true,
        onOutdated: onFailure,
      }),
      stored: { epoch: 2, leaderId: 2, voted: null },
      persist: async ({ epoch }) => {
        await this.files.diskDelay;
        this.record(`persist ${epoch}`);
      },
      random: new SeededRandom(1),
      onLeader: () => true,
      onStep() {},
      onFailure,
      ...overrides,
    });
    this.driver.step({ kind: "tick" });
    this.events.length = 0;
  }

  record(event: string): void {
    this.events.push(event);
  }

  /** Advances the clock, and returns the events since the last call. */
  async after(ms = 0): Promise<string[]> {
    this.clock.advance(ms);
    await new Promise<void>(inNextIteration);
    return this.events.splice(0);
  }

  /** Delays all fsyncs until the returned function is called. */
  stallDisk(): () => Promise<string[]> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.files.diskDelay = promise;
    return () => {
      resolve();
      return this.after();
    };
  }

  receive(request: PeerRequest): Promise<string[]> {
    this.driver.handleRequest(request).then(() => "respond", (error) => error.errorName)
      .then((event) => this.record(event));
    return this.after();
  }

  /** Responds to the last request, by default as the leader. See `test_disk.ts` for `batches`. */
  respondToFetch(batches: string, fields: Partial<FetchResponse> = {}): Promise<string[]> {
    const outcome = { kind: "records", offset: this.log.endOffset } as const;
    const { leader } = this.driver.quorum;
    this.responses.pop()!.resolve(PEER_CODECS.fetch.writeResponse({
      response: { kind: "fetch", ...leader, highWatermark: 0, outcome, ...fields },
      records: batchBytes(batches),
      leaderAddress: REPORTED_ADDRESS,
    }));
    return this.after();
  }

  /** Responds to the last request with a byte range of a snapshot. */
  respondWithSnapshot(end: string, from = 0, to = Infinity): Promise<string[]> {
    const bytes = diskWith({ snapshots: [end] }).readFile(snapshotFile(end));
    const partitions = [{ size: bytes.length, unalignedRecords: bytes.slice(from, to) }];
    this.responses.pop()!.resolve({ topics: [{ partitions }] });
    return this.after();
  }
}
