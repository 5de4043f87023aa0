/** Agreement: with each replica as the leader, the committed records and latest values are those of the model. */
import { InvariantViolationError } from "../../core/simulation.ts";
import type { AgreementCluster } from "./cluster.ts";
import {
  describeWrite,
  type Model,
  type Transaction,
  type Visibility,
  type Write,
} from "./model.ts";
import { Reader, type ServedRecord } from "./reader.ts";
import { EVENTS, OFFSETS, TABLE, WRITTEN_TOPICS } from "./variant.ts";

/** The data that one leader serves. */
interface View {
  readonly source: string;
  readonly records: Readonly<Record<string, readonly ServedRecord[]>>;
  /** For each compacted topic, the latest write of each key that has a value. */
  readonly latest: Readonly<Record<string, ReadonlyMap<string, number>>>;
}

function violation(message: string): never {
  throw new InvariantViolationError(`no agreement: ${message}`);
}

async function readView(cluster: AgreementCluster, model: Model, node: number): Promise<View> {
  const reader = new Reader(cluster.createClient());
  const retry = async <T extends object>(read: () => Promise<T | string>): Promise<T> => {
    let result: T | string = "";
    await cluster.untilResolved(async () => {
      result = await read();
      return typeof result === "string" ? `on node ${node}, ${result}` : null;
    });
    return result as unknown as T;
  };
  const records: Record<string, ServedRecord[]> = {};
  for (const topic of WRITTEN_TOPICS) {
    records[topic] = await retry(() => reader.readAll(node, topic));
  }
  const table = new Map<string, number>();
  for (const { key, id } of records[TABLE]) {
    if (id === null) table.delete(key);
    else table.set(key, id);
  }
  const groups = [...writesByKey(model, OFFSETS).keys()];
  const offsets = await retry(() => reader.groupOffsets(node, groups));
  return { source: `node ${node}`, records, latest: { [TABLE]: table, [OFFSETS]: offsets } };
}

function writesByKey({ writes }: Model, topic: string): Map<string, Write[]> {
  return Map.groupBy(writes.filter((write) => write.topic === topic), ({ key }) => key);
}

/** Throws if a record belongs to a transaction whose commit was never requested. */
export function checkCommitted(
  model: Model,
  source: string,
  records: readonly ServedRecord[],
): void {
  for (const { id, offset } of records) {
    if (id === null) continue;
    const write = { ...model.writes[id], offset };
    if (model.visibilityOf(write) === "forbidden") {
      violation(`${source} serves the uncommitted ${describeWrite(write)}`);
    }
  }
}

/** A commit without a response may have either outcome, but the same one for all of its writes. */
function resolveOutcomes(model: Model, { records }: View): (write: Write) => Visibility {
  const served = new Set(Object.values(records).flat().map(({ id }) => id));
  const outcomes = new Map<Transaction | null, Visibility>();
  for (const write of model.writes) {
    const { id, topic, transaction } = write;
    if (!transaction?.isCommitRequested || !model.isAtomic(transaction)) continue;
    if (served.has(id)) outcomes.set(transaction, "required");
    else if (topic === EVENTS && model.isDurable(write) && !outcomes.has(transaction)) {
      outcomes.set(transaction, "forbidden");
    }
  }
  return (write) => {
    const visibility = model.visibilityOf(write);
    if (visibility !== "optional" || !model.isDurable(write)) return visibility;
    return outcomes.get(write.transaction) ?? visibility;
  };
}

function checkEvents(
  model: Model,
  { source, records }: View,
  visibilityOf: (write: Write) => Visibility,
): void {
  const served = Map.groupBy(records[EVENTS], ({ id }) => id);
  for (const write of model.writes.filter(({ topic }) => topic === EVENTS)) {
    const offsets = served.get(write.id)?.map(({ offset }) => offset) ?? [];
    if (offsets.length > 1) violation(`${source} repeats ${describeWrite(write)} at ${offsets}`);
    if (visibilityOf(write) === "required" && offsets[0] !== write.offset) {
      violation(`${source} lacks the committed ${describeWrite(write)}`);
    }
  }
}

function checkLatest(
  model: Model,
  { source, latest }: View,
  visibilityOf: (write: Write) => Visibility,
): void {
  for (const [topic, values] of Object.entries(latest)) {
    for (const [key, writes] of writesByKey(model, topic)) {
      const id = values.get(key);
      const required = writes.findLast((write) => visibilityOf(write) === "required");
      if (id === undefined && required === undefined) continue;
      // A write without an acknowledgment may have been appended after later ones.
      const candidates = writes.filter((write) =>
        visibilityOf(write) !== "forbidden" &&
        (write.id >= (required?.id ?? 0) || write.acknowledgment === null)
      );
      if (candidates.some((write) => id === undefined ? write.isTombstone : write.id === id)) {
        continue;
      }
      const actual = id === undefined ? "no value" : describeWrite(model.writes[id]);
      const expected = required === undefined ? "no value" : describeWrite(required);
      violation(`${source} serves ${actual} instead of ${expected}`);
    }
  }
}

/** Even if the model allows several results, all replicas must have the same one. */
function checkEqual(model: Model, a: View, b: View): void {
  const idsOf = ({ records, latest }: View) =>
    new Set([
      ...records[EVENTS].map(({ id }) => id!),
      ...latest[TABLE].values(),
      ...latest[OFFSETS].values(),
    ]);
  for (const id of idsOf(a).symmetricDifference(idsOf(b))) {
    violation(`only one of ${a.source} and ${b.source} serves ${describeWrite(model.writes[id])}`);
  }
}

/** The applications must have stopped. */
export async function checkAgreement(cluster: AgreementCluster, model: Model): Promise<void> {
  let first: View | undefined;
  for (const machine of cluster.sim.shuffled(cluster.machines)) {
    await cluster.elect(machine);
    const view = await readView(cluster, model, machine.id);
    checkCommitted(model, view.source, Object.values(view.records).flat());
    const visibilityOf = resolveOutcomes(model, view);
    checkEvents(model, view, visibilityOf);
    checkLatest(model, view, visibilityOf);
    checkEqual(model, first ??= view, view);
  }
}
