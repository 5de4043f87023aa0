import { type ReactNode, Suspense } from "react";
import { texts } from "../text.ts";
import { lazyComponent } from "./lazy_component.ts";

const useText = texts({ close: "Close" }, { close: "关闭" });

export interface DialogProps {
  readonly title: ReactNode;
  readonly description?: ReactNode;
  readonly isWide?: boolean;
  readonly onClose: () => void;
  readonly children: ReactNode;
  readonly footer?: ReactNode;
  /** Called on submit, including Enter in a field. */
  readonly onSubmit?: () => void;
}

const OpenDialog = lazyComponent(() => import("./overlays.tsx"), ({ OpenDialog }) => OpenDialog);

/** The dialog is open while it is rendered. */
export function Dialog(props: DialogProps) {
  const { close } = useText();
  return (
    <Suspense>
      <OpenDialog {...props} close={close} />
    </Suspense>
  );
}
