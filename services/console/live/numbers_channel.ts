/** Numbers that change: looked at again and again, and told where they are others than before. */
import { mayPass } from "../../../client/cluster.ts";
import type { Timer } from "../../../lib/async/clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { errorBody, problemOf } from "../http/problem.ts";
import type { Channel, ChannelContext } from "./channel.ts";

/** The shortest time from one look to the next, in milliseconds. */
const PERIOD_MS = 500;
/** A look may take so much of the time, so that an open page costs next to nothing. */
const SHARE_MAX = 0.005;
/** The longest time; what takes so long is waited for more than worked on. */
const PERIOD_MS_MAX = 10_000;

/** A topic that is not there may only be unknown to this node yet; more likely it is deleted. */
const UNKNOWN_MAX = 3;

const isUnknown = (error: unknown) =>
  error instanceof KafkaError && error.errorName === "UNKNOWN_TOPIC_OR_PARTITION";

/** An answer of the REST API. */
export type Answer = { readonly [field: string]: unknown };

interface ListAnswer extends Answer {
  readonly items: readonly Answer[];
  readonly total: number;
  readonly unavailableCoordinators?: readonly number[];
}

/** What has changed of a list whose entries have a name, or of the fields of a thing. */
export class Changes {
  /** By name, what was told last, as JSON. */
  private known = new Map<string, string>();
  /** The fields of a list other than its entries, as JSON. */
  private summary = "";

  /** The entries that are others than before, the names of those that are gone; null for no change. */
  ofList({ items, total, unavailableCoordinators }: ListAnswer, nameField: string) {
    const now = new Map<string, string>();
    const changed: Answer[] = [];
    for (const item of items) {
      const [name, text] = [String(item[nameField]), JSON.stringify(item)];
      now.set(name, text);
      if (this.known.get(name) !== text) changed.push(item);
    }
    const removed = [...this.known.keys()].filter((name) => !now.has(name));
    const fields = unavailableCoordinators === undefined
      ? { total }
      : { total, unavailableCoordinators };
    const summary = JSON.stringify(fields);
    const isSame = changed.length === 0 && removed.length === 0 && summary === this.summary;
    this.known = now;
    this.summary = summary;
    return isSame ? null : { items: changed, removed, ...fields };
  }

  /** Makes all values count as changed. The names stay, so that removals are still reported. */
  invalidate(): void {
    for (const name of this.known.keys()) this.known.set(name, "");
    this.summary = "";
  }

  /** The fields that are others than before; null for none. */
  ofFields(answer: Answer): Answer | null {
    const changed: [string, unknown][] = [];
    for (const [field, value] of Object.entries(answer)) {
      const text = JSON.stringify(value);
      if (this.known.get(field) === text) continue;
      this.known.set(field, text);
      changed.push([field, value]);
    }
    return changed.length === 0 ? null : Object.fromEntries(changed);
  }
}

export interface NumbersOptions {
  /** Gives the present answer. */
  readonly look: () => Promise<Answer>;
  /** Which field is the name of a list's entries; null for what is no list. */
  readonly nameField: string | null;
}

export class NumbersChannel implements Channel {
  private readonly changes = new Changes();
  private closed = false;
  private isStale = false;
  private timer: Timer | null = null;
  private wake: (() => void) | null = null;

  constructor(
    private readonly context: ChannelContext,
    private readonly options: NumbersOptions,
  ) {}

  async run(): Promise<void> {
    const { surface: { clock }, outlet } = this.context;
    let unknown = 0;
    // The first look finds out what later ones know.
    for (let lastMs = 0; !this.closed;) {
      await outlet.ready();
      const beginMs = clock.monotonic();
      try {
        const answer = await this.options.look();
        unknown = 0;
        this.isStale = false;
        if (!this.closed) this.tell(answer);
      } catch (error) {
        if (this.closed) return;
        if (!mayPass(error) || (isUnknown(error) && ++unknown >= UNKNOWN_MAX)) throw error;
        if (!isUnknown(error)) this.reportUnavailable(error);
      }
      const tookMs = clock.monotonic() - beginMs;
      const costMs = Math.min(tookMs, lastMs);
      lastMs = tookMs;
      const periodMs = Math.min(PERIOD_MS_MAX, costMs / SHARE_MAX);
      await this.sleep(Math.max(PERIOD_MS - tookMs, periodMs));
    }
  }

  private reportUnavailable(error: Error): void {
    if (this.isStale) return;
    this.isStale = true;
    this.changes.invalidate();
    const { channel, outlet } = this.context;
    outlet.send({ type: "unavailable", channel, error: errorBody(problemOf(error)!).error });
  }

  private tell(answer: Answer): void {
    const { channel, outlet } = this.context;
    const { nameField } = this.options;
    if (nameField === null) {
      const changes = this.changes.ofFields(answer);
      if (changes !== null) outlet.send({ type: "changes", channel, changes });
      return;
    }
    const changed = this.changes.ofList(answer as ListAnswer, nameField);
    if (changed !== null) outlet.send({ type: "list", channel, ...changed });
  }

  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.wake = resolve;
      this.timer = this.context.surface.clock.schedule(ms, resolve);
    });
  }

  close(): void {
    this.closed = true;
    this.timer?.cancel();
    this.wake?.();
  }
}
