import { z } from "zod";
import { assertEquals } from "../../lib/testing/assert.ts";
import { openApiDocument } from "./openapi.ts";

Deno.test("openApiDocument() allows new fields in responses, but not in strict requests", () => {
  const document = openApiDocument({
    title: "Test",
    description: "",
    server: "/",
    operations: [{
      method: "post",
      path: "/items",
      body: z.strictObject({}).meta({ id: "NewItem" }),
      response: z.object({}).meta({ id: "Item" }),
    }],
    errorResponse: () => ({ description: "", contentType: "text/plain", schema: z.string() }),
  });
  assertEquals(document.components, {
    schemas: {
      NewItem: { type: "object", properties: {}, additionalProperties: false },
      Item: { type: "object", properties: {} },
    },
  });
});
