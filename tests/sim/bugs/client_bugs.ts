/** Planted bugs of `takhin/client`. */
import { Consumer } from "../../../client/consumer/consumer.ts";
import { TransactionRequests } from "../../../client/producer/transaction_requests.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { Committer } from "../../../sdk/client/consumer/committer.ts";
import { Consumption } from "../../../sdk/client/consumer/consumption.ts";
import { RecordBuffer } from "../../../sdk/client/consumer/record_buffer.ts";
import { Turn } from "../../../sdk/client/consumer/turn.ts";
import { SendCall } from "../../../sdk/client/producer/send_call.ts";
import { overrideMethod } from "../core/overrides.ts";
import { isInClientProcess } from "../workloads/client/client_process.ts";
import type { Variant } from "../workloads/client/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

export const CLIENT_BUGS: Readonly<Record<string, PlantedBug & Partial<Variant>>> = {
  "an unknown outcome is reported as a failure": {
    plant: overrideMethod(SendCall.prototype, (self) => self.fail, (fail) =>
      function (cause) {
        for (const record of this["records"]) if (record) record.isInDoubt = false;
        fail.call(this, cause);
      }),
    symptom: /failed, but is in the log/,
    workload: "group",
    protocol: "consumer",
  },
  "prefetched records are committed": {
    plant: overrideMethod(
      Committer.prototype,
      (self) => self["send"],
      (send) =>
        function (commits) {
          return send.call(
            this,
            commits.map((each) => ({ ...each, offset: each.partition.buffer.end })),
          );
        },
    ),
    symptom: /ahead of processing/,
    workload: "group",
    protocol: "consumer",
  },
  "a retry skips the failed record": {
    plant: overrideMethod(
      RecordBuffer.prototype,
      (self) => self.returnTo,
      (returnTo) =>
        function (offset) {
          returnTo.call(this, Math.min(offset + 1, this.lastTaken < 0 ? offset : this.lastTaken));
        },
    ),
    symptom: /skipped from/,
    workload: "group",
    protocol: "consumer",
  },
  "the position stays advanced after an abort (KAFKA-17582)": {
    plant: overrideMethod(
      Consumer.prototype,
      (self) => self.rewind,
      (rewind) =>
        function (partition) {
          if (this["held"].size > 0) rewind.call(this, partition);
        },
    ),
    symptom: /the output is not exact/,
    workload: "pipeline",
    protocol: "consumer",
  },
  "a late EndTxn ends the next transaction (KAFKA-17754)": {
    plant: overrideMethod(
      TransactionRequests.prototype,
      (self) => self.endTransaction,
      (end) =>
        async function (identity, ...rest) {
          const { isInvalid } = identity;
          const next = await end.call(this, identity, ...rest);
          identity.isInvalid = isInvalid;
          return next;
        },
    ),
    symptom: /is torn|failed, but is in the log|is lost/,
    workload: "pipeline",
    protocol: "consumer",
    transactionVersion: 1,
  },
  "close waits for an unreachable coordinator (KAFKA-17734)": {
    plant: overrideMethod(
      Consumption.prototype,
      (self) => self["shutDown"],
      (shutDown) =>
        async function () {
          await Promise.allSettled([this.member.committed()]);
          return shutDown.call(this);
        },
    ),
    symptom: /hangs/,
    workload: "group",
  },
  "a hung handler is not reported": {
    plant: overrideMethod(Turn.prototype, (self) => self["describe"], (describe) =>
      function () {
        return { ...describe.call(this), sinceMs: Infinity };
      }),
    symptom: /makes progress or reports the cause/,
    stall: "hung handler",
  },
  "an unreachable leader looks like an empty partition": {
    plant: overrideMethod(Consumer.prototype, (self) => self.fetchWait, () => () => undefined),
    symptom: /makes progress or reports the cause/,
    stall: "unreachable leader",
  },
  "an idle partition is reported as stuck": {
    plant: overrideMethod(
      Consumer.prototype,
      (self) => self.fetchWait,
      () => () => ({ sinceMs: -50_000 }),
    ),
    symptom: /false alarm/,
    stall: "no fault",
  },
  "a dead connection is used until the request timeout": {
    plant: overrideMethod(
      ClientConnection.prototype,
      (self) => self["exchange"],
      (exchange) =>
        function (request, readTimeoutMs, session) {
          const timeoutMs = isInClientProcess() ? Infinity : readTimeoutMs;
          return exchange.call(this, request, timeoutMs, session);
        },
    ),
    symptom: /an idle producer failed/,
    stall: "dropped connections",
  },
};
