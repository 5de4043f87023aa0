/** One node under systemd, from its installation to a restore, with the commands of the guides. */
import { assertEquals, assertNotEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import type { Check } from "../compat/report.ts";
import { blocksUnder } from "../support/guides/code_blocks.ts";
import type { Guest } from "./guest.ts";
import { DEPLOY, KCAT, numbers, Operator } from "./operator.ts";

const BACKUP = "docs/operate/backup-and-restore.md";
const SECURITY = "docs/security/secure-a-cluster.md";
const RECORDS = 1000;

async function assertIntact(operator: Operator): Promise<void> {
  await operator.waitUntilActive();
  await operator.assertHealthy();
  assertEquals(await operator.consume("events"), numbers(RECORDS));
  await operator.assertOwnsData();
}

async function install(operator: Operator): Promise<void> {
  await operator.createAccount();
  for (const step of ["1. Mount a data disk", "2. Install", "3. Start"]) {
    await operator.follow(DEPLOY, step);
  }
  await operator.waitForLog("creating a new cluster");
  await operator.shell(`seq ${RECORDS} | ${KCAT} -P -t events -z zstd`);
  await assertIntact(operator);
  assertEquals(
    await operator.guest.shell("findmnt -no SOURCE -T /var/lib/takhin/events-0"),
    "/dev/vdb\n",
  );
  // The console runs in a child process, which the unit's sandbox must allow.
  await operator.guest.waitFor("curl -fsS http://127.0.0.1:8080/api/v1/topics | grep events");
}

/** Corrupts the first of two new batches, and repairs it with `commands`. */
async function repair(operator: Operator, commands: string): Promise<void> {
  await operator.guest.shell(`
    for value in damaged intact; do echo $value | ${KCAT} -P -t orders; done
    systemctl stop takhin
    sed -i s/damaged/DAMAGED/ /var/lib/takhin/orders-0/*.log`);
  assertStringIncludes(await operator.shell(commands), "Saved corrupt data");
  await operator.assertOwnsData();
  await operator.shell("sudo systemctl start takhin");
}

async function repairAsBothUsers(operator: Operator): Promise<void> {
  const [block] = blocksUnder("docs/operate/troubleshooting.md", "Corrupt log");
  // The first command exits with 1, because it finds corruption.
  await repair(operator, `! ${block}`);
  await repair(operator, "sudo takhin log repair /var/lib/takhin --apply");
  assertEquals(await operator.consume("orders"), "intact\nintact\n");
}

async function rebootWithLateDisk(operator: Operator): Promise<void> {
  const { guest } = operator;
  await guest.shell("xfs_io -c 'label -s absent' /var/lib/takhin");
  await operator.reboot();
  // systemd's default timeout for a device is 90 seconds.
  await guest.waitFor("[ $(cut -d . -f 1 /proc/uptime) -gt 150 ]");
  assertEquals(await guest.shell("ls -A /var/lib/takhin"), "");
  await guest.shell("xfs_admin -L takhin /dev/vdb");
  await assertIntact(operator);
}

async function startWithoutDisk(operator: Operator): Promise<void> {
  const { guest } = operator;
  await guest.shell(`
    systemctl stop takhin
    umount /var/lib/takhin
    sed -i /takhin/d /etc/fstab
    systemctl daemon-reload`);
  assertNotEquals((await guest.attempt("systemctl start takhin")).code, 0);
  await operator.waitForLog("is empty, but this node has stored data before");
  await guest.shell(
    "systemctl is-failed takhin; mount /dev/vdb /var/lib/takhin; systemctl start takhin",
  );
  await assertIntact(operator);
}

async function restoreToNewDisk(operator: Operator): Promise<void> {
  await operator.guest.shell(`
    systemctl stop takhin
    umount /var/lib/takhin
    mkfs.ext4 -qF /dev/vdb
    mount /dev/vdb /var/lib/takhin`);
  await operator.follow(BACKUP, "Restore a snapshot");
  await assertIntact(operator);
}

async function secure(operator: Operator): Promise<void> {
  await operator.follow(SECURITY, "1. Create certificates");
  const [prepare, properties, restart] = blocksUnder(DEPLOY, "TLS and the audit log");
  await operator.shell(prepare);
  await operator.configure(properties);
  await operator.shell(restart);
  await operator.follow(SECURITY, "3. Create a user and ACLs");
  assertStringIncludes(await operator.follow(SECURITY, "4. Verify"), "hello\n");
  // The guest resolves localhost to both loopback addresses, and kcat reports one that is not bound.
  const output = await operator.shell(`
    sudo systemctl reload takhin
    for family in v4 any; do
      kcat -b localhost:9092 -m 60 -C -e -q -t orders -X broker.address.family=$family \\
        -X security.protocol=SASL_SSL -X ssl.ca.location=ca.crt -X sasl.mechanism=SCRAM-SHA-512 \\
        -X sasl.username=alice -X sasl.password=alice-password 2>&1
    done`);
  assertEquals(output, "hello\nhello\n");
  await operator.waitForLog("finished reloading credentials");
  await operator.shell(`sudo grep 'payroll.*"change"' /var/log/takhin/audit.log`);
}

export function server(guest: Guest): Record<string, Check> {
  const operator = new Operator(guest);
  return {
    "the service installs on a data disk, and serves kcat and the console": () => install(operator),
    "the service's user takes and verifies a snapshot": async () => {
      await operator.follow(BACKUP, "Create a snapshot");
      assertStringIncludes(await operator.follow(BACKUP, "Verify a snapshot"), "is valid");
    },
    "the node restarts after kill -9": async () => {
      await guest.shell("kill -9 $(systemctl show --value -p MainPID takhin)");
      await guest.waitFor("[ $(systemctl show --value -p NRestarts takhin) = 1 ]");
      await assertIntact(operator);
    },
    "a reboot stops the node gracefully, and starts it": async () => {
      await operator.reboot();
      await assertIntact(operator);
      await guest.shell(
        "journalctl --boot=-1 --identifier takhin --quiet --grep message...stopped",
      );
    },
    "the service waits for a disk that is missing at boot": () => rebootWithLateDisk(operator),
    "the node does not start without a disk that is not in fstab": () => startWithoutDisk(operator),
    "the service's user and root can repair a log": () => repairAsBothUsers(operator),
    "the snapshot is restored to a new disk": () => restoreToNewDisk(operator),
    "the node uses a second log directory": async () => {
      await operator.configure("log.dirs=/var/lib/takhin,/disk2/takhin");
      await operator.follow(DEPLOY, "Other directories");
      await guest.shell(`echo 1 | ${KCAT} -P -t second; test -d /disk2/takhin/second-0`);
    },
    "the node starts without its second disk, and reports that": async () => {
      await guest.shell("systemctl stop takhin; mv /disk2/takhin /absent; systemctl start takhin");
      assertEquals(await operator.consume("events"), numbers(RECORDS));
      await guest.waitFor("curl -sS http://127.0.0.1:8080/health | jq .problems | grep disk2");
      await guest.shell("mv -T /absent /disk2/takhin; systemctl restart takhin");
      assertEquals(await operator.consume("second"), "1\n");
    },
    "TLS, ACLs and the audit log work": () => secure(operator),
  };
}
