/** Inline warnings, errors and empty states. */
import type { ReactNode } from "react";
import type { Notice } from "../../api/common.ts";
import { type RequestError, UNREACHABLE } from "../data/request.ts";
import { useNoticeText } from "../text/notices.ts";
import { texts } from "../text.ts";
import { Button } from "./button.tsx";
import { Icon, type IconName } from "./icon.tsx";

const useText = texts({
  unreachable:
    "Cannot reach the broker. Check that it is running; this page reconnects automatically.",
  forbidden: "You do not have permission to view this.",
  retry: "Retry",
}, {
  unreachable: "无法连接 Broker，请检查其是否在运行。页面会自动重连。",
  forbidden: "你无权查看此内容。",
  retry: "重试",
});

interface CalloutProps {
  readonly kind?: "warn" | "bad";
  readonly children: ReactNode;
  readonly action?: ReactNode;
}

export function Callout({ kind = "warn", children, action }: CalloutProps) {
  return (
    <div className="notice" data-kind={kind} role={kind === "bad" ? "alert" : "status"}>
      <Icon name="warning" />
      <div>{children}</div>
      {action}
    </div>
  );
}

interface ServerNoticeProps {
  readonly notice: Notice;
  /** A prefix that names what the notice is about. */
  readonly subject?: string;
  readonly children?: ReactNode;
}

/** A notice from the server, translated if a translation exists. */
export function ServerNotice({ notice, subject, children }: ServerNoticeProps) {
  const { message, remedy } = useNoticeText(notice);
  return (
    <Callout>
      <div>
        {subject && <strong>{subject}</strong>}
        {message}
      </div>
      {remedy && <div className="muted">{remedy}</div>}
      {children}
    </Callout>
  );
}

interface ErrorNoticeProps {
  readonly error: RequestError;
  readonly onRetry?: () => void;
}

/** Shows why a request failed. */
export function ErrorNotice({ error, onRetry }: ErrorNoticeProps) {
  const text = useText();
  const message = error.code === UNREACHABLE ? text.unreachable : error.message || text.forbidden;
  return (
    <Callout
      kind="bad"
      action={onRetry && <Button small onClick={onRetry}>{text.retry}</Button>}
    >
      {message}
    </Callout>
  );
}

/**
 * A page-level error. Shows nothing if the server is unreachable, because `ConnectionBanner`
 * reports that.
 */
export function PageError({ error, onRetry }: ErrorNoticeProps) {
  if (error.code === UNREACHABLE) return null;
  return (
    <div className="bar">
      <ErrorNotice error={error} onRetry={onRetry} />
    </div>
  );
}

interface EmptyStateProps {
  readonly icon?: IconName;
  readonly title: ReactNode;
  readonly children?: ReactNode;
  readonly actions?: ReactNode;
}

/** Explains why there is nothing to show, and what to do next. */
export function EmptyState({ icon = "inbox", title, children, actions }: EmptyStateProps) {
  return (
    <div className="empty">
      <Icon name={icon} />
      <h2>{title}</h2>
      {children && <div className="muted">{children}</div>}
      {actions && <div className="page-actions">{actions}</div>}
    </div>
  );
}
