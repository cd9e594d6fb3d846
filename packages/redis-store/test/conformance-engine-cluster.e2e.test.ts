import { engineConformance } from "./support/engine-conformance.ts";

engineConformance("cluster");
