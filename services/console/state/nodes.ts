/** Asks all nodes of a cluster about many things at once: never a question for each of them. */
import { ifAvailable } from "../../../client/availability.ts";
import type { BrokerMonitor } from "../../../client/broker_monitor.ts";
import { type ClusterClient, type Node } from "../../../client/cluster.ts";
import { type Clock, pause } from "../../../lib/async/clock.ts";
import type { Pacer } from "../../../lib/async/pacer.ts";
import { isRetriable } from "../../../protocol/errors.ts";

/**
 * How often is asked for what a node cannot tell at the moment, and how long in between at first, in milliseconds;
 * then twice as long each time.
 */
const ATTEMPTS_MAX = 5;
const RETRY_MS = 100;

export class Nodes {
  constructor(
    readonly client: ClusterClient,
    readonly monitor: BrokerMonitor,
    private readonly pacer: Pacer,
    private readonly clock: Clock,
  ) {}

  /**
   * Asks each node about what is its own, `size` things at a time, so that nobody else has to wait. What a node
   * cannot tell at present is left out.
   */
  async ask<T, R>(
    byNode: ReadonlyMap<number, readonly T[]>,
    size: number,
    ask: (node: Node, piece: readonly T[]) => Promise<readonly R[]>,
  ): Promise<R[]> {
    if (byNode.size === 0) return [];
    const nodes = new Map((await this.client.nodes()).map((node) => [node.id, node]));
    const answers = await Promise.all(
      Array.from(byNode, async ([id, things]) => {
        const node = nodes.get(id);
        const found: R[][] = [];
        for (let i = 0; node !== undefined && i < things.length; i += size) {
          if (i > 0) await this.pacer.rest();
          found.push([...await this.askOne(node, () => ask(node, things.slice(i, i + size)))]);
        }
        return found.flat();
      }),
    );
    return answers.flat();
  }

  /** The same question for all. */
  async askAll<R>(ask: (node: Node) => Promise<readonly R[]>): Promise<R[]> {
    const nodes = await this.client.nodes();
    return (await Promise.all(nodes.map((node) => this.askOne(node, () => ask(node))))).flat();
  }

  /**
   * Asks again while some of the codes in an answer may be gone soon, as those of a leader that has just been elected
   * or of groups that are loaded. Fulfils with the last answer, in which they may still be.
   */
  async whole<T>(ask: () => Promise<T>, codesOf: (answer: T) => readonly number[]): Promise<T> {
    for (let attempt = 1, pauseMs = RETRY_MS;; attempt++, pauseMs *= 2) {
      const answer = await ask();
      if (attempt === ATTEMPTS_MAX || !codesOf(answer).some(isRetriable)) return answer;
      await pause(this.clock, pauseMs);
    }
  }

  private async askOne<R>(node: Node, ask: () => Promise<readonly R[]>): Promise<readonly R[]> {
    return await ifAvailable(this.monitor.read(node, ask)) ?? [];
  }

  /** Runs a read that depends on one broker. Resolves to null if that broker is unavailable. */
  async readFrom<T>(nodeId: number, read: () => Promise<T>): Promise<T | null> {
    const node = (await this.client.nodes()).find(({ id }) => id === nodeId);
    return node === undefined ? null : await ifAvailable(this.monitor.read(node, read));
  }
}
