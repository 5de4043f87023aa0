/**
 * Runs store operations in two workers, which start on first use. Uploads have their own, with a
 * lower priority, so that compression delays neither clients nor downloads.
 */
import {
  type ListOptions,
  type ListPage,
  type PutOptions,
  type RequestObserver,
  type StoredObject,
  StoreError,
  type StoreFailure,
  type StoreLocation,
} from "../../lib/object_store/object_store.ts";
import type { DecodedChunk, Footer } from "./data_object.ts";
import type { Chunk, Entry } from "./manifest.ts";
import type { ChunkIndex, RemoteIo, UploadJob, UploadResult } from "./remote_io.ts";

export type Operation = Exclude<keyof RemoteIo, "close">;

export interface WorkerRequest {
  readonly id: number;
  readonly location: StoreLocation;
  readonly operation: Operation;
  readonly args: readonly unknown[];
}

export interface WorkerResponse {
  readonly id: number;
  readonly result?: unknown;
  /** `failure` is null unless the store has failed. */
  readonly error?: { readonly message: string; readonly failure: StoreFailure | null };
  /** The store requests that have completed since the previous response. */
  readonly requests: readonly Parameters<RequestObserver>[];
}

class StoreWorker {
  private worker: Worker | null = null;
  private readonly pending = new Map<number, PromiseWithResolvers<unknown>>();
  private lastId = 0;
  private isClosed = false;

  constructor(
    private readonly name: string,
    private readonly location: StoreLocation,
    private readonly observe: RequestObserver,
  ) {}

  call<K extends Operation>(operation: K, ...args: Parameters<RemoteIo[K]>) {
    const call = Promise.withResolvers<unknown>();
    if (this.isClosed) call.reject(new StoreError("unavailable", "the node is shutting down"));
    else {
      const request: WorkerRequest = {
        id: ++this.lastId,
        location: this.location,
        operation,
        args,
      };
      (this.worker ??= this.start()).postMessage(request);
      this.pending.set(request.id, call);
    }
    return call.promise as ReturnType<RemoteIo[K]>;
  }

  private start(): Worker {
    const module = new URL("./worker.ts", import.meta.url);
    const worker = new Worker(module, { type: "module", name: this.name });
    worker.onmessage = ({ data }: MessageEvent<WorkerResponse>) => this.settle(data);
    worker.onerror = (event) => {
      event.preventDefault(); // An unhandled worker error would terminate the process.
      this.terminate(`worker ${this.name} failed: ${event.message}`);
    };
    return worker;
  }

  private settle({ id, result, error, requests }: WorkerResponse): void {
    for (const request of requests) this.observe(...request);
    const call = this.pending.get(id);
    this.pending.delete(id);
    if (error === undefined) return call?.resolve(result);
    const { failure, message } = error;
    call?.reject(failure === null ? new Error(message) : new StoreError(failure, message));
  }

  /** The next call starts a new worker. */
  private terminate(reason: string): void {
    this.worker?.terminate();
    this.worker = null;
    for (const { reject } of this.pending.values()) reject(new StoreError("unavailable", reason));
    this.pending.clear();
  }

  close(): void {
    this.isClosed = true;
    this.terminate("the node is shutting down");
  }
}

export class WorkerIo implements RemoteIo {
  private readonly uploads: StoreWorker;
  private readonly others: StoreWorker;

  constructor(location: StoreLocation, observe: RequestObserver) {
    this.uploads = new StoreWorker("remote-upload", location, observe);
    this.others = new StoreWorker("remote-store", location, observe);
  }

  get(key: string): Promise<StoredObject | null> {
    return this.others.call("get", key);
  }

  put(key: string, body: Uint8Array, options?: PutOptions): Promise<string> {
    return this.others.call("put", key, body, options);
  }

  list(prefix: string, options?: ListOptions): Promise<ListPage> {
    return this.others.call("list", prefix, options);
  }

  delete(keys: readonly string[]): Promise<void> {
    return this.others.call("delete", keys);
  }

  probe(): Promise<void> {
    return this.others.call("probe");
  }

  upload(job: UploadJob): Promise<UploadResult> {
    return this.uploads.call("upload", job);
  }

  download(key: string, chunk: Chunk, path: string): Promise<ChunkIndex> {
    return this.others.call("download", key, chunk, path);
  }

  readChunk(key: string, chunk: Chunk): Promise<DecodedChunk> {
    return this.others.call("readChunk", key, chunk);
  }

  readFooter(key: string, entry: Entry): Promise<Footer> {
    return this.others.call("readFooter", key, entry);
  }

  close(): void {
    this.uploads.close();
    this.others.close();
  }
}
