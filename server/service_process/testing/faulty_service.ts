/** The main module of a service process whose only service fails on request. */
import type { HttpService } from "../../../services/host.ts";
import { runServiceProcess } from "../child/main.ts";

const FAULTY: HttpService = {
  path: "",
  open: ({ logger, config }) => ({
    async handle(_, { url }) {
      if (url.pathname === "/spin") {
        logger.info("spinning");
        for (;;);
      }
      if (url.pathname === "/allocate") {
        for (const arrays = [];;) arrays.push(new Array(100_000).fill(0.5));
      }
      console.log("printed by a library");
      const permissions = await Promise.all(
        (["net", "write", "run"] as const).map((name) => Deno.permissions.query({ name })),
      );
      return Response.json({
        pid: Deno.pid,
        granted: permissions.filter(({ state }) => state === "granted").length,
        configKeys: config.setKeys,
        variables: Object.keys(Deno.env.toObject()),
      });
    },
    close() {},
  }),
};

await runServiceProcess([FAULTY]);
