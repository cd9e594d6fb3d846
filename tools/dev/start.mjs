/**
 * `npm start` installs what is missing, builds the console, and runs `mon` from its sources: a broker, and an agent that
 * monitors this machine. Arguments after `--` go to the broker.
 */

import { buildPage } from "../build/page.mjs";
import { onStopSignal, startApp } from "../harness/children.mjs";
import { ensureDependencies, main } from "../setup.mjs";

await main(async () => {
  await ensureDependencies();
  await buildPage();
  const { child, exited } = startApp("mon", ["start", ...process.argv.slice(2)]);
  onStopSignal((signal) => child.kill(signal));
  return await exited;
});
