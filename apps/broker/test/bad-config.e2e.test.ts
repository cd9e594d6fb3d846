import { once } from "node:events";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import { brokerSchema, describeSchema, type KeyDescription, loadConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runBroker } from "../../../tools/harness/broker-process.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

const seed = Number(process.env.SEED ?? 78);
const isFull = process.env.MON_TEST === "full";
const casesPerMistake = 40;

/** A file with one mistake. */
interface BadConfig {
  readonly text: string;
  /** A string that the error line must contain. */
  readonly said: string;
}

const keys = describeSchema(brokerSchema);
const keyOf = (...types: string[]): fc.Arbitrary<KeyDescription> =>
  fc.constantFrom(...keys.filter(({ type }) => types.includes(type)));
const keyWithDefault = fc.constantFrom(
  ...keys.filter((key) => key.default.startsWith("`") && key.type !== "text"),
);
const defaultOf = (key: KeyDescription): string => key.default.slice(1, -1);

/** The ways to write one key: nested, dotted, and in braces. */
const spellings: readonly ((path: string, value: string) => string)[] = [
  (path, value) =>
    `${path
      .split(".")
      .map((name, depth) => `${"  ".repeat(depth)}${name}:`)
      .join("\n")} ${value}\n`,
  (path, value) => `${path}: ${value}\n`,
  (path, value) => `${path.split(".").reduceRight((inner, name) => `{ ${name}: ${inner} }`, value)}\n`,
];
const spelling = fc.constantFrom(...spellings);

function badValue(key: fc.Arbitrary<KeyDescription>, ...values: string[]): fc.Arbitrary<BadConfig> {
  return fc
    .tuple(key, fc.constantFrom(...values), spelling)
    .map(([{ path }, value, spelt]) => ({ text: spelt(path, value), said: `${path}: expected ` }));
}

const mistakes: Readonly<Record<string, fc.Arbitrary<BadConfig>>> = {
  "a number out of range": badValue(keyOf("integer", "duration", "size"), "-1", "1e15", "0.5", '"1,000"'),
  "an unknown unit": badValue(keyOf("duration", "size"), "7 days", "128M", "30m1h", "10%", "1h30"),
  "an unknown word": badValue(keyOf("boolean", "word"), "yes", "on", "1", "default"),
  "a value of another kind": badValue(fc.constantFrom(...keys), "{ a: 1 }", "null", '""'),
  "a misspelt key": fc.tuple(keyWithDefault, fc.nat(2), spelling).map(([key, fromEnd, spelt]) => {
    const at = key.path.length - 1 - fromEnd;
    const misspelt = key.path.slice(0, at + 1) + key.path.slice(at);
    return { text: spelt(misspelt, defaultOf(key)), said: `did you mean ${key.path}?` };
  }),
  "a key twice": keyWithDefault.map((key) => ({
    text: spellings
      .slice(0, 2)
      .map((spelt) => spelt(key.path, defaultOf(key)))
      .join(""),
    said: `${key.path}: expected `,
  })),
  "broken YAML": fc
    .tuple(keyWithDefault, fc.constantFrom('"open', "[1, 2", "a: b", "1\n\tnext: 2", "@home"))
    .map(([{ path }, value]) => ({ text: `${path}: ${value}\n`, said: "expected one document of YAML" })),
  "keys that do not fit together": fc
    .tuple(
      fc.constantFrom<[string, string]>(
        ["tls.certFile", "cert.pem"],
        ["cluster.tls.caFile", "ca.pem"],
        ["cluster.votersMax", "4"],
        ["cluster.shardBucketMs", "1h30m"],
        ["store.kind", "redis"],
        ["store.redis.masterName", "main"],
        ["store.backup.everyMs", "5s"],
        ["limits.messageBytesMax", "32MB"],
        ["intake.bytesInFlightMax", "1MB"],
        ["access.adminTokenFile", "no-such-file"],
        ["alerts.email.username", "mon"],
        ["scaling.provider", "webhook"],
        ["tls.clientCaFile", "ca.pem"],
      ),
      spelling,
    )
    .map(([[path, value], spelt]) => ({ text: spelt(path, value), said: `${path}: ` })),
};

const cases = Object.entries(mistakes).flatMap(([mistake, config]) => {
  const distinct = new Map(fc.sample(config, { seed, numRuns: 1_000 }).map((one) => [one.text, one]));
  return [...distinct.values()].slice(0, casesPerMistake).map((one, index) => ({ mistake, index, ...one }));
});

let temp: TempDirectory;
/** Occupies the port, so that a broker that accepts a bad file exits with 69 instead of 78. */
let occupant: Server;
beforeAll(async () => {
  temp = await TempDirectory.create();
  occupant = createServer().listen(0, "127.0.0.1");
  await once(occupant, "listening");
});
afterAll(async () => {
  occupant.close();
  await temp[Symbol.asyncDispose]();
});

/** Returns the loader's error message for a file, or undefined if the file is valid. */
function refusalOf(text: string): string | undefined {
  const readSecret = (): never => {
    throw new Error("no such file");
  };
  try {
    loadConfig(brokerSchema, { file: { path: "mon.yaml", text }, defaults: { nodeId: "a" }, readSecret });
    return undefined;
  } catch (error) {
    if (error instanceof ConfigError) return error.message;
    throw error;
  }
}

it(`says one line with key and place for each of 300 bad files (SEED=${seed})`, () => {
  expect(cases.length).toBeGreaterThanOrEqual(300);
  for (const { text, said } of cases) {
    const refusal = refusalOf(text);
    expect(refusal, text).toMatch(/^\P{Cc}{1,300} \(mon\.yaml:\d\)$/u);
    expect(refusal, text).toContain(said);
  }
});

it.each(
  cases.filter(({ index }, position) =>
    isFull ? index < seededCount(1, 5) : position % (2 * casesPerMistake) === 0,
  ),
)(
  "ends with 78 before it opens a port or makes a directory, for $mistake: $text",
  { timeout: 120_000 },
  async ({ text, said }) => {
    const [file, dataDir] = [join(temp.path, "mon.yaml"), join(temp.path, "data")];
    await writeFile(file, text);
    const { port } = occupant.address() as AddressInfo;
    const ports = ["--grpc-port", String(port), "--http-port", "0"];
    const { code, stdout, stderr } = await runBroker(["--config", file, "--data-dir", dataDir, ...ports]);
    expect({ code, stdout, hasData: existsSync(dataDir) }).toEqual({ code: 78, stdout: "", hasData: false });
    expect(stderr).toMatch(/^mon-broker: \P{Cc}+mon\.yaml:\d\)\n$/u);
    expect(stderr).toContain(said);
  },
);
