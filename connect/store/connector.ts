/**
 * A connector as the config topic stores it, and its transitions. One record holds the whole connector,
 * so compaction cannot change the state.
 */
import type { RawConfig } from "../config/config_def.ts";
import type { SnapshotRequest } from "../plugins/plugin.ts";
import { CONNECT_STATUS_PARTITIONS } from "../../config/internal_topics.ts";

export const TARGET_STATES = ["RUNNING", "PAUSED", "STOPPED"] as const;
export type TargetState = typeof TARGET_STATES[number];

/** Identifies the credential with which a config was written. The tasks run only while it is valid. */
export type OwnerCredential =
  | { readonly kind: "apiKey"; readonly name: string; readonly fingerprint: string }
  | { readonly kind: "scram" | "plain"; readonly fingerprints: readonly string[] }
  /** The cluster does not store the identity: an OAuth token, a certificate, or an anonymous caller. */
  | { readonly kind: "external" }
  | { readonly kind: "removed" };

/** The caller that last wrote the config. The tasks run with its ACLs and quotas. */
export interface Owner {
  readonly principal: { readonly type: string; readonly name: string };
  /** The caller's address, for ACLs that name a host. */
  readonly host: string;
  /** Absent in the records of earlier versions. */
  readonly credential?: OwnerCredential;
}

export interface TaskAssignment {
  /** The task runs on the leader of this partition of the status topic. */
  readonly partition: number;
  /** Grows whenever the task must restart. A status of another generation is obsolete. */
  readonly generation: number;
  /** Whether a restart request started this generation. */
  readonly isRestart: boolean;
}

export interface StoredConnector {
  readonly name: string;
  /** Distinguishes the connector from a deleted one with the same name. */
  readonly id: string;
  readonly type: "source" | "sink";
  readonly pluginVersion: string;
  /** As the user wrote it, with `name` and unresolved variables. */
  readonly config: RawConfig;
  readonly owner: Owner;
  readonly targetState: TargetState;
  /** Set if the connector was paused before it started, or after it stopped. It then has no tasks (KIP-980). */
  readonly isIdle?: true;
  /** The highest generation that any task has had. */
  readonly generation: number;
  /** By task ID. A stopped connector keeps its assignments, but runs no tasks. */
  readonly tasks: readonly TaskAssignment[];
  /** The highest task count so far. The transactional IDs from `tasks.length` up to it must be fenced. */
  readonly taskIdsUsed: number;
  /** Grows when the active topics are reset (KIP-558). */
  readonly topicsEpoch: number;
  /** The latest snapshot requests, oldest first. The offset topic has their results. */
  readonly snapshots?: readonly SnapshotRequest[];
  /** The IDs of the latest dismissed problems. */
  readonly dismissed?: readonly string[];
  /** The IDs of the resource that it claims. The first is derived from `config`, the others from its validation. */
  readonly claimIds?: readonly string[];
  /**
   * The offsets in the config topic of the last two records that started tasks. `latest` is null if
   * it is this record. `ConfigStore` sets it on each change, and earlier versions omit it.
   */
  readonly starts?: { readonly latest: number | null; readonly previous: number | null };
  /** Set while a node modifies the offsets. Other changes wait until it is removed, or until the Unix time. */
  readonly offsetLock?: { readonly holder: string; readonly expiresMs: number };
}

export type Connectors = ReadonlyMap<string, StoredConnector>;

/** A validated config. */
export interface ConnectorSpec
  extends
    Pick<StoredConnector, "name" | "type" | "pluginVersion" | "config" | "owner" | "claimIds"> {
  readonly taskCount: number;
}

/** The tasks that must be running or paused. */
export function activeTasks(connector: StoredConnector): readonly TaskAssignment[] {
  return connector.targetState === "STOPPED" || connector.isIdle ? [] : connector.tasks;
}

/** Keeps the partitions of existing tasks, and gives each new task the least used one. */
function placeTasks(all: Connectors, name: string, count: number): number[] {
  const partitions = (all.get(name)?.tasks ?? []).slice(0, count).map((task) => task.partition);
  const usage = new Array<number>(CONNECT_STATUS_PARTITIONS).fill(0);
  for (const { tasks } of all.values()) for (const { partition } of tasks) usage[partition]++;
  while (partitions.length < count) {
    const partition = usage.indexOf(Math.min(...usage));
    usage[partition]++;
    partitions.push(partition);
  }
  return partitions;
}

const idleIfPaused = (state: TargetState) => state === "PAUSED" ? { isIdle: true } as const : {};

/** Creates the connector or replaces its config, which restarts all tasks. `initial` applies only to a new one. */
export function withConfig(
  all: Connectors,
  { taskCount, ...spec }: ConnectorSpec,
  initial: Pick<StoredConnector, "id" | "targetState">,
): StoredConnector {
  const previous = all.get(spec.name) ??
    {
      ...initial,
      ...idleIfPaused(initial.targetState),
      generation: 0,
      taskIdsUsed: 0,
      topicsEpoch: 0,
    };
  const generation = previous.generation + 1;
  return {
    ...previous,
    ...spec,
    generation,
    tasks: placeTasks(all, spec.name, taskCount)
      .map((partition) => ({ partition, generation, isRestart: false })),
    taskIdsUsed: Math.max(previous.taskIdsUsed, taskCount),
  };
}

function withNewGeneration(
  connector: StoredConnector,
  taskIds: readonly number[],
  isRestart: boolean,
): StoredConnector {
  const generation = connector.generation + 1;
  const tasks = connector.tasks
    .map((task, id) => taskIds.includes(id) ? { ...task, generation, isRestart } : task);
  return { ...connector, generation, tasks };
}

/** Leaving STOPPED starts a new generation, so a node that missed the stop still reloads the offsets. */
export function withTargetState(
  connector: StoredConnector,
  targetState: TargetState,
): StoredConnector {
  if (connector.targetState === targetState) return connector;
  const { isIdle: _, ...next } = { ...connector, targetState };
  if (connector.targetState !== "STOPPED") return next;
  const started = withNewGeneration(next, [...next.tasks.keys()], false);
  return { ...started, ...idleIfPaused(targetState) };
}

export function withRestart(
  connector: StoredConnector,
  taskIds: readonly number[],
): StoredConnector {
  return taskIds.length === 0 ? connector : withNewGeneration(connector, taskIds, true);
}

export function withTopicsReset(connector: StoredConnector): StoredConnector {
  return { ...connector, topicsEpoch: connector.topicsEpoch + 1 };
}
