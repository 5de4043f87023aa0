/**
 * State that is written once at a stage, and must be readable at every later one. The load
 * overwrites its offsets, so it would not notice every loss.
 */
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { alterReassignments } from "../../../client/admin/reassignment/execute.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { committedValues, produceValues } from "../../support/client/topic_contents.ts";
import { addTopic } from "../../support/topics.ts";
import { requireTrue } from "../report.ts";
import type { MixedCluster } from "./cluster.ts";

/** Consecutive group IDs have different coordinators. */
const GROUPS_PER_MILESTONE = 3;

const groupsOf = (name: string): string[] =>
  Array.from({ length: GROUPS_PER_MILESTONE }, (_, i) => `${name}-${i}`);

export class Milestones {
  private readonly names: string[] = [];

  constructor(private readonly cluster: MixedCluster) {}

  /** Creates and reassigns a topic, writes a record, and commits offsets for it. */
  async add(): Promise<void> {
    const topic = `milestone-${this.names.length}`;
    await this.cluster.withAdmin(async (admin) => {
      await addTopic(admin, topic);
      await this.cluster.waitUntilInSync();
      // Kafka 3.9's controller lacks the latest version of this forwarded request.
      const replicas = this.cluster.brokers.map(({ id }) => id);
      assertEquals(await alterReassignments(admin, [{ topic, partition: 0, replicas }]), []);
      await produceValues(admin, topic, [topic]);
      for (const group of groupsOf(topic)) {
        const offset = { topic, partition: 0, offset: 1, metadata: group };
        assertEquals(await commitOffsets(admin, group, [offset]), []);
      }
    });
    this.names.push(topic);
  }

  verify(): Promise<void> {
    return this.cluster.withAdmin(async (admin) => {
      for (const name of this.names) await verifyMilestone(admin, name);
    });
  }
}

async function verifyMilestone(admin: ClusterClient, topic: string): Promise<void> {
  assertEquals(await committedValues(admin, topic), [topic]);
  for (const group of groupsOf(topic)) {
    const found = (await committedOffsets(admin, group)).get(`${topic}-0`);
    requireTrue(
      found?.offset === 1 && found.metadata === group,
      `group ${group} lost its offset, and has ${JSON.stringify(found)}`,
    );
  }
}
