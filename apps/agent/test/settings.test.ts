import { hostname } from "node:os";
import { expect, test, vi } from "vitest";
import { expositionOf } from "../src/exposition.ts";
import { hostIdFromName, isHostId } from "../src/host-id.ts";
import { LogLimiter } from "../src/log-limiter.ts";
import { type Settings, settingsFrom } from "../src/settings.ts";
import { isScraping } from "../src/workload.ts";

function settingsOf(...args: string[]): { settings: Settings | undefined; said: string } {
  let said = "";
  const write = (text: string): void => {
    said += text;
  };
  const settings = settingsFrom(args, "1.2.3", { out: write, error: write });
  return { settings: "isUsageError" in settings ? undefined : settings, said };
}

test("without flags it reports this host to the local broker every 15 s", () => {
  expect(settingsOf().settings).toMatchObject({
    brokers: ["http://127.0.0.1:7400"],
    hostId: hostIdFromName(hostname()),
    intervalMs: 15_000,
    durability: "stored",
    task: "report",
    logLevel: "info",
  });
});

test("an empty variable is not set", () => {
  const names = ["BROKER", "CA", "CERT", "TOKEN_FILE", "LISTEN", "BEACON_GROUP", "DURABILITY"];
  for (const name of names) vi.stubEnv(`MON_AGENT_${name}`, name === "CA" ? " " : "");
  try {
    expect(settingsOf().settings).toMatchObject({
      brokers: ["http://127.0.0.1:7400"],
      durability: "stored",
      caFile: undefined,
      certFile: undefined,
      tokenFile: undefined,
      listen: undefined,
    });
  } finally {
    vi.unstubAllEnvs();
  }
});

test("a comma separates the URLs of --scrape, except in a query", () => {
  const urls = ["http://localhost:1/?collect=a,b", "http://localhost:2/", "http://localhost:3/"];
  expect(settingsOf("--scrape", urls.join(", ")).settings?.scrape.map(String)).toEqual(urls);
});

test("samples are printed with quoted UTF-8 names and Prometheus's spelling of infinity", () => {
  const sample = { name: "a.b", labels: { "c.d": "1" }, value: Number.POSITIVE_INFINITY };
  expect(expositionOf([sample])).toBe('{"a.b","c.d"="1"} +Inf\n');
});

test("the disk buffer takes binary and decimal sizes, and is only for an agent that keeps running", () => {
  const bytesOf = (size: string) =>
    settingsOf("--data-dir=d", "--buffer-size", size).settings?.bufferBytesMax;
  expect(["2GiB", "256Mi", "1.5 GB", "2000000"].map(bytesOf)).toEqual([2 ** 31, 2 ** 28, 1.5e9, 2e6]);
  expect(["0", "500", "1h"].map(bytesOf)).toEqual([undefined, undefined, undefined]);
  expect(settingsOf("--buffer-size=1GB").said).toContain("--buffer-size requires --data-dir");
  expect(settingsOf("--data-dir=d", "--once").settings).toMatchObject({ dataDir: undefined });
});

test("V8's compilers are on for each flag and variable that names targets", () => {
  for (const name of ["scrape", "scrape-config", "prometheus-config"]) {
    expect(isScraping([`--${name}`, "x"], {}) && isScraping([`--${name}=x`], {})).toBe(true);
    expect(isScraping([], { [`MON_AGENT_${name.toUpperCase().replace("-", "_")}`]: "x" })).toBe(true);
  }
  expect(isScraping(["--data-dir", "scrape"], { MON_AGENT_SCRAPE: " " })).toBe(false);
});

test("brokers come repeated, by commas, or both", () => {
  const { settings } = settingsOf("--broker", "http://a:1, http://b:2", "--broker", "http://c:3");
  expect(settings?.brokers).toEqual(["http://a:1", "http://b:2", "http://c:3"]);
});

test("collectors are chosen by name", () => {
  expect([
    ...settingsOf("--include", "cpu,load", "--include", "swap", "--exclude", "load").settings!.collectors,
  ]).toEqual(["cpu", "swap"]);
  expect(settingsOf("--exclude", "process").settings!.collectors.size).toBe(8);
});

test.each([
  [["--broker", "127.0.0.1:7400"], "expected brokers[0] to be http://host:port or https://host:port"],
  [
    ["--broker", "https://a:1,http://b:1", "--ca", "ca.pem"],
    "expected https:// brokers with --ca, got http://b:1",
  ],
  [["--broker", "https://a:1", "--cert", "a.pem"], "--cert and --key must be used together"],
  [["--host-id", "-web"], "Expected 1 to 128 of A-Z a-z 0-9 . _ -"],
  [["--interval", "99ms"], "Expected a duration from 100ms to 24h"],
  [["--listen", "7410"], "Expected address:port, such as 0.0.0.0:7410 or [::]:7410, or :7410"],
  [["--listen", "::1:7410"], "Expected address:port"],
  [["--listen", "web.example.org:7410"], "Expected address:port"],
  [["--listen", "127.0.0.1:65536"], "Expected address:port"],
  [["--beacon-secret-file", "s"], "--beacon-secret-file requires --listen"],
  [
    ["--beacon-secret-file", "s", "--listen", "[::1]:7410"],
    "--beacon-secret-file requires --listen with an IPv4",
  ],
  [["--beacon-group", "10.0.0.1:7446"], "Expected a multicast address and a port"],
  [["--beacon-group", "239.1.1.1:0"], "Expected a multicast address and a port"],
  [["--interval", "15"], "Expected a duration from 100ms to 24h"],
  [
    ["--include", "gpu"],
    "expected a collector (cpu, load, memory, swap, disk, filesystem, network, process, uptime), got gpu",
  ],
  [["--include", "cpu", "--exclude", "cpu"], "no collector is left"],
  [["--json"], "--json requires --print or --once"],
  [["--print", "--once"], "option '--print' cannot be used with option '--once'"],
  [["--log-level", "loud"], "argument 'loud' is invalid"],
  [["--durability", "memory"], "argument 'memory' is invalid. Allowed choices are stored, queued."],
  [["extra"], "too many arguments"],
  [["--what"], "unknown option '--what'"],
])("%j is refused, and the complaint names what is wrong", (args, message) => {
  const { settings, said } = settingsOf(...args);
  expect(settings).toBeUndefined();
  expect(said).toContain(message);
});

test("it can be found where it is told, and not while it reports once", () => {
  expect(settingsOf().settings!.listen).toBeUndefined();
  expect(settingsOf("--listen", ":7410").settings!.listen).toEqual({ host: "", port: 7_410 });
  expect(settingsOf("--listen", "[::]:7410").settings!.listen).toEqual({ host: "::", port: 7_410 });
  expect(settingsOf("--listen", "0.0.0.0:7410", "--once").settings!.listen).toBeUndefined();
});

test("--help shows examples, --version the version", () => {
  expect(settingsOf("--help").said).toContain("mon-agent --broker http://10.0.0.5:7400 --interval 1s");
  expect(settingsOf("--version").said).toBe("1.2.3\n");
});

test.each([
  ["web-1.example.org", "web-1.example.org"],
  ["Jürgen's Mac", "J-rgen-s-Mac"],
  ["_x", "x"],
  ["…", "host"],
  ["", "host"],
  ["a".repeat(200), "a".repeat(128)],
])("the host name %j makes a valid host id", (name, id) => {
  const made = hostIdFromName(name);
  expect(isHostId(made)).toBe(true);
  expect(made).toBe(id);
});

test("label values are escaped in the text format", () => {
  const labels = { path: 'C:\\ "x"\n' };
  expect(
    expositionOf([
      { name: "m", value: 1.5, labels },
      { name: "n", value: 0 },
    ]),
  ).toBe('m{path="C:\\\\ \\"x\\"\\n"} 1.5\nn 0\n');
});

test("a kind of log line passes once a minute, and at most 200 kinds are remembered", () => {
  const limiter = new LogLimiter();
  expect([0, 59_999, 60_000].map((ms) => limiter.allows("a", ms))).toEqual([true, false, true]);
  for (let kind = 0; kind < 200; kind += 1) limiter.allows(`k${kind}`, 60_001);
  expect(limiter.allows("a", 60_002)).toBe(true);
});

test("a log limiter can remember a key for each of many targets", () => {
  const limiter = new LogLimiter(1_000);
  const keys = Array.from({ length: 1_000 }, (_, i) => `target ${i}`);
  expect([0, 15_000].map((ms) => keys.filter((key) => limiter.allows(key, ms)).length)).toEqual([1_000, 0]);
});
