import { systemRandom } from "../../lib/random.ts";
import { assert, assertRejects } from "../../lib/testing/assert.ts";
import { clientExchange } from "./client_exchange.ts";
import { EMPTY_TOKEN, SaslAuthenticationError } from "./exchange.ts";
import { SCRAM_MECHANISMS } from "./scram_keys.ts";

async function proofFor(mechanism: string, iterations: number): Promise<Uint8Array | null> {
  const exchange = clientExchange(mechanism, { user: "u", password: "p" }, systemRandom);
  const [, nonce] = new TextDecoder().decode((await exchange.next(EMPTY_TOKEN))!).split(",r=");
  return await exchange.next(new TextEncoder().encode(`r=${nonce}x,s=c2FsdA==,i=${iterations}`));
}

Deno.test("SCRAM client: sends no proof for fewer than 4096 iterations", async () => {
  for (const { name } of SCRAM_MECHANISMS) {
    for (const iterations of [1, 4095]) {
      await assertRejects(() => proofFor(name, iterations), SaslAuthenticationError, "minimum");
    }
    assert(await proofFor(name, 4096) !== null);
  }
});
