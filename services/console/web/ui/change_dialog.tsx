/** A dialog with a form, a dry-run preview of its changes, and a button that applies them. */
import { type ReactNode, useState } from "react";
import { type Change, type Outcome, type Plan, sendAll } from "../data/change.ts";
import { RequestError } from "../data/request.ts";
import { texts } from "../text.ts";
import { Button } from "./button.tsx";
import { Dialog } from "./dialog.tsx";
import { TextField } from "./field.tsx";
import { ErrorNotice, ServerNotice } from "./notice.tsx";
import type { Notice } from "../../api/common.ts";

const useText = texts({
  cancel: "Cancel",
  preview: "Preview",
  confirm: (phrase: string) => `Type “${phrase}” to confirm`,
  partialFailure: (done: number, all: number) => `${done} of ${all} succeeded. The rest failed:`,
}, {
  cancel: "取消",
  preview: "预览",
  confirm: (phrase: string) => `请输入“${phrase}”以确认`,
  partialFailure: (done: number, all: number) => `已完成 ${done}/${all}，其余失败：`,
});

interface Planned {
  readonly warnings: readonly Notice[];
}

interface ChangeDialogProps<T extends Planned> {
  readonly title: ReactNode;
  readonly description?: ReactNode;
  readonly isWide?: boolean;
  /** The requests to send. Null while the form is incomplete. */
  readonly changes: readonly Change[] | null;
  readonly plan: Plan<T>;
  /** The submit button's label. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** Returns false if the dry run shows that nothing would change. */
  readonly canApply?: (responses: readonly T[]) => boolean;
  /** A phrase that the user must type before the change can be applied. */
  readonly confirmation?: string;
  readonly form?: ReactNode;
  /** Renders the preview. */
  readonly children: (responses: readonly T[]) => ReactNode;
  readonly onDone: (responses: readonly T[]) => void;
  /** Called if the server rejects a change. The dialog stays open and shows the error. */
  readonly onFailed?: () => void;
  readonly onClose: () => void;
}

function responsesOf<T>(outcomes: readonly Outcome<T>[]): T[] {
  return outcomes.flatMap(({ response }) => response === null ? [] : [response]);
}

/** Shows each distinct error once. */
function Errors({ errors }: { readonly errors: readonly (RequestError | null)[] }) {
  const distinct = new Map(
    errors.flatMap((error) => error === null ? [] : [[error.message, error]]),
  );
  return [...distinct.values()].map((error) => <ErrorNotice key={error.message} error={error} />);
}

/** Shows each distinct warning once. */
function Warnings({ responses }: { readonly responses: readonly Planned[] }) {
  const distinct = new Map(
    responses.flatMap(({ warnings }) => warnings).map((warning) => [warning.message, warning]),
  );
  return [...distinct].map(([key, warning]) => <ServerNotice key={key} notice={warning} />);
}

export function ChangeDialog<T extends Planned>(props: ChangeDialogProps<T>) {
  const { title, description, isWide, changes, plan, action, isDangerous, canApply, form } = props;
  const { children, onDone, onClose } = props;
  const text = useText();
  const [isSending, setSending] = useState(false);
  const [failed, setFailed] = useState<readonly Outcome<T>[]>([]);
  const [typed, setTyped] = useState("");
  const isConfirmed = props.confirmation === undefined || typed.trim() === props.confirmation;
  const responses = responsesOf(plan.outcomes ?? []);
  const isReady = changes !== null && plan.isCurrent && responses.length > 0 && !isSending &&
    isConfirmed &&
    responses.length === plan.outcomes?.length && (canApply?.(responses) ?? true);

  const apply = async () => {
    if (!isReady) return;
    setSending(true);
    try {
      const outcomes = await sendAll<T>(changes, { dryRun: false });
      if (outcomes.every(({ error }) => error === null)) onDone(responsesOf(outcomes));
      else {
        setFailed(outcomes);
        props.onFailed?.();
      }
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setFailed([{ response: null, error }]);
    } finally {
      setSending(false);
    }
  };
  return (
    <Dialog
      title={title}
      description={description}
      isWide={isWide}
      onClose={onClose}
      onSubmit={() => void apply()}
      footer={
        <>
          {props.confirmation !== undefined && (
            <TextField
              label={text.confirm(props.confirmation)}
              value={typed}
              onChange={setTyped}
              autoFocus
            />
          )}
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind={isDangerous ? "danger" : "primary"} disabled={!isReady}>
            {action}
          </Button>
        </>
      }
    >
      {form}
      <section className="plan" aria-label={text.preview} aria-live="polite">
        <h3>{text.preview}</h3>
        {responses.length > 0 && children(responses)}
        <Errors errors={[plan.error, ...(plan.outcomes ?? []).map(({ error }) => error)]} />
      </section>
      <Warnings responses={responses} />
      {failed.length > 1 && (
        <div>{text.partialFailure(responsesOf(failed).length, failed.length)}</div>
      )}
      <Errors errors={failed.map(({ error }) => error)} />
    </Dialog>
  );
}
