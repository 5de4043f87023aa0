import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { Fetch } from "../protocol/messages/01_fetch.ts";
import { Vote } from "../protocol/messages/52_vote.ts";
import { AlterPartition } from "../protocol/messages/56_alter_partition.ts";
import { Envelope } from "../protocol/messages/58_envelope.ts";
import type { Api } from "../protocol/schema/schema.ts";
import { SilenceError } from "./connection.ts";
import { type PeerConnection, PeerConnections } from "./peer_connections.ts";
import { PeerGoneError } from "./peer_gone.ts";

/** Answers nothing until the test says so. */
class TestConnection {
  isClosed = false;
  readonly asked: [name: string, version: number][] = [];
  /** How long it may be silent in the answer to each request. */
  readonly patienceMs: number[] = [];
  private readonly answers: PromiseWithResolvers<never>[] = [];

  request(api: Api, version: number, _body: unknown, silenceMsMax: number): Promise<never> {
    this.asked.push([api.name, version]);
    this.patienceMs.push(silenceMsMax);
    const answer = Promise.withResolvers<never>();
    this.answers.push(answer);
    return answer.promise;
  }

  answer(): void {
    this.answers.shift()!.resolve({} as never);
  }

  close(why = new Error("it was closed")): void {
    this.isClosed = true;
    for (const { reject } of this.answers) reject(why);
  }
}

function testPeers() {
  const clock = new ManualClock();
  const opened: TestConnection[] = [];
  const state = { isReachable: true, attempts: 0 };
  const peers = new PeerConnections({
    clock,
    silenceMsMax: () => 1000,
    connect() {
      state.attempts++;
      if (!state.isReachable) return Promise.reject(new Error("nobody listens"));
      const connection = new TestConnection();
      opened.push(connection);
      return Promise.resolve(connection as unknown as PeerConnection);
    },
  });
  return { clock, opened, state, peers };
}

/** Lets all go on that waits for nothing but its turn. */
const turn = () => new Promise<void>((resolve) => setTimeout(resolve, 0));

Deno.test("peers: a fetch that the other end holds keeps nothing else waiting", async () => {
  const { opened, peers } = testPeers();
  const fetching = peers.ask(2, Fetch, {});
  const votes = [peers.ask(2, Vote, {}), peers.ask(2, Vote, {})];
  await turn();
  assertEquals(opened.map(({ asked }) => asked), [[["Fetch", 18]], [["Vote", 2], ["Vote", 2]]]);
  for (const connection of [opened[1], opened[1], opened[0]]) connection.answer();
  await Promise.all([fetching, ...votes]);
  peers.close();
  assertEquals(opened.map(({ isClosed }) => isClosed), [true, true]);
});

Deno.test("peers: who waits for a node learns at once that its connection broke", async () => {
  const { opened, peers } = testPeers();
  const asked = peers.ask(2, Vote, {});
  await turn();
  opened[0].close();
  await assertRejects(() => asked, PeerGoneError, "node 2 cannot be reached: it was closed");
  const again = peers.ask(2, Vote, {});
  await turn();
  opened[1].answer();
  await again;
  peers.close();
});

Deno.test("peers: who waits for a node that is given up learns it at once, and may ask again", async () => {
  const { opened, peers } = testPeers();
  const asked = [peers.ask(2, Fetch, {}), peers.ask(2, Vote, {})];
  const other = peers.ask(3, Vote, {});
  await turn();
  peers.leave((id) => id === 2);
  for (const each of asked) await assertRejects(() => each, PeerGoneError);
  const again = peers.ask(2, Vote, {});
  await turn();
  assertEquals(opened.length, 4);
  for (const connection of opened.slice(2)) connection.answer();
  await Promise.all([again, other]);
  peers.close();
});

Deno.test("peers: a node that cannot be reached is left alone for a while", async () => {
  const { clock, opened, state, peers } = testPeers();
  state.isReachable = false;
  const refused = () =>
    assertRejects(() => peers.ask(3, Vote, {}), PeerGoneError, "nobody listens");
  await refused();
  await refused();
  assertEquals(state.attempts, 1);
  clock.advance(50);
  state.isReachable = true;
  const asked = peers.ask(3, Vote, {});
  await turn();
  opened[0].answer();
  await asked;
  assertEquals(state.attempts, 2);
  peers.close();
  await assertRejects(() => peers.ask(3, Vote, {}), PeerGoneError, "closes its connections");
});

Deno.test("peers: a silent connection is replaced, and a node that is only slow gets more time", async () => {
  const { opened, peers } = testPeers();
  const allowed = async () => {
    const asked = peers.ask(2, Fetch, {});
    await turn();
    return { asked, patienceMs: opened.at(-1)!.patienceMs.at(-1) };
  };
  for (const patienceMs of [1000, 2000, 4000]) {
    const fetch = await allowed();
    assertEquals(fetch.patienceMs, patienceMs);
    opened.at(-1)!.close(new SilenceError("nothing was heard"));
    await assertRejects(() => fetch.asked, PeerGoneError, "nothing was heard");
  }
  const answered = await allowed();
  assertEquals(answered.patienceMs, 8000);
  opened.at(-1)!.answer();
  await answered.asked;
  const next = await allowed();
  assertEquals([opened.length, next.patienceMs], [4, 1000]);
  opened.at(-1)!.answer();
  await next.asked;
  peers.close();
});

Deno.test("peers: what must not be done twice is waited for, however silent the node is", async () => {
  const { opened, peers } = testPeers();
  const asked = peers.ask(2, Envelope, {});
  await turn();
  assertEquals(opened[0].patienceMs, [Infinity]);
  opened[0].answer();
  await asked;
  peers.close();
});

Deno.test("peers: whoever waits beside a question that ends in silence does not make the next one endless", async () => {
  const { opened, peers } = testPeers();
  const asked = [peers.ask(2, AlterPartition, {}), peers.ask(2, Vote, {})];
  await turn();
  opened[0].close(new SilenceError("nothing was heard"));
  for (const each of asked) await assertRejects(() => each, PeerGoneError, "nothing was heard");
  const again = peers.ask(2, AlterPartition, {});
  await turn();
  assertEquals(opened[1].patienceMs, [2000]);
  opened[1].answer();
  await again;
  peers.close();
});

Deno.test("peers: leaving a node fails a request that is still connecting, and closes the late connection", async () => {
  const connecting = Promise.withResolvers<PeerConnection>();
  const peers = new PeerConnections({
    clock: new ManualClock(),
    connect: () => connecting.promise,
  });
  const request = peers.ask(2, Vote, {});
  peers.leave((nodeId) => nodeId === 2);
  await assertRejects(() => request, PeerGoneError);
  const connection = new TestConnection();
  connecting.resolve(connection as unknown as PeerConnection);
  await turn();
  assertEquals([connection.isClosed, connection.asked], [true, []]);
});
