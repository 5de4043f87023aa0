/**
 * From where a request comes and how its sender calls the node, also where a proxy stands between. What a
 * proxy says of others counts only where `takhin.http.proxies` names it: anybody can write such a header.
 */
import { BlockList, isIP } from "node:net";
import type { Principal } from "../../security/principal.ts";
import { type Forwarded, forwardedBy } from "./forwarded.ts";
import { nameOf, type OwnName } from "./allowed_hosts.ts";

/** Who is at the other end of a connection. */
export interface Peer {
  readonly host: string;
  readonly port: number;
  readonly isEncrypted: boolean;
  /** Whom its certificate stands for; null where it has shown none. */
  readonly principal: Principal | null;
  readonly onAuthenticated?: () => void;
}

/** Whoever made a request. */
export interface Visitor {
  readonly host: string;
  readonly port: number;
  /** Whether he is on the node's own machine, with nobody between. */
  readonly isLocal: boolean;
  readonly principal: Principal | null;
  /** Must be called once the request is authenticated: it lifts the limits on unauthenticated connections. */
  readonly onAuthenticated?: () => void;
}

/** A request and its response, or the WebSocket that it opened. */
export interface Exchange {
  /** Resolves when the response is sent or the client is gone; for a WebSocket, when its connection closes. */
  readonly ended: Promise<void>;
  /** Ends it immediately, whatever its handler does. */
  abort(): void;
}

export interface Place {
  readonly exchange?: Exchange;
  readonly visitor: Visitor;
  /** As the sender knows it. */
  readonly url: URL;
  /** The part of the URL's path that stands for the node: empty unless a proxy shows it below a path. */
  readonly base: string;
}

/** The addresses and networks of proxies that are believed. */
export class Proxies {
  private readonly known = new BlockList();
  /** The lowercase names of the headers that the proxies set. Empty if that is not configured. */
  readonly headers: readonly string[];

  /** `entries` are addresses, or networks such as `10.0.0.0/8`. */
  constructor(private readonly entries: readonly string[], headers: readonly string[] = []) {
    this.headers = headers.map((name) => name.toLowerCase());
    for (const entry of entries) {
      const [address, bits] = entry.split("/");
      const family = isIP(address) === 6 ? "ipv6" : "ipv4";
      if (bits === undefined) this.known.addAddress(address, family);
      else this.known.addSubnet(address, Number(bits), family);
    }
  }

  include(address: string): boolean {
    if (this.entries.length === 0) return false; // It is asked for each request.
    const family = isIP(address);
    return family !== 0 && this.known.check(address, family === 6 ? "ipv6" : "ipv4");
  }
}

/** What proxies write, and nobody who is on this machine himself. */
const TRACES = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via"];

/** Whether an address, or the name localhost, is this machine's own alone. */
export function isLoopback(host: string): boolean {
  return host === "::1" || host === "localhost" || (isIP(host) === 4 && host.startsWith("127."));
}

const NOTHING: Forwarded = { for: null, proto: null, host: null, prefix: "" };

export const INVALID_PLACE =
  "The request has an invalid host, or its Forwarded and X-Forwarded-* headers are malformed or " +
  "disagree. Set takhin.http.proxy.headers to the headers that the proxy sets.";

/** Null if the URL or the headers of a trusted proxy are invalid. */
export function placeOf(
  request: Request,
  peer: Peer,
  proxies: Proxies,
  names: readonly OwnName[],
): Place | null {
  const { headers } = request;
  const isBelieved = proxies.include(peer.host);
  const forwarded = isBelieved ? forwardedBy(headers, proxies) : NOTHING;
  if (forwarded === null) return null;
  const hasTraces = TRACES.some((name) => headers.has(name));
  const visitor: Visitor = {
    host: forwarded.for ?? peer.host,
    port: peer.port,
    isLocal: !isBelieved && !hasTraces && isLoopback(peer.host),
    principal: isBelieved ? null : peer.principal,
    onAuthenticated: peer.onAuthenticated,
  };
  const asked = URL.parse(request.url);
  if (asked === null) return null;
  const host = forwarded.host ?? headers.get("host") ?? asked.host;
  const isSecure = forwarded.proto === null ? peer.isEncrypted : forwarded.proto === "https";
  const name = nameOf(host);
  const base = forwarded.prefix || (names.find((own) => own.name === name)?.path ?? "");
  const isBelow = asked.pathname === base || asked.pathname.startsWith(`${base}/`);
  const path = isBelow ? asked.pathname : base + asked.pathname;
  const url = URL.parse(`${isSecure ? "https" : "http"}://${host}${path}${asked.search}`);
  return url === null ? null : { visitor, url, base };
}
