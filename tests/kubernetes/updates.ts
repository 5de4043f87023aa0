/** Installs the previous release, and updates it: to this release, to a bad config and back, and to a new certificate. */
import { assertEquals, assertRejects, assertStringIncludes } from "../../lib/testing/assert.ts";
import { shellWord } from "../../lib/text/printable.ts";
import type { Check } from "../compat/report.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { NODE_IP } from "./control_plane.ts";
import { createLeakingPlugin } from "./leaking_connector.ts";
import { ZONE } from "./node.ts";
import { CA_FILE, kcat, TOPIC } from "./producer.ts";
import { POD_DOMAIN, USERS } from "./secrets.ts";
import { clusterIdOf, curl, PODS, runClient, type Site, values } from "./site.ts";
import { CHART } from "./tools.ts";

const FIRST_NODE_PORT = 30010;

async function install(site: Site): Promise<void> {
  const { operator, guest, producer, certificates } = site;
  const files = certificates.issue("first");
  for (const [name, text] of Object.entries(files)) await operator.write(name, text);
  await guest.shell(`printf %s ${shellWord(files["ca.crt"])} >${CA_FILE}`);
  await operator.follow("Install", "create namespace");
  await operator.shell(
    "kubectl label namespace streaming pod-security.kubernetes.io/enforce=restricted",
  );
  await operator.follow("TLS and users", "create secret");
  await operator.patchSecret("takhin-users", USERS);
  await createLeakingPlugin(site);
  await operator.useChartOf(site.previousSource);
  await operator.apply(values("previous"));
  await runClient(site, `${curl("/api/v1/topics")} --json '{ "name": "${TOPIC}" }'`);
  await operator.shell(`kubectl exec takhin-0 -- takhin acl add app read,write --topic ${TOPIC}`);
  await producer.start();
}

/** Returns a script for the guest that kills a pod's node, as a crash would. */
function killNode(pod: string): string {
  return `for environ in $(grep -lzx POD_NAME=${pod} /proc/[0-9]*/environ); do
    pid=\${environ//[!0-9]}
    ! grep -qP '^NSpid:.*\\t1$' /proc/$pid/status || kill -KILL $pid
  done`;
}

/** Pod 0 crashes while the update is halted. */
async function rollBackBadConfig({ operator, guest, producer }: Site): Promise<void> {
  const key = "log.retention.hour";
  await operator.applyWithoutWaiting({ ...values(), config: { [key]: 72 } });
  await operator.waitFor(`kubectl logs takhin-2 | grep -F ${key}`);
  await producer.waitForProgress();
  await operator.assertRestarts(["takhin-0"], async () => {
    await guest.shell(killNode("takhin-0"));
    await operator.waitUntil(async () => {
      const { isReady, lastExitCode } = (await operator.pod("takhin-0"))!;
      return isReady && lastExitCode !== undefined;
    }, "takhin-0 to restart with its own configuration");
  });
  await producer.waitForProgress();
  await operator.assertRestarts([], () => operator.follow("Rolling updates", "rollback"));
}

async function upgrade(site: Site): Promise<void> {
  const { operator } = site;
  const clusterId = await clusterIdOf(site);
  await operator.assertRestarts(PODS, async () => {
    assertEquals(await operator.countMostUnready(() => operator.apply(values())), 1);
  });
  assertEquals(await clusterIdOf(site), clusterId);
  assertStringIncludes(await runClient(site, curl("/api/v1/brokers")), ZONE);
  // The next revision drops the ConfigMap of the previous chart.
  await operator.assertRestarts([], () => operator.apply(values()));
  await assertRejects(() => operator.shell("kubectl get configmap takhin"), Error, "NotFound");
}

async function connectFromOutside({ guest }: Site): Promise<void> {
  const addresses = PODS.map((_, id) => `${NODE_IP}:${FIRST_NODE_PORT + id}`);
  const client = kcat("app", addresses[0]);
  const { brokers } = JSON.parse(await guest.shell(`${client} -LJ`));
  assertEquals(brokers.map(({ name }: { name: string }) => name).sort(), addresses);
  assertStringIncludes(
    await guest.shell(`${client} -C -t ${TOPIC} -eq -f '%s\\n' | cut -c 1-2`),
    "0 ",
  );
  await assertRejects(() => guest.shell(`kcat -b ${addresses[0]} -L`), Error, "Failed to acquire");
}

async function renewCertificate({ operator, guest, certificates }: Site): Promise<void> {
  await operator.assertRestarts([], async () => {
    await operator.patchSecret("takhin-tls", certificates.issue("renewed"));
    const connect = `openssl s_client -connect takhin-0.${POD_DOMAIN}:9092 </dev/null`;
    await guest.waitFor(`grep 'subject=CN *= *renewed' <(${connect})`);
  });
}

async function rejectChanges({ operator }: Site): Promise<void> {
  const cases: [change: object, message: string][] = [
    [{ fullnameOverride: "kafka" }, "set fullnameOverride=takhin"],
    [{ controllers: 1 }, "cannot change controllers"],
    [{ clusterId: "q1Sh-9_ISia_zwGINzRvyQ" }, "cannot change clusterId"],
    [{ auth: {}, external: {} }, "cannot change securityProtocol"],
    [{ storage: { size: "50Gi" } }, "Enlarge the volumes"],
  ];
  for (const [change, message] of cases) {
    const apply = () => operator.applyWithoutWaiting({ ...values(), ...change });
    await assertRejects(apply, Error, message);
  }
}

/** Dry runs in another namespace, in which Helm can look up objects. */
async function chooseClusterIds({ operator, previousSource }: Site): Promise<void> {
  const renderedId = async (command: string, chart = CHART) => {
    const manifests = await operator.shell(
      `helm ${command} takhin ${chart} -n other -f values.yaml`,
    );
    const ids = new Set(manifests.match(/(?<=cluster\.?id\\?"?: \\?")[\w-]{22}/gi));
    assertEquals(ids.size, 1, "the number of different cluster IDs");
    return [...ids][0];
  };
  const install = "install --create-namespace --dry-run=server";
  const derived = await renderedId("template", `${previousSource}/deploy/helm/takhin`);
  const ids = [derived, await renderedId(install), await renderedId(install)];
  assertEquals(new Set(ids).size, 3);
  // The previous chart leaves only its volumes when it is uninstalled.
  const claim = {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "data-takhin-2", namespace: "other" },
    spec: {
      storageClassName: "none",
      accessModes: ["ReadWriteOnce"],
      resources: { requests: { storage: "1Gi" } },
    },
  };
  await operator.shell(`kubectl create namespace other
    kubectl create --filename - <<<${shellWord(JSON.stringify(claim))}`);
  assertEquals(await renderedId(install), derived);
}

export function updates(site: Site): Record<string, Check> {
  return {
    "the previous release installs with TLS, SASL, racks and external access": () => install(site),
    "an upgrade with a bad config spares the previous chart's pods, and rolls back": async () => {
      await site.operator.useChartOf(PROJECT);
      await rollBackBadConfig(site);
    },
    "the upgrade replaces one pod at a time, and keeps the cluster ID": () => upgrade(site),
    "a bad config stops one pod, and rolls back": () => rollBackBadConfig(site),
    "a client connects through the node ports": () => connectFromOutside(site),
    "a renewed certificate needs no restart": () => renewCertificate(site),
    "an upgrade rejects changes that cannot be rolled out": () => rejectChanges(site),
    "a new installation gets a new cluster ID, unless it finds volumes": () =>
      chooseClusterIds(site),
  };
}
