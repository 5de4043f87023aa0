/**
 * The BROKER_LOGGER resource type (KIP-412): the `root` logger sets the default level, and each
 * area of a node has a logger that can override it.
 */
import type { LogAreas } from "../../lib/logging/log_areas.ts";
import type { LogLevel } from "../../lib/logging/log_output.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type {
  IncrementalAlterConfigsRequest,
} from "../../protocol/messages/44_incremental_alter_configs.ts";
import { OperationType } from "./operations.ts";

export const ROOT_LOGGER = "root";

/** The areas that have a dedicated logger. */
export const LOG_AREAS = [
  "cleaner",
  "controller",
  "group",
  "network",
  "quota",
  "request",
  "storage",
  "transaction",
] as const;

export type LogArea = typeof LOG_AREAS[number];

const LEVELS: Readonly<Record<string, LogLevel>> = {
  TRACE: "trace",
  DEBUG: "debug",
  INFO: "info",
  WARN: "warn",
  ERROR: "error",
  FATAL: "fatal",
};

/** Returns the loggers and their levels, with Kafka's level names. */
export function loggerLevels(areas: LogAreas<LogArea>): [name: string, level: string][] {
  return [
    [ROOT_LOGGER, areas.levelOf(null).toUpperCase()],
    ...areas.names.map((name): [string, string] => [name, areas.levelOf(name).toUpperCase()]),
  ];
}

type LoggerChange = IncrementalAlterConfigsRequest["resources"][number]["configs"][number];

function isArea(name: string): name is LogArea {
  return (LOG_AREAS as readonly string[]).includes(name);
}

function checkChange({ name, value, configOperation }: LoggerChange): void {
  if (configOperation !== OperationType.SET && configOperation !== OperationType.DELETE) {
    const operation = Object.entries(OperationType).find(([, type]) => type === configOperation);
    const operationName = operation === undefined
      ? `Unknown operation type ${configOperation}`
      : `${operation[0]} operation`;
    throw new KafkaError(
      "INVALID_REQUEST",
      `${operationName} is not allowed for the BROKER_LOGGER resource`,
    );
  }
  if (name !== ROOT_LOGGER && !isArea(name)) {
    const validNames = [ROOT_LOGGER, ...LOG_AREAS].join(", ");
    throw new KafkaError(
      "INVALID_CONFIG",
      `Logger ${name} does not exist! Valid loggers are ${validNames}`,
    );
  }
  if (configOperation === OperationType.DELETE) {
    if (name !== ROOT_LOGGER) return;
    throw new KafkaError(
      "INVALID_REQUEST",
      `Removing the log level of the ${ROOT_LOGGER} logger is not allowed`,
    );
  }
  if (LEVELS[value ?? ""] === undefined) {
    const validNames = Object.keys(LEVELS).join(", ");
    throw new KafkaError(
      "INVALID_CONFIG",
      `Cannot set the log level of ${name} to ${value} as it is not a supported log level. ` +
        `Valid log levels are ${validNames}`,
    );
  }
}

/**
 * Validates and applies log level changes. A logger whose level is deleted inherits from `root`
 * again. Throws INVALID_CONFIG or INVALID_REQUEST.
 */
export function alterLoggers(
  changes: readonly LoggerChange[],
  validateOnly: boolean,
  areas: LogAreas<LogArea>,
): void {
  changes.forEach(checkChange);
  if (validateOnly) return;
  for (const { name, value, configOperation } of changes) {
    const area = isArea(name) ? name : null;
    if (configOperation === OperationType.SET) areas.setLevel(area, LEVELS[value!]);
    else if (area !== null) areas.resetLevel(area);
  }
}
