/** A client of one node that loses responses and may crash. It resends requests until they succeed. */
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { InvariantViolationError } from "../core/simulation.ts";
import type { SimulatedClient } from "./simulated_client.ts";

export const RETRY_MS = 10;

/** A request that has not succeeded after this many attempts fails the simulation. */
export const ATTEMPTS_MAX = 300;

/** The maximum delay before a request is sent, and before a failing connection closes. */
const DELAY_MS_MAX = 2;

/** Unwinds the work of a client whose process has crashed. */
export class ClientCrashedError extends Error {
  override name = "ClientCrashedError";
}

export interface FaultRates {
  /** The probability that the connection closes before the response arrives. */
  readonly lostResponsePercent: number;
  /** The probability that the client crashes too when the node drops its connection. */
  readonly crashPercent: number;
}

export const NO_FAULTS: FaultRates = { lostResponsePercent: 0, crashPercent: 0 };

export class UnreliableClient {
  constructor(
    readonly base: SimulatedClient,
    private readonly node: number,
    private readonly rates: FaultRates,
  ) {}

  /** Sends a request until a response arrives. Throws `ClientCrashedError`. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const [response] = await this.pipeline(api, version, [body]);
    return response;
  }

  /** Pipelines requests, and resends all of them if a response is lost. */
  async pipeline<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    bodies: readonly Draft<Message<Q>>[],
  ): Promise<Decoded<Message<S>>[]> {
    const { base, base: { sim }, node, rates } = this;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      await sim.sleep(sim.between(0, DELAY_MS_MAX));
      if (sim.chance(rates.lostResponsePercent)) {
        await base.sendAndDisconnect(node, api, version, bodies, sim.between(0, DELAY_MS_MAX));
        sim.count("response lost");
      } else {
        const wasConnected = base.isConnected(node);
        const responses = await base.send(node, api, version, bodies);
        if (responses.every((response) => response !== null)) return responses;
        if (wasConnected && sim.chance(rates.crashPercent)) throw new ClientCrashedError();
      }
      await sim.sleep(RETRY_MS);
    }
    throw new InvariantViolationError(`${api.name} got no response in ${ATTEMPTS_MAX} attempts`);
  }

  /** Sends requests once and ignores their outcome. */
  sendAndDisconnect<Q extends Fields>(
    api: Api<Q>,
    version: number,
    bodies: readonly Draft<Message<Q>>[],
  ): Promise<void> {
    const { base, node } = this;
    return base.sendAndDisconnect(node, api, version, bodies, base.sim.between(0, RETRY_MS));
  }

  close(): void {
    this.base.disconnect(this.node);
  }
}
