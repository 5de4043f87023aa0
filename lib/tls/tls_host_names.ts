/**
 * Matches a certificate with a host, as Kafka's clients do (RFC 6125). The runtime's function splits
 * a formatted list of names, and so finds a host in a name that contains a comma.
 */
import { isIP } from "node:net";
import { addressText, canonicalAddress } from "../net/ip_address.ts";
import type { Certificate } from "./tls_certificate.ts";

const lowerAscii = (name: string) => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());

/** A wildcard is limited to the first of at least three labels. */
function matches(pattern: string, host: string): boolean {
  if (pattern === host) return true;
  const [, prefix, suffix, domain] = /^([^.*]*)\*([^.*]*)((?:\.[^.*]+){2,})$/.exec(pattern) ?? [];
  if (domain === undefined || !host.endsWith(domain)) return false;
  const label = host.slice(0, -domain.length);
  return /^[^.]+$/.test(label) && label.length >= prefix.length + suffix.length &&
    label.startsWith(prefix) && label.endsWith(suffix);
}

/** The common name applies only to a certificate without DNS names. */
export const usesCommonName = ({ dnsNames }: Certificate, host: string): boolean =>
  isIP(host) === 0 && dnsNames.length === 0;

/** Returns why a certificate is not valid for a host; null if it is valid. */
export function hostProblem(certificate: Certificate, host: string): string | null {
  const { dnsNames, addresses, commonName } = certificate;
  const names = usesCommonName(certificate, host) ? [commonName ?? ""] : dnsNames;
  const isValid = isIP(host) === 0
    ? names.some((name) => matches(lowerAscii(name), lowerAscii(host)))
    : addresses.some((address) => addressText(address) === canonicalAddress(host));
  return isValid ? null : `hostname mismatch; its subject alternative names must include ${host}`;
}
