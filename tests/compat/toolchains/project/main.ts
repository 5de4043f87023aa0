import { runExample } from "./example";

// The process would also exit if the example waited for an event that cannot happen.
process.exitCode = 1;
runExample().then(() => process.exitCode = 0);
