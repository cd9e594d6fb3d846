import fs from "node:fs";
import { definePackage } from "../../tools/build/define-package.ts";

// npm packs only files inside the package, so each build copies the schemas there.
fs.rmSync("proto", { recursive: true, force: true });
fs.cpSync("../../proto", "proto", { recursive: true });

export default definePackage();
