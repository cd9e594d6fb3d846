import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Consensus } from "@mon/cluster-node";
import { LocalConfig } from "@mon/config-node";
import { Intake } from "@mon/intake";
import { configPart } from "@mon/shared-state";

/**
 * Preloaded into a broker: injects, once, the fault named in the file `fault` in its data directory. `fail` throws halfway through
 * applying a version. `validating`, `before commit`, `after commit`, `applying` and `before ringChanged` kill the process there.
 */
const file = join(process.argv[process.argv.indexOf("--data-dir") + 1]!, "fault");

function isAt(moment: string): boolean {
  if (!existsSync(file) || readFileSync(file, "utf8") !== moment) return false;
  rmSync(file);
  return true;
}

function dieAt(moment: string): void {
  if (isAt(moment)) process.kill(process.pid, "SIGKILL");
}

function before(prototype: object, method: string, action: () => void): void {
  const original = Reflect.get(prototype, method);
  Reflect.set(prototype, method, function (this: unknown, ...args: unknown[]) {
    action();
    return original.apply(this, args);
  });
}

before(LocalConfig.prototype, "validate", () => dieAt("validating"));
before(LocalConfig.prototype, "apply", () => dieAt("applying"));
before(Intake.prototype, "configureBatching", () => {
  if (isAt("fail")) throw new Error("the intake is broken");
});

const logOf = Object.getOwnPropertyDescriptor(Consensus.prototype, "sharedLog")!.get!;
Object.defineProperty(Consensus.prototype, "sharedLog", {
  get() {
    const log: Consensus["sharedLog"] = logOf.call(this);
    const open = (wanted: typeof configPart): unknown => {
      const part = log.open(wanted);
      if (wanted.number !== configPart.number) return part;
      const propose: typeof part.propose = async (command, options) => {
        dieAt(`before ${command.type}`);
        await part.propose(command, options);
        dieAt(`after ${command.type}`);
      };
      return Object.create(part, { propose: { value: propose } });
    };
    return { open };
  },
});
