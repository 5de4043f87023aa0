/**
 * Runs a command, such as another client's test suite or a Kafka tool, against a new three-node
 * cluster.
 *
 * `deno run -A tests/compat/with_cluster.ts [KEY=VALUE]... -- COMMAND [ARGUMENT]...`
 *
 * - KEY=VALUE sets a config on all nodes, such as `broker.rack=rack{id}`.
 * - `CLUSTER_NODES=5` sets the number of nodes, and `CLUSTER_AGAINST=kafka` starts Apache Kafka
 *   instead.
 * - The command gets the addresses in `BOOTSTRAP_SERVERS`.
 * - It can stop and start nodes with `curl -f -X POST $CLUSTER_CONTROL/stop/2` and `/start/2`.
 *
 * Run franz-go's tests with `sh -c 'KGO_SEEDS=$BOOTSTRAP_SERVERS KGO_TEST_RF=3 go test ./pkg/kgo'`,
 * and librdkafka's with `metadata.broker.list=$BOOTSTRAP_SERVERS` in `test.conf`. These rely on
 * Kafka's default `group.initial.rebalance.delay.ms=3000`.
 */
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { planCluster } from "../../server/local_cluster/cluster_plan.ts";
import { type ClusterNode, startNode } from "../cluster/node.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";

const separator = Deno.args.indexOf("--");
const [program, ...args] = Deno.args.slice(separator + 1);
if (separator < 0 || program === undefined) {
  console.error("usage: with_cluster.ts [KEY=VALUE]... -- COMMAND [ARGUMENT]...");
  Deno.exit(2);
}
const settings = Deno.args.slice(0, separator).map((each) => {
  const [key, ...value] = each.split("=");
  return [key, value.join("=")];
});

await using directory = await TemporaryDirectory.create();
const common = {
  "listeners": "PLAINTEXT://127.0.0.1:0",
  "log.dirs": directory.path,
  ...Object.fromEntries(settings),
};
const count = Number(Deno.env.get("CLUSTER_NODES") ?? 3);
const plan = planCluster(common, count, { files: systemFiles, random: systemRandom });
const running = new Map<string, ClusterNode>();

async function start(id: string): Promise<void> {
  if (running.has(id)) return;
  const { configs } = plan.nodes[Number(id) - 1];
  const nodeConfigs = Object.entries(configs).map((
    [key, value],
  ) => [key, value.replaceAll("{id}", id)]);
  running.set(id, await startNode(Object.fromEntries(nodeConfigs)));
}

async function stop(id: string): Promise<void> {
  const node = running.get(id);
  running.delete(id);
  await node?.stop();
}

const control = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async ({ url }) => {
  const [, action, id] = new URL(url).pathname.split("/");
  const change = { start, stop }[action];
  if (change === undefined || plan.nodes[Number(id) - 1] === undefined) {
    return new Response("not found; use /start/ID or /stop/ID\n", { status: 404 });
  }
  await change(id);
  return new Response();
});

try {
  await Promise.all(plan.nodes.map(({ id }) => start(String(id))));
  const env = {
    BOOTSTRAP_SERVERS: plan.bootstrapServers,
    CLUSTER_CONTROL: `http://127.0.0.1:${control.addr.port}`,
  };
  const { code } = await new Deno.Command(program, { args, env }).spawn().status;
  Deno.exitCode = code;
} finally {
  await Promise.all([...running.values()].map((node) => node.kill()));
  await control.shutdown();
  plan.reserved[Symbol.dispose]();
}
