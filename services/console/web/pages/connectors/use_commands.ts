/** The changes of a connector that need no preview, because they lose no data. */
import { useState } from "react";
import type { TargetState } from "../../../api/connectors.ts";
import { type Change, sendAll } from "../../data/change.ts";
import { path, type RequestError } from "../../data/request.ts";
import { refresh } from "../../data/resource.ts";
import { texts } from "../../text.ts";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  RUNNING: (name: string) => `Resuming ${name}.`,
  PAUSED: (name: string) => `Pausing ${name}.`,
  STOPPED: (name: string) => `Stopping ${name}.`,
  restart: (name: string) => `Restarting the tasks of ${name}.`,
  restartTasks: (ids: readonly number[]) =>
    `Restarting task${ids.length === 1 ? "" : "s"} ${ids.join(", ")}.`,
}, {
  RUNNING: (name: string) => `正在恢复 ${name}。`,
  PAUSED: (name: string) => `正在暂停 ${name}。`,
  STOPPED: (name: string) => `正在停止 ${name}。`,
  restart: (name: string) => `正在重启 ${name} 的任务。`,
  restartTasks: (ids: readonly number[]) => `正在重启任务 ${ids.join(", ")}。`,
});

export interface Commands {
  readonly isBusy: boolean;
  /** Why the latest command failed. */
  readonly error: RequestError | null;
  readonly setState: (state: TargetState) => void;
  readonly restart: () => void;
  readonly restartTasks: (ids: readonly number[]) => void;
}

export function useCommands(name: string): Commands {
  const text = useText();
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<RequestError | null>(null);
  const resource = path("connectors", name);
  const send = async (changes: readonly Change[], confirmation: string) => {
    if (isBusy) return;
    setBusy(true);
    let failure: RequestError | null = null;
    for (const change of changes) failure ??= (await sendAll([change], { dryRun: false }))[0].error;
    setError(failure);
    if (failure === null) showToast(confirmation);
    await refresh(resource);
    setBusy(false);
  };
  const restartOf = (task?: number): Change => (
    { method: "POST", path: `${resource}/restart`, body: { task } }
  );
  return {
    isBusy,
    error,
    setState: (state) =>
      void send([{ method: "PUT", path: `${resource}/state`, body: { state } }], text[state](name)),
    restart: () => void send([restartOf()], text.restart(name)),
    restartTasks: (ids) => void send(ids.map(restartOf), text.restartTasks(ids)),
  };
}
