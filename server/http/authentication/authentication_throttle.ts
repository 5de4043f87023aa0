/**
 * Limits password guessing per address, across usernames. An address's attempts are checked one at
 * a time, and each failure delays the next. Users are served round-robin, and unknown names have a
 * separate queue, so a guessing client cannot fill the queue of a valid user behind the same
 * address.
 */
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { TooManyAuthenticationsError } from "../../../security/sasl/hash_queue.ts";

/**
 * Per address, the maximum queued attempts for one username, and for all unknown names together.
 */
const ATTEMPTS_MAX = 50;

/** Per address, the maximum number of existing users with an attempt in progress. */
const USERS_MAX = 1_000;

/** A bounded queue for each key; an empty one is deleted. */
class Queues {
  private readonly queues = new Map<string, { readonly work: SerialQueue; length: number }>();

  constructor(private readonly lengthMax: number) {}

  isFull(key: string): boolean {
    return (this.queues.get(key)?.length ?? 0) >= this.lengthMax;
  }

  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    if (this.isFull(key)) throw new TooManyAuthenticationsError();
    let queue = this.queues.get(key);
    if (queue === undefined) this.queues.set(key, queue = { work: new SerialQueue(), length: 0 });
    queue.length++;
    try {
      return await queue.work.run(work);
    } finally {
      if (--queue.length === 0) this.queues.delete(key);
    }
  }
}

export class AuthenticationThrottle {
  private readonly byUser = new Queues(ATTEMPTS_MAX);
  private readonly existing = new Queues(USERS_MAX);
  private readonly unknown = new Queues(ATTEMPTS_MAX);

  constructor(private readonly clock: Clock, private readonly failureDelayMs: () => number) {}

  /** Queues `check`. Rejects with its error, or with `TooManyAuthenticationsError`. */
  checkPassword<T>(
    host: string,
    user: string,
    exists: boolean,
    check: () => Promise<T>,
  ): Promise<T> {
    return this.byUser.run(`${host} ${user}`, async () => {
      // If unknown usernames are getting 429, incorrect passwords must get it too, so that the
      // status does not reveal which users exist.
      const isOverloaded = this.unknown.isFull(host);
      if (isOverloaded && !exists) {
        await this.delay();
        throw new TooManyAuthenticationsError();
      }
      try {
        return await (exists ? this.existing : this.unknown).run(
          host,
          () => this.checkWithFailureDelay(check),
        );
      } catch (error) {
        throw isOverloaded ? new TooManyAuthenticationsError() : error;
      }
    });
  }

  /** Delays the rejection of a credential that cannot be guessed. Rejects with `TooManyAuthenticationsError`. */
  delayRejection(host: string): Promise<void> {
    return this.unknown.run(host, () => this.delay());
  }

  private async checkWithFailureDelay<T>(check: () => Promise<T>): Promise<T> {
    try {
      return await check();
    } catch (error) {
      await this.delay();
      throw error;
    }
  }

  private delay(): Promise<void> {
    return sleep(this.clock, this.failureDelayMs());
  }
}
