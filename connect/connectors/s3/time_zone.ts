/** Converts between Unix time and the wall clock time of a time zone. */
import { InvalidValue } from "../../config/config_def.ts";

const MINUTE_MS = 60_000;

export class TimeZone {
  private readonly format: Intl.DateTimeFormat;
  /** `Intl` is slow, and consecutive records tend to be from the same minute. */
  private cached = { minute: NaN, offsetMs: 0 };

  /** Throws `InvalidValue`. */
  constructor(private readonly name: string) {
    try {
      this.format = new Intl.DateTimeFormat("en", { timeZone: name, timeZoneName: "longOffset" });
    } catch {
      throw new InvalidValue("Expected a time zone, such as UTC or Europe/Paris");
    }
  }

  /** Returns the wall clock time, as if it were UTC. */
  toLocal(timeMs: number): number {
    if (this.name === "UTC") return timeMs;
    const minute = Math.floor(timeMs / MINUTE_MS);
    if (minute !== this.cached.minute) this.cached = { minute, offsetMs: this.offsetMs(timeMs) };
    return timeMs + this.cached.offsetMs;
  }

  /** A time that a transition skips or repeats resolves to an instant next to the transition. */
  toInstant(localMs: number): number {
    const estimate = localMs - (this.toLocal(localMs) - localMs);
    return localMs - (this.toLocal(estimate) - estimate);
  }

  toString(): string {
    return this.name;
  }

  private offsetMs(timeMs: number): number {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT([+-])(\d\d):(\d\d)(?::(\d\d))?/.exec(this.format.format(timeMs)) ?? [];
    const magnitude = (Number(hours) * 60 + Number(minutes)) * MINUTE_MS + Number(seconds) * 1000;
    return sign === "-" ? -magnitude : magnitude;
  }
}
