/**
 * Cutting a log from its end, as a follower does that has what its leader has not (KIP-101).
 *
 * A log may lose thousands of segments, and what its producers wrote before may have to be read, so that this is
 * done in steps. The last segment goes first: whatever comes in between finds a whole log that ends earlier.
 * Where descriptors are short it is begun again until there are some.
 *
 * After a power loss the log may be there again as it was before. What was appended since is gone then, so that
 * no record lies where another one is expected, as long as the history of epochs knows of none that came later.
 */
import { pause } from "../../lib/async/clock.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../../lib/fs/descriptor_retry.ts";
import { isOutOfDescriptors } from "../../lib/fs/files.ts";
import { atOnce, type Steps } from "../../lib/async/pacer.ts";
import type { LogHealth } from "./log_health.ts";
import type { LogParts } from "./log_parts.ts";
import { replayInSteps } from "../recovery/recover_producers.ts";

/** How long one turn of the event loop is held, in milliseconds. */
const TURN_MS_MAX = 5;

/** How many steps are taken between two looks at the clock. */
const STEPS_AT_ONCE = 32;

/** What is to become of a log. It may be begun anew at any point, until it has come to its end. */
type Cut = () => Steps<void>;

export class LogTruncation {
  private underWay: Cut | null = null;

  constructor(
    private readonly parts: LogParts,
    private readonly health: Pick<LogHealth<never>, "guard" | "guardLater" | "fail">,
  ) {}

  /** Has the log end at `offset`. Returns whether there was anything to cut. */
  async truncateTo(offset: number, waitsForDevice: boolean): Promise<boolean> {
    const { parts } = this;
    const cut = () => cutInSteps(parts, offset);
    if (offset < parts.offsets.logEndOffset) {
      await this.change(cut, waitsForDevice);
      return true;
    }
    await this.run(cut);
    if (!parts.leaderEpochs.isWritten) {
      await this.settle(parts.syncs.leaderEpochs(), waitsForDevice);
    }
    return false;
  }

  /** Gives up all records, and what is known of their epochs; the log begins and ends at `offset`. */
  startAnewAt(offset: number, waitsForDevice: boolean): Promise<void> {
    const { parts } = this;
    const cut = () => startAnewInSteps(parts, offset);
    // A power failure can bring nothing back into an empty log, so the next fsync is soon enough.
    const isEmpty = parts.segments.size === 0 && parts.leaderEpochs.hasWritten([]);
    if (isEmpty && !waitsForDevice && offset > parts.offsets.logEndOffset) return this.run(cut);
    return this.change(cut, waitsForDevice);
  }

  /** Until the device has the change, no epoch gets there that begins behind it. */
  private async change(cut: Cut, waitsForDevice: boolean): Promise<void> {
    const { leaderEpochs, syncs } = this.parts;
    leaderEpochs.hold();
    try {
      await this.run(cut);
    } catch (error) {
      leaderEpochs.release();
      throw error;
    }
    const onDevice = syncs.activeSegment().finally(() => leaderEpochs.release());
    await this.settle(onDevice.then(() => syncs.leaderEpochs()), waitsForDevice);
  }

  private async settle(work: Promise<void>, isAwaited: boolean): Promise<void> {
    const done = this.health.guardLater(work);
    if (isAwaited) await done;
    else done.catch((error) => this.health.fail(error));
  }

  /** What is few and small is done before this returns for the first time. */
  private async run(cut: Cut): Promise<void> {
    this.underWay = cut;
    for (let steps = cut(); this.underWay === cut;) {
      const outcome = this.health.guard(() => this.takeTurn(steps));
      if (outcome === "done") this.underWay = null;
      else {
        if (outcome === "short") steps = cut();
        await pause(this.parts.environment.clock, outcome === "short" ? DESCRIPTOR_BACKOFF_MS : 0);
      }
    }
  }

  /** Goes on with a cut, and says whether it is done, or descriptors are short. */
  private takeTurn(steps: Steps<void>): "done" | "more" | "short" {
    const { clock } = this.parts.environment;
    const endMs = clock.monotonic() + TURN_MS_MAX;
    try {
      do {
        for (let i = 0; i < STEPS_AT_ONCE; i++) if (steps.next().done === true) return "done";
      } while (clock.monotonic() < endMs);
      return "more";
    } catch (error) {
      if (!isOutOfDescriptors(error)) throw error;
      return "short";
    }
  }

  /** Does at once what is left to be done: something is to be appended. Throws `KafkaError`. */
  finish(): void {
    const { underWay } = this;
    if (underWay === null) return;
    this.health.guard(() => atOnce(underWay()));
    this.underWay = null;
  }
}

function* cutInSteps(parts: LogParts, offset: number): Steps<void> {
  const { segments, leaderEpochs } = parts;
  yield* dropSegments(parts, offset);
  if (offset < segments.first.baseOffset) restartAt(parts, offset);
  else if (offset < parts.offsets.logEndOffset) {
    // The batch that holds the offset goes as a whole.
    segments.truncateTo(offset);
    endAt(parts, offset);
  }
  leaderEpochs.truncateFromEnd(parts.offsets.logEndOffset);
  if (parts.hasStaleProducers) yield* reloadProducers(parts);
}

/** Gives up the segments that lie behind `offset`. */
function* dropSegments(parts: LogParts, offset: number): Steps<void> {
  const { segments } = parts;
  while (segments.count > 1 && segments.active.baseOffset > offset) {
    const { baseOffset } = segments.active;
    segments.deleteAfter(segments.count - 1);
    endAt(parts, baseOffset);
    yield;
  }
}

function endAt(parts: LogParts, offset: number): void {
  parts.offsets.setEnd(offset);
  parts.device.noteCut(parts.extent);
  parts.hasStaleProducers = true;
}

/** Finds out what the producers had written up to where the log ends now: each may repeat its last batches. */
function* reloadProducers(parts: LogParts): Steps<void> {
  const { segments, producerState, environment } = parts;
  const { logStartOffset, logEndOffset } = parts.offsets;
  if (!producerState.rewindTo(logEndOffset)) {
    const { producerIdExpirationMs } = segments.config;
    producerState.reload(
      logStartOffset,
      logEndOffset,
      environment.clock.now(),
      producerIdExpirationMs,
    );
    yield* replayInSteps([...segments], producerState, logEndOffset);
    producerState.takeSnapshot();
  }
  parts.hasStaleProducers = false;
}

function* startAnewInSteps(parts: LogParts, offset: number): Steps<void> {
  yield* dropSegments(parts, parts.segments.first.baseOffset);
  restartAt(parts, offset);
  parts.leaderEpochs.truncateFromEnd(0);
}

function restartAt(parts: LogParts, offset: number): void {
  parts.segments.restartAt(offset);
  parts.producerState.restartAt(offset);
  parts.offsets.resetTo(offset);
  parts.hasStaleProducers = false;
  parts.device.noteCut(parts.extent);
}
