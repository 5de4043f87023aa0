/**
 * The permissions that each API requires. `ApiEntry` runs the guard before the handler. An API that
 * is not listed is for other nodes only, and requires CLUSTER_ACTION.
 */
import { Fetch, type FetchRequest } from "../../protocol/messages/01_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { DescribeAcls } from "../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../protocol/messages/31_delete_acls.ts";
import { AlterReplicaLogDirs } from "../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { SaslAuthenticate } from "../../protocol/messages/36_sasl_authenticate.ts";
import { CreateDelegationToken } from "../../protocol/messages/38_create_delegation_token.ts";
import { RenewDelegationToken } from "../../protocol/messages/39_renew_delegation_token.ts";
import { ExpireDelegationToken } from "../../protocol/messages/40_expire_delegation_token.ts";
import { DescribeDelegationToken } from "../../protocol/messages/41_describe_delegation_token.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import {
  AlterPartitionReassignments,
} from "../../protocol/messages/45_alter_partition_reassignments.ts";
import {
  ListPartitionReassignments,
} from "../../protocol/messages/46_list_partition_reassignments.ts";
import { DescribeClientQuotas } from "../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import {
  DescribeUserScramCredentials,
} from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import { AlterUserScramCredentials } from "../../protocol/messages/51_alter_user_scram_credentials.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import { UpdateFeatures } from "../../protocol/messages/57_update_features.ts";
import { UnregisterBroker } from "../../protocol/messages/64_unregister_broker.ts";
import {
  GetTelemetrySubscriptions,
} from "../../protocol/messages/71_get_telemetry_subscriptions.ts";
import { PushTelemetry } from "../../protocol/messages/72_push_telemetry.ts";
import { ListConfigResources } from "../../protocol/messages/74_list_config_resources.ts";
import { AddRaftVoter } from "../../protocol/messages/80_add_raft_voter.ts";
import { RemoveRaftVoter } from "../../protocol/messages/81_remove_raft_voter.ts";
import { UnregisterController } from "../../protocol/messages/94_unregister_controller.ts";
import { isSteps, mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { ApiHandler } from "../dispatch/api_handler.ts";
import { inSteps, inStepsThen } from "../dispatch/incremental.ts";
import { claimedNodeId } from "../lifecycle/node_client_id.ts";
import { Access } from "./access.ts";
import { ADMINISTRATION_GUARDS } from "./administration_guards.ts";
import { GROUP_GUARDS } from "./group_guards.ts";
import {
  allowAll,
  authorizeEach,
  type Check,
  type Guard,
  guard,
  onCluster,
  type Verdict,
  withDenied,
} from "./guard.ts";
import { METADATA_GUARDS } from "./metadata_guards.ts";
import { SHARE_GROUP_GUARDS } from "./share_group_guards.ts";
import { SHARE_SESSION_GUARDS } from "./share_session_guards.ts";
import { STREAMS_GROUP_GUARDS } from "./streams_group_guards.ts";
import { TOPIC_GUARDS } from "./topic_guards.ts";
import { TRANSACTION_GUARDS } from "./transaction_guards.ts";
import { andThen, undefer } from "../../lib/async/maybe_promise.ts";

/** The key types of FindCoordinator. */
const GROUP_KEY = 0;
const TRANSACTION_KEY = 1;

/** The first FindCoordinator version with batched keys. */
const BATCHED_KEYS_VERSION = 4;

const findCoordinator = guard(FindCoordinator, function* (request, access) {
  const { keyType, key, coordinatorKeys } = request;
  const isGroup = keyType === GROUP_KEY;
  if (!isGroup && keyType !== TRANSACTION_KEY) {
    access.require("CLUSTER_ACTION", "CLUSTER");
    return { request };
  }
  const type = isGroup ? "GROUP" : "TRANSACTIONAL_ID";
  if (access.context.version < BATCHED_KEYS_VERSION) {
    access.require("DESCRIBE", type, key);
    return { request };
  }
  const isAllowed = yield* mapInSteps(
    coordinatorKeys,
    (each) => access.permits("DESCRIBE", type, each),
  );
  if (!isAllowed.includes(false)) return { request };
  const errorCode = isGroup
    ? ErrorCode.GROUP_AUTHORIZATION_FAILED
    : ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  return {
    request: { ...request, coordinatorKeys: coordinatorKeys.filter((_, i) => isAllowed[i]) },
    *complete(response) {
      // The handler responds to each key in order.
      let next = 0;
      const coordinators = yield* mapInSteps(
        coordinatorKeys.entries(),
        ([i, key]) =>
          isAllowed[i] ? response.coordinators![next++] : { key, errorCode, nodeId: -1, port: -1 },
      );
      return { ...response, coordinators };
    },
  };
});

/**
 * Topics are authorized in the handler, because a session adds partitions from earlier requests.
 */
const fetch = guard(Fetch, (request, access) => {
  const { client, isRelayed } = access.context;
  if (client.role === "controller") access.require("CLUSTER_ACTION", "CLUSTER");
  return isRelayed ? authorizeRemoteFetch(request, access) : { request };
});

/** A leader with a full disk queries its followers, and Kafka's brokers need only ClusterAction. */
const describeLogDirs = guard(DescribeLogDirs, (request, access) => {
  const isNode = claimedNodeId(access.context.clientId) !== null &&
    access.permitsQuietly("CLUSTER_ACTION", "CLUSTER");
  if (!isNode) access.require("DESCRIBE", "CLUSTER");
  return { request };
});

function* authorizeRemoteFetch(
  request: FetchRequest,
  access: Access,
): Steps<Verdict<typeof Fetch.request.fields, typeof Fetch.response.fields>> {
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ topic, topicId }) =>
      access.permits("READ", "TOPIC", access.topicName(topic, topicId) ?? topic),
    ({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        highWatermark: -1,
        records: null,
      })),
    }),
  );
  if (topics.length === 0 && denied.length > 0) return { response: { responses: denied } };
  return { request: { ...request, topics }, complete: withDenied("responses", denied) };
}

const GUARDS: readonly Guard[] = [
  ...TOPIC_GUARDS,
  ...METADATA_GUARDS,
  ...GROUP_GUARDS,
  ...SHARE_GROUP_GUARDS,
  ...SHARE_SESSION_GUARDS,
  ...STREAMS_GROUP_GUARDS,
  ...TRANSACTION_GUARDS,
  ...ADMINISTRATION_GUARDS,
  fetch,
  findCoordinator,
  allowAll(SaslHandshake),
  allowAll(ApiVersions),
  allowAll(SaslAuthenticate),
  allowAll(GetTelemetrySubscriptions),
  allowAll(PushTelemetry),
  // A token's owner needs no ACL. The handlers authorize other principals.
  allowAll(CreateDelegationToken),
  allowAll(RenewDelegationToken),
  allowAll(ExpireDelegationToken),
  allowAll(DescribeDelegationToken),
  onCluster(DescribeAcls, "DESCRIBE"),
  onCluster(CreateAcls, "ALTER"),
  onCluster(DeleteAcls, "ALTER"),
  onCluster(AlterReplicaLogDirs, "ALTER"),
  describeLogDirs,
  onCluster(ElectLeaders, "ALTER"),
  onCluster(AlterPartitionReassignments, "ALTER"),
  onCluster(ListPartitionReassignments, "DESCRIBE"),
  onCluster(DescribeClientQuotas, "DESCRIBE_CONFIGS"),
  onCluster(AlterClientQuotas, "ALTER_CONFIGS"),
  onCluster(DescribeUserScramCredentials, "DESCRIBE"),
  onCluster(AlterUserScramCredentials, "ALTER"),
  onCluster(DescribeQuorum, "DESCRIBE"),
  onCluster(UpdateFeatures, "ALTER"),
  onCluster(UnregisterBroker, "ALTER"),
  onCluster(UnregisterController, "ALTER"),
  onCluster(ListConfigResources, "DESCRIBE_CONFIGS"),
  onCluster(AddRaftVoter, "ALTER"),
  onCluster(RemoveRaftVoter, "ALTER"),
];

const byKey = new Map(GUARDS.map((each) => [each.key, each]));

type Response = ReturnType<ApiHandler["handle"]>;

/** Runs a guard, then the handler, and completes the response. This is the only place that paces guards. */
function authorizeAndHandle(
  handler: ApiHandler,
  check: Check<Fields, Fields>,
  request: Decoded<Message>,
  access: Access,
): Response {
  const { context } = access;
  const verdict = check(request, access);
  if (!isSteps(verdict)) return applyVerdict(handler, verdict, access);
  const { image } = context.services;
  return inStepsThen(
    context,
    verdict,
    (resolvedVerdict) =>
      undefer(
        context.services.image !== image && access.hasMissedTopic()
          ? authorizeAndHandle(handler, check, request, access)
          : applyVerdict(handler, resolvedVerdict, access),
      ),
  );
}

function applyVerdict(
  handler: ApiHandler,
  verdict: Verdict<Fields, Fields>,
  { context }: Access,
): Response {
  if ("response" in verdict) return verdict.response;
  const { request, complete } = verdict;
  const handled = handler.handle(request, context);
  if (complete === undefined) return handled;
  const finish = (response: Draft<Message> | null) => {
    if (response === null) return null;
    const completed = complete(response);
    return isSteps(completed) ? inSteps(context, completed) : completed;
  };
  return andThen(undefer(handled), finish);
}

/** Wraps a handler with its guard, which is skipped if there is no authorizer. */
export function guarded(handler: ApiHandler): ApiHandler {
  const { api } = handler;
  const { check } = byKey.get(api.key) ?? onCluster(api, "CLUSTER_ACTION");
  const handle: ApiHandler<Fields, Fields>["handle"] = (request, context) => {
    if (context.services.authorizer === null) return handler.handle(request, context);
    const access = Access.of(api.name, context);
    if (access === null) return handler.handle(request, context);
    return authorizeAndHandle(handler, check, request, access);
  };
  return { ...handler, handle };
}
