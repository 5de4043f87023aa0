import { assertEquals } from "../testing/assert.ts";
import { notifyServiceManager } from "./service_manager.ts";

const isLinux = Deno.build.os === "linux";

/** Binds a Unix datagram socket to `path`. */
function listenAt(path: string) {
  const { symbols } = Deno.dlopen("libc.so.6", {
    socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
    bind: { parameters: ["i32", "buffer", "u32"], result: "i32" },
    recv: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
    close: { parameters: ["i32"], result: "i32" },
  });
  const socket = symbols.socket(1, 2, 0);
  const address = Uint8Array.of(1, 0, ...new TextEncoder().encode(path.replace("@", "\0")));
  assertEquals(symbols.bind(socket, address, address.length), 0);
  return {
    received() {
      const bytes = new Uint8Array(100);
      const length = Number(symbols.recv(socket, bytes, BigInt(bytes.length), 0x40)); // MSG_DONTWAIT
      return new TextDecoder().decode(bytes.subarray(0, Math.max(0, length)));
    },
    [Symbol.dispose]: () => void symbols.close(socket),
  };
}

Deno.test({
  name: "notifyServiceManager() sends the state to a path or an abstract address",
  ignore: !isLinux, // sd_notify is Linux-only.
  async fn() {
    const directory = await Deno.makeTempDir();
    for (const path of [`${directory}/notify`, `@${directory}/notify`]) {
      using socket = listenAt(path);
      assertEquals(notifyServiceManager("READY=1", path), true);
      assertEquals(socket.received(), "READY=1");
    }
    await Deno.remove(directory, { recursive: true });
  },
});

Deno.test("notifyServiceManager() returns false if there is no service manager", () => {
  assertEquals(notifyServiceManager("READY=1", ""), false);
  assertEquals(notifyServiceManager("READY=1", "/nowhere/notify"), false);
  assertEquals(notifyServiceManager("READY=1", `/${"x".repeat(200)}`), false);
});
