/** The handlers for admin requests, which are loaded together on first use. */
import "./generated/admin_handlers_imports.js";
import { deleteTopics } from "../handlers/20_delete_topics.ts";
import { deleteRecords } from "../handlers/21_delete_records.ts";
import { describeAcls } from "../handlers/29_describe_acls.ts";
import { createAcls } from "../handlers/30_create_acls.ts";
import { deleteAcls } from "../handlers/31_delete_acls.ts";
import { describeConfigs } from "../handlers/32_describe_configs.ts";
import { alterConfigs } from "../handlers/33_alter_configs.ts";
import { alterReplicaLogDirs } from "../handlers/34_alter_replica_log_dirs.ts";
import { createPartitions } from "../handlers/37_create_partitions.ts";
import { createDelegationToken } from "../handlers/38_create_delegation_token.ts";
import { renewDelegationToken } from "../handlers/39_renew_delegation_token.ts";
import { expireDelegationToken } from "../handlers/40_expire_delegation_token.ts";
import { describeDelegationToken } from "../handlers/41_describe_delegation_token.ts";
import { electLeaders } from "../handlers/43_elect_leaders.ts";
import { incrementalAlterConfigs } from "../handlers/44_incremental_alter_configs.ts";
import { alterPartitionReassignments } from "../handlers/45_alter_partition_reassignments.ts";
import { listPartitionReassignments } from "../handlers/46_list_partition_reassignments.ts";
import { describeClientQuotas } from "../handlers/48_describe_client_quotas.ts";
import { alterClientQuotas } from "../handlers/49_alter_client_quotas.ts";
import { describeUserScramCredentials } from "../handlers/50_describe_user_scram_credentials.ts";
import { alterUserScramCredentials } from "../handlers/51_alter_user_scram_credentials.ts";
import { updateFeatures } from "../handlers/57_update_features.ts";
import { describeProducers } from "../handlers/61_describe_producers.ts";
import { unregisterBroker } from "../handlers/64_unregister_broker.ts";
import { describeTransactions } from "../handlers/65_describe_transactions.ts";
import { listTransactions } from "../handlers/66_list_transactions.ts";
import { listConfigResources } from "../handlers/74_list_config_resources.ts";
import { addRaftVoter } from "../handlers/80_add_raft_voter.ts";
import { removeRaftVoter } from "../handlers/81_remove_raft_voter.ts";
import { unregisterController } from "../handlers/94_unregister_controller.ts";
import type { ApiHandler } from "./api_handler.ts";

export const HANDLERS: readonly ApiHandler[] = [
  deleteTopics,
  deleteRecords,
  describeAcls,
  createAcls,
  deleteAcls,
  describeConfigs,
  alterConfigs,
  alterReplicaLogDirs,
  createPartitions,
  createDelegationToken,
  renewDelegationToken,
  expireDelegationToken,
  describeDelegationToken,
  electLeaders,
  incrementalAlterConfigs,
  alterPartitionReassignments,
  listPartitionReassignments,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  updateFeatures,
  describeProducers,
  unregisterBroker,
  describeTransactions,
  listTransactions,
  listConfigResources,
  addRaftVoter,
  removeRaftVoter,
  unregisterController,
];
