/** `mirror check` and `mirror start`. */
import { parseAddress } from "../../../client/address.ts";
import { checkMirror, type CheckResult } from "../../../client/mirror/check/check_mirror.ts";
import { findingLines, type MirrorRequest } from "../../../client/mirror/check/findings.ts";
import { openSource } from "../../../client/mirror/source_client.ts";
import { startMirror } from "../../../client/mirror/start_stop.ts";
import { MIRROR_FILTERS } from "../../../config/mirror/keys.ts";
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { compilePattern, PatternError } from "../../../lib/text/re2.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printError } from "../../format/output.ts";
import { printResult } from "../cluster/result.ts";
import { throttleRate } from "../cluster/throttle.ts";
import { readSourceCredentials, SOURCE_CONFIG_OPTIONS } from "./source_options.ts";

const OPTIONS = {
  source: { value: "HOST:PORT,...", summary: "Bootstrap servers of the source cluster" },
  ...SOURCE_CONFIG_OPTIONS,
  include: { value: "REGEX", summary: "Select the topics that match (default: all)" },
  exclude: { value: "REGEX", summary: "Omit the topics that match" },
  "include-groups": { value: "REGEX", summary: "Select the groups that match (default: all)" },
  "exclude-groups": { value: "REGEX", summary: "Omit the groups that match" },
  "include-principals": {
    value: "REGEX",
    summary: "Select the ACLs of the principals that match (default: all)",
  },
  "exclude-principals": { value: "REGEX", summary: "Omit the ACLs of the principals that match" },
  "without-acls": { summary: "Do not copy ACLs" },
  ...CONNECT_OPTIONS,
  json: JSON_OPTION,
} as const satisfies Options;

const NOTES =
  "Patterns are RE2 and match whole names. Topics that start with __, _confluent or _redpanda are\n" +
  "selected only if --include contains that prefix. The source's principal needs Read and\n" +
  "DescribeConfigs on the topics, Describe on the groups, and to copy ACLs, Describe on the cluster.\n" +
  "Grant only what the source denies: the first ACL on a resource can lock out its other clients.";

function patternOption(args: Arguments, name: string): string | null {
  const pattern = args.text(name)?.trim();
  if (pattern === undefined) return null;
  if (pattern === "") throw new ArgumentError(`--${name}: the pattern is empty`);
  try {
    compilePattern(pattern);
    return pattern;
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
    throw new ArgumentError(`--${name}: invalid RE2 pattern "${pattern}": ${error.message}`);
  }
}

function parseRequest(args: Arguments): MirrorRequest {
  noArguments(args);
  const addresses = args.text("source")?.split(",").map((each) => each.trim());
  if (addresses === undefined) throw new ArgumentError("missing option: --source HOST:PORT");
  addresses.forEach(parseAddress);
  const throttle = args.text("throttle");
  if (
    args.has("without-acls") && (args.has("include-principals") || args.has("exclude-principals"))
  ) {
    throw new ArgumentError("--without-acls copies no ACLs; omit it, or the filter of principals");
  }
  const filters = MIRROR_FILTERS.map((
    [field, , flag],
  ) => [field, patternOption(args, flag.slice(2))]);
  return {
    ...Object.fromEntries(filters),
    source: addresses.join(","),
    include: patternOption(args, "include"),
    exclude: patternOption(args, "exclude"),
    copiesAcls: !args.has("without-acls"),
    throttleBytesPerSecond: throttle === undefined ? null : throttleRate(throttle),
  };
}

async function runAction(args: Arguments, action: typeof startMirror): Promise<CheckResult> {
  const request = parseRequest(args);
  const credentials = await readSourceCredentials(args);
  using source = openSource({ source: request.source, sourceClusterId: null, credentials });
  return await withCluster(args, (mirror) => action(mirror, source, request, credentials));
}

export const mirrorCheck: Command = {
  name: "mirror check",
  summary: "Check whether this cluster can mirror a source cluster",
  usage: "mirror check --source HOST:PORT,... [OPTION]...",
  options: OPTIONS,
  notes: `It changes nothing, and exits with 1 if it finds a blocker.\n${NOTES}`,
  async run(args) {
    const { blockers, warnings, topics } = await runAction(args, checkMirror);
    printResult(args, { blockers, warnings }, [
      ...findingLines("Warning", warnings),
      ...findingLines("Blocker", blockers),
      blockers.length > 0
        ? `Found ${pluralize(blockers.length, "blocker")}.`
        : `No blockers: ${pluralize(topics.length, "topic")} can be mirrored.`,
    ]);
    return blockers.length > 0 ? ExitCode.FAILED : ExitCode.OK;
  },
};

export const mirrorStart: Command = {
  name: "mirror start",
  summary: "Start mirroring a source cluster, or update the settings",
  usage: "mirror start --source HOST:PORT,... [--throttle RATE] [OPTION]...",
  options: {
    ...OPTIONS,
    throttle: { value: "RATE", summary: "Limit the bytes per second and broker, such as 50MB" },
  },
  notes:
    `It runs "mirror check" first. Repeating it replaces all settings and the credentials.\n${NOTES}`,
  async run(args) {
    const { blockers, warnings, topics } = await runAction(args, startMirror);
    const started = blockers.length === 0;
    if (!args.has("json")) findingLines("Warning", warnings).forEach(printError);
    findingLines("Blocker", blockers).forEach(printError);
    printResult(args, { started, blockers, warnings }, [
      started
        ? `Mirroring ${
          pluralize(topics.length, "topic")
        }. Run "takhin mirror status --wait" to follow the progress.`
        : `Found ${pluralize(blockers.length, "blocker")}. Nothing was changed.`,
    ]);
    return started ? ExitCode.OK : ExitCode.FAILED;
  },
};
