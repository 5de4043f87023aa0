/** All commands of the program. */
import { aclAdd, aclList, aclRemove } from "./acl.ts";
import { apiKeyCreate, apiKeyList, apiKeyRevoke } from "./api_key.ts";
import { clusterAddVoter, clusterRemoveVoter, clusterUnregister } from "./cluster/members.ts";
import { clusterSetMinIsr } from "./cluster/min_isr.ts";
import { clusterDrain, clusterRebalance } from "./cluster/rebalance.ts";
import { clusterRecover } from "./cluster/recover.ts";
import { clusterStatus } from "./cluster/status.ts";
import { clusterWait } from "./cluster/wait.ts";
import { clientList } from "./client.ts";
import type { Command } from "./command.ts";
import { configCheck, configList, configShow } from "./config.ts";
import { consume } from "./consume.ts";
import { debugBundle } from "./debug_bundle.ts";
import { dumpLog } from "./dump_log.ts";
import { exportCommand } from "./export.ts";
import { groupDelete, groupDescribe, groupList, groupMembers } from "./group.ts";
import { importCommand } from "./import.ts";
import { logRepair } from "./log_repair.ts";
import { produce } from "./produce.ts";
import { groupResetOffsets } from "./reset_offsets.ts";
import { snapshotCreate, snapshotRestore, snapshotVerify } from "./snapshot.ts";
import { runProgram } from "./run_program.ts";
import { schemaCheck, schemaDelete, schemaList, schemaRegister, schemaShow } from "./schema.ts";
import { start } from "./start.ts";
import { topicAlter, topicCreate, topicDelete, topicDescribe, topicList } from "./topic.ts";
import { userAdd, userList, userRemove } from "./user.ts";
import { version } from "./version.ts";

/** All commands, in the order of the help. */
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
  groupResetOffsets,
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
