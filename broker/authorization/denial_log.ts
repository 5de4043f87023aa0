/**
 * Logs authorization failures in the terms of Kafka's authorizer, one line per request. Clients retry, so a
 * repeated line is logged once a minute, with a count.
 */
import { LRUCache } from "lru-cache";
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { truncate } from "../../lib/logging/log_limits.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import { operationText, resourceTypeText } from "../../security/acl.ts";
import type { AuthorizationResult } from "../../security/authorizer.ts";
import { principalText } from "../../security/principal.ts";
import type { Client } from "../network/client.ts";

const PERIOD_MS = 60_000;

/** The maximum number of distinct denials that are tracked for rate limiting. */
const TRACKED_MAX = 1_000;

/** How many of a request's denied resources are named. */
const NAMED_MAX = 5;
const NAME_BYTES_MAX = 256;

/** Denials are logged after this time even if their request has not ended, in milliseconds. */
const PENDING_MS_MAX = 30_000;

interface LoggedDenial {
  atMs: number;
  /** How often the denial has recurred since `atMs`. */
  repeats: number;
}

/** An operation that a client attempted on a resource. */
export interface Action {
  readonly api: string;
  readonly operation: number;
  readonly resourceType: number;
  readonly name: string;
}

/** The denials of a request in progress. */
interface Denials {
  readonly first: Action;
  readonly rule: string;
  readonly resources: string[];
  readonly timer: Timer;
  last?: Action;
  count: number;
}

export class DenialLog {
  private readonly logged = new LRUCache<string, LoggedDenial>({ max: TRACKED_MAX });
  private readonly pending = new Map<Client, Denials>();

  constructor(private readonly logger: LogOutput, private readonly clock: Clock) {}

  /** Adds a denial to the client's current request. `explain` is called for the first one only. */
  recordDenial(client: Client, action: Action, explain: () => AuthorizationResult): void {
    let denials = this.pending.get(client);
    if (denials?.first.api !== action.api) {
      this.endRequest(client);
      const timer = this.clock.schedule(PENDING_MS_MAX, () => this.endRequest(client));
      denials = { first: action, rule: explain().rule, resources: [], timer, count: 0 };
      this.pending.set(client, denials);
    }
    // A guard may check one resource several times in a row, such as once for each partition.
    const { last } = denials;
    if (last?.name === action.name && last.resourceType === action.resourceType) return;
    denials.last = action;
    if (++denials.count > NAMED_MAX) return;
    const name = truncate(action.name, NAME_BYTES_MAX);
    denials.resources.push(`${resourceTypeText(action.resourceType)}:${name}`);
  }

  /** Logs the denials of the client's request, if there were any. */
  endRequest(client: Client): void {
    const denials = this.pending.get(client);
    if (denials === undefined) return;
    this.pending.delete(client);
    const { first, rule, resources: [resource, ...otherResources], timer, count } = denials;
    timer.cancel();
    this.log({
      principal: truncate(principalText(client.principal), NAME_BYTES_MAX),
      operation: operationText(first.operation),
      resource,
      host: client.host,
      listener: client.listener,
      request: first.api,
      rule,
      ...count > 1 ? { count, otherResources } : {},
    });
  }

  /** Logs a complete denial, unless the same one was logged within the last minute. */
  log(fields: LogFields): void {
    const key = JSON.stringify(fields);
    const nowMs = this.clock.monotonic();
    const previous = this.logged.peek(key);
    if (previous !== undefined && nowMs - previous.atMs < PERIOD_MS) {
      previous.repeats++;
      return;
    }
    this.logged.set(key, { atMs: nowMs, repeats: 0 });
    const repeats = previous !== undefined && previous.repeats > 0
      ? { timesBefore: previous.repeats }
      : {};
    this.logger.info("access refused", { ...fields, ...repeats });
  }
}
