import { Suspense } from "react";
import { later } from "./later.ts";
import type { TipProps } from "./overlays.tsx";

const RestingTip = later(() => import("./overlays.tsx"), ({ RestingTip }) => RestingTip);

/** Says more about something to whoever rests on it. */
export function Tip(props: TipProps) {
  return (
    <Suspense fallback={props.children}>
      <RestingTip {...props} />
    </Suspense>
  );
}
