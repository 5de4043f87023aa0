/** Builds the errors that name the Apache Kafka release that a missing feature needs. */
import { KafkaError } from "../../protocol/errors.ts";

export const OLDEST_RELEASE = "2.8";

const KRAFT = " in KRaft mode";

type Requirement = readonly [release: string, condition?: string];

/** Kafka 4.1 has share and streams groups only as a preview, which is disabled by default. */
const NEW_GROUP_TYPES: Requirement = ["4.2"];

/** The APIs that some supported brokers lack. */
const API_RELEASES: Readonly<Record<string, Requirement>> = {
  DescribeUserScramCredentials: ["3.5", ", or ZooKeeper mode"],
  AlterUserScramCredentials: ["3.5", ", or ZooKeeper mode"],
  UpdateFeatures: ["3.3"],
  DescribeQuorum: ["3.3", KRAFT],
  UnregisterBroker: ["3.3", KRAFT],
  DescribeTransactions: ["3.0"],
  ListTransactions: ["3.0"],
  ConsumerGroupHeartbeat: ["4.0"],
  ConsumerGroupDescribe: ["4.0"],
  ListConfigResources: ["4.1"],
  AddRaftVoter: ["3.9", KRAFT],
  RemoveRaftVoter: ["3.9", KRAFT],
  UnregisterController: ["4.4"],
};

/** The request fields that are newer than their API. */
const FIELD_RELEASES: Readonly<Record<string, Requirement>> = {
  upgradeType: ["3.3"],
  validateOnly: ["3.3"],
  endpointType: ["3.7"],
  durationFilter: ["3.8"],
  includeFencedBrokers: ["4.0"],
  subscribedTopicRegex: ["4.0"],
  allowReplicationFactorChange: ["4.1"],
  transactionalIdPattern: ["4.1"],
};

export function unsupportedFeature(
  feature: string,
  [release, condition = ""]: Requirement,
): KafkaError {
  return new KafkaError(
    "UNSUPPORTED_VERSION",
    `The broker does not support ${feature}. This needs Apache Kafka ${release} or later${condition}`,
  );
}

function requirementOf(api: string): Requirement {
  return API_RELEASES[api] ?? (/Share|Streams/.test(api) ? NEW_GROUP_TYPES : [OLDEST_RELEASE]);
}

export function unsupportedApi(api: string): KafkaError {
  return unsupportedFeature(api, requirementOf(api));
}

export function unsupportedField(api: string, field: string): KafkaError {
  return unsupportedFeature(`${field} in ${api}`, FIELD_RELEASES[field] ?? requirementOf(api));
}
