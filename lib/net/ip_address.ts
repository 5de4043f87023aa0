/** Addresses as they are compared: the same one may be written in several ways. */

const IPV4 = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/;
const BYTE_MAX = 255;

/** The prefix of IPv4 addresses that a socket for both families tells. */
const MAPPED_IPV4 = /^::ffff:(?=\d+\.)/i;

/** The address at a socket's other end, IPv4 as such also where the socket is for both families. */
export const withoutMapping = (address: string) => address.replace(MAPPED_IPV4, "");

/** `host:port`, with brackets around an IPv6 address. */
export function hostPort(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function ipv4Of(text: string): string | null {
  const bytes = IPV4.exec(text)?.slice(1).map(Number);
  return bytes?.every((byte) => byte <= BYTE_MAX) ? bytes.join(".") : null;
}

/**
 * An address in its one form: dotted decimal, or IPv6 as RFC 5952 writes it, without brackets or a
 * zone. Null for what is no address, such as a name.
 */
export function canonicalAddress(text: string): string | null {
  const plain = withoutMapping(text.replace(/^\[(.*)\]$/, "$1").replace(/%.*$/, ""));
  if (!plain.includes(":")) return ipv4Of(plain);
  if (!/^[0-9a-f:.]+$/i.test(plain)) return null;
  const url = URL.parse(`http://[${plain}]/`);
  if (url === null) return null;
  const address = url.hostname.slice(1, -1);
  const mapped = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(address);
  if (mapped === null) return address;
  const [high, low] = [parseInt(mapped[1], 16), parseInt(mapped[2], 16)];
  return [high >> 8, high & BYTE_MAX, low >> 8, low & BYTE_MAX].join(".");
}

/** The eight groups of a canonical IPv6 address, those that `::` stands for included. */
function groupsOf(address: string): string[] {
  const [head, tail = []] = address.split("::").map((part) => part === "" ? [] : part.split(":"));
  const zeros = Array<string>(8 - head.length - tail.length).fill("0");
  return [...head, ...zeros, ...tail];
}

/** The bytes of an address, four or sixteen of them; null for what is none. */
export function addressBytes(text: string): Uint8Array | null {
  const address = canonicalAddress(text);
  if (address === null) return null;
  if (!address.includes(":")) return Uint8Array.from(address.split("."), Number);
  const groups = groupsOf(address).map((group) => parseInt(group, 16));
  return Uint8Array.from(groups.flatMap((group) => [group >> 8, group & BYTE_MAX]));
}

/** The address that four or sixteen bytes stand for; null for any other number of them. */
export function addressText(bytes: Uint8Array): string | null {
  if (bytes.length === 4) return bytes.join(".");
  if (bytes.length !== 16) return null;
  const groups = Array.from({ length: 8 }, (_, i) => bytes[2 * i] << 8 | bytes[2 * i + 1]);
  return canonicalAddress(groups.map((group) => group.toString(16)).join(":"));
}

/** A canonical address as Java writes one: no groups of an IPv6 address are left out or padded. */
export function javaAddress(address: string): string {
  return address.includes(":") ? groupsOf(address).join(":") : address;
}
