/**
 * Kafka's error codes, with whether each is retriable and its default message. The messages use the
 * terms of Kafka's `Errors` class, because users search for them.
 */

interface ErrorDefinition {
  readonly code: number;
  readonly retriable: boolean;
  readonly message: string;
}

function fatal(code: number, message: string): ErrorDefinition {
  return { code, retriable: false, message };
}

function retriable(code: number, message: string): ErrorDefinition {
  return { code, retriable: true, message };
}

const ERRORS = {
  UNKNOWN_SERVER_ERROR: fatal(
    -1,
    "The server experienced an unexpected error; see its log for details.",
  ),
  NONE: fatal(0, "No error."),
  OFFSET_OUT_OF_RANGE: fatal(
    1,
    "The requested offset is not within the range of offsets on the server.",
  ),
  CORRUPT_MESSAGE: retriable(
    2,
    "The record batch failed its CRC checksum, has an invalid size, has a null key for a " +
      "compacted topic, or is otherwise corrupt.",
  ),
  UNKNOWN_TOPIC_OR_PARTITION: retriable(3, "This server does not host this topic-partition."),
  INVALID_FETCH_SIZE: fatal(4, "The requested fetch size is invalid."),
  LEADER_NOT_AVAILABLE: retriable(
    5,
    "There is no leader for this topic-partition because a leadership election is in progress.",
  ),
  NOT_LEADER_OR_FOLLOWER: retriable(
    6,
    "The broker is not the current leader or, for requests that any replica can serve, not a " +
      "replica of the topic-partition.",
  ),
  REQUEST_TIMED_OUT: retriable(7, "The request timed out."),
  BROKER_NOT_AVAILABLE: fatal(8, "The broker is not available."),
  REPLICA_NOT_AVAILABLE: retriable(
    9,
    "The replica is not available for the requested topic-partition.",
  ),
  MESSAGE_TOO_LARGE: fatal(10, "The request included a message larger than the max message size."),
  STALE_CONTROLLER_EPOCH: fatal(11, "The controller moved to another broker."),
  OFFSET_METADATA_TOO_LARGE: fatal(12, "The metadata field of the offset request was too large."),
  NETWORK_EXCEPTION: retriable(13, "The server disconnected before a response was received."),
  COORDINATOR_LOAD_IN_PROGRESS: retriable(
    14,
    "The coordinator is loading and cannot process requests yet.",
  ),
  COORDINATOR_NOT_AVAILABLE: retriable(15, "The coordinator is not available."),
  NOT_COORDINATOR: retriable(16, "This is not the correct coordinator."),
  INVALID_TOPIC_EXCEPTION: fatal(
    17,
    "The request attempted an operation on an invalid topic.",
  ),
  RECORD_LIST_TOO_LARGE: fatal(
    18,
    "The request included a message batch larger than the configured segment size.",
  ),
  NOT_ENOUGH_REPLICAS: retriable(
    19,
    "Messages are rejected because there are fewer in-sync replicas than required.",
  ),
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: retriable(
    20,
    "Messages are written to the log, but to fewer in-sync replicas than required.",
  ),
  INVALID_REQUIRED_ACKS: fatal(
    21,
    "The produce request specified an invalid value for required acks; use -1, 0 or 1.",
  ),
  ILLEGAL_GENERATION: fatal(22, "The specified group generation id is not valid."),
  INCONSISTENT_GROUP_PROTOCOL: fatal(
    23,
    "The group member's supported protocols are empty or incompatible with those of existing " +
      "members.",
  ),
  INVALID_GROUP_ID: fatal(24, "The group id is invalid."),
  UNKNOWN_MEMBER_ID: fatal(25, "The coordinator is not aware of this member."),
  INVALID_SESSION_TIMEOUT: fatal(
    26,
    "The session timeout is not within the range allowed by the broker " +
      "(group.min.session.timeout.ms to group.max.session.timeout.ms).",
  ),
  REBALANCE_IN_PROGRESS: fatal(27, "The group is rebalancing, so a rejoin is needed."),
  INVALID_COMMIT_OFFSET_SIZE: fatal(28, "The committing offset data size is not valid."),
  TOPIC_AUTHORIZATION_FAILED: fatal(29, "Topic authorization failed."),
  GROUP_AUTHORIZATION_FAILED: fatal(30, "Group authorization failed."),
  CLUSTER_AUTHORIZATION_FAILED: fatal(31, "Cluster authorization failed."),
  INVALID_TIMESTAMP: fatal(32, "The timestamp of the message is out of acceptable range."),
  UNSUPPORTED_SASL_MECHANISM: fatal(
    33,
    "The broker does not support the requested SASL mechanism.",
  ),
  ILLEGAL_SASL_STATE: fatal(34, "The request is not valid given the current SASL state."),
  UNSUPPORTED_VERSION: fatal(35, "The version of API is not supported."),
  TOPIC_ALREADY_EXISTS: fatal(36, "Topic with this name already exists."),
  INVALID_PARTITIONS: fatal(37, "Number of partitions is below 1."),
  INVALID_REPLICATION_FACTOR: fatal(
    38,
    "Replication factor is below 1 or larger than the number of available brokers.",
  ),
  INVALID_REPLICA_ASSIGNMENT: fatal(39, "Replica assignment is invalid."),
  INVALID_CONFIG: fatal(40, "Configuration is invalid."),
  NOT_CONTROLLER: retriable(41, "This is not the correct controller for this cluster."),
  INVALID_REQUEST: fatal(
    42,
    "The request is malformed or was sent to an incompatible broker; see the broker logs for " +
      "details.",
  ),
  UNSUPPORTED_FOR_MESSAGE_FORMAT: fatal(
    43,
    "The message format version on the broker does not support the request.",
  ),
  POLICY_VIOLATION: fatal(44, "Request parameters do not satisfy the configured policy."),
  OUT_OF_ORDER_SEQUENCE_NUMBER: fatal(45, "The broker received an out of order sequence number."),
  DUPLICATE_SEQUENCE_NUMBER: fatal(46, "The broker received a duplicate sequence number."),
  INVALID_PRODUCER_EPOCH: fatal(47, "Producer attempted to produce with an old epoch."),
  INVALID_TXN_STATE: fatal(
    48,
    "The producer attempted a transactional operation in an invalid state.",
  ),
  INVALID_PRODUCER_ID_MAPPING: fatal(
    49,
    "The producer used a producer id which is not currently assigned to its transactional id.",
  ),
  INVALID_TRANSACTION_TIMEOUT: fatal(
    50,
    "The transaction timeout is larger than the maximum value allowed by the broker " +
      "(transaction.max.timeout.ms).",
  ),
  CONCURRENT_TRANSACTIONS: retriable(
    51,
    "Another concurrent operation on the same transaction is ongoing.",
  ),
  TRANSACTION_COORDINATOR_FENCED: fatal(
    52,
    "The transaction coordinator that sent the marker is no longer the current coordinator for " +
      "the producer.",
  ),
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: fatal(53, "Transactional Id authorization failed."),
  SECURITY_DISABLED: fatal(54, "Security features are disabled."),
  OPERATION_NOT_ATTEMPTED: fatal(
    55,
    "The broker did not attempt to execute this operation, because another operation in the " +
      "batch failed.",
  ),
  KAFKA_STORAGE_ERROR: retriable(56, "Disk error when trying to access a log file."),
  LOG_DIR_NOT_FOUND: fatal(57, "The specified log directory is not found in the broker config."),
  SASL_AUTHENTICATION_FAILED: fatal(58, "SASL authentication failed."),
  UNKNOWN_PRODUCER_ID: fatal(
    59,
    "The broker could not locate the producer metadata for this producerId; the producer's " +
      "records may have been deleted by retention.",
  ),
  REASSIGNMENT_IN_PROGRESS: fatal(60, "A partition reassignment is in progress."),
  DELEGATION_TOKEN_AUTH_DISABLED: fatal(61, "Delegation token feature is not enabled."),
  DELEGATION_TOKEN_NOT_FOUND: fatal(62, "Delegation token is not found on the server."),
  DELEGATION_TOKEN_OWNER_MISMATCH: fatal(
    63,
    "The specified principal is not a valid owner or renewer of the delegation token.",
  ),
  DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: fatal(
    64,
    "Delegation token requests are not allowed on PLAINTEXT or 1-way SSL channels, or on " +
      "channels authenticated with a delegation token.",
  ),
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: fatal(65, "Delegation token authorization failed."),
  DELEGATION_TOKEN_EXPIRED: fatal(66, "Delegation token is expired."),
  INVALID_PRINCIPAL_TYPE: fatal(67, "The supplied principalType is not supported."),
  NON_EMPTY_GROUP: fatal(68, "The group is not empty."),
  GROUP_ID_NOT_FOUND: fatal(69, "The group id does not exist."),
  FETCH_SESSION_ID_NOT_FOUND: retriable(70, "The fetch session ID was not found."),
  INVALID_FETCH_SESSION_EPOCH: retriable(71, "The fetch session epoch is invalid."),
  LISTENER_NOT_FOUND: retriable(
    72,
    "There is no listener on the leader broker that matches the listener of the metadata request.",
  ),
  TOPIC_DELETION_DISABLED: fatal(73, "Topic deletion is disabled."),
  FENCED_LEADER_EPOCH: retriable(
    74,
    "The leader epoch in the request is older than the epoch on the broker.",
  ),
  UNKNOWN_LEADER_EPOCH: retriable(
    75,
    "The leader epoch in the request is newer than the epoch on the broker.",
  ),
  UNSUPPORTED_COMPRESSION_TYPE: fatal(
    76,
    "The requesting client does not support the compression type of the partition.",
  ),
  STALE_BROKER_EPOCH: fatal(77, "Broker epoch has changed."),
  OFFSET_NOT_AVAILABLE: retriable(
    78,
    "The leader high watermark has not caught up from a recent leader election, so offsets " +
      "might not increase monotonically.",
  ),
  MEMBER_ID_REQUIRED: fatal(
    79,
    "The group member needs to have a valid member id before it can join the group.",
  ),
  PREFERRED_LEADER_NOT_AVAILABLE: retriable(80, "The preferred leader was not available."),
  GROUP_MAX_SIZE_REACHED: fatal(81, "The group has reached its maximum size."),
  FENCED_INSTANCE_ID: fatal(
    82,
    "The broker rejected this static consumer because another consumer with the same " +
      "group.instance.id has a different member.id.",
  ),
  ELIGIBLE_LEADERS_NOT_AVAILABLE: retriable(
    83,
    "Eligible topic partition leaders are not available.",
  ),
  ELECTION_NOT_NEEDED: retriable(84, "Leader election not needed for topic partition."),
  NO_REASSIGNMENT_IN_PROGRESS: fatal(85, "No partition reassignment is in progress."),
  GROUP_SUBSCRIBED_TO_TOPIC: fatal(
    86,
    "Deleting offsets of a topic is forbidden while the consumer group is subscribed to it.",
  ),
  INVALID_RECORD: fatal(
    87,
    "This record has failed the validation on the broker and was rejected.",
  ),
  UNSTABLE_OFFSET_COMMIT: retriable(88, "There are unstable offsets that need to be cleared."),
  THROTTLING_QUOTA_EXCEEDED: retriable(89, "The throttling quota has been exceeded."),
  PRODUCER_FENCED: fatal(
    90,
    "There is a newer producer with the same transactionalId, which fences the current one.",
  ),
  RESOURCE_NOT_FOUND: fatal(91, "The request referred to a resource that does not exist."),
  DUPLICATE_RESOURCE: fatal(92, "The request referred to the same resource twice."),
  UNACCEPTABLE_CREDENTIAL: fatal(
    93,
    "The requested credential does not meet the criteria for acceptability.",
  ),
  INCONSISTENT_VOTER_SET: fatal(
    94,
    "The sender or recipient of a voter-only request is not one of the expected voters.",
  ),
  INVALID_UPDATE_VERSION: fatal(95, "The given update version was invalid."),
  FEATURE_UPDATE_FAILED: fatal(
    96,
    "Unable to update finalized features due to an unexpected server error.",
  ),
  PRINCIPAL_DESERIALIZATION_FAILURE: fatal(
    97,
    "Request principal deserialization failed during forwarding; check the cluster's security " +
      "setup.",
  ),
  SNAPSHOT_NOT_FOUND: fatal(98, "Requested snapshot was not found."),
  POSITION_OUT_OF_RANGE: fatal(
    99,
    "The requested position is negative, or not less than the size of the snapshot.",
  ),
  UNKNOWN_TOPIC_ID: retriable(100, "This server does not host this topic ID."),
  DUPLICATE_BROKER_REGISTRATION: fatal(101, "This broker ID is already in use."),
  BROKER_ID_NOT_REGISTERED: fatal(102, "The given broker ID was not registered."),
  INCONSISTENT_TOPIC_ID: retriable(
    103,
    "The log's topic ID did not match the topic ID in the request.",
  ),
  INCONSISTENT_CLUSTER_ID: fatal(
    104,
    "The clusterId in the request does not match that of the server.",
  ),
  TRANSACTIONAL_ID_NOT_FOUND: fatal(105, "The transactionalId could not be found."),
  FETCH_SESSION_TOPIC_ID_ERROR: retriable(
    106,
    "The fetch session encountered inconsistent topic ID usage.",
  ),
  INELIGIBLE_REPLICA: fatal(107, "The new ISR contains at least one ineligible replica."),
  NEW_LEADER_ELECTED: fatal(
    108,
    "The AlterPartition request updated the partition state, but the leader has changed.",
  ),
  OFFSET_MOVED_TO_TIERED_STORAGE: fatal(109, "The requested offset is moved to tiered storage."),
  FENCED_MEMBER_EPOCH: fatal(
    110,
    "The member epoch is fenced by the group coordinator; the member must abandon its " +
      "partitions and rejoin.",
  ),
  UNRELEASED_INSTANCE_ID: fatal(
    111,
    "The instance ID is still used by another member in the consumer group, which must leave " +
      "first.",
  ),
  UNSUPPORTED_ASSIGNOR: fatal(
    112,
    "The assignor or its version range is not supported by the consumer group.",
  ),
  STALE_MEMBER_EPOCH: fatal(
    113,
    "The member epoch is stale; retry after ConsumerGroupHeartbeat returns the updated member " +
      "epoch.",
  ),
  MISMATCHED_ENDPOINT_TYPE: fatal(
    114,
    "The request was sent to an endpoint of the wrong type.",
  ),
  UNSUPPORTED_ENDPOINT_TYPE: fatal(115, "This endpoint type is not supported."),
  UNKNOWN_CONTROLLER_ID: fatal(116, "This controller ID is not known."),
  UNKNOWN_SUBSCRIPTION_ID: fatal(
    117,
    "The push telemetry request has an invalid or outdated subscription ID.",
  ),
  TELEMETRY_TOO_LARGE: fatal(
    118,
    "The push telemetry request is larger than the maximum size the broker accepts.",
  ),
  INVALID_REGISTRATION: fatal(
    119,
    "The controller considers the broker registration to be invalid.",
  ),
  TRANSACTION_ABORTABLE: fatal(
    120,
    "The server encountered an error with the transaction; abort the transaction to continue " +
      "using this transactional ID.",
  ),
  INVALID_RECORD_STATE: fatal(
    121,
    "The record state is invalid, so the acknowledgement of delivery could not be completed.",
  ),
  SHARE_SESSION_NOT_FOUND: retriable(122, "The share session was not found."),
  INVALID_SHARE_SESSION_EPOCH: retriable(123, "The share session epoch is invalid."),
  FENCED_STATE_EPOCH: fatal(
    124,
    "The share coordinator rejected the request because the share-group state epoch did not " +
      "match.",
  ),
  INVALID_VOTER_KEY: fatal(125, "The voter key doesn't match the receiving replica's key."),
  DUPLICATE_VOTER: fatal(126, "The voter is already part of the set of voters."),
  VOTER_NOT_FOUND: fatal(127, "The voter is not part of the set of voters."),
  INVALID_REGULAR_EXPRESSION: fatal(128, "The regular expression is not valid."),
  REBOOTSTRAP_REQUIRED: fatal(
    129,
    "Client metadata is stale; the client should rebootstrap to obtain new metadata.",
  ),
  STREAMS_INVALID_TOPOLOGY: fatal(130, "The supplied topology is invalid."),
  STREAMS_INVALID_TOPOLOGY_EPOCH: fatal(131, "The supplied topology epoch is invalid."),
  STREAMS_TOPOLOGY_FENCED: fatal(132, "The supplied topology epoch is outdated."),
  SHARE_SESSION_LIMIT_REACHED: retriable(133, "The limit of share sessions has been reached."),
  GROUP_DELETION_FAILED: fatal(134, "The group could not be deleted."),
  STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED: fatal(
    135,
    "The broker could not process the topology description update.",
  ),
  CONTROLLER_ID_NOT_REGISTERED: fatal(136, "The given controller ID was not registered."),
} as const satisfies Record<string, ErrorDefinition>;

export type ErrorName = keyof typeof ERRORS;

/** The codes by name: `ErrorCode.UNKNOWN_TOPIC_OR_PARTITION`. */
export const ErrorCode = Object.fromEntries(
  Object.entries(ERRORS).map(([name, { code }]) => [name, code]),
) as { readonly [K in ErrorName]: number };

const byCode = new Map<number, ErrorName>(
  Object.entries(ERRORS).map(([name, { code }]) => [code, name as ErrorName]),
);

/** The largest error code that Kafka defines. */
export const ERROR_CODE_MAX = Math.max(...byCode.keys());

/** Returns the name of an error code, or `UNKNOWN_SERVER_ERROR` if the code is unknown. */
export function errorName(code: number): ErrorName {
  return byCode.get(code) ?? "UNKNOWN_SERVER_ERROR";
}

/** Returns the default message of an error code. */
export function errorMessage(code: number): string {
  return ERRORS[errorName(code)].message;
}

/** Whether a client can retry the same request. */
export function isRetriable(code: number): boolean {
  return ERRORS[errorName(code)].retriable;
}

/** An error that is returned to the client as a Kafka error code. */
export class KafkaError extends Error {
  override name = "KafkaError";
  readonly code: number;
  /** The specific message, or null if the error uses the code's default message. */
  readonly detail: string | null;

  constructor(readonly errorName: ErrorName, detail?: string) {
    super(detail ?? ERRORS[errorName].message);
    this.code = ERRORS[errorName].code;
    this.detail = detail ?? null;
  }
}

/** Returns the code of a `KafkaError`, and UNKNOWN_SERVER_ERROR for anything else. */
export function codeOf(error: unknown): number {
  return error instanceof KafkaError ? error.code : ErrorCode.UNKNOWN_SERVER_ERROR;
}
