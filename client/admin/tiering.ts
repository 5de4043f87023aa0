/** Carries tiered storage over from a topic to the topics that an application derives from it. */
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

const TOPIC_RESOURCE = 2;
const SET_OPERATION = 0;
const TOPIC_CONFIG_SOURCE = 1;

export const TIERING = "remote.storage.enable";
export const UPLOAD_LAG = "takhin.remote.lag.ms";

export type TieringConfigs = Readonly<Record<string, string>>;

const UNKNOWN: readonly number[] = [
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
];

/** Returns the configs to inherit, or null unless the topic is known to be tiered. */
export function tieringOf(
  cluster: ClusterClient,
  resourceName: string,
): Promise<TieringConfigs | null> {
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: null }];
  return cluster.withRetries(async () => {
    const { results: [{ errorCode, errorMessage, configs }] } = await cluster.request(
      DescribeConfigs,
      { resources },
    );
    if (UNKNOWN.includes(errorCode)) return null;
    requireNoError(errorCode, errorMessage);
    if (configs.find(({ name }) => name === TIERING)?.value !== "true") return null;
    const lag = configs.find(({ name }) => name === UPLOAD_LAG);
    return {
      [TIERING]: "true",
      ...lag?.configSource === TOPIC_CONFIG_SOURCE && { [UPLOAD_LAG]: lag.value! },
    };
  });
}

export function enableTiering(
  cluster: ClusterClient,
  resourceName: string,
  tiering: TieringConfigs,
): Promise<void> {
  const configs = Object.entries(tiering).map(([name, value]) => ({
    name,
    value,
    configOperation: SET_OPERATION,
  }));
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName, configs }];
  return cluster.withRetries(async () => {
    const { responses: [result] } = await cluster.request(IncrementalAlterConfigs, { resources });
    requireNoError(result.errorCode, result.errorMessage);
  });
}

/** Apache Kafka does not tier compacted topics, and a read-only cluster tiers none of its own. */
export function isTieringRejected(error: unknown): boolean {
  return codeOf(error) === ErrorCode.INVALID_CONFIG || codeOf(error) === ErrorCode.POLICY_VIOLATION;
}
