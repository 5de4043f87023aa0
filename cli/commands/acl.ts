/** `acl list|add|remove`: who may do what. */
import type { ClusterClient } from "../../client/cluster.ts";
import { requireNoError } from "../../client/cluster.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { DescribeAcls } from "../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../protocol/messages/31_delete_acls.ts";
import {
  AclOperation,
  CLUSTER_NAME,
  type OperationName,
  operationText,
  PatternType,
  PermissionType,
  ResourceType,
  resourceTypeText,
} from "../../security/acl.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { counted, printLine } from "../format/output.ts";
import { table } from "../format/table.ts";

const RESOURCES = {
  topic: ResourceType.TOPIC,
  group: ResourceType.GROUP,
  "transactional-id": ResourceType.TRANSACTIONAL_ID,
} as const;

const named = (what: string) => ({
  value: "NAME",
  summary: `On the ${what} of this name; * for all.`,
});

const RULE_OPTIONS = {
  ...CONNECT_OPTIONS,
  topic: named("topic"),
  group: named("group"),
  "transactional-id": named("transactional id"),
  cluster: { summary: "On the cluster as a whole." },
  prefix: { summary: "The name stands for all that begin with it." },
  deny: { summary: "Forbids it, whatever else is allowed." },
  host: { value: "ADDRESS", summary: "Only from this address." },
} as const;

const OPERATIONS = Object.keys(AclOperation).slice(2) as OperationName[];
const asTyped = (operation: string) => operation.toLowerCase().replaceAll("_", "-");

function parseOperation(text: string): number {
  const operation = OPERATIONS.find((each) => asTyped(each) === text.toLowerCase());
  if (operation !== undefined) return AclOperation[operation];
  throw new ArgumentError(`"${text}" is none of ${OPERATIONS.map(asTyped).join(", ")}`);
}

interface Rule {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

/** What `USER OPERATION,...` and the options say. */
function rulesFrom(args: Arguments): Rule[] {
  const [user, operations, ...others] = args.positional;
  if (operations === undefined) throw new ArgumentError("a user and operations are expected");
  if (others.length > 0) throw new ArgumentError(`${others[0]} is one argument too many`);
  const resources: Pick<Rule, "resourceType" | "resourceName">[] = [];
  for (const [option, resourceType] of Object.entries(RESOURCES)) {
    const resourceName = args.text(option);
    if (resourceName !== undefined) resources.push({ resourceType, resourceName });
  }
  if (args.has("cluster")) {
    resources.push({ resourceType: ResourceType.CLUSTER, resourceName: CLUSTER_NAME });
  }
  if (resources.length === 0) {
    throw new ArgumentError("--topic, --group, --transactional-id or --cluster is missing");
  }
  const principal = user.includes(":") ? user : `User:${user}`;
  const rest = {
    patternType: args.has("prefix") ? PatternType.PREFIXED : PatternType.LITERAL,
    principal,
    host: args.text("host") ?? "*",
    permissionType: args.has("deny") ? PermissionType.DENY : PermissionType.ALLOW,
  };
  return resources.flatMap((resource) =>
    operations.split(",").map((each) => ({ ...resource, ...rest, operation: parseOperation(each) }))
  );
}

async function describe(cluster: ClusterClient): Promise<Rule[]> {
  const { errorCode, errorMessage, resources } = await cluster.ask(DescribeAcls, {
    resourceTypeFilter: ResourceType.ANY,
    resourceNameFilter: null,
    patternTypeFilter: PatternType.ANY,
    principalFilter: null,
    hostFilter: null,
    operation: AclOperation.ANY,
    permissionType: PermissionType.ANY,
  });
  requireNoError(errorCode, errorMessage);
  return resources.flatMap(({ acls, ...resource }) => acls.map((acl) => ({ ...resource, ...acl })));
}

const columnsOf = (rule: Rule) => ({
  principal: rule.principal,
  permission: rule.permissionType === PermissionType.DENY ? "deny" : "allow",
  operation: asTyped(operationText(rule.operation)),
  resource: resourceTypeText(rule.resourceType),
  name: rule.resourceName + (rule.patternType === PatternType.PREFIXED ? "..." : ""),
  host: rule.host,
});

export const aclList: Command = {
  name: "acl list",
  summary: "Lists who may do what.",
  usage: "acl list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const rows = (await describe(cluster)).map(columnsOf);
      rows.sort((a, b) => JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);
      if (args.has("json")) { for (const row of rows) printLine(JSON.stringify(row)); }
      else if (rows.length > 0) {
        const head = Object.keys(rows[0]).map((each) => each.toUpperCase());
        for (const line of table(head, rows.map((row) => Object.values(row)))) printLine(line);
      }
      return ExitCode.OK;
    });
  },
};

const NOTES = `Operations: ${OPERATIONS.map(asTyped).join(", ")}.`;

export const aclAdd: Command = {
  name: "acl add",
  summary: "Allows a user something, or forbids it.",
  usage: "acl add USER OPERATION,... [OPTION]...",
  options: RULE_OPTIONS,
  notes: NOTES,
  run(args) {
    const creations = rulesFrom(args).map(({ patternType, ...rule }) => ({
      ...rule,
      resourcePatternType: patternType,
    }));
    return withCluster(args, async (cluster) => {
      const { results } = await cluster.ask(CreateAcls, { creations });
      for (const { errorCode, errorMessage } of results) requireNoError(errorCode, errorMessage);
      printLine(`${counted(creations.length, "rule")} in force.`);
      return ExitCode.OK;
    });
  },
};

export const aclRemove: Command = {
  name: "acl remove",
  summary: "Takes back what acl add has said.",
  usage: "acl remove USER OPERATION,... [OPTION]...",
  options: RULE_OPTIONS,
  notes: NOTES,
  run(args) {
    const filters = rulesFrom(args).map((rule) => ({
      resourceTypeFilter: rule.resourceType,
      resourceNameFilter: rule.resourceName,
      patternTypeFilter: rule.patternType,
      principalFilter: rule.principal,
      hostFilter: rule.host,
      operation: rule.operation,
      permissionType: rule.permissionType,
    }));
    return withCluster(args, async (cluster) => {
      const { filterResults } = await cluster.ask(DeleteAcls, { filters });
      for (const { errorCode, errorMessage } of filterResults) {
        requireNoError(errorCode, errorMessage);
      }
      const count = filterResults.flatMap(({ matchingAcls }) => matchingAcls).length;
      printLine(`${counted(count, "rule")} removed.`);
      return ExitCode.OK;
    });
  },
};
