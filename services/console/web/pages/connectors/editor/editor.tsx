/** Edits a connector's config in a form or as JSON. Both views show the same config. */
import { useEffect, useRef, useState } from "react";
import type { ConnectorConfig, ConnectorKey, TargetState } from "../../../../api/connectors.ts";
import { linkTo } from "../../../router.ts";
import { texts } from "../../../text.ts";
import { Button } from "../../../ui/button.tsx";
import { Checkbox } from "../../../ui/field.tsx";
import { Callout, ErrorNotice } from "../../../ui/notice.tsx";
import { changedKeys, type Config, type ParsedConfig } from "../config_json.ts";
import { useConnectorText } from "../parts.tsx";
import { passwordKeysOf, usePluginKeys } from "../use_plugin_keys.ts";
import { ConfigForm } from "./config_form.tsx";
import { Footer } from "./footer.tsx";
import { JsonEditor } from "./json_editor.tsx";
import { useSubmission, type Validation } from "./use_submission.ts";

const useText = texts({
  view: "View",
  form: "Form",
  json: "JSON",
  loading: "Loading the plugin's keys…",
  variables: "Passwords are stored as you enter them. To keep one out of the config, enter " +
    "${env:NAME} or ${file:PATH:KEY}, and allow it on the brokers with " +
    "takhin.connect.secret.variables or takhin.connect.secret.dirs.",
  restarts: "Saving restarts the connector's tasks.",
  newOwner: (owner: string) =>
    `This connector runs as ${owner}. After you save, it runs with your ACLs and quotas.`,
}, {
  view: "视图",
  form: "表单",
  json: "JSON",
  loading: "正在加载插件的配置项…",
  variables:
    "密码会按原样保存。如不想将其写入配置，请填写 ${env:NAME} 或 ${file:PATH:KEY}，并在 Broker 上通过 takhin.connect.secret.variables 或 takhin.connect.secret.dirs 允许使用。",
  restarts: "保存后连接器的任务会重启。",
  newOwner: (owner: string) => `此连接器以 ${owner} 的身份运行。保存后将改用你的 ACL 和配额。`,
});

const classOf = (config: Config) => config.get("connector.class")?.trim() ?? "";

/** A validation adds the keys of the config's converters, transforms and predicates. */
function useKeys(className: string, validation: Validation | null) {
  const plugin = usePluginKeys(className);
  const validated = validation && classOf(validation.config) === className ? validation.keys : [];
  const all = [...plugin.data?.keys ?? [], ...validated];
  const keys: ConnectorKey[] = [...new Map(all.map((key) => [key.name, key])).values()];
  const isLoading = className !== "" && plugin.data === undefined && plugin.error === null;
  return { keys, isLoading, error: plugin.error, reload: plugin.reload };
}

/** Returns a ref for the element in which each validation scrolls to its first error. */
function useScrollToProblem(validation: Validation | null) {
  const body = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const problems = validation?.problems ?? [];
    const errors = problems.filter(({ severity }) => severity === "error");
    const keys = (errors.length > 0 ? errors : problems).map(({ key }) => key);
    [...body.current!.querySelectorAll<HTMLElement>("[data-key]")]
      .find(({ dataset }) => keys.includes(dataset.key!))?.scrollIntoView({ block: "nearest" });
  }, [validation]);
  return body;
}

type View = "form" | "json";

interface ToolbarProps {
  readonly className: string;
  readonly view: View;
  readonly canSwitch: boolean;
  readonly onView: (view: View) => void;
  readonly showsSecrets: boolean;
  readonly onShowsSecrets: (showsSecrets: boolean) => void;
}

function Toolbar({ className, view, canSwitch, onView, showsSecrets, ...props }: ToolbarProps) {
  const text = useText();
  const common = useConnectorText();
  return (
    <div className="connector-bar">
      <p>
        <code>{className}</code>
      </p>
      <Checkbox label={common.showSecrets} checked={showsSecrets} onChange={props.onShowsSecrets} />
      <div className="page-actions" role="group" aria-label={text.view}>
        {(["form", "json"] as const).map((each) => (
          <Button
            key={each}
            aria-pressed={each === view}
            disabled={each !== view && !canSwitch}
            onClick={() => onView(each)}
          >
            {text[each]}
          </Button>
        ))}
      </div>
    </div>
  );
}

interface EditorProps {
  readonly initial: Config;
  /** Null for a new connector. */
  readonly stored: ConnectorConfig | null;
}

export function Editor({ initial, stored }: EditorProps) {
  const text = useText();
  const [config, setConfig] = useState(initial);
  // Loading a plugin's keys starts a process, so the class follows only finished edits.
  const [className, setClassName] = useState(classOf(initial));
  const [view, setView] = useState<View>(className === "" ? "json" : "form");
  const [isJsonValid, setJsonValid] = useState(true);
  const [showsSecrets, setShowsSecrets] = useState(false);
  const [initialState, setInitialState] = useState<TargetState>("RUNNING");
  const submission = useSubmission(config, stored && initial);
  const { validation } = submission;
  const { keys, isLoading, error, reload } = useKeys(className, validation);
  const body = useScrollToProblem(validation);
  const passwordKeys = showsSecrets ? null : passwordKeysOf(keys);
  const changed = validation && changedKeys(validation.config, config);
  const shared = { config, passwordKeys, problems: validation?.problems ?? [] };
  const onJson = (parsed: ParsedConfig | null) => {
    setJsonValid(parsed !== null);
    if (parsed !== null) setConfig(parsed.config);
    if (parsed?.initialState !== undefined) setInitialState(parsed.initialState);
  };
  return (
    <>
      <div ref={body} className="page-body">
        <div className="stack editor">
          <Toolbar
            {...{ className, view, showsSecrets }}
            canSwitch={isJsonValid && (view === "form" ? !isLoading : classOf(config) !== "")}
            onView={setView}
            onShowsSecrets={setShowsSecrets}
          />
          <p className="field-hint">{text.variables} {stored && text.restarts}</p>
          {stored?.isOwner === false && <Callout>{text.newOwner(stored.owner)}</Callout>}
          {error && <ErrorNotice error={error} onRetry={reload} />}
          {view === "json" && (
            <JsonEditor
              {...shared}
              onChange={onJson}
              onSettled={(c) => setClassName(classOf(c))}
            />
          )}
          {view === "form" && isLoading && <p className="muted" role="status">{text.loading}</p>}
          {view === "form" && !isLoading && (
            <ConfigForm
              {...shared}
              revision={validation}
              keys={keys}
              fixedKeys={stored ? ["name", "connector.class"] : ["connector.class"]}
              onChange={setConfig}
            />
          )}
        </div>
      </div>
      <Footer
        submission={submission}
        isValidated={changed?.size === 0}
        isJsonValid={isJsonValid}
        canSave={stored === null || changedKeys(initial, config).size > 0}
        cancelLink={linkTo(["connectors", ...stored ? [stored.config.name] : []])}
        initialState={stored ? null : initialState}
        onInitialState={setInitialState}
      />
    </>
  );
}
