/**
 * All supported APIs and their handlers. This table drives ApiVersions, request dispatch, the API
 * matrix in the documentation, and the golden coverage test.
 */
import { groupShardModule } from "../../coordinator/group/group_coordinator.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { JoinGroup } from "../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { AddPartitionsToTxn } from "../../protocol/messages/24_add_partitions_to_txn.ts";
import { AddOffsetsToTxn } from "../../protocol/messages/25_add_offsets_to_txn.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../protocol/messages/28_txn_offset_commit.ts";
import { DescribeAcls } from "../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../protocol/messages/31_delete_acls.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { AlterConfigs } from "../../protocol/messages/33_alter_configs.ts";
import { AlterReplicaLogDirs } from "../../protocol/messages/34_alter_replica_log_dirs.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import { CreateDelegationToken } from "../../protocol/messages/38_create_delegation_token.ts";
import { RenewDelegationToken } from "../../protocol/messages/39_renew_delegation_token.ts";
import { ExpireDelegationToken } from "../../protocol/messages/40_expire_delegation_token.ts";
import { DescribeDelegationToken } from "../../protocol/messages/41_describe_delegation_token.ts";
import { DeleteGroups } from "../../protocol/messages/42_delete_groups.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { AlterPartitionReassignments } from "../../protocol/messages/45_alter_partition_reassignments.ts";
import { ListPartitionReassignments } from "../../protocol/messages/46_list_partition_reassignments.ts";
import { OffsetDelete } from "../../protocol/messages/47_offset_delete.ts";
import { DescribeClientQuotas } from "../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import { DescribeUserScramCredentials } from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import { AlterUserScramCredentials } from "../../protocol/messages/51_alter_user_scram_credentials.ts";
import { UpdateFeatures } from "../../protocol/messages/57_update_features.ts";
import { Envelope } from "../../protocol/messages/58_envelope.ts";
import { DescribeProducers } from "../../protocol/messages/61_describe_producers.ts";
import { UnregisterBroker } from "../../protocol/messages/64_unregister_broker.ts";
import { DescribeTransactions } from "../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../protocol/messages/66_list_transactions.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ConsumerGroupDescribe } from "../../protocol/messages/69_consumer_group_describe.ts";
import { ListConfigResources } from "../../protocol/messages/74_list_config_resources.ts";
import { ShareGroupHeartbeat } from "../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../protocol/messages/77_share_group_describe.ts";
import { ShareFetch } from "../../protocol/messages/78_share_fetch.ts";
import { ShareAcknowledge } from "../../protocol/messages/79_share_acknowledge.ts";
import { AddRaftVoter } from "../../protocol/messages/80_add_raft_voter.ts";
import { RemoveRaftVoter } from "../../protocol/messages/81_remove_raft_voter.ts";
import { InitializeShareGroupState } from "../../protocol/messages/83_initialize_share_group_state.ts";
import { ReadShareGroupState } from "../../protocol/messages/84_read_share_group_state.ts";
import { WriteShareGroupState } from "../../protocol/messages/85_write_share_group_state.ts";
import { DeleteShareGroupState } from "../../protocol/messages/86_delete_share_group_state.ts";
import { ReadShareGroupStateSummary } from "../../protocol/messages/87_read_share_group_state_summary.ts";
import { StreamsGroupHeartbeat } from "../../protocol/messages/88_streams_group_heartbeat.ts";
import { StreamsGroupDescribe } from "../../protocol/messages/89_streams_group_describe.ts";
import { DescribeShareGroupOffsets } from "../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../protocol/messages/92_delete_share_group_offsets.ts";
import { StreamsGroupTopologyDescriptionUpdate } from "../../protocol/messages/93_streams_group_topology_description_update.ts";
import { UnregisterController } from "../../protocol/messages/94_unregister_controller.ts";
import type { Api, ListenerRole } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { ApiEntry, ApiHandler, HandlerModule } from "./api_handler.ts";
import { produce } from "../handlers/00_produce.ts";
import { fetch } from "../handlers/01_fetch.ts";
import { listOffsets } from "../handlers/02_list_offsets.ts";
import { metadata } from "../handlers/03_metadata.ts";
import { saslHandshake } from "../handlers/17_sasl_handshake.ts";
import { apiVersions } from "../handlers/18_api_versions.ts";
import { createTopics } from "../handlers/19_create_topics.ts";
import { initProducerId } from "../handlers/22_init_producer_id.ts";
import { offsetForLeaderEpoch } from "../handlers/23_offset_for_leader_epoch.ts";
import { writeTxnMarkers } from "../handlers/27_write_txn_markers.ts";
import { describeLogDirs } from "../handlers/35_describe_log_dirs.ts";
import { saslAuthenticate } from "../handlers/36_sasl_authenticate.ts";
import { vote } from "../handlers/52_vote.ts";
import { beginQuorumEpoch } from "../handlers/53_begin_quorum_epoch.ts";
import { endQuorumEpoch } from "../handlers/54_end_quorum_epoch.ts";
import { describeQuorum } from "../handlers/55_describe_quorum.ts";
import { alterPartition } from "../handlers/56_alter_partition.ts";
import { fetchSnapshot } from "../handlers/59_fetch_snapshot.ts";
import { describeCluster } from "../handlers/60_describe_cluster.ts";
import { brokerRegistration } from "../handlers/62_broker_registration.ts";
import { brokerHeartbeat } from "../handlers/63_broker_heartbeat.ts";
import { allocateProducerIds } from "../handlers/67_allocate_producer_ids.ts";
import { controllerRegistration } from "../handlers/70_controller_registration.ts";
import { assignReplicasToDirs } from "../handlers/73_assign_replicas_to_dirs.ts";
import { getTelemetrySubscriptions } from "../handlers/71_get_telemetry_subscriptions.ts";
import { pushTelemetry } from "../handlers/72_push_telemetry.ts";
import { describeTopicPartitions } from "../handlers/75_describe_topic_partitions.ts";
import { updateRaftVoter } from "../handlers/82_update_raft_voter.ts";
import { audited } from "../audit/audit_requests.ts";
import { shareLeaderModule } from "../share/leader/lazy_share_leader.ts";
import type { AdvertisedApi } from "./services.ts";

export const adminHandlers: HandlerModule = new LazyModule(() => import("./admin_handlers.ts"), [
  shareLeaderModule,
]);
export const groupHandlers: HandlerModule = new LazyModule(() => import("./group_handlers.ts"), [
  groupShardModule,
]);
export const shareHandlers: HandlerModule = new LazyModule(() => import("./share_handlers.ts"), [
  groupShardModule,
  shareLeaderModule,
]);

/** Producing, fetching, replication and failover never wait for a module. */
type Row = ApiHandler | { readonly api: Api; readonly module: HandlerModule };

const HANDLERS: readonly Row[] = [
  produce,
  fetch,
  listOffsets,
  metadata,
  { api: OffsetCommit, module: groupHandlers },
  { api: OffsetFetch, module: groupHandlers },
  { api: FindCoordinator, module: groupHandlers },
  { api: JoinGroup, module: groupHandlers },
  { api: Heartbeat, module: groupHandlers },
  { api: LeaveGroup, module: groupHandlers },
  { api: SyncGroup, module: groupHandlers },
  { api: DescribeGroups, module: groupHandlers },
  { api: ListGroups, module: groupHandlers },
  saslHandshake,
  apiVersions,
  createTopics,
  { api: DeleteTopics, module: adminHandlers },
  { api: DeleteRecords, module: adminHandlers },
  initProducerId,
  offsetForLeaderEpoch,
  { api: AddPartitionsToTxn, module: groupHandlers },
  { api: AddOffsetsToTxn, module: groupHandlers },
  { api: EndTxn, module: groupHandlers },
  writeTxnMarkers,
  { api: TxnOffsetCommit, module: groupHandlers },
  { api: DescribeAcls, module: adminHandlers },
  { api: CreateAcls, module: adminHandlers },
  { api: DeleteAcls, module: adminHandlers },
  { api: DescribeConfigs, module: adminHandlers },
  { api: AlterConfigs, module: adminHandlers },
  { api: AlterReplicaLogDirs, module: adminHandlers },
  describeLogDirs,
  saslAuthenticate,
  { api: CreatePartitions, module: adminHandlers },
  { api: CreateDelegationToken, module: adminHandlers },
  { api: RenewDelegationToken, module: adminHandlers },
  { api: ExpireDelegationToken, module: adminHandlers },
  { api: DescribeDelegationToken, module: adminHandlers },
  { api: DeleteGroups, module: groupHandlers },
  { api: ElectLeaders, module: adminHandlers },
  { api: IncrementalAlterConfigs, module: adminHandlers },
  { api: AlterPartitionReassignments, module: adminHandlers },
  { api: ListPartitionReassignments, module: adminHandlers },
  { api: OffsetDelete, module: groupHandlers },
  { api: DescribeClientQuotas, module: adminHandlers },
  { api: AlterClientQuotas, module: adminHandlers },
  { api: DescribeUserScramCredentials, module: adminHandlers },
  { api: AlterUserScramCredentials, module: adminHandlers },
  vote,
  beginQuorumEpoch,
  endQuorumEpoch,
  describeQuorum,
  alterPartition,
  { api: UpdateFeatures, module: adminHandlers },
  { api: Envelope, module: adminHandlers },
  fetchSnapshot,
  describeCluster,
  { api: DescribeProducers, module: adminHandlers },
  brokerRegistration,
  brokerHeartbeat,
  { api: UnregisterBroker, module: adminHandlers },
  { api: DescribeTransactions, module: adminHandlers },
  { api: ListTransactions, module: adminHandlers },
  allocateProducerIds,
  { api: ConsumerGroupHeartbeat, module: groupHandlers },
  { api: ConsumerGroupDescribe, module: groupHandlers },
  controllerRegistration,
  assignReplicasToDirs,
  getTelemetrySubscriptions,
  pushTelemetry,
  { api: ListConfigResources, module: adminHandlers },
  describeTopicPartitions,
  { api: ShareGroupHeartbeat, module: shareHandlers },
  { api: ShareGroupDescribe, module: shareHandlers },
  { api: ShareFetch, module: shareHandlers },
  { api: ShareAcknowledge, module: shareHandlers },
  { api: AddRaftVoter, module: adminHandlers },
  { api: RemoveRaftVoter, module: adminHandlers },
  updateRaftVoter,
  { api: InitializeShareGroupState, module: shareHandlers },
  { api: ReadShareGroupState, module: shareHandlers },
  { api: WriteShareGroupState, module: shareHandlers },
  { api: DeleteShareGroupState, module: shareHandlers },
  { api: ReadShareGroupStateSummary, module: shareHandlers },
  { api: StreamsGroupHeartbeat, module: shareHandlers },
  { api: StreamsGroupDescribe, module: shareHandlers },
  { api: DescribeShareGroupOffsets, module: shareHandlers },
  { api: AlterShareGroupOffsets, module: shareHandlers },
  { api: DeleteShareGroupOffsets, module: shareHandlers },
  { api: StreamsGroupTopologyDescriptionUpdate, module: shareHandlers },
  { api: UnregisterController, module: adminHandlers },
];

/** A node with an authorizer loads this before it opens its listeners. */
export const guardsModule = new LazyModule(() => import("../authorization/guards.ts"));

/** Wraps a handler with authorization and audit logging. */
export function protectedHandler(handler: ApiHandler): ApiHandler {
  let guarded: ApiHandler | undefined;
  return audited({
    ...handler,
    handle(request, context) {
      if (context.services.authorizer === null) return handler.handle(request, context);
      guarded ??= guardsModule.get().guarded(handler);
      return guarded.handle(request, context);
    },
  });
}

function entryOf(row: Row): ApiEntry {
  const { api } = row;
  const { min, max } = parseVersions(api.request.versions);
  const stableMax = api.request.latestUnstable ? max - 1 : max;
  if (!("module" in row)) {
    const { advertisedMin = min } = row;
    return {
      api,
      module: null,
      handler: protectedHandler(row),
      min,
      max: stableMax,
      advertisedMin,
    };
  }
  const { module } = row;
  let handler: ApiHandler | undefined;
  return {
    api,
    module,
    get handler() {
      return handler ??= protectedHandler(module.get().HANDLERS.find((each) => each.api === api)!);
    },
    min,
    max: stableMax,
    advertisedMin: min,
  };
}

/** All APIs, by ascending key. */
export const API_TABLE: readonly ApiEntry[] = HANDLERS.map(entryOf);

const byKey: (ApiEntry | undefined)[] = [];
for (const entry of API_TABLE) byKey[entry.api.key] = entry;

/** Returns the API with this key, or undefined if it is not supported. */
export function apiEntry(key: number): ApiEntry | undefined {
  return byKey[key];
}

/** Returns the APIs that ApiVersions advertises on listeners with this role. */
export function advertisedApis(role: ListenerRole): AdvertisedApi[] {
  return API_TABLE.filter(({ api }) => api.listeners.includes(role))
    .map(({ api, advertisedMin, max }) => ({
      apiKey: api.key,
      minVersion: advertisedMin,
      maxVersion: max,
    }));
}
