import { describe, expect, it } from "vitest";
import { type HostFileReading, hostFileProblemText, readHostFile } from "../src/host-file-text.ts";

const read = (text: string): HostFileReading => readHostFile(Buffer.from(text));
const problemsIn = (text: string): string[] => read(text).problems.map(hostFileProblemText);
const namesIn = (text: string): unknown[] => read(text).hosts.map(({ hostId, address }) => hostId ?? address);

describe("the text of a file of hosts", () => {
  it.each([
    ["YAML", "- targets: [a:1]\n  labels: { rack: 012, id: 72044e0, up: yes, on: true, day: 2026-12-24 }"],
    [
      "JSON",
      '[{"targets": ["a:1"], "labels": {"rack": "012", "id": "72044e0", "up": "yes", "on": true, "day": "2026-12-24"}}]',
    ],
  ])("has numbers, booleans and dates as they are written: %s", (_, text) => {
    const [host] = read(`\ufeff${text}`).hosts;
    expect(Object.fromEntries(host!.labels)).toEqual({
      rack: "012",
      id: "72044e0",
      up: "yes",
      on: "true",
      day: "2026-12-24",
    });
  });

  it("has ids of digits, and labels in common by an anchor", () => {
    const { hosts } = read(
      "- hostId: 007\n  labels: &l { job: db }\n- address: 10.0.0.7:80\n  labels: { <<: *l, a: 1 }",
    );
    expect(hosts.map(({ hostId, labels }) => [hostId, ...labels])).toEqual([
      ["007", ["job", "db"]],
      [undefined, ["job", "db"], ["a", "1"]],
    ]);
  });

  it("may leave fields empty", () => {
    const text =
      "- hostId: a\n  address:\n  labels: { zone: , rack: ~, row: '' }\n- targets: [b:1]\n  labels: null";
    expect(read(text)).toMatchObject({ problemCount: 0 });
    expect([...read(text).hosts[0]!.labels]).toEqual([["row", ""]]);
  });

  const list = [
    "- targets:",
    "    - web-1:9100",
    "    - web-2",
    "- hostId: db 1",
    "- hostId: db-2",
    "  address: db-2:1",
    "  hostId: db-3",
    "- hostId: db-4",
  ].join("\n");

  it("skips only invalid parts, and names their lines", () => {
    expect(namesIn(list)).toEqual(["web-1:9100", "db-4"]);
    expect(problemsIn(list)).toEqual([
      'line 3: expected host:port, got "web-2"',
      'line 4: expected 1 to 128 of A-Z a-z 0-9 . _ -, the first a letter or digit, got "db 1"',
      "line 5: expected each name once, got the same name twice",
    ]);
  });

  it("has line numbers for JSON, and entry numbers for long JSON", () => {
    const json = JSON.stringify([{ hostId: "a" }, { targets: ["b"] }, { hostId: 5 }], null, 1);
    expect(namesIn(json)).toEqual(["a", "5"]);
    expect(problemsIn(json)).toEqual(['line 7: expected host:port, got "b"']);
    const long = json + " ".repeat(1_048_576);
    expect(namesIn(long)).toEqual(["a", "5"]);
    expect(problemsIn(long)).toEqual(['entry 2: expected host:port, got "b"']);
  });

  it.each([
    ["no YAML", "- hostId: a\n- hostId: b: c", 'line 2: expected YAML, got "'],
    ["no list", "hostId: a\nhostId: b", "expected a list of hosts, got a mapping"],
    ["empty", "", "expected a list of hosts, got nothing"],
    ["long JSON with a slip", `[${" ".repeat(1_048_576)}`, "JSON"],
    ["long YAML", `- ${" ".repeat(1_048_576)}`, "expected at most 1048576 bytes of YAML"],
  ])("that is %s is refused as a whole", (_, text, message) => {
    expect(namesIn(text)).toEqual([]);
    expect(problemsIn(text)).toEqual([expect.stringContaining(message)]);
  });
});
