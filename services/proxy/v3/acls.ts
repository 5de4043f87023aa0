/** Rights: search, give, take. */
import { requireNoError } from "../../../client/cluster.ts";
import { DescribeAcls } from "../../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../protocol/messages/31_delete_acls.ts";
import { Answer, type ProxyOperation } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { badRequest, notFound, payloadError } from "../http/errors.ts";
import { validate } from "../http/validation.ts";
import { nameOf, OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES } from "./acl_names.ts";
import { ACL_FILTER, NEW_ACL, NEW_ACLS } from "./requests.ts";
import { CLUSTER, JSON_ONLY, requireCluster, WITH_BODY } from "./resources.ts";
import { ACLS, DELETED_ACLS } from "./schemas.ts";

const PATH = ["v3", "clusters"];

/** A right, or a filter for some, as the API writes it. */
interface Acl {
  readonly resource_type: string;
  readonly resource_name: string;
  readonly pattern_type: string;
  readonly principal: string;
  readonly host: string;
  readonly operation: string;
  readonly permission: string;
}

const FIELDS: readonly (keyof Acl)[] = [
  "resource_type",
  "resource_name",
  "pattern_type",
  "principal",
  "host",
  "operation",
  "permission",
];

function addressOf(call: Call, acl: Acl): string {
  const parameters = Object.fromEntries(FIELDS.map((name) => [name, acl[name]]));
  return call.links.query([...PATH, call.surface.clusterId, "acls"], parameters);
}

function aclData(call: Call, acl: Acl) {
  return {
    kind: "KafkaAcl",
    metadata: { self: addressOf(call, acl) },
    cluster_id: call.surface.clusterId,
    ...acl,
  };
}

/** A right in Kafka's numbers. */
interface Binding {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

function inOrder(bindings: readonly Binding[]): Acl[] {
  const key = (b: Binding) => [
    b.resourceType,
    b.resourceName,
    b.patternType,
    b.principal,
    b.host,
    b.operation,
    b.permissionType,
  ];
  return bindings.toSorted((a, b) => {
    const [left, right] = [key(a), key(b)];
    const i = left.findIndex((value, i) => value !== right[i]);
    return i < 0 ? 0 : left[i] < right[i] ? -1 : 1;
  }).map((binding) => ({
    resource_type: nameOf(RESOURCE_TYPES, binding.resourceType),
    resource_name: binding.resourceName,
    pattern_type: nameOf(PATTERN_TYPES, binding.patternType),
    principal: binding.principal,
    host: binding.host,
    operation: nameOf(OPERATIONS, binding.operation),
    permission: nameOf(PERMISSIONS, binding.permissionType),
  }));
}

/** A name in the query, in whatever letters. */
function chosen<T extends string>(call: Call, name: string, names: readonly T[], initial: T): T {
  const text = call.query(name);
  if (text === null) return initial;
  const found = names.find((each) => each === text.toUpperCase());
  if (found === undefined) throw notFound(`The valid values for ${name} do not include '${text}'`);
  return found;
}

function filterFrom(call: Call, initial: "ANY" | "UNKNOWN"): Acl {
  const filter = {
    resource_type: chosen(call, "resource_type", RESOURCE_TYPES, initial),
    resource_name: call.query("resource_name") ?? "",
    pattern_type: chosen(call, "pattern_type", PATTERN_TYPES, initial),
    principal: call.query("principal") ?? "",
    host: call.query("host") ?? "",
    operation: chosen(call, "operation", OPERATIONS, initial),
    permission: chosen(call, "permission", PERMISSIONS, initial),
  };
  const unknown = FIELDS.find((name) => filter[name] === "UNKNOWN");
  if (unknown !== undefined) {
    const what = initial === "UNKNOWN" ? "unspecified or UNKNOWN" : "UNKNOWN";
    throw badRequest(`${unknown} cannot be ${what}`);
  }
  return filter;
}

function inNumbers(filter: Acl) {
  return {
    resourceTypeFilter: RESOURCE_TYPES.indexOf(filter.resource_type as "ANY"),
    resourceNameFilter: filter.resource_name || null,
    patternTypeFilter: PATTERN_TYPES.indexOf(filter.pattern_type as "ANY"),
    principalFilter: filter.principal || null,
    hostFilter: filter.host || null,
    operation: OPERATIONS.indexOf(filter.operation as "ANY"),
    permissionType: PERMISSIONS.indexOf(filter.permission as "ANY"),
  };
}

async function searchAcls(call: Call) {
  const filter = filterFrom(call, "ANY");
  requireCluster(call);
  const answer = await call.client.ask(DescribeAcls, inNumbers(filter));
  requireNoError(answer.errorCode, answer.errorMessage);
  const bindings = answer.resources.flatMap(({ acls, ...resource }) =>
    acls.map((acl) => ({ ...resource, ...acl }))
  );
  return {
    kind: "KafkaAclList",
    metadata: { self: addressOf(call, filter), next: null },
    data: inOrder(bindings).map((acl) => aclData(call, acl)),
  };
}

async function deleteAcls(call: Call) {
  const filter = filterFrom(call, "UNKNOWN");
  requireCluster(call);
  const answer = await call.client.ask(DeleteAcls, { filters: [inNumbers(filter)] });
  const [{ errorCode, errorMessage, matchingAcls }] = answer.filterResults;
  requireNoError(errorCode, errorMessage);
  for (const { errorCode, errorMessage } of matchingAcls) requireNoError(errorCode, errorMessage);
  return { data: inOrder(matchingAcls).map((acl) => aclData(call, acl)) };
}

/** Rejects the values that are valid only in a filter. */
function requireConcrete(acl: Acl): Acl {
  const vague = FIELDS.find((name) =>
    ["UNKNOWN", "ANY"].includes(acl[name]) && !["resource_name", "principal", "host"].includes(name)
  );
  if (vague !== undefined) throw badRequest(`${vague} cannot be ${acl[vague]}`);
  if (acl.pattern_type === "MATCH") throw badRequest("pattern_type cannot be MATCH");
  return acl;
}

async function createAcls(call: Call, acls: readonly Acl[]): Promise<void> {
  requireCluster(call);
  const { results } = await call.client.ask(CreateAcls, {
    creations: acls.map((acl) => {
      const numbers = inNumbers(acl);
      return {
        resourceType: numbers.resourceTypeFilter,
        resourceName: acl.resource_name,
        resourcePatternType: numbers.patternTypeFilter,
        principal: acl.principal,
        host: acl.host,
        operation: numbers.operation,
        permissionType: numbers.permissionType,
      };
    }),
  });
  for (const { errorCode, errorMessage } of results) requireNoError(errorCode, errorMessage);
}

export const ACL_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "get",
    path: `${CLUSTER}/acls`,
    ...JSON_ONLY,
    summary: "Rights, by a filter",
    query: ACL_FILTER,
    response: ACLS,
    run: searchAcls,
  },
  {
    method: "post",
    path: `${CLUSTER}/acls`,
    ...WITH_BODY,
    summary: "Gives a right",
    body: NEW_ACL,
    status: 201,
    async run(call) {
      const acl = requireConcrete(validate(NEW_ACL, await call.requiredJson()));
      await createAcls(call, [acl]);
      return new Answer(201, undefined, { location: addressOf(call, acl) });
    },
  },
  {
    method: "delete",
    path: `${CLUSTER}/acls`,
    ...JSON_ONLY,
    summary: "Takes rights, by a filter",
    query: ACL_FILTER,
    response: DELETED_ACLS,
    run: deleteAcls,
  },
  {
    method: "post",
    path: `${CLUSTER}/acls:batch`,
    ...WITH_BODY,
    summary: "Gives several rights",
    body: NEW_ACLS,
    async run(call) {
      const entries = validate(NEW_ACLS, await call.requiredJson()).data;
      if (entries === undefined) throw payloadError("Empty input provided. Data is required.");
      await createAcls(call, entries.map(requireConcrete));
    },
  },
];
