import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { brokerSchema } from "../src/broker/schema.ts";
import { describeSchema } from "../src/describe.ts";
import { exampleConfig } from "../src/example.ts";
import { listFlags } from "../src/flag-layer.ts";
import { key } from "../src/key.ts";
import { loadConfig } from "../src/load.ts";
import { printConfig } from "../src/print.ts";
import { defineSchema } from "../src/schema.ts";
import { list, text } from "../src/value-type.ts";
import { load, loadYaml } from "./broker-config.ts";

const word = fc
  .stringMatching(/^[A-Za-z0-9_:*?][A-Za-z0-9_:*?]{0,20}$/)
  .filter((text) => /^[a-zA-Z_:*?]/.test(text));
const printable = fc
  .string({ minLength: 1, maxLength: 40, unit: "grapheme" })
  .filter((text) => !/\p{Cc}/u.test(text));
const tricky = fc.constantFrom(
  "yes",
  "null",
  "~",
  "1",
  "1e3",
  "# a",
  "a # b",
  "a: b",
  "'",
  '"',
  "- a",
  "{}",
  "0x1",
  " a ",
  "a\u00a0",
);
const number = fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => (value === 0 ? 0 : value));
const rule = fc.record({ metric: word, max: number, action: fc.constantFrom("drop", "mark") });

describe("printing", () => {
  test("says where each value came from", () => {
    const loaded = load({
      flags: { insecure: true },
      env: { MON_STORE_RETENTION_MS: "1d" },
      file: { path: "mon.yaml", text: "intake:\n  ranges:\n    - { metric: a*, min: 0, action: drop }" },
    });
    const printed = printConfig(loaded, { origins: true });
    expect(printed).toContain("\ninsecure: true # --insecure\n");
    expect(printed).toContain("\n  retentionMs: 1d # MON_STORE_RETENTION_MS\n");
    expect(printed).toContain("\n  ranges: # mon.yaml:2\n    - { metric: a*, min: 0, action: drop }\n");
    expect(printed).toContain("\n  grpcPort: 7400 # default\n");
    expect(printed).toContain("\n# tls: not set\n");
    expect(printConfig(loaded)).not.toContain("# mon.yaml");
  });

  test.each(["128MB", "1GB", "128MiB", "1500B"])("writes the size %s as it was given", (size) => {
    expect(printConfig(loadYaml(`query.cacheBytesMax: ${size}`))).toContain(`  cacheBytesMax: ${size}\n`);
  });

  test("loads back to the same configuration", () => {
    fc.assert(
      fc.property(
        fc.oneof(printable, tricky),
        fc.boolean(),
        fc.integer({ min: 3_600_000, max: 3_650 * 86_400_000 }),
        fc.integer({ min: 0, max: 2 ** 40 }).filter((bytes) => bytes === 0 || bytes >= 2 ** 22),
        fc.array(rule, { maxLength: 4 }),
        (dataDir, origins, retentionMs, bytesInFlightMax, ranges) => {
          const json = JSON.stringify({
            dataDir,
            store: { retentionMs },
            intake: { bytesInFlightMax, ranges },
          });
          const loaded = loadYaml(json);
          expect(loaded.config).toMatchObject({
            dataDir,
            store: { retentionMs },
            intake: { bytesInFlightMax, ranges },
          });
          expect(loadYaml(printConfig(loaded, { origins })).config).toEqual(loaded.config);
        },
      ),
    );
  });

  test("keeps a text of several lines, and items of them, on a line each", () => {
    interface Lines {
      readonly one: string;
      readonly many: readonly string[];
    }
    const options = { description: "Lines.", restart: true };
    const lines = { ...text({ what: "lines", lengthMax: 99 }), check: z.string() };
    const schema = defineSchema<Lines>({
      environmentPrefix: "T_",
      keys: {
        one: key(lines, { ...options, default: "a\n  b\n" }),
        many: key(list(z.string(), { of: "lines", itemsMax: 9 }), {
          ...options,
          default: ["c\nd", "e: #\n"],
        }),
      },
    });
    const loaded = loadConfig(schema);
    const printed = printConfig(loaded, { origins: true });
    expect(printed.split("\n")[0]).toBe('one: "a\\n  b\\n" # default');
    expect(loadConfig(schema, { file: { path: "t.yaml", text: printed } }).config).toEqual(loaded.config);
  });

  test("keeps a file name that would break the line within its comment", () => {
    const loaded = load({ file: { path: "a\ninsecure: true", text: "dataDir: x" } });
    expect(loadYaml(printConfig(loaded, { origins: true })).config).toEqual(loaded.config);
  });
});

// A receiver has either a password or a token.
describe.each([
  ["webhook", "alertmanagerAuth"],
  ["alertmanagerAuth", "webhook"],
])("printing with references to secrets, and a password for %s", (basic, bearer) => {
  const unused = [`alerts.${basic}.bearerToken`, `alerts.${bearer}.password`];
  const secrets = describeSchema(brokerSchema).filter(({ secret, path }) => secret && !unused.includes(path));
  const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
  const set = [
    `alerts.${basic}.username=mon`,
    "alerts.alertmanagerAuth.servers=[http://127.0.0.1:9093]",
    "alerts.email.username=mon",
    "alerts.email.server=smtp://127.0.0.1:25",
    "alerts.email.from=mon@example.org",
    "alerts.email.to=ops@example.org",
  ];
  const options = { origins: true, secretReferences: true };
  const file = (text: string) => ({ path: "mon.yaml", text });
  const secretOf = (path: string) => (path.endsWith(".url") ? `https://127.0.0.1/${token}` : token);

  test("names the file of each, and loads back to the same configuration", () => {
    const env = Object.fromEntries(
      secrets.map(({ path, variable }) => [`${variable}_FILE`, `/run/# ${path}`]),
    );
    const readSecret = (path: string) => (path.startsWith("/run/# ") ? secretOf(path) : "");
    const loaded = load({ env, set, readSecret });
    const printed = printConfig(loaded, options);
    expect(printed).not.toContain(token);
    expect(load({ file: file(printed), readSecret }).config).toEqual(loaded.config);
  });

  test("names the variable of each, and loads back with these variables", () => {
    const env = Object.fromEntries(secrets.map(({ path, variable }) => [variable, secretOf(path)]));
    const loaded = load({ env, set });
    const printed = printConfig(loaded, options);
    expect(printed).not.toContain(token);
    for (const { variable } of secrets) expect(printed).toContain(`a secret from ${variable};`);
    expect(load({ file: file(printed), env }).config).toEqual(loaded.config);
  });

  test("does not drop a secret that stood in the file itself", () => {
    const printed = printConfig(loadYaml(`access.adminToken: ${token}`), options);
    expect(printed).toContain("adminToken: <redacted> # copy it from mon.yaml:1, or set adminTokenFile");
    expect(() => loadYaml(printed)).toThrow("access.adminToken");
  });
});

test("a printed file leaves the defaults that the program adjusts unset", () => {
  const adjusted = ["cluster.copies", "cluster.weightPercent"];
  const { settings } = loadYaml(printConfig(load({ set: ["cluster.copies=3"] }), { adjusted }));
  expect(adjusted.map((path) => settings.get(path)?.origin)).toEqual(["file", "default"]);
});

describe("the example", () => {
  const example = exampleConfig(brokerSchema);

  test("is valid, and sets nothing", () => {
    expect(loadYaml(example).settings).toEqual(load().settings);
  });

  test("has a line for each key, which sets the default once its # is removed", () => {
    expect(example.match(/^ *#\w+:/gm)).toHaveLength(brokerSchema.keys.length);
    const { config, settings } = loadYaml(
      example.replaceAll(/^( *)#(\w+: | {2}- |\w+:\n(?= *# {2}- ))/gm, "$1$2"),
    );
    expect(config).toEqual(load().config);
    for (const { path, key } of brokerSchema.keys) {
      expect(settings.get(path)?.origin, path).toBe(key.absence.kind === "default" ? "file" : "default");
    }
  });

  test("explains a key above it", () => {
    expect(example).toMatch(
      /\n {2}# The HTTP port, [^:]*free[\s#]+port\.[\s#]+Takes[\s#]+an[\s#]+integer[\s#\w.]*\n {2}#httpPort: 7480\n/,
    );
  });
});

describe("describing", () => {
  test("has every key once, with its variable and a description", () => {
    const described = describeSchema(brokerSchema);
    expect(described.map(({ path }) => path)).toEqual([...load().settings.keys()]);
    expect(new Set(described.map(({ variable }) => variable)).size).toBe(described.length);
    for (const { description } of described) expect(description).toMatch(/^[A-Z].*\.$/);
  });

  test("lists the flags as a command line takes them", () => {
    expect(listFlags(brokerSchema).map(({ flag, attribute, path }) => [flag, attribute, path])).toEqual([
      ["--node-id <name>", "nodeId", "nodeId"],
      ["--data-dir <path>", "dataDir", "dataDir"],
      ["--listen <address>", "listen", "listen.address"],
      ["--grpc-port <port>", "grpcPort", "listen.grpcPort"],
      ["--http-port <port>", "httpPort", "listen.httpPort"],
      ["--insecure", "insecure", "insecure"],
      ["--bootstrap", "bootstrap", "cluster.bootstrap"],
      ["--join <peers>", "join", "cluster.join"],
      ["--peer-listen <address>", "peerListen", "cluster.listenAddress"],
      ["--peer-port <port>", "peerPort", "cluster.listenPort"],
      ["--zone <name>", "zone", "cluster.zone"],
      ["--log-level <level>", "logLevel", "log.level"],
      ["--prometheus-config <file>", "prometheusConfig", "alerts.prometheusConfig"],
      ["--alertmanager-config <file>", "alertmanagerConfig", "alerts.alertmanagerConfig"],
    ]);
  });
});
