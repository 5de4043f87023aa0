/** What is wrong with a node, each with its remedy. */
import { NO_LEADER } from "../../cluster/image/metadata_image.ts";
import type { HealthFacts } from "./health_facts.ts";
import type { Problem } from "../../services/host.ts";

/** Less than this share of a disk is little room. */
const ROOM_SHARE_MIN = 0.1;

/** A timer that comes later than this, at the 99th percentile, says that the event loop is overloaded. */
const DELAY_MS_MAX = 200;

/** What of it is wrong, and what to do. */
export function problemsOf(facts: HealthFacts): Problem[] {
  const { partitions, directories, controller, eventLoopDelayMs, toRecover, missingKeys } = facts;
  const problems: Problem[] = [];
  const add = (code: string, problem: string, remedy: string) =>
    void problems.push({ code, problem, remedy });
  if (toRecover.length > 0) {
    const bytes = toRecover.reduce((sum, left) => sum + left.bytes, 0);
    add(
      "recovering",
      `Logs are recovered after an unclean stop: ${bytes} bytes are left.`,
      "Wait for it.",
    );
  } else if (facts.notReadyBecause !== null) {
    add(
      "notServing",
      `Clients are not served: ${facts.notReadyBecause}.`,
      "See the last lines of the log.",
    );
  }
  for (const { path, isOffline, cause, freeBytes, sizeBytes } of directories) {
    if (isOffline) {
      add(
        "directoryOffline",
        `Log directory ${path} is offline: ${cause}`,
        "Make room or mend the disk, then restart the node.",
      );
    } else if (freeBytes !== null && freeBytes < sizeBytes! * ROOM_SHARE_MIN) {
      add(
        "diskFull",
        `The disk of ${path} has ${freeBytes} bytes left.`,
        "Lower the retention of large topics, or move partitions elsewhere.",
      );
    }
  }
  for (const key of missingKeys) {
    add(
      "keyMissing",
      `Records are encrypted with the key ${key}, which this node does not have.`,
      "Add it to takhin.encryption.keys.file; until then, the records cannot be read.",
    );
  }
  problems.push(...facts.internalTopics);
  if (controller.id === NO_LEADER && facts.state === "running") {
    add(
      "noController",
      "No controller is known.",
      "A majority of the controllers must run and reach each other.",
    );
  }
  const { leaderless, offlineHere, underMinIsr, underReplicated } = partitions;
  if (offlineHere > 0) {
    add(
      "replicasUnusable",
      `${offlineHere} replicas of this node cannot be used.`,
      "The log names the file that is damaged, or the directory that is offline.",
    );
  }
  if (leaderless > 0 && facts.state === "running") {
    add(
      "withoutLeader",
      `${leaderless} partitions have no leader.`,
      "Bring back the brokers that had them in sync.",
    );
  }
  if (underMinIsr > 0) {
    add(
      "underMinIsr",
      `${underMinIsr} partitions have fewer replicas in sync than min.insync.replicas.`,
      "Bring back their brokers; until then, writes with acks=all are refused.",
    );
  } else if (underReplicated > 0) {
    add(
      "underReplicated",
      `${underReplicated} partitions have replicas that are not in sync.`,
      "Bring back their brokers, or look at the disks and the network of those that run.",
    );
  }
  if (eventLoopDelayMs > DELAY_MS_MAX) {
    add(
      "overloaded",
      `The event loop is overloaded: timers come ${Math.round(eventLoopDelayMs)} ms late.`,
      "Have clients send larger batches, set quotas, or add a node.",
    );
  }
  return problems;
}
