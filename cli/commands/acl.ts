/** `acl list|add|remove`: manages access control lists. */
import { type AclBinding, createAcls, deleteAcls, describeAcls } from "../../client/admin/acls.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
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
import { matchesNoClient } from "../../security/acl_host.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";
import { printResult } from "../format/result.ts";
import { table } from "../format/table.ts";

const RESOURCES = {
  topic: ResourceType.TOPIC,
  group: ResourceType.GROUP,
  "transactional-id": ResourceType.TRANSACTIONAL_ID,
} as const;

const resourceOption = (resource: string) => ({
  value: "NAME",
  summary: `Apply to this ${resource}, or * for all`,
});

const ACL_OPTIONS = {
  ...CONNECT_OPTIONS,
  topic: resourceOption("topic"),
  group: resourceOption("group"),
  "transactional-id": resourceOption("transactional ID"),
  cluster: { summary: "Apply to the cluster resource" },
  prefix: { summary: "Match the resource name as a prefix (default: literal)" },
  deny: { summary: "Deny the operations, overriding allow ACLs (default: allow)" },
  host: { value: "ADDRESS", summary: "Client IP address or CIDR range to apply to (default: all)" },
  json: JSON_OPTION,
} as const;

const OPERATIONS = Object.keys(AclOperation).slice(2) as OperationName[];
const toKebabCase = (operation: string) => operation.toLowerCase().replaceAll("_", "-");

function parseOperation(text: string): number {
  const operation = OPERATIONS.find((each) => toKebabCase(each) === text.toLowerCase());
  if (operation !== undefined) return AclOperation[operation];
  throw new ArgumentError(
    `unknown operation "${text}"; expected one of ${OPERATIONS.map(toKebabCase).join(", ")}`,
  );
}

/** Builds one ACL for each combination of resource and operation on the command line. */
function aclsFrom(args: Arguments): AclBinding[] {
  const [user, operations, ...extra] = args.positional;
  if (operations === undefined) {
    throw new ArgumentError("expected a user and a comma-separated list of operations");
  }
  if (extra.length > 0) throw new ArgumentError(`unexpected argument ${extra[0]}`);
  const resources: Pick<AclBinding, "resourceType" | "resourceName">[] = [];
  for (const [option, resourceType] of Object.entries(RESOURCES)) {
    const resourceName = args.text(option);
    if (resourceName !== undefined) resources.push({ resourceType, resourceName });
  }
  if (args.has("cluster")) {
    resources.push({ resourceType: ResourceType.CLUSTER, resourceName: CLUSTER_NAME });
  }
  if (resources.length === 0) {
    throw new ArgumentError(
      "specify a resource with --topic, --group, --transactional-id or --cluster",
    );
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

const columnsOf = (binding: AclBinding) => ({
  principal: binding.principal,
  permission: binding.permissionType === PermissionType.DENY ? "deny" : "allow",
  operation: toKebabCase(operationText(binding.operation)),
  resource: resourceTypeText(binding.resourceType),
  name: binding.resourceName + (binding.patternType === PatternType.PREFIXED ? "..." : ""),
  host: binding.host,
});

export const aclList: Command = {
  name: "acl list",
  summary: "List ACLs",
  usage: "acl list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const rows = (await describeAcls(cluster)).map(columnsOf);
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

const OPERATIONS_PER_LINE = 5;
const NOTES = [
  "USER is a username or a principal such as User:alice. OPERATION is one of:",
  ...Array.from(
    chunks(OPERATIONS.map(toKebabCase), OPERATIONS_PER_LINE),
    (names) => `  ${names.join(", ")}`,
  ),
].join("\n");

export const aclAdd: Command = {
  name: "acl add",
  summary: "Add ACLs that allow or deny operations for a user",
  usage: "acl add USER OPERATION,... [OPTION]...",
  options: ACL_OPTIONS,
  notes: NOTES,
  run(args) {
    const acls = aclsFrom(args);
    const { host } = acls[0];
    if (matchesNoClient(host)) {
      printError(
        `Warning: --host ${
          JSON.stringify(host)
        } matches no client. Use an IP address or a CIDR range.`,
      );
    }
    return withCluster(args, async (cluster) => {
      await createAcls(cluster, acls);
      printResult(
        args,
        { added: acls.map(columnsOf) },
        `Added ${pluralize(acls.length, "ACL")}.`,
      );
      return ExitCode.OK;
    });
  },
};

export const aclRemove: Command = {
  name: "acl remove",
  summary: "Remove ACLs",
  usage: "acl remove USER OPERATION,... [OPTION]...",
  options: ACL_OPTIONS,
  notes: NOTES,
  run(args) {
    const filters = aclsFrom(args);
    return withCluster(args, async (cluster) => {
      const removed = await deleteAcls(cluster, filters);
      printResult(
        args,
        { removed: removed.map(columnsOf) },
        `Removed ${pluralize(removed.length, "ACL")}.`,
      );
      return ExitCode.OK;
    });
  },
};
