/** Java share consumers on three nodes, each of which is killed with its leaders and coordinators. */
import { eventually } from "../../../lib/testing/wait.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import type { Report } from "../report.ts";
import { CLIENT_CONFIGS } from "./clients.ts";
import {
  JOB_GROUP_CONFIGS,
  JOB_PARTITIONS,
  JOBS,
  PROGRESS_TIMEOUT_MS,
  ShareWorkers,
} from "./workers.ts";

const NODES = 3;

export async function shareFailover(
  directory: string,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  await using cluster = await BrokerUnderTest.start(directory, CLIENT_CONFIGS, NODES);
  const { bootstrap } = cluster;
  const tool = (name: Parameters<KafkaTools["run"]>[0], args: string) =>
    tools.mustRun(name, ["--bootstrap-server", bootstrap, ...args.split(" ")]);
  const configs = Object.entries(JOB_GROUP_CONFIGS).map(([key, value]) => `${key}=${value}`);
  await tool("kafka-configs", `--alter --group ${JOBS} --add-config ${configs}`);
  await tool("kafka-topics", `--create --topic ${JOBS} --partitions ${JOB_PARTITIONS}`);
  {
    await using workers = new ShareWorkers(directory);
    await workers.start(bootstrap);
    await report.checkInOrder({
      "failover: delivery continues after kill -9 of each node": async () => {
        for (let kill = 0; kill < NODES; kill++) {
          await workers.waitForProgress();
          await cluster.killAndStart();
        }
        await workers.waitForProgress();
      },
      "failover: no record is lost": () => workers.finish(),
      "failover: the lag reaches zero": () =>
        eventually("every partition has a lag of 0", async (observe) => {
          const output = await tool("kafka-share-groups", `--describe --group ${JOBS}`);
          observe(output);
          return output.match(/^jobs .* 0 *$/gm)?.length === JOB_PARTITIONS ? "" : undefined;
        }, PROGRESS_TIMEOUT_MS),
      "failover: no record is delivered after a successful commit": () =>
        workers.requireNoRedelivery(),
    });
  }
  await cluster.stop();
}
