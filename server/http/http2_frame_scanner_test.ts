import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { frame, PREFACE, repeated } from "../../tests/support/load/http2_frames.ts";
import { Http2FrameScanner } from "./http2_frame_scanner.ts";

Deno.test("Http2FrameScanner counts every frame, however the bytes are split", () => {
  const bytes = repeated(
    100,
    (n) => n === 0 ? PREFACE : frame(n % 11, 0, n, new Uint8Array(n % 4 * 100).fill(n)),
  );
  for (const size of [1, 2, 3, 7, 9, 100, 4096, bytes.length]) {
    const scanner = new Http2FrameScanner();
    let total = 0;
    for (let at = 0; at < bytes.length;) {
      const { end, frames } = scanner.scan(bytes.subarray(at, at + size), 5);
      assert(end > 0 && frames <= 5);
      at += end;
      total += frames;
    }
    assertEquals(total, 100);
  }
});
