/** Decides when a partition's buffered records are uploaded. */
import type { Clock } from "../../../lib/async/clock.ts";
import { DAY_MS } from "../../data/check_value.ts";
import type { Entry, OpenRange } from "./open_range.ts";
import type { S3Config } from "./s3_config.ts";

export class Rotation {
  constructor(
    private readonly config: S3Config,
    private readonly usesTime: boolean,
    private readonly clock: Clock,
  ) {}

  /** Returns the next multiple of the interval after midnight, but no time after the next midnight. */
  nextScheduledMs(): number {
    const { timezone, "rotate.schedule.interval.ms": intervalMs } = this.config;
    if (intervalMs <= 0) return Infinity;
    const nowMs = this.clock.now();
    const localMidnightMs = Math.floor(timezone.toLocal(nowMs) / DAY_MS) * DAY_MS;
    const midnightMs = timezone.toInstant(localMidnightMs);
    const nextMs = midnightMs + (Math.floor((nowMs - midnightMs) / intervalMs) + 1) * intervalMs;
    const nextMidnightMs = timezone.toInstant(localMidnightMs + DAY_MS);
    return nextMidnightMs > nowMs ? Math.min(nextMs, nextMidnightMs) : nextMs;
  }

  isFull(range: OpenRange): boolean {
    return range.recordCount >= this.config["flush.size"];
  }

  isDue(range: OpenRange): boolean {
    const ageMsMax = this.config["rotate.max.age.ms"];
    return this.clock.now() >= range.scheduledMs ||
      (ageMsMax >= 0 && this.clock.monotonic() - range.openedMs >= ageMsMax);
  }

  /** Whether the record must be the first of a new range. */
  endsBefore(range: OpenRange, entry: Entry): boolean {
    const { config } = this;
    const { first, last } = range;
    const hasInterval = entry.timeMs !== null && first.timeMs !== null;
    if (hasInterval && entry.timeMs - first.timeMs >= config["rotate.interval.ms"]) return true;
    const followsDirectory = this.usesTime && hasInterval &&
      config["rotate.file.on.partition.change"];
    if (followsDirectory && entry.directory !== last.directory) return true;
    const objectsMax = config["partitioner.max.open.files"];
    return objectsMax > 0 && range.objects.length >= objectsMax && !range.objectFor(entry);
  }
}
