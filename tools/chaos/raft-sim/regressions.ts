import fs from "node:fs";
import type { Fault, SimulationProfile } from "@mon/raft/testing";

/** A run that once failed. The package's tests replay it as a regression test. */
export interface Regression {
  readonly seed: number;
  readonly steps: number;
  readonly nodes: number;
  readonly invariant: string;
  /** The profile and the minimal faults. They are stored because later versions may derive other ones from the same seed. */
  readonly profile?: SimulationProfile;
  readonly faults?: readonly Fault[];
}

/** Adds a run to the file unless it is there already. The file is created if it is missing. */
export function keepRegression(file: string, run: Regression): void {
  const kept = fs.existsSync(file) ? (JSON.parse(fs.readFileSync(file, "utf8")) as Regression[]) : [];
  const same = ({ nodes, seed, steps }: Regression): boolean =>
    seed === run.seed && steps === run.steps && nodes === run.nodes;
  if (!kept.some(same)) {
    fs.writeFileSync(file, `${JSON.stringify([...kept, run], undefined, 2)}\n`);
  }
}
