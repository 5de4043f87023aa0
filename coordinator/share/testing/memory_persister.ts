/** An in-memory persister for unit tests, with the share coordinator's own checks and merging. */
import type { KafkaError } from "../../../protocol/errors.ts";
import type {
  SharePartitionKey,
  ShareStatePersister,
  StateSummary,
  StateUpdate,
  StoredState,
} from "../persister.ts";
import { ShareStates, type StateResult } from "../state/share_states.ts";

export class MemoryPersister implements ShareStatePersister {
  /** The stored updates, in order. */
  readonly writes: { readonly key: SharePartitionKey; readonly update: StateUpdate }[] = [];
  /** While set, operations reject with this error and have no effect. */
  failure: KafkaError | null = null;
  /** While set, operations take effect immediately, but settle only when `commit` is called. */
  holdCommits = false;
  private readonly held: ((error: KafkaError | null) => void)[] = [];
  private offset = 0;
  private readonly states = new ShareStates({
    hasPartition: () => true,
    updatesPerSnapshot: () => 10,
    now: () => 0,
  });

  /** Settles the held operations. With an error they reject although they were stored. */
  commit(error: KafkaError | null = null): void {
    for (const settle of this.held.splice(0)) settle(error);
  }

  /** Returns the state without fencing or waiting. Throws if the key is not initialized. */
  stateOf(key: SharePartitionKey): StoredState {
    return this.states.read(key, -1).response;
  }

  private run<R>(command: () => StateResult<R>): Promise<R> {
    return new Promise((resolve, reject) => {
      if (this.failure !== null) throw this.failure;
      const { records, response } = command();
      for (const record of records) this.states.replay(record, this.offset++);
      if (!this.holdCommits) return resolve(response);
      this.held.push((error) => error === null ? resolve(response) : reject(error));
    });
  }

  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void> {
    return this.run(() => this.states.initialize(key, stateEpoch, startOffset));
  }

  read(key: SharePartitionKey, leaderEpoch: number): Promise<StoredState> {
    return this.run(() => this.states.read(key, leaderEpoch));
  }

  write(key: SharePartitionKey, update: StateUpdate): Promise<void> {
    return this.run(() => {
      const result = this.states.write(key, update);
      this.writes.push({ key, update });
      return result;
    });
  }

  delete(key: SharePartitionKey): Promise<void> {
    return this.run(() => this.states.delete(key));
  }

  readSummary(key: SharePartitionKey): Promise<StateSummary> {
    return this.run(() => this.states.readSummary(key));
  }
}
