/** The editor's buttons, and the outcome of its latest request. */
import type { KeyProblem, TargetState } from "../../../../api/connectors.ts";
import { pluralize, texts } from "../../../text.ts";
import { Button, LinkButton } from "../../../ui/button.tsx";
import { ErrorNotice } from "../../../ui/notice.tsx";
import { Select } from "../../../ui/select.tsx";
import { useConnectorText } from "../parts.tsx";
import type { Submission } from "./use_submission.ts";

const useText = texts({
  cancel: "Cancel",
  validate: "Validate",
  create: "Create",
  createAnyway: "Create anyway",
  save: "Save",
  saveAnyway: "Save anyway",
  initialState: "Initial state",
  pending: "Validating the config…",
  valid: "The config is valid.",
  errors: (n: number) => `The config has ${pluralize(n, "error")}.`,
  warnings: (n: number) => `The config is valid, but has ${pluralize(n, "warning")}.`,
  changed: "The config has changed since it was validated.",
  invalidJson: "Correct the JSON to continue.",
}, {
  cancel: "取消",
  validate: "校验",
  create: "创建",
  createAnyway: "仍然创建",
  save: "保存",
  saveAnyway: "仍然保存",
  initialState: "初始状态",
  pending: "正在校验配置…",
  valid: "配置有效。",
  errors: (n: number) => `配置有 ${n} 个错误。`,
  warnings: (n: number) => `配置有效，但有 ${n} 个警告。`,
  changed: "配置在校验后已修改。",
  invalidJson: "请先修正 JSON。",
});

interface FooterProps {
  readonly submission: Submission;
  /** Whether the validation describes the config in the editor. */
  readonly isValidated: boolean;
  readonly isJsonValid: boolean;
  readonly canSave: boolean;
  readonly cancelLink: string;
  /** Null if the connector exists. */
  readonly initialState: TargetState | null;
  readonly onInitialState: (state: TargetState) => void;
}

const countErrors = (problems: readonly KeyProblem[]) =>
  problems.filter(({ severity }) => severity === "error").length;

function Outcome({ submission: { pending, validation, error }, ...props }: FooterProps) {
  const text = useText();
  if (pending !== null) return <span className="muted">{text.pending}</span>;
  if (!props.isJsonValid) return <span className="bad">{text.invalidJson}</span>;
  if (validation === null || error !== null) return null;
  if (!props.isValidated) return <span className="muted">{text.changed}</span>;
  const { problems } = validation;
  const errors = countErrors(problems);
  if (errors > 0) return <span className="bad">{text.errors(errors)}</span>;
  if (problems.length > 0) return <span className="warn">{text.warnings(problems.length)}</span>;
  return <span className="good">{text.valid}</span>;
}

export function Footer(props: FooterProps) {
  const { submission, isValidated, isJsonValid, canSave, cancelLink, initialState } = props;
  const text = useText();
  const common = useConnectorText();
  const { pending, validation, error } = submission;
  const problems = isValidated ? validation!.problems : [];
  const hasOnlyWarnings = problems.length > 0 && countErrors(problems) === 0;
  const action = initialState === null ? "save" : "create";
  const states = (["RUNNING", "PAUSED", "STOPPED"] as const)
    .map((value) => ({ value, label: common[value] }));
  return (
    <footer className="editor-foot">
      {error && <ErrorNotice error={error} />}
      {initialState !== null && (
        <Select
          label={text.initialState}
          value={initialState}
          choices={states}
          onChange={props.onInitialState}
        />
      )}
      <div className="page-actions">
        <LinkButton href={cancelLink}>{text.cancel}</LinkButton>
        <Button
          disabled={!isJsonValid}
          aria-disabled={pending !== null}
          onClick={submission.validate}
        >
          {text.validate}
        </Button>
        <Button
          kind="primary"
          disabled={!isJsonValid || !canSave}
          aria-disabled={pending !== null}
          onClick={() => submission.save(initialState ?? "RUNNING")}
        >
          {text[hasOnlyWarnings ? `${action}Anyway` as const : action]}
        </Button>
      </div>
      <div role="status">
        <Outcome {...props} />
      </div>
    </footer>
  );
}
