/** The guide's procedures for a running cluster: scaling, volumes, repair, reinstallation, backup and restore. */
import {
  assert,
  assertEquals,
  assertNotEquals,
  assertRejects,
  assertStringIncludes,
} from "../../lib/testing/assert.ts";
import { shellWord } from "../../lib/text/printable.ts";
import type { Check } from "../compat/report.ts";
import { runLeakingConnector } from "./leaking_connector.ts";
import { guide } from "./operator.ts";
import { kcat, TOPIC } from "./producer.ts";
import { clusterIdOf, curl, PODS, runClient, type Site, values, waitForDns } from "./site.ts";

const REPLICATION_FACTOR = 3;

const HOLD = "Hold a pod";
const SCALE = "Add or remove brokers";
const BACKUP = "Back up and restore";

/** The values after the volumes have been enlarged. */
const enlarged = () => ({ ...values(), storage: { size: "50Gi" } });

interface Partition {
  readonly partition: number;
  readonly leader: number;
  readonly isrs: readonly { id: number }[];
}

async function partitionsOf(site: Site, topic: string): Promise<Partition[]> {
  return JSON.parse(await runClient(site, `${kcat("admin")} -LJ -t ${topic}`)).topics[0].partitions;
}

/** Asserts that every partition has a full ISR, and that exactly these brokers have replicas. */
async function assertInSync(site: Site, brokers: readonly number[]): Promise<void> {
  const isrs = (await partitionsOf(site, TOPIC)).map(({ isrs }) => isrs.map(({ id }) => id));
  assertEquals(isrs.filter((isr) => isr.length !== REPLICATION_FACTOR), []);
  assertEquals([...new Set(isrs.flat())].sort(), brokers);
}

/** Runs a script that uses the guide's function `hold`. */
function withHold({ operator }: Site, script: string): Promise<string> {
  const [definition] = /^hold\(\)[^]*?^}/m.exec(guide(HOLD, "hold()"))!;
  return operator.shell(`${definition}\n${script}`);
}

function waitUntilHeld({ operator }: Site, pod: string): Promise<void> {
  return operator.waitFor(`kubectl logs ${pod} | grep 'this pod is held'`);
}

async function addBroker(site: Site): Promise<void> {
  await site.operator.apply({ ...values(), replicas: 4 });
  await site.operator.follow(SCALE, "rebalance");
  await assertInSync(site, [0, 1, 2, 3]);
}

async function removeBroker(site: Site): Promise<void> {
  const { operator } = site;
  const stopWhenDrained = async () => {
    await operator.waitFor("grep -i 'stop node 3' decommission.log");
    await operator.apply(values());
  };
  await Promise.all([
    operator.shell(`{ ${guide(SCALE, "decommission")} } 2>&1 | tee decommission.log`),
    stopWhenDrained(),
  ]);
  await assertInSync(site, [0, 1, 2]);
}

async function enlargeVolumes({ operator }: Site): Promise<void> {
  await operator.follow("Enlarge the volumes", "kubectl patch");
  await operator.apply(enlarged());
  const sizes = "{.items[*].spec.resources.requests.storage}";
  assertEquals(await operator.shell(`kubectl get pvc -o jsonpath='${sizes}'`), "50Gi 50Gi 50Gi");
}

async function assertEvictionIsRefused({ operator }: Site, name: string): Promise<void> {
  const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
  const path = `/api/v1/namespaces/streaming/pods/${name}/eviction`;
  const evict = `kubectl create --raw ${path} -f - <<<${shellWord(JSON.stringify(eviction))}`;
  await assertRejects(() => operator.shell(evict), Error, "disruption budget");
}

/** The topic has one replica, because a replicated partition is repaired automatically. */
async function repairLog(site: Site): Promise<void> {
  const { operator, producer } = site;
  const configs = { "min.insync.replicas": "1" };
  const topic = JSON.stringify({ name: "ledger", partitions: 3, replicationFactor: 1, configs });
  await runClient(site, `${curl("/api/v1/topics")} --json ${shellWord(topic)}`);
  const { partition } = (await partitionsOf(site, "ledger")).find(({ leader }) => leader === 1)!;
  const client = `${kcat("admin")} -t ledger -p ${partition}`;
  await runClient(site, `for value in first second third; do echo $value | ${client} -P; done`);

  await operator.follow(HOLD, "hold()");
  await waitUntilHeld(site, "takhin-1");
  await producer.waitForProgress();
  await assertEvictionIsRefused(site, "takhin-2");
  const segment = `/var/lib/takhin/data/log/ledger-${partition}/00000000000000000000.log`;
  await operator.shell(`kubectl exec takhin-1 -- sed -i s/second/broken/ ${segment}`);
  const repair = guide(HOLD, "log repair").replace("ledger-0", `ledger-${partition}`);
  assertStringIncludes(await operator.shell(repair), `ledger-${partition}`);
  await withHold(site, guide(HOLD, 'hold ""'));

  assertEquals(await runClient(site, `${client} -C -eq`), "first\nthird\n");
  await runClient(site, `${curl("/api/v1/topics/ledger")} -X DELETE`);
}

async function replaceVolume(site: Site): Promise<void> {
  const volume = () =>
    site.operator.shell("kubectl get pvc data-takhin-1 -o jsonpath={.spec.volumeName}");
  const lost = await volume();
  await site.operator.follow("Replace a lost volume", "delete pvc");
  assertNotEquals(await volume(), lost);
  await assertInSync(site, [0, 1, 2]);
}

async function reinstall(site: Site): Promise<void> {
  const { operator } = site;
  const clusterId = await clusterIdOf(site);
  await operator.follow("Change a cluster", "helm uninstall");
  assertEquals(await operator.pods(), []);
  const another = { ...enlarged(), clusterId: "q1Sh-9_ISia_zwGINzRvyQ" };
  await assertRejects(() => operator.apply(another), Error, "the existing volumes need clusterId");
  await operator.apply(enlarged());
  assertEquals(await clusterIdOf(site), clusterId);
}

async function assertRecords(site: Site, count: number): Promise<void> {
  assert(count > 0);
  await waitForDns(site);
  assertEquals(await site.producer.consume(), Array.from({ length: count }, (_, index) => index));
}

/** The new installation has the name and namespace of the old one. */
async function restore(site: Site): Promise<void> {
  const { operator } = site;
  const clusterId = await clusterIdOf(site);
  await operator.follow("Change a cluster", "helm uninstall");
  await operator.shell("kubectl delete pvc --all");
  await withHold(site, `hold ${PODS.join(",")}`);
  await operator.applyWithoutWaiting(values());
  for (const pod of PODS) await waitUntilHeld(site, pod);
  await withHold(site, guide(BACKUP, "snapshot restore"));
  await operator.follow(SCALE, "rebalance");
  assertNotEquals(await clusterIdOf(site), clusterId);
  await assertInSync(site, [0, 1, 2]);
}

/** These run while the producer does. */
export function changes(site: Site): Record<string, Check> {
  const restarting = (pods: string[], action: (site: Site) => Promise<void>) => () =>
    site.operator.assertRestarts(pods, () => action(site));
  return {
    "a leaking connector fails, and no broker restarts": restarting([], runLeakingConnector),
    "a fourth broker joins, and gets replicas": restarting([], addBroker),
    "the fourth broker is decommissioned": restarting(["takhin-3"], removeBroker),
    "the claims are enlarged without a restart": restarting([], enlargeVolumes),
    "a held pod's log is repaired": restarting(["takhin-1"], repairLog),
    "a pod with a lost volume gets its data back": restarting(["takhin-1"], replaceVolume),
    "a reinstallation finds its volumes": () => reinstall(site),
  };
}

/** These stop the producer, and replace the installation. */
export function backupAndRestore(site: Site): Record<string, Check> {
  let count = 0;
  return {
    "every acknowledged record is stored once": async () => {
      count = await site.producer.finish();
      await assertRecords(site, count);
      return `${count} records`;
    },
    "a snapshot of all pods is verified": async () => {
      await site.operator.follow(BACKUP, "snapshot create");
    },
    "a new installation gets its own cluster ID, and the restored records": async () => {
      await restore(site);
      await assertRecords(site, count);
    },
    "its reinstallation finds the generated cluster ID": () => reinstall(site),
  };
}
