/** Describes connector plugins and validates configs, in the form that the config editor needs. */
import type { ValidationReport } from "../../../../connect/validation/key_info.ts";
import { type ConnectContext, runJob } from "../../../connect/core/context.ts";
import { listPlugins, validateConnector } from "../../../connect/core/plugins.ts";
import type {
  ConnectorKey,
  ConnectorKeys,
  ConnectorPlugins,
  ConnectorValidated,
  KeyProblem,
} from "../../api/connectors.ts";

/** Kafka Connect's format has no field for it, so `key.unsupported` marks the description. */
const UNSUPPORTED = "Not supported.";

export async function connectorPlugins(context: ConnectContext): Promise<ConnectorPlugins> {
  const plugins = (await listPlugins(context, true)).flatMap(({ type, ...plugin }) =>
    type === "source" || type === "sink" ? { ...plugin, type } : []
  );
  return { plugins };
}

function keysOf({ configs }: ValidationReport): ConnectorKey[] {
  return configs.flatMap(({ definition: key, value }) =>
    key === null || key.documentation.startsWith(UNSUPPORTED) ? [] : {
      name: key.name,
      type: key.type,
      isRequired: key.required,
      isImportant: key.importance === "HIGH",
      default: key.type === "PASSWORD" ? null : key.default_value,
      choices: [...value.recommended_values],
      description: key.documentation,
    }
  );
}

export async function connectorKeys(
  context: ConnectContext,
  plugin: string,
): Promise<ConnectorKeys> {
  return { keys: keysOf(await runJob(context, { kind: "describeConnector", plugin })) };
}

export async function validate(
  context: ConnectContext,
  config: Readonly<Record<string, string>>,
): Promise<ConnectorValidated> {
  const plugin = config["connector.class"] ?? "";
  const report = await validateConnector(context, plugin, new Map(Object.entries(config)));
  const problems = report.configs.flatMap(({ value: { name: key, errors, warnings = [] } }) => [
    ...errors.map((message): KeyProblem => ({ key, severity: "error", message })),
    ...warnings.map((message): KeyProblem => ({ key, severity: "warning", message })),
  ]);
  return { keys: keysOf(report), problems };
}
