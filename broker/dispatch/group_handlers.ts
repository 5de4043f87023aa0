/** The handlers for consumer groups and transactions, which are loaded together on first use. */
import "./generated/group_handlers_imports.js";
import { offsetCommit } from "../handlers/08_offset_commit.ts";
import { offsetFetch } from "../handlers/09_offset_fetch.ts";
import { findCoordinator } from "../handlers/10_find_coordinator.ts";
import { joinGroup } from "../handlers/11_join_group.ts";
import { heartbeat } from "../handlers/12_heartbeat.ts";
import { leaveGroup } from "../handlers/13_leave_group.ts";
import { syncGroup } from "../handlers/14_sync_group.ts";
import { describeGroups } from "../handlers/15_describe_groups.ts";
import { listGroups } from "../handlers/16_list_groups.ts";
import { addPartitionsToTxn } from "../handlers/24_add_partitions_to_txn.ts";
import { addOffsetsToTxn } from "../handlers/25_add_offsets_to_txn.ts";
import { endTxn } from "../handlers/26_end_txn.ts";
import { txnOffsetCommit } from "../handlers/28_txn_offset_commit.ts";
import { deleteGroups } from "../handlers/42_delete_groups.ts";
import { offsetDelete } from "../handlers/47_offset_delete.ts";
import { consumerGroupHeartbeat } from "../handlers/68_consumer_group_heartbeat.ts";
import { consumerGroupDescribe } from "../handlers/69_consumer_group_describe.ts";
import type { ApiHandler } from "./api_handler.ts";

export const HANDLERS: readonly ApiHandler[] = [
  offsetCommit,
  offsetFetch,
  findCoordinator,
  joinGroup,
  heartbeat,
  leaveGroup,
  syncGroup,
  describeGroups,
  listGroups,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  txnOffsetCommit,
  deleteGroups,
  offsetDelete,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
];
