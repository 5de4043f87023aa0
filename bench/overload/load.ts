/** Runs one overload case and prints its count: `load.ts CASE_INDEX PORTS_JSON SECRET_DIRECTORY`. */
import { CASES } from "./cases.ts";

const [index, ports, secretDirectory] = Deno.args;
console.log(await CASES[Number(index)].run(JSON.parse(ports), secretDirectory));
Deno.exit(0);
