/**
 * The two cluster-wide configs that record a drain or a rebalance and its throttle. They are separate
 * from Kafka's replication throttles, which stay as they are. The controller deletes both when no
 * reassignment is left.
 */
import { REASSIGNMENT_OPERATION, REASSIGNMENT_RATE } from "../../../config/reassignment_keys.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ifAvailable } from "../../availability.ts";
import type { ClusterClient, Node } from "../../cluster.ts";
import { BROKER_MS_MAX } from "./disks.ts";
import { brokerResource, type ConfigEdit, readConfigs, writeConfigs } from "../configs.ts";
import { nullOn, viaBroker } from "../requests.ts";

/** The lowest throttle, in bytes per second. A lower value is almost certainly a missing unit. */
export const THROTTLE_BYTES_PER_SECOND_MIN = 1_000;

export interface RecordedOperation {
  readonly kind: "drain" | "rebalance";
  readonly broker: number | null;
  readonly startedAt: number;
  /** The planned totals. Completed reassignments are not listed anywhere else. */
  readonly partitions: number;
  readonly bytes: number | null;
}

export interface OperationConfigs {
  readonly operation: RecordedOperation | null;
  readonly throttleBytesPerSecond: number | null;
}

export const NO_OPERATION: OperationConfigs = { operation: null, throttleBytesPerSecond: null };

const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;

/** Returns null for an invalid value, which any client with AlterConfigs can write. */
function parseOperation(text: string): RecordedOperation | null {
  try {
    const { kind, broker, startedAt, partitions, bytes } = parsePlainJson(text) ?? {};
    const isValid = (kind === "drain" || kind === "rebalance") &&
      [startedAt, partitions].every(isCount) &&
      [broker, bytes].every((value) => value === null || isCount(value));
    return isValid ? { kind, broker, startedAt, partitions, bytes } : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns null if the caller lacks the DescribeConfigs permission. */
export async function readOperationConfigs(
  cluster: ClusterClient,
): Promise<OperationConfigs | null> {
  const keys = [REASSIGNMENT_OPERATION, REASSIGNMENT_RATE];
  const configs = await readConfigs(cluster, brokerResource(), { keys })
    .catch(nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  if (configs === null) return null;
  const valueOf = (key: string) => configs.find(({ name }) => name === key)?.value ?? null;
  const rate = valueOf(REASSIGNMENT_RATE);
  return {
    operation: parseOperation(valueOf(REASSIGNMENT_OPERATION) ?? "null"),
    throttleBytesPerSecond: rate === null ? null : Math.min(Number(rate), Number.MAX_SAFE_INTEGER),
  };
}

/** Null deletes a config, and an omitted one is unchanged. */
export async function writeOperationConfigs(
  cluster: ClusterClient,
  { operation, throttleBytesPerSecond }: Partial<OperationConfigs>,
): Promise<void> {
  const values = [[REASSIGNMENT_OPERATION, operation], [
    REASSIGNMENT_RATE,
    throttleBytesPerSecond,
  ]] as const;
  const edits = values.filter(([, value]) => value !== undefined)
    .map(([name, value]): ConfigEdit => [name, value === null ? null : JSON.stringify(value)]);
  await writeConfigs(cluster, brokerResource(), edits);
}

const notAuthorized = () =>
  new KafkaError(
    "CLUSTER_AUTHORIZATION_FAILED",
    "A throttle requires the AlterConfigs permission for the cluster",
  );

/** Kafka stores unknown broker configs and ignores them, but describes them as sensitive. */
async function supportProblem(cluster: ClusterClient, node: Node): Promise<KafkaError | null> {
  const configs = await readConfigs(viaBroker(cluster, node), brokerResource(node.id), {
    keys: [REASSIGNMENT_RATE],
  }).catch(nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  // AlterConfigs implies DescribeConfigs.
  if (configs === null) return notAuthorized();
  if (configs.some(({ name, isSensitive }) => name === REASSIGNMENT_RATE && !isSensitive)) {
    return null;
  }
  return new KafkaError(
    "UNSUPPORTED_VERSION",
    `Broker ${node.id} does not support ${REASSIGNMENT_RATE}. Omit the throttle, or use kafka-reassign-partitions --throttle`,
  );
}

async function permissionProblem(cluster: ClusterClient): Promise<KafkaError | null> {
  const edits: ConfigEdit[] = [[REASSIGNMENT_RATE, null]];
  const isAllowed = await writeConfigs(cluster, brokerResource(), edits, { validateOnly: true })
    .then(() => true, nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  return isAllowed ? null : notAuthorized();
}

/**
 * Returns the reason why the configs cannot be used in this cluster or by this caller, or null.
 * Brokers that are down or hung are skipped.
 */
export async function operationConfigsProblem(cluster: ClusterClient): Promise<KafkaError | null> {
  const results = await Promise.all(
    (await cluster.nodes()).map((node) => {
      const read = ifAvailable(supportProblem(cluster, node).then((problem) => ({ problem })));
      return awaitWithTimeout(cluster.clock, BROKER_MS_MAX, read);
    }),
  );
  const responses = results.filter((each) => each !== null);
  if (responses.length === 0) throw new KafkaError("REQUEST_TIMED_OUT", "No broker responded");
  return responses.find(({ problem }) => problem !== null)?.problem ??
    await permissionProblem(cluster);
}
