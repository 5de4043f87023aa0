/**
 * An object store in memory, with fault injection. It is deterministic: it uses only the clock and
 * the random source that it is given. A request without a delay completes within microtasks.
 */
import { createHash } from "node:crypto";
import { type Clock, sleep } from "../../async/clock.ts";
import type { Random } from "../../random.ts";
import {
  type ListOptions,
  type ListPage,
  type ObjectStore,
  type PutOptions,
  type RequestObserver,
  type StoredObject,
  StoreError,
  type StoreFailure,
  type StreamedBody,
} from "../object_store.ts";
import {
  checkKey,
  checkPrefix,
  closedError,
  conflictError,
  FAILURE_STATUS,
  missingRangeError,
  PAGE_ITEMS_MAX,
  verifiedChunks,
} from "../store_rules.ts";

type Method = Parameters<RequestObserver>[0];

export interface StoreRequest {
  readonly method: Method;
  /** The prefix of a LIST, or the first key of a DELETE. */
  readonly key: string;
  /** All keys of a DELETE; otherwise only `key`. */
  readonly keys: readonly string[];
  /** The name that was passed to `connect`. */
  readonly client: string;
  /** Set for `readRange`. */
  readonly range?: { readonly position: number; readonly length: number };
  /** Set for a PUT. */
  readonly options?: PutOptions;
}

/** What happens to one request. The fields can be combined, and apply in this order. */
export interface Fault {
  readonly delayMs?: number;
  /** Holds the request before it takes effect. It still does if its client is closed meanwhile. */
  readonly holdBefore?: Promise<unknown>;
  /** Fails the request without effect. */
  readonly failBefore?: StoreFailure;
  /** Reports a timeout now, but applies the request after this many milliseconds, or this promise. */
  readonly applyLater?: number | Promise<unknown>;
  /** Holds the response after the request has taken effect. */
  readonly holdAfter?: Promise<unknown>;
  /** Loses the response: the request takes effect, and fails with "unavailable". */
  readonly failAfter?: boolean;
  /** Inverts a random byte that a GET returns, or the byte at this index. The object is intact. */
  readonly corrupt?: boolean | number;
}

/** The probabilities of random faults per request, from 0 to 1. */
export interface FaultRates {
  readonly failBefore?: number;
  readonly failAfter?: number;
  readonly applyLater?: number;
  readonly delay?: number;
  /** Applies only to ranged reads, whose callers verify a checksum. */
  readonly corrupt?: number;
  /** The upper bound for `delay` and `applyLater` (default: 1,000). */
  readonly delayMsMax?: number;
}

export interface Hold {
  /** Resolves when the request is being held. */
  readonly reached: Promise<StoreRequest>;
  release(): void;
}

/** If the request log reaches this length, its older half is dropped. */
const LOGGED_REQUESTS_MAX = 100_000;
const DEFAULT_DELAY_MS_MAX = 1000;

/** One connection to the store. */
interface Session {
  readonly name: string;
  readonly observer: RequestObserver;
  /** The functions that fail the requests in flight. */
  readonly inFlight: Set<(error: StoreError) => void>;
  isClosed: boolean;
}

/** A failure without a response, which an observer sees as status 0. */
class TimeoutError extends StoreError {
  constructor({ method, key }: StoreRequest) {
    super("unavailable", `${method} ${key} timed out (injected fault)`);
  }
}

async function collect(key: string, body: Uint8Array | StreamedBody): Promise<Uint8Array> {
  if (body instanceof Uint8Array) return new Uint8Array(body);
  const bytes = new Uint8Array(body.size);
  let filled = 0;
  for await (const chunk of verifiedChunks(key, body)) {
    bytes.set(chunk, filled);
    filled += chunk.length;
  }
  return bytes;
}

export class MemoryStore {
  /** Tests may inspect and change the objects. */
  readonly objects = new Map<string, StoredObject>();
  /** The most recent requests, in order of arrival. */
  readonly requests: StoreRequest[] = [];
  readonly counts: Record<Method, number> = { GET: 0, PUT: 0, LIST: 0, DELETE: 0 };

  /** Called for each request. If it returns no fault, `faultRates` apply. */
  intercept: ((request: StoreRequest) => Fault | null | undefined | void) | null = null;
  faultRates: FaultRates = {};
  /** While true, every new request fails with "unavailable". */
  isDown = false;
  /** Accepts every conditional write, as some S3 servers do. */
  ignoresConditions = false;
  pageItemsMax = PAGE_ITEMS_MAX;

  /** Faults that are waiting for their request. Each returns null if the request does not match. */
  private readonly pending: ((request: StoreRequest) => Fault | null)[] = [];

  constructor(private readonly clock: Clock, private readonly random: Random) {}

  /** Returns a client. Closing it fails only its requests. */
  connect(observer: RequestObserver = () => {}, name = ""): ObjectStore {
    const session: Session = { name, observer, inFlight: new Set(), isClosed: false };
    const describe = (method: Method, key: string) => ({ method, key, keys: [key], client: name });
    return {
      put: async (key, body, options = {}) => {
        checkKey(key);
        const bytes = await collect(key, body);
        const request = { ...describe("PUT", key), options };
        return await this.send(session, request, () => this.write(key, bytes, options));
      },
      get: async (key) => {
        checkKey(key);
        return await this.send(session, describe("GET", key), (fault) => {
          const object = this.objects.get(key);
          return object ? { ...object, bytes: this.copy(object.bytes, fault) } : null;
        });
      },
      readRange: async (key, position, target) => {
        checkKey(key);
        const { length } = target;
        const request = { ...describe("GET", key), range: { position, length } };
        const read = (fault: Fault) => {
          const bytes = this.objects.get(key)?.bytes;
          if (bytes === undefined || position + length > bytes.length) {
            throw missingRangeError(key, position, length);
          }
          return this.copy(bytes.subarray(position, position + length), fault);
        };
        target.set(await this.send(session, request, read));
      },
      list: async (prefix, options = {}) => {
        checkPrefix(prefix);
        return await this.send(session, describe("LIST", prefix), () => this.page(prefix, options));
      },
      delete: async (all) => {
        for (let from = 0; from < all.length; from += PAGE_ITEMS_MAX) {
          const keys = all.slice(from, from + PAGE_ITEMS_MAX);
          keys.forEach(checkKey);
          const request = { ...describe("DELETE", keys[0]), keys };
          await this.send(session, request, () => keys.forEach((key) => this.objects.delete(key)));
        }
      },
      close() {
        session.isClosed = true;
        for (const fail of session.inFlight) fail(closedError());
      },
    };
  }

  /** Returns the sorted keys that start with `prefix`. */
  keys(prefix = ""): string[] {
    return [...this.objects.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  /** Injects a fault into the next matching request, and resolves when that request arrives. */
  once(matches: (request: StoreRequest) => boolean, fault: Fault): Promise<StoreRequest> {
    return new Promise((resolve) =>
      this.pending.push((request) => {
        if (!matches(request)) return null;
        resolve(request);
        return fault;
      })
    );
  }

  /** Holds the next matching request, before or after it takes effect, until it is released. */
  hold(matches: (request: StoreRequest) => boolean, when: "before" | "after" = "before"): Hold {
    const { promise, resolve } = Promise.withResolvers<void>();
    const fault = when === "before" ? { holdBefore: promise } : { holdAfter: promise };
    return { reached: this.once(matches, fault), release: resolve };
  }

  private async send<T>(
    session: Session,
    request: StoreRequest,
    effect: (fault: Fault) => T,
  ): Promise<T> {
    if (session.isClosed) throw closedError();
    if (this.requests.length === LOGGED_REQUESTS_MAX) {
      this.requests.splice(0, LOGGED_REQUESTS_MAX / 2);
    }
    this.requests.push(request);
    this.counts[request.method]++;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    session.inFlight.add(reject);
    try {
      this.serve(request, effect).then(resolve, reject);
      const result = await promise;
      session.observer(request.method, result === null ? 404 : request.range ? 206 : 200);
      return result;
    } catch (error) {
      const hasResponse = error instanceof StoreError && !(error instanceof TimeoutError) &&
        !session.isClosed;
      session.observer(request.method, hasResponse ? FAILURE_STATUS[error.failure] : 0);
      throw error;
    } finally {
      session.inFlight.delete(reject);
    }
  }

  private async serve<T>(request: StoreRequest, effect: (fault: Fault) => T): Promise<T> {
    const fault = this.faultFor(request);
    const { delayMs, holdBefore, failBefore, applyLater, holdAfter, failAfter } = fault;
    if (delayMs !== undefined) await sleep(this.clock, delayMs);
    if (holdBefore !== undefined) await holdBefore;
    if (failBefore !== undefined) {
      throw new StoreError(failBefore, `${request.method} ${request.key} failed (injected fault)`);
    }
    const apply = (): { result: T } | { error: unknown } => {
      try {
        return { result: effect(fault) };
      } catch (error) {
        return { error };
      }
    };
    if (applyLater !== undefined) {
      if (typeof applyLater === "number") this.clock.schedule(applyLater, apply);
      else applyLater.then(apply);
      throw new TimeoutError(request);
    }
    const outcome = apply();
    if (holdAfter !== undefined) await holdAfter;
    if (failAfter) throw new TimeoutError(request);
    if ("error" in outcome) throw outcome.error;
    return outcome.result;
  }

  private faultFor(request: StoreRequest): Fault {
    if (this.isDown) return { failBefore: "unavailable" };
    for (const [index, match] of this.pending.entries()) {
      const fault = match(request);
      if (fault === null) continue;
      this.pending.splice(index, 1);
      return fault;
    }
    return this.intercept?.(request) ?? this.randomFault(request);
  }

  private randomFault(request: StoreRequest): Fault {
    const { faultRates: rates, random } = this;
    const occurs = (rate = 0) => rate > 0 && random.fraction() < rate;
    const duration = () =>
      Math.ceil(random.fraction() * (rates.delayMsMax ?? DEFAULT_DELAY_MS_MAX));
    return {
      delayMs: occurs(rates.delay) ? duration() : undefined,
      failBefore: occurs(rates.failBefore) ? "unavailable" : undefined,
      applyLater: occurs(rates.applyLater) ? duration() : undefined,
      failAfter: occurs(rates.failAfter),
      corrupt: request.range !== undefined && occurs(rates.corrupt),
    };
  }

  private copy(source: Uint8Array, { corrupt = false }: Fault): Uint8Array {
    const bytes = new Uint8Array(source);
    if (corrupt === false || bytes.length === 0) return bytes;
    bytes[corrupt === true ? Math.floor(this.random.fraction() * bytes.length) : corrupt] ^= 0xff;
    return bytes;
  }

  /** As in S3, the version is a hash, so writing the same content again does not change it. */
  private write(key: string, bytes: Uint8Array, { condition }: PutOptions): string {
    const current = this.objects.get(key)?.version ?? null;
    if (condition && condition.version !== current && !this.ignoresConditions) {
      throw conflictError(key);
    }
    const version = createHash("md5").update(bytes).digest("hex");
    this.objects.set(key, { bytes, version });
    return version;
  }

  private page(prefix: string, { isShallow = false, cursor = "" }: ListOptions): ListPage {
    const itemOf = (key: string) => {
      const slash = isShallow ? key.indexOf("/", prefix.length) : -1;
      return slash < 0 ? key : key.slice(0, slash + 1);
    };
    const remaining = [...new Set(this.keys(prefix).map(itemOf))].filter((item) => item > cursor);
    const items = remaining.slice(0, this.pageItemsMax);
    return {
      objects: items.filter((item) => !item.endsWith("/"))
        .map((key) => ({ key, size: this.objects.get(key)!.bytes.length })),
      prefixes: items.filter((item) => item.endsWith("/")),
      next: items.length < remaining.length ? items.at(-1)! : null,
    };
  }
}
