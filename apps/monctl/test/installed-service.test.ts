import { chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { prepareServiceFiles, serviceSettings } from "@mon/runtime/service-files";
import { beforeEach, describe, expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { readFiles } from "../src/sealed-files.ts";
import { runToEnd } from "./support/run.ts";

let root: string;
const at = (name = ""): string => join(root, "etc/mon", name);
const settings = (): string => readFileSync(at("broker.yaml"), "utf8");
const init = async (): Promise<number | null> => (await runToEnd(["tls", "init", "--out", at()])).code;

beforeEach(async () => {
  const temp = await TempDirectory.create();
  root = temp.path;
  mkdirSync(at(), { recursive: true, mode: 0o700 });
  return () => temp[Symbol.asyncDispose]();
});

it("tls init completes the settings of a new service, unless they conflict", async () => {
  writeFileSync(at("broker.yaml"), `${serviceSettings.broker.initial}listen.address: ::1\n`);
  expect(await init()).toBe(6);
  writeFileSync(at("broker.yaml"), `${serviceSettings.broker.initial}store.retentionMs: 30d\n`);
  expect(await init()).toBe(0);
  expect(settings()).toMatch(/dataDir: "\/var\/lib\/mon"\n.*caKeyFile.*\nstore.retentionMs: 30d\n$/s);
});

describe.runIf(process.getuid?.() === 0)("the broker's service", () => {
  const prepare = (): string[] => prepareServiceFiles("broker", { uid: 901, gid: 902 }, root);
  const accessTo = (name: string): string => {
    const { uid, gid, mode } = statSync(at(name));
    return `${uid}:${gid} ${(mode & 0o777).toString(8)}`;
  };

  beforeEach(async () => {
    await init();
    writeFileSync(at("broker.yaml"), `${settings().replaceAll(root, "")}# /etc/mon/admin.key\n`);
  });

  it("can read only the secrets that its settings name, also after a renewal", async () => {
    prepare();
    await runToEnd(["tls", "issue", "broker", "one", "--ca-dir", at(), "--out", at(), "--force"]);
    for (const name of ["broker.yaml", "broker.key", "ca.key", "admin.token"])
      expect(accessTo(name)).toBe("0:902 640");
    expect(["", "admin.key"].map(accessTo)).toEqual(["0:0 755", "0:0 600"]);
    expect(prepare()).toEqual([]);
  });

  it("gets a writable peers file, which a backup saves together with the keys", async () => {
    writeFileSync(at("peers.json"), "{}");
    prepare();
    expect(accessTo("peers/peers.json")).toMatch(/^901:/);
    const saved = new Map((await readFiles(at())).map(({ name, isSecret }) => [name, isSecret]));
    expect([saved.has("peers.json"), saved.get("ca.key")]).toEqual([true, true]);
  });

  it("shares a file with the agent's service, and with no other user", () => {
    mkdirSync(join(root, "etc/systemd/system"), { recursive: true });
    writeFileSync(join(root, "etc/systemd/system/mon-broker.service"), "");
    writeFileSync(join(root, "etc/passwd"), "mon-broker:x:901:902::/:/bin/false\n");
    writeFileSync(at("prometheus.yml"), "", { mode: 0o600 });
    writeFileSync(at("broker.yaml"), `${settings()}alerts.prometheusConfig: /etc/mon/prometheus.yml\n`);
    writeFileSync(at("agent.env"), 'MON_AGENT_PROMETHEUS_CONFIG="/etc/mon/prometheus.yml"\n');
    prepare();
    prepareServiceFiles("agent", { uid: 903, gid: 904 }, root);
    expect(["prometheus.yml", "ca.key"].map(accessTo)).toEqual(["901:904 440", "0:902 640"]);
    expect(prepare()).toEqual([]);
  });

  it("is never separated from existing data", () => {
    mkdirSync(at("data"));
    expect(prepare().join()).toContain("mv -T /etc/mon/data /var/lib/mon");
    expect(settings()).toContain('dataDir: "/etc/mon/data"');
  });

  it("keeps a folder that an operator has set up for it", () => {
    chownSync(at(), 901, 902);
    const before = settings();
    prepare();
    expect([accessTo(""), settings()]).toEqual(["901:902 700", before]);
  });
});
