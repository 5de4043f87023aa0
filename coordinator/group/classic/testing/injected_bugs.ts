/** Bugs to inject into the classic group state machine, one per model run. */
import { GroupSettings } from "../../group_settings.ts";
import { ClassicGroup } from "../classic_group.ts";
import { ClassicGroups } from "../classic_groups.ts";
import { ClassicMember } from "../classic_member.ts";
import { LeaveHandler } from "../leaves.ts";
import { LiveRecords } from "../live_records.ts";
import { EMPTY_RESULT, Rebalances } from "../rebalances.ts";
import { StaticRejoinHandler } from "../static_rejoins.ts";
import { SyncHandler } from "../syncs.ts";
import { PendingResponses } from "../pending_responses.ts";

/** Calls `run` with a bug injected. */
type InjectedBug = (run: () => void) => void;

/** Temporarily replaces a method. */
function method<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  replace: (original: T[K]) => T[K],
): InjectedBug {
  return (run) => {
    const original = prototype[name];
    prototype[name] = replace(original);
    try {
      run();
    } finally {
      prototype[name] = original;
    }
  };
}

/** Temporarily replaces a getter. */
function getter<T extends object>(prototype: T, name: keyof T, value: unknown): InjectedBug {
  return (run) => {
    const original = Object.getOwnPropertyDescriptor(prototype, name)!;
    Object.defineProperty(prototype, name, { ...original, get: () => value });
    try {
      run();
    } finally {
      Object.defineProperty(prototype, name, original);
    }
  };
}

const rebalances = Rebalances.prototype;
const groups = ClassicGroups.prototype;
const group = ClassicGroup.prototype;

const disableKeepAlive = method(rebalances, "keepAlive", () => () => {});
const disableRebalance = method(rebalances, "prepareOrContinue", () => () => EMPTY_RESULT);

/** Wraps `original` so that it runs with another bug injected. */
function during<A extends unknown[], R>(
  withBug: InjectedBug,
  original: (...args: A) => R,
): (...args: A) => R {
  return function (this: unknown, ...args: A): R {
    let result: R | undefined;
    withBug(() => result = original.apply(this, args));
    return result!;
  };
}

export const INJECTED_BUGS: Readonly<Record<string, InjectedBug>> = {
  "a heartbeat does not extend the session": method(
    groups,
    "heartbeat",
    (original) => during(disableKeepAlive, original),
  ),
  "a dead member is never removed": disableKeepAlive,
  "a pending member never expires": method(
    rebalances,
    "scheduleSessionTimeout",
    (original) =>
      function (this: Rebalances, ...args) {
        if (args[0].hasMember(args[1])) original.apply(this, args);
      },
  ),
  "a rebalance does not bump the generation": method(
    group,
    "startNextGeneration",
    (original) =>
      function (this: ClassicGroup, nowMs) {
        const { generation } = this;
        original.call(this, nowMs);
        this.generation = generation;
      },
  ),
  "an assignment is returned before it is committed": method(
    SyncHandler.prototype,
    "sync",
    (original) =>
      function (this: SyncHandler, ...args) {
        const { records, onCommitted } = original.apply(this, args);
        onCommitted?.(null);
        return { records, response: undefined };
      },
  ),
  "a member of another generation receives an assignment": method(
    SyncHandler.prototype,
    "sync",
    (original) =>
      function (this: SyncHandler, target, request, respond) {
        return original.call(
          this,
          target,
          { ...request, generationId: target.generation },
          respond,
        );
      },
  ),
  "every member is treated as the leader": method(group, "isLeader", () => () => true),
  "syncs stay pending if the assignment cannot be persisted": method(
    rebalances,
    "failPendingSyncs",
    () => () => {},
  ),
  "a fenced member gets no response": method(
    PendingResponses.prototype,
    "fail",
    (original) =>
      function (this: PendingResponses<unknown>, memberId, error) {
        return error !== "FENCED_INSTANCE_ID" && original.call(this, memberId, error);
      },
  ),
  "the new ID of a rejoining static member is not persisted": method(
    StaticRejoinHandler.prototype,
    "replace",
    (original) =>
      function (this: StaticRejoinHandler, rejoin) {
        const { onCommitted } = original.call(this, rejoin);
        onCommitted?.(null);
        return EMPTY_RESULT;
      },
  ),
  "members that did not join stay in the next generation": getter(
    ClassicMember.prototype,
    "isStatic",
    true,
  ),
  "a leaving member does not trigger a rebalance": method(
    LeaveHandler.prototype,
    "leave",
    (original) => during(disableRebalance, original),
  ),
  "a group grows beyond group.max.size": getter(GroupSettings.prototype, "classicSizeMax", 99),
  "the selected protocol is not supported by all members": method(
    group,
    "chosenProtocol",
    () =>
      function (this: ClassicGroup) {
        return [...this.members.values()].at(-1)!.protocols.at(-1)!.name;
      },
  ),
  "assignments are not persisted": method(
    LiveRecords.prototype,
    "of",
    (original) =>
      function (this: LiveRecords, target) {
        return original.call(this, target, new Map());
      },
  ),
  "pending requests get no response when the coordinator moves": method(
    group,
    "failPendingRequests",
    () => () => {},
  ),
};
