/** How long other clients wait while many come under TLS at once, as after a node's restart. */
import { testdataPath } from "../../lib/testing/testdata.ts";
import { AnswerProbe } from "../../tests/support/load/latency_probe.ts";
import { below, Results } from "../results.ts";
import { overTls } from "./over_tls.ts";
import { inRounds, type Part, scaled, withBrokers } from "./part.ts";

const CLIENTS = 1_000;

const LONGEST = below(50, "under 50 ms");

export const handshakes: Part = async (context) => {
  const count = scaled(context, CLIENTS);
  const results = new Results(
    "TLS handshakes",
    `How long a client waits for Metadata that asks 20 times a second without TLS, while ${count} others ` +
      "connect at once by TLS 1.3 (P-256), on the same machine; and how long until all of them have.",
  );
  const { encrypted, portOf } = overTls(context);
  const caCerts = [await Deno.readTextFile(testdataPath("tls/ca.crt"))];
  await withBrokers(encrypted, async (running) => {
    await inRounds(context, running, async (broker, _round, counts) => {
      const port = portOf(broker);
      const connect = async (): Promise<Deno.TlsConn> => {
        try {
          const connection = await Deno.connectTls({ hostname: "localhost", port, caCerts });
          await connection.handshake();
          return connection;
        } catch (error) {
          // As clients do, which a full queue of new connections sends away.
          if (error instanceof Deno.errors.ConnectionReset) return await connect();
          throw error;
        }
      };
      await using probe = await AnswerProbe.start(broker.address);
      const beganMs = performance.now();
      const connections = await Promise.all(Array.from({ length: count }, connect));
      const tookMs = performance.now() - beganMs;
      const { medianMs, longestMs } = await probe.answers();
      for (const connection of connections) connection.close();
      if (!counts) return;
      results.record({ name: "others wait: median", unit: "ms" }, broker.name, medianMs);
      const longest = { name: "others wait: longest", unit: "ms", digits: 0, target: LONGEST };
      results.record(longest, broker.name, longestMs);
      results.record(
        { name: "all are connected after", unit: "ms", digits: 0 },
        broker.name,
        tookMs,
      );
    });
  });
  return results;
};
