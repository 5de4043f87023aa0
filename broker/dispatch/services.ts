/** The components of a running node that request handlers use. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { SlowBrokerManager } from "../../cluster/controller/demotion/slow_broker_manager.ts";
import type { BrokerHeartbeatManager } from "../../cluster/controller/broker_heartbeat_manager.ts";
import type { Controller } from "../../cluster/controller/controller.ts";
import type { DiskPressure } from "../../cluster/disk_pressure/disk_pressure.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { GroupCoordinator } from "../../coordinator/group/group_coordinator.ts";
import type { ShareStatePersister } from "../../coordinator/share/persister.ts";
import type { ShareCoordinator } from "../../coordinator/share/state/share_coordinator.ts";
import type { TransactionCoordinator } from "../../coordinator/transaction/transaction_coordinator.ts";
import type { WriteMarker } from "../../coordinator/transaction/transaction_markers.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogAreas } from "../../lib/logging/log_areas.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerProblem } from "../../protocol/node_report.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Timeouts } from "../../lib/async/timeouts.ts";
import type { ListenerRole } from "../../protocol/schema/schema.ts";
import type { QuotaManagers } from "../../quota/quota_managers.ts";
import type { RaftNode } from "../../raft/raft_node.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { AutoTopicCreator } from "../handlers/shared/auto_topic_creation.ts";
import type { ControllerChannel } from "./controller_channel.ts";
import type { LogArea } from "../configs/loggers.ts";
import type { NodeReports } from "../configs/node_reports.ts";
import type { FetchSessions } from "../fetch/fetch_sessions.ts";
import type { LogPosition, OffsetsByTopic, PartitionsByTopic } from "../fetch/remote_offsets.ts";
import type { WaitingFetches } from "../fetch/waiting_fetch.ts";
import type { FencedBrokers } from "../lifecycle/fenced_brokers.ts";
import type { ShareLeader } from "../share/leader/share_leader.ts";
import type { NodeCounters } from "../metrics/node_counters.ts";
import type { DenialLog } from "../authorization/denial_log.ts";
import type { AuditLog } from "../audit/audit_log.ts";
import type { ProducerIds } from "../handlers/shared/producer_ids.ts";
import type { BatchPool } from "../produce/pool/batch_pool.ts";
import type { ValidatedTopics } from "../produce/validated_topics.ts";
import type { AddPartitionsToTxnManager } from "../transactions/add_partitions_to_txn_manager.ts";
import type { DeadLetterWriter } from "../share/dead_letters/dead_letter_writer.ts";
import type { ClientTelemetry } from "../telemetry/client_telemetry.ts";
import type { LeftoverTransactions } from "../transactions/leftover_transactions.ts";
import type { TransactionMonitor } from "../transactions/transaction_monitor.ts";
import type { Client } from "../network/client.ts";
import type { ReloadFailures } from "../../security/reload_failures.ts";
import type { Announcement } from "../authentication/tls_announcement.ts";

/** The range of versions that clients may use for an API. */
export interface AdvertisedApi {
  readonly apiKey: number;
  readonly minVersion: number;
  readonly maxVersion: number;
}

export interface Services {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  /** Runs long operations incrementally. */
  readonly scheduler: Scheduler;
  readonly logger: LogOutput;
  readonly logAreas: LogAreas<LogArea>;
  /** The committed metadata that this node has applied. */
  readonly image: MetadataImage;
  readonly fencedBrokers: FencedBrokers;
  readonly replicas: ReplicaManager;
  /** If absent, produce requests are accepted regardless of disk space. */
  readonly diskPressure?: DiskPressure;
  readonly logs: LogManager;
  /** Usable only while this node is the active controller. Otherwise use `controllerChannel`. */
  readonly controller: Controller;
  readonly controllerChannel: ControllerChannel;
  readonly heartbeatManager: BrokerHeartbeatManager;
  readonly slowBrokers: SlowBrokerManager;
  readonly raft: RaftNode;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  /** Stores the share-partition state that this broker coordinates. */
  readonly shareCoordinator: ShareCoordinator;
  /** Reads and writes share-partition state through its coordinator, local or remote. */
  readonly sharePersister: ShareStatePersister;
  /** The share sessions, and the share-partitions of the partitions that this broker leads. */
  /** Only code that depends on `shareLeaderModule` may read this. */
  readonly shareLeader: ShareLeader;
  /** Throws unless `deadLettersModule` is loaded. */
  readonly deadLetters: DeadLetterWriter;
  /** Writes transaction markers to partitions that this broker leads. */
  readonly writeMarker: WriteMarker;
  /** Adds or verifies partitions with the transaction coordinator, local or remote. */
  readonly txnPartitions: AddPartitionsToTxnManager;
  readonly leftovers: LeftoverTransactions;
  readonly transactionMonitor: TransactionMonitor;
  readonly fetchSessions: FetchSessions;
  readonly waitingFetches: WaitingFetches;
  readonly timeouts: Timeouts;
  /** Queries the partitions' leaders. Partitions whose leader does not respond are omitted. */
  readonly remoteOffsets: (of: PartitionsByTopic, position: LogPosition) => Promise<OffsetsByTopic>;
  readonly producerIds: ProducerIds;
  readonly autoTopics: AutoTopicCreator;
  readonly validatedTopics: ValidatedTopics;
  /** Validates, recompresses and encrypts produced batches in other threads. */
  readonly batchPool: BatchPool;
  readonly quotas: QuotaManagers;
  /** Null if authorization is disabled. */
  readonly authorizer: Authorizer | null;
  /** Whether a SCRAM or PLAIN user exists. */
  readonly hasUser: (name: string) => boolean;
  /** Returns null unless the client uses a listener for other nodes. */
  readonly announceTls: (listener: string, client: Client) => Announcement | null;
  readonly reloadFailures: Pick<ReloadFailures, "list">;
  readonly denialLog: DenialLog;
  readonly audit: AuditLog;
  readonly counts: NodeCounters;
  readonly telemetry: ClientTelemetry;
  readonly reports: NodeReports;
  readonly peerProblems: () => PeerProblem[];
  /** Returns the APIs that ApiVersions advertises on listeners with this role. */
  readonly advertisedApis: (role: ListenerRole) => readonly AdvertisedApi[];
}
