import { BrokerConfig } from "../../../config/broker_config.ts";
import { ListenerConfig } from "../../../config/listener_config.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { scramUsers } from "../../testing/sasl_mechanisms.ts";
import { userNamed } from "../../principal.ts";
import { saslMechanisms } from "../mechanisms.ts";
import { bearerMessage } from "../exchange.ts";
import { unsecuredToken } from "../token_source.ts";
import { ActiveValidators } from "./active_validators.ts";
import { JwksCache } from "./jwks_cache.ts";
import { JwksRegistry } from "./jwks_registry.ts";

Deno.test("OAuth: a session is revoked if a reconfigured validator rejects its token", async () => {
  const clock = new ManualClock();
  const sources = {
    clock,
    files: systemFiles,
    random: new SeededRandom(1),
    users: scramUsers,
    jwks: new JwksRegistry(clock, silentLog),
    validators: new ActiveValidators(clock),
  };
  const configure = (options: string, mechanism = "OAUTHBEARER") => {
    const config = new BrokerConfig(
      new Map([
        ["sasl.enabled.mechanisms", mechanism],
        [
          "listener.name.a.oauthbearer.sasl.jaas.config",
          `OAuthBearerLoginModule required ${options};`,
        ],
      ]),
    );
    return saslMechanisms(ListenerConfig.of(config, "a"), sources).get(mechanism)!;
  };
  const token = unsecuredToken({ sub: "alice", email: "a@example.org", scope: "read" }, clock);
  const reasonAfter = async (options: string, mechanism?: string) => {
    const before = configure("unsecuredLoginStringClaim_sub=node");
    const { revocation } = (await before.createExchange().next(bearerMessage(token))).identity!;
    configure(options, mechanism);
    revocation?.();
    await new Promise((resolve) => setTimeout(resolve));
    return revocation?.()?.split(": ").at(-1) ?? null;
  };
  assertEquals(await reasonAfter("unsecuredValidatorRequiredScope=read"), null);
  assertEquals(
    await reasonAfter("unsecuredValidatorRequiredScope=write"),
    "the token lacks a required scope",
  );
  assertEquals(
    await reasonAfter("unsecuredValidatorPrincipalClaimName=email"),
    "its user name has changed",
  );
  assertEquals(await reasonAfter("", "SCRAM-SHA-512"), "OAUTHBEARER was disabled");
});

Deno.test("OAuth: a reconfigured validator whose JWKS is unavailable revokes nothing, and retries", async () => {
  const clock = new ManualClock();
  const validators = new ActiveValidators(clock);
  const identity = { principal: userNamed("alice"), expiresMs: null };
  validators.set("a", { settings: "old", check: () => Promise.resolve(identity) });
  const { revocation } = await validators.check("a", "token");

  let isReachable = false;
  const load = () => isReachable ? Promise.resolve([]) : Promise.reject(new Error("refused"));
  const policy = { refreshMs: 0, expiryMs: 0, minPauseMs: 0, backoffMs: 0, backoffMaxMs: 0 };
  const jwks = new JwksCache({ location: "test", load }, policy, clock, silentLog);
  let checks = 0;
  const check = async () => {
    checks++;
    await jwks.keysFor({ alg: "ES256", kid: "k" });
    throw new Error("unknown key");
  };
  validators.set("a", { settings: "new", check });
  const poll = async () => {
    revocation!();
    await new Promise((resolve) => setTimeout(resolve));
    return revocation!();
  };
  assertEquals([await poll(), await poll(), checks], [null, null, 1]);
  isReachable = true;
  clock.advance(10_000);
  assertEquals(await poll(), "the reconfigured validator rejects the token: unknown key");
});
