import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { type AlertsChange, encodeAlertsCommand } from "../src/agreed/alerts-command.ts";
import { AlertsFsm } from "../src/agreed/alerts-fsm.ts";
import type { Silence } from "../src/notify/silence.ts";

const silence: Silence = {
  id: "s1",
  startsAtMs: 0,
  endsAtMs: 1_000,
  createdBy: "ann",
  comment: "",
  matchers: [{ label: "host", type: "=", value: "a" }],
};
const commandOf = (change: AlertsChange, atMs = 0): { data: Uint8Array } => ({
  data: encodeAlertsCommand({ atMs, change }),
});

it("members that applied the same agree, also after a snapshot", async () => {
  const fsm = new AlertsFsm();
  const changes: AlertsChange[] = [
    { type: "putSilence", silence },
    { type: "putRules", name: "a", text: "groups: []" },
    { type: "endSilence", id: "s1" },
  ];
  expect(fsm.apply(changes.map((change) => commandOf(change, 500)))).toEqual([
    { ok: true },
    { ok: true },
    { ok: true },
  ]);
  expect([fsm.silences[0]?.endsAtMs, fsm.rules.get("a")]).toEqual([500, "groups: []"]);
  const copy = new AlertsFsm();
  await copy.restore(
    (async function* () {
      yield* fsm.snapshot().chunks();
    })(),
  );
  expect(copy.hash()).toBe(fsm.hash());
  await copy.restore((async function* () {})());
  expect([copy.silences, copy.hash()]).toEqual([[], new AlertsFsm().hash()]);
});

it("refuses what it does not know, and changes nothing", () => {
  const fsm = new AlertsFsm();
  const before = fsm.hash();
  expect(fsm.apply([commandOf({ type: "endSilence", id: "x" }), { data: Buffer.from("{}") }])).toEqual([
    { ok: false, reason: "there is no silence x" },
    { ok: false, reason: "expected a time" },
  ]);
  expect(fsm.hash()).toBe(before);
  expect(() =>
    encodeAlertsCommand({ atMs: 0, change: { type: "putSilence", silence: { ...silence, matchers: [] } } }),
  ).toThrow("expected 1 to 20 matchers");
  expect(() => fsm.apply([{ data: Buffer.from('{"version":2}') }])).toThrow("upgrade this broker");
});

it.each([
  ["commands-1.log", 30],
  ["commands-15.log", 3],
])("gives the outcomes and fingerprints of %s, which was written before", (name, count) => {
  const url = new URL(`fixtures/released/${name}`, import.meta.url);
  const fsm = new AlertsFsm();
  const lines = readFileSync(url, "utf8").trimEnd().split("\n");
  for (const line of lines) {
    const [hash, outcome, ...command] = line.split(" ");
    const [got] = fsm.apply([{ data: Buffer.from(command.join(" ")) }]);
    expect([fsm.hash(), got!.ok ? "ok" : "refused"]).toEqual([hash, outcome]);
  }
  expect(lines.length).toBeGreaterThan(count);
});
