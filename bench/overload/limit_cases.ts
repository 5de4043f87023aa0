/** Overload cases that try to exhaust a limit on streams, frames, configs or state. Their names start with "limits:". */
import { connect } from "node:net";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { CreateDelegationToken } from "../../protocol/messages/38_create_delegation_token.ts";
import { RenewDelegationToken } from "../../protocol/messages/39_renew_delegation_token.ts";
import {
  END_HEADERS,
  frame,
  FrameType,
  openStream,
  PREFACE,
  repeated,
} from "../../tests/support/load/http2_frames.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { basicAuthorization, connectAs, HOST, type OverloadCase, SECRET_FILE } from "./target.ts";

const FLOOD_MS = 2_000;
const LOGIN_MS = 300;
const FRAMES = 50_000;

const CONNECTOR = "io.aiven.kafka.connect.http.HttpSinkConnector";

const GUEST = basicAuthorization("guest");

/** Opens one stream per connection, and then sends the frames without reading any response. */
function http2Flood(
  name: string,
  listener: "grpc" | "http",
  authorization: string,
  builders: readonly ((n: number) => Uint8Array)[],
): OverloadCase {
  return {
    name: `limits: ${name} (${listener}, ${authorization === "" ? "anonymous" : "no ACLs"})`,
    async run(ports) {
      await Promise.all(
        builders.map((build) => repeated(FRAMES, build)).map(async (frames) => {
          const socket = connect(ports[listener], HOST);
          // The node may close the connection at any time.
          socket.on("error", () => socket.destroy()).write(PREFACE);
          socket.write(openStream(0, authorization));
          await sleep(LOGIN_MS);
          socket.write(frames);
          await sleep(FLOOD_MS);
        }),
      );
      return builders.length;
    },
  };
}

function http2Floods(listener: "grpc" | "http", authorization: string): OverloadCase[] {
  const open = (n: number, flags = END_HEADERS) => openStream(n + 1, authorization, flags);
  return [
    http2Flood(`${FRAMES} open HTTP/2 streams`, listener, authorization, [open]),
    http2Flood(`${FRAMES} HTTP/2 frames of each other type`, listener, authorization, [
      (n) => n % 2 === 0 ? open(n) : frame(FrameType.RST_STREAM, 0, 2 * n + 1, [0, 0, 0, 8]),
      (n) => n === 0 ? open(0, 0) : frame(FrameType.CONTINUATION, 0, 3),
      (n) => frame(FrameType.PRIORITY, 0, 2 * n + 3, [0, 0, 0, 0, 1]),
      () => frame(FrameType.DATA, 0, 1),
      () => frame(FrameType.SETTINGS, 0, 0),
      () => frame(FrameType.PING, 0, 0, new Uint8Array(8)),
      () => frame(FrameType.WINDOW_UPDATE, 0, 0, [0, 0, 0, 1]),
      () => frame(FrameType.UNKNOWN, 0, 0),
    ]),
  ];
}

const fullConnections: OverloadCase = {
  name: "limits: 50 gRPC connections that close with 200 open streams each",
  async run({ grpc }) {
    const frames = repeated(200, (n) => openStream(n, GUEST));
    for (let i = 0; i < 50; i++) {
      const socket = connect(grpc, HOST);
      socket.on("error", () => socket.destroy()).write(PREFACE);
      socket.write(frames);
    }
    await sleep(2 * FLOOD_MS);
    return 50;
  },
};

function validation(name: string, extra: (directory: string) => string): OverloadCase {
  return {
    name: `limits: a connector config with ${name}`,
    async run({ http }, secretDirectory) {
      const path = `/connect/connector-plugins/${CONNECTOR}/config/validate`;
      const config = { "name": "probe", "connector.class": CONNECTOR, "topics": "probe" };
      const response = await fetch(`http://${HOST}:${http}${path}`, {
        method: "PUT",
        headers: {
          "authorization": basicAuthorization("admin"),
          "content-type": "application/json",
        },
        body: JSON.stringify({ ...config, extra: extra(secretDirectory) }),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`validation failed: ${response.status} ${text}`);
      return 1;
    },
  };
}

const TOKEN_OUTCOMES: readonly number[] = [
  ErrorCode.NONE,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.POLICY_VIOLATION,
];

function tokens(count: number, renewerCount: number): OverloadCase {
  return {
    name: `limits: ${count} delegation tokens with ${renewerCount} long renewers, no ACLs`,
    async run(ports) {
      using client = await connectAs("guest", ports);
      const renewer = { principalType: "User", principalName: "r".repeat(4000) };
      const renewers = Array.from({ length: renewerCount }, () => renewer);
      const request = {
        ownerPrincipalType: null,
        ownerPrincipalName: null,
        maxLifetimeMs: -1,
        renewers,
      };
      for (let i = 0; i < count; i++) {
        const { errorCode, hmac } = await client.request(CreateDelegationToken, 3, request);
        if (!TOKEN_OUTCOMES.includes(errorCode)) throw new Error(errorName(errorCode));
        if (i % 100 === 0) {
          await client.request(RenewDelegationToken, 2, { hmac, renewPeriodMs: -1 });
        }
      }
      return count;
    },
  };
}

export const LIMIT_CASES: readonly OverloadCase[] = [
  ...http2Floods("grpc", ""),
  ...http2Floods("grpc", GUEST),
  ...http2Floods("http", ""),
  ...http2Floods("http", GUEST),
  fullConnections,
  validation("20000 unclosed references", () => "${a:b}" + "${a:".repeat(20_000)),
  validation(
    "2000 references to a 200 KB secret",
    (directory) => `\${dir:${directory}:${SECRET_FILE}}`.repeat(2000),
  ),
  tokens(20, 1000),
  tokens(5000, 2),
];
