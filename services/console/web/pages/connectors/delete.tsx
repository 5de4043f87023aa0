/** The dialog that deletes a connector. */
import type { ConnectorChanged, ConnectorDetails } from "../../../api/connectors.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { refresh } from "../../data/resource.ts";
import { navigate } from "../../router.ts";
import { texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  title: (name: string) => `Delete connector ${name}?`,
  delete: "Delete",
  preview: "Stops the tasks and deletes the config. The topics and their records remain.",
  source: "The offsets remain, so a new connector with this name continues from them.",
  sink: (group: string) =>
    `The offsets remain in consumer group ${group} until they expire, so a new connector with ` +
    "this name continues from them.",
  reset: "To remove them, first stop the connector and reset its offsets.",
  done: (name: string) => `Connector ${name} deleted.`,
}, {
  title: (name: string) => `删除连接器 ${name}？`,
  delete: "删除",
  preview: "将停止任务并删除配置。主题及其中的消息会保留。",
  source: "位移会保留，同名的新连接器将从这些位移继续。",
  sink: (group: string) =>
    `位移会保留在消费组 ${group} 中直到过期，同名的新连接器将从这些位移继续。`,
  reset: "如需清除，请先停止连接器并重置位移。",
  done: (name: string) => `连接器 ${name} 已删除。`,
});

interface DeleteConnectorProps {
  readonly connector: ConnectorDetails;
  readonly onClose: () => void;
}

export function DeleteConnector({ connector: { name, groupId }, onClose }: DeleteConnectorProps) {
  const text = useText();
  const changes: Change[] = [{ method: "DELETE", path: path("connectors", name) }];
  const plan = usePlan<ConnectorChanged>(changes);
  return (
    <ChangeDialog
      title={text.title(name)}
      changes={changes}
      plan={plan}
      action={text.delete}
      isDangerous
      onClose={onClose}
      onDone={() => {
        showToast(text.done(name));
        navigate("#/connectors");
        void refresh("connectors");
      }}
    >
      {() => (
        <div className="stack-small connector-text">
          <p>{text.preview}</p>
          <p>{groupId === null ? text.source : text.sink(groupId)} {text.reset}</p>
        </div>
      )}
    </ChangeDialog>
  );
}
