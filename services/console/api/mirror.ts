/** The schema of a topic's mirror state. */
import { z } from "zod";
import { MIRROR_STATES } from "../../../config/mirror/model.ts";

export const TopicMirror = z.object({
  state: z.enum(MIRROR_STATES).meta({
    description: "The topic is read-only in every state except `promoted`",
  }),
  reason: z.string().nullable().meta({ description: "Why the topic failed" }),
  unverified: z.string().nullable().meta({
    description:
      "Why the records may differ from the source's, until `takhin mirror verify` passes",
  }),
  skipped: z.string().nullable().meta({
    description: "The offsets that the source deleted before they were copied",
  }),
}).meta({ id: "TopicMirror" });
export type TopicMirror = z.infer<typeof TopicMirror>;
