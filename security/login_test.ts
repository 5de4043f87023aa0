import { assertEquals, assertRejects, assertThrows } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { fc } from "../lib/testing/fast_check.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import { Login } from "./login.ts";
import { principalText } from "./principal.ts";
import { type ClientExchange, clientExchange } from "./sasl/client_exchange.ts";
import { LoginOrderError, LoginRefusedError } from "./sasl/exchange.ts";
import { plainMessage } from "./sasl/plain.ts";
import { unsecuredToken } from "./sasl/token_source.ts";
import { logIn, PASSWORDS, testMechanisms, TOKEN_SECRET } from "./testing/logins.ts";

const ALICE = { user: "alice", password: "alice-secret" };
const MALLORY = { user: "mallory", password: "mallory-secret" };

function newLogin(clock = new ManualClock(), sessionMsMax = 0): Login {
  return new Login(testMechanisms(clock, { sessionMsMax }), clock);
}

for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]) {
  Deno.test(`login: by ${mechanism}, with the password and not without it`, async () => {
    const login = newLogin();
    assertEquals(login.session, null);
    assertEquals(await logIn(login, mechanism, ALICE), 0);
    assertEquals(principalText(login.session!.principal), "User:alice");
    for (const wrong of [{ ...ALICE, password: "x" }, { user: "nobody", password: "x" }]) {
      const other = newLogin();
      await assertRejects(() => logIn(other, mechanism, wrong), LoginRefusedError);
      assertEquals(other.session, null);
      await assertRejects(() => logIn(other, mechanism, ALICE), LoginOrderError);
    }
  });
}

Deno.test("login: a delegation token stands for its owner", async () => {
  const login = newLogin();
  await logIn(login, "SCRAM-SHA-256", { user: "token-1", password: TOKEN_SECRET, isToken: true });
  assertEquals(login.session!.principal, { type: "User", name: "alice", byToken: true });
  const wrong = { user: "token-2", password: TOKEN_SECRET, isToken: true };
  await assertRejects(() => logIn(newLogin(), "SCRAM-SHA-256", wrong), LoginRefusedError);
});

Deno.test("login: a token of an identity provider lasts as long as the session", async () => {
  const clock = new ManualClock();
  const seconds = clock.now() / 1000;
  const bearer = (claims: Record<string, unknown>) => ({
    user: "",
    password: unsecuredToken(
      { sub: "alice", iat: seconds - 1, exp: seconds + 60, ...claims },
      clock,
    ),
  });
  const login = newLogin(clock);
  assertEquals(await logIn(login, "OAUTHBEARER", bearer({})), 60_000);
  assertEquals(login.session!.principal.name, "alice");
  for (const bad of [{ exp: seconds }, { sub: null }, { iat: seconds + 1 }, { exp: "x" }]) {
    const error = await assertRejects(
      () => logIn(newLogin(clock), "OAUTHBEARER", bearer(bad)),
      LoginRefusedError,
    );
    assertEquals(error.told, '{"status":"invalid_token"}');
  }
});

Deno.test("login: a session ends, unless the same user logs in again", async () => {
  const clock = new ManualClock();
  const login = newLogin(clock, 5_000);
  assertEquals(await logIn(login, "PLAIN", ALICE), 5_000);
  clock.advance(4_000);
  await logIn(login, "PLAIN", ALICE);
  assertEquals(login.handshake("PLAIN"), "not now");
  clock.advance(5_000);
  assertEquals(login.isExpired, false);
  clock.advance(1);
  assertEquals(login.isExpired, true);
  await assertRejects(() => logIn(login, "PLAIN", MALLORY), LoginRefusedError, "change principals");
  assertEquals(login.session, null);
});

Deno.test("login: who logs in again keeps to his mechanism", async () => {
  const clock = new ManualClock();
  const login = newLogin(clock, 5_000);
  await logIn(login, "PLAIN", ALICE);
  await assertRejects(() => logIn(login, "SCRAM-SHA-256", ALICE), LoginOrderError, "mechanism");
});

Deno.test("login: requests have their order", async () => {
  const login = newLogin();
  login.versionsAsked(false);
  login.versionsAsked(true);
  assertThrows(() => login.versionsAsked(true), LoginOrderError);
  const early = newLogin();
  await assertRejects(() => early.token(plainMessage("alice", "alice-secret")), LoginOrderError);
  const unknown = newLogin();
  assertEquals(unknown.handshake("NONE"), "unknown mechanism");
  assertThrows(() => unknown.handshake("PLAIN"), LoginOrderError);
});

/** What somebody may try who has heard alice log in, and whose own password is mallory's. */
type Attempt =
  | { readonly kind: "versions" | "wait" | "final" }
  | { readonly kind: "handshake"; readonly mechanism: string }
  | { readonly kind: "message"; readonly text: string }
  | { readonly kind: "first"; readonly mechanism: string; readonly as: string };

const mechanism = fc.constantFrom("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "X");

const attempt: fc.Arbitrary<Attempt> = fc.oneof(
  fc.constantFrom<Attempt>({ kind: "versions" }, { kind: "wait" }, { kind: "final" }),
  fc.record({ kind: fc.constant("handshake" as const), mechanism }),
  fc.record({
    kind: fc.constant("first" as const),
    mechanism: fc.constantFrom("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"),
    as: fc.constantFrom("alice", "mallory"),
  }),
  fc.record({
    kind: fc.constant("message" as const),
    text: fc.oneof(
      fc.constantFrom(
        "",
        "\x01",
        "alice\0mallory\0mallory-secret",
        "\0alice\0",
        "\0alice\0mallory-secret",
        "n,,n=alice,r=x,tokenauth=true",
        "n,a=alice,n=mallory,r=x",
        "c=biws,r=x,p=",
        "heard",
      ),
      fc.string(),
    ),
  }),
);

Deno.test("login: no order of messages gives a session without its proof", async () => {
  const heard: Uint8Array[] = [];
  const honest = newLogin();
  const recorded = { token: (bytes: Uint8Array) => (heard.push(bytes), honest.token(bytes)) };
  await logIn(
    Object.assign(Object.create(honest), { handshake: honest.handshake.bind(honest) }, recorded),
    "SCRAM-SHA-256",
    ALICE,
  );
  assertEquals(heard.length, 2);
  const attempts = fc.array(attempt, { minLength: 2, maxLength: 12 });
  await fc.assert(fc.asyncProperty(attempts, fc.nat(), async (attempts, seed) => {
    const clock = new ManualClock();
    const random = new SeededRandom(seed);
    const login = new Login(testMechanisms(clock, { sessionMsMax: 5_000, random }), clock);
    let client: ClientExchange | null = null;
    let reply: Uint8Array = new Uint8Array();
    let overheard = 0;
    const send = async (bytes: Uint8Array) => void ({ bytes: reply } = await login.token(bytes));
    for (const each of attempts) {
      try {
        if (each.kind === "versions") login.versionsAsked(true);
        else if (each.kind === "wait") clock.advance(2_000);
        else if (each.kind === "handshake") login.handshake(each.mechanism);
        else if (each.kind === "first") {
          const credentials = { user: each.as, password: PASSWORDS.get("mallory")! };
          client = clientExchange(each.mechanism, credentials, random, "localhost");
          await send((await client.next(reply))!);
        } else if (each.kind === "message") {
          const isHeard = each.text === "heard";
          await send(isHeard ? heard[overheard++ % 2] : new TextEncoder().encode(each.text));
        } else {
          const message = await client?.next(reply);
          if (message) await send(message);
        }
      } catch (error) {
        const isExpected = error instanceof LoginRefusedError || error instanceof LoginOrderError;
        if (!isExpected) throw error;
        assertEquals(login.session, null);
      }
      assertEquals(login.session?.principal.name ?? "mallory", "mallory");
    }
  }));
});
