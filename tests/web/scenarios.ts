/** All that is tried in a browser. What stands together has a node to itself. */
import { GROUPS } from "./groups.ts";
import { LOOKS } from "./looks.ts";
import { MESSAGES } from "./messages.ts";
import { OUTAGE } from "./outage.ts";
import { KEYS, PLACES, PROXIED } from "./places.ts";
import { PRODUCE } from "./produce.ts";
import { SCHEMAS } from "./schemas.ts";
import type { Scenarios } from "./steps.ts";
import { TOPICS } from "./topics.ts";
import { TRANSFERS } from "./transfers.ts";

export interface Act {
  readonly settings?: Readonly<Record<string, string>>;
  readonly scenarios: Scenarios;
}

export const ACTS = {
  topics: { scenarios: { ...TOPICS, ...OUTAGE } },
  messages: { scenarios: { ...MESSAGES, ...TRANSFERS } },
  produce: { settings: { "takhin.mask.fields": "masked:email" }, scenarios: PRODUCE },
  groups: { scenarios: GROUPS },
  schemas: { scenarios: SCHEMAS },
  looks: { scenarios: LOOKS },
  restart: { scenarios: PLACES },
  proxy: {
    settings: { "takhin.http.proxies": "127.0.0.1", "takhin.http.auth": "none" },
    scenarios: PROXIED,
  },
  keys: { settings: { "takhin.http.auth": "required" }, scenarios: KEYS },
} satisfies Record<string, Act>;

export type ActName = keyof typeof ACTS;
