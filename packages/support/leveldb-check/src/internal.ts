/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { isSoundBlock } from "./block.ts";
export { crc32c } from "./crc32c.ts";
export { currentManifest } from "./current.ts";
export { LevelDbError } from "./errors.ts";
export { type Examination, examine } from "./examination.ts";
export { fileName, type LevelDbFiles, type OpenFile, tableName } from "./files.ts";
export { encodeManifest, type Manifest, manifestOf, type TableEntry } from "./manifest.ts";
export {
  type DataBlock,
  type KeySpan,
  readStructure,
  recoverStructure,
  remainsOf,
  spanOf,
  type TableStructure,
  userKey,
} from "./table.ts";
