/** Reads which user owns each connector, for clients, which cannot read the config topic. */
import { CONNECT_CONFIGS_TOPIC } from "../../config/internal_topics.ts";
import { connectorNameOf, decodeConnector } from "../../connect/store/config_records.ts";
import { type Fold, PartitionReplay } from "../../connect/store/partition_replay.ts";
import type { TextRecord } from "../../client/sequenced_topic.ts";
import type { ConnectorOwner } from "../../protocol/node_report.ts";
import { type NodeParts, RUNTIME_CLIENT_ID } from "./node_parts.ts";

class Owners implements Fold {
  readonly byConnector = new Map<string, ConnectorOwner>();

  apply(record: TextRecord): void {
    const connector = connectorNameOf(record);
    if (connector === null) return;
    this.byConnector.delete(connector);
    if (record.value === null) return;
    const { principal, credential } = decodeConnector(connector, record.value).owner;
    if ((credential?.kind ?? "scram") !== "scram" || principal.type !== "User") return;
    this.byConnector.set(connector, { connector, scramUser: principal.name });
  }
}

/** Throws `KafkaError` and `ConnectionError`. */
export async function readConnectorOwners(
  { host, logger, services }: NodeParts,
): Promise<ConnectorOwner[]> {
  if (!services.image.topicsByName.has(CONNECT_CONFIGS_TOPIC)) return [];
  using cluster = host.internalClient(RUNTIME_CLIENT_ID);
  const options = { cluster, logger, topic: CONNECT_CONFIGS_TOPIC, partition: 0 };
  const owners = await new PartitionReplay(options, () => new Owners()).read();
  return [...owners.byConnector.values()];
}
