/** The host of an ACL: `*`, an IP address, or a CIDR range (KIP-1276). */
import { addressBytes, canonicalAddress } from "../lib/net/ip_address.ts";
import { type Acl, PermissionType, WILDCARD } from "./acl.ts";

interface Range {
  readonly bytes: Uint8Array;
  readonly bits: number;
}

const IPV4_RANGE = /^([\d.]{7,15})\/(\d{1,2})$/;
const IPV6_RANGE = /^([^/]{2,64})\/(\+?\d{1,10})$/;

/** Null for an ACL whose host matches only as text. */
const ranges = new WeakMap<Acl, Range | null>();

/** As in Kafka, host bits are ignored, and an IPv4-mapped IPv6 range is invalid. */
function parseRange(text: string): Range | null {
  const [syntax, length] = text.includes(":") ? [IPV6_RANGE, 16] : [IPV4_RANGE, 4];
  const [, address = "", bits] = syntax.exec(text) ?? [];
  const bytes = addressBytes(address);
  return bytes?.length === length && Number(bits) <= 8 * length
    ? { bytes, bits: Number(bits) }
    : null;
}

/** Kafka compares single addresses as text, so it would ignore a DENY for `::1`. */
function rangeOf({ host, permissionType }: Acl): Range | null {
  if (host.includes("/")) return parseRange(host);
  const bytes = permissionType === PermissionType.DENY ? addressBytes(host) : null;
  return bytes && { bytes, bits: 8 * bytes.length };
}

/** Returns why the controller rejects a host, or null. Like Kafka, it checks only ranges. */
export function aclHostProblem(host: string): string | null {
  if (!host.includes("/") || parseRange(host) !== null) return null;
  return `Invalid CIDR notation '${host}': expected a range such as 10.0.0.0/8 or 2001:db8::/32`;
}

/** Whether the host is text that no client has as its address, such as a host name. */
export function matchesNoClient(host: string): boolean {
  return host !== WILDCARD && !host.includes("/") && canonicalAddress(host) === null;
}

/** Returns a test of whether an ACL applies to a client, whose address is in Java's notation. */
export function hostMatcher(address: string): (acl: Acl) => boolean {
  let client: Uint8Array | null = null;
  return (acl) => {
    if (acl.host === address || acl.host === WILDCARD) return true;
    if (!ranges.has(acl)) ranges.set(acl, rangeOf(acl));
    const range = ranges.get(acl);
    if (!range) return false;
    client ??= addressBytes(address);
    if (client === null || client.length !== range.bytes.length) return false;
    return client.every((byte, i) => {
      const ignoredBits = Math.max(0, 8 * (i + 1) - range.bits);
      return ignoredBits >= 8 || (byte ^ range.bytes[i]) >> ignoredBits === 0;
    });
  };
}
