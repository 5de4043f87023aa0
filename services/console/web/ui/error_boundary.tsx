import { Component, type ReactNode } from "react";
import { texts } from "../text.ts";
import { Button } from "./button.tsx";
import { EmptyState } from "./notice.tsx";

const useText = texts({
  title: "Something went wrong",
  hint: "The broker may have been upgraded since this page loaded. If reloading does not help, " +
    "please report this error:",
  reload: "Reload",
}, {
  title: "页面出错",
  hint: "页面加载后 Broker 可能已升级。如果重新加载后仍然出错，请报告以下错误：",
  reload: "重新加载",
});

function ErrorFallback({ error }: { readonly error: Error }) {
  const text = useText();
  return (
    <EmptyState
      icon="warning"
      title={text.title}
      actions={<Button kind="primary" onClick={() => location.reload()}>{text.reload}</Button>}
    >
      {text.hint}
      <pre className="code">{error.message}</pre>
    </EmptyState>
  );
}

/** Keeps the rest of the console working if a page throws while rendering. */
export class ErrorBoundary
  extends Component<{ readonly children: ReactNode }, { error: Error | null }> {
  override state = { error: null };

  static getDerivedStateFromError(error: Error): { error: Error } {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    return error === null ? this.props.children : <ErrorFallback error={error} />;
  }
}
