/**
 * `five_nodes`: the faults of `tests/cluster/` on five real processes, where two voters may fail
 * and not every broker has a replica. The full size injects every fault once; the small size
 * injects one, which rotates with the commit.
 */
import { type FaultName, runFaultHistory } from "../../cluster/history.ts";
import { whyNetworkUnavailable } from "../../cluster/network.ts";
import { NETWORK_FAULTS } from "../../cluster/network_faults.ts";
import { NODE_FAULTS } from "../../cluster/node_faults.ts";
import { runInOwnNetwork } from "../../cluster/own_network.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import type { Report } from "../report.ts";

const CLUSTER = { nodes: 5, seed: 1 };

const SMALL_FAULT_COUNT = 1;

const NETWORK_CHECK = "no acknowledged record is lost in network partitions or on a full disk";

export async function fiveNodes(report: Report): Promise<void> {
  const skipReason = await whyNetworkUnavailable();
  if (skipReason !== null) report.skip(NETWORK_CHECK, skipReason);
  const available = Object.keys(
    skipReason === null ? { ...NODE_FAULTS, ...NETWORK_FAULTS } : NODE_FAULTS,
  ) as FaultName[];
  const faults = report.sample(available, SMALL_FAULT_COUNT);

  const processFaults = faults.filter((fault) => fault in NODE_FAULTS);
  if (processFaults.length > 0) {
    await report.check("no acknowledged record is lost if nodes fail", async () => {
      await using directory = await TemporaryDirectory.create();
      await runFaultHistory({ ...CLUSTER, directory: directory.path, faults: processFaults });
    });
  }
  const networkFaults = faults.filter((fault) => fault in NETWORK_FAULTS);
  if (networkFaults.length > 0) {
    await report.check(NETWORK_CHECK, () => runInOwnNetwork({ ...CLUSTER, faults: networkFaults }));
  }
}
