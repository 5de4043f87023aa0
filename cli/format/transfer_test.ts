import { assertEquals } from "../../lib/testing/assert.ts";
import { transferText } from "./transfer.ts";

const MIB = 1024 * 1024;

Deno.test("transferText: shows the rate, and an ETA only if the total is known", () => {
  const cases = [
    [{ bytes: MIB, totalBytes: 4 * MIB }, "1.0 MiB of 4.0 MiB (25%), 512.0 KiB/s, ETA 6s"],
    [{ bytes: MIB, totalBytes: 4000 * MIB }, "1.0 MiB of 3.9 GiB (0%), 512.0 KiB/s, ETA 2h13m"],
    [{ bytes: MIB, totalBytes: null, fraction: 1 / 64 }, "1.0 MiB (1%), 512.0 KiB/s, ETA 2m6s"],
    [{ bytes: MIB, totalBytes: null }, "1.0 MiB, 512.0 KiB/s"],
    [{ bytes: 0, totalBytes: MIB }, "0 bytes of 1.0 MiB (0%)"],
    [{ bytes: 0, totalBytes: 0 }, "0 bytes of 0 bytes"],
  ] as const;
  for (const [transfer, expected] of cases) assertEquals(transferText(transfer, 2000), expected);
});
