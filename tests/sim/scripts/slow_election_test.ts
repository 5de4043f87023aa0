import { assert } from "../../../lib/testing/assert.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { NODE_IDS } from "../core/machine.ts";

for (const roundTripMs of [400, 900]) {
  Deno.test(`quorum: with a round trip of ${roundTripMs} ms, a failover splits the vote at most once`, async () => {
    for (let seed = 1; seed <= 4; seed++) {
      await ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
        const leaderAt = (id: number) => cluster.node(id).broker!["metadata"].raft.leaderAndEpoch;
        const { leaderId, epoch } = leaderAt(await cluster.activeController());
        const survivors = NODE_IDS.filter((id) => id !== leaderId);
        cluster.network.latencyMs = () => roundTripMs / 2;
        if (seed % 2 === 0) cluster.node(leaderId).crash("killed");
        else cluster.isolateFromPeers(leaderId);
        const isElected = (id: number) => leaderAt(id).leaderId === id;
        await cluster.until("a successor is elected", () => survivors.some(isElected));
        const elections = leaderAt(survivors[0]).epoch - epoch;
        assert(elections <= 2, `seed ${seed} needed ${elections} elections`);
      }, seed);
    }
  });
}
