/** The template unit on one machine. `tests/system/replication/many_cores_test.ts` covers three. */
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Check } from "../compat/report.ts";
import { blocksUnder } from "../support/guides/code_blocks.ts";
import type { Guest } from "./guest.ts";
import { DEPLOY, KCAT, numbers, Operator } from "./operator.ts";

const RECIPE = "docs/operate/many-cores.md";
const RECORDS = 100;

const [, CLUSTER] = blocksUnder("docs/operate/cluster.md", "On three machines");
const [SHARED_KEYS, COPY_FILES] = blocksUnder(RECIPE, "2. Configure the brokers");

async function install(operator: Operator): Promise<void> {
  await operator.createAccount();
  await operator.follow(DEPLOY, "2. Install");
  await operator.guest.shell("echo '127.0.0.1 kafka-1.example.org' >>/etc/hosts");
  await operator.configure(CLUSTER.replace(/,2@.*/, ""));
  await operator.follow(DEPLOY, "3. Start");
  await operator.follow(RECIPE, "1. Install the template");
  await operator.configure(SHARED_KEYS);
  await operator.shell(COPY_FILES);
  await operator.guest.shell("systemd-analyze verify takhin@11.service");
}

export function instances(guest: Guest): Record<string, Check> {
  const operator = new Operator(guest);
  const assertRecords = async () =>
    assertEquals(await operator.consume("events"), numbers(RECORDS));
  return {
    "the template is installed": () => install(operator),
    "two instances join the cluster": async () => {
      await operator.follow(RECIPE, "3. Start the brokers");
      await operator.shell("takhin topic create events --replication-factor 2");
      await guest.shell(`seq ${RECORDS} | ${KCAT} -P -t events -X enable.idempotence=true`);
      const status = await operator.follow(RECIPE, "4. Rebalance");
      assertEquals(status.match(/kafka-1 +up\b/g)?.length, 3, status);
      assertEquals(await guest.shell("stat -c %U:%a /var/lib/takhin-brokers/11"), "takhin:700\n");
      await guest.shell("curl -fsS http://127.0.0.1:{8080,8211,8212}/health/ready --fail-early");
    },
    "they survive a rolling restart and a reboot": async () => {
      await operator.follow(RECIPE, "Restart and upgrade");
      await operator.reboot();
      for (const unit of ["takhin", "takhin@11", "takhin@12"]) await operator.waitUntilActive(unit);
      await operator.shell("takhin cluster wait --timeout 600");
      await assertRecords();
    },
    "an instance is removed": async () => {
      await operator.follow(RECIPE, "Remove a broker");
      await assertRecords();
    },
    "an instance does not start without its data": async () => {
      const code = await guest.shell(`
        rm -r /var/lib/takhin-brokers/12
        systemctl start takhin@12 || systemctl show --value -p ExecMainStatus takhin@12`);
      assertEquals(code.trim(), "78");
    },
  };
}
