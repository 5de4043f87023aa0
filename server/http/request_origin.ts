/**
 * Determines a request's client address and the URL that the client used, including behind a proxy.
 * Anyone can send forwarding headers, so they are trusted only from the addresses in
 * `takhin.http.proxies`.
 */
import process from "node:process";
import {
  addressBytes,
  type AddressRange,
  isInRange,
  parseAddressRange,
} from "../../lib/net/ip_address.ts";
import type { Principal } from "../../security/principal.ts";
import { type Forwarded, resolveForwarded } from "./forwarded.ts";
import { type AllowedHost, nameOf } from "./allowed_hosts.ts";

/** The remote end of a connection. */
export interface Peer {
  readonly host: string;
  readonly port: number;
  readonly isEncrypted: boolean;
  /** The principal of the client certificate, or null if none was presented. */
  readonly principal: Principal | null;
  readonly onAuthenticated?: () => void;
}

/** The client that sent a request, which may be behind a proxy. */
export interface RemoteClient {
  readonly host: string;
  readonly port: number;
  /** Whether the client is on the node's machine and is not using a proxy. */
  readonly isLocal: boolean;
  readonly principal: Principal | null;
  /** Must be called once the request is authenticated: it lifts the limits on unauthenticated connections. */
  readonly onAuthenticated?: () => void;
}

/** A request and its response, or the WebSocket that it opened. */
export interface Exchange {
  /**
   * Resolves when the response is sent or the client disconnects; for a WebSocket, when its
   * connection closes.
   */
  readonly ended: Promise<void>;
  /** Aborted when the client closes the connection. Unlike `ended`, it does not wait for the handler's response. */
  readonly disconnected?: AbortSignal;
  /** Disconnects the client if it sends more than `bytes` before the next call. */
  readonly limitInput?: (bytes: number) => void;
  /** Ends it immediately, whatever its handler does. */
  abort(): void;
}

export interface RequestOrigin {
  readonly exchange?: Exchange;
  readonly remote: RemoteClient;
  /** The URL as the client sees it. */
  readonly url: URL;
  /** The path prefix under which a proxy exposes the node, or an empty string. */
  readonly base: string;
}

/** The addresses and networks of trusted proxies. */
export class TrustedProxies {
  private readonly trusted: readonly AddressRange[];
  /** The lowercase names of the headers that the proxies set. Empty if that is not configured. */
  readonly headers: readonly string[];

  /** `entries` are addresses, or networks such as `10.0.0.0/8`. */
  constructor(entries: readonly string[], headers: readonly string[] = []) {
    this.headers = headers.map((name) => name.toLowerCase());
    this.trusted = entries.flatMap((entry) => parseAddressRange(entry) ?? []);
  }

  include(address: string): boolean {
    if (this.trusted.length === 0) return false; // Fast path: this runs for every request.
    const bytes = isIP(address) === 0 ? null : addressBytes(address);
    return this.trusted.some((range) => isInRange(bytes, range));
  }
}

/** Headers that indicate a proxy. A local client does not send them. */
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via"];

/** Whether the host is a loopback address or localhost. */
export function isLoopback(host: string): boolean {
  if (host === "127.0.0.1" || host === "::1" || host === "localhost") return true;
  return host.startsWith("127.") && isIP(host) === 4;
}

const NOT_FORWARDED: Forwarded = { for: null, proto: null, host: null, prefix: "" };

export const INVALID_ORIGIN_MESSAGE =
  "The request has an invalid host, or its Forwarded and X-Forwarded-* headers are malformed or " +
  "disagree. Set takhin.http.proxy.headers to the headers that the proxy sets.";

/** Null if the URL or the headers of a trusted proxy are invalid. */
export function resolveRequestOrigin(
  request: Request,
  peer: Peer,
  proxies: TrustedProxies,
  names: readonly AllowedHost[],
): RequestOrigin | null {
  const { headers } = request;
  const isTrusted = proxies.include(peer.host);
  const forwarded = isTrusted ? resolveForwarded(headers, proxies) : NOT_FORWARDED;
  if (forwarded === null) return null;
  const hasProxyHeaders = PROXY_HEADERS.some((name) => headers.has(name));
  const remote: RemoteClient = {
    host: forwarded.for ?? peer.host,
    port: peer.port,
    isLocal: !isTrusted && !hasProxyHeaders && isLoopback(peer.host),
    principal: isTrusted ? null : peer.principal,
    onAuthenticated: peer.onAuthenticated,
  };
  const requestUrl = URL.parse(request.url);
  if (requestUrl === null) return null;
  const host = forwarded.host ?? headers.get("host") ?? requestUrl.host;
  const isSecure = forwarded.proto === null ? peer.isEncrypted : forwarded.proto === "https";
  const name = nameOf(host);
  const base = forwarded.prefix || (names.find((allowed) => allowed.name === name)?.path ?? "");
  const hasPrefix = requestUrl.pathname === base || requestUrl.pathname.startsWith(`${base}/`);
  const path = hasPrefix ? requestUrl.pathname : base + requestUrl.pathname;
  const url = URL.parse(`${isSecure ? "https" : "http"}://${host}${path}${requestUrl.search}`);
  return url === null ? null : { remote, url, base };
}

/** Returns 4, 6, or 0 for an invalid address. The module is loaded on first use, to shorten the start. */
function isIP(text: string): number {
  return process.getBuiltinModule("node:net").isIP(text);
}
