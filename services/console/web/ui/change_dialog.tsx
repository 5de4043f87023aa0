/** A dialog for changes: a form, what they are going to do, and the button that does it. */
import { type ReactNode, useState } from "react";
import { type Change, type Outcome, type Plan, sendAll } from "../data/change.ts";
import { RequestError } from "../data/request.ts";
import { texts } from "../text.ts";
import { Button } from "./button.tsx";
import { Dialog } from "./dialog.tsx";
import { NodeNotice, Problem } from "./notice.tsx";
import type { Notice } from "../../api/common.ts";

const useText = texts({
  cancel: "Cancel",
  plan: "What this does",
  partly: (done: number, all: number) => `${done} of ${all} are done; the others failed:`,
}, {
  cancel: "取消",
  plan: "将要执行的操作",
  partly: (done: number, all: number) => `已完成 ${done}/${all}，其余失败：`,
});

interface Planned {
  readonly warnings: readonly Notice[];
}

interface ChangeDialogProps<T extends Planned> {
  readonly title: ReactNode;
  readonly about?: ReactNode;
  readonly isWide?: boolean;
  /** What is sent; null while the form is not complete. */
  readonly changes: readonly Change[] | null;
  readonly plan: Plan<T>;
  /** What the button says. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** False where the plan changes nothing. */
  readonly canApply?: (answers: readonly T[]) => boolean;
  readonly form?: ReactNode;
  /** Shows what the changes do. */
  readonly children: (answers: readonly T[]) => ReactNode;
  readonly onDone: (answers: readonly T[]) => void;
  readonly onClose: () => void;
}

function answersOf<T>(outcomes: readonly Outcome<T>[]): T[] {
  return outcomes.flatMap(({ answer }) => answer === null ? [] : [answer]);
}

/** The same error is told once, however many changes have it. */
function Errors({ errors }: { readonly errors: readonly (RequestError | null)[] }) {
  const distinct = new Map(
    errors.flatMap((error) => error === null ? [] : [[error.message, error]]),
  );
  return [...distinct.values()].map((error) => <Problem key={error.message} error={error} />);
}

export function ChangeDialog<T extends Planned>(props: ChangeDialogProps<T>) {
  const { title, about, isWide, changes, plan, action, isDangerous, canApply, form } = props;
  const { children, onDone, onClose } = props;
  const text = useText();
  const [isSending, setSending] = useState(false);
  const [failed, setFailed] = useState<readonly Outcome<T>[]>([]);
  const answers = answersOf(plan.outcomes ?? []);
  const isReady = changes !== null && plan.isCurrent && answers.length > 0 && !isSending &&
    answers.length === plan.outcomes?.length && (canApply?.(answers) ?? true);

  const apply = async () => {
    if (!isReady) return;
    setSending(true);
    try {
      const outcomes = await sendAll<T>(changes, { dryRun: false });
      if (outcomes.every(({ error }) => error === null)) onDone(answersOf(outcomes));
      else setFailed(outcomes);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setFailed([{ answer: null, error }]);
    } finally {
      setSending(false);
    }
  };
  const warnings = answers.flatMap((answer) => answer.warnings);
  return (
    <Dialog
      title={title}
      about={about}
      isWide={isWide}
      onClose={onClose}
      onSubmit={() => void apply()}
      foot={
        <>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind={isDangerous ? "danger" : "main"} disabled={!isReady}>
            {action}
          </Button>
        </>
      }
    >
      {form}
      <section className="plan" aria-label={text.plan} aria-live="polite">
        <h3>{text.plan}</h3>
        {answers.length > 0 && children(answers)}
        <Errors errors={[plan.error, ...(plan.outcomes ?? []).map(({ error }) => error)]} />
      </section>
      {warnings.map((warning, i) => <NodeNotice key={i} notice={warning} />)}
      {failed.length > 1 && <div>{text.partly(answersOf(failed).length, failed.length)}</div>}
      <Errors errors={failed.map(({ error }) => error)} />
    </Dialog>
  );
}
