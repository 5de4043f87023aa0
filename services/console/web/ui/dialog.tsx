import { type ReactNode, Suspense } from "react";
import { texts } from "../text.ts";
import { later } from "./later.ts";

const useText = texts({ close: "Close" }, { close: "关闭" });

export interface DialogProps {
  readonly title: ReactNode;
  readonly about?: ReactNode;
  readonly isWide?: boolean;
  readonly onClose: () => void;
  readonly children: ReactNode;
  readonly foot?: ReactNode;
  /** Called with Enter in a field. */
  readonly onSubmit?: () => void;
}

const OpenDialog = later(() => import("./overlays.tsx"), ({ OpenDialog }) => OpenDialog);

/** It is open as long as it is rendered. */
export function Dialog(props: DialogProps) {
  const { close } = useText();
  return (
    <Suspense>
      <OpenDialog {...props} close={close} />
    </Suspense>
  );
}
