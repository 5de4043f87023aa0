/**
 * `mirror-access`: follows the migration guide from three differently authorized Kafka brokers, and back. One team
 * moves while another keeps working, and Kafka's authorizer log shows whether a client was ever denied.
 */
import { assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";
import { Applications } from "./applications.ts";
import { MIGRATION_GUIDE, Operator, sourceAdminSetup } from "./operator.ts";
import { SecuredNodes } from "./secured_nodes.ts";

interface Source {
  readonly configs: string;
  /** The commands of the source's owner before the migration. */
  readonly setup: string;
  /** Whether the operator may change the source's ACLs. */
  readonly isOurs: boolean;
  start(operator: Operator): Promise<void>;
}

const TEAMS = `
echo billing-secret | on_kafka user add billing
echo payroll-secret | on_kafka user add payroll
on_kafka topic create orders --partitions 2
on_kafka topic create salaries
sed 's/"admin"/"billing"/; s/change-me/billing-secret/' kafka-admin.properties >billing.properties`;

const TEAM_ACLS = `
on_kafka acl add billing all --prefix --topic orders --group billing --transactional-id billing
on_kafka acl add payroll all --prefix --topic salaries --group payroll --transactional-id payroll`;

const FORGOTTEN_PRODUCER = "echo stray | takhin produce orders --command-config billing.properties";

/** The producer needs longer for this many records than the mirror does between two copies of the ACLs. */
const RECORDS_PER_ACL_POLL = 300;

const CREATE_USER = "1. Create a read-only user on the source";
const CHECK = "2. Check the source";
const START = "3. Start the mirror";
const LOCAL_ACLS = "Recreate the access that is not copied";

const SOURCES: Readonly<Record<string, Source>> = {
  "open": {
    configs: "allow.everyone.if.no.acl.found=true\nsuper.users=User:CN=kafka-1\n" +
      "transaction.max.timeout.ms=3600000\n",
    setup: "",
    isOurs: true,
    async start(operator) {
      const output = await operator.follow(CREATE_USER, CHECK);
      assertEquals(output.match(/.*\bgrant .*/), null);
      assertMatch(output, /allow\.everyone[^]*transaction\.max\.timeout\.ms is 3600000/);
      await operator.follow(LOCAL_ACLS, START);
      // The other team stays on the source, so its topic is still mirrored during the cutover.
      operator.replace("--all-topics", "--topics orders");
    },
  },
  "locked-down": {
    configs: "",
    setup: TEAM_ACLS,
    isOurs: true,
    async start(operator) {
      await operator.follow(CREATE_USER);
      await assertRejects(() => operator.follow(CHECK), Error, "mirror check");
      await operator.follow("If the source denies access", CHECK, START);
      await operator.shell("echo billing-secret | takhin user add billing");
    },
  },
  "shared": {
    configs: "",
    setup: `${TEAM_ACLS}
      echo tenant-secret | on_kafka user add tenant
      on_kafka acl add tenant read,write,describe-configs --prefix --topic orders
      on_kafka acl add tenant read --prefix --group billing
      sed s/billing/tenant/g billing.properties | tee source.properties >kafka-admin.properties`,
    isOurs: false,
    async start(operator) {
      await operator.follow("Migrate one team", LOCAL_ACLS);
    },
  },
};

async function migrate(report: Report, name: string, source: Source): Promise<void> {
  const directory = await emptyDirectory(dataDirectory(`mirror-access/${name}`));
  await using kafka = await SecuredNodes.create(directory, 1);
  await using takhin = await SecuredNodes.create(directory, 1);
  await using moving = new Applications(directory, { user: "billing", topic: "orders" });
  await using staying = new Applications(directory, { user: "payroll", topic: "salaries" });
  const operator = new Operator(takhin.reader, MIGRATION_GUIDE, kafka.bootstrap, directory);
  const kafkaLog = () => Deno.readTextFileSync(`${directory}/kafka-1.log`);
  const denials = (): string[] =>
    kafkaLog().match(/User:(billing|payroll|admin) is Denied.*/g) ?? [];
  let intended: string[] = [];
  await report.checkInOrder({
    async [`${name}: the guide mirrors and verifies the topics under load`]() {
      await Promise.all([kafka.startKafka(source.configs), takhin.startTakhin()]);
      await operator.shell(sourceAdminSetup(kafka) + TEAMS + source.setup);
      await Promise.all([moving.start(kafka), staying.start(kafka)]);
      await operator.follow("Mirror a running cluster");
      await source.start(operator);
      await operator.follow("4. Verify the copy");
      // Kafka does not respond to such a request, so the command would wait for its timeout.
      assertEquals(kafkaLog().match(/NullPointerException.*/g), null);
    },
    async [`${name}: one team moves, and the source has denied no client`]() {
      await moving.stop();
      await operator.follow("5. Promote the topics");
      await moving.start(takhin);
      await operator.follow("6. Restart the clients");
      assertEquals(denials(), []);
    },
    ...source.isOurs && {
      async [`${name}: the DENY stops a forgotten producer, but none on Takhin`]() {
        await operator.follow("Block writes to the source");
        await assertRejects(() => operator.shell(FORGOTTEN_PRODUCER), Error, "authoriz");
        await until(() => denials().length > 0, "the denial in Kafka's log");
        await moving.waitForProgress(RECORDS_PER_ACL_POLL);
        await operator.follow("6. Restart the clients");
        intended = denials().filter((line) => /billing.*Topic:LITERAL:orders /.test(line));
      },
    },
    async [`${name}: after a rollback, neither team has a gap, a duplicate or another denial`]() {
      await moving.stop();
      if (source.isOurs) await operator.follow("Unblock the source");
      await operator.follow("Roll back a promotion");
      await Promise.all([moving.start(kafka), staying.waitForProgress()]);
      const counts = await Promise.all([moving.finish(), staying.finish()]);
      assertEquals(denials(), intended);
      return counts.join(" and ");
    },
  });
}

export async function mirrorAccess(report: Report): Promise<void> {
  const selected = Deno.env.get("COMPAT_MIRROR_SOURCES")?.split(",");
  for (const [name, source] of Object.entries(SOURCES)) {
    if (selected?.includes(name) === false) report.notSampled(name);
    else await migrate(report, name, source);
  }
}
