/**
 * The only object that a copy of the owner writes. Neither cluster can know which of them is the
 * original, so the owner deletes nothing while the other one keeps writing it.
 */
import { isStoreError } from "../../lib/object_store/object_store.ts";
import { decodeDocument, encodeDocument } from "../../storage/remote/document.ts";
import { TWIN_KEY } from "../../storage/remote/layout.ts";
import {
  type Heartbeat,
  heartbeatTimeoutMs,
  isExpired,
  type MetadataHistory,
} from "../../storage/remote/store_owner.ts";
import { currentTimeline } from "../image/timelines.ts";
import type { TieringOptions } from "./context.ts";

const TWINS_MAX = 64;

interface Notice {
  /** The generation in `store.json` that the twin has found. */
  readonly generation: number;
  /** The latest timeline of each twin. */
  readonly timelines: readonly string[];
  readonly heartbeat: Heartbeat;
}

export class TwinNotice {
  private notice: Notice | null = null;
  private tag: string | null = null;
  /** When the twin counts as stopped, on the monotonic clock. Undefined before the first read. */
  private expiresMs: number | undefined;
  private isRecent = false;

  constructor(private readonly options: Pick<TieringOptions, "io" | "clock" | "logger">) {}

  timelinesIn(generation: number): readonly string[] {
    return this.notice?.generation === generation ? this.notice.timelines : [];
  }

  /** As of the latest `read`. */
  isRunningIn(generation: number): boolean {
    return this.isRecent && this.notice?.generation === generation;
  }

  async read(): Promise<void> {
    const { io, clock } = this.options;
    const stored = await io.get(TWIN_KEY);
    if (stored !== null && stored.version !== this.tag) {
      this.notice = this.decode(stored.bytes);
      const heartbeat = this.notice?.heartbeat;
      // A change proves that the twin is running, whatever its clock shows.
      if (heartbeat && (this.expiresMs !== undefined || !isExpired(heartbeat, clock.now()))) {
        this.expiresMs = clock.monotonic() + heartbeatTimeoutMs(heartbeat);
      }
    }
    this.tag = stored?.version ?? null;
    this.isRecent = clock.monotonic() < (this.expiresMs ??= -Infinity);
  }

  private decode(bytes: Uint8Array): Notice | null {
    try {
      return decodeDocument(TWIN_KEY, bytes);
    } catch (error) {
      if (!isStoreError(error, "corrupt")) throw error;
      this.options.logger.warn("ignoring an invalid object; move it", { key: TWIN_KEY });
      return null;
    }
  }

  /** Requires a `read`. It does not replace an object that is not a notice. */
  async write(generation: number, history: MetadataHistory, heartbeat: Heartbeat): Promise<void> {
    if (this.tag !== null && this.notice === null) return;
    const own = new Set(history.timelines.map(({ id }) => id));
    const others = this.timelinesIn(generation).filter((id) => !own.has(id));
    const timelines = [...others, currentTimeline(history)].slice(-TWINS_MAX);
    const notice: Notice = { generation, timelines, heartbeat };
    const condition = { version: this.tag };
    await this.options.io.put(TWIN_KEY, encodeDocument(notice), { condition }).catch((error) => {
      // Another broker has just written it.
      if (!isStoreError(error, "conflict")) throw error;
    });
  }
}
