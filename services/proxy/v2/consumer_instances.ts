/** The consumers that live on this node: each belongs to who made it, and goes when nobody asks for it. */
import { type Caller, includes, type ServiceHost } from "../../host.ts";
import { every, type Timer } from "../../../lib/async/clock.ts";
import { HttpError } from "../http/errors.ts";
import { ConsumerInstance, type InstanceSettings } from "./consumer_instance.ts";

/** An instance that nobody has asked for so long is closed, in milliseconds. */
const IDLE_MS_MAX = 5 * 60 * 1000;

/** What an instance has fetched is forgotten after so long, in milliseconds. */
const BUFFER_MS_MAX = 10_000;

const CHECK_MS = 5_000;

/** So many instances may be on a node. */
const INSTANCES_MAX = 1_000;

function instanceNotFound(): HttpError {
  return new HttpError(404, 40403, "Consumer instance not found.");
}

/** Another user's instance is as good as none. */
function keyOf({ principal: { type, name } }: Caller, group: string, instance: string): string {
  return JSON.stringify([type, name, group, instance]);
}

interface Entry {
  readonly instance: ConsumerInstance;
  /** The instance depends on the credential that used it last, so that a client can refresh its token. */
  lastAsker: Caller;
  readonly unwatch: () => void;
}

export class ConsumerInstances implements AsyncDisposable {
  private readonly instances = new Map<string, Entry>();
  private check: Timer | null = null;

  constructor(private readonly surface: ServiceHost) {}

  /** Throws an `HttpError` where there is one with this name already, or too many. */
  create(asker: Caller, groupId: string, name: string, settings: InstanceSettings): void {
    const key = keyOf(asker, groupId, name);
    if (this.instances.has(key)) {
      throw new HttpError(
        409,
        40902,
        "Consumer with specified consumer ID already exists in the specified consumer group.",
      );
    }
    if (this.instances.size >= INSTANCES_MAX) {
      throw new HttpError(
        429,
        42901,
        `This node has ${INSTANCES_MAX} consumer instances, which is the most. Delete those that are done; ` +
          "they go by themselves after five minutes without a request.",
      );
    }
    const { surface } = this;
    const owner: Caller = { ...asker, revocation: () => entry.lastAsker.revocation?.() ?? null };
    const entry: Entry = {
      instance: new ConsumerInstance({ surface, asker: owner, groupId, settings }),
      lastAsker: asker,
      unwatch: surface.watchAccess(owner, null, () => this.tell(this.remove(key, entry))),
    };
    this.instances.set(key, entry);
    this.check ??= every(surface.clock, CHECK_MS, () => this.closeIdle());
  }

  /** Throws an `HttpError` where there is none, or it may do more than whoever asks. */
  find(asker: Caller, group: string, name: string): ConsumerInstance {
    return this.entryOf(asker, group, name).instance;
  }

  private entryOf(asker: Caller, group: string, name: string): Entry {
    const entry = this.instances.get(keyOf(asker, group, name));
    // A key that is created again under the same name does not inherit the revoked key's instances.
    if (entry === undefined || entry.lastAsker.revocation?.()) throw instanceNotFound();
    const { instance } = entry;
    if (!includes(asker.role, instance.asker.role)) {
      throw new HttpError(
        403,
        40301,
        `The consumer instance was made with the role "${instance.asker.role}", and needs it`,
      );
    }
    instance.usedMs = this.surface.clock.monotonic();
    entry.lastAsker = asker;
    return entry;
  }

  async delete(asker: Caller, group: string, name: string): Promise<void> {
    await this.remove(keyOf(asker, group, name), this.entryOf(asker, group, name));
  }

  private async remove(key: string, { instance, unwatch }: Entry): Promise<void> {
    this.instances.delete(key);
    unwatch();
    await instance[Symbol.asyncDispose]();
  }

  private closeIdle(): void {
    const nowMs = this.surface.clock.monotonic();
    for (const [key, entry] of this.instances) {
      const { instance } = entry;
      const idleMs = nowMs - instance.usedMs;
      if (idleMs >= IDLE_MS_MAX) {
        this.tell(this.remove(key, entry));
      } else if (idleMs >= BUFFER_MS_MAX) {
        this.tell(instance.rest());
      }
    }
    if (this.instances.size > 0) return;
    this.check?.cancel();
    this.check = null;
  }

  /** Nobody waits for this: what fails is in the log. */
  private tell(done: Promise<void>): void {
    done.catch((error) => {
      this.surface.logger.warn("failed to close a consumer instance of the REST proxy", {
        reason: error instanceof Error ? error.message : String(error),
      });
    });
  }

  /** Has all leave their groups. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.check?.cancel();
    // Where the node ends with its group, nobody is left to be told.
    await Promise.allSettled([...this.instances].map(([key, entry]) => this.remove(key, entry)));
  }
}
