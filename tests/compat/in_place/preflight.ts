/** Checks that `cluster preflight` blocks the migrations that cannot work. */
import { freePort, HOST } from "../../support/processes/ports.ts";
import type { ProgramResult } from "../../support/processes/run.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { installKafkaRelease } from "../install/mod.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";
import { ZOOKEEPER_RELEASE, ZooKeeperSite } from "../zookeeper_mode.ts";
import type { MixedCluster } from "./cluster.ts";

const PLUGIN_KEY = "create.topic.policy.class.name";

function requireBlocked({ code, stdout, stderr }: ProgramResult, reason: string): void {
  requireTrue(
    code === 1 && stdout.includes(reason),
    `expected a blocker about ${reason}, but got exit code ${code}: ${stdout}${stderr}`,
  );
}

export async function requirePluginBlocked(cluster: MixedCluster): Promise<void> {
  const config = `${cluster.directory}/plugin.properties`;
  const original = await Deno.readTextFile(cluster.brokers[0].config);
  await Deno.writeTextFile(config, `${original}\n${PLUGIN_KEY}=org.example.TopicPolicy\n`);
  requireBlocked(await cluster.tryCommand("cluster", "preflight", "--config", config), PLUGIN_KEY);
}

export async function requireZooKeeperBlocked(report: Report): Promise<void> {
  await installKafkaRelease(ZOOKEEPER_RELEASE, (line) => report.note(line));
  const directory = await emptyDirectory(dataDirectory("in_place/zookeeper"));
  const site = new ZooKeeperSite(directory);
  const address = `${HOST}:${freePort()}`;
  await using _zooKeeper = await site.startZooKeeper();
  await using _broker = await site.startBroker(1, address, {});
  const options = ["--config", `${directory}/broker-1.properties`, "--bootstrap-server", address];
  requireBlocked(await runProgram(["cluster", "preflight", ...options]), "ZooKeeper");
}
