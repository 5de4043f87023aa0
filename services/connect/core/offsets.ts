/** Reads, alters and resets the offsets of connectors (KIP-875). */
import type { SourceOffset } from "../../../connect/data/record.ts";
import type { StoredConnector } from "../../../connect/store/connector.ts";
import { canonicalJson, offsetRecord } from "../../../connect/store/offset_records.ts";
import { sleep } from "../../../lib/async/clock.ts";
import { requireOwner, requirePermission } from "./authorization.ts";
import { audited, type ConnectContext, findConnector, runJob } from "./context.ts";
import { badRequest } from "./errors.ts";
import { withOffsetLock } from "./offset_lock.ts";
import {
  deleteSinkOffsets,
  parseSinkOffsets,
  readSinkOffsets,
  type RequestedOffset,
  writeSinkOffsets,
} from "./sink_offsets.ts";
import { readStatuses, statusOf } from "./statuses.ts";

/** How long a change waits for the tasks of a stopped connector to commit and end. */
const STOP_WAIT_MS = 10_000;
const STOP_POLL_MS = 50;

export async function connectorOffsets(
  context: ConnectContext,
  name: string,
): Promise<SourceOffset[]> {
  requirePermission(context, "Describe", name);
  const { type } = await findConnector(context, name);
  if (type === "source") return (await context.state.sourceOffsets()).positions(name);
  using cluster = context.host.clientOf(context.caller);
  return await readSinkOffsets(cluster, name);
}

function parseSourceOffset({ partition, offset }: RequestedOffset): SourceOffset {
  if (partition === null) {
    throw badRequest("The partition for a source connector offset cannot be null or missing");
  }
  for (const [field, value] of [partition, offset ?? {}].flatMap((each) => Object.entries(each))) {
    if (typeof value !== "object" || value === null) continue;
    throw badRequest(
      `Offsets may only contain primitive types as values, but field ${field} contains ` +
        (Array.isArray(value) ? "ARRAY" : "MAP"),
    );
  }
  return { partition, offset };
}

/** Tasks that outlast the wait are fenced if they are sources, and make the change fail if they are sinks. */
async function waitForTasksToEnd(
  context: ConnectContext,
  connector: StoredConnector,
): Promise<void> {
  const { clock } = context.host;
  const deadlineMs = clock.monotonic() + STOP_WAIT_MS;
  while (clock.monotonic() < deadlineMs) {
    if (statusOf(context, connector, await readStatuses(context, [connector])).tasks.length === 0) {
      return;
    }
    await sleep(clock, STOP_POLL_MS);
  }
}

/** Null resets all offsets. Returns whether the connector has checked the offsets. */
async function changeSourceOffsets(
  context: ConnectContext,
  connector: StoredConnector,
  requested: readonly RequestedOffset[] | null,
): Promise<boolean> {
  const { host, state } = context;
  const { name, config } = connector;
  const altered = requested?.map(parseSourceOffset);
  const isChecked = await runJob(context, {
    kind: "checkOffsets",
    config: Object.entries(config),
    offsets: canonicalJson((altered ?? []).map((each) => ({ ...each }))),
  });
  if (context.isDryRun) return isChecked;
  await withOffsetLock(context, connector, async () => {
    await host.connect.fenceTasks(name, connector.taskIdsUsed);
    const stored = await state.sourceOffsets();
    const records = altered?.map((offset) => offsetRecord(name, offset)) ??
      stored.tombstones(name);
    const problem = stored.capacityProblem(records);
    if (problem !== null) throw badRequest(problem);
    // A reset deletes the results of the snapshot requests, which would make them pending again.
    await state.configs.change(name, (all) => {
      const current = all.get(name);
      return requested === null && current?.snapshots
        ? { ...current, snapshots: undefined }
        : undefined;
    });
    await state.writeSourceOffsets(records);
  });
  return isChecked;
}

async function changeSinkOffsets(
  context: ConnectContext,
  connector: StoredConnector,
  requested: readonly RequestedOffset[] | null,
): Promise<boolean> {
  const offsets = requested && parseSinkOffsets(requested);
  if (context.isDryRun) return true;
  using cluster = context.host.clientOf(context.caller);
  const { name } = connector;
  await withOffsetLock(
    context,
    connector,
    () =>
      offsets === null
        ? deleteSinkOffsets(cluster, name)
        : writeSinkOffsets(cluster, name, offsets),
  );
  return true;
}

/** Alters the given offsets, or resets all of them for null. Returns the message for the response. */
export function modifyOffsets(
  context: ConnectContext,
  name: string,
  requested: readonly RequestedOffset[] | null,
): Promise<string> {
  requirePermission(context, "AlterConfigs", name);
  if (requested?.length === 0) {
    throw badRequest("Partitions / offsets need to be provided for an alter offsets request");
  }
  return context.state.exclusively(name, async () => {
    const connector = await findConnector(context, name);
    requireOwner(context, connector);
    if (connector.targetState !== "STOPPED") {
      throw badRequest(
        "Connectors must be in the STOPPED state before their offsets can be modified. This can " +
          "be done for the specified connector by issuing a 'PUT' request to the " +
          `'/connectors/${name}/stop' endpoint`,
      );
    }
    const change = connector.type === "source" ? changeSourceOffsets : changeSinkOffsets;
    if (context.isDryRun) {
      await change(context, connector, requested);
      return "The offsets for this connector can be modified";
    }
    await waitForTasksToEnd(context, connector);
    const event = { operation: requested ? "alter offsets" : "reset offsets", connector: name };
    const isChecked = await audited(context, event, () => change(context, connector, requested));
    const verb = requested ? "altered" : "reset";
    if (isChecked) return `The offsets for this connector have been ${verb} successfully`;
    return `The Connect framework-managed offsets for this connector have been ${verb} ` +
      "successfully. However, if this connector manages offsets externally, they will need to be " +
      `manually ${verb} in the system that the connector uses.`;
  });
}
