/** `cluster features|upgrade-features`: shows and raises the cluster's feature levels (ADR 56). */
import {
  describeFeatures,
  type Feature,
  upgradeFeatures,
} from "../../../client/admin/features/levels.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { RELEASE_LEVELS, RELEASE_NAMES } from "../../../config/releases.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import {
  type Command,
  ExitCode,
  InputError,
  JSON_OPTION,
  noArguments,
  onlyArgument,
} from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { reportDryRun } from "../../dry_run.ts";
import { CHANGE_OPTIONS, printResult } from "./result.ts";

const NO_ROLLBACK =
  "Afterward, older releases of Takhin and Kafka may be unable to open the data directories.";

async function requireFeatures(cluster: ClusterClient): Promise<Feature[]> {
  const features = await describeFeatures(cluster);
  if (features.some(({ name }) => name === "metadata.version")) return features;
  throw new InputError(
    "this cluster has no feature levels; they require Kafka 3.3 or later in KRaft mode",
  );
}

export const clusterFeatures: Command = {
  name: "cluster features",
  summary: "Show the cluster's feature levels, such as metadata.version",
  usage: "cluster features [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes:
    "The supported range is that of one broker. To check all nodes, run\n`takhin cluster upgrade-features RELEASE --dry-run`.",
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const features = await requireFeatures(cluster);
      printResult(
        args,
        { features },
        features.map(({ name, level, minSupported, maxSupported }) =>
          `${name}=${level} (supported: ${minSupported} to ${maxSupported})`
        ),
      );
      return ExitCode.OK;
    });
  },
};

export const clusterUpgradeFeatures: Command = {
  name: "cluster upgrade-features",
  summary: "Raise the cluster's feature levels to those of a Kafka release",
  usage: "cluster upgrade-features RELEASE [OPTION]...",
  options: {
    feature: {
      value: "NAME",
      repeated: true,
      summary: "Feature to raise (default: all except kraft.version, including disabled ones)",
    },
    ...CHANGE_OPTIONS,
  },
  notes:
    `RELEASE is ${RELEASE_NAMES}. Upgrade all nodes first. Raising metadata.version cannot be undone.\n${NO_ROLLBACK}`,
  run(args) {
    const release = onlyArgument(args, "Kafka release");
    const targets = targetLevels(release, args.texts("feature"));
    return withCluster(args, async (cluster) => {
      const features = await requireFeatures(cluster);
      const changes = targets.map(([feature, to]) => ({
        feature,
        from: features.find(({ name }) => name === feature)?.level ?? 0,
        to,
      })).filter(({ from, to }) => from < to);
      const result = { dryRun: args.has("dry-run"), changes };
      if (changes.length === 0) {
        printResult(args, result, [`The levels are already those of Kafka ${release} or higher.`]);
        return ExitCode.OK;
      }
      // Kafka before 4.0 applies the valid updates even if others fail.
      await upgradeFeatures(cluster, changes, true);
      const lines = changes.map(({ feature, from, to }) => `${feature}  ${from} -> ${to}`);
      if (result.dryRun) return reportDryRun(args, result, "Would change:", ...lines, NO_ROLLBACK);
      await upgradeFeatures(cluster, changes, false);
      printResult(args, result, lines);
      return ExitCode.OK;
    });
  },
};

function targetLevels(release: string, names: readonly string[]): [string, number][] {
  const levels = RELEASE_LEVELS.get(release);
  if (levels === undefined) {
    throw new ArgumentError(`invalid release "${release}": expected ${RELEASE_NAMES}`);
  }
  const unknown = names.find((name) => !levels.has(name));
  if (unknown !== undefined) {
    throw new ArgumentError(
      `invalid feature "${unknown}": expected one of ${[...levels.keys()].join(", ")}`,
    );
  }
  return [...levels].filter(([name]) => names.length === 0 || names.includes(name));
}
