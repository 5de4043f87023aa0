/**
 * All supported APIs and their handlers. This table drives ApiVersions, request dispatch, the API
 * matrix in the documentation, and the golden coverage test.
 */
import type { ListenerRole } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { ApiEntry, ApiHandler } from "./api_handler.ts";
import { produce } from "../handlers/00_produce.ts";
import { fetch } from "../handlers/01_fetch.ts";
import { listOffsets } from "../handlers/02_list_offsets.ts";
import { metadata } from "../handlers/03_metadata.ts";
import { offsetCommit } from "../handlers/08_offset_commit.ts";
import { offsetFetch } from "../handlers/09_offset_fetch.ts";
import { findCoordinator } from "../handlers/10_find_coordinator.ts";
import { joinGroup } from "../handlers/11_join_group.ts";
import { heartbeat } from "../handlers/12_heartbeat.ts";
import { leaveGroup } from "../handlers/13_leave_group.ts";
import { syncGroup } from "../handlers/14_sync_group.ts";
import { describeGroups } from "../handlers/15_describe_groups.ts";
import { listGroups } from "../handlers/16_list_groups.ts";
import { saslHandshake } from "../handlers/17_sasl_handshake.ts";
import { apiVersions } from "../handlers/18_api_versions.ts";
import { createTopics } from "../handlers/19_create_topics.ts";
import { deleteTopics } from "../handlers/20_delete_topics.ts";
import { deleteRecords } from "../handlers/21_delete_records.ts";
import { initProducerId } from "../handlers/22_init_producer_id.ts";
import { offsetForLeaderEpoch } from "../handlers/23_offset_for_leader_epoch.ts";
import { addPartitionsToTxn } from "../handlers/24_add_partitions_to_txn.ts";
import { addOffsetsToTxn } from "../handlers/25_add_offsets_to_txn.ts";
import { endTxn } from "../handlers/26_end_txn.ts";
import { writeTxnMarkers } from "../handlers/27_write_txn_markers.ts";
import { txnOffsetCommit } from "../handlers/28_txn_offset_commit.ts";
import { describeAcls } from "../handlers/29_describe_acls.ts";
import { createAcls } from "../handlers/30_create_acls.ts";
import { deleteAcls } from "../handlers/31_delete_acls.ts";
import { describeConfigs } from "../handlers/32_describe_configs.ts";
import { alterConfigs } from "../handlers/33_alter_configs.ts";
import { alterReplicaLogDirs } from "../handlers/34_alter_replica_log_dirs.ts";
import { describeLogDirs } from "../handlers/35_describe_log_dirs.ts";
import { saslAuthenticate } from "../handlers/36_sasl_authenticate.ts";
import { createPartitions } from "../handlers/37_create_partitions.ts";
import { createDelegationToken } from "../handlers/38_create_delegation_token.ts";
import { renewDelegationToken } from "../handlers/39_renew_delegation_token.ts";
import { expireDelegationToken } from "../handlers/40_expire_delegation_token.ts";
import { describeDelegationToken } from "../handlers/41_describe_delegation_token.ts";
import { deleteGroups } from "../handlers/42_delete_groups.ts";
import { electLeaders } from "../handlers/43_elect_leaders.ts";
import { incrementalAlterConfigs } from "../handlers/44_incremental_alter_configs.ts";
import { alterPartitionReassignments } from "../handlers/45_alter_partition_reassignments.ts";
import { listPartitionReassignments } from "../handlers/46_list_partition_reassignments.ts";
import { offsetDelete } from "../handlers/47_offset_delete.ts";
import { describeClientQuotas } from "../handlers/48_describe_client_quotas.ts";
import { alterClientQuotas } from "../handlers/49_alter_client_quotas.ts";
import { describeUserScramCredentials } from "../handlers/50_describe_user_scram_credentials.ts";
import { alterUserScramCredentials } from "../handlers/51_alter_user_scram_credentials.ts";
import { vote } from "../handlers/52_vote.ts";
import { beginQuorumEpoch } from "../handlers/53_begin_quorum_epoch.ts";
import { endQuorumEpoch } from "../handlers/54_end_quorum_epoch.ts";
import { describeQuorum } from "../handlers/55_describe_quorum.ts";
import { alterPartition } from "../handlers/56_alter_partition.ts";
import { updateFeatures } from "../handlers/57_update_features.ts";
import { envelope } from "../handlers/58_envelope.ts";
import { fetchSnapshot } from "../handlers/59_fetch_snapshot.ts";
import { describeCluster } from "../handlers/60_describe_cluster.ts";
import { describeProducers } from "../handlers/61_describe_producers.ts";
import { brokerRegistration } from "../handlers/62_broker_registration.ts";
import { brokerHeartbeat } from "../handlers/63_broker_heartbeat.ts";
import { unregisterBroker } from "../handlers/64_unregister_broker.ts";
import { describeTransactions } from "../handlers/65_describe_transactions.ts";
import { listTransactions } from "../handlers/66_list_transactions.ts";
import { allocateProducerIds } from "../handlers/67_allocate_producer_ids.ts";
import { consumerGroupHeartbeat } from "../handlers/68_consumer_group_heartbeat.ts";
import { consumerGroupDescribe } from "../handlers/69_consumer_group_describe.ts";
import { controllerRegistration } from "../handlers/70_controller_registration.ts";
import { assignReplicasToDirs } from "../handlers/73_assign_replicas_to_dirs.ts";
import { getTelemetrySubscriptions } from "../handlers/71_get_telemetry_subscriptions.ts";
import { pushTelemetry } from "../handlers/72_push_telemetry.ts";
import { listConfigResources } from "../handlers/74_list_config_resources.ts";
import { describeTopicPartitions } from "../handlers/75_describe_topic_partitions.ts";
import { shareGroupHeartbeat } from "../handlers/76_share_group_heartbeat.ts";
import { shareGroupDescribe } from "../handlers/77_share_group_describe.ts";
import { shareFetch } from "../handlers/78_share_fetch.ts";
import { shareAcknowledge } from "../handlers/79_share_acknowledge.ts";
import { addRaftVoter } from "../handlers/80_add_raft_voter.ts";
import { removeRaftVoter } from "../handlers/81_remove_raft_voter.ts";
import { updateRaftVoter } from "../handlers/82_update_raft_voter.ts";
import { initializeShareGroupState } from "../handlers/83_initialize_share_group_state.ts";
import { readShareGroupState } from "../handlers/84_read_share_group_state.ts";
import { writeShareGroupState } from "../handlers/85_write_share_group_state.ts";
import { deleteShareGroupState } from "../handlers/86_delete_share_group_state.ts";
import { readShareGroupStateSummary } from "../handlers/87_read_share_group_state_summary.ts";
import { streamsGroupHeartbeat } from "../handlers/88_streams_group_heartbeat.ts";
import { streamsGroupDescribe } from "../handlers/89_streams_group_describe.ts";
import { describeShareGroupOffsets } from "../handlers/90_describe_share_group_offsets.ts";
import { alterShareGroupOffsets } from "../handlers/91_alter_share_group_offsets.ts";
import { deleteShareGroupOffsets } from "../handlers/92_delete_share_group_offsets.ts";
import { streamsGroupTopologyDescriptionUpdate } from "../handlers/93_streams_group_topology_description_update.ts";
import { unregisterController } from "../handlers/94_unregister_controller.ts";
import { audited } from "../audit/audit_requests.ts";
import { guarded } from "../authorization/guards.ts";
import type { AdvertisedApi } from "./services.ts";

const HANDLERS: readonly ApiHandler[] = [
  produce,
  fetch,
  listOffsets,
  metadata,
  offsetCommit,
  offsetFetch,
  findCoordinator,
  joinGroup,
  heartbeat,
  leaveGroup,
  syncGroup,
  describeGroups,
  listGroups,
  saslHandshake,
  apiVersions,
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  offsetForLeaderEpoch,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  writeTxnMarkers,
  txnOffsetCommit,
  describeAcls,
  createAcls,
  deleteAcls,
  describeConfigs,
  alterConfigs,
  alterReplicaLogDirs,
  describeLogDirs,
  saslAuthenticate,
  createPartitions,
  createDelegationToken,
  renewDelegationToken,
  expireDelegationToken,
  describeDelegationToken,
  deleteGroups,
  electLeaders,
  incrementalAlterConfigs,
  alterPartitionReassignments,
  listPartitionReassignments,
  offsetDelete,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  vote,
  beginQuorumEpoch,
  endQuorumEpoch,
  describeQuorum,
  alterPartition,
  updateFeatures,
  envelope(apiEntry),
  fetchSnapshot,
  describeCluster,
  describeProducers,
  brokerRegistration,
  brokerHeartbeat,
  unregisterBroker,
  describeTransactions,
  listTransactions,
  allocateProducerIds,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  controllerRegistration,
  assignReplicasToDirs,
  getTelemetrySubscriptions,
  pushTelemetry,
  listConfigResources,
  describeTopicPartitions,
  shareGroupHeartbeat,
  shareGroupDescribe,
  shareFetch,
  shareAcknowledge,
  addRaftVoter,
  removeRaftVoter,
  updateRaftVoter,
  initializeShareGroupState,
  readShareGroupState,
  writeShareGroupState,
  deleteShareGroupState,
  readShareGroupStateSummary,
  streamsGroupHeartbeat,
  streamsGroupDescribe,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  streamsGroupTopologyDescriptionUpdate,
  unregisterController,
];

/** Wraps a handler with authorization and audit logging. */
export function protectedHandler(handler: ApiHandler): ApiHandler {
  return audited(guarded(handler));
}

function entryOf(handler: ApiHandler): ApiEntry {
  const { api } = handler;
  const { min, max } = parseVersions(api.request.versions);
  return {
    api,
    handler: protectedHandler(handler),
    min,
    max: api.request.latestUnstable ? max - 1 : max,
    advertisedMin: handler.advertisedMin ?? min,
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
