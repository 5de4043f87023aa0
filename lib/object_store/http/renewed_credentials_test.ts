import { assertEquals } from "../../testing/assert.ts";
import { ManualClock } from "../../testing/manual_clock.ts";
import { waitUntil } from "../../testing/wait.ts";
import { StoreError } from "../object_store.ts";
import { assertFails } from "../testing/store_suite.ts";
import {
  RELOAD_INTERVAL_MS,
  RENEW_BEFORE_EXPIRY_MS,
  RenewedCredentials,
} from "./renewed_credentials.ts";

const HOUR_MS = 3_600_000;

Deno.test("credentials: they are renewed before expiry, and after a rejection", async () => {
  const clock = new ManualClock();
  let loads = 0;
  let isDown = false;
  const source = new RenewedCredentials(() => {
    if (isDown) return Promise.reject(new StoreError("unavailable", "source is down"));
    return Promise.resolve({ id: ++loads, expiration: new Date(clock.now() + HOUR_MS) });
  }, clock);
  const id = async () => (await source.get()).id;
  assertEquals(await Promise.all([id(), id()]), [1, 1]);

  clock.advance(HOUR_MS - RENEW_BEFORE_EXPIRY_MS + 1);
  assertEquals(await id(), 1);
  await waitUntil(async () => await id() === 2);

  source.invalidate(await source.get());
  assertEquals(await id(), 2);
  clock.advance(RELOAD_INTERVAL_MS);
  await waitUntil(async () => await id() === 3);

  isDown = true;
  clock.advance(HOUR_MS - 1);
  assertEquals(await id(), 3);
  clock.advance(1);
  await assertFails(source.get(), "unavailable", "source is down");
});
