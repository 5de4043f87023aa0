import { Component, type ReactNode } from "react";
import { texts } from "../text.ts";
import { Button } from "./button.tsx";
import { Empty } from "./notice.tsx";

const useText = texts({
  title: "This page has failed",
  why: "It may be older than the node, which was upgraded. If it fails again, please report this:",
  reload: "Load it anew",
}, {
  title: "页面出错",
  why: "页面可能比升级后的节点旧。如果再次出错，请报告以下信息：",
  reload: "重新加载",
});

function Failed({ error }: { readonly error: Error }) {
  const text = useText();
  return (
    <Empty
      icon="warning"
      title={text.title}
      actions={<Button kind="main" onClick={() => location.reload()}>{text.reload}</Button>}
    >
      {text.why}
      <pre className="code">{error.message}</pre>
    </Empty>
  );
}

/** Keeps the rest of the page where a part of it fails. */
export class Boundary extends Component<{ readonly children: ReactNode }, { error: Error | null }> {
  override state = { error: null };

  static getDerivedStateFromError(error: Error): { error: Error } {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    return error === null ? this.props.children : <Failed error={error} />;
  }
}
