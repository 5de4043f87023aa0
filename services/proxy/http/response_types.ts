/** Zod types for responses and query parameters. They only describe the OpenAPI document. */
import { z } from "zod";

/** Unlike `z.int()`, this documents no range. */
export const INTEGER = z.number().meta({ type: "integer" });
