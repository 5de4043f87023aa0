/**
 * How a node asks another for what only that one's process knows. Only Kafka's own requests go between nodes, so
 * a report is a key of the broker for DescribeConfigs, which is not listed and only told to nodes that name it.
 */
import { type ClusterClient, type Node, requireNoError } from "../../client/cluster.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import {
  DescribeConfigs,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
} from "../../protocol/messages/32_describe_configs.ts";
import type { ReportKind, Reports } from "../../services/host.ts";

const KINDS: readonly ReportKind[] = ["clients", "traffic", "problems"];
const keyOf = (kind: ReportKind) => `takhin.report.${kind}`;

/** A value may have 32,767 bytes. Longer reports go on in further ones. */
const VALUE_CHARACTERS_MAX = 32_000;

/** The report that a request asks for; undefined where it asks for configs. */
export function reportAskedBy({ resources }: DescribeConfigsRequest): ReportKind | undefined {
  if (resources.length !== 1 || resources[0].resourceType !== ConfigResourceType.BROKER) return;
  const keys = resources[0].configurationKeys;
  return keys?.length === 1 ? KINDS.find((kind) => keyOf(kind) === keys[0]) : undefined;
}

/** A report as JSON in ASCII, which can be cut anywhere. Null, of a node that keeps none, has no value. */
export function reportAnswer(
  { resources: [{ resourceType, resourceName, configurationKeys }] }: DescribeConfigsRequest,
  report: Reports[ReportKind] | null,
): DescribeConfigsResponse {
  const escaped = (character: string) =>
    `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const text = report === null ? "" : JSON.stringify(report).replace(/[^ -~]/g, escaped);
  const configs = [];
  for (let at = 0; at < text.length; at += VALUE_CHARACTERS_MAX) {
    const value = text.slice(at, at + VALUE_CHARACTERS_MAX);
    configs.push({ name: configurationKeys![0], value, readOnly: true });
  }
  return { results: [{ resourceType, resourceName, configs }] };
}

/** Null where the node keeps no reports, since it serves nothing by HTTP. Throws as the client does. */
export async function askForReport<K extends ReportKind>(
  client: ClusterClient,
  node: Node,
  kind: K,
): Promise<Reports[K] | null> {
  const { results: [{ errorCode, errorMessage, configs }] } = await client.askNode(
    node,
    DescribeConfigs,
    {
      resources: [{
        resourceType: ConfigResourceType.BROKER,
        resourceName: String(node.id),
        configurationKeys: [keyOf(kind)],
      }],
    },
  );
  requireNoError(errorCode, errorMessage);
  return configs.length === 0 ? null : JSON.parse(configs.map(({ value }) => value).join(""));
}
