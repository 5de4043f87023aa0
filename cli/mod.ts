/** The entry point of the command-line interface. */
import { aclAdd, aclList, aclRemove } from "./commands/acl.ts";
import { apiKeyCreate, apiKeyList, apiKeyRevoke } from "./commands/api_key.ts";
import {
  clusterAddVoter,
  clusterRemoveVoter,
  clusterUnregister,
} from "./commands/cluster/members.ts";
import { clusterSetMinIsr } from "./commands/cluster/min_isr.ts";
import { clusterDrain, clusterRebalance } from "./commands/cluster/rebalance.ts";
import { clusterRecover } from "./commands/cluster/recover.ts";
import { clusterStatus } from "./commands/cluster/status.ts";
import { clusterWait } from "./commands/cluster/wait.ts";
import { clientList } from "./commands/client.ts";
import type { Command } from "./command.ts";
import { configCheck, configList, configShow } from "./commands/config.ts";
import { consume } from "./commands/consume.ts";
import { debugBundle } from "./commands/debug_bundle.ts";
import { dumpLog } from "./commands/dump_log.ts";
import { exportCommand } from "./commands/export.ts";
import { groupDelete, groupDescribe, groupList, groupMembers } from "./commands/group.ts";
import { groupAlter, groupShowConfigs } from "./commands/group_config.ts";
import { groupReplay } from "./commands/group_replay.ts";
import { importCommand } from "./commands/import.ts";
import { logRepair } from "./commands/log_repair.ts";
import { produce } from "./commands/produce.ts";
import { remoteStatus, remoteVerify } from "./commands/remote/inspect.ts";
import { remoteRestore } from "./commands/remote/restore.ts";
import { groupDeleteOffsets, groupResetOffsets } from "./commands/reset_offsets.ts";
import { snapshotCreate, snapshotRestore, snapshotVerify } from "./commands/snapshot.ts";
import { runProgram } from "./run_program.ts";
import {
  schemaCheck,
  schemaDelete,
  schemaList,
  schemaRegister,
  schemaShow,
} from "./commands/schema.ts";
import { start } from "./commands/start.ts";
import {
  topicAlter,
  topicCreate,
  topicDelete,
  topicDescribe,
  topicList,
} from "./commands/topic.ts";
import { userAdd, userList, userRemove } from "./commands/user.ts";
import { version } from "./commands/version.ts";

/** All commands, in the order that the help lists them. */
export const COMMANDS: readonly Command[] = [
  start,
  topicCreate,
  topicList,
  topicDescribe,
  topicDelete,
  topicAlter,
  produce,
  consume,
  importCommand,
  exportCommand,
  groupList,
  groupDescribe,
  groupMembers,
  groupShowConfigs,
  groupAlter,
  groupResetOffsets,
  groupDeleteOffsets,
  groupReplay,
  groupDelete,
  schemaList,
  schemaShow,
  schemaRegister,
  schemaCheck,
  schemaDelete,
  clientList,
  userList,
  userAdd,
  userRemove,
  aclList,
  aclAdd,
  aclRemove,
  apiKeyCreate,
  apiKeyList,
  apiKeyRevoke,
  clusterStatus,
  clusterWait,
  clusterRebalance,
  clusterSetMinIsr,
  clusterDrain,
  clusterAddVoter,
  clusterRemoveVoter,
  clusterUnregister,
  clusterRecover,
  snapshotCreate,
  snapshotVerify,
  snapshotRestore,
  remoteStatus,
  remoteVerify,
  remoteRestore,
  debugBundle,
  dumpLog,
  logRepair,
  configCheck,
  configShow,
  configList,
  version,
];

/** Runs the program. Returns its exit code. */
export function main(args: readonly string[]): Promise<number> {
  return runProgram(COMMANDS, args);
}
