/** Identifies a broker's machine by its incarnation ID (ADR 77). */
import type { Random } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { BrokerImage, MetadataImage } from "./metadata_image.ts";

/**
 * In base64, 48 bits and then UUID version 8. Kafka and earlier releases use version 4, which is
 * `Q` to `T`.
 */
const MACHINE_PREFIX = /^.{8}g/;

/** Returns a random UUID that starts with 48 bits of the kernel's boot ID, if that is known. */
export function newIncarnationId(random: Random, bootId?: string | null): string {
  const hex = bootId?.replace("-", "").match(/^[0-9a-f]{12}/)?.[0];
  const prefix = hex ? `${Uint8Array.fromHex(hex).toBase64({ alphabet: "base64url" })}g` : "";
  return prefix + randomUuid(random).slice(prefix.length);
}

/** Returns undefined if the broker's machine is unknown. */
export function machineOf({ incarnationId }: BrokerImage): string | undefined {
  return MACHINE_PREFIX.exec(incarnationId)?.[0];
}

/** Returns the brokers that are known not to share the machine of `nodeId`. */
export function brokersOnOtherMachines(
  brokers: MetadataImage["brokers"],
  nodeId: number,
): ReadonlySet<number> {
  const local = brokers.get(nodeId);
  const machine = local && machineOf(local);
  if (machine === undefined) return new Set();
  const others = brokers.values().filter((broker) => (machineOf(broker) ?? machine) !== machine);
  return new Set(others.map(({ id }) => id));
}

/** Whether the brokers are known to run on more than one machine. */
export function spansMachines(brokers: MetadataImage["brokers"], ids: readonly number[]): boolean {
  const machines = ids.flatMap((id) => brokers.has(id) ? machineOf(brokers.get(id)!) ?? [] : []);
  return machines.some((machine) => machine !== machines[0]);
}

/** Whether all unfenced brokers are known to share the machine of `nodeId`. */
export function runsOnOneMachine({ brokers }: MetadataImage, nodeId: number): boolean {
  const local = brokers.get(nodeId);
  const machine = local && machineOf(local);
  return brokers.values().every((broker) =>
    broker.id === nodeId || broker.fenced ||
    (machine !== undefined && machineOf(broker) === machine)
  );
}
