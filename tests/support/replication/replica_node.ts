/**
 * The replication layer of one broker in a `ReplicaCluster`: its disk, logs, replicas and fetch
 * handlers. The test controls when it applies metadata.
 */
import { applyRecords } from "../../../cluster/image/apply.ts";
import { EMPTY_IMAGE } from "../../../cluster/image/metadata_image.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import { BrokerConfig } from "../../../config/broker_config.ts";
import type { ManualClock } from "../../../lib/testing/manual_clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { Scheduler } from "../../../lib/async/scheduler.ts";
import { Timeouts } from "../../../lib/async/timeouts.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { PeerUnreachableError } from "../../../peers/peer_unreachable_error.ts";
import { codeOf } from "../../../protocol/errors.ts";
import type { MetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { TestManager } from "../../../storage/testing/test_manager.ts";
import type { ApiHandler, RequestContext } from "../../../broker/dispatch/api_handler.ts";
import { FetchSessions } from "../../../broker/fetch/fetch_sessions.ts";
import { WaitingFetches } from "../../../broker/fetch/waiting_fetch.ts";
import { fetch } from "../../../broker/handlers/01_fetch.ts";
import { listOffsets } from "../../../broker/handlers/02_list_offsets.ts";
import { offsetForLeaderEpoch } from "../../../broker/handlers/23_offset_for_leader_epoch.ts";
import { NodeCounters } from "../../../broker/metrics/node_counters.ts";
import { Client } from "../../../broker/network/client.ts";
import type { Services } from "../../../broker/dispatch/services.ts";

const HANDLERS: readonly ApiHandler[] = [fetch, listOffsets, offsetForLeaderEpoch];

export const LISTENER = "PLAINTEXT";

/** A node's connections to the other brokers and the controller. */
export interface NodeLinks {
  readonly request: <Q extends Fields, S extends Fields>(
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ) => Promise<Decoded<Message<S>>>;
  readonly isInSession: () => boolean;
  readonly alterPartition: ConstructorParameters<typeof ReplicaManager>[0]["alterPartition"];
}

export interface ReplicaNodeOptions {
  readonly id: number;
  readonly brokerEpoch: number;
  readonly files: MemoryFiles;
  readonly clock: ManualClock;
  readonly logger: LogOutput;
  readonly links: NodeLinks;
  readonly configs?: Readonly<Record<string, string>>;
}

export class ReplicaNode {
  readonly id: number;
  readonly brokerEpoch: number;
  readonly logs: TestManager;
  readonly replicas: ReplicaManager;
  image = EMPTY_IMAGE;
  /** Rejects when the node is killed. */
  readonly killed: Promise<never>;
  private readonly termination = Promise.withResolvers<never>();
  readonly services: Services;
  private readonly clients = new Map<number, { client: Client; last: Promise<unknown> }>();
  private deferred: (() => void)[] = [];
  private isStarted = false;
  private isKilled = false;

  constructor(readonly options: ReplicaNodeOptions) {
    const { id, brokerEpoch, files, clock, logger, links, configs = {} } = options;
    this.id = id;
    this.brokerEpoch = brokerEpoch;
    this.killed = this.termination.promise;
    this.killed.catch(() => {});
    this.logs = new TestManager(files, ["/data"], 1000, { clock });
    const config = new BrokerConfig(new Map(Object.entries(configs)));
    const { manager: logs } = this.logs;
    const defer = (run: () => void) => void this.deferred.push(run);
    const scheduler = new Scheduler(clock, defer);
    const counts = new NodeCounters();
    this.replicas = new ReplicaManager({
      nodeId: id,
      brokerEpoch: () => brokerEpoch,
      config,
      logs,
      clock,
      logger,
      scheduler,
      traffic: counts.topics,
      assign: () => Promise.resolve(),
      brokers: { request: links.request },
      isInSession: links.isInSession,
      alterPartition: links.alterPartition,
    });
    const image = () => this.image;
    this.services = {
      nodeId: id,
      config,
      clock,
      scheduler,
      logger,
      logs,
      replicas: this.replicas,
      counts,
      authorizer: null,
      fetchSessions: new FetchSessions({
        clock,
        random: new SeededRandom(brokerEpoch),
        sessionsMax: () => 100,
      }),
      timeouts: new Timeouts(clock),
      waitingFetches: new WaitingFetches(clock, this.replicas),
      get image() {
        return image();
      },
    } as Partial<Services> as Services;
  }

  /** Replays the metadata records and opens the logs. */
  async start(records: readonly MetadataRecord[]): Promise<void> {
    this.image = applyRecords(EMPTY_IMAGE, records, records.length - 1, 1).image;
    await this.replicas.recover(this.image);
    this.replicas.start(this.image);
    this.isStarted = true;
  }

  /** Applies the records that the node has not seen yet. `records` is the complete metadata log. */
  follow(records: readonly MetadataRecord[]): void {
    if (!this.isStarted || records.length - 1 <= this.image.offset) return;
    const newRecords = records.slice(this.image.offset + 1);
    const { image, changes } = applyRecords(this.image, newRecords, records.length - 1, 1);
    this.image = image;
    this.replicas.applyImage(image, changes);
  }

  partition(topic: string, index = 0): Partition | undefined {
    return this.isKilled ? undefined : this.replicas.find(topic, index);
  }

  /** Runs the work that was deferred to the end of the event loop iteration. */
  endIteration(): void {
    this.logs.endIteration();
    const { deferred } = this;
    this.deferred = [];
    for (const run of deferred) run();
    this.logs.endIteration();
  }

  /** Handles a request. As in a broker, requests from the same node are handled one at a time. */
  async handle<Q extends Fields, S extends Fields>(
    from: number,
    api: Api<Q, S>,
    version: number,
    request: Decoded<Message<Q>>,
  ): Promise<Draft<Message<S>>> {
    const handler = HANDLERS.find((each) => each.api.key === api.key);
    if (handler === undefined) return {};
    let connection = this.clients.get(from);
    if (connection === undefined) {
      const client = new Client(`10.0.0.${from}`, 1, LISTENER, "broker");
      this.clients.set(from, connection = { client, last: Promise.resolve() });
    }
    const { client, last } = connection;
    client.onRequestQueued();
    const { services } = this;
    const context: RequestContext = { services, client, clientId: null, version, throttle: null };
    const response = last.then(async () => {
      if (this.isKilled) throw new PeerUnreachableError("the node was killed");
      try {
        return await handler.handle(request, context);
      } catch (error) {
        return handler.failed({ code: codeOf(error), message: String(error) }, request, context);
      }
    });
    connection.last = response.catch(() => {});
    return await response as Draft<Message<S>>;
  }

  /** Closes the connection from a node that was killed. */
  disconnected(from: number): void {
    this.clients.get(from)?.client.markDisconnected();
    this.clients.delete(from);
  }

  /** Kills the node. Its written files are preserved. */
  kill(): void {
    this.isKilled = true;
    this.termination.reject(new PeerUnreachableError("the node was killed"));
    this.replicas.stop();
    this.logs.manager.abandon();
  }
}
