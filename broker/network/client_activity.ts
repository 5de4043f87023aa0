/** Tracks what the client on one connection has produced and fetched, for monitoring. */

/** The maximum number of topics tracked per direction. */
export const TOPICS_MAX = 16;

export class Flow {
  /** The size of all record batches since the connection was opened. */
  bytes = 0;
  /** The first `TOPICS_MAX` distinct topics. */
  readonly topics: string[] = [];

  add(topic: string, bytes: number): void {
    this.bytes += bytes;
    if (this.topics.length < TOPICS_MAX && !this.topics.includes(topic)) this.topics.push(topic);
  }
}

export class ClientActivity {
  readonly produced = new Flow();
  readonly fetched = new Flow();
  /** The total time for which quotas have throttled the client. */
  throttledMs = 0;
}
