import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { InputError } from "../command.ts";
import { formatOffset, parseOffsets } from "./offset_file.ts";

Deno.test("offset file: parses the export of Kafka's tool", () => {
  const text = '"audit-with-a-very-long-name-of-topic",0,4\norders,10,9007199254740991\n\n';
  assertEquals(parseOffsets(text, "g"), [
    { topic: "audit-with-a-very-long-name-of-topic", partition: 0, offset: 4 },
    { topic: "orders", partition: 10, offset: 9007199254740991 },
  ]);
  assertEquals(parseOffsets("a,0,1\r\nb,0,2", "g").map(({ topic }) => topic), ["a", "b"]);
  assertEquals(parseOffsets("", "g"), []);
});

Deno.test("offset file: reads only the requested group", () => {
  const text = 'other,t,0,1\n"g, ""the"" group",t,0,2\n"g, ""the"" group",t,1,3\nother,t,1,4\n';
  assertEquals(parseOffsets(text, 'g, "the" group'), [
    { topic: "t", partition: 0, offset: 2 },
    { topic: "t", partition: 1, offset: 3 },
  ]);
  assertEquals(parseOffsets(text, "g"), []);
});

Deno.test("offset file: reports an invalid line with its number", () => {
  const invalid = [
    "t,0",
    "t,0,1,2,3",
    "t,zero,1",
    "t,0,-1",
    "t,0,1e3",
    "t,0,99999999999999999999",
    ",0,1",
    '"t,0,1',
    '"t"x,0,1',
    "topic 0 1 234",
    "Total",
  ];
  for (const line of invalid) {
    const { message } = assertThrows(() => parseOffsets(`a,0,1\n\n${line}`, "g"), InputError);
    assert(
      message.startsWith(`line 3: "${line}" is not of the form topic,partition,offset`),
      message,
    );
  }
  const twice = assertThrows(() => parseOffsets("t,0,1\nt,1,1\nt,0,2", "g"), InputError);
  assertEquals(twice.message, "line 3: duplicate entry for partition 0 of t");
});

Deno.test("offset file: parses files saved by spreadsheets", () => {
  const expected = [
    { topic: "orders", partition: 0, offset: 12 },
    { topic: "orders", partition: 1, offset: 7 },
  ];
  const files = [
    "topic;partition;offset\r\norders;0;12\r\norders;1;7\r\n",
    "Topic\tPartition\tOffset\norders\t0\t12\norders\t1\t7\n",
    "sep=;\norders;0;12\norders;1;7",
    '"orders", "0", "12"\n"orders", "1", "7"\n',
    " orders , 0 , 12 \n   \norders, 1, 7\n,,\n",
    "orders,0,12,\rorders,1,7,,\r",
    "offset,partition,topic\n12,0,orders\n7,1,orders\n",
    "GROUP;TOPIC;PARTITION;CURRENT-OFFSET;LOG-END-OFFSET;LAG\n" +
    "g;orders;0;12;20;8\nother;orders;0;1;20;19\ng;orders;1;7;7;0",
  ];
  for (const file of files) assertEquals(parseOffsets(file, "g"), expected, file);
});

Deno.test("offset file: rejects numbers that a spreadsheet has rounded", () => {
  const { message } = assertThrows(() => parseOffsets("t;0;1.23457E+11", "g"), InputError);
  assert(message.includes("a spreadsheet has rounded its numbers"), message);
});

Deno.test("offset file: formats lines like Kafka's tool", () => {
  const line = (topic: string) => formatOffset({ topic, partition: 3, offset: 12 });
  assertEquals(line("orders"), "orders,3,12");
  assertEquals(line("x".repeat(24)), `${"x".repeat(24)},3,12`);
  assertEquals(line("x".repeat(25)), `"${"x".repeat(25)}",3,12`);
});

Deno.test("offset file: prefers the new offset, and rejects ambiguous columns", () => {
  const expected = [{ topic: "t", partition: 0, offset: 2 }];
  for (const name of ["new-offset", "NEW_OFFSET", "New offset", "newOffset"]) {
    assertEquals(parseOffsets(`topic,partition,current-offset,${name}\nt,0,1,2`, "g"), expected);
    assertEquals(parseOffsets(`topic,partition,${name},offset\nt,0,2,1`, "g"), expected);
  }
  for (const name of ["offset", "current-offset", "topic", "partition"]) {
    assertThrows(
      () => parseOffsets(`topic,partition,offset,${name}\nt,0,1,2`, "g"),
      InputError,
      "ambiguous",
    );
  }
});

Deno.test("offset file: parses rpk's space-separated format", () => {
  assertEquals(parseOffsets("a 0 1\r\n b.c  1  2 \n", "g"), parseOffsets("a,0,1\nb.c,1,2", "g"));
});
