/** The host of an ACL: `*`, an IP address, or a CIDR range (KIP-1276). */
import {
  addressBytes,
  type AddressRange,
  canonicalAddress,
  isInRange,
  parseAddressRange,
} from "../lib/net/ip_address.ts";
import { type Acl, PermissionType, WILDCARD } from "./acl.ts";

const IPV4_RANGE = /^[\d.]{7,15}\/\d{1,2}$/;
const IPV6_RANGE = /^[^/]{2,64}\/\+?\d{1,10}$/;

/** Null for an ACL whose host matches only as text. */
const ranges = new WeakMap<Acl, AddressRange | null>();

/** As in Kafka, host bits are ignored, and an IPv4-mapped IPv6 range is invalid. */
function parseRange(text: string): AddressRange | null {
  const [syntax, length] = text.includes(":") ? [IPV6_RANGE, 16] : [IPV4_RANGE, 4];
  const range = syntax.test(text) ? parseAddressRange(text.replace("/+", "/")) : null;
  return range?.bytes.length === length ? range : null;
}

/** Kafka compares single addresses as text, so it would ignore a DENY for `::1`. */
function rangeOf({ host, permissionType }: Acl): AddressRange | null {
  if (host.includes("/")) return parseRange(host);
  return permissionType === PermissionType.DENY ? parseAddressRange(host) : null;
}

/** Returns why a host is malformed, or null. As in Kafka, a host name is well-formed. */
export function aclHostProblem(host: string): string | null {
  if (host === "") return "Host pattern cannot be null or empty";
  if (!host.includes("/") || parseRange(host) !== null) return null;
  return `Invalid CIDR notation '${host}': expected a range such as 10.0.0.0/8 or 2001:db8::/32`;
}

/** Listeners bind to these to accept all clients, but no client has them as its address. */
const UNSPECIFIED_ADDRESSES: readonly string[] = ["0.0.0.0", "::"];

/** Whether the host is text that no client has as its address, such as a host name. */
export function matchesNoClient(host: string): boolean {
  if (host === WILDCARD || host.includes("/")) return false;
  const address = canonicalAddress(host);
  return address === null || UNSPECIFIED_ADDRESSES.includes(address);
}

/** Returns a test of whether an ACL applies to a client, whose address is in Java's notation. */
export function hostMatcher(address: string): (acl: Acl) => boolean {
  let client: Uint8Array | null = null;
  return (acl) => {
    if (acl.host === address || acl.host === WILDCARD) return true;
    if (!ranges.has(acl)) ranges.set(acl, rangeOf(acl));
    const range = ranges.get(acl);
    if (!range) return false;
    return isInRange(client ??= addressBytes(address), range);
  };
}
