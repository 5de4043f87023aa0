/** Tunnels outgoing HTTPS through the proxy that is set in the environment. */
import { BlockList, isIP } from "node:net";
import type { Socket } from "./sockets.ts";

/** The longest response to CONNECT, in bytes. */
const HEAD_BYTES_MAX = 16 * 1024;

type Environment = (name: string) => string | undefined;

/** An entry of `NO_PROXY` is `*`, a domain, an address, or a network such as 10.0.0.0/8. */
function isExempt(host: string, entry: string): boolean {
  if (entry === "*") return true;
  const [address, bits] = entry.split("/");
  if (isIP(address) === 0) return `.${host}`.endsWith(`.${entry.replace(/^\*?\./, "")}`);
  if (isIP(address) !== isIP(host)) return false;
  const [family, allBits] = isIP(host) === 4 ? ["ipv4", 32] as const : ["ipv6", 128] as const;
  const network = new BlockList();
  network.addSubnet(address, Number(bits ?? allBits), family);
  return network.check(host, family);
}

/** Returns null for a direct connection. Throws if the proxy's URL is not supported. */
export function proxyFor(
  host: string,
  get: Environment = (name) => Deno.env.get(name),
  variable: "HTTPS_PROXY" | "HTTP_PROXY" = "HTTPS_PROXY",
): URL | null {
  const valueOf = (name: string) => get(name) || get(name.toLowerCase());
  const proxy = valueOf(variable) || valueOf("ALL_PROXY");
  if (!proxy) return null;
  const exempt = (valueOf("NO_PROXY") ?? "").toLowerCase().split(/[\s,]+/).filter(Boolean);
  if (exempt.some((entry) => isExempt(host, entry))) return null;
  const url = URL.parse(proxy.includes("://") ? proxy : `http://${proxy}`);
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  throw new Error(
    `${variable} or ALL_PROXY must be an http: or https: URL, or NO_PROXY must list the host`,
  );
}

/** Returns the Basic authorization header value for the username and password in a URL. */
export function basicCredentials({ username, password }: URL): string {
  const credentials = decodeURIComponent(`${username}:${password}`);
  return `Basic ${new TextEncoder().encode(credentials).toBase64()}`;
}

/** Sends CONNECT on `socket` to open a tunnel to `target`, which is `host:port`. */
export async function openTunnel(socket: Socket, proxy: URL, target: string): Promise<void> {
  const authorization = proxy.username === ""
    ? ""
    : `Proxy-Authorization: ${basicCredentials(proxy)}\r\n`;
  const request = new TextEncoder().encode(
    `CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${authorization}\r\n`,
  );
  for (let sent = 0; sent < request.length;) sent += await socket.write(request.subarray(sent));
  // In TLS the client sends first, so no data follows the response headers.
  const head = new Uint8Array(HEAD_BYTES_MAX);
  let text = "";
  for (let length = 0; !text.includes("\r\n\r\n");) {
    const read = length < head.length ? await socket.read(head.subarray(length)) : null;
    if (read === null) throw new Error(`the proxy ${proxy.host} sent no valid response`);
    text = new TextDecoder().decode(head.subarray(0, length += read));
  }
  const status = /^HTTP\/1\.[01] (\d{3})/.exec(text)?.[1] ?? "unknown";
  if (!status.startsWith("2")) {
    throw new Error(`the proxy ${proxy.host} responded with status ${status}`);
  }
}
