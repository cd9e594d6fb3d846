/** `npm run bench -- <name>`: runs one benchmark. Each reads its own options from the rest of the command line. */
import process from "node:process";

const benchmarks: Readonly<Record<string, { readonly script: string; readonly about: string }>> = {
  backup: { script: "./backup/main.ts", about: "backups and a restore, against loading the same samples" },
  capacity: {
    script: "./capacity/main.ts",
    about: "the largest fleet that 1 and 7 brokers hold in their memory",
  },
  cluster: { script: "./cluster/main.ts", about: "the latency of reports while a broker joins" },
  commands: { script: "./commands/main.ts", about: "the time of each command, HTTP route and page" },
  compare: { script: "./compare.ts", about: "the packages' benchmarks beside those of another commit" },
  console: { script: "../../apps/dashboard/bench/main.ts", about: "the console with 10,000 hosts" },
  engine: { script: "./engine/main.ts", about: "the storage engine in Redis, beside the embedded store" },
  healing: {
    script: "./healing/main.ts",
    about: "how long a cluster takes to replace a dead broker's copies",
  },
  histograms: { script: "./histograms/main.ts", about: "native histograms in mon and Prometheus" },
  hosts: { script: "./hosts/main.ts", about: "finding and watching hosts" },
  import: { script: "./import/main.ts", about: "the same JSON lines into mon and VictoriaMetrics" },
  install: { script: "./install/main.ts", about: "size, start and memory of the packed product" },
  kubernetes: {
    script: "./kubernetes/main.ts",
    about: "a Kubernetes cluster whose pods come and go, in mon and VictoriaMetrics",
  },
  libraries: { script: "./libraries.ts", about: "the short benchmark of each library" },
  long: { script: "./long/main.ts", about: "a month and a year of history in mon and VictoriaMetrics" },
  overload: { script: "./shapes/overload.ts", about: "ten times the data that fits, under a memory limit" },
  raft: { script: "./raft/main.ts", about: "@mon/raft beside etcd and HashiCorp's Raft" },
  refresh: {
    script: "./refresh/main.ts",
    about: "dashboards that refresh on a shared Redis, with and without the cache",
  },
  scale: { script: "./scale/main.ts", about: "what the same work costs 1, 3, 5 and 7 brokers" },
  scrape: {
    script: "./scrape/main.ts",
    about: "the same targets scraped by one agent and by a group of three",
  },
  shapes: {
    script: "./shapes/main.ts",
    about: "many small hosts, and other unusual data, in mon and VictoriaMetrics",
  },
  site: { script: "./site/main.ts", about: "30 node_exporters and their rules, in mon and Prometheus" },
  soak: { script: "./soak/main.ts", about: "a broker's memory while hosts come and go" },
  writes: {
    script: "./writes/main.ts",
    about: "the sharded writes of a Prometheus, to VictoriaMetrics, a broker and a cluster",
  },
};

const name = process.argv[2] ?? "";
if (Object.hasOwn(benchmarks, name)) {
  process.argv.splice(2, 1);
  await import(benchmarks[name]!.script);
} else {
  // Without a name it measures reports. That script also runs `busy` and `queries`, which share its servers.
  await import("./reports.ts");
  if (name === "--help") {
    const lines = Object.entries(benchmarks).map(([each, { about }]) => `  ${each.padEnd(10)} ${about}`);
    console.log(`\nother benchmarks, as npm run bench -- <name> [options]:\n${lines.join("\n")}`);
  }
}
