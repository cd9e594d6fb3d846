import { readdirSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { type Failure, runScript, type ScriptSample } from "../../../tools/harness/promqltest/run-script.ts";
import { divided } from "./support/divided-source.ts";
import { MemorySource, stale } from "./support/memory-source.ts";

const folder = process.env.PROMQLTEST_DIR;
const listFile = path.join(import.meta.dirname, "not-supported.txt");

if (folder === undefined) {
  console.log(
    "Prometheus's PromQL scripts are not run: PROMQLTEST_DIR names their folder, promql/promqltest/testdata",
  );
}

/** Returns the entries of the list, without its header. */
async function listed(): Promise<string[]> {
  return (await readFile(listFile, "utf8"))
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

function entriesOf(script: string, failures: readonly Failure[]): string[] {
  return failures.map(({ line, needs }) => `${script}:${line} ${needs}`);
}

async function sourceOf(samples: readonly ScriptSample[]): Promise<MemorySource> {
  const source = new MemorySource();
  for (const { labels, timestampMs, value } of samples)
    source.add(labels, timestampMs, value === "stale" ? stale : value);
  return source;
}

describe.runIf(folder !== undefined)("Prometheus's scripts", () => {
  const scripts = folder === undefined ? [] : readdirSync(folder).filter((name) => name.endsWith(".test"));

  it.each(scripts)("%s passes when its queries are divided", async (script) => {
    const text = await readFile(path.join(folder!, script), "utf8");
    const { failures } = await runScript(text, async (samples) => divided(await sourceOf(samples), 3));
    expect(failures.filter(({ needs }) => needs === undefined)).toEqual([]);
  });

  it.each(scripts)("%s passes, but for what is not supported", async (script) => {
    const { count, failures } = await runScript(await readFile(path.join(folder!, script), "utf8"), sourceOf);
    expect(count).toBeGreaterThan(0);
    expect(failures.filter(({ needs }) => needs === undefined)).toEqual([]);
    const entries = await listed();
    const ofScript = entries.filter((entry) => entry.startsWith(`${script}:`));
    const found = entriesOf(script, failures);
    if (process.env.PROMQLTEST_UPDATE !== undefined) {
      const others = entries.filter((entry) => !ofScript.includes(entry));
      const head = (await readFile(listFile, "utf8")).split("\n").filter((line) => line.startsWith("#"));
      const compare = new Intl.Collator("en", { numeric: true }).compare;
      await writeFile(listFile, `${[...head, ...[...others, ...found].sort(compare)].join("\n")}\n`);
    } else if (ofScript.length > 0) expect(ofScript).toEqual(found);
  });
});
