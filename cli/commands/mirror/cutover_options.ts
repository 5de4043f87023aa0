/** The options and output that `mirror verify`, `promote` and `rollback` share. */
import { type ClusterClient, ConnectionError } from "../../../client/cluster.ts";
import type { Finding } from "../../../client/mirror/cutover.ts";
import { readMirrorSettings } from "../../../client/mirror/state.ts";
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { printable } from "../../../lib/text/printable.ts";
import { InputError, JSON_OPTION, noArguments, PROGRAM } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printError } from "../../format/output.ts";
import { openMirrorSource, SOURCE_CONFIG_OPTIONS } from "./source_options.ts";

const FINDINGS_SHOWN_MAX = 50;
const KEEP_ALIVE_INTERVAL_MS = 60_000;

export const TOPICS_USAGE = "(--topics NAME,... | --all-topics) [OPTION]...";

export const CUTOVER_OPTIONS = {
  ...CONNECT_OPTIONS,
  topics: { value: "NAME,...", summary: "Comma-separated mirror topics", repeated: true },
  "all-topics": { summary: "Select all mirror topics" },
  ...SOURCE_CONFIG_OPTIONS,
  json: JSON_OPTION,
} as const satisfies Options;

/** Returns null for `--all-topics`. Throws `ArgumentError`. */
export function selectedTopics(args: Arguments): string[] | null {
  noArguments(args, "; name the topics with --topics");
  const names = args.texts("topics").flatMap((list) => list.split(",")).map((name) => name.trim());
  if (args.has("all-topics") === names.length > 0) {
    throw new ArgumentError("specify either --topics NAME,... or --all-topics");
  }
  if (names.includes("")) throw new ArgumentError("--topics: a topic name is empty");
  return names.length > 0 ? names : null;
}

/** The clock's timers do not keep the process alive, so it would exit while all its connections are down. */
export async function withMirrorCluster<T>(
  args: Arguments,
  run: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const keepAlive = setInterval(() => {}, KEEP_ALIVE_INTERVAL_MS);
  try {
    return await withCluster(args, run);
  } finally {
    clearInterval(keepAlive);
  }
}

async function requireSource(source: ClusterClient): Promise<void> {
  try {
    await source.metadata([]);
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    throw new InputError(
      `source: ${error.message}; check the source and --source-config (this command cannot use ` +
        "the mirror's stored credentials)",
    );
  }
}

export function withBothClusters<T>(
  args: Arguments,
  run: (client: ClusterClient, source: ClusterClient) => Promise<T>,
): Promise<T> {
  return withMirrorCluster(args, async (client) => {
    const settings = await readMirrorSettings(client);
    if (settings === null) {
      throw new InputError(
        `this cluster has no mirror; set its source with ${PROGRAM} mirror start`,
      );
    }
    using source = await openMirrorSource(args, settings);
    try {
      return await run(client, source);
    } catch (error) {
      // The usual advice for a connection error concerns this cluster's options, not the source's.
      if (error instanceof ConnectionError) await requireSource(source);
      throw error;
    }
  });
}

export function printFindings(label: string, findings: readonly Finding[]): void {
  for (const { resource, message } of findings.slice(0, FINDINGS_SHOWN_MAX)) {
    printError(printable(`${label}: ${resource}: ${message}`));
  }
  const omitted = findings.length - FINDINGS_SHOWN_MAX;
  if (omitted > 0) printError(`${label}: and ${omitted} more, which --json lists`);
}
