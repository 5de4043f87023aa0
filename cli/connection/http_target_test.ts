import { assertThrows } from "../../lib/testing/assert.ts";
import { ArgumentError } from "../../lib/text/args.ts";
import { overrideEnvironment } from "../testing/run.ts";
import { requireLocalCluster } from "./http_target.ts";

Deno.test("requireLocalCluster() throws only if the environment selects a remote broker", () => {
  const check = (servers: string) => {
    using _ = overrideEnvironment({ TAKHIN_BOOTSTRAP_SERVERS: servers });
    requireLocalCluster();
  };
  for (const servers of ["", "localhost:9092", "127.0.0.1:19092, [::1]:9093"]) check(servers);
  assertThrows(() => check("localhost:9092,kafka.example.org:9092"), ArgumentError, "use --http");
});
