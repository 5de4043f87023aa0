/**
 * Measures the latency of other clients during a burst of TLS connections, as after a node restart.
 */
import { testdataPath } from "../../lib/testing/testdata.ts";
import { LatencyProbe } from "../../tests/support/load/latency_probe.ts";
import { below, Results } from "../results.ts";
import { overTls } from "./over_tls.ts";
import { inRounds, type Part, scaled, withBrokers } from "./part.ts";

const CLIENTS = 1_000;

const MAX_LATENCY_TARGET = below(50, "under 50 ms");

export const handshakes: Part = async (context) => {
  const count = scaled(context, CLIENTS);
  const results = new Results(
    "TLS handshakes",
    `A plaintext client sends 20 Metadata requests per second while ${count} other clients ` +
      "on the same machine connect concurrently with TLS 1.3 (P-256).",
  );
  const { encrypted, portOf } = overTls(context);
  const caCerts = [await Deno.readTextFile(testdataPath("tls/ca.crt"))];
  await withBrokers(encrypted, async (running) => {
    await inRounds(context, running, async (broker, _round, isMeasured) => {
      const port = portOf(broker);
      const connect = async (): Promise<Deno.TlsConn> => {
        try {
          const connection = await Deno.connectTls({ hostname: "localhost", port, caCerts });
          await connection.handshake();
          return connection;
        } catch (error) {
          // The connection is reset if the accept queue is full. Retry, as real clients do.
          if (error instanceof Deno.errors.ConnectionReset) return await connect();
          throw error;
        }
      };
      await using probe = await LatencyProbe.start(broker.address);
      const startMs = performance.now();
      const connections = await Promise.all(Array.from({ length: count }, connect));
      const elapsedMs = performance.now() - startMs;
      const { medianMs, longestMs } = await probe.stats();
      for (const connection of connections) connection.close();
      if (!isMeasured) return;
      results.record({ name: "Metadata latency: median", unit: "ms" }, broker.name, medianMs);
      const longest = {
        name: "Metadata latency: max",
        unit: "ms",
        digits: 0,
        target: MAX_LATENCY_TARGET,
      };
      results.record(longest, broker.name, longestMs);
      results.record(
        { name: "time until all clients are connected", unit: "ms", digits: 0 },
        broker.name,
        elapsedMs,
      );
    });
  });
  return results;
};
