/**
 * Finds the file descriptors of connections, which the runtime does not expose, by scanning the
 * process's open descriptors for a matching pair of addresses. (The runtime restricts access to
 * `/proc/self/fd`.)
 */
import { descriptorLimit } from "../os/descriptor_limit.ts";
import { canonicalAddress } from "./ip_address.ts";
import { linuxLibc } from "../os/libc.ts";

/** The buffer size for a socket address. The largest relevant type is `sockaddr_in6`. */
const SOCKET_ADDRESS_BYTES = 128;
const AF_INET = 2;
const AF_INET6 = 10;

/**
 * The maximum number of descriptors to scan. The OS assigns the lowest free number, so they are
 * densely packed.
 */
const DESCRIPTORS_MAX = 1 << 16;

/** The number of descriptors per `poll` call, and the size of `struct pollfd`. */
const POLL_BATCH_SIZE = 1024;
const POLLFD_BYTES = 8;
const POLLNVAL = 0x20;

/**
 * After a failed lookup the caller copies a chunk instead, which costs about as much as probing
 * this many descriptors. A scan is deferred until the copies have cost as much as it would, so
 * thousands of consecutive connections cause few scans.
 */
const PROBES_PER_LOOKUP = 4;

export interface ConnectionEnds {
  readonly localAddr: Deno.NetAddr;
  readonly remoteAddr: Deno.NetAddr;
}

/** A connection whose descriptor can be looked up. */
export interface TrackedConnection {
  readonly ends: ConnectionEnds;
  /** Undefined until a scan has run, and null if the scan did not find it. */
  descriptor: number | null | undefined;
}

const address = new Uint8Array(SOCKET_ADDRESS_BYTES);
const family = new Uint16Array(address.buffer, 0, 1);
const addressLength = new Uint32Array(1);
const addressLengthBytes = new Uint8Array(addressLength.buffer);

/** Formats `address` as `host port`. Returns null if it is not an IP address. */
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

/** Returns the local or remote address of a descriptor, or null if it is not an IP connection. */
function endpointOf(getName: Library["getpeername"], descriptor: number): string | null {
  addressLength[0] = SOCKET_ADDRESS_BYTES;
  return getName(descriptor, address, addressLengthBytes) === 0 ? addressText() : null;
}

const formatAddress = ({ hostname, port }: Deno.NetAddr) => `${canonicalAddress(hostname)} ${port}`;

/** Yields the process's open descriptors in ascending order. */
function* openDescriptors({ poll }: Library): Generator<number> {
  const end = Math.min(descriptorLimit(), DESCRIPTORS_MAX);
  const polled = new DataView(new ArrayBuffer(POLL_BATCH_SIZE * POLLFD_BYTES));
  for (let start = 0; start < end; start += POLL_BATCH_SIZE) {
    const count = Math.min(POLL_BATCH_SIZE, end - start);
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
  /** Connections added since the last scan. */
  private readonly unresolved = new Set<TrackedConnection>();
  /** The resolved descriptors of open connections. */
  private readonly resolved = new Set<number>();
  /**
   * The number of descriptors that the last scan probed, and the budget accrued for the next one.
   */
  private probes = 0;
  private probeBudget = 0;

  /** Tracks a connection until it is removed. */
  add(ends: ConnectionEnds): TrackedConnection {
    const connection: TrackedConnection = { ends, descriptor: undefined };
    this.unresolved.add(connection);
    return connection;
  }

  /** Call this before closing the connection, because its descriptor can be reused immediately. */
  remove(connection: TrackedConnection): void {
    this.unresolved.delete(connection);
    if (typeof connection.descriptor === "number") this.resolved.delete(connection.descriptor);
    connection.descriptor = null;
  }

  /** Returns a connection's descriptor, or null if it was not found or the scan is deferred. */
  find(connection: TrackedConnection): number | null {
    if (connection.descriptor !== undefined) return connection.descriptor;
    this.probeBudget += PROBES_PER_LOOKUP;
    if (this.probeBudget < this.probes + this.unresolved.size) return null;
    this.findAll();
    return connection.descriptor ?? null;
  }

  /** Resolves all pending connections in one scan. */
  private findAll(): void {
    const library = linuxLibc();
    const { unresolved, resolved } = this;
    const byEndpoints = new Map<string, TrackedConnection>();
    for (const connection of unresolved) {
      const { localAddr, remoteAddr } = connection.ends;
      byEndpoints.set(`${formatAddress(remoteAddr)} ${formatAddress(localAddr)}`, connection);
      connection.descriptor = null;
    }
    unresolved.clear();
    this.probes = 0;
    this.probeBudget = 0;
    if (library === null) return;
    for (const descriptor of openDescriptors(library)) {
      if (byEndpoints.size === 0) return;
      if (resolved.has(descriptor)) continue;
      this.probes++;
      const remote = endpointOf(library.getpeername, descriptor);
      if (remote === null) continue;
      const ends = `${remote} ${endpointOf(library.getsockname, descriptor)}`;
      const connection = byEndpoints.get(ends);
      if (connection === undefined) continue;
      connection.descriptor = descriptor;
      resolved.add(descriptor);
      byEndpoints.delete(ends);
    }
  }
}
