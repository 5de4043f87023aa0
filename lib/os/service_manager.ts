/**
 * Telling systemd, or whoever speaks its protocol, how far the service is: `sd_notify(3)`, a datagram to
 * the socket that `NOTIFY_SOCKET` names.
 */
import { libc, linuxLibc } from "./libc.ts";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;

/** `sun_path` of `sockaddr_un`, in bytes. */
const PATH_BYTES_MAX = 108;

/** A `sockaddr_un`: the family and the path; `@` stands for the zero byte of an abstract address. */
function socketAddress(path: string): Uint8Array<ArrayBuffer> | null {
  const name = new TextEncoder().encode(path.replace(/^@/, "\0"));
  if (name.length > PATH_BYTES_MAX) return null;
  const address = new Uint8Array(2 + name.length);
  new Uint16Array(address.buffer, 0, 1)[0] = AF_UNIX;
  address.set(name, 2);
  return address;
}

/**
 * Tells a state such as `READY=1`. Returns whether it was told: there may be nobody who listens, or no
 * such thing on this system.
 */
export function notifyServiceManager(
  state: string,
  path = Deno.env.get("NOTIFY_SOCKET") ?? "",
): boolean {
  const linux = linuxLibc();
  const address = socketAddress(path);
  if (path === "" || linux === null || address === null) return false;
  const socket = linux.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (socket < 0) return false;
  const message = new TextEncoder().encode(state);
  const length = BigInt(message.length);
  const sent = linux.sendto(socket, message, length, 0, address, address.length);
  libc()!.close(socket);
  return BigInt(sent) === length;
}
