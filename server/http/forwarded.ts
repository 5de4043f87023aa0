/**
 * What a trusted proxy reports about a request, in `Forwarded` (RFC 7239) or `X-Forwarded-*`. A proxy sets some of
 * these headers and passes on the others, so each header may also come from the client (ADR 17).
 */
import { canonicalAddress } from "../../lib/net/ip_address.ts";

/** A field is null if it is not reported. */
interface ProxyHeaders {
  /** The addresses of the client and the proxies, as written. The nearest proxy wrote the last one. */
  readonly hops: readonly string[] | null;
  readonly proto: string | null;
  readonly host: string | null;
}

export interface Forwarded extends Omit<ProxyHeaders, "hops"> {
  readonly for: string | null;
  readonly prefix: string;
}

export interface ProxyRules {
  /** The lowercase names of the headers that the proxies set. Empty if that is not configured. */
  readonly headers: readonly string[];
  include(address: string): boolean;
}

/** One parameter and its separator. Proxies often omit the quotes around ports and IPv6 addresses. */
const PARAMETER = /[ \t]*(?:([\w-]+)=(?:"((?:[^"\\]|\\.)*)"|([^\s",;]*))[ \t]*)?([,;]|$)/y;

/** A host and port, without anything that would become another part of a URL. */
const HOST = /^[^\s/\\?#@]+$/;

const PREFIX = /^(?:\/[\w.~-]+)+\/?$/;

/** Null if the header is malformed. An open quote from the client would otherwise hide what the proxy appended. */
function parseForwarded(text: string): ProxyHeaders | null {
  const elements = [new Map<string, string>()];
  for (PARAMETER.lastIndex = 0; PARAMETER.lastIndex < text.length;) {
    const match = PARAMETER.exec(text);
    if (match === null) return null;
    const [, name, quoted, bare, separator] = match;
    const element = elements.at(-1)!;
    if (name !== undefined) {
      if (element.has(name.toLowerCase())) return null;
      element.set(name.toLowerCase(), bare ?? quoted.replace(/\\(.)/g, "$1"));
    }
    if (separator === ",") elements.push(new Map());
  }
  const last = elements.at(-1)!;
  return {
    hops: elements.some((each) => each.has("for"))
      ? elements.map((each) => each.get("for") ?? "")
      : null,
    proto: last.get("proto") ?? null,
    host: last.get("host") ?? null,
  };
}

/** The address in `1.2.3.4:567`, `[::1]:567` or the like; null for anything else, such as `unknown`. */
function parseHopAddress(text: string): string | null {
  return canonicalAddress(text.replace(/^"(.*)"$/, "$1").replace(/^(\[.*\]|[^:]*):\d+$/, "$1"));
}

/** The last hop that is not a trusted proxy. The hops before it are the client's own claims. */
function findClientAddress(hops: ProxyHeaders["hops"], proxies: ProxyRules): string | null {
  const addresses = (hops ?? []).map(parseHopAddress);
  const index = addresses.findLastIndex((each) => each === null || !proxies.include(each));
  return addresses[Math.max(0, index)] ?? null;
}

/** Combines two reports of which either may be forged. Null if they contradict each other. */
function reconcile(
  standard: ProxyHeaders,
  legacy: ProxyHeaders,
  proxies: ProxyRules,
): ProxyHeaders | null {
  if (legacy.hops === null && standard.hops !== null) return standard;
  if (findClientAddress(standard.hops, proxies) !== findClientAddress(legacy.hops, proxies)) {
    return null;
  }
  const differ = (a: string | null, b: string | null) => a !== null && b !== null && a !== b;
  if (differ(standard.proto, legacy.proto) || differ(standard.host, legacy.host)) return null;
  return {
    hops: standard.hops,
    proto: legacy.proto === null ? null : standard.proto,
    host: legacy.host === null ? null : standard.host,
  };
}

function readProxyHeaders(
  header: (name: string) => string | null,
  proxies: ProxyRules,
): ProxyHeaders | null {
  const list = (name: string) => header(name)?.split(",").map((each) => each.trim()) ?? null;
  const legacy: ProxyHeaders = {
    hops: list("x-forwarded-for"),
    proto: list("x-forwarded-proto")?.at(-1) ?? null,
    host: list("x-forwarded-host")?.at(-1) ?? null,
  };
  const text = header("forwarded");
  if (text === null) return legacy;
  const standard = parseForwarded(text);
  if (standard === null || Object.values(legacy).every((each) => each === null)) return standard;
  if (proxies.headers.length === 0) return reconcile(standard, legacy, proxies);
  return {
    hops: standard.hops ?? legacy.hops,
    proto: standard.proto ?? legacy.proto,
    host: standard.host ?? legacy.host,
  };
}

/** Null if the headers are malformed or contradict each other. */
export function resolveForwarded(headers: Headers, proxies: ProxyRules): Forwarded | null {
  const header = (name: string) =>
    proxies.headers.length === 0 || proxies.headers.includes(name) ? headers.get(name) : null;
  const report = readProxyHeaders(header, proxies);
  if (report === null || (report.host !== null && !HOST.test(report.host))) return null;
  const prefix = header("x-forwarded-prefix") ?? "";
  return {
    for: findClientAddress(report.hops, proxies),
    proto: report.proto,
    host: report.host,
    prefix: PREFIX.test(prefix) ? prefix.replace(/\/$/, "") : "",
  };
}
