/** Other brokers as far as they are asked: each question waits until the test answers it. */
import { inLaterTurn } from "../../../lib/async/clock.ts";
import { PeerGoneError } from "../../../peers/peer_gone.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";

export interface Question<Q extends Fields, S extends Fields> {
  readonly to: number;
  readonly body: Draft<Message<Q>>;
  /** Whether the node is given up if it is silent; undefined where that follows from the API. */
  readonly isPrompt?: boolean;
  answer(body: Decoded<Message<S>>): void;
  /** The connection breaks. */
  breakOff(): void;
}

export class AskedBrokers<Q extends Fields, S extends Fields> {
  readonly questions: Question<Q, S>[] = [];

  constructor(private readonly expected: Api<Q, S>) {}

  readonly ask = <OtherQ extends Fields, OtherS extends Fields>(
    to: number,
    api: Api<OtherQ, OtherS>,
    body: Draft<Message<OtherQ>>,
    isPrompt?: boolean,
  ): Promise<Decoded<Message<OtherS>>> => {
    if (api.key !== this.expected.key) throw new Error(`${api.name} is not expected`);
    return new Promise((resolve, reject) => {
      this.questions.push({
        to,
        body: body as unknown as Draft<Message<Q>>,
        isPrompt,
        answer: (answer) => resolve(answer as unknown as Decoded<Message<OtherS>>),
        breakOff: () => reject(new PeerGoneError(`node ${to} has gone`)),
      });
    });
  };
}

/** Lets all go on that waits for nothing but its turn. */
export const turn = () => new Promise<void>(inLaterTurn);
