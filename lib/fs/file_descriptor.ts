/**
 * Whether what the runtime calls the descriptor of a file is the system's. Some versions of Deno count
 * their open files themselves; the system then knows another file by that number, or none.
 */
import { fstatSync } from "node:fs";
import { linuxLibc } from "../os/libc.ts";

/** `statx(2)`: of the descriptor itself, its inode. */
const AT_EMPTY_PATH = 0x1000;
const STATX_INO = 0x100;

/** Its answer, and where in it the inode and the two halves of the device's number are, in bytes. */
const STATX_BYTES = 256;
const INODE_AT = 32;
const DEVICE_MAJOR_AT = 136;
const DEVICE_MINOR_AT = 140;

const emptyPath = new Uint8Array(1);
const answer = new DataView(new ArrayBuffer(STATX_BYTES));

/** A device's number in one, as the C library makes it of its halves. */
function deviceNumber(major: number, minor: number): bigint {
  const [high, low] = [BigInt(major), BigInt(minor)];
  return (high & 0xfffn) << 8n | (high & ~0xfffn) << 32n | (low & 0xffn) | (low & ~0xffn) << 12n;
}

/** What tells an open file from all others, as the runtime sees it. */
type Identify = (descriptor: number) => { readonly dev: bigint; readonly ino: bigint };

const identifyByRuntime: Identify = (descriptor) => fstatSync(descriptor, { bigint: true });

/**
 * Whether the system knows a file that the runtime has opened by the same descriptor. False also where
 * it cannot be asked: on other systems than Linux, or with a C library from before 2018.
 */
export function isSystemDescriptor(descriptor: number, identify = identifyByRuntime): boolean {
  const statx = linuxLibc()?.statx;
  if (!statx) return false;
  const { dev, ino } = identify(descriptor);
  const bytes = new Uint8Array(answer.buffer);
  if (statx(descriptor, emptyPath, AT_EMPTY_PATH, STATX_INO, bytes) !== 0) return false;
  const device = deviceNumber(
    answer.getUint32(DEVICE_MAJOR_AT, true),
    answer.getUint32(DEVICE_MINOR_AT, true),
  );
  return answer.getBigUint64(INODE_AT, true) === ino && device === dev;
}
