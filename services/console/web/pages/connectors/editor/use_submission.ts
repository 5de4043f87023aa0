/**
 * Validates and saves a config. Validation runs only on request, because it sends the passwords to
 * the hosts in the config, which may be incomplete while the user types.
 */
import { useEffect, useRef, useState } from "react";
import type { ConnectorValidated, KeyProblem, TargetState } from "../../../../api/connectors.ts";
import { path, request, RequestError, type RequestOptions } from "../../../data/request.ts";
import { refresh } from "../../../data/resource.ts";
import { linkTo, navigate } from "../../../router.ts";
import { texts } from "../../../text.ts";
import { showToast } from "../../../ui/toast.tsx";
import { changedKeys, type Config } from "../config_json.ts";

const useText = texts({
  noName: "Enter a name for the connector.",
  noClass: "Set connector.class to the class of a plugin.",
  renamed: (name: string) => `A connector cannot be renamed. Set the name to ${name}.`,
  created: (name: string) => `Connector ${name} created.`,
  saved: (name: string) => `Config of ${name} saved.`,
}, {
  noName: "请输入连接器名称。",
  noClass: "请将 connector.class 设为插件的类名。",
  renamed: (name: string) => `连接器不能改名，请将名称设为 ${name}。`,
  created: (name: string) => `连接器 ${name} 已创建。`,
  saved: (name: string) => `${name} 的配置已保存。`,
});

/** The server waits up to 80 s for a plugin, which may be connecting to an unresponsive host. */
const TIMEOUT_MS = 90_000;

export interface Validation extends ConnectorValidated {
  /** The config that was validated. */
  readonly config: Config;
}

export interface Submission {
  readonly pending: "validate" | "save" | null;
  readonly validation: Validation | null;
  readonly error: RequestError | null;
  readonly validate: () => void;
  /** Saves unless validation finds errors, or warnings that the user has not seen. */
  readonly save: (initialState: TargetState) => void;
}

function saveRequest(config: Config, stored: Config | null, initialState: TargetState) {
  const name = config.get("name")!;
  if (stored === null) {
    const body = { name, config: Object.fromEntries(config), initialState };
    return ["connectors", { method: "POST", body }] as const;
  }
  // Sending only the changed keys preserves another user's changes to other keys.
  const body = { config: Object.fromEntries(changedKeys(stored, config)) };
  return [path("connectors", name, "config"), { method: "PATCH", body }] as const;
}

/** `stored` is null for a new connector. */
export function useSubmission(edited: Config, stored: Config | null): Submission {
  const text = useText();
  const [pending, setPending] = useState<Submission["pending"]>(null);
  const [validation, setValidation] = useState<Validation | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const abort = useRef<AbortController | null>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const storedName = stored?.get("name");
  const name = stored ? edited.get("name") ?? storedName! : edited.get("name")?.trim() ?? "";
  const config = new Map(edited).set("name", name);
  const send = <T>(path: string, options: RequestOptions) =>
    request<T>(path, { ...options, timeoutMs: TIMEOUT_MS, signal: abort.current!.signal });

  const check = async (): Promise<readonly KeyProblem[]> => {
    const problems = [
      name === "" && ["name", text.noName],
      name !== (storedName ?? name) && ["name", text.renamed(storedName!)],
      !config.get("connector.class") && ["connector.class", text.noClass],
    ].flatMap((each) => each ? { key: each[0], severity: "error" as const, message: each[1] } : []);
    const body = { config: Object.fromEntries(config) };
    const result = problems.length > 0
      ? { keys: validation?.keys ?? [], problems }
      : await send<ConnectorValidated>("connector-plugins/validate", { method: "POST", body });
    setValidation({ ...result, config: edited });
    return result.problems;
  };
  const save = async (initialState: TargetState) => {
    const isSeen = ({ severity, message }: KeyProblem) =>
      severity === "warning" && validation?.problems.some((each) => each.message === message);
    if (!(await check()).every(isSeen)) return;
    const [target, options] = saveRequest(config, stored, initialState);
    await send(target, options);
    showToast(stored ? text.saved(name) : text.created(name));
    await refresh("connectors");
    navigate(linkTo(["connectors", name]));
  };
  const run = async (step: NonNullable<Submission["pending"]>, action: () => Promise<unknown>) => {
    if (pending !== null) return;
    const { signal } = abort.current = new AbortController();
    setPending(step);
    setError(null);
    try {
      await action();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    } finally {
      setPending(null);
    }
  };
  return {
    pending,
    validation,
    error,
    validate: () => void run("validate", check),
    save: (initialState) => void run("save", () => save(initialState)),
  };
}
