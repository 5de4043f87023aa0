import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { Machine, NODE_IDS } from "../../sim/core/machine.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const MIN_ISR = "min.insync.replicas";

Deno.test("ELR: records acknowledged after the minimum ISR was lowered to 1 survive", () =>
  ScriptedCluster.run({}, async (cluster) => {
    // With a broker-only node, both replicas can be down while the quorum is available.
    const { sim, network } = cluster;
    const broker = new Machine(sim, network, 4, NODE_IDS, undefined, { roles: "broker" });
    try {
      await broker.start();
      await cluster.createTopic("t", [1, 4], { [MIN_ISR]: "2" });
      await cluster.produce("t", ["a"]);
      await broker.stop();
      await cluster.stop(1);

      const configs = [{ name: MIN_ISR, value: "1", configOperation: 0 }];
      const { responses } = await cluster.request(IncrementalAlterConfigs, 1, {
        resources: [{ resourceType: 2, resourceName: "t", configs }],
      });
      assertEquals(errorName(responses[0].errorCode), "NONE");
      await cluster.start(1);
      await cluster.produce("t", ["b"]);

      await cluster.stop(1);
      await broker.start();
      await cluster.start(1);
      await cluster.until(
        "both are in the ISR",
        () => cluster.replicaOn(1, "t")?.isrSize === 2,
      );
      assertEquals(cluster.valuesOn(1, "t"), ["a", "b"]);
    } finally {
      broker.crash("killed");
    }
  }));
