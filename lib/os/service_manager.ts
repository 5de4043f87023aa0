/**
 * Reports the service state to systemd or a compatible manager (`sd_notify(3)`), by sending a
 * datagram to the socket in `NOTIFY_SOCKET`.
 */
import { libc, linuxLibc } from "./libc.ts";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;

/** `sun_path` of `sockaddr_un`, in bytes. */
const PATH_BYTES_MAX = 108;

/**
 * Builds a `sockaddr_un`. A leading `@` denotes an abstract address. Returns null if the path is
 * too long.
 */
function socketAddress(path: string): Uint8Array<ArrayBuffer> | null {
  const name = new TextEncoder().encode(path.replace(/^@/, "\0"));
  if (name.length > PATH_BYTES_MAX) return null;
  const address = new Uint8Array(2 + name.length);
  new Uint16Array(address.buffer, 0, 1)[0] = AF_UNIX;
  address.set(name, 2);
  return address;
}

/**
 * Sends a state such as `READY=1`. Returns false if nothing is listening or the OS is not Linux.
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
