import { Suspense } from "react";
import { lazyComponent } from "./lazy_component.ts";
import type { TooltipProps } from "./overlays.tsx";

const DelayedTooltip = lazyComponent(
  () => import("./overlays.tsx"),
  ({ DelayedTooltip }) => DelayedTooltip,
);

/** Shows `text` on hover or focus. */
export function Tooltip(props: TooltipProps) {
  return (
    <Suspense fallback={props.children}>
      <DelayedTooltip {...props} />
    </Suspense>
  );
}
