import { setTimeout as sleep } from "node:timers/promises";
import { defineSource, RetriableError } from "takhin/connect";

/** Polls `URL?after=ID`, which returns a JSON array of the next events in the order of their IDs. */
export default defineSource({
  config: {
    "feed.url": { type: "string", doc: "The URL of the feed." },
    "topic": { type: "string", doc: "The topic to write to." },
    "poll.interval.ms": { type: "int", default: 1000, min: 1, doc: "The delay between polls." },
  },

  async *read({ config, offset, signal }) {
    const partition = { url: config["feed.url"] };
    let after = (await offset(partition))?.id ?? 0;
    while (!signal.aborted) {
      const response = await fetch(`${partition.url}?after=${after}`, { signal }).catch((cause) => {
        throw cause instanceof TypeError ? new RetriableError("request failed", { cause }) : cause;
      });
      if (response.status >= 500) throw new RetriableError(`status ${response.status}`);
      if (!response.ok) throw new Error(`status ${response.status}; check feed.url`);
      const events = await response.json() as { id: number }[];
      if (events.length === 0) {
        await sleep(config["poll.interval.ms"], undefined, { signal });
        continue;
      }
      after = events[events.length - 1].id;
      yield {
        records: events.map((event) => ({ topic: config.topic, key: event.id, value: event })),
        offsets: [{ partition, offset: { id: after } }],
      };
    }
  },
});
