import { bundled, type SetUp } from "../../../../tools/harness/bundled-apps.ts";

const setUp: SetUp = bundled({ broker: [], agent: [] });
export default setUp;
