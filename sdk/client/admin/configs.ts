/** One attempt of each admin call on configs. */
import {
  type ConfigEntry,
  type ConfigResource,
  readConfigs,
  writeConfigs,
} from "../../../client/admin/configs.ts";
import { nullOn, type RequestSender, viaBroker } from "../../../client/admin/requests.ts";
import { ClientError, detailsOf } from "../errors.ts";
import type { ConfigEntries } from "./arguments.ts";
import type { Session } from "./session.ts";
import { notFound } from "./topics.ts";

const ifMissing = nullOn("UNKNOWN_TOPIC_OR_PARTITION");

/** Returns the broker that the resource names, or null if any broker serves the resource. */
async function ownerOf(
  session: Session,
  { type, name }: ConfigResource,
): Promise<RequestSender | null> {
  const nodes = await session.cluster.nodes();
  if (type !== "broker" || name === "") return null;
  const node = nodes.find(({ id }) => String(id) === name);
  if (node !== undefined) return viaBroker(session.cluster, node);
  throw new ClientError(
    "BROKER_NOT_AVAILABLE",
    `Broker ${name} is not available: start it, or use one of ${
      nodes.map(({ id }) => id).join(", ")
    }`,
    detailsOf(session.mayHaveChanged ? "repeatable" : "failed", true, undefined),
  );
}

export async function describeConfigs(
  session: Session,
  resource: ConfigResource,
): Promise<Record<string, string | null>> {
  const broker = await ownerOf(session, resource) ?? session.cluster;
  const configs = await readConfigs(broker, resource).catch(ifMissing);
  if (configs === null) throw notFound(session, `Topic "${resource.name}"`);
  return Object.fromEntries(configs.map(({ name, value }) => [name, value]));
}

function shows(
  entry: ConfigEntry | undefined,
  { type, name }: ConfigResource,
  value: string | null,
): boolean {
  if (entry?.source !== (name === "" ? "cluster" : type)) return value === null;
  if (value === null) return false;
  // The broker formats the parsed value, for example 1 as 1.0.
  const normalized = (text: string) => Number(text) || text.replace(/\s|\.0$/g, "").toLowerCase();
  return entry.value === null || normalized(entry.value) === normalized(value);
}

export async function alterConfigs(
  session: Session,
  resource: ConfigResource,
  edits: ConfigEntries,
): Promise<void> {
  const owner = await ownerOf(session, resource);
  const write = () => writeConfigs(owner ?? session.cluster, resource, edits);
  if (await session.change(write).catch(ifMissing) === null) {
    throw notFound(session, `Topic "${resource.name}"`);
  }
  const keys = edits.map(([name]) => name);
  await session.propagation(async (broker) => {
    const configs = await readConfigs(owner ?? broker, resource, { keys });
    return edits.every(([key, value]) =>
      shows(configs.find(({ name }) => name === key), resource, value)
    );
  });
}
