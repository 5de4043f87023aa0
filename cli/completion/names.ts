/** Looks up the names that completion offers, in the cluster that the command would use. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { Arguments } from "../../lib/text/args.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { clusterOpener } from "../connection/connect.ts";

export type NameKind = "topic" | "group" | "broker";

/** The shell is blocked meanwhile, so a slow cluster gets no completion. */
const LOOKUP_MS_MAX = 2000;

/** Adds names as they arrive, so that one dead broker does not hide the groups of the others. */
async function collect(cluster: ClusterClient, kind: NameKind, names: Set<string>): Promise<void> {
  if (kind === "topic") {
    for (const { name } of (await cluster.metadata(null)).topics) names.add(name!);
    return;
  }
  await Promise.allSettled((await cluster.nodes()).map(async (node) => {
    if (kind === "broker") return void names.add(String(node.id));
    const { groups } = await cluster.sendToNode(node, ListGroups, {});
    for (const { groupId } of groups) names.add(groupId);
  }));
}

export async function listNames(kind: NameKind, args: Arguments): Promise<string[]> {
  using cluster = (await clusterOpener(args)).open();
  const names = new Set<string>();
  const timeout = Promise.withResolvers<void>();
  const timer = cluster.clock.schedule(LOOKUP_MS_MAX, timeout.resolve);
  await Promise.race([collect(cluster, kind, names), timeout.promise]).finally(() =>
    timer.cancel()
  );
  return [...names].sort();
}
