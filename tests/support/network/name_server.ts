/** A name server for A records over UDP (RFC 1035) that can fail. It never forwards a query. */
import { Buffer } from "node:buffer";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { stdin } from "node:process";
import { createInterface } from "node:readline";
import { RunningProgram } from "../processes/running_program.ts";
import type { Host } from "./namespace_network.ts";

const PORT = 53;
const HEADER_BYTES = 12;
const TYPE_A = 1;
/** An authoritative response, with recursion desired and available. */
const RESPONSE_FLAGS = 0x8580;
const ResponseCode = { NOERROR: 0, SERVFAIL: 2, NXDOMAIN: 3 } as const;
/** A pointer to the question's name, type A, class IN, a TTL of 0, and the address length. */
const ANSWER_PREFIX = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4];

export interface NameServerState {
  /** IPv4 addresses by host name. */
  readonly addresses: Readonly<Record<string, string>>;
  readonly delayMs: number;
  /** Whether every response is SERVFAIL. */
  readonly isFailing: boolean;
}

/** Runs this module as a process on a host. */
export class NameServer extends RunningProgram {
  constructor(readonly host: Host) {
    const program = [Deno.execPath(), "run", "--allow-net", import.meta.filename!, host.address];
    super("the name server", [...host.wrapper, ...program], { stdin: "piped", stderr: "inherit" });
  }

  /** Resolves once the change applies to new queries. */
  async update(change: Partial<NameServerState>): Promise<void> {
    await this.request(JSON.stringify(change));
  }
}

function respond(query: Buffer, { addresses, isFailing }: NameServerState): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (; query[at] > 0; at += query[at] + 1) {
    labels.push(query.toString("ascii", at + 1, at + 1 + query[at]));
  }
  const address = addresses[labels.join(".")];
  const code = isFailing ? "SERVFAIL" : address === undefined ? "NXDOMAIN" : "NOERROR";
  const hasAnswer = code === "NOERROR" && query.readUInt16BE(at + 1) === TYPE_A;
  const header = Buffer.alloc(HEADER_BYTES);
  const fields = [query.readUInt16BE(0), RESPONSE_FLAGS | ResponseCode[code], 1, Number(hasAnswer)];
  fields.forEach((field, i) => header.writeUInt16BE(field, 2 * i));
  const question = query.subarray(HEADER_BYTES, at + 5);
  const answer = hasAnswer ? [...ANSWER_PREFIX, ...address.split(".").map(Number)] : [];
  return Buffer.concat([header, question, Buffer.from(answer)]);
}

if (import.meta.main) {
  const state: NameServerState = { addresses: {}, delayMs: 0, isFailing: false };
  const socket = createSocket("udp4", (query, { port, address }) => {
    setTimeout(() => socket.send(respond(query, state), port, address), state.delayMs);
  });
  await once(socket.bind(PORT, Deno.args[0]), "listening");
  for await (const line of createInterface({ input: stdin })) {
    Object.assign(state, JSON.parse(line));
    console.log("updated");
  }
  Deno.exit();
}
