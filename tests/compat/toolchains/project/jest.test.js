const { runExample } = require("./compiled/example");

test("the example runs", runExample, 120_000);
