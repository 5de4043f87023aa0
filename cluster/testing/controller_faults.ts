/** Injects known controller bugs, to verify that the tests detect them. */
import { type Patch, replace } from "../../lib/testing/patches.ts";
import type { ControllerContext } from "../controller/operation.ts";
import { TestController } from "./test_controller.ts";

/** Makes the controller treat every broker as active. */
export const ignoreFencing: Patch = () => {
  const { prototype } = TestController;
  const { get } = Object.getOwnPropertyDescriptor(prototype, "context")!;
  return replace(prototype, "context", {
    get(this: TestController): ControllerContext {
      const context: ControllerContext = get!.call(this);
      const brokers = [...context.image.brokers].map(([id, broker]) =>
        [id, { ...broker, fenced: false, inControlledShutdown: false }] as const
      );
      return { ...context, image: { ...context.image, brokers: new Map(brokers) } };
    },
  });
};
