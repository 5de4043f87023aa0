/** What a person is told in place: what is wrong and what helps, or why there is nothing to see. */
import type { ReactNode } from "react";
import type { Notice as ApiNotice } from "../../api/common.ts";
import { type RequestError, UNREACHABLE } from "../data/request.ts";
import { useNoticeText } from "../text/notices.ts";
import { texts } from "../text.ts";
import { Button } from "./button.tsx";
import { Icon, type IconName } from "./icon.tsx";

const useText = texts({
  unreachable: "The node does not answer. Is it running? This page goes on as soon as it does.",
  forbidden: "You may not see this.",
  again: "Try again",
}, {
  unreachable: "节点没有响应。它在运行吗？节点恢复后，本页会自动继续。",
  forbidden: "你无权查看此内容。",
  again: "重试",
});

interface NoticeProps {
  readonly kind?: "warn" | "bad";
  readonly children: ReactNode;
  readonly action?: ReactNode;
}

export function Notice({ kind = "warn", children, action }: NoticeProps) {
  return (
    <div className="notice" data-kind={kind} role={kind === "bad" ? "alert" : "status"}>
      <Icon name="warning" />
      <div>{children}</div>
      {action}
    </div>
  );
}

interface NodeNoticeProps {
  readonly notice: ApiNotice;
  /** What it is about, where that is not plain. */
  readonly subject?: string;
  readonly children?: ReactNode;
}

/** What the node tells, in the page's language where there are words for it. */
export function NodeNotice({ notice, subject, children }: NodeNoticeProps) {
  const { message, remedy } = useNoticeText(notice);
  return (
    <Notice>
      <div>
        {subject && <strong>{subject}</strong>}
        {message}
      </div>
      {remedy && <div className="muted">{remedy}</div>}
      {children}
    </Notice>
  );
}

interface ProblemProps {
  readonly error: RequestError;
  readonly onRetry?: () => void;
}

/** Why a request has failed. */
export function Problem({ error, onRetry }: ProblemProps) {
  const text = useText();
  const message = error.code === UNREACHABLE ? text.unreachable : error.message || text.forbidden;
  return (
    <Notice
      kind="bad"
      action={onRetry && <Button small onClick={onRetry}>{text.again}</Button>}
    >
      {message}
    </Notice>
  );
}

/** The same for a whole page. That the node does not answer is told above all pages (`away_bar.tsx`). */
export function PageProblem({ error, onRetry }: ProblemProps) {
  if (error.code === UNREACHABLE) return null;
  return (
    <div className="bar">
      <Problem error={error} onRetry={onRetry} />
    </div>
  );
}

interface EmptyProps {
  readonly icon?: IconName;
  readonly title: ReactNode;
  readonly children?: ReactNode;
  readonly actions?: ReactNode;
}

/** There is nothing here: why, and what to do next. */
export function Empty({ icon = "inbox", title, children, actions }: EmptyProps) {
  return (
    <div className="empty">
      <Icon name={icon} />
      <h2>{title}</h2>
      {children && <div className="muted">{children}</div>}
      {actions && <div className="page-actions">{actions}</div>}
    </div>
  );
}
