/**
 * Computes and stores a group's target assignment. A small one is part of a heartbeat's records. A
 * large one would block the event loop and exceed a batch, so it is computed and stored in the
 * background, member by member. The assignment epoch is stored last; until then, and after a
 * failover in between, the group has a mix of old and new targets.
 */
import { runToCompletion, type Steps } from "../../../lib/async/steps.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { GroupClass, GroupEnvironment } from "../group_store.ts";
import { appendTargetRecords, changedTargetRecord, type TargetFormat } from "./epochs.ts";
import type { ModernGroup, ModernMember } from "./modern_group.ts";
import { targetMetadataRecord } from "./records.ts";

const NO_RECORDS: readonly GroupRecord[] = [];

/** One run of an assignor, on an immutable snapshot of a group. */
export interface AssignorRun<T> {
  readonly memberIds: readonly string[];
  readonly isLarge: boolean;
  readonly steps: Steps<ReadonlyMap<string, T>>;
  /** Called once the background has stored every member's target. */
  readonly onStored?: (groupEpoch: number) => void;
}

export abstract class TargetAssignments<G extends ModernGroup<ModernMember, T>, T> {
  constructor(
    protected readonly env: GroupEnvironment,
    private readonly type: GroupClass<G>,
    private readonly format: TargetFormat<T>,
  ) {}

  /** The minimum time between two assignments of a group. */
  protected abstract intervalMs(groupId: string): number;
  /** Returns the run for the group as it is stored, or null if that must wait for a heartbeat. */
  protected abstract storedRun(group: G): AssignorRun<T> | null;

  protected hasIntervalElapsed(group: G): boolean {
    return group.mayAssign(this.intervalMs(group.groupId), this.env.context.now());
  }

  protected isDue(group: G, groupEpoch: number): boolean {
    return group.assignmentEpoch < groupEpoch && !group.isAssigning &&
      this.hasIntervalElapsed(group);
  }

  /** Returns the new targets, or null if they are computed in the background. */
  protected assign(
    group: G,
    groupEpoch: number,
    { memberIds, isLarge, steps }: AssignorRun<T>,
    records: GroupRecord[],
  ): ReadonlyMap<string, T> | null {
    if (isLarge) {
      this.assignLater(group);
      return null;
    }
    const targets = runToCompletion(steps);
    const nowMs = this.env.context.now();
    appendTargetRecords(group, this.format, { groupEpoch, nowMs, memberIds, targets }, records);
    return targets;
  }

  /** The timer runs after the heartbeat's records have been replayed. */
  private assignLater({ kind, groupId }: G): void {
    const { context } = this.env;
    context.timers.scheduleIfAbsent(`assign ${kind} group ${groupId}`, 0, () => {
      context.writeInBackground(this.assignInBackground(groupId));
      return { records: [], response: undefined, ephemeral: true };
    });
  }

  /** If a write fails, the assignment epoch stays behind, so the next heartbeat starts again. */
  private *assignInBackground(groupId: string): Generator<readonly GroupRecord[], void> {
    const { groups, context } = this.env;
    const group = groups.findOfType(this.type, groupId);
    if (group === undefined || !this.isDue(group, group.groupEpoch)) return;
    const { groupEpoch } = group;
    const run = this.storedRun(group);
    if (run === null) return;
    // The assignment epoch overtakes this run if the last member leaves.
    const isObsolete = () => groups.find(groupId) !== group || group.assignmentEpoch > groupEpoch;
    group.isAssigning = true;
    try {
      let step = run.steps.next();
      for (; step.done !== true; step = run.steps.next()) yield NO_RECORDS;
      for (const memberId of run.memberIds) {
        if (isObsolete()) return;
        // Nothing would delete the target of a member that has left.
        if (!group.hasMember(memberId)) continue;
        const record = changedTargetRecord(group, this.format, memberId, step.value);
        yield record === null ? NO_RECORDS : [record];
      }
      if (isObsolete()) return;
      run.onStored?.(groupEpoch);
      yield [targetMetadataRecord(group, groupEpoch, context.now())];
    } finally {
      group.isAssigning = false;
    }
  }
}
