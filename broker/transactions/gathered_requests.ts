/**
 * What is asked of other brokers, gathered: one request is under way to each at a time, and what comes up
 * meanwhile goes together with the next one (`InterBrokerSendThread`).
 */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { PeerGoneError } from "../../peers/peer_gone.ts";

/** How many partitions one request names, unless a single thing that is asked has more. */
const PARTITIONS_PER_REQUEST = 10_000;

/** Something that is asked of a broker. */
export interface Asked {
  /** One request has it once, and its answer is found by it. */
  readonly key: string | number;
  /** How many partitions it names. */
  readonly size: number;
}

export interface GatheredRequestsOptions<E> {
  /** Sends one request for all of these and gives each its answer. */
  readonly send: (brokerId: number, asked: readonly E[]) => Promise<void>;
  /** Told of one that gets no answer. */
  readonly onFailed: (asked: E) => void;
  /** Runs something in a later turn of the event loop. */
  readonly defer: (run: () => void) => void;
  readonly logger: LogOutput;
}

/** It holds no more than its askers have under way: each of them waits for its answer. */
export class GatheredRequests<E extends Asked> {
  private readonly queues = new Map<number, E[]>();

  constructor(private readonly options: GatheredRequestsOptions<E>) {}

  add(brokerId: number, asked: E): void {
    const known = this.queues.get(brokerId);
    if (known !== undefined) return void known.push(asked);
    const waiting = [asked];
    this.queues.set(brokerId, waiting);
    this.options.defer(() => void this.workOff(brokerId, waiting));
  }

  private async workOff(brokerId: number, waiting: E[]): Promise<void> {
    const { send, onFailed, logger } = this.options;
    while (waiting.length > 0) {
      const asked = takeSome(waiting);
      try {
        await send(brokerId, asked);
      } catch (error) {
        const level = error instanceof PeerGoneError ? "debug" : "warn";
        logger[level]("request to a broker failed", { broker: brokerId, error: String(error) });
        asked.forEach(onFailed);
      }
    }
    this.queues.delete(brokerId);
  }
}

/** Takes out what the next request carries, at least one. */
function takeSome<E extends Asked>(waiting: E[]): readonly E[] {
  const taken = new Map<string | number, E>();
  const left: E[] = [];
  let size = 0;
  for (const each of waiting.splice(0)) {
    const isTooMuch = size > 0 && size + each.size > PARTITIONS_PER_REQUEST;
    if (isTooMuch || taken.has(each.key)) left.push(each);
    else {
      taken.set(each.key, each);
      size += each.size;
    }
  }
  waiting.push(...left);
  return [...taken.values()];
}
