import { once } from "node:events";
import { readdir, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { Code, ConnectError } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { encodeWrite, snappyLiteral } from "../../../tools/harness/encode-write.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { isBrokerUnavailable } from "../src/import/retries.ts";
import { runToEnd, start } from "./support/run.ts";

const hourMs = 3_600_000;
const nowMs = Math.floor(Date.now() / hourMs) * hourMs;
let redis: RedisDeployment;
let broker: BrokerProcess;
let env: Record<string, string>;

beforeAll(async () => {
  redis = await startDeployment("standalone");
  const settings = [...redisSettings(redis), "store.retentionRules=[{hosts: kept, retentionMs: 90d}]"];
  broker = await BrokerProcess.start({ args: settings.flatMap((setting) => ["--set", setting]) });
  env = { MON_BROKER: broker.address, XDG_STATE_HOME: broker.directory };
});

afterAll(async () => {
  await broker?.[Symbol.asyncDispose]();
  await redis?.stop();
});

const run = (...args: string[]) => runToEnd(args, { env });

async function fileOf(name: string, content: string | Buffer): Promise<string> {
  await writeFile(join(broker.directory, name), content);
  return join(broker.directory, name);
}

function lineOf(metric: Readonly<Record<string, string>>, timestamps: readonly number[]): string {
  return `${JSON.stringify({ metric, values: timestamps.map(() => 1), timestamps })}\n`;
}

async function countOf(selector: string): Promise<number> {
  const { stdout } = await run("query", `sum(count_over_time(${selector}[100d]))`, "--output", "jsonl");
  return stdout === "" ? 0 : JSON.parse(stdout).value;
}

describe("files", () => {
  it("are recognised by their content, also compressed, with a byte order mark and on standard input", async () => {
    const files = [
      await fileOf("1", gzipSync(lineOf({ __name__: "file" }, [nowMs - 1_000]))),
      await fileOf("2", `file 1 ${nowMs - 2_000}\n`),
      await fileOf("3", Buffer.from(`\ufeffReport 2026\r\ntime\tfile\r\n${nowMs - 3_000}\t1,5\r\n`)),
    ];
    const stdin = `file 1 ${nowMs / 1_000}\n# EOF\n`;
    const { code, stdout } = await runToEnd(["import", ...files, "-", "--label", "job=x", "--json"], {
      env,
      stdin,
    });
    expect([code, JSON.parse(stdout)]).toMatchObject([
      0,
      { complete: true, samplesRead: 4, samplesStored: 4, firstMs: nowMs - 3_000 },
    ]);
    expect(await countOf('file{job="x"}')).toBe(4);
  });

  it("lose their external labels, but not other values of the same name", async () => {
    const config = await fileOf("prometheus.yml", "global: { external_labels: { region: eu } }");
    const lines = ["eu", "us"].map((region) => lineOf({ __name__: "moved", region, replica: "a" }, [nowMs]));
    const file = await fileOf("moved", lines.join(""));
    expect(
      (await run("import", file, "--drop-external-labels", config, "--drop-label", "replica")).code,
    ).toBe(0);
    expect(await countOf('moved{region="",replica=""}')).toBe(1);
    expect(await countOf('moved{region="us",replica=""}')).toBe(1);
  });

  it("are sent again when the broker refuses a call because it has just closed the idle connection", () => {
    const refused = new ConnectError("Stream closed with error code NGHTTP2_REFUSED_STREAM", Code.Internal);
    expect([refused, new ConnectError("internal error", Code.Internal)].map(isBrokerUnavailable)).toEqual([
      true,
      false,
    ]);
  });

  it("have each sample counted as stored, duplicate, filtered or rejected, also in a dry run", async () => {
    const files = [
      await fileOf(
        "counted.jsonl",
        lineOf({ __name__: "counted" }, [nowMs - 2, nowMs - 1, nowMs - 2, nowMs + 1]),
      ),
      await fileOf("counted.prom", `counted 2 ${nowMs - 1}\ncounted{a="${"x".repeat(17_000)}"} 1 ${nowMs}\n`),
      // This time is in January 1970. It would be accepted if its milliseconds were read as seconds.
      await fileOf("counted.csv", `time,counted\n${new Date(nowMs / 1_000).toISOString()},1\n`),
    ];
    const args = ["import", ...files, "--end", String(nowMs)];
    const counts = { samplesRead: 7, samplesFiltered: 1 };
    // Only the store can tell that the second file has another value for a timestamp of the first.
    for (const [flags, samplesStored, samplesDuplicate, samplesRejected] of [
      [["--dry-run"], 0, 2, 2],
      [[], 2, 1, 3],
    ] as const) {
      const { code, stdout } = await run(...args, ...flags, "--json");
      expect([code, JSON.parse(stdout)]).toMatchObject([
        1,
        { ...counts, samplesStored, samplesDuplicate, samplesRejected },
      ]);
      expect(await countOf("counted")).toBe(samplesStored);
    }
    expect((await run(...args)).stdout).toMatch(
      /^incomplete: stored 2 of 7 samples.*\nfound 1 duplicate sample.*\nfiltered 1 sample .*\nrejected 1 /,
    );
  });

  it.each([
    ["csv", `time,room,gbk_csv\n${nowMs},ROOM,1\n`],
    ["prom", `gbk_prom{room="ROOM"} 1 ${nowMs}\n`],
    ["jsonl", lineOf({ __name__: "gbk_jsonl", room: "ROOM" }, [nowMs])],
  ])("in GBK are imported with the option that the error names: %s", async (format, text) => {
    const file = await fileOf(
      `gbk.${format}`,
      Buffer.from(text.replace("ROOM", "\xbb\xfa\xb7\xbf"), "latin1"),
    );
    expect((await run("import", file, "--encoding", "utf-8")).stderr).toContain("it is not valid utf-8");
    expect((await run("import", file)).stderr).toContain("another encoding: name it with --encoding");
    expect((await run("import", file, "--encoding", "gbk")).code).toBe(0);
    expect(await countOf(`gbk_${format}{room="机房"}`)).toBe(1);
  });

  it.each([
    ["marked", "\ufeff"],
    ["unmarked", ""],
  ])("in UTF-16 are imported only with --encoding: %s", async (name, mark) => {
    const file = await fileOf(`${name}.csv`, Buffer.from(`${mark}time,${name}\n${nowMs},1\n`, "utf16le"));
    const { code, stderr } = await run("import", file);
    expect([code, stderr]).toEqual([2, expect.stringMatching(/marked\.csv: .*another encoding.*--encoding/)]);
    expect((await run("import", file, "--encoding", "utf-16le")).code).toBe(0);
    expect(await countOf(name)).toBe(1);
  });

  it("are not imported at all if a line is malformed", async () => {
    const file = await fileOf("bad.jsonl", `${lineOf({ __name__: "bad" }, [nowMs])}{"metric"}\n`);
    expect(await run("import", file)).toEqual({
      code: 2,
      stdout: "",
      stderr: expect.stringContaining(`${file}: line 2: expected ":"`),
    });
    expect(await countOf("bad")).toBe(0);
  });

  it("say first what is older than the retention of its host, and never succeed with rejections", async () => {
    const times = [nowMs - 700 * hourMs, nowMs - 300 * hourMs, nowMs];
    const file = await fileOf(
      "old.jsonl",
      ["kept", "other"].map((instance) => lineOf({ __name__: "old", instance }, times)).join(""),
    );
    const warning =
      /2 samples would be rejected for being older than the retention of their series.*31d in store\.retentionRules.*--start (\S+)/;
    expect(await run("import", file, "--dry-run")).toEqual({
      code: 1,
      stdout: expect.stringContaining("has 6 samples"),
      stderr: expect.stringMatching(warning),
    });
    const declined = await runToEnd(["import", file], {
      env,
      stdin: "n\n",
      inputTerminal: true,
      errorTerminal: true,
    });
    expect([declined.code, await countOf("old")]).toEqual([1, 0]);
    const { code, stdout, stderr } = await run("import", file);
    expect([code, stdout]).toEqual([
      1,
      expect.stringMatching(
        /^incomplete: stored 4 of 6 samples.*\nrejected 2 samples older than the retention/,
      ),
    ]);
    expect((await run("import", file, "--start", warning.exec(stderr)![1]!)).code).toBe(0);
  });

  it("are advised a longer default retention by a broker without rules", async () => {
    await using plain = await BrokerProcess.start();
    const file = await fileOf("older.jsonl", lineOf({ __name__: "old" }, [nowMs - 700 * hourMs]));
    const { stderr } = await run("import", file, "--dry-run", "--broker", plain.address);
    expect(stderr).toMatch(/older than the retention of 7d.*store\.retentionMs=31d.*--start /);
  });
});

/** Starts a source with a sample every ten minutes from `firstMs` on. It serves either an export or sampled remote read. */
class Source implements Disposable {
  readonly requests: { readonly startMs: number; readonly authorization: string | undefined }[] = [];
  /** Intercepts a request, and returns true if it has sent the response itself. */
  intercept: (startMs: number, endMs: number, response: ServerResponse) => boolean = () => false;
  readonly #server = createServer((request, response) => void this.#answer(request, response));
  readonly #name: string;
  readonly #times: readonly number[];
  readonly #hasExport: boolean;

  constructor(name: string, firstMs: number, hasExport = true) {
    this.#name = name;
    this.#times = Array.from({ length: (nowMs - firstMs) / 600_000 }, (_, i) => firstMs + i * 600_000);
    this.#hasExport = hasExport;
  }

  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url!, "http://source");
    // An interrupted import aborts its requests.
    await text(request).catch(() => {});
    const labels = { __name__: this.#name };
    if (pathname === "/api/v1/read" && !this.#hasExport) {
      // Like some adapters, it ignores the range. A result has the same fields as a write request.
      const result = encodeWrite([{ labels, samples: this.#times.map((timestampMs) => [timestampMs, 1]) }]);
      response.end(
        snappyLiteral(
          Buffer.concat([Buffer.of(0x0a, (result.length % 128) | 128, result.length >> 7), result]),
        ),
      );
    } else if (pathname === "/api/v1/export" && this.#hasExport) {
      const [startMs, endMs] = ["start", "end"].map((name) => 1_000 * Number(searchParams.get(name))) as [
        number,
        number,
      ];
      this.requests.push({ startMs, authorization: request.headers.authorization });
      const isProbe = searchParams.has("reduce_mem_usage") && startMs !== endMs - 1_000;
      if (isProbe || !this.intercept(startMs, endMs, response))
        response.end(
          lineOf(
            labels,
            this.#times.filter((timestampMs) => timestampMs >= startMs && timestampMs <= endMs),
          ),
        );
    } else response.writeHead(404).end();
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }
}

describe("a server", () => {
  it("is copied from its oldest sample on, with a progress bar, and the counts are compared", async () => {
    using source = new Source("copied", nowMs - 100 * hourMs);
    let clockMs = Date.now();
    const { code, stdout, stderr } = await runToEnd(["import", "--from", await source.listen()], {
      env,
      errorTerminal: true,
      clock: () => (clockMs += 200),
    });
    expect([code, stdout]).toEqual([
      0,
      expect.stringMatching(
        /^imported 600 samples of 1 metric .*\nsample counts match: 600 in the source and in mon\n$/,
      ),
    ]);
    expect(stderr).toMatch(/\[#+-+\] \d+%, \d+ samples, \d+\/s, .*s left/);
  });

  it("has its counts compared under the names that the broker has translated", async () => {
    using source = new Source("jobs.queued", nowMs - hourMs);
    const { stdout } = await run("import", "--from", await source.listen(), "--match", '{"jobs.queued"}');
    expect([stdout, await countOf("jobs_queued")]).toEqual([expect.stringContaining("match: 6 "), 6]);
  });

  it("may answer remote read with samples", async () => {
    using source = new Source("sampled", nowMs - 10 * hourMs, false);
    const { stdout } = await run(
      "import",
      "--from",
      await source.listen(),
      "--end",
      String(nowMs - 5 * hourMs),
      "--json",
    );
    expect(JSON.parse(stdout)).toMatchObject({
      samplesStored: 31,
      comparison: { source: 31, mon: 31, missing: [] },
    });
  });

  it("is asked for less when it refuses, and again when it is unavailable", async () => {
    using source = new Source("limited", nowMs - 20 * hourMs);
    let outages = 1;
    source.intercept = (startMs, endMs, response) => {
      const status =
        endMs - startMs > 2 * hourMs
          ? 422
          : startMs > nowMs - 9 * hourMs && startMs < nowMs - hourMs && outages-- > 0
            ? 503
            : 200;
      return status !== 200 && Boolean(response.writeHead(status).end("not now"));
    };
    const { code, stdout, stderr } = await run("import", "--from", await source.listen());
    expect([code, stdout, stderr]).toEqual([
      0,
      expect.stringContaining("match: 120 "),
      expect.stringContaining("not now; trying again"),
    ]);
  });

  it("is read from where an interrupted import has stopped", async () => {
    using source = new Source("resumed", nowMs - 100 * hourMs);
    const args = ["import", "--from", await source.listen(), "--start", "5d"];
    const first = start(args, { env });
    source.intercept = (startMs) => {
      const isLate = startMs > nowMs - 90 * hourMs && startMs < nowMs - hourMs;
      if (isLate) first.interrupt();
      return isLate;
    };
    expect([await text(first.stderr), await first.exitCode]).toEqual([
      expect.stringContaining("the same command resumes it"),
      130,
    ]);
    expect(await countOf("resumed")).toBeLessThan(600);
    source.intercept = () => false;
    source.requests.length = 0;
    const { code, stdout, stderr } = await run(...args);
    expect([code, stdout, stderr]).toEqual([
      0,
      expect.stringContaining("match: 600 "),
      expect.stringContaining("resuming at"),
    ]);
    expect(Math.min(...source.requests.map(({ startMs }) => startMs))).toBeGreaterThan(nowMs - 90 * hourMs);
    expect(await readdir(join(broker.directory, "monctl"))).toEqual([]);
  });

  it("is reported as incomplete when mon has fewer of the selected samples", async () => {
    using source = new Source("unselected", nowMs - hourMs);
    // The server ignores the selector, so that the comparison does not find its series.
    const { code, stdout } = await run("import", "--from", await source.listen(), "--match", '{job="x"}');
    expect([code, stdout]).toEqual([
      1,
      expect.stringContaining("sample counts differ: 6 in the source, 0 in mon\n  unselected: "),
    ]);
  });

  it("has its old samples counted before the import starts", async () => {
    using source = new Source("long", nowMs - 480 * hourMs);
    const { code, stdout } = await run(
      "import",
      "--from",
      await source.listen(),
      "--end",
      String(nowMs - 240 * hourMs),
      "--dry-run",
      "--json",
    );
    expect([code, JSON.parse(stdout)]).toMatchObject([
      1,
      { samplesRead: 1_441, samplesRejected: 1_441, estimated: false },
    ]);
  });

  it("gets its own credentials and never the broker's, and no message shows them", async () => {
    using source = new Source("secret", nowMs - hourMs);
    const address = await source.listen();
    source.intercept = (_start, _end, response) =>
      Boolean(response.writeHead(401).end("the password p@ssword is wrong"));
    const denied = await run(
      "import",
      "--from",
      `http://me:p%40ssword@${address}?key=hidden`,
      "--json",
      "--trace",
    );
    expect([denied.code, denied.stderr]).toEqual([
      4,
      expect.stringContaining("status 401: the password *** is wrong"),
    ]);
    expect(denied.stdout + denied.stderr).not.toMatch(/ssword@|p@ssword|hidden/);
    await run("import", "--from", address, "--from-token-file", await fileOf("token", "abc\n"));
    await run("import", "--from", address);
    expect(source.requests.map(({ authorization }) => authorization)).toEqual([
      `Basic ${btoa("me:p@ssword")}`,
      "Bearer abc",
      undefined,
    ]);
  });
});
