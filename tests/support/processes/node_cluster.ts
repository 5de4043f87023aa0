/** Runs the nodes of a cluster as separate processes, so that a test can kill or pause them. */
import { systemFiles } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { planCluster } from "../../../server/local_cluster/cluster_plan.ts";
import { NodeProcess } from "./node_process.ts";
import type { ProgramOptions } from "./takhin.ts";

/** Starts three nodes and waits until they are ready. The caller must kill all of `nodes`, even if this throws. */
export async function launchThreeNodes(
  common: Record<string, string>,
  nodes: Map<number, NodeProcess>,
  options: ProgramOptions = {},
): Promise<void> {
  const plan = planCluster(common, 3, { files: systemFiles, random: systemRandom });
  using _ports = plan.reserved;
  for (const { id, configs: settings } of plan.nodes) {
    nodes.set(
      id,
      NodeProcess.launch({ ...options, dataDirectory: settings["log.dirs"], settings }),
    );
  }
  await Promise.all(nodes.values().map((node) => node.logged("takhin is ready")));
}
