import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { RefusedConnections } from "./throttled_connections.ts";

class FakeSocket {
  closed = 0;
  close(): void {
    this.closed++;
  }
}

Deno.test("refused connections: each is closed after its delay, once", () => {
  const clock = new ManualClock();
  let closed = 0;
  const refused = new RefusedConnections(clock, () => void closed++);
  const [first, second] = [new FakeSocket(), new FakeSocket()];
  refused.refuse(first, 1000);
  refused.refuse(second, 500);
  clock.advance(999);
  assertEquals([first.closed, second.closed, refused.size], [0, 1, 1]);
  clock.advance(1);
  refused.closeAll();
  assertEquals([first.closed, second.closed, refused.size, closed], [1, 1, 0, 2]);
});

Deno.test("refused connections: beyond the bound they are closed at once, at the end all of them", () => {
  const clock = new ManualClock();
  const refused = new RefusedConnections(clock, () => {}, 2);
  const sockets = Array.from({ length: 3 }, () => new FakeSocket());
  for (const socket of sockets) refused.refuse(socket, 1000);
  assertEquals(sockets.map(({ closed }) => closed), [0, 0, 1]);
  refused.closeAll();
  assertEquals(sockets.map(({ closed }) => closed), [1, 1, 1]);
  clock.advance(1000);
  assertEquals(sockets.map(({ closed }) => closed), [1, 1, 1]);
});
