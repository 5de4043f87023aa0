/** The topics, configs, ACLs and group offsets that clients change in both clusters. */
import { ConfigResourceType, configsOf } from "../../../../../cluster/image/metadata_image.ts";
import { ErrorCode } from "../../../../../protocol/errors.ts";
import { OffsetCommit } from "../../../../../protocol/messages/08_offset_commit.ts";
import { CreateTopics } from "../../../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../../../protocol/messages/20_delete_topics.ts";
import { CreateAcls } from "../../../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../../../protocol/messages/31_delete_acls.ts";
import { IncrementalAlterConfigs } from "../../../../../protocol/messages/44_incremental_alter_configs.ts";
import {
  AclOperation,
  PatternType,
  PermissionType,
  ResourceType,
} from "../../../../../security/acl.ts";
import { isDeny, type SourceAcl, sourceAclText } from "../../../../../security/mirrored_acls.ts";
import { ADMIN_TIMEOUT_MS as timeoutMs } from "../../../clients/admin_client.ts";
import type { SimulatedClient } from "../../../clients/simulated_client.ts";
import type { Simulation } from "../../../core/simulation.ts";
import { GROUP_KEY_TYPE, Groups } from "../groups.ts";
import type { Site } from "../site.ts";

/** These have records, and are never deleted. */
export const CONSUMED_TOPICS: readonly string[] = ["orders", "payments"];
export const SPARE_TOPICS: readonly string[] = ["spare0", "spare1", "spare2", "spare3"];
export const GROUP_IDS: readonly string[] = ["g0", "g1", "g2", "g3", "g4", "g5"];
/** No partition of a group is committed twice at one offset, so an offset identifies its commit. */
export const OFFSET_MAX = 60;

/** The value of an existing topic or ACL. */
export const PRESENT = 1;
const DAY_MS = 86_400_000;
const SET = 0;
const DELETE = 1;

/** Null if the resource does not exist. */
export type Value = number | null;

export interface Resource {
  readonly kind: "topic" | "config" | "ACL" | "offset";
  readonly name: string;
  /** The topic whose promotion moves it. If null, the cutover does so at the latest. */
  readonly topic: string | null;
  /** False for an ACL that can also apply to other topics, or to their clients. */
  readonly isPartOfTopic: boolean;
  /** Set for an ALLOW on every topic. */
  readonly opensAllTopics?: boolean;
  readonly groupId?: string;
  /** For an ALLOW of a group or transactional ID, the DENY that restricts it. */
  readonly restrictedBy?: Resource;
  /** The cluster must be healthy, or the value may be stale. */
  read(site: Site): Value | Promise<Value>;
  nextValue(site: Site): Value;
  /** Makes one attempt. Returns the error code, or undefined if the outcome is unknown. */
  write(site: Site, client: SimulatedClient, value: Value): Promise<number | undefined>;
}

function topicResource(name: string): Resource {
  const read = ({ image }: Site): Value => image.topicsByName.has(name) ? PRESENT : null;
  return {
    kind: "topic",
    name,
    topic: name,
    isPartOfTopic: true,
    read,
    nextValue: (site) => read(site) === null ? PRESENT : null,
    async write({ sim, ids }, client, value) {
      const node = sim.pick(ids);
      if (value === null) {
        const body = { topics: [{ name }], timeoutMs };
        return (await client.send(node, DeleteTopics, 6, [body]))[0]?.responses[0].errorCode;
      }
      const body = { topics: [{ name, numPartitions: 1, replicationFactor: 3 }], timeoutMs };
      return (await client.send(node, CreateTopics, 7, [body]))[0]?.topics[0].errorCode;
    },
  };
}

function configResource(topic: string, name: string): Resource {
  const resourceType = ConfigResourceType.TOPIC;
  const read = ({ image }: Site): Value =>
    Number(configsOf(image, resourceType, topic).get(name)) || null;
  return {
    kind: "config",
    name: `${name} of ${topic}`,
    topic,
    isPartOfTopic: true,
    read,
    nextValue: (site) => read(site) && site.sim.chance(30) ? null : DAY_MS + site.sim.nowMs,
    async write({ sim, ids }, client, value) {
      const configOperation = value === null ? DELETE : SET;
      const configs = [{ name, value: value?.toString() ?? null, configOperation }];
      const [response] = await client.send(sim.pick(ids), IncrementalAlterConfigs, 1, [
        { resources: [{ resourceType, resourceName: topic, configs }] },
      ]);
      return response?.responses[0].errorCode;
    },
  };
}

function aclResource(acl: SourceAcl, topic: string | null): Resource {
  const name = sourceAclText(acl);
  const read = ({ image }: Site): Value =>
    [...image.acls.values()].some((each) => sourceAclText(each) === name) ? PRESENT : null;
  const creations = [{ ...acl, resourcePatternType: acl.patternType }];
  const filters = [{
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: acl.resourceName,
    patternTypeFilter: acl.patternType,
    principalFilter: acl.principal,
    hostFilter: acl.host,
    operation: acl.operation,
    permissionType: acl.permissionType,
  }];
  return {
    kind: "ACL",
    name,
    topic,
    isPartOfTopic: acl.resourceName === topic,
    opensAllTopics: acl.resourceName === "*" && !isDeny(acl),
    read,
    // An operator may also add an ACL that already exists as a copy.
    nextValue: (site) => read(site) !== null && site.sim.chance(70) ? null : PRESENT,
    async write({ sim, ids }, client, value) {
      const node = sim.pick(ids);
      if (value !== null) {
        return (await client.send(node, CreateAcls, 3, [{ creations }]))[0]?.results[0].errorCode;
      }
      const result = (await client.send(node, DeleteAcls, 3, [{ filters }]))[0]?.filterResults[0];
      return result?.errorCode || result?.matchingAcls[0]?.errorCode;
    },
  };
}

function aclResources(): Resource[] {
  const { TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType;
  const { LITERAL, PREFIXED } = PatternType;
  const { ALLOW, DENY } = PermissionType;
  const [first, last] = CONSUMED_TOPICS;
  // Each team has one topic and dedicated principals. The shared principals may use any topic.
  const patterns = [
    ...[first, last, SPARE_TOPICS[0]].map((name) => [TOPIC, LITERAL, name, name] as const),
    [TOPIC, PREFIXED, last.slice(0, 3), last],
    [GROUP, LITERAL, GROUP_IDS[0], last],
    [TOPIC, LITERAL, "*", null],
    [TRANSACTIONAL_ID, PREFIXED, "app", null],
  ] as const;
  return patterns.flatMap(([resourceType, patternType, resourceName, team]) => {
    const acl = (user: string, operation: number, permissionType: number): SourceAcl => {
      const entry = { principal: `User:${user}`, host: "*", operation, permissionType };
      return { resourceType, patternType, resourceName, ...entry };
    };
    const isTopic = resourceType === TOPIC;
    const admin = aclResource(acl(`${team ?? "shared"}-admin`, AclOperation.ALL, ALLOW), team);
    const denied = resourceType === GROUP ? AclOperation.DELETE : AclOperation.WRITE;
    const deny = aclResource(acl("*", denied, DENY), isTopic ? team : null);
    return [
      isTopic ? admin : { ...admin, restrictedBy: deny },
      aclResource(acl(`${team ?? "shared"}-reader`, AclOperation.READ, ALLOW), team),
      deny,
    ];
  });
}

function offsetResource(sim: Simulation, groupId: string, topic: string): Resource {
  const unused = sim.shuffled(Array.from({ length: OFFSET_MAX }, (_, offset) => offset));
  // The other groups also seek backward.
  if (sim.chance(70)) unused.sort((a, b) => b - a);
  const readers = new Map<Site, Groups>();
  return {
    kind: "offset",
    name: `of ${groupId} in ${topic}`,
    topic,
    isPartOfTopic: true,
    groupId,
    async read(site) {
      const offsets = await readers.getOrInsertComputed(site, () => new Groups(site)).readGroup(
        groupId,
      );
      return offsets.find((each) => each.topic === topic)?.offset ?? null;
    },
    nextValue: () => unused.pop()!,
    async write(_site, client, value) {
      const partitions = [{ partitionIndex: 0, committedOffset: value! }];
      const node = await client.coordinatorOf(GROUP_KEY_TYPE, groupId);
      const [response] = await client.send(node, OffsetCommit, 8, [
        { groupId, topics: [{ name: topic, partitions }] },
      ]);
      const code = response?.topics[0].partitions[0].errorCode;
      if (code !== ErrorCode.NONE) client.invalidateCoordinators();
      return code;
    },
  };
}

export function createResources(sim: Simulation): Resource[] {
  return [
    ...SPARE_TOPICS.map(topicResource),
    ...aclResources(),
    ...CONSUMED_TOPICS.flatMap((topic) => [
      configResource(topic, "segment.ms"),
      configResource(topic, "flush.messages"),
      ...GROUP_IDS.map((groupId) => offsetResource(sim, groupId, topic)),
    ]),
  ];
}
