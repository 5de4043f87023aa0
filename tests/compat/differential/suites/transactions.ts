/** Transactions, which change `transaction.version` for the whole broker. */
import { testTransactions } from "../transactions/mod.ts";
import type { SuiteSet } from "./suite_set.ts";

export const TRANSACTIONS: SuiteSet = {
  name: "transactions",
  moduleUrl: import.meta.url,
  sharesState: false,
  suites: {
    transactions: testTransactions,
  },
};
