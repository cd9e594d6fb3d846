/**
 * Verifies the files of a closed LevelDB with LevelDB's own checksums, and removes damaged blocks from its tables. It does no
 * I/O itself, and reads through an interface.
 *
 * @packageDocumentation
 */

export { type BlockHandle, isSoundBlock } from "./block.ts";
export { crc32c } from "./crc32c.ts";
export { currentManifest } from "./current.ts";
export { LevelDbError, type LevelDbErrorCode } from "./errors.ts";
export { type Examination, type ExaminationOptions, examine } from "./examination.ts";
export { fileName, type LevelDbFiles, type OpenFile, tableName } from "./files.ts";
export { encodeManifest, type Manifest, manifestOf, type TableEntry } from "./manifest.ts";
export {
  assertSoundTable,
  type DataBlock,
  type KeySpan,
  readStructure,
  recoverStructure,
  remainsOf,
  spanOf,
  type TableRemains,
  type TableStructure,
  userKey,
} from "./table.ts";
