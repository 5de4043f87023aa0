/** The entry point of `takhin/queue`. `api.d.ts` has its documentation and its published types. */
export { AcknowledgementError, LockLostError } from "../../client/share/acquired_record.ts";
export { TimeoutError } from "../runtime/timeout_error.ts";
export { Queue } from "./queue.ts";
export { JobTimeoutError, RejectError } from "./attempt.ts";
export type {
  AddOptions,
  Codec,
  CompressionType,
  Configs,
  ConnectionOptions,
  DeadLetter,
  Handler,
  Job,
  JobCounts,
  JobInfo,
  JobPosition,
  Logger,
  Problem,
  QueueOptions,
  ReplayOptions,
  ReplayProblem,
  ReplayResult,
  SaslOptions,
  SetupOptions,
  Status,
  StopOptions,
  TlsOptions,
  Worker,
  WorkerOptions,
} from "./api.d.ts";
