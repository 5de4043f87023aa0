/** What is wrong with a node, each with its remedy. */
import { NO_LEADER } from "../../cluster/image/metadata_image.ts";
import type { HealthFacts } from "./health_facts.ts";
import type { Problem } from "../../services/host.ts";

/** Less than this share of a disk is little room. */
const ROOM_SHARE_MIN = 0.1;

/** A timer that comes later than this, at the 99th percentile, says that the event loop is overloaded. */
const DELAY_MS_MAX = 200;

/** Lists the node's problems, each with its remedy. */
export function problemsOf(facts: HealthFacts): Problem[] {
  return [
    ...readinessProblems(facts),
    ...storageProblems(facts),
    ...facts.internalTopics,
    ...controllerProblems(facts),
    ...partitionProblems(facts),
    ...loadProblems(facts),
  ];
}

function* readinessProblems({ toRecover, notReadyBecause }: HealthFacts): Iterable<Problem> {
  if (toRecover.length > 0) {
    const bytes = toRecover.reduce((sum, left) => sum + left.bytes, 0);
    yield {
      code: "recovering",
      problem: `Logs are recovered after an unclean stop: ${bytes} bytes are left.`,
      remedy: "Wait for it.",
    };
  } else if (notReadyBecause !== null) {
    yield {
      code: "notServing",
      problem: `Clients are not served: ${notReadyBecause}.`,
      remedy: "See the last lines of the log.",
    };
  }
}

function* storageProblems({ directories, missingKeys }: HealthFacts): Iterable<Problem> {
  for (const { path, isOffline, cause, freeBytes, sizeBytes } of directories) {
    if (isOffline) {
      yield {
        code: "directoryOffline",
        problem: `Log directory ${path} is offline: ${cause}`,
        remedy: "Make room or mend the disk, then restart the node.",
      };
    } else if (freeBytes !== null && freeBytes < sizeBytes! * ROOM_SHARE_MIN) {
      yield {
        code: "diskFull",
        problem: `The disk of ${path} has ${freeBytes} bytes left.`,
        remedy: "Lower the retention of large topics, or move partitions elsewhere.",
      };
    }
  }
  for (const key of missingKeys) {
    yield {
      code: "keyMissing",
      problem: `Records are encrypted with the key ${key}, which this node does not have.`,
      remedy: "Add it to takhin.encryption.keys.file; until then, the records cannot be read.",
    };
  }
}

function* controllerProblems({ controller, state }: HealthFacts): Iterable<Problem> {
  if (controller.id === NO_LEADER && state === "running") {
    yield {
      code: "noController",
      problem: "No controller is known.",
      remedy: "A majority of the controllers must run and reach each other.",
    };
  }
}

function* partitionProblems({ partitions, state }: HealthFacts): Iterable<Problem> {
  const { leaderless, offlineHere, underMinIsr, underReplicated } = partitions;
  if (offlineHere > 0) {
    yield {
      code: "replicasUnusable",
      problem: `${offlineHere} replicas of this node cannot be used.`,
      remedy: "The log names the file that is damaged, or the directory that is offline.",
    };
  }
  if (leaderless > 0 && state === "running") {
    yield {
      code: "withoutLeader",
      problem: `${leaderless} partitions have no leader.`,
      remedy: "Bring back the brokers that had them in sync.",
    };
  }
  if (underMinIsr > 0) {
    yield {
      code: "underMinIsr",
      problem: `${underMinIsr} partitions have fewer replicas in sync than min.insync.replicas.`,
      remedy: "Bring back their brokers; until then, writes with acks=all are refused.",
    };
  } else if (underReplicated > 0) {
    yield {
      code: "underReplicated",
      problem: `${underReplicated} partitions have replicas that are not in sync.`,
      remedy: "Bring back their brokers, or look at the disks and the network of those that run.",
    };
  }
}

function* loadProblems({ eventLoopDelayMs }: HealthFacts): Iterable<Problem> {
  if (eventLoopDelayMs > DELAY_MS_MAX) {
    yield {
      code: "overloaded",
      problem: `The event loop is overloaded: timers come ${Math.round(eventLoopDelayMs)} ms late.`,
      remedy: "Have clients send larger batches, set quotas, or add a node.",
    };
  }
}
