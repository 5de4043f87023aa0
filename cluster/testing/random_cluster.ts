/** A seeded generator of random cluster histories for property tests. */
import { assert } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { CreateTopicsRequest } from "../../protocol/messages/19_create_topics.ts";
import { DeleteTopicsRequest } from "../../protocol/messages/20_delete_topics.ts";
import { CreatePartitionsRequest } from "../../protocol/messages/37_create_partitions.ts";
import { ElectLeadersRequest } from "../../protocol/messages/43_elect_leaders.ts";
import {
  AlterPartitionReassignmentsRequest,
} from "../../protocol/messages/45_alter_partition_reassignments.ts";
import { AlterPartitionRequest } from "../../protocol/messages/56_alter_partition.ts";
import { alterPartition } from "../controller/alter_partition.ts";
import { unregisterBroker } from "../controller/brokers.ts";
import { incrementalAlterConfigs } from "../controller/configs.ts";
import { alterPartitionReassignments, electLeaders } from "../controller/partitions.ts";
import { allocateProducerIds } from "../controller/producer_ids.ts";
import { deleteTopics } from "../controller/delete_topics.ts";
import { createPartitions, createTopics } from "../controller/topics.ts";
import { ConfigResourceType, type TopicImage } from "../image/metadata_image.ts";
import { idOf, requestOf, TestController } from "./test_controller.ts";

const BROKERS = [1, 2, 3, 4];
const NAMES = ["a", "b.c", "d"];

/** A test cluster that runs one random operation per step. */
export class RandomCluster extends TestController {
  private readonly choices: SeededRandom;

  constructor(seed: number) {
    super({ brokers: BROKERS, elr: seed % 2 === 0, metadataVersion: seed % 3 === 0 ? 22 : 30 });
    this.choices = new SeededRandom(seed);
  }

  private pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.choices.fraction() * items.length)];
  }

  private some(items: readonly number[]): number[] {
    const picked = items.filter(() => this.choices.fraction() < 0.6);
    return picked.length > 0 ? picked : [this.pick(items)];
  }

  private get topic(): TopicImage | undefined {
    return this.image.topicsByName.get(this.pick(NAMES));
  }

  private readonly steps: (() => unknown)[] = [
    () => this.createRandomTopic(),
    () => this.createRandomTopic(),
    () => this.removeTopic(),
    () => this.addPartitions(),
    () => this.configure(),
    () => this.configure(),
    () => this.heartbeat(this.pick(BROKERS), { wantFence: this.choices.fraction() < 0.4 }),
    () => this.heartbeat(this.pick(BROKERS), { wantShutDown: this.choices.fraction() < 0.3 }),
    () => this.register(this.pick(BROKERS)),
    () => this.submit((context) => unregisterBroker(this.pick(BROKERS), context)),
    () => this.reassign(),
    () => this.reassign(),
    () => this.electLeaders(),
    () => this.alterIsr(),
    () => this.alterIsr(),
    () => this.allocateIds(),
    () => this.alterAccess(),
    () => this.alterAccess(),
  ];

  /** Runs a random operation, and asserts that a rejected one changes nothing. */
  step(): void {
    const before = this.image;
    try {
      this.pick(this.steps)();
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      assert(this.image === before, "a rejected operation changes nothing");
    }
  }

  private createRandomTopic(): void {
    const request = requestOf(CreateTopicsRequest, {
      topics: [{
        name: this.pick(NAMES),
        numPartitions: this.pick([1, 2, 3]),
        replicationFactor: this.pick([1, 2, 3]),
        configs: [{ name: "min.insync.replicas", value: this.pick(["1", "2"]) }],
      }],
    });
    this.submit((context) => createTopics(request, context));
  }

  private removeTopic(): void {
    const request = requestOf(DeleteTopicsRequest, { topics: [{ name: this.pick(NAMES) }] });
    this.submit((context) => deleteTopics(request, context));
  }

  private addPartitions(): void {
    const { topic } = this;
    if (topic === undefined) return;
    const count = topic.partitions.length + 1;
    const topics = [{ name: topic.name, count, assignments: null }];
    const request = requestOf(CreatePartitionsRequest, { topics });
    this.submit((context) => createPartitions(request, context));
  }

  private configure(): void {
    const { TOPIC, BROKER, GROUP } = ConfigResourceType;
    const [type, name, key]: [number, string, string] = this.pick([
      [TOPIC, this.pick(NAMES), "retention.ms"],
      [TOPIC, this.pick(NAMES), "unclean.leader.election.enable"],
      [BROKER, this.pick(["", "1", "2"]), "unclean.leader.election.enable"],
      [BROKER, "", "min.insync.replicas"],
      [GROUP, "g", "streams.num.standby.replicas"],
    ]);
    const set = key.endsWith(".enable") ? this.pick(["true", "false"]) : this.pick(["1", "2"]);
    const operation = this.choices.fraction() < 0.3 ? { delete: true } as const : { set };
    const change = { resource: { type, name }, operations: new Map([[key, operation]]) };
    this.submit((context) => incrementalAlterConfigs([change], context));
  }

  private reassign(): void {
    const { topic } = this;
    if (topic === undefined) return;
    const replicas = this.choices.fraction() < 0.2 ? null : this.some(BROKERS);
    const partitionIndex = this.pick([...topic.partitions.keys()]);
    const request = requestOf(AlterPartitionReassignmentsRequest, {
      topics: [{ name: topic.name, partitions: [{ partitionIndex, replicas }] }],
    });
    this.submit((context) => alterPartitionReassignments(request, context));
  }

  private electLeaders(): void {
    const request = requestOf(ElectLeadersRequest, {
      electionType: this.pick([0, 1]),
      topicPartitions: null,
    });
    this.submit((context) => electLeaders(request, context));
  }

  /** Sends AlterPartition with a random ISR. */
  private alterIsr(): void {
    const { topic } = this;
    if (topic === undefined) return;
    const partitionId = this.pick([...topic.partitions.keys()]);
    const { leader, replicas, leaderEpoch, partitionEpoch } = topic.partitions[partitionId];
    const epochOf = (id: number) => this.image.brokers.get(id)?.epoch ?? -1;
    const isr = replicas.filter((id) => id === leader || this.choices.fraction() < 0.7);
    const request = requestOf(AlterPartitionRequest, {
      brokerId: leader,
      brokerEpoch: epochOf(leader),
      topics: [{
        topicId: topic.id,
        partitions: [{
          partitionIndex: partitionId,
          leaderEpoch,
          partitionEpoch,
          newIsrWithEpochs: isr.map((id) => ({ brokerId: id, brokerEpoch: epochOf(id) })),
        }],
      }],
    });
    this.submit((context) => alterPartition(request, 3, context));
  }

  private allocateIds(): void {
    const brokerId = this.pick(BROKERS);
    const epoch = this.image.brokers.get(brokerId)?.epoch ?? -1;
    this.submit((context) => allocateProducerIds(brokerId, epoch, context));
  }

  /** Adds or removes a random ACL, SCRAM credential, delegation token or quota. */
  private alterAccess(): void {
    const user = this.pick(["alice", "bob"]);
    const id = idOf(this.pick([1, 2, 3]));
    const number = this.pick([1, 2, 1e9]);
    const secret = new Uint8Array([number & 0xff]);
    const entities = [
      [{ entityType: "user", entityName: user }],
      [{ entityType: "client-id", entityName: null }, { entityType: "user", entityName: user }],
      [{ entityType: "user", entityName: user }, { entityType: "client-id", entityName: null }],
    ];
    const quota = {
      entity: this.pick(entities),
      key: this.pick(["producer_byte_rate", "request_percentage"]),
    };
    const records: MetadataRecord[] = [
      metadataRecord("AccessControlEntryRecord", 0, {
        id,
        resourceType: 2,
        resourceName: this.pick(NAMES),
        patternType: 3,
        principal: `User:${user}`,
        host: "*",
        operation: this.pick([2, 3, 4]),
        permissionType: 3,
      }),
      metadataRecord("RemoveAccessControlEntryRecord", 0, { id }),
      metadataRecord("UserScramCredentialRecord", 0, {
        name: user,
        mechanism: this.pick([1, 2]),
        salt: secret,
        storedKey: secret,
        serverKey: secret,
        iterations: 4096,
      }),
      metadataRecord("RemoveUserScramCredentialRecord", 0, { name: user, mechanism: 1 }),
      metadataRecord("DelegationTokenRecord", 0, {
        owner: `User:${user}`,
        renewers: ["User:carol"],
        tokenId: id,
        expirationTimestamp: number,
      }),
      metadataRecord("RemoveDelegationTokenRecord", 0, { tokenId: id }),
      metadataRecord("ClientQuotaRecord", 0, { ...quota, value: number / 3 }),
      metadataRecord("ClientQuotaRecord", 0, { ...quota, remove: true }),
    ];
    this.apply([this.pick(records)]);
  }
}
