import { Headers } from "headers-polyfill";

// The systemd unit and the Helm chart run Node with `--jitless`, which removes WebAssembly. Connect needs the global `Headers`. On
// Node 22, the first use of that class loads all of `fetch`, whose HTTP parser then fails to compile and ends the process.
// This module can be removed with the support for Node 22.
if (!("WebAssembly" in globalThis)) Object.assign(globalThis, { Headers });
