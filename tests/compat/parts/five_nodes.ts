/**
 * `five_nodes`: the faults of `tests/cluster/` on five real processes, where two voters may fail
 * and not every broker has a replica. The full size injects every fault once; the small size
 * injects two, which rotate with the commit.
 */
import { hurtCluster, type HurtName } from "../../cluster/history.ts";
import { networkRefusal } from "../../cluster/network.ts";
import { CUTS } from "../../cluster/network_faults.ts";
import { HURTS } from "../../cluster/node_faults.ts";
import { runInOwnNetwork } from "../../cluster/own_network.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";
import type { Report } from "../report.ts";

const CLUSTER = { nodes: 5, seed: 1 };

const SMALL_FAULT_COUNT = 2;

const NETWORK_CHECK = "no acknowledged record is lost in network partitions or on a full disk";

export async function fiveNodes(report: Report): Promise<void> {
  const skipReason = await networkRefusal();
  if (skipReason !== null) report.skip(NETWORK_CHECK, skipReason);
  const available = Object.keys(skipReason === null ? { ...HURTS, ...CUTS } : HURTS) as HurtName[];
  const faults = report.some(available, SMALL_FAULT_COUNT);

  const processFaults = faults.filter((fault) => fault in HURTS);
  if (processFaults.length > 0) {
    await report.check("no acknowledged record is lost if nodes fail", async () => {
      await using directory = await TemporaryFolder.make();
      await hurtCluster({ ...CLUSTER, folder: directory.path, hurts: processFaults });
    });
  }
  const networkFaults = faults.filter((fault) => fault in CUTS);
  if (networkFaults.length > 0) {
    await report.check(NETWORK_CHECK, () => runInOwnNetwork({ ...CLUSTER, hurts: networkFaults }));
  }
}
