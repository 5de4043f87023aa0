import { test } from "vitest";
import { runExample } from "./example";

test("the example runs", runExample, 120_000);
