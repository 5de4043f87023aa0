/** The platforms that Takhin is compiled for, and how to recognize their binaries. */

export interface Target {
  /** The name that `deno compile --target` uses. */
  readonly name: string;
  /** The operating system and the architecture, as npm names them. */
  readonly os: "linux" | "darwin";
  readonly cpu: "x64" | "arm64";
  /** The `e_machine` of an ELF header (Linux) or the `cputype` of a Mach-O header (macOS). */
  readonly machine: number;
}

export const TARGETS: readonly Target[] = [
  { name: "x86_64-unknown-linux-gnu", os: "linux", cpu: "x64", machine: 62 },
  { name: "aarch64-unknown-linux-gnu", os: "linux", cpu: "arm64", machine: 183 },
  { name: "x86_64-apple-darwin", os: "darwin", cpu: "x64", machine: 0x0100_0007 },
  { name: "aarch64-apple-darwin", os: "darwin", cpu: "arm64", machine: 0x0100_000c },
];

/** Throws if the target is not supported. */
export function findTarget(name: string): Target {
  const target = TARGETS.find((each) => each.name === name);
  if (target !== undefined) return target;
  const names = TARGETS.map((each) => each.name).join(", ");
  throw new Error(`unsupported target ${name}; use one of ${names}`);
}

/** The headers up to and including the architecture, in bytes. */
const HEADER_BYTES = 20;
const ELF_MAGIC = 0x7f45_4c46;
/** `EI_CLASS` and `EI_DATA` of a 64-bit, little-endian ELF file. */
const ELF_64_LITTLE_ENDIAN = 0x0201;
const MACH_O_64_MAGIC = 0xfeed_facf;

/** Returns the target that an executable or a shared library was built for, or null for any other file. */
export function targetOfBinary(bytes: Uint8Array): Target | null {
  if (bytes.length < HEADER_BYTES) return null;
  const header = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES);
  const find = (os: Target["os"], machine: number) =>
    TARGETS.find((target) => target.os === os && target.machine === machine) ?? null;
  if (header.getUint32(0) === ELF_MAGIC && header.getUint16(4) === ELF_64_LITTLE_ENDIAN) {
    return find("linux", header.getUint16(18, true));
  }
  if (header.getUint32(0, true) !== MACH_O_64_MAGIC) return null;
  return find("darwin", header.getUint32(4, true));
}

/** Throws if a binary was not built for the target. `what` names the binary in the error. */
export function requireBinaryFor(target: Target, bytes: Uint8Array, what: string): void {
  const actual = targetOfBinary(bytes);
  if (actual === target) return;
  const found = actual === null ? "has an unsupported format" : `is for ${actual.name}`;
  throw new Error(`${what} ${found}; a binary for ${target.name} is required`);
}
