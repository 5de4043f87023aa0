/** `acl list|add|remove`: manages access control lists. */
import { type AclBinding, createAcls, deleteAcls, describeAcls } from "../../client/admin/acls.ts";
import { ArgumentError, type Arguments, type Option } from "../../lib/text/args.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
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
import { aclHostProblem, matchesNoClient } from "../../security/acl_host.ts";
import {
  canMatchTopic,
  ineffectiveDenyProblem,
  isCheckedOperation,
} from "../../security/ineffective_deny.ts";
import { principalTypeWarning } from "../../security/principal.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, noArguments } from "../command.ts";
import { confirm } from "../confirm.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";
import { printResult } from "../format/result.ts";
import { table } from "../format/table.ts";

const RESOURCES = {
  topic: ResourceType.TOPIC,
  group: ResourceType.GROUP,
  "transactional-id": ResourceType.TRANSACTIONAL_ID,
} as const;

const resourceOption = (resource: string): Option => ({
  value: "NAME",
  repeated: true,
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
  host: {
    value: "ADDRESS",
    repeated: true,
    summary: "Client IP address or CIDR range to apply to (default: all)",
  },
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

/** Builds one ACL for each combination of resource, host and operation on the command line. */
function aclsFrom(args: Arguments): AclBinding[] {
  const [user, operations, ...extra] = args.positional;
  if (operations === undefined) {
    throw new ArgumentError("expected a user and a comma-separated list of operations");
  }
  if (extra.length > 0) throw new ArgumentError(`unexpected argument ${extra[0]}`);
  const resources: Pick<AclBinding, "resourceType" | "resourceName">[] = [];
  for (const [option, resourceType] of Object.entries(RESOURCES)) {
    for (const resourceName of new Set(args.texts(option))) {
      resources.push({ resourceType, resourceName });
    }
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
    permissionType: args.has("deny") ? PermissionType.DENY : PermissionType.ALLOW,
  };
  const hosts = args.has("host") ? [...new Set(args.texts("host"))] : ["*"];
  const codes = [...new Set(operations.split(",").map(parseOperation))];
  return resources.flatMap((resource) =>
    hosts.flatMap((host) => codes.map((operation) => ({ ...resource, ...rest, host, operation })))
  );
}

/**
 * Omits pairs such as Write on a group from `read,write --topic T --group G`. A pair stays, and the
 * cluster rejects it, if its operation or its resource would otherwise be missing.
 */
function withoutUncheckedPairs(acls: readonly AclBinding[]): AclBinding[] {
  const checked = acls.filter(isCheckedOperation);
  const operations = new Set(checked.map(({ operation }) => operation));
  const types = new Set(checked.map(({ resourceType }) => resourceType));
  return acls.filter((acl) =>
    isCheckedOperation(acl) || !operations.has(acl.operation) || !types.has(acl.resourceType)
  );
}

const NAME_ADVICE = "Repeat the option for several names, or use --prefix without a *";

/** Returns an option's names without the wildcard, which has no special meaning as a prefix. */
function plainNames(args: Arguments, option: string): string[] {
  return args.texts(option).filter((name) => name !== "*" || args.has("prefix"));
}

function impossibleTopics(args: Arguments): string[] {
  return args.texts("topic").filter((name) => !canMatchTopic(name, args.has("prefix")));
}

function impossibleTopicError(name: string): ArgumentError {
  return new ArgumentError(`--topic: no topic can match ${JSON.stringify(name)}. ${NAME_ADVICE}`);
}

/** These values are valid, but were probably meant as a list or a pattern. */
function warnOfUnlikelyValues(args: Arguments): void {
  const [user] = args.positional;
  // A distinguished name, such as CN=a,O=b, contains commas.
  if (user.includes(",") && !user.includes("=")) {
    printError(`Warning: ${JSON.stringify(user)} is one user. Run the command once for each user.`);
  }
  for (const option of ["group", "transactional-id"]) {
    for (const name of plainNames(args, option).filter((each) => /[,*]/.test(each))) {
      printError(`Warning: --${option} ${JSON.stringify(name)} matches literally. ${NAME_ADVICE}.`);
    }
  }
}

function ineffectiveAclWarning(acl: AclBinding): string | null {
  const ofHost = `The host ${JSON.stringify(acl.host)} matches no client. Use an IP address or a ` +
    "CIDR range";
  return principalTypeWarning(acl.principal) ?? ineffectiveDenyProblem(acl) ??
    (matchesNoClient(acl.host) ? ofHost : null);
}

/** Takhin rejects a new DENY that has no effect, but stores an ALLOW. Kafka stores both. */
function warnOfIneffective(stored: readonly AclBinding[]): void {
  const warnings = new Set(stored.flatMap((acl) => ineffectiveAclWarning(acl) ?? []));
  for (const warning of [...warnings].sort()) printError(`Warning: ${warning}.`);
}

const columnsOf = (binding: AclBinding) => ({
  principal: binding.principal,
  permission: binding.permissionType === PermissionType.DENY ? "deny" : "allow",
  operation: toKebabCase(operationText(binding.operation)),
  resource: resourceTypeText(binding.resourceType),
  name: binding.resourceName + (binding.patternType === PatternType.PREFIXED ? "..." : ""),
  host: binding.host,
});

const aclText = (binding: AclBinding): string => Object.values(columnsOf(binding)).join(" ");

function warnOfUnmatched(filters: readonly AclBinding[], matching: readonly AclBinding[]): void {
  // The broker may spell a host differently, so the counts decide whether all filters matched.
  if (matching.length >= filters.length) return;
  const found = new Set(matching.map(aclText));
  for (const text of filters.map(aclText).filter((each) => !found.has(each))) {
    printError(`Warning: no ACL matches "${text}"; see \`takhin acl list\`.`);
  }
}

export const aclList: Command = {
  name: "acl list",
  summary: "List ACLs",
  usage: "acl list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const acls = await describeAcls(cluster);
      const rows = acls.map(columnsOf);
      rows.sort((a, b) => JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);
      if (args.has("json")) { for (const row of rows) printLine(JSON.stringify(row)); }
      else if (rows.length > 0) {
        const head = Object.keys(rows[0]).map((each) => each.toUpperCase());
        for (const line of table(head, rows.map((row) => Object.values(row)))) printLine(line);
      }
      warnOfIneffective(acls);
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
    const acls = args.has("deny") ? withoutUncheckedPairs(aclsFrom(args)) : aclsFrom(args);
    const [impossible] = impossibleTopics(args);
    if (impossible !== undefined) throw impossibleTopicError(impossible);
    for (const problem of args.texts("host").map(aclHostProblem)) {
      if (problem !== null) throw new ArgumentError(`--host: ${problem}`);
    }
    warnOfUnlikelyValues(args);
    return withCluster(args, async (cluster) => {
      await createAcls(cluster, acls).catch((error) => {
        const isPartial = acls.length > 1 && codeOf(error) === ErrorCode.INVALID_REQUEST;
        if (isPartial) printError("Only the valid ACLs were added; see `takhin acl list`.");
        throw error;
      });
      warnOfIneffective(acls);
      printResult(
        args,
        { added: acls.map(columnsOf) },
        `Added ${pluralize(acls.length, "ACL")}.`,
      );
      return ExitCode.OK;
    });
  },
};

/** Stays below the number of records that the controller writes for one request. */
const REMOVALS_PER_REQUEST = 1_000;

function reportMatching(args: Arguments, matching: readonly AclBinding[]): number {
  return reportDryRun(
    args,
    { removed: [], matching: matching.map(columnsOf) },
    `Would remove ${pluralize(matching.length, "ACL")}.`,
    ...matching.map((acl) => `  ${aclText(acl)}`),
  );
}

function reportRemoved(args: Arguments, removed: readonly AclBinding[]): number {
  printResult(
    args,
    { removed: removed.map(columnsOf) },
    `Removed ${pluralize(removed.length, "ACL")}.`,
  );
  return ExitCode.OK;
}

function removeAll(args: Arguments): Promise<number> {
  const isFiltered = [...Object.keys(RESOURCES), "host"].some((name) => args.texts(name).length) ||
    ["cluster", "prefix", "deny"].some((name) => args.has(name));
  if (isFiltered || args.positional.length > 0) {
    throw new ArgumentError("--all removes every ACL; omit it, or omit the user and the filters");
  }
  return withCluster(args, async (cluster) => {
    const acls = await describeAcls(cluster);
    if (args.has("dry-run")) return reportMatching(args, acls);
    if (acls.length > 0 && !await confirm(args, `Remove ${pluralize(acls.length, "ACL")}?`)) {
      throw new InputError("canceled; no ACL was removed");
    }
    const removed: AclBinding[] = [];
    // The DENYs go last, so that an interruption does not leave an ALLOW unrestricted.
    const ordered = acls.toSorted((a, b) => b.permissionType - a.permissionType);
    for (const filters of chunks(ordered, REMOVALS_PER_REQUEST)) {
      removed.push(...await deleteAcls(cluster, filters));
    }
    return reportRemoved(args, removed);
  });
}

export const aclRemove: Command = {
  name: "acl remove",
  summary: "Remove ACLs",
  usage: "acl remove (USER OPERATION,... | --all) [OPTION]...",
  options: {
    ...ACL_OPTIONS,
    all: { summary: "Remove every ACL of the cluster" },
    yes: { letter: "y", summary: "Do not ask for confirmation of --all" },
    "dry-run": DRY_RUN_OPTION,
  },
  notes: NOTES,
  run(args) {
    if (args.has("all")) return removeAll(args);
    const filters = aclsFrom(args);
    return withCluster(args, async (cluster) => {
      // Other tools can create an ACL with an impossible name, and it must stay removable.
      for (const resourceName of impossibleTopics(args)) {
        const existing = await describeAcls(cluster, {
          resourceType: ResourceType.TOPIC,
          resourceName,
          patternType: filters[0].patternType,
        });
        if (existing.length === 0) throw impossibleTopicError(resourceName);
      }
      if (args.has("dry-run")) {
        const matching: AclBinding[] = [];
        for (const filter of filters) matching.push(...await describeAcls(cluster, filter));
        warnOfUnmatched(filters, matching);
        return reportMatching(args, matching);
      }
      const removed = await deleteAcls(cluster, filters);
      warnOfUnmatched(filters, removed);
      return reportRemoved(args, removed);
    });
  },
};
