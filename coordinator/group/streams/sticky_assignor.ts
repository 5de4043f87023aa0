/**
 * The `sticky` task assignor (KIP-1071). It balances tasks over the members, moves as few as
 * possible, and never gives a process the same task twice. Ties are broken by ID, so the result has
 * the properties of Kafka's but can differ from it.
 */
import type { Steps } from "../../../lib/async/steps.ts";
import { MinHeap } from "../../../lib/collections/min_heap.ts";
import type { TaskOffset } from "./task_offsets.ts";
import type { TargetTasks, Tasks } from "./tasks.ts";
import type { SubtopologyTasks } from "./topology/configured_topology.ts";

export interface AssignorMember {
  readonly memberId: string;
  /** Members are the stream threads of a process. */
  readonly processId: string;
  readonly previous: Tasks | TargetTasks;
  readonly taskOffsets?: readonly TaskOffset[];
}

interface Process {
  readonly rank: number;
  readonly members: Member[];
  taskCount: number;
  /** Built on first use, and dropped when a specific member gets a task. */
  membersByLoad: MinHeap<Member> | null;
}

interface Member {
  readonly rank: number;
  readonly process: Process;
  readonly active: Map<string, Set<number>>;
  readonly standby: Map<string, Set<number>>;
  taskCount: number;
}

/** A member that has local state for a task. */
interface StateHolder {
  readonly member: Member;
  readonly isStandby: boolean;
  offset: number;
}

interface Task {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly isStateful: boolean;
  previousOwner: Member | null;
  stateHolders: StateHolder[] | null;
  /** The process with the active task. */
  owner: Process | null;
  standbys: Process[] | null;
}

const loadOf = ({ taskCount, members }: Process) => taskCount / members.length;
const byProcessLoad = (a: Process, b: Process) => loadOf(a) - loadOf(b) || a.rank - b.rank;
const byMemberLoad = (a: Member, b: Member) => a.taskCount - b.taskCount || a.rank - b.rank;

/** Whether the process has the task in any role. */
const holds = (process: Process, task: Task) =>
  task.owner === process || task.standbys?.includes(process) === true;

/** The number of tasks per member, recomputed for the other members whenever one reaches it. */
class Quota {
  constructor(private tasks: number, private members: number) {}

  private get limit(): number {
    return this.members === 0 ? 0 : Math.ceil(this.tasks / this.members);
  }

  admits(member: Member): boolean {
    return member.taskCount < this.limit;
  }

  onAssigned({ taskCount }: Member): void {
    if (taskCount !== this.limit) return;
    this.members--;
    this.tasks -= taskCount;
  }
}

/** Returns each member's target, keyed by member ID. `subtopologies` must be in ascending order. */
export function* assignTasks(
  specs: readonly AssignorMember[],
  subtopologies: ReadonlyMap<string, SubtopologyTasks>,
  standbyReplicas: number,
): Steps<Map<string, TargetTasks>> {
  const tasks = yield* createTasks(subtopologies);
  const processes = new Map<string, Process>();
  const members = new Map<string, Member>();
  for (const spec of specs.toSorted((a, b) => a.memberId < b.memberId ? -1 : 1)) {
    let process = processes.get(spec.processId);
    if (process === undefined) {
      process = { rank: processes.size, members: [], taskCount: 0, membersByLoad: null };
      processes.set(spec.processId, process);
    }
    const rank = members.size;
    const member: Member = { rank, process, active: new Map(), standby: new Map(), taskCount: 0 };
    process.members.push(member);
    members.set(spec.memberId, member);
    addPreviousTasks(member, spec, tasks);
    yield;
  }
  if (members.size > 0) {
    const all = [...tasks.values()].flat();
    yield* new TaskPlacement(all, [...processes.values()], members.size, standbyReplicas).run();
  }
  return new Map(Array.from(members, ([id, { active, standby }]) => [id, { active, standby }]));
}

function* createTasks(
  subtopologies: ReadonlyMap<string, SubtopologyTasks>,
): Steps<Map<string, Task[]>> {
  const tasks = new Map<string, Task[]>();
  for (const [subtopologyId, { taskCount, isStateful }] of subtopologies) {
    const list: Task[] = [];
    for (let partition = 0; partition < taskCount; partition++) {
      list.push({
        subtopologyId,
        partition,
        isStateful,
        previousOwner: null,
        stateHolders: null,
        owner: null,
        standbys: null,
      });
    }
    tasks.set(subtopologyId, list);
    yield;
  }
  return tasks;
}

function addPreviousTasks(
  member: Member,
  { previous, taskOffsets = [] }: AssignorMember,
  tasks: ReadonlyMap<string, readonly Task[]>,
): void {
  forEachTask(previous.active, tasks, (task) => task.previousOwner = member);
  forEachTask(previous.standby, tasks, (task) => {
    (task.stateHolders ??= []).push({ member, isStandby: true, offset: 0 });
  });
  for (const { subtopologyId, partition, offset } of taskOffsets) {
    const task = tasks.get(subtopologyId)?.[partition];
    if (task === undefined) continue;
    const last = task.stateHolders?.at(-1);
    if (last?.member === member) last.offset = offset;
    else (task.stateHolders ??= []).push({ member, isStandby: false, offset });
  }
}

/** Skips the tasks that no longer exist. */
function forEachTask(
  ids: AssignorMember["previous"]["active"],
  tasks: ReadonlyMap<string, readonly Task[]>,
  visit: (task: Task) => void,
): void {
  for (const [subtopologyId, partitions] of ids) {
    const list = tasks.get(subtopologyId) ?? [];
    for (const partition of partitions.keys()) {
      if (list[partition] !== undefined) visit(list[partition]);
    }
  }
}

/**
 * Previous holders are served in partition order, so that a member keeps the same partitions of all
 * subtopologies. The remaining tasks are placed in subtopology order, which spreads each of them.
 */
class TaskPlacement {
  private readonly byPartition: readonly Task[];
  private readonly activeQuota: Quota;
  private readonly totalQuota: Quota;

  constructor(
    private readonly bySubtopology: readonly Task[],
    private readonly processes: readonly Process[],
    memberCount: number,
    private readonly standbyReplicas: number,
  ) {
    this.byPartition = bySubtopology.toSorted((a, b) => a.partition - b.partition);
    const standbyCount = bySubtopology.filter((task) => task.isStateful).length * standbyReplicas;
    this.activeQuota = new Quota(bySubtopology.length, memberCount);
    this.totalQuota = new Quota(bySubtopology.length + standbyCount, memberCount);
  }

  *run(): Steps<void> {
    yield* this.placeActiveTasks();
    if (this.standbyReplicas > 0) yield* this.placeStandbyTasks();
  }

  private *placeActiveTasks(): Steps<void> {
    for (const task of this.byPartition) {
      this.keep(task, task.previousOwner, this.activeQuota);
      yield;
    }
    for (const task of this.byPartition) {
      if (task.owner !== null) continue;
      this.keep(task, bestStateHolder(task), this.activeQuota);
      yield;
    }
    const queue = new MinHeap(this.processes, byProcessLoad);
    for (const task of this.bySubtopology) {
      if (task.owner !== null) continue;
      this.placeOnLeastLoaded(task, queue);
      yield;
    }
  }

  private *placeStandbyTasks(): Steps<void> {
    // Replicas beyond one per other process have nowhere to go.
    const replicas = Math.min(this.standbyReplicas, this.processes.length - 1);
    const needsReplica = (task: Task) => task.isStateful && (task.standbys?.length ?? 0) < replicas;
    for (const task of this.byPartition.toReversed()) {
      while (needsReplica(task)) {
        const isKept = this.keep(task, task.previousOwner, this.totalQuota) ||
          this.keep(task, bestStateHolder(task), this.totalQuota);
        if (!isKept) break;
      }
      yield;
    }
    const queue = new MinHeap(this.processes, byProcessLoad);
    for (const task of this.bySubtopology.toReversed()) {
      while (needsReplica(task)) this.placeOnLeastLoaded(task, queue);
      yield;
    }
  }

  /** Gives the task to a previous holder, and returns false if that member cannot take it. */
  private keep(task: Task, member: Member | null, quota: Quota): boolean {
    if (member === null || holds(member.process, task) || !quota.admits(member)) return false;
    member.process.membersByLoad = null;
    this.add(task, member);
    return true;
  }

  /** At least one process must not hold the task yet. */
  private placeOnLeastLoaded(task: Task, queue: MinHeap<Process>): void {
    const skipped: Process[] = [];
    let process = queue.pop()!;
    for (; holds(process, task); process = queue.pop()!) skipped.push(process);
    const members = process.membersByLoad ??= new MinHeap(process.members, byMemberLoad);
    const member = members.pop()!;
    this.add(task, member);
    members.push(member);
    queue.push(process);
    for (const each of skipped) queue.push(each);
  }

  /** The first placement of a task is the active one. */
  private add(task: Task, member: Member): void {
    const isActive = task.owner === null;
    if (isActive) task.owner = member.process;
    else (task.standbys ??= []).push(member.process);
    const tasks = isActive ? member.active : member.standby;
    const partitions = tasks.get(task.subtopologyId);
    if (partitions === undefined) tasks.set(task.subtopologyId, new Set([task.partition]));
    else partitions.add(task.partition);
    member.taskCount++;
    member.process.taskCount++;
    if (isActive) this.activeQuota.onAssigned(member);
    this.totalQuota.onAssigned(member);
  }
}

const byFreshness = (a: StateHolder, b: StateHolder) =>
  Number(b.isStandby) - Number(a.isStandby) || b.offset - a.offset;

/**
 * Returns the member with the most recent state whose process does not have the task. Older state
 * wins only if both its member and its process are less loaded.
 */
function bestStateHolder(task: Task): Member | null {
  let best: Member | null = null;
  for (const { member } of task.stateHolders?.sort(byFreshness) ?? []) {
    if (holds(member.process, task)) continue;
    best ??= member;
    if (member.taskCount < best.taskCount && loadOf(member.process) < loadOf(best.process)) {
      best = member;
    }
  }
  return best;
}
