/**
 * Runs the WebAssembly build of libzstd in `@bokuweb/zstd-wasm`. That package's loader is
 * asynchronous and reads a file, so it works neither in a producer nor in a bundle.
 */
import { OutputLimitError } from "../output_buffer.ts";

/** WebAssembly memory cannot shrink, so an instance that has grown beyond this is dropped. */
const RETAINED_MEMORY_BYTES_MAX = 32 * 1024 * 1024;
const PAGE_BYTES = 64 * 1024;
/** The first output buffer. It grows by `GROWTH`, because most frames do not declare their size. */
const CAPACITY_BYTES_MIN = 1024 * 1024;
const GROWTH = 4;
/** `ZSTD_error_dstSize_tooSmall`, as a function returns it. */
const OUTPUT_TOO_SMALL = -70;

type Call = (...args: number[]) => number;
type Operation = "compress" | "decompress";
type Library =
  & Record<Operation | "compressBound" | "malloc" | "free", Call>
  & { memory: WebAssembly.Memory };

/** The names of the imports and exports are minified, and specific to the pinned version. */
function instantiate(module: WebAssembly.Module): Library {
  const abort = (): never => {
    throw new Error("libzstd aborted");
  };
  const resizeHeap = (bytes: number): number => {
    memory.grow(Math.ceil(((bytes >>> 0) - memory.buffer.byteLength) / PAGE_BYTES));
    return 1;
  };
  const imports = { a: { a: abort, b: abort, c: abort, d: abort, e: resizeHeap } };
  const { exports } = new WebAssembly.Instance(module, imports);
  const memory = exports.f as WebAssembly.Memory;
  const { g: initialize, i: compressBound, m: compress, r: decompress, s: malloc, t: free } =
    exports as Record<string, Call>;
  initialize();
  return { memory, compressBound, compress, decompress, malloc, free };
}

export class WasmZstd {
  private readonly module: WebAssembly.Module;
  private library: Library | null = null;

  constructor(wasm: Uint8Array<ArrayBuffer>) {
    this.module = new WebAssembly.Module(wasm);
  }

  compress(bytes: Uint8Array, level: number): Uint8Array {
    this.library ??= instantiate(this.module);
    return this.run("compress", bytes, this.library.compressBound(bytes.length), level)!;
  }

  /** Throws if the frame is corrupt, or `OutputLimitError`. */
  decompress(frame: Uint8Array, bytesMax: number): Uint8Array {
    for (let capacity = CAPACITY_BYTES_MIN + GROWTH * frame.length;; capacity *= GROWTH) {
      const content = this.run("decompress", frame, Math.min(capacity, bytesMax));
      if (content !== null) return content;
      if (capacity >= bytesMax) throw new OutputLimitError(bytesMax + 1, bytesMax);
    }
  }

  /** Returns null if the output exceeds `capacity`. */
  private run(name: Operation, input: Uint8Array, capacity: number, level = 0): Uint8Array | null {
    const library = this.library ?? instantiate(this.module);
    // An instance that traps is not reused.
    this.library = null;
    const source = library.malloc(input.length + capacity);
    if (source === 0) throw new Error(`failed to allocate ${input.length + capacity} bytes`);
    const target = source + input.length;
    new Uint8Array(library.memory.buffer).set(input, source);
    const length = library[name](target, capacity, source, input.length, level);
    const { buffer } = library.memory;
    const output = length < 0 ? null : new Uint8Array(buffer, target, length).slice();
    library.free(source);
    if (buffer.byteLength <= RETAINED_MEMORY_BYTES_MAX) this.library = library;
    if (length < 0 && length !== OUTPUT_TOO_SMALL) throw new Error(`libzstd error ${-length}`);
    return output;
  }
}
