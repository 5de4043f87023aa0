/** All REST API operations, in documentation order. */
import type { Operation } from "../operation.ts";
import { ACL_OPERATIONS } from "./acls.ts";
import { createBatchOperation } from "./batch.ts";
import { BROKER_OPERATIONS } from "./brokers.ts";
import { CLUSTER_OPERATIONS } from "./cluster.ts";
import { CONFIG_OPERATIONS } from "./configs.ts";
import { CONNECTOR_OPERATIONS } from "./connectors.ts";
import { GROUP_OPERATIONS, QUEUE_OPERATIONS } from "./groups.ts";
import { OVERVIEW_OPERATIONS } from "./overview.ts";
import { QUOTA_OPERATIONS } from "./quotas.ts";
import { REASSIGNMENT_OPERATIONS } from "./reassignments.ts";
import { RECORD_OPERATIONS } from "./records.ts";
import { SCHEMA_OPERATIONS } from "./schemas.ts";
import { SEARCH_OPERATIONS } from "./searches.ts";
import { TOPIC_OPERATIONS } from "./topics.ts";
import { TRANSACTION_OPERATIONS } from "./transactions.ts";
import { TRANSFER_OPERATIONS } from "./transfers.ts";
import { USER_OPERATIONS } from "./users.ts";

const SINGLE: readonly Operation[] = [
  ...CLUSTER_OPERATIONS,
  ...OVERVIEW_OPERATIONS,
  ...BROKER_OPERATIONS,
  ...TOPIC_OPERATIONS,
  ...RECORD_OPERATIONS,
  ...SEARCH_OPERATIONS,
  ...TRANSFER_OPERATIONS,
  ...GROUP_OPERATIONS,
  ...QUEUE_OPERATIONS,
  ...SCHEMA_OPERATIONS,
  ...CONNECTOR_OPERATIONS,
  ...CONFIG_OPERATIONS,
  ...TRANSACTION_OPERATIONS,
  ...REASSIGNMENT_OPERATIONS,
  ...ACL_OPERATIONS,
  ...USER_OPERATIONS,
  ...QUOTA_OPERATIONS,
];

export const OPERATIONS: readonly Operation[] = [...SINGLE, createBatchOperation(SINGLE)];
