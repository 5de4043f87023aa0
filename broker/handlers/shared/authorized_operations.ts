/**
 * A client's authorized operations, as a bit field indexed by `AclOperation` code (KIP-430).
 * Without an authorizer, these are all operations that the resource supports.
 */
import { AclOperation, type OperationName, SUPPORTED_OPERATIONS } from "../../../security/acl.ts";

function bitField(operations: readonly OperationName[]): number {
  return operations.reduce((bits, name) => bits | (1 << AclOperation[name]), 0);
}

export const TOPIC_OPERATIONS = bitField(SUPPORTED_OPERATIONS.TOPIC);
export const CLUSTER_OPERATIONS = bitField(SUPPORTED_OPERATIONS.CLUSTER);
export const GROUP_OPERATIONS = bitField(SUPPORTED_OPERATIONS.GROUP);

/** The value to return if the client did not request authorized operations. */
export const AUTHORIZED_OPERATIONS_OMITTED = -0x80000000;
