/**
 * How ACLs combine. Generates random ACLs that vary in pattern (literal, prefixed, wildcard),
 * principal, host and permission type, then compares the authorized operations that the brokers
 * report for each resource.
 */
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { DescribeCluster } from "../../../../protocol/messages/60_describe_cluster.ts";
import { DescribeTopicPartitions } from "../../../../protocol/messages/75_describe_topic_partitions.ts";
import {
  CLUSTER_NAME,
  type OperationName,
  type ResourceTypeName,
} from "../../../../security/acl.ts";
import type { AclDraft } from "../../../../security/testing/acls.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";
import { AclRounds } from "./acl_rounds.ts";
import { asUser } from "./setup.ts";

const SEED = 20;
const ROUNDS = 80;
const ACLS_MAX = 8;

const TOPICS = ["a", "ab", "abc", "b"];
const GROUPS = ["a", "ab", "b", "*", "*a"];

const TYPES: readonly ResourceTypeName[] = ["TOPIC", "TOPIC", "TOPIC", "GROUP", "GROUP", "CLUSTER"];
const TOPIC_OPERATIONS: readonly OperationName[] = [
  "ALL",
  "READ",
  "WRITE",
  "CREATE",
  "DELETE",
  "ALTER",
  "DESCRIBE",
  "DESCRIBE_CONFIGS",
  "ALTER_CONFIGS",
];
const OPERATIONS: { readonly [Type in ResourceTypeName]?: readonly OperationName[] } = {
  TOPIC: TOPIC_OPERATIONS,
  GROUP: ["ALL", "READ", "DELETE", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
  CLUSTER: [
    "ALL",
    "CREATE",
    "ALTER",
    "DESCRIBE",
    "CLUSTER_ACTION",
    "IDEMPOTENT_WRITE",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
  ],
};

class AclGenerator {
  private readonly random = new SeededRandom(SEED);

  private pick<T>(from: readonly T[]): T {
    return from[Math.floor(this.random.fraction() * from.length)];
  }

  private acl(): AclDraft {
    const type = this.pick(TYPES);
    const isCluster = type === "CLUSTER";
    return {
      type,
      name: isCluster ? CLUSTER_NAME : this.pick(["a", "ab", "abc", "b", "*"]),
      pattern: isCluster ? "LITERAL" : this.pick(["LITERAL", "PREFIXED"]),
      user: this.pick(["dave", "dave", "dave", "*", "erin", "Dave"]),
      host: this.pick(["*", "*", "127.0.0.1", "127.0.0.2"]),
      operation: this.pick(OPERATIONS[type]!),
      permission: this.pick(["ALLOW", "ALLOW", "DENY"]),
    };
  }

  next(): AclDraft[] {
    return Array.from(
      { length: 1 + Math.floor(this.random.fraction() * ACLS_MAX) },
      () => this.acl(),
    );
  }
}

const describeAcl = ({ type, name, pattern, user, host, operation, permission }: AclDraft) =>
  `${permission} ${user}@${host} ${operation} ${type} ${name} ${pattern}`;

export async function testAclRules(target: Target): Promise<void> {
  await asUser(target, "admin", async (admin) => {
    for (const name of TOPICS) await createTopic(admin, name);
    const rounds = new AclRounds(admin, "dave");
    const generator = new AclGenerator();
    await asUser(target, "dave", async (dave) => {
      for (let i = 0; i < ROUNDS; i++) {
        const acls = generator.next();
        await rounds.replace(acls);
        await testAuthorizedOperations(dave, `${i}: ${acls.map(describeAcl).join("; ")}`);
      }
    });
    await rounds.replace([]);
    await deleteTopics(admin, TOPICS);
  });
}

async function testAuthorizedOperations(dave: Target, rules: string): Promise<void> {
  const topics = [...TOPICS, "absent"].map((name) => ({ name }));
  await dave.send(`${rules}, all`, Metadata, 12, {
    topics: null,
    includeTopicAuthorizedOperations: true,
  });
  await dave.send(`${rules}, named`, DescribeTopicPartitions, 0, { topics });
  await dave.send(rules, DescribeGroups, 5, { groups: GROUPS, includeAuthorizedOperations: true });
  await dave.send(rules, DescribeCluster, 1, { includeClusterAuthorizedOperations: true });
  await dave.send(rules, InitProducerId, 4, {
    transactionalId: null,
    transactionTimeoutMs: 1_000,
    producerId: -1,
    producerEpoch: -1,
  });
}
