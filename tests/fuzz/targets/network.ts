import { Buffer } from "node:buffer";
import { MessageReader } from "../../../connect/connectors/postgres/source/stream/pgoutput.ts";
import {
  parseArray,
  parseHstore,
} from "../../../connect/connectors/postgres/source/types/literals.ts";
import { DataError, FatalError } from "../../../connect/data/errors.ts";
import { canonicalAddress } from "../../../lib/net/ip_address.ts";
import { HttpConnection } from "../../../lib/net/keep_alive/connection.ts";
import { readResponse } from "../../../lib/net/keep_alive/response_reader.ts";
import { elements, textOf } from "../../../lib/object_store/http/xml.ts";
import { SaslAuthenticationError } from "../../../security/sasl/exchange.ts";
import * as scram from "../../../security/sasl/scram_messages.ts";
import {
  CredentialsError,
  parseCredentials,
} from "../../../server/http/authentication/credentials.ts";
import { bytesOf, MIB, type Target } from "../harness.ts";

const PACKET_BYTES = 61;

function connectionOf(input: string): HttpConnection {
  let unread = bytesOf(input);
  const read = (target: Uint8Array) => {
    const packet = unread.subarray(0, Math.min(target.length, PACKET_BYTES));
    target.set(packet);
    unread = unread.subarray(packet.length);
    return Promise.resolve(packet.length || null);
  };
  const socket = { read } as Deno.TcpConn;
  return new HttpConnection(socket, socket, 16 * 1024);
}

function scramTarget(
  name: string,
  parse: (message: Uint8Array) => unknown,
  sample: string,
): Target {
  return {
    name: `SCRAM ${name} message`,
    parse: (input) => parse(bytesOf(input)),
    errors: [SaslAuthenticationError],
    samples: [sample],
  };
}

const INT32 = "\0\0\0\x01";
const INT64 = `\0\0\0\0${INT32}`;
const TUPLE = `\0\x03t${INT32}anu`;
const walData = (message: string) => `w${INT64.repeat(3)}${message}`;

export const NETWORK_TARGETS: readonly Target[] = [
  {
    name: "HTTP response",
    parse: (input) => readResponse(connectionOf(input), { bodyBytesMax: MIB }),
    errors: [/^the response /, /^a line is longer /],
    samples: [
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n⟦A: b\r\n⟧Content-Length: 2\r\n\r\nab",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n⟦2;a=b\r\nab\r\n⟧0\r\nA: b\r\n\r\n",
      "HTTP/1.0 500\r\nConnection: close\r\n\r\n⟦a⟧",
    ],
  },
  {
    name: "Authorization header",
    parse: (input) =>
      parseCredentials(new Headers({ authorization: input.replace(/[^ -\xff]/g, "") }), 1),
    errors: [CredentialsError],
    samples: ["Basic ⟦YWJj⟧YTpi", "Bearer a.b.c"],
  },
  {
    name: "S3 XML",
    parse: (input) => elements(input, "Item").map((item) => textOf(item, "Key")),
    errors: [],
    samples: ['<List>⟦<Item a="b"><Key>a&amp;&#x41;&#66;</Key></Item>⟧<Item /></List>'],
  },
  {
    name: "pgoutput",
    parse: (input) => new MessageReader(Buffer.from(input, "latin1")).read(0, input.length),
    errors: [FatalError],
    samples: [
      `k${INT64}${INT64}\x01`,
      ...[
        `B${INT64}${INT64}${INT32}`,
        `C\0${INT64.repeat(3)}`,
        `R${INT32}public\0t\0d\0\x01\x01id\0${INT32}${INT32}`,
        `I${INT32}N${TUPLE}`,
        `U${INT32}K${TUPLE}N${TUPLE}`,
        `D${INT32}O${TUPLE}`,
        `T${INT32}\0${INT32}`,
        `O${INT64}origin\0`,
        `Y${INT32}public\0type\0`,
        `M\x01${INT64}prefix\0${INT32}a`,
      ].map(walData),
    ],
    regressions: [
      ["w", 1],
      [walData("T\x01\xff\xff\xff\0"), 1],
      // An unterminated name must not send the reader back to the start for each of 65,535 columns.
      [walData(`R${INT32}\0\0d\xff\xff⟦a⟧`), MIB],
    ],
  },
  {
    name: "PostgreSQL array",
    parse: (input) => parseArray(input, ","),
    errors: [DataError],
    samples: ['[0:2]={⟦a,"b\\"",⟧NULL}'],
  },
  {
    name: "PostgreSQL hstore",
    parse: parseHstore,
    errors: [],
    samples: ['⟦"k⓪"=>"a\\"", ⟧"z"=>NULL'],
  },
  {
    name: "IP address",
    parse: canonicalAddress,
    errors: [],
    samples: ["192.0.2.1", "[2001:db8::1]", "::ffff:192.0.2.1"],
  },
  scramTarget("client first", scram.parseClientFirst, "n,a=b,n=a=2C,r=abc⟦,tokenauth=true⟧"),
  scramTarget("server first", scram.parseServerFirst, "r=abc,s=⟦YWJj⟧YQ==,i=4096,a=b"),
  scramTarget("client final", scram.parseClientFinal, "c=biws,r=abc⟦,p=YWJj⟧"),
  scramTarget("server final", scram.parseServerFinal, "v=YQ==⟦,a=b⟧"),
];
