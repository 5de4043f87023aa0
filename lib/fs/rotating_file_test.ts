import { assertEquals } from "../testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../testing/memory_files.ts";
import { RotatingFile } from "./rotating_file.ts";

function logFile(files = new MemoryFiles(), filesMax = 3) {
  const failures: string[] = [];
  const onFailure = ({ message }: Error) => void failures.push(message);
  const file = new RotatingFile({ files, path: "/log/t.log", bytesMax: 10, filesMax, onFailure });
  const read = () =>
    files.list("/log").map(({ name }) => [
      name,
      new TextDecoder().decode(files.readFile(`/log/${name}`)),
    ]).sort();
  return { file, files, read, failures };
}

Deno.test("RotatingFile: a full file is rotated and the oldest is deleted", () => {
  const { file, read } = logFile();
  for (const line of ["1234\n", "5678\n", "abcd\n", "a line that is too long\n", "x\n", "y\n"]) {
    file.write(line);
  }
  assertEquals(read(), [
    ["t.log", "x\ny\n"],
    ["t.log.1", "a line that is too long\n"],
    ["t.log.2", "abcd\n"],
  ]);
});

Deno.test("RotatingFile: with filesMax 1, only the current file is retained", () => {
  const { file, read } = logFile(undefined, 1);
  for (const line of ["12345678\n", "abcdefgh\n"]) file.write(line);
  assertEquals(read(), [["t.log", "abcdefgh\n"]]);
});

Deno.test("RotatingFile: appends to an existing file after a restart", () => {
  const { file, files, read } = logFile();
  file.write("1234\n");
  logFile(files).file.write("5678\n");
  assertEquals(read(), [["t.log", "1234\n5678\n"]]);
});

Deno.test("RotatingFile: a disk failure is reported once, and writes resume afterward", () => {
  const { file, files, read, failures } = logFile();
  file.write("1\n");
  files.failure = (operation, path) =>
    operation === "write" ? new FileSystemError("ENOSPC", path) : null;
  file.write("2\n");
  file.write("3\n");
  assertEquals(failures.length, 1);
  files.failure = () => null;
  file.write("4\n");
  assertEquals(read(), [["t.log", "1\n4\n"]]);
});

Deno.test("RotatingFile: running out of file descriptors is reported, not thrown", () => {
  const { file, files, failures } = logFile();
  files.failure = (operation, path) =>
    operation === "open" ? new FileSystemError("EMFILE", path) : null;
  assertEquals([file.write("1\n"), failures.length], [false, 1]);
});
