/** Keys that are Takhin's own; Kafka has none for what they say. */
import { canonicalAddress } from "../../lib/net/ip_address.ts";
import { type ConfigKeys, int, list, string } from "../define.ts";
import { maskFieldsProblem } from "../mask_fields.ts";
import { listOf } from "../parse.ts";

/** `host:port`, with brackets around an IPv6 address, and `https://` before it for TLS; or nothing. */
const HTTP_ADDRESS = /^(?:(?:https?:\/\/)?(?:[\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5})?$/;

function addressProblem(value: string): string | null {
  const port = Number(/\d*$/.exec(value)![0]);
  return HTTP_ADDRESS.test(value) && port <= 65_535
    ? null
    : "it must be of the form host:port, such as 127.0.0.1:8080 or https://[::1]:8080, or empty";
}

function networksProblem(value: string): string | null {
  const isNetwork = (text: string) => {
    const [address, bits = "0", ...rest] = text.split("/");
    const known = canonicalAddress(address);
    const bitsMax = known?.includes(":") ? 128 : 32;
    return known !== null && rest.length === 0 && /^\d+$/.test(bits) && Number(bits) <= bitsMax;
  };
  return listOf(value).every(isNetwork)
    ? null
    : "each must be an address such as 127.0.0.1, or a network such as 10.0.0.0/8";
}

function originsProblem(value: string): string | null {
  const isOrigin = (text: string) => /^https?:/.test(text) && URL.parse(text)?.origin === text;
  return listOf(value).every(isOrigin)
    ? null
    : "each must be of the form https://portal.example.org, without a path; * would let every " +
      "page in the world in";
}

function urlProblem(value: string): string | null {
  const url = URL.parse(value);
  const isUrl = /^https?:/.test(value) && url !== null && url.search + url.hash === "";
  return isUrl && !value.endsWith("/")
    ? null
    : "it must be of the form http://kafka-1.example.org:8082, without a slash at its end";
}

/** An address for HTTP. */
const httpAddress = (doc: string) => string(null, { doc, internal: true, check: addressProblem });

export const TAKHIN_CONFIGS = {
  "cluster.id": string(null, {
    doc: "Id of the cluster, 22 characters of URL-safe base64. New data folders get it; if " +
      "unset, they get a random one. Folders of another cluster are refused.",
    internal: true,
    check: (value) =>
      /^[A-Za-z0-9_-]{22}$/.test(value)
        ? null
        : "it must be 22 characters of URL-safe base64, as `kafka-storage random-uuid` makes them",
  }),
  "takhin.log.level": string("info", {
    doc: "Log lines of this level and of more important ones are written.",
    in: ["trace", "debug", "info", "warn", "error", "fatal"],
    internal: true,
  }),
  "takhin.log.format": string("auto", {
    doc: 'Format of log lines: "text", "json", or "auto", which is text on a terminal and JSON ' +
      "elsewhere.",
    in: ["auto", "text", "json"],
    internal: true,
  }),
  "takhin.log.file": string(null, {
    doc: "A file that log lines are written to besides standard output.",
    internal: true,
    isPath: true,
  }),
  "takhin.log.file.bytes.max": int(100 * 1024 * 1024, {
    doc: "How large takhin.log.file may become, in bytes, before it is renamed and begins anew.",
    min: 1024,
    internal: true,
  }),
  "takhin.log.files.max": int(5, {
    doc: "How many such files are kept, the present one included.",
    min: 1,
    max: 1000,
    internal: true,
  }),
  "takhin.http.address": httpAddress(
    "Where the node serves HTTP: metrics, health and what is built on it. If unset, `takhin start` " +
      "takes 127.0.0.1:8080, or goes on without it where that port is in use; an embedded broker " +
      "serves none. If empty, there is none. With https:// before it, it is served under TLS, by " +
      "the ssl. keys, or those that begin with listener.name.http.ssl.",
  ),
  "takhin.registry.address": httpAddress(
    "An address for the schema registry alone; takhin.http.address serves it as well, below " +
      "/registry. If unset, `takhin start` takes 127.0.0.1:8081, or goes on without it where that " +
      "port is in use. If empty, there is none.",
  ),
  "takhin.proxy.address": httpAddress(
    "The same for the REST proxy: 127.0.0.1:8082, and /proxy.",
  ),
  "takhin.proxy.url": string(null, {
    doc: "Where clients reach the REST proxy of this very node, such as " +
      "http://kafka-1.example.org:8082. Needed where one address leads to several nodes: a consumer " +
      "is on the node that made it, and is told to go there. If unset, it is told the address by " +
      "which it asked.",
    check: urlProblem,
    internal: true,
  }),
  "takhin.grpc.address": httpAddress(
    "Where the console's API is served by gRPC, such as 127.0.0.1:8083, or https://0.0.0.0:8083 for " +
      "TLS as at takhin.http.address. There is none unless it is set; takhin.http.address serves the " +
      "same by Connect and gRPC-web.",
  ),
  "takhin.http.names": list("", {
    doc:
      "Names by which HTTP requests may call this node, besides localhost, addresses in numbers, " +
      "and those of advertised.listeners. Requests for other names are refused. A name may have " +
      "the path below which a proxy shows this node: tools.example.org/kafka.",
    internal: true,
  }),
  "takhin.http.auth": string("remote", {
    doc: 'Who has to log in by HTTP: with "remote", whoever is not on this machine, and with an ' +
      'authorizer everybody; with "required" everybody, for metrics and health as well; with ' +
      '"none" nobody.',
    in: ["remote", "required", "none"],
    internal: true,
  }),
  "takhin.http.proxies": list("", {
    doc:
      "Addresses or networks of proxies before this node. What their Forwarded and X-Forwarded " +
      "headers say of clients is believed.",
    check: networksProblem,
    internal: true,
  }),
  "takhin.http.origins": list("", {
    doc: "Where web pages may come from that use this node (CORS), besides its own: such as " +
      "https://portal.example.org.",
    check: originsProblem,
    internal: true,
  }),
  "takhin.mask.fields": list("", {
    doc:
      "Fields of records that the console and its API hide, also from searches and exports: by name, " +
      "wherever they stand (email), by path ($.card.number), or in some topics only " +
      "(orders:$.card.number, crm-*:phone). REST proxy consumers cannot read topics with masked fields.",
    check: maskFieldsProblem,
    internal: true,
  }),
  "takhin.mask.exempt.role": string("none", {
    doc: "The lowest role that sees masked fields. Users who authenticate by password, token or " +
      "certificate have the role admin.",
    in: ["none", "read", "write", "admin"],
    internal: true,
  }),
  "takhin.export.role": string("read", {
    doc: "From which role on somebody may export all records that a search finds; none for nobody.",
    in: ["read", "write", "admin", "none"],
    internal: true,
  }),
  "takhin.metrics.address": httpAddress(
    "An address for /metrics alone, which takhin.http.address does not serve then.",
  ),
  "takhin.health.address": httpAddress(
    "An address for /health and what is below it alone, which takhin.http.address does not serve " +
      "then.",
  ),
  "takhin.metrics.series.max": int(100_000, {
    doc:
      "How many series /metrics has at most. Families of series for which there is no room are " +
      "left out as a whole, first those of groups by partition, then those of partitions.",
    min: 0,
    internal: true,
  }),
  "takhin.audit.log": string("", {
    doc: "File for what concerns security: refusals, logins, and changes to the cluster, as JSON " +
      "lines. If empty, they are among the other lines of the log.",
    isPath: true,
    internal: true,
  }),
  "takhin.audit.topic": string("", {
    doc: "Topic for the same lines, which the node makes where it is missing.",
    internal: true,
    check: (name) => /^[\w.-]{0,249}$/.test(name) ? null : "it is no name of a topic",
  }),
} as const satisfies ConfigKeys;
