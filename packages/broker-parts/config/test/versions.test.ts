import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { brokerSchema } from "../src/broker/schema.ts";
import {
  differenceOf,
  encodeVersionsCommand,
  homeOf,
  newestOf,
  settingsOfFile,
  shortestForm,
  shownValueOf,
  type VersionsCommand,
  VersionsFsm,
} from "../src/versions.ts";
import { configErrorOf, load } from "./broker-config.ts";

function commit(base: number, key: string, after: string, more = {}): VersionsCommand {
  const settings = homeOf(key) === "ring" ? {} : { [key]: after };
  const draft = { id: `${base}${key}${after}`, atMs: 1, author: "a", comment: "", settings };
  return {
    type: "commit",
    base,
    draft: { ...draft, changes: [{ key, before: "2", after }] },
    isRollback: false,
    ...more,
  };
}

function undo(type: "revert" | "lapse", version: number): VersionsCommand {
  return { type, version, atMs: 2, author: "broker:b", comment: "why" };
}

/** @returns "ok", or the reason of a refusal, for each command */
function run(fsm: VersionsFsm, ...commands: VersionsCommand[]): string[] {
  const outcomes = fsm.apply(commands.map((command) => ({ data: encodeVersionsCommand(command) })));
  return outcomes.map((outcome) => (outcome.ok ? "ok" : outcome.reason));
}

it("takes one of two changes against the same version, and a repeated one once", () => {
  const fsm = new VersionsFsm();
  const [first, second] = [commit(0, "limits.labelsMax", "8"), commit(0, "limits.labelsMax", "9")];
  expect(run(fsm, first, second, first)).toEqual(["ok", "version 1 came after version 0", "ok"]);
  expect(newestOf(fsm.state)).toMatchObject({ number: 1, settings: { "limits.labelsMax": "8" } });
});

it("undoes a version once however many brokers ask, and never undoes the undoing", () => {
  const fsm = new VersionsFsm();
  run(fsm, commit(0, "limits.labelsMax", "8"), commit(1, "limits.labelsMax", "9"));
  expect(run(fsm, undo("revert", 2), undo("revert", 2), undo("revert", 3))).toEqual([
    ...["ok", "version 2 is not the newest", "version 3 cannot be undone"],
  ]);
  expect(newestOf(fsm.state)).toMatchObject({
    number: 3,
    author: "broker:b",
    settings: { "limits.labelsMax": "8" },
    changes: [{ key: "limits.labelsMax", before: "9", after: "2" }],
  });
});

it("lets the first of a confirmation and a lapse decide, and only a rollback pass meanwhile", () => {
  const waiting = commit(0, "limits.labelsMax", "8", { confirmByMs: 5 });
  const confirm = { type: "confirm", version: 1 } as const;
  const next = commit(1, "limits.labelsMax", "9");
  expect(run(new VersionsFsm(), waiting, next, confirm, undo("lapse", 1), next)).toEqual([
    ...["ok", "version 1 waits for its confirmation", "ok", "version 1 waits for no confirmation", "ok"],
  ]);
  expect(run(new VersionsFsm(), waiting, undo("lapse", 1), confirm).at(-1)).toBe(
    "version 1 is not the newest",
  );
  const fsm = new VersionsFsm();
  run(fsm, waiting, commit(1, "limits.labelsMax", "2", { isRollback: true }));
  expect([newestOf(fsm.state).number, fsm.state.confirmByMs]).toEqual([2, undefined]);
});

it("keeps changes of the ring until the ring has those of the newest version", () => {
  const fsm = new VersionsFsm();
  run(fsm, commit(0, "cluster.copies", "3"), commit(1, "cluster.zone@b", "east"), {
    type: "ringChanged",
    version: 1,
  });
  expect(fsm.state.ringChanges).toEqual({ "cluster.copies": "3", "cluster.zone@b": "east" });
  run(fsm, { type: "ringChanged", version: 2 }, undo("revert", 2));
  expect(fsm.state.ringChanges).toEqual({ "cluster.zone@b": "2" });
});

it("keeps 100 versions, and is the same after a snapshot", async () => {
  const [fsm, other] = [new VersionsFsm(), new VersionsFsm()];
  for (let base = 0; base < 130; base++) run(fsm, commit(base, "limits.labelsMax", `${base + 1}`));
  expect([fsm.state.versions.length, fsm.state.versions[0]!.number]).toEqual([100, 31]);
  await other.restore(ReadableStream.from(fsm.snapshot().chunks()));
  for (const each of [fsm, other]) run(each, undo("revert", 130));
  expect([other.hash(), other.state]).toEqual([fsm.hash(), fsm.state]);
  await other.restore(ReadableStream.from([]));
  expect(other.hash()).toBe(new VersionsFsm().hash());
});

it("refuses commands that are malformed or too large, and stops at a newer format", () => {
  const fsm = new VersionsFsm();
  const refused = fsm.apply(
    ["{", "null", '{"command":{"type":"confirm"}}'].map((text) => ({ data: Buffer.from(text) })),
  );
  expect(refused.map(({ ok }) => ok)).toEqual([false, false, false]);
  expect(() => run(fsm, commit(0, "intake.ranges", "x".repeat(70_000)))).toThrow(
    "keep long lists in the brokers' files",
  );
  expect(() => fsm.apply([{ data: Buffer.from('{"format":2}') }])).toThrow("upgrade this broker");
});

it("gives the outcomes and fingerprints of commands that were written before", () => {
  const fsm = new VersionsFsm();
  const lines = readFileSync(new URL("fixtures/released/commands-1.log", import.meta.url), "utf8")
    .trimEnd()
    .split("\n");
  for (const line of lines) {
    const [hash, outcome, ...command] = line.split(" ");
    const [got] = fsm.apply([{ data: Buffer.from(command.join(" ")) }]);
    expect([fsm.hash(), got!.ok ? "ok" : "refused"]).toEqual([hash, outcome]);
  }
  expect(lines.length).toBeGreaterThan(10);
});

it("adds the changes of several versions up", () => {
  const changes = (...all: [string, string, string][]) => ({
    changes: all.map(([key, before, after]) => ({ key, before, after })),
  });
  const versions = [
    changes(["b", "1", "2"], ["c", "1", "2"]),
    changes(["b", "2", "3"], ["c", "2", "1"], ["a", "", "x"]),
  ];
  expect(differenceOf(versions)).toEqual(changes(["a", "", "x"], ["b", "1", "3"]).changes);
});

it("leaves secrets, paths and ports of a broker to that broker", () => {
  const own = brokerSchema.keys.filter(
    ({ path, key }) =>
      key.options.secret ||
      /^(a path|a list of .* (paths|folders))/.test(key.type.expected) ||
      /^listen\./.test(path),
  );
  expect(own.length).toBeGreaterThan(25);
  expect(own.map(({ path }) => path).filter((path) => homeOf(path) !== "node")).toEqual([]);
  const references = [...brokerSchema.entriesByPath].filter(([, { secretFile }]) => secretFile);
  expect(references.filter(([path]) => homeOf(path) !== "node")).toEqual([]);
});

it("reads each of the cluster's keys back from its shortest form, over flags", () => {
  const set = ["limits.labelsMax=7"];
  const keys = brokerSchema.keys.map(({ path }) => path).filter((key) => homeOf(key) === "cluster");
  const cluster = Object.fromEntries(
    keys.map((key) => [key, shownValueOf(load(), key)]).filter(([, text]) => text !== ""),
  );
  for (const [key, text] of Object.entries<string>(cluster))
    expect(shortestForm(brokerSchema, key, text)).toBe(text);
  const loaded = load({ set, cluster });
  expect([loaded.config, loaded.settings.get("limits.labelsMax")!.source]).toEqual([
    load().config,
    "cluster",
  ]);
  expect(shortestForm(brokerSchema, "store.retentionMs", "336h")).toBe("14d");
});

it("shows no secret, and no path of a webhook", () => {
  const secret = "0123456789abcdefSECRET";
  const loaded = load({
    set: [`alerts.webhook.url=https://hooks.example.org/${secret}`, `alerts.webhook.secret=${secret}`],
  });
  expect(["url", "secret"].map((name) => shownValueOf(loaded, `alerts.webhook.${name}`))).toEqual([
    ...["https://hooks.example.org/<redacted>", "<redacted>"],
  ]);
});

it("takes the wanted keys of a file, and names the others", () => {
  const read = (text: string) =>
    settingsOfFile(brokerSchema, { path: "f.yaml", text }, (key) => homeOf(key) === "cluster");
  expect(
    read(
      "store: { retentionMs: 2w }\nintake.ranges: [{ metric: a, max: 1, action: drop }]\naccess.adminToken: x",
    ),
  ).toEqual({
    settings: { "store.retentionMs": "14d", "intake.ranges": '[{"metric":"a","max":1,"action":"drop"}]' },
    otherKeys: ["access.adminToken"],
  });
  expect(configErrorOf(() => read("\nlimits.labelsMax: 0")).message).toContain("(f.yaml:2)");
});
