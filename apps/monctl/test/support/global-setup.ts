import { bundled, type SetUp } from "../../../../tools/harness/bundled-apps.ts";

const setUp: SetUp = bundled({ broker: [], monctl: [] });
export default setUp;
