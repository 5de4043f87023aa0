/**
 * The descriptors of connections, which the runtime does not tell. They are found by the two addresses
 * of a connection among all descriptors that the process has open. (The runtime does not let everyone
 * read `/proc/self/fd`.)
 */
import { descriptorLimit } from "../os/descriptor_limit.ts";
import { canonicalAddress } from "./ip_address.ts";
import { linuxLibc } from "../os/libc.ts";

/** An address and port as the system writes them (`sockaddr_in6` is the largest that counts), in bytes. */
const SOCKET_ADDRESS_BYTES = 128;
const AF_INET = 2;
const AF_INET6 = 10;

/**
 * How many descriptors are looked at. The system gives the lowest that is free, so that those of a
 * process with many connections lie close together.
 */
const DESCRIPTORS_MAX = 1 << 16;

/** How many the system is asked about at one time, and how it answers (`struct pollfd`). */
const POLLED_AT_ONCE = 1024;
const POLLFD_BYTES = 8;
const POLLNVAL = 0x20;

/**
 * Whoever asks in vain copies a piece, which costs about as much as to look at so many descriptors. A
 * search waits until as much has been spent on copies: thousands of connections that come one after the
 * other then cause few searches.
 */
const LOOKS_PER_QUESTION = 4;

/** The two ends of a connection. */
export interface ConnectionEnds {
  readonly localAddr: Deno.NetAddr;
  readonly remoteAddr: Deno.NetAddr;
}

/** A connection whose descriptor may be asked for. */
export interface KnownConnection {
  readonly ends: ConnectionEnds;
  /** Undefined until it is looked for; null where it was not found. */
  descriptor: number | null | undefined;
}

const address = new Uint8Array(SOCKET_ADDRESS_BYTES);
const family = new Uint16Array(address.buffer, 0, 1);
const addressLength = new Uint32Array(1);
const addressLengthBytes = new Uint8Array(addressLength.buffer);

/** What `address` says, as `host port`; null for what is no IP address. */
function addressText(): string | null {
  const port = (address[2] << 8) | address[3];
  if (family[0] === AF_INET) return `${address.subarray(4, 8).join(".")} ${port}`;
  if (family[0] !== AF_INET6) return null;
  const groups = Array.from(
    { length: 8 },
    (_, i) => ((address[8 + 2 * i] << 8) | address[9 + 2 * i]).toString(16),
  );
  return `${canonicalAddress(groups.join(":"))} ${port}`;
}

type Library = NonNullable<ReturnType<typeof linuxLibc>>;

/** One end of what may be a connection, as text; null where it is none. */
function endOf(ask: Library["getpeername"], descriptor: number): string | null {
  addressLength[0] = SOCKET_ADDRESS_BYTES;
  return ask(descriptor, address, addressLengthBytes) === 0 ? addressText() : null;
}

const textOf = ({ hostname, port }: Deno.NetAddr) => `${canonicalAddress(hostname)} ${port}`;

/** The descriptors that the process has open, in order. */
function* openDescriptors({ poll }: Library): Generator<number> {
  const end = Math.min(descriptorLimit(), DESCRIPTORS_MAX);
  const polled = new DataView(new ArrayBuffer(POLLED_AT_ONCE * POLLFD_BYTES));
  for (let start = 0; start < end; start += POLLED_AT_ONCE) {
    const count = Math.min(POLLED_AT_ONCE, end - start);
    for (let i = 0; i < count; i++) {
      polled.setInt32(i * POLLFD_BYTES, start + i, true);
      polled.setInt32(i * POLLFD_BYTES + 4, 0, true);
    }
    poll(new Uint8Array(polled.buffer), BigInt(count), 0);
    for (let i = 0; i < count; i++) {
      const isOpen = (polled.getInt16(i * POLLFD_BYTES + 6, true) & POLLNVAL) === 0;
      if (isOpen) yield start + i;
    }
  }
}

export class ConnectionDescriptors {
  /** Connections that nobody has looked for yet. */
  private readonly unknown = new Set<KnownConnection>();
  /** The descriptors that were found, of connections that are open. */
  private readonly taken = new Set<number>();
  /** How many descriptors the last search looked at, and how many the next one may by now. */
  private looks = 0;
  private looksAllowed = 0;

  /** Takes note of a connection, until it is removed. */
  add(ends: ConnectionEnds): KnownConnection {
    const connection: KnownConnection = { ends, descriptor: undefined };
    this.unknown.add(connection);
    return connection;
  }

  /** To be called before the connection is closed: its descriptor may be another's at once. */
  remove(connection: KnownConnection): void {
    this.unknown.delete(connection);
    if (typeof connection.descriptor === "number") this.taken.delete(connection.descriptor);
    connection.descriptor = null;
  }

  /** The descriptor of a connection; null where it is not known, or not yet. */
  find(connection: KnownConnection): number | null {
    if (connection.descriptor !== undefined) return connection.descriptor;
    this.looksAllowed += LOOKS_PER_QUESTION;
    if (this.looksAllowed < this.looks + this.unknown.size) return null;
    this.findAll();
    return connection.descriptor ?? null;
  }

  /** Looks once for all connections that are not known yet. */
  private findAll(): void {
    const library = linuxLibc();
    const { unknown, taken } = this;
    const sought = new Map<string, KnownConnection>();
    for (const connection of unknown) {
      const { localAddr, remoteAddr } = connection.ends;
      sought.set(`${textOf(remoteAddr)} ${textOf(localAddr)}`, connection);
      connection.descriptor = null;
    }
    unknown.clear();
    this.looks = 0;
    this.looksAllowed = 0;
    if (library === null) return;
    for (const descriptor of openDescriptors(library)) {
      if (sought.size === 0) return;
      if (taken.has(descriptor)) continue;
      this.looks++;
      const remote = endOf(library.getpeername, descriptor);
      if (remote === null) continue;
      const ends = `${remote} ${endOf(library.getsockname, descriptor)}`;
      const connection = sought.get(ends);
      if (connection === undefined) continue;
      connection.descriptor = descriptor;
      taken.add(descriptor);
      sought.delete(ends);
    }
  }
}
