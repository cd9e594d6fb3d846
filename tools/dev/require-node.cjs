/**
 * Runs before each npm script, and prints what is needed if the script cannot work: on Windows, whose shell has no `exec`, or
 * on a Node that is too old. This file must run on Node 12, which Ubuntu 22.04 ships.
 *
 * The scripts use `exec` so that a signal to npm reaches them, and not only the shell in between.
 */
const oldest = 20;

if (process.platform === "win32") {
  console.error(
    "run this in WSL (https://learn.microsoft.com/windows/wsl): mon's scripts need Linux or macOS",
  );
  process.exit(1);
}
if (Number.parseInt(process.versions.node, 10) < oldest) {
  console.error(`install Node ${oldest} or newer (https://nodejs.org): this is ${process.versions.node}`);
  process.exit(1);
}
