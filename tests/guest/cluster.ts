/** The cluster guide's three machines, as copies of the unit in separate network namespaces. */
import { assertEquals, assertGreater } from "../../lib/testing/assert.ts";
import type { Check } from "../compat/report.ts";
import { blocksUnder } from "../support/guides/code_blocks.ts";
import { forMachine } from "../support/guides/security_guide.ts";
import type { Guest } from "./guest.ts";
import { DEPLOY, numbers, Operator } from "./operator.ts";

const IDS = [1, 2, 3];
const START_INTERVAL_S = 120;
const RECORDS = 100;
const KCAT = "kcat -b kafka-1.example.org:9092 -m 120 -t events";

const [GENERATE_ID, CONFIGURATION, START, VERIFY] = blocksUnder(
  "docs/operate/cluster.md",
  "On three machines",
);

/** Only the paths and the network namespace differ from the installed unit. */
const addMachine = (id: number): string => `
  ip netns add node${id}
  ip link add veth${id} master nodes up type veth peer name eth0 netns node${id}
  ip -n node${id} address add 10.9.0.${id}/24 dev eth0
  ip -n node${id} link set eth0 up
  ip -n node${id} link set lo up
  echo '10.9.0.${id} kafka-${id}.example.org' >>/etc/hosts
  cp -p /etc/takhin/server.properties /etc/takhin/node${id}.properties
  sed -E 's|server.properties|node${id}.properties|; s#^StateDirectory=|%S/#&node${id}/#
    /^User=/a NetworkNamespacePath=/run/netns/node${id}' \\
    /etc/systemd/system/takhin.service >/etc/systemd/system/node${id}.service`;

async function install(operator: Operator): Promise<void> {
  await operator.createAccount();
  await operator.follow(DEPLOY, "2. Install");
  await operator.guest.shell(`
    ip link add nodes up type bridge
    ip address add 10.9.0.254/24 dev nodes
    ${IDS.map(addMachine).join("")}
    takhin version`);
  const clusterId = (await operator.shell(GENERATE_ID)).trim();
  for (const id of IDS) {
    const lines = forMachine(CONFIGURATION, id).replace(/(?<=^cluster\.id=).*/m, clusterId)
      .replace("/var/lib/", `/var/lib/node${id}/`);
    await operator.configure(lines, `/etc/takhin/node${id}.properties`);
  }
}

async function startApart(operator: Operator): Promise<string> {
  const { guest } = operator;
  const starts = IDS.map((id) => START.replace("takhin", `node${id}`));
  await operator.shell(starts.join(`sleep ${START_INTERVAL_S}\n`));
  for (const id of IDS) await operator.waitUntilActive(`node${id}`);
  const restarts = Number(await guest.shell("systemctl show --value -p NRestarts node1"));
  assertGreater(
    restarts,
    0,
    "the first node never timed out, so the restart policy was not tested",
  );
  await guest.shell("ip netns exec node1 takhin cluster wait --timeout 600");
  const status = await guest.shell(`ip netns exec node1 ${VERIFY}`);
  assertEquals(status.match(/\bup\b/g)?.length, IDS.length, status);
  return `restarts of the first node: ${restarts}`;
}

export function cluster(guest: Guest): Record<string, Check> {
  const operator = new Operator(guest);
  return {
    "three machines are installed": () => install(operator),
    "nodes that start two minutes apart form a cluster": () => startApart(operator),
    "they also do after all of them were killed, and keep their records": async () => {
      await guest.shell(`
        seq ${RECORDS} | ${KCAT} -P -X enable.idempotence=true
        systemctl kill --kill-whom=main --signal=KILL node{1,2,3}
        systemctl stop node{1,2,3}`);
      const detail = await startApart(operator);
      assertEquals(await guest.shell(`${KCAT} -C -e -q`), numbers(RECORDS));
      return detail;
    },
  };
}
