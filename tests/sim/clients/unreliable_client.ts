/** A client whose connections break: it asks again until it has an answer. */
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { NoAnswerError, WireClient } from "../../support/wire_client.ts";
import type { MemoryNetwork } from "../../support/memory_network.ts";
import { PORT } from "../faults/crashing_node.ts";
import { BrokenPromiseError, type World } from "../core/simulation.ts";

/** Between two attempts, in milliseconds. */
export const RETRY_MS = 10;

/** After so many attempts a request counts as one that is never answered. */
export const ATTEMPTS_MAX = 300;

/** How long a request is on the way at most, in milliseconds. */
const LATENCY_MS_MAX = 3;

/** The client's process died, as far as the node can know. */
export class DiedError extends Error {
  override name = "DiedError";
}

/** How often something goes wrong, in percent. */
export interface Unreliability {
  /** The connection breaks before the answer is there. */
  readonly loss: number;
  /** The client dies as well when it finds the node dead. */
  readonly death: number;
}

export const RELIABLE: Unreliability = { loss: 0, death: 0 };

export class UnreliableClient {
  private connection: WireClient | null = null;

  constructor(
    private readonly world: World,
    private readonly network: MemoryNetwork,
    private readonly percent: Unreliability,
  ) {}

  /** Sends a request, again where its answer is lost. Throws `DiedError`. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const [answer] = await this.requests(api, version, [body]);
    return answer;
  }

  /** Sends requests one after the other before the first is answered, all again where an answer is lost. */
  async requests<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    bodies: readonly Draft<Message<Q>>[],
  ): Promise<Decoded<Message<S>>[]> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const answers = await this.attempt(api, version, bodies);
      if (answers !== null) return answers;
      this.close();
      await this.world.pause(RETRY_MS);
    }
    throw new BrokenPromiseError(`${api.name} was never answered`);
  }

  /** Sends requests, and does not want to know what becomes of them. */
  async forget<Q extends Fields>(
    api: Api<Q>,
    version: number,
    bodies: readonly Draft<Message<Q>>[],
  ): Promise<void> {
    const { connection } = this;
    if (connection === null) return;
    this.connection = null;
    for (const body of bodies) await connection.send(api, version, body).catch(() => {});
    this.world.clock.schedule(this.world.between(0, RETRY_MS), () => connection.close());
  }

  private async attempt<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    bodies: readonly Draft<Message<Q>>[],
  ): Promise<Decoded<Message<S>>[] | null> {
    const { world } = this;
    await world.pause(world.between(0, LATENCY_MS_MAX));
    const connection = this.connect();
    if (connection === null) return null;
    const isLost = world.chance(this.percent.loss);
    try {
      for (const body of bodies) await connection.send(api, version, body);
      if (isLost) {
        await world.pause(world.between(0, LATENCY_MS_MAX));
        world.count("answer lost");
        return null;
      }
      const answers: Decoded<Message<S>>[] = [];
      for (const _ of bodies) answers.push((await connection.receive(api, version)).body);
      return answers;
    } catch (error) {
      if (!(error instanceof NoAnswerError || error instanceof Deno.errors.BrokenPipe)) throw error;
      if (world.chance(this.percent.death)) throw new DiedError();
      return null;
    }
  }

  private connect(): WireClient | null {
    if (this.connection !== null) return this.connection;
    const socket = this.network.connect(PORT);
    return this.connection = socket === null ? null : WireClient.over(socket);
  }

  close(): void {
    this.connection?.close();
    this.connection = null;
  }
}
