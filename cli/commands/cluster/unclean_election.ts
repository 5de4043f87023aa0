/** `cluster elect-leaders --unclean`: elects leaders although committed records may be lost. */
import {
  type ClusterPartition,
  partitionLabel,
  readPartitions,
} from "../../../client/admin/reassignment/layout.ts";
import {
  planUncleanElections,
  runUncleanElections,
  type UncleanElection,
} from "../../../client/admin/elections.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import type { Arguments } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { ExitCode, InputError } from "../../command.ts";
import { printResult } from "./result.ts";

/** Returns the partitions that `--topic` and `--partition` select. Throws if they match none. */
async function selectedPartitions(
  cluster: ClusterClient,
  args: Arguments,
): Promise<ClusterPartition[]> {
  const [topic, index] = [args.text("topic"), args.integer("partition", 0)];
  if (topic === undefined && index !== undefined) {
    throw new InputError("--partition requires --topic");
  }
  const all = await readPartitions(cluster);
  if (topic === undefined) return all;
  const selected = all.filter((each) =>
    each.topic === topic && each.partition === (index ?? each.partition)
  );
  if (selected.length > 0) return selected;
  throw new InputError(
    index === undefined ? `topic ${topic} not found` : `partition ${topic}-${index} not found`,
  );
}

function describe({ running, down, error }: UncleanElection): string {
  if (running.length === 0) return `no replica is running; start broker ${down.join(" or ")}`;
  if (error !== undefined) return `failed: ${error}`;
  const lost = down.length === 0 ? "that it lacks" : `that only broker ${down.join(" or ")} has`;
  return `most complete replica of ${running.join(", ")}; acknowledged records ${lost} may be lost`;
}

export async function electUncleanLeaders(
  cluster: ClusterClient,
  args: Arguments,
): Promise<number> {
  const dryRun = args.has("dry-run");
  const partitions = await planUncleanElections(cluster, await selectedPartitions(cluster, args));
  if (!dryRun) await runUncleanElections(cluster, partitions);
  const count =
    partitions.filter(({ running, error }) => running.length > 0 && error === undefined).length;
  printResult(args, { dryRun, elected: dryRun ? 0 : count, partitions }, [
    ...partitions.map((each) => `${partitionLabel(each)}  ${describe(each)}`),
    `${dryRun ? "Would elect" : "Elected"} ${pluralize(count, "leader")} by unclean election.`,
  ]);
  return count === partitions.length ? ExitCode.OK : ExitCode.FAILED;
}
