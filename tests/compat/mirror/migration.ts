/**
 * Follows the migration guide from three secured Kafka nodes to three Takhin nodes, and back. The
 * applications' ACLs are created only on Kafka, so they work on Takhin only if they were copied.
 */
import { assertEquals } from "../../../lib/testing/assert.ts";
import type { Report } from "../report.ts";
import { Applications, INPUT, OUTPUT, USER } from "./applications.ts";
import { MIGRATION_GUIDE, Operator, sourceAdminSetup } from "./operator.ts";
import { SecuredNodes } from "./secured_nodes.ts";
import type { Status } from "./side.ts";

/** The input, the output, and the changelog and repartition topics. */
const TOPIC_COUNT = 4;

const prerequisites = (kafka: SecuredNodes): string =>
  `${sourceAdminSetup(kafka)}
echo ${USER.password} | on_kafka user add ${USER.name}
on_kafka acl add ${USER.name} all --prefix --topic billing --group billing --transactional-id billing
on_kafka topic create ${INPUT} --partitions 3
on_kafka topic create ${OUTPUT} --partitions 3`;

/** The prefix already has ACLs, so the guide allows it. */
const PREFIX_GRANTS = `
takhin acl add mirror read,describe-configs --prefix --topic billing --command-config kafka-admin.properties
takhin acl add mirror describe --prefix --group billing --command-config kafka-admin.properties`;

export async function migration(report: Report, directory: string): Promise<void> {
  await using kafka = await SecuredNodes.create(directory);
  await using takhin = await SecuredNodes.create(directory);
  await using applications = new Applications(directory);
  const operator = new Operator(takhin.reader, MIGRATION_GUIDE, kafka.bootstrap, directory);
  const requireState = async (expected: string): Promise<void> => {
    const { topics }: Status = JSON.parse(await operator.shell("takhin mirror status --json"));
    assertEquals(topics.map(({ state }) => state), Array(TOPIC_COUNT).fill(expected));
  };
  await report.checkInOrder({
    async "three secured Kafka nodes serve transactions, groups and Kafka Streams"() {
      await kafka.startKafka();
      await takhin.startTakhin();
      await operator.shell(prerequisites(kafka));
      await applications.start(kafka);
    },
    async "the guide's read-only user mirrors and verifies the topics under load"() {
      await operator.follow("Mirror a running cluster", "1. Create a read-only user on the source");
      await operator.follow("If the source denies access");
      await operator.shell(PREFIX_GRANTS);
      await operator.follow("2. Check the source");
      await operator.shell(`echo ${USER.password} | takhin user add ${USER.name}`);
      await operator.follow("3. Start the mirror");
      await operator.follow("4. Verify the copy");
      await requireState("mirroring");
    },
    async "the guide promotes the topics while the groups have a backlog"() {
      await applications.stop();
      await operator.follow("5. Promote the topics");
      await requireState("promoted");
    },
    async "the applications resume on Takhin with the copied ACLs"() {
      await applications.start(takhin);
      await operator.follow("6. Restart the clients");
    },
    async "the guide rolls back while the groups have a backlog, and a rerun succeeds"() {
      await applications.stop();
      await operator.follow("Roll back a promotion");
      await operator.follow("Roll back a promotion");
      await requireState("rolled-back");
    },
    async "back on Kafka, no group and no count has a gap or a duplicate from either move"() {
      await applications.deleteStreamsState();
      await applications.start(kafka);
      return await applications.finish();
    },
    async "the guide stops the mirror"() {
      await operator.follow("7. Stop the mirror");
    },
  });
}
