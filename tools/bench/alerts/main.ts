/** `npm run bench:alerts`: the same rules on the same hosts, in mon and in vmalert with VictoriaMetrics. */
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { parseArgs } from "node:util";
import { onStopSignal } from "../../harness/children.mjs";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { main, root, SetupError } from "../../setup.mjs";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { contenders } from "./contenders.ts";
import { type Figures, type Load, measure } from "./measure.ts";

const help = `Evaluates the same rules every 15 s in mon and in vmalert with VictoriaMetrics, while hosts report. Takes two minutes for each.

usage: npm run bench:alerts -- [options]

  --hosts <n>     hosts, with 20 series each (default 10000)
  --rules <n>     alerting rules, in groups of 10 (default 200)
  --only <name>   mon or vmalert
  --write         writes docs/benchmarks/alerts.md
  --help          shows this`;

// Exiting also stops the servers.
onStopSignal(() => process.exit(130));

await main(async () => {
  const { values } = parseArgs({
    options: {
      hosts: { type: "string", default: "10000" },
      rules: { type: "string", default: "200" },
      only: { type: "string" },
      write: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    console.log(help);
    return 0;
  }
  const load = { hosts: Number(values.hosts), rules: Number(values.rules) };
  if (!Object.values(load).every((count) => Number.isInteger(count) && count > 0))
    throw new SetupError(
      `expected --hosts and --rules to be whole numbers above 0, got ${values.hosts} and ${values.rules}`,
    );
  const names = Object.keys(contenders).filter((name) => name === (values.only ?? name));
  if (names.length === 0) throw new SetupError(`expected --only to be mon or vmalert, got ${values.only}`);
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(`bench: ${doubt}`);

  const results = new Map<string, Figures>();
  for (const name of names) {
    console.error(`bench: ${name} …`);
    results.set(name, await run(name, load));
  }
  const page = pageOf(machineLine(machine), load, results);
  console.log(page);
  if (values.write) await writeFile(path.join(root, "docs/benchmarks/alerts.md"), page);
  return 0;
});

async function run(name: string, load: Load): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const { path: folder } = stack.use(await TempDirectory.create());
  // A stub replaces Alertmanager, which would compete with the contenders for CPU.
  const receiver = stack.use(
    createServer((request, response) => request.resume().on("end", () => response.end())),
  );
  await new Promise<void>((resolve) => receiver.listen(0, "127.0.0.1", resolve));
  const alertmanagerUrl = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  return await measure(await contenders[name]!({ folder, alertmanagerUrl, stack }), load);
}

function pageOf(machine: string, { hosts, rules }: Load, results: ReadonlyMap<string, Figures>): string {
  const row = (title: string, cell: (figures: Figures) => string | number): string =>
    `| ${[title, ...Array.from(results.values(), cell)].join(" | ")} |`;
  const secondsAt = (share: number) => (figures: Figures) =>
    figures.groupSeconds[Math.floor(share * (figures.groupSeconds.length - 1))]?.toFixed(2) ?? "–";
  return `# Alerts

Written by \`npm run bench:alerts -- --write\`. ${machine}

${hosts.toLocaleString("en")} hosts of 20 series and ${rules} rules, every 15 s. The figures are from one run, and those of vmalert include VictoriaMetrics.

| | ${[...results.keys()].join(" | ")} |
| --- |${" ---: |".repeat(results.size)}
${[
  row("% of a core, without rules", ({ cpuWithoutRules }) => (100 * cpuWithoutRules).toFixed(0)),
  row("with rules", ({ cpuWithRules }) => (100 * cpuWithRules).toFixed(0)),
  row("seconds a group takes, median", secondsAt(0.5)),
  row("at most", secondsAt(1)),
  row("evaluations, % of those due", ({ evaluatedShare }) => (100 * evaluatedShare).toFixed(0)),
  row("rules without result", ({ failed }) => failed),
  row("alerts", ({ alerts }) => alerts),
].join("\n")}
`;
}
