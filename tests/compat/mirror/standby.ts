/** Follows the standby section of the disaster recovery guide, with Takhin on both sides. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { GuideReader } from "../../support/guides/security_guide.ts";
import { addTopic } from "../../support/topics.ts";
import type { Report } from "../report.ts";
import { Operator } from "./operator.ts";
import { Side } from "./side.ts";
import { startNode } from "./sources.ts";

const GUIDE = "docs/operate/disaster-recovery.md";

export async function standby(report: Report, directory: string): Promise<void> {
  await using reader = await GuideReader.create();
  await using primaryNode = await startNode(`${directory}/primary`);
  await using standbyNode = await startNode(`${directory}/standby`);
  using primary = new Side(primaryNode.bootstrap);
  using standby = new Side(standbyNode.bootstrap);
  const setUp = async (profile: string, source: Side, target: Side): Promise<Operator> => {
    const operator = new Operator(reader, GUIDE, source.bootstrap, directory);
    await operator.shell(`echo security.protocol=PLAINTEXT >source.properties
      takhin profile create ${profile} -b ${target.bootstrap} --use`);
    await operator.follow("Set up a standby");
    return operator;
  };
  await report.checkInOrder({
    async "a standby fails over with its offsets after the primary is killed"() {
      await addTopic(primary.client, "orders");
      await primary.produce("orders", "abc");
      await primary.commit("orders", 2);
      const operator = await setUp("standby", primary, standby);
      await until(async () => (await standby.committed()).length > 0, "the group's offset");
      await primaryNode.kill();
      await operator.follow("Fail over");
      await standby.produce("orders", "d");
      assertEquals(await standby.read("orders"), "0a1b2c3d");
    },
    async "a new primary mirrors the standby in reverse, and is promoted"() {
      await using rebuiltNode = await startNode(`${directory}/rebuilt`);
      using rebuilt = new Side(rebuiltNode.bootstrap);
      await standby.run("mirror stop");
      await setUp("rebuilt", standby, rebuilt);
      await rebuilt.run("mirror promote --all-topics");
      await rebuilt.produce("orders", "e");
      assertEquals(await rebuilt.read("orders"), "0a1b2c3d4e");
      assertEquals(await rebuilt.committed(), [2]);
    },
  });
}
