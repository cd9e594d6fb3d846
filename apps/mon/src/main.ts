import { startProgram } from "./programs.ts";
import { service } from "./service.ts";
import { start } from "./start.ts";

const usage = `Usage: mon [start] [options of the broker]
       mon service <install|uninstall> <broker|agent> [options]

start            run a broker, its console, and an agent that reports this machine, until Ctrl-C; the default.
                 Options are those of mon-broker, for example: mon start --http-port 8480
                 To replace Prometheus and Alertmanager, give it their files; SIGHUP then reloads them:
                   mon start --prometheus-config prometheus.yml --alertmanager-config alertmanager.yml \\
                     --set alerts.starterHostRules=false
service          install a broker or an agent as a systemd service, or uninstall it
`;

async function main([command, ...args]: readonly string[]): Promise<number> {
  switch (command) {
    case "--help":
    case "-h":
    case "help":
      process.stdout.write(usage);
      return 0;
    case "--version":
    case "-V":
      // All programs share one version, so the broker prints it.
      return startProgram("broker", ["--version"], 1).exited;
    case "service":
      return service(args);
    case "start":
      return start(args);
    case undefined:
      return start([]);
    default:
      if (command.startsWith("-")) return start([command, ...args]);
      process.stderr.write(`mon: there is no command ${command}\n${usage}`);
      return 2;
  }
}

process.exitCode = await main(process.argv.slice(2));
